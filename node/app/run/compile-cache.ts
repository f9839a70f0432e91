// Lets Node keep the compiled code of this build in the user's cache folder, which saves a tenth of the time to the first
// request from the second run on. Child processes do not inherit it, so the user's scripts are never stored there.

import { readdirSync, rmSync, statSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { cacheFolder } from '../../../bootstrap/bundle/cache-folder.ts';
import { programVersion, SOURCES_SUFFIX } from '../program-version.ts';

/** Each build takes about 3 MB. Keeping a few lets an installed package and a checkout take turns. */
const OTHER_BUILDS_MAX = 2;

/** Applies to the modules that are imported afterward. NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE take precedence. */
export function cacheCompiledCode(): void {
  const version = programVersion();
  const folder = version.endsWith(SOURCES_SUFFIX) ? null : cacheFolder('compiled');
  if (folder === null) return;
  try {
    const otherBuilds = readdirSync(folder)
      .filter((name) => name !== version)
      .map((name) => join(folder, name));
    const newestFirst = otherBuilds.toSorted((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
    for (const path of newestFirst.slice(OTHER_BUILDS_MAX)) rmSync(path, { recursive: true, force: true });
  } catch {
    // Another build is still writing there. The next run removes its folder.
  }
  enableCompileCache(join(folder, version));
}
