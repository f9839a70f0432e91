// Finds the processes that `scout.yaml` names, in /proc and without starting a program. A process is its number together
// with the moment of its start, because numbers are given again. Never found: the scout itself, what it started to carry
// out faults, and threads of the kernel.

import { lstatSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { startTicksOf } from '../programs/process-facts.ts';

/** Exactly one of these. */
export interface Finder {
  readonly comm?: string | undefined;
  /** Searched in the command line, whose words are joined by blanks. */
  readonly pattern?: string | undefined;
  readonly pidFile?: string | undefined;
  readonly unit?: string | undefined;
  /** With all below it. */
  readonly cgroup?: string | undefined;
}

export interface FoundProcess {
  readonly pid: number;
  readonly startTicks: string;
}

/** This variable has a fault's tag in its watchdog, and in all that is started to make the fault. */
export const MARK = 'QUILT_FAULT';

/** The kernel cuts names there. */
const COMM_LENGTH_MAX = 15;
const MS_PER_TICK = 10;
/** The time of boot is in whole seconds, and moves when the clock is set. */
const PID_FILE_SLACK_MS = 5000;

/** Empty when it cannot be read: processes end at any moment. */
export function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export const isRunning = ({ pid, startTicks }: FoundProcess): boolean => startTicks !== '' && startTicksOf(pid) === startTicks;

export const processOf = (pid: number): FoundProcess => ({ pid, startTicks: startTicksOf(pid) });

/** A line of /proc/PID/status. */
export const statusOf = (pid: number, field: string): string =>
  new RegExp(`^${field}:\\s*(.*)$`, 'm').exec(textOf(`/proc/${pid}/status`))?.[1] ?? '';

export const isStopped = (found: FoundProcess): boolean => isRunning(found) && statusOf(found.pid, 'State').startsWith('T');

export const softFileLimitOf = (pid: number): number => Number(/^Max open files\s+(\d+)/m.exec(textOf(`/proc/${pid}/limits`))?.[1]);

/** False when it has ended; throws when it is not ours to signal. */
export function maybeSignal(found: FoundProcess, signal: NodeJS.Signals | 0): boolean {
  try {
    return found.pid > 1 && isRunning(found) && process.kill(found.pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}

/** As the process was started with it. */
export const variableOf = (pid: number, name: string): string | undefined =>
  textOf(`/proc/${pid}/environ`)
    .split('\0')
    .find((each) => each.startsWith(`${name}=`))
    ?.slice(name.length + 1);

export const allPids = (): number[] => (process.platform === 'linux' ? readdirSync('/proc').map(Number).filter(Number.isInteger) : []);

/** Oldest first. Reads one file for each process of the host: who asks often keeps the answer while it `isRunning`. */
export function findProcesses(finder: Finder): FoundProcess[] {
  return (finder.pidFile === undefined ? allPids().filter(matcherOf(finder)) : pidsInFile(finder.pidFile).flatMap(withWorkers))
    .filter((pid) => pid !== process.pid && statusOf(pid, 'VmSize') !== '' && !variableOf(pid, MARK))
    .map(processOf)
    .filter(({ startTicks }) => startTicks !== '')
    .sort((one, other) => Number(one.startTicks) - Number(other.startTicks));
}

export const findMarked = (mark: string): FoundProcess[] =>
  allPids()
    .filter((pid) => pid !== process.pid && variableOf(pid, MARK) === mark)
    .map(processOf);

/** The process, its parent, and so on up to the first of the host. */
export function lineageOf(first: number): number[] {
  const pids: number[] = [];
  for (let pid = first; pid > 1; pid = Number(statusOf(pid, 'PPid'))) pids.push(pid);
  return [...pids, 1];
}

export function matcherOf({ comm, pattern, unit, cgroup }: Finder): (pid: number) => boolean {
  if (comm !== undefined) return (pid) => textOf(`/proc/${pid}/comm`) === `${comm.slice(0, COMM_LENGTH_MAX)}\n`;
  if (pattern !== undefined) {
    const expression = new RegExp(pattern);
    return (pid) => expression.test(textOf(`/proc/${pid}/cmdline`).replaceAll('\0', ' ').trimEnd());
  }
  if (unit !== undefined) {
    const ofInit = textOf('/proc/1/cgroup');
    return (pid) => isInUnit(textOf(`/proc/${pid}/cgroup`), unit, ofInit);
  }
  return (pid) => textOf(`/proc/${pid}/cgroup`).replaceAll('\n', '/\n').includes(`:${cgroup}/`);
}

/**
 * From the texts of /proc/PID/cgroup. Only slices stand between this host's systemd and its units: one of the same name
 * further down belongs to a container or to a user's own systemd.
 */
export function isInUnit(memberships: string, unit: string, ofInit: string): boolean {
  const root = /:(\/.*)\/init\.scope$/m.exec(ofInit)?.[1] ?? '';
  return [...memberships.matchAll(/^\d+:[^:]*:(.*)$/gm)].some(([, path = '']) => {
    const names = path.startsWith(`${root}/`) ? path.slice(root.length + 1).split('/') : [];
    return names.find((name) => name !== '..' && !name.endsWith('.slice')) === unit;
  });
}

/**
 * A pid file names only a master, whose workers would go on serving and keep its ports. They are what it has started under
 * its own name. Of what has started the scout, such as sshd, they would be other people's sessions.
 */
function withWorkers(master: number): number[] {
  if (lineageOf(process.pid).includes(master)) return [master];
  const hasItsName = matcherOf({ comm: textOf(`/proc/${master}/comm`).slice(0, -1) });
  return [master, ...allPids().filter((pid) => pid !== master && hasItsName(pid) && lineageOf(pid).includes(master))];
}

/**
 * A file that is older than the process was left by another one with that number. And a user who can write the file must
 * not be able to point it at the process of somebody else, nor put a link to another's file in its place.
 */
function pidsInFile(path: string): number[] {
  try {
    const file = statSync(path);
    const pid = file.isFile() ? Number.parseInt(textOf(path), 10) : 0;
    const bootMs = 1000 * Number(/^btime (\d+)/m.exec(textOf('/proc/stat'))?.[1]);
    const isStale = file.mtimeMs + PID_FILE_SLACK_MS < bootMs + Number(startTicksOf(pid)) * MS_PER_TICK;
    const way = path.split('/').map((_, index, parts) => lstatSync(parts.slice(0, index + 1).join('/') || '/'));
    const isOwn = [file, ...way.filter((step) => step.isSymbolicLink())].every(
      ({ uid }) => uid === 0 || uid === Number.parseInt(statusOf(pid, 'Uid'), 10),
    );
    return pid > 0 && isOwn && !isStale ? [pid] : [];
  } catch {
    return [];
  }
}
