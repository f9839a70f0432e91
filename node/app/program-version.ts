// The program version that peers compare: the release, plus the hash of the built files as SemVer build metadata. A
// swarm admits only nodes with the same version, because each node computes the plan and the placement independently.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { entryPaths } from './entry-paths.ts';

const BUILT_FILES = ['quilt-swarm.mjs', 'worker.mjs'];
const HASH_LENGTH = 12;
/** Version suffix of a program that runs from its sources. */
export const SOURCES_SUFFIX = '+sources';

/** Returns the version of a folder that `npm run build` wrote, or by default of this process. Sources have no hash. */
export function programVersion(distFolder = dirname(entryPaths().node)): string {
  const files = BUILT_FILES.map((name) => join(distFolder, name));
  if (!files.every((path) => existsSync(path))) return `${manifest.version}${SOURCES_SUFFIX}`;
  const hash = createHash('sha256');
  for (const path of files) hash.update(readFileSync(path));
  return `${manifest.version}+${hash.digest('hex').slice(0, HASH_LENGTH)}`;
}
