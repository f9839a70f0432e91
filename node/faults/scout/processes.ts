// Finds the processes that `scout.yaml` defines by reading /proc, without starting a program. A process is identified
// by its PID and start time, because PIDs are reused. The scout itself, the processes that it started for faults, its
// keeper and kernel threads are never matched.

import { lstatSync, readdirSync, readFileSync, type Stats, statSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { tryOr } from '../../base/errors.ts';
import { startTicksOf, statFieldsOf } from '../../base/programs/process-status.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { realHostPathOf } from './host-paths.ts';

/** Exactly one of these fields is set, except that `comm` may confirm a `pidFile`. */
export interface ProcessFinder {
  readonly comm?: string | undefined;
  /** A regular expression, matched against the command line with its arguments joined by spaces. */
  readonly pattern?: string | undefined;
  readonly pidFile?: string | undefined;
  readonly unit?: string | undefined;
  /** Includes all descendant cgroups. */
  readonly cgroup?: string | undefined;
  /** The containers that a `container` or `pod` selector was resolved to. */
  readonly containerIds?: readonly string[] | undefined;
}

export interface FoundProcess {
  readonly pid: number;
  readonly startTicks: string;
  /** The name when it was found, for reports. */
  readonly name?: string;
}

/** Environment variable that holds a fault's tag in its watchdog and in every process started to apply the fault. */
export const FAULT_TAG_VARIABLE = 'QUILT_FAULT';

/** The kernel truncates process names to this length. */
const COMM_LENGTH_MAX = 15;
/** USER_HZ is 100 on every platform that Node supports. */
export const MS_PER_TICK = 10;
/** The boot time has a resolution of one second, and shifts when the clock is set. */
const PID_FILE_SLACK_MS = 5000;
/** A service writes its PID file when it starts. A much older process may only share the number. */
const PID_FILE_DELAY_MS_MAX = 60_000;
/** Flags in /proc/PID/stat. */
const PF_EXITING = 0x4;
const PF_FORKNOEXEC = 0x40;

/** Returns '' if the file cannot be read, because a process can exit at any time. */
export const readTextOrEmpty = (path: string): string => tryOr('', () => readFileSync(path, 'utf8'));

export const isProcessRunning = ({ pid, startTicks }: FoundProcess): boolean => startTicks !== '' && startTicksOf(pid) === startTicks;

export const processOf = (pid: number): FoundProcess => ({ pid, startTicks: startTicksOf(pid) });

export const isSameProcess = (one: FoundProcess, other: FoundProcess): boolean =>
  one.pid === other.pid && one.startTicks === other.startTicks;

/** A process holds its ports and files until its last thread has exited, which can be after it has become a zombie. */
export function hasProcessExited({ pid, startTicks }: FoundProcess): boolean {
  const fields = statFieldsOf(pid);
  return fields[19] !== startTicks || (fields[0] === 'Z' && Number(fields[17]) <= 1);
}

export const nameOf = (pid: number): string => sanitizeLine(readTextOrEmpty(`/proc/${pid}/comm`).slice(0, -1));

/** `isFork` means that the process still runs the program of its parent. */
export function lineageOf(pid: number): { readonly group: number; readonly session: number; readonly isFork: boolean } {
  const [, , group, session, , , flags] = statFieldsOf(pid);
  return { group: Number(group), session: Number(session), isFork: (Number(flags) & PF_FORKNOEXEC) !== 0 };
}

/** The current time in the unit of `startTicks`. */
export const nowTicks = (): number => Math.round((Number.parseFloat(readTextOrEmpty('/proc/uptime')) * 1000) / MS_PER_TICK);

/** Returns one field of /proc/PID/status. */
export const processStatusField = (pid: number, field: string): string =>
  new RegExp(`^${field}:\\s*(.*)$`, 'm').exec(readTextOrEmpty(`/proc/${pid}/status`))?.[1] ?? '';

export const isProcessStopped = (found: FoundProcess): boolean =>
  isProcessRunning(found) && processStatusField(found.pid, 'State').startsWith('T');

/** `field` is a signal mask of /proc/PID/status. */
const hasSignal = (pid: number, field: string, signal: number): boolean =>
  ((BigInt(`0x0${processStatusField(pid, field)}`) >> BigInt(signal - 1)) & 1n) === 1n;

/** The first process of a PID namespace gets only the signals that it handles or waits for (pid_namespaces(7)). */
export const isShieldedFrom = (signal: NodeJS.Signals, { pid }: FoundProcess): boolean =>
  signal !== 'SIGKILL' &&
  namespacePidsOf(pid).at(-1) === 1 &&
  !['SigCgt', 'SigBlk'].some((field) => hasSignal(pid, field, constants.signals[signal])) &&
  !readTextOrEmpty(`/proc/${pid}/wchan`).includes('sigtimedwait');

/**
 * A process stops only once it is scheduled and its disk I/O has completed. Until then, it is not resumed either, and
 * neither is one that runs only to exit.
 */
export function isProcessResumed(found: FoundProcess): boolean {
  const isPending = (signal: number): boolean => hasSignal(found.pid, 'ShdPnd', signal);
  // SIGSTOP is read first, because it stops being pending when the state changes.
  if (isPending(constants.signals.SIGSTOP)) return false;
  const [state = '', , , , , , flags] = statFieldsOf(found.pid);
  return /^[RS]/.test(state) && (Number(flags) & PF_EXITING) === 0 && !isPending(constants.signals.SIGKILL) && isProcessRunning(found);
}

export const softFileLimitOf = (pid: number): number =>
  Number(/^Max open files\s+(\d+)/m.exec(readTextOrEmpty(`/proc/${pid}/limits`))?.[1]);

/** Returns none if the process has exited. Throws if we lack permission to list them. */
export function openDescriptorsOf(pid: number): number[] {
  try {
    return readdirSync(`/proc/${pid}/fd`).map(Number);
  } catch (error) {
    if (!isProcessRunning(processOf(pid))) return [];
    throw error;
  }
}

/** Returns false if the process has exited. Throws if we lack permission to signal it. */
export function trySignal(found: FoundProcess, signal: NodeJS.Signals | 0): boolean {
  try {
    return found.pid > 1 && isProcessRunning(found) && process.kill(found.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

/** Returns a variable from the initial environment of a process. */
export const environmentVariableOf = (pid: number, name: string): string | undefined =>
  readTextOrEmpty(`/proc/${pid}/environ`)
    .split('\0')
    .find((each) => each.startsWith(`${name}=`))
    ?.slice(name.length + 1);

export const allPids = (): number[] => (process.platform === 'linux' ? readdirSync('/proc').map(Number).filter(Number.isInteger) : []);

/**
 * Returns the matching processes, oldest first. It reads one file per process on the host, so frequent callers should
 * cache the result and check it with `isRunning`.
 */
export function findProcesses(finder: ProcessFinder): FoundProcess[] {
  if (finder.containerIds?.length === 0) return [];
  return (finder.pidFile === undefined ? allPids().filter(matcherOf(finder)) : mastersOf(finder.pidFile, finder.comm).flatMap(withWorkers))
    .filter((pid) => pid !== process.pid && processStatusField(pid, 'VmSize') !== '' && !environmentVariableOf(pid, FAULT_TAG_VARIABLE))
    .map((pid) => ({ ...processOf(pid), name: nameOf(pid) }))
    .filter(({ startTicks }) => startTicks !== '')
    .sort((one, other) => Number(one.startTicks) - Number(other.startTicks));
}

export const findByFaultTag = (tag: string): FoundProcess[] =>
  allPids()
    .filter((pid) => pid !== process.pid && environmentVariableOf(pid, FAULT_TAG_VARIABLE) === tag)
    .map(processOf);

/** Returns the process and its ancestors, up to PID 1. */
export function ancestryOf(first: number): number[] {
  const pids: number[] = [];
  for (let pid = first; pid > 1; pid = Number(processStatusField(pid, 'PPid'))) pids.push(pid);
  return [...pids, 1];
}

export function matcherOf({ comm, pattern, unit, cgroup, containerIds }: ProcessFinder): (pid: number) => boolean {
  if (containerIds !== undefined) return (pid) => isInContainer(readTextOrEmpty(`/proc/${pid}/cgroup`), containerIds);
  if (comm !== undefined) return (pid) => readTextOrEmpty(`/proc/${pid}/comm`) === `${comm.slice(0, COMM_LENGTH_MAX)}\n`;
  if (pattern !== undefined) {
    const expression = new RegExp(pattern);
    return (pid) => expression.test(readTextOrEmpty(`/proc/${pid}/cmdline`).replaceAll('\0', ' ').trimEnd());
  }
  if (unit !== undefined) {
    const initCgroups = readTextOrEmpty('/proc/1/cgroup');
    return (pid) => isInUnit(readTextOrEmpty(`/proc/${pid}/cgroup`), unit, initCgroups);
  }
  return (pid) => readTextOrEmpty(`/proc/${pid}/cgroup`).replaceAll('\n', '/\n').includes(`:${cgroup}/`);
}

/** Takes the contents of /proc/PID/cgroup. The monitor of Podman and CRI-O has a cgroup with the ID too, but is outside the container. */
export const isInContainer = (memberships: string, ids: readonly string[]): boolean =>
  memberships.match(/(?<=[/:-])(?<!conmon-)[\da-f]{64}(?=(\.scope)?(\/|$))/gm)?.some((id) => ids.includes(id)) === true;

/**
 * Takes the contents of /proc/PID/cgroup. Only slices lie between the host's systemd and its units; a unit with the
 * same name deeper in the tree belongs to a container or to a user's systemd.
 */
export function isInUnit(memberships: string, unit: string, initCgroups: string): boolean {
  const root = /:(\/.*)\/init\.scope$/m.exec(initCgroups)?.[1] ?? '';
  return [...memberships.matchAll(/^\d+:[^:]*:(.*)$/gm)].some(([, path = '']) => {
    const names = path.startsWith(`${root}/`) ? path.slice(root.length + 1).split('/') : [];
    return names.find((name) => name !== '..' && !name.endsWith('.slice')) === unit;
  });
}

/**
 * A PID file names only the master, whose workers would keep serving on its ports. Workers are its descendants with the
 * same name. If the master is an ancestor of the scout, such as sshd, they would be other users' sessions and are
 * excluded.
 */
function withWorkers(master: number): number[] {
  if (ancestryOf(process.pid).includes(master)) return [master];
  const hasSameName = matcherOf({ comm: readTextOrEmpty(`/proc/${master}/comm`).slice(0, -1) });
  return [master, ...allPids().filter((pid) => pid !== master && hasSameName(pid) && ancestryOf(pid).includes(master))];
}

/** Only a name can confirm a number from another PID namespace. */
const mastersOf = (path: string, comm: string | undefined): number[] =>
  pidFileWriters(path, comm === undefined ? (pid) => [pid] : () => allPids().filter(matcherOf({ comm })));

/** Returns the process's numbers, from this PID namespace down to its own. */
const namespacePidsOf = (pid: number): number[] =>
  (processStatusField(pid, 'NStgid') || processStatusField(pid, 'Tgid')).split(/\s+/).map(Number);

function startMsOf(pid: number): number {
  const bootMs = 1000 * Number(/^btime (\d+)/m.exec(readTextOrEmpty('/proc/stat'))?.[1]);
  return bootMs + Number(startTicksOf(pid)) * MS_PER_TICK;
}

/** Returns whether the file may be on one of the process's mounts, where a container sees it under another path. */
function mayReach(pid: number, path: string, { dev, ino }: Stats): boolean {
  const tails = (realHostPathOf(path) ?? path).split('/').map((_, index, parts) => parts.slice(index + 1).join('/'));
  const isSameFile = (candidate: string): boolean => {
    try {
      const other = statSync(candidate);
      return other.dev === dev && other.ino === ino;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'EACCES';
    }
  };
  const mountPoints = readTextOrEmpty(`/proc/${pid}/mountinfo`)
    .split('\n')
    .flatMap((line) => line.split(' ')[4] ?? []);
  return ['/', ...mountPoints].some((mountPoint) => tails.some((tail) => isSameFile(join(`/proc/${pid}/root`, mountPoint, tail))));
}

/**
 * Returns those of the candidates that the number in a PID file may mean, in this PID namespace or in their own. A file
 * that is older than the process was left by an earlier process with that PID. The file and any symbolic links in its
 * path must belong to root or to the process's owner, so that a user cannot point it at another user's process.
 */
export function pidFileWriters(path: string, candidatesOf: (written: number) => readonly number[]): number[] {
  try {
    const file = statSync(path);
    const written = file.isFile() ? Number.parseInt(readTextOrEmpty(path), 10) : 0;
    if (!(written > 0)) return [];
    const pathSteps = path.split('/').map((_, index, parts) => lstatSync(parts.slice(0, index + 1).join('/') || '/'));
    const owners = [file, ...pathSteps.filter((step) => step.isSymbolicLink())].map(({ uid }) => uid);
    return candidatesOf(written).filter(
      (pid) =>
        namespacePidsOf(pid).includes(written) &&
        owners.every((uid) => uid === 0 || uid === Number.parseInt(processStatusField(pid, 'Uid'), 10)) &&
        file.mtimeMs + PID_FILE_SLACK_MS >= startMsOf(pid) &&
        (pid === written || mayReach(pid, path, file)),
    );
  } catch {
    return [];
  }
}

/**
 * Takes one of the `pidFileWriters`. The true writer may be in a container that has exited or that the scout cannot
 * see, so something besides the number must tie the file to the process: its owner, its path or its time.
 */
export function isPidFileUnconfirmed(path: string, pid: number): boolean {
  const file = statSync(path, { throwIfNoEntry: false });
  if (file === undefined || Number.parseInt(readTextOrEmpty(path), 10) !== pid) return true;
  return file.uid === 0 && !path.includes(nameOf(pid)) && file.mtimeMs > startMsOf(pid) + PID_FILE_DELAY_MS_MAX;
}
