// Identifies the process that launched a run, to detect runs that have lost their launcher. PIDs are reused and
// containers have their own PID namespaces, so the identity includes the start time, boot ID and namespace. In doubt
// the state is `unknown`, because a run that is still being controlled must not be terminated.

import { createHash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { bootId } from '../node/base/programs/boot-id.ts';
import { isProcessAlive, startTicksOf } from '../node/base/programs/process-status.ts';
import { orNull } from '../node/base/results.ts';

/** The scope within which a PID is meaningful. */
export interface HostIdentity {
  /** Host name, for display. */
  readonly host: string;
  /** Machine identity that survives a reboot. Empty if the system has none. */
  readonly machine: string;
  /** Boot ID, or the host name if the system has none. */
  readonly boot: string;
  /** PID namespace, which differs in a container. */
  readonly processSpace: string;
}

export interface Launcher extends HostIdentity {
  readonly pid: number;
  /** Process start time in clock ticks. Empty if the system does not report it. */
  readonly startTicks: string;
  /** The launcher's working folder. */
  readonly folder: string;
}

export type LauncherState = 'alive' | 'gone' | 'unknown';

const readOrEmpty = (read: () => string): string => orNull(read)?.trim() ?? '';

export function currentHostIdentity(): HostIdentity {
  const host = hostname();
  // machine-id(5) says that the ID must not be exposed, so it is hashed.
  const id = readOrEmpty(() => readFileSync('/etc/machine-id', 'utf8'));
  return {
    host,
    machine: id === '' ? '' : createHash('sha256').update(`quilt-swarm ${id} ${host}`).digest('hex').slice(0, 32),
    boot: bootId() || host,
    processSpace: readOrEmpty(() => readlinkSync('/proc/self/ns/pid')),
  };
}

export const currentLauncher = (): Launcher => ({
  ...currentHostIdentity(),
  pid: process.pid,
  startTicks: startTicksOf(process.pid),
  folder: process.cwd(),
});

export function stateOfLauncher(launcher: Launcher, current: HostIdentity = currentHostIdentity()): LauncherState {
  const { machine, boot, processSpace, pid, startTicks } = launcher;
  if (boot !== current.boot) return machine !== '' && machine === current.machine ? 'gone' : 'unknown';
  if (processSpace !== current.processSpace) return 'unknown';
  const isSameProcess = startTicks === '' ? isProcessAlive(pid) : startTicksOf(pid) === startTicks;
  return isSameProcess ? 'alive' : 'gone';
}
