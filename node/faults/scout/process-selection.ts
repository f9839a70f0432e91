// Decides which processes a name in `scout.yaml` selects at this moment, and refuses a selection that is ambiguous.
// `plan` and the scout use it before a fault, and the watchdog again when it sends the signal.

import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import {
  allPids,
  ancestryOf,
  type FoundProcess,
  findProcesses,
  isPidFileUnconfirmed,
  isProcessRunning,
  isSameProcess,
  matcherOf,
  nameOf,
  type ProcessFinder,
  pidFileWriters,
  processOf,
  trySignal,
} from './processes.ts';

export interface ProcessTarget {
  /** The name in `scout.yaml`. */
  readonly name: string;
  readonly finder: ProcessFinder;
  /** The scout and its ancestors, which are never selected. */
  readonly spared: readonly FoundProcess[];
  /** For a fault that runs `start`: the number of instances that it brings back. */
  readonly instancesMax?: number;
}

/** More matches than this suggest an overly broad pattern rather than a service. */
const PROCESSES_MAX = 512;
const NAMES_SHOWN = 3;

export const faultRejection = (message: string, hint: string) => fail({ code: 'QUILT_FAULT_REFUSED', message, hint });

export const ownAncestry = (): FoundProcess[] => ancestryOf(process.pid).map(processOf);

export const withoutProcesses = <Found extends FoundProcess>(all: readonly Found[], excluded: readonly FoundProcess[]): Found[] =>
  all.filter((each) => !excluded.some((other) => isSameProcess(each, other)));

/** Such a finder also matches instances that another user starts. */
export const isSelectedByName = ({ comm, pattern, pidFile }: ProcessFinder): boolean =>
  pidFile === undefined && (comm ?? pattern) !== undefined;

export const matchesOf = ({ finder, spared }: Pick<ProcessTarget, 'finder' | 'spared'>): FoundProcess[] =>
  withoutProcesses(findProcesses(finder), [...spared, ...ownAncestry()]);

/** Returns a description such as "nginx, process 412 and 3 more". */
export function describeProcesses(all: readonly FoundProcess[]): string {
  const names = [...new Set(all.map(({ pid, name }) => name ?? nameOf(pid)))].filter((name) => name !== '');
  const more = all.length > 1 ? ` and ${all.length - 1} more` : '';
  return [...names.slice(0, NAMES_SHOWN), `process ${all[0]?.pid}${more}`].join(', ');
}

/** Returns the first process of each instance. An instance is a process tree, or a whole unit or cgroup. */
export function instancesOf(all: readonly FoundProcess[], { unit, cgroup }: ProcessFinder): FoundProcess[] {
  if ((unit ?? cgroup) !== undefined) return all.slice(0, 1);
  const pids = new Set(all.map(({ pid }) => pid));
  const hasMatchingAncestor = ({ pid }: FoundProcess): boolean => ancestryOf(pid).some((other) => other !== pid && pids.has(other));
  // A daemon's first process may have exited meanwhile, and would count in addition to its child.
  return all.filter((each) => !hasMatchingAncestor(each)).filter(isProcessRunning);
}

const listOf = (all: readonly FoundProcess[]): string =>
  [...all.slice(0, NAMES_SHOWN).map((each) => describeProcesses([each])), ...(all.length > NAMES_SHOWN ? ['...'] : [])].join('; ');

const ambiguity = (message: string, hint: string): Problem => ({ code: 'QUILT_FAULT_REFUSED', message, hint });

function pidFileAmbiguityOf({ name, finder: { pidFile, comm } }: ProcessTarget): Problem | null {
  if (pidFile === undefined) return null;
  const writers = pidFileWriters(pidFile, () => (comm === undefined ? allPids() : allPids().filter(matcherOf({ comm }))));
  const message = `${pidFile} may be from another PID namespace, and its number could mean ${listOf(writers.map(processOf))}`;
  if (comm !== undefined) return writers.length > 1 ? ambiguity(message, `select processes.${name} by its cgroup instead`) : null;
  return writers.some((pid) => isPidFileUnconfirmed(pidFile, pid))
    ? ambiguity(message, `confirm the file by adding the process name to processes.${name}, such as comm: redis-server`)
    : null;
}

/** Returns why the target may select processes that its author did not mean, or null. */
export function ambiguityOf(target: ProcessTarget, all = matchesOf(target)): Problem | null {
  const { name, finder, instancesMax = Number.POSITIVE_INFINITY } = target;
  const instances = instancesOf(all, finder);
  if (instances.length <= instancesMax) return pidFileAmbiguityOf(target);
  return ambiguity(
    `${name} matches ${instances.length} unrelated process trees (${listOf(instances)}), but its start command brings back ${instancesMax}`,
    `narrow processes.${name} with pidFile, pattern, unit or cgroup, or set instances: ${instances.length} if start starts them all`,
  );
}

/** Returns at least one process, oldest first. */
export function selectProcesses(target: ProcessTarget): Result<[FoundProcess, ...FoundProcess[]]> {
  const { name, finder } = target;
  const hint = `check processes.${name} in scout.yaml`;
  const all = matchesOf(target);
  const problem = ambiguityOf(target, all);
  if (problem !== null) return fail(problem);
  const [oldest, ...others] = all;
  if (oldest === undefined)
    return faultRejection(
      `${name} is ${findProcesses(finder).length === 0 ? 'not running' : 'process 1 or an ancestor of the scout'}`,
      hint,
    );
  if (all.length > PROCESSES_MAX) return faultRejection(`${name} matches ${all.length} processes, but the limit is ${PROCESSES_MAX}`, hint);
  try {
    for (const each of all) trySignal(each, 0);
  } catch {
    return faultRejection(`${name} belongs to another user`, 'start the scout as that user, or as root');
  }
  return ok([oldest, ...others]);
}

/** Like `selectProcesses`, but throws the refusal. */
export function requireProcesses(target: ProcessTarget): FoundProcess[] {
  const selected = selectProcesses(target);
  if (!selected.ok) throw new Error(selected.problems.map(({ message, hint }) => `${message}: ${hint}`).join('; '));
  return selected.value;
}
