// Builds a Debian root file system (debian.sh) and caches it in the user's cache folder, because it takes a minute and
// tens of megabytes of packages. The folder name includes the hash of the recipe. A partial build from an interrupted
// run is replaced by the next.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { environmentVariable } from '../../../node/adapters/environment.ts';

export interface DebianRecipe {
  readonly name: string;
  readonly suite: string;
  readonly packages: readonly string[];
  /** A shell script that is run with the folder after the packages are unpacked. */
  readonly finish?: string;
}

const UNPACK_SCRIPT = fileURLToPath(new URL('debian.sh', import.meta.url));
const MIRROR = 'http://deb.debian.org/debian/';

/** Returns the mirror that this computer's apt uses if it is a Debian system, or else the default. */
function mirror(): string {
  const { stdout } = spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI) $(ORIGIN) $(LABEL)', 'Created-By: Packages'], {
    encoding: 'utf8',
  });
  return /^(\S+) Debian Debian$/m.exec(stdout ?? '')?.[1] ?? MIRROR;
}

/** Returns the cache folder for a recipe, whether or not it exists. */
export function debianFolder({ name, suite, packages, finish }: DebianRecipe): string {
  const cache = join(environmentVariable('XDG_CACHE_HOME') ?? join(homedir(), '.cache'), 'quilt-swarm');
  const hash = createHash('sha256').update(packages.join()).update(readFileSync(UNPACK_SCRIPT));
  if (finish !== undefined) hash.update(readFileSync(finish));
  return join(cache, `${name}-${suite}-${hash.digest('hex').slice(0, 12)}`);
}

/** Returns the folder, and builds it if necessary. Throws with the end of the script's output on failure. */
export function cachedDebian(recipe: DebianRecipe): string {
  const folder = debianFolder(recipe);
  if (existsSync(folder)) return folder;
  const partialFolder = `${folder}.part`;
  const run = (script: string, ...args: string[]): void => {
    const { status, stdout, stderr } = spawnSync('sh', [script, partialFolder, ...args], { encoding: 'utf8' });
    if (status !== 0) throw new Error(`cannot build the Debian image for ${recipe.name}:\n${`${stdout}${stderr}`.slice(-2000)}`);
  };
  rmSync(partialFolder, { recursive: true, force: true });
  mkdirSync(partialFolder, { recursive: true });
  run(UNPACK_SCRIPT, recipe.suite, mirror(), recipe.packages.join());
  if (recipe.finish !== undefined) run(recipe.finish);
  renameSync(partialFolder, folder);
  return folder;
}
