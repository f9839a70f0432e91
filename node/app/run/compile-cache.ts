// Lets Node keep the compiled code of this build in the user's cache folder, which saves a tenth of the time to the first
// request from the second run on. Child processes do not inherit it, so the user's scripts are never stored there.

import { readdirSync, rmSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { cacheFolder } from '../../../bootstrap/bundle/cache-folder.ts';
import { programVersion, SOURCES_SUFFIX } from '../program-version.ts';

/** Applies to the modules that are imported afterward. NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE take precedence. */
export function cacheCompiledCode(): void {
  const version = programVersion();
  const folder = version.endsWith(SOURCES_SUFFIX) ? null : cacheFolder('compiled');
  if (folder === null) return;
  try {
    const otherBuilds = readdirSync(folder).filter((name) => name !== version);
    for (const name of otherBuilds) rmSync(join(folder, name), { recursive: true, force: true });
  } catch {
    // Another build is still writing there. The next run removes its folder.
  }
  enableCompileCache(join(folder, version));
}
