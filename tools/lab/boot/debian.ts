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
export const CACHE_FOLDER = join(environmentVariable('XDG_CACHE_HOME') ?? join(homedir(), '.cache'), 'quilt-swarm');
const MIRROR = 'http://deb.debian.org/debian/';

/** Returns the mirror that this computer's apt uses if it is a Debian system, or else the default. */
export function debianMirror(): string {
  const { stdout } = spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI) $(ORIGIN) $(LABEL)', 'Created-By: Packages'], {
    encoding: 'utf8',
  });
  return /^(\S+) Debian Debian$/m.exec(stdout ?? '')?.[1] ?? MIRROR;
}

/** Returns the folder for what is built from `inputs`, whether or not it exists. */
export function cacheFolder(name: string, inputs: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256');
  for (const input of inputs) hash.update(input);
  return join(CACHE_FOLDER, `${name}-${hash.digest('hex').slice(0, 12)}`);
}

/** Returns `folder`. If it does not exist, `build` fills an empty folder, which then gets that name. */
export function buildOnce(folder: string, build: (partialFolder: string) => void): string {
  if (existsSync(folder)) return folder;
  const partialFolder = `${folder}.part`;
  rmSync(partialFolder, { recursive: true, force: true });
  mkdirSync(partialFolder, { recursive: true });
  build(partialFolder);
  renameSync(partialFolder, folder);
  return folder;
}

/** Returns the cache folder for a recipe, whether or not it exists. */
export function debianFolder({ name, suite, packages, finish }: DebianRecipe): string {
  return cacheFolder(`${name}-${suite}`, [packages.join(), readFileSync(UNPACK_SCRIPT), finish === undefined ? '' : readFileSync(finish)]);
}

/** Returns the folder, and builds it if necessary. Throws with the end of the script's output on failure. */
export function cachedDebian(recipe: DebianRecipe): string {
  return buildOnce(debianFolder(recipe), (folder) => {
    const run = (script: string, ...args: string[]): void => {
      const { status, stdout, stderr } = spawnSync('sh', [script, folder, ...args], { encoding: 'utf8' });
      if (status !== 0) throw new Error(`cannot build the Debian image for ${recipe.name}:\n${`${stdout}${stderr}`.slice(-2000)}`);
    };
    run(UNPACK_SCRIPT, recipe.suite, debianMirror(), recipe.packages.join());
    if (recipe.finish !== undefined) run(recipe.finish);
  });
}
