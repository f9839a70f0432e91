// A Debian in a folder: made once (debian.sh) and kept in the user's cache folder, since it takes a minute and tens of
// megabytes of packages. Its name has the hash of the recipe, so that another recipe makes another one. Whoever is
// killed while making it leaves a part that the next one replaces.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { environmentVariable } from '../../../node/adapters/environment.ts';

export interface Recipe {
  readonly name: string;
  readonly suite: string;
  readonly packages: readonly string[];
  /** A shell script that gets the folder once they are unpacked. */
  readonly finish?: string;
}

const UNPACK = fileURLToPath(new URL('debian.sh', import.meta.url));
const MIRROR = 'http://deb.debian.org/debian/';

/** The mirror that this computer's own apt uses, when it is a Debian. */
function mirror(): string {
  const { stdout } = spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI) $(ORIGIN) $(LABEL)', 'Created-By: Packages'], {
    encoding: 'utf8',
  });
  return /^(\S+) Debian Debian$/m.exec(stdout ?? '')?.[1] ?? MIRROR;
}

/** Where it is, or will be. */
export function debianFolder({ name, suite, packages, finish }: Recipe): string {
  const cache = join(environmentVariable('XDG_CACHE_HOME') ?? join(homedir(), '.cache'), 'quilt-swarm');
  const hash = createHash('sha256').update(packages.join()).update(readFileSync(UNPACK));
  if (finish !== undefined) hash.update(readFileSync(finish));
  return join(cache, `${name}-${suite}-${hash.digest('hex').slice(0, 12)}`);
}

/** Its folder; makes it when it is not there. Throws with the recipe's last words when it cannot be made. */
export function cachedDebian(recipe: Recipe): string {
  const folder = debianFolder(recipe);
  if (existsSync(folder)) return folder;
  const part = `${folder}.part`;
  const run = (script: string, ...words: string[]): void => {
    const { status, stdout, stderr } = spawnSync('sh', [script, part, ...words], { encoding: 'utf8' });
    if (status !== 0) throw new Error(`the Debian for ${recipe.name} could not be made:\n${`${stdout}${stderr}`.slice(-2000)}`);
  };
  rmSync(part, { recursive: true, force: true });
  mkdirSync(part, { recursive: true });
  run(UNPACK, recipe.suite, mirror(), recipe.packages.join());
  if (recipe.finish !== undefined) run(recipe.finish);
  renameSync(part, folder);
  return folder;
}
