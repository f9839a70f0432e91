// The Debian that the lab's machines boot from: made once (base.sh) and kept in the user's cache folder, since it takes
// a minute and some 60 MB of packages. Its name has the hash of the recipe, so that another recipe makes another one.
// Whoever is killed while making it leaves a part that the next one replaces.

import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { environmentVariable } from '../../../node/adapters/environment.ts';
import { findExecutable } from '../../../node/commands/parts/doctor-parts.ts';

/** Debian 12 has the cloud-init that AWS machines of a launch have; 13 has the order of units of newer Ubuntus. */
export const SUITES = ['bookworm', 'trixie'] as const;
export type Suite = (typeof SUITES)[number];

const RECIPE = fileURLToPath(new URL('base.sh', import.meta.url));
const MIRROR = 'http://deb.debian.org/debian/';
const PROGRAMS = ['debootstrap', 'systemd-nspawn', 'unshare', 'nsenter', 'setpriv', 'ip'];

/** Why no machine can be booted here, with what to do about it; empty when one can. */
export function missingForBoots(): string {
  if (process.getuid?.() !== 0) return 'machines boot in containers, which need root';
  const missing = PROGRAMS.filter((program) => findExecutable(program) === undefined);
  if (missing.length > 0) return `${missing.join(', ')} not found: apt-get install debootstrap systemd-container iproute2`;
  return spawnSync('unshare', ['--net', '--mount', 'true']).status === 0 ? '' : 'root may not make namespaces here, as in most containers';
}

/** The mirror that this computer's own apt uses, when it is a Debian. */
function mirror(): string {
  const { stdout } = spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI) $(ORIGIN) $(LABEL)', 'Created-By: Packages'], {
    encoding: 'utf8',
  });
  return /^(\S+) Debian Debian$/m.exec(stdout ?? '')?.[1] ?? MIRROR;
}

/** The folder of that Debian; makes it when it is not there. Throws with the recipe's last words when it cannot be made. */
export function baseDebian(suite: Suite = 'bookworm'): string {
  const cache = join(environmentVariable('XDG_CACHE_HOME') ?? join(homedir(), '.cache'), 'quilt-swarm');
  const hash = createHash('sha256').update(readFileSync(RECIPE)).digest('hex').slice(0, 12);
  const folder = join(cache, `boot-${suite}-${hash}`);
  if (existsSync(folder)) return folder;
  const part = `${folder}.part`;
  rmSync(part, { recursive: true, force: true });
  mkdirSync(part, { recursive: true });
  const { status, stdout, stderr } = spawnSync('sh', [RECIPE, part, suite, mirror()], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`the Debian for the boots could not be made:\n${`${stdout}${stderr}`.slice(-2000)}`);
  renameSync(part, folder);
  return folder;
}
