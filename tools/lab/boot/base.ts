// The Debian base image for the boot lab, and the prerequisites for booting it. debian.ts builds and caches the image.

import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { findExecutable } from '../../../node/base/programs/find-executable.ts';
import { cachedDebian } from './debian.ts';

/** Debian 12 has the same cloud-init as a launch's AWS instances. Debian 13 has the unit ordering of recent Ubuntu releases. */
export const SUITES = ['bookworm', 'trixie'] as const;
export type Suite = (typeof SUITES)[number];

const FINISH_SCRIPT = fileURLToPath(new URL('base.sh', import.meta.url));
const PACKAGES = ['systemd-sysv', 'dbus', 'udev', 'cloud-init', 'python3', 'curl', 'ca-certificates', 'iproute2'];
const PROGRAMS = ['debootstrap', 'systemd-nspawn', 'unshare', 'nsenter', 'setpriv', 'ip'];

/** Returns the missing prerequisite for booting machines, with a hint, or an empty string. */
export function missingForBoots(): string {
  if (process.getuid?.() !== 0) return 'machines boot in containers, which need root';
  const missing = PROGRAMS.filter((program) => findExecutable(program) === undefined);
  if (missing.length > 0) return `${missing.join(', ')} not found: apt-get install debootstrap systemd-container iproute2`;
  return spawnSync('unshare', ['--net', '--mount', 'true']).status === 0
    ? ''
    : 'root is not allowed to create namespaces here, as in most containers';
}

/** Returns the folder of the base image, and builds it if necessary. */
export const baseDebian = (suite: Suite = 'bookworm'): string =>
  cachedDebian({ name: 'boot', suite, packages: PACKAGES, finish: FINISH_SCRIPT });
