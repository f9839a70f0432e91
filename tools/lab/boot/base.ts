// The Debian that the lab's machines boot from, and what this computer needs to boot it. Making and keeping it is left
// to debian.ts.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { findExecutable } from '../../../node/commands/parts/doctor-parts.ts';
import { cachedDebian } from './debian.ts';

/** Debian 12 has the cloud-init that AWS machines of a launch have; 13 has the order of units of newer Ubuntus. */
export const SUITES = ['bookworm', 'trixie'] as const;
export type Suite = (typeof SUITES)[number];

const FINISH = fileURLToPath(new URL('base.sh', import.meta.url));
const PACKAGES = ['systemd-sysv', 'dbus', 'udev', 'cloud-init', 'python3', 'curl', 'ca-certificates', 'iproute2'];
const PROGRAMS = ['debootstrap', 'systemd-nspawn', 'unshare', 'nsenter', 'setpriv', 'ip'];

/** Why no machine can be booted here, with what to do about it; empty when one can. */
export function missingForBoots(): string {
  if (process.getuid?.() !== 0) return 'machines boot in containers, which need root';
  const missing = PROGRAMS.filter((program) => findExecutable(program) === undefined);
  if (missing.length > 0) return `${missing.join(', ')} not found: apt-get install debootstrap systemd-container iproute2`;
  return spawnSync('unshare', ['--net', '--mount', 'true']).status === 0 ? '' : 'root may not make namespaces here, as in most containers';
}

/** The folder of that Debian; makes it when it is not there. */
export const baseDebian = (suite: Suite = 'bookworm'): string => cachedDebian({ name: 'boot', suite, packages: PACKAGES, finish: FINISH });
