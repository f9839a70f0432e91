// Finds a `setpriv` that can set the parent-death signal (PR_SET_PDEATHSIG, prctl(2)), which makes the kernel end a
// child process together with its parent. BusyBox (Alpine) and util-linux before 2.33 (RHEL 8) install a `setpriv`
// without that option, so each candidate is run once instead of only being looked for.

import { spawnSync } from 'node:child_process';

/** The absolute paths cover a restricted PATH, and a BusyBox applet that comes first in PATH. */
const CANDIDATES: readonly string[] = ['setpriv', '/usr/bin/setpriv', '/bin/setpriv'];
/** The probe takes a few milliseconds; the timeout only keeps a broken program from blocking the start. */
const PROBE_TIMEOUT_MS = 5_000;

/** Returns the first candidate that accepts `--pdeathsig`, or null if there is none. */
export function probeSetpriv(candidates: readonly string[] = CANDIDATES): string | null {
  const args = ['--pdeathsig', 'KILL', '/bin/sh', '-c', ':'];
  return candidates.find((command) => spawnSync(command, args, { stdio: 'ignore', timeout: PROBE_TIMEOUT_MS }).status === 0) ?? null;
}

let cachedSetpriv: string | null | undefined;

/** The result of `probeSetpriv`, determined once per process. */
export function findSetpriv(): string | null {
  if (cachedSetpriv === undefined) cachedSetpriv = probeSetpriv();
  return cachedSetpriv;
}

/** Prefixes a command so that the kernel kills it with this process. Without a usable `setpriv`, returns it unchanged. */
export function killedWithParent(command: readonly string[]): string[] {
  const setpriv = findSetpriv();
  return setpriv === null ? [...command] : [setpriv, '--pdeathsig', 'KILL', ...command];
}
