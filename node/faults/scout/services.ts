// Signals the processes of a service, resumes them, and starts the service again after it has shut down. Every step is
// in the signal log before it is taken, so that each undo can be repeated by another process at any point.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { HostAction } from '../fault.ts';
import { type HostRuntime, pollUntil, runProgram } from './host-runtime.ts';
import { describeProcesses, instancesOf, matchesOf, type ProcessTarget, requireProcesses, withoutProcesses } from './process-selection.ts';
import {
  ancestryOf,
  type FoundProcess,
  hasProcessExited,
  isProcessRunning,
  isProcessStopped,
  lineageOf,
  MS_PER_TICK,
  nameOf,
  nowTicks,
  type ProcessFinder,
  processOf,
  trySignal,
} from './processes.ts';
import { type InstanceTraits, isSuccessor, traitsOf } from './recovery/instance-traits.ts';
import { SignalLog } from './signal-log.ts';

export type ServiceRuntime = HostRuntime & { readonly signalLog: SignalLog };

/** The default time to shut down, as in systemd. */
export const STOP_TIMEOUT_MS = 90_000;
/** A process with a lot of memory takes seconds to exit. */
const EXIT_MS_MAX = 10_000;
export const START_TIMEOUT_MS = 30_000;
/** A service may fail well after its start. For example, nginx tries for 2.5 s to bind its ports. */
export const CONFIRM_MS = 3000;
/** The time that a supervisor gets to restart a service before the scout does. It can prolong a fault by as much. */
export const SUPERVISOR_MS_MAX = 5000;
const SUPERVISOR_NAME = /^(supervisord|runsv|s6-supervise|supervise|PM2 .*)$/;
const SUPERVISOR_COMMAND = /\b(supervisorctl|sv|s6-svc|s6-rc|svc|pm2)\b/;
/** For this long after a boot, the host may still start a service itself. */
const BOOT_MS_MAX = 60_000;
/** A service that exits within this time counts as not started. */
const STARTUP_CHECK_MS = 300;
/** Bounds the search for new processes of a service that forks faster than it can be signaled. */
const SIGNAL_ROUNDS_MAX = 64;
/** A parent such as runuser stops itself a moment after it has seen its child stop. */
const RESUME_CHECK_MS = 50;
const RESUME_MS_MAX = 2000;

/** Nearest first, without PID 1. */
export const ancestorsOf = (all: readonly FoundProcess[]): FoundProcess[] =>
  [...new Set(all.filter(isProcessRunning).flatMap(({ pid }) => ancestryOf(pid).slice(1, -1)))].map(processOf);

/** Returns the processes that the signaled ones have started, including orphans that are still in their session or group. */
function newDescendantsOf(finder: ProcessFinder, { state: { signaled, descendants, spared } }: SignalLog): FoundProcess[] {
  const known = [...signaled, ...descendants];
  // A PID file no longer leads to the workers once their master has exited.
  const name = finder.pidFile === undefined ? undefined : signaled[0]?.name;
  const pids = new Set(known.filter((each) => isProcessRunning(each) || processOf(each.pid).startTicks === '').map(({ pid }) => pid));
  return withoutProcesses(matchesOf({ finder: name === undefined ? finder : { comm: name }, spared }), known).filter(({ pid }) => {
    const { group, session } = lineageOf(pid);
    return [group, session, ...ancestryOf(pid).slice(1)].some((other) => pids.has(other));
  });
}

/**
 * Returns the processes that escaped a signal sent at `sentTicks`. Those that began later are left alone, except by a
 * pause: they are part of the shutdown, or a supervisor's replacement.
 */
function escapedFrom(signal: NodeJS.Signals, sentTicks: number, target: ProcessTarget, log: SignalLog): FoundProcess[] {
  const matches = withoutProcesses(matchesOf(target), log.state.signaled);
  if (signal === 'SIGSTOP') return matches.filter((each) => !isProcessStopped(each));
  const descendants = newDescendantsOf(target.finder, log);
  const others = withoutProcesses(matches, descendants);
  const isOlder = ({ startTicks }: FoundProcess): boolean => Number(startTicks) < sentTicks;
  if (signal !== 'SIGKILL') return [...descendants, ...others].filter(isOlder);
  // Within the tick of the signal, a worker has only forked, whereas a replacement has loaded its program.
  const isLastFork = (each: FoundProcess): boolean => Number(each.startTicks) === sentTicks && lineageOf(each.pid).isFork;
  return [...descendants, ...others.filter((each) => isOlder(each) || isLastFork(each))];
}

/** Finds the target's processes and signals them, until no new one appears. A pause skips those that are already stopped. */
export function signalService(signal: NodeJS.Signals, target: ProcessTarget, graceMs: number, runtime: ServiceRuntime): void {
  const { clock, signalLog: log } = runtime;
  let pending = requireProcesses(target).filter((each) => signal !== 'SIGSTOP' || !isProcessStopped(each));
  if (pending.length === 0) throw new Error(`${target.name} is already stopped`);
  const { spared, finder } = target;
  const ancestors = withoutProcesses(ancestorsOf(pending), [...pending, ...spared]).filter((each) => !isProcessStopped(each));
  log.record({ signal, spared, ancestors, instances: instancesOf(pending, finder).length, stopByMs: clock.nowMs() + graceMs });
  let sentTicks = nowTicks();
  for (let round = 0; pending.length > 0 && round < SIGNAL_ROUNDS_MAX; round++) {
    log.record({ signaled: [...log.state.signaled, ...pending], pending });
    for (const each of pending) trySignal(each, signal);
    // A process may fork until SIGKILL arrives, but what it forks after any other signal may be part of its shutdown.
    if (signal === 'SIGKILL' && round === 0) sentTicks = nowTicks();
    log.tryRecord({ pending: [] });
    pending = escapedFrom(signal, sentTicks, target, log);
  }
}

/** Returns the ancestors that may have stopped along with the paused processes, except those that another fault has paused. */
export function followersOf(log: SignalLog): FoundProcess[] {
  const pausedByOthers = log.othersStates().flatMap(({ signal, signaled }) => (signal === 'SIGSTOP' ? signaled : []));
  return withoutProcesses(log.state.ancestors, pausedByOthers);
}

/** Children come before their parents, because a parent that finds its child stopped may stop again. */
export const pausedBy = (log: SignalLog): FoundProcess[] => [...log.state.signaled.toReversed(), ...followersOf(log)];

function tryResume(found: FoundProcess): boolean {
  try {
    return trySignal(found, 'SIGCONT');
  } catch {
    throw new Error(`${describeProcesses([found])} is still stopped, and the scout's user may not resume it`);
  }
}

/** An ancestor gets a signal only if it is stopped. */
export async function resumeAll(
  paused: readonly FoundProcess[],
  ancestors: readonly FoundProcess[],
  { clock }: HostRuntime,
): Promise<void> {
  // A process that is waiting for disk I/O has not stopped yet, and SIGCONT discards its pending SIGSTOP.
  for (const each of paused) tryResume(each);
  await pollUntil(clock, RESUME_MS_MAX, async () => {
    await clock.until(clock.nowMs() + RESUME_CHECK_MS);
    return [...paused, ...ancestors].filter(isProcessStopped).filter(tryResume).length === 0;
  });
}

/** The PIDs of an earlier boot mean nothing, so this log has a placeholder for a service that has exited. */
export function signalLogAfterReboot({ clock }: HostRuntime, instances = 1): SignalLog {
  const log = new SignalLog();
  log.record({
    signaled: [{ pid: -1, startTicks: '' }],
    instances,
    areStrangersSpared: true,
    startByMs: clock.nowMs() + BOOT_MS_MAX - nowTicks() * MS_PER_TICK,
  });
  return log;
}

/** Searches again after each round, because a process may have started another. */
export async function killAll(find: () => readonly FoundProcess[], { clock }: HostRuntime): Promise<void> {
  let survivors: FoundProcess[] = [];
  const haveExited = await pollUntil(clock, EXIT_MS_MAX, () => {
    survivors = [...survivors, ...withoutProcesses(find(), survivors)].filter((each) => trySignal(each, 'SIGKILL'));
    return survivors.length === 0;
  });
  if (!haveExited) throw new Error(`process ${survivors[0]?.pid} did not exit`);
}

/** Returns what is left of the signaled service. */
export function remainsOf(finder: ProcessFinder, log: SignalLog): FoundProcess[] {
  const found = newDescendantsOf(finder, log);
  if (found.length > 0) log.tryRecord({ descendants: [...log.state.descendants, ...found] });
  return [...log.state.signaled, ...log.state.descendants].filter((each) => !hasProcessExited(each));
}

/** Returns why the signaled service does not run as before, or null if it does. */
export function whyNotRunning(finder: ProcessFinder, log: SignalLog): string | null {
  const { signaled, spared, instances, starter } = log.state;
  if (signaled.length === 0) return null;
  const remains = remainsOf(finder, log);
  if (remains.length > 0) return `the old instance is still there (${describeProcesses(remains)})`;
  const count = instancesOf(matchesOf({ finder, spared }), finder).length;
  if (count >= instances) return null;
  const reason = count === 0 ? 'it is not running' : `only ${count} of its ${instances} instances came back`;
  return starter !== undefined && isProcessRunning(starter)
    ? `${reason}, and its start command (${describeProcesses([starter])}) has not finished: check or stop that first`
    : reason;
}

async function awaitShutdown(finder: ProcessFinder, runtime: ServiceRuntime): Promise<void> {
  const { clock, signalLog: log } = runtime;
  const { signal = 'SIGTERM', pending, stopByMs } = log.state;
  for (const each of pending) trySignal(each, signal);
  log.tryRecord({ pending: [] });
  const hasExited = await pollUntil(clock, stopByMs - clock.nowMs(), () => {
    const remains = remainsOf(finder, log);
    // A stopped process cannot shut down.
    for (const each of remains.filter(isProcessStopped)) trySignal(each, 'SIGCONT');
    return remains.length === 0;
  });
  if (hasExited) return;
  if (signal !== 'SIGKILL')
    log.tryRecord({ killed: `${describeProcesses(remainsOf(finder, log))} did not shut down in time after ${signal} and got SIGKILL` });
  await killAll(() => remainsOf(finder, log), runtime);
  await pollUntil(clock, EXIT_MS_MAX, () => remainsOf(finder, log).length === 0);
}

/** Excludes the instances that another user has started meanwhile. A successor needs a moment to set its title and to listen. */
async function spareStrangers(
  finder: ProcessFinder,
  like: readonly InstanceTraits[],
  { clock, signalLog: log }: ServiceRuntime,
): Promise<void> {
  const { spared, areStrangersSpared } = log.state;
  if (areStrangersSpared || like.length === 0) return;
  let strangers: FoundProcess[] = [];
  await pollUntil(clock, SUPERVISOR_MS_MAX, () => {
    const all = matchesOf({ finder, spared });
    const roots = instancesOf(all, finder)
      .map(traitsOf)
      .filter((next) => !like.some((earlier) => isSuccessor(next, earlier)));
    strangers = all.filter(({ pid }) => roots.some((root) => ancestryOf(pid).includes(root.pid)));
    return strangers.length === 0;
  });
  log.tryRecord({ spared: [...spared, ...strangers], areStrangersSpared: true });
}

/** Starts nothing if a supervisor or an earlier healer has already done so. */
export async function startService(action: Extract<HostAction, { start: unknown }>, runtime: ServiceRuntime): Promise<void> {
  const { start, unless: finder, withinMs = START_TIMEOUT_MS, like = [] } = action;
  const [program = '', ...args] = start;
  const { clock, environment, signalLog: log } = runtime;
  if (log.state.signaled.length === 0) return;
  const staysUp = async (): Promise<boolean> => {
    if (whyNotRunning(finder, log) !== null) return false;
    await clock.until(clock.nowMs() + STARTUP_CHECK_MS);
    return whyNotRunning(finder, log) === null;
  };
  await awaitShutdown(finder, runtime);
  await spareStrangers(finder, like, runtime);
  // A copy that is started behind the back of a supervisor would take the port of the supervisor's own.
  const [parent] = log.state.ancestors;
  const isSupervised = parent !== undefined && isProcessRunning(parent) && SUPERVISOR_NAME.test(nameOf(parent.pid));
  const supervisorMs = isSupervised && !SUPERVISOR_COMMAND.test([program, ...args].join(' ')) ? SUPERVISOR_MS_MAX : 0;
  if (await pollUntil(clock, Math.max(supervisorMs, log.state.startByMs - clock.nowMs()), staysUp)) return;
  log.tryRecord({ startByMs: clock.nowMs() + withinMs });
  try {
    const child = spawn(program, args, { env: environment, cwd: '/', detached: true, stdio: 'ignore' });
    await once(child, 'spawn');
    child.unref();
    const starter = processOf(child.pid ?? 0);
    const hasFailed = (): boolean => (child.signalCode ?? child.exitCode ?? 0) !== 0;
    if (!(await pollUntil(clock, withinMs, () => hasFailed() || staysUp()))) log.tryRecord({ starter });
    if (hasFailed())
      throw new Error(`${program} ${child.signalCode === null ? `exited with code ${child.exitCode}` : `died of ${child.signalCode}`}`);
  } finally {
    log.tryRecord({ startByMs: 0 });
  }
}

/** Never kills, because systemd enforces the unit's own TimeoutStopSec. */
export async function awaitUnitStop(unit: string, withinMs: number, runtime: ServiceRuntime): Promise<void> {
  await pollUntil(runtime.clock, withinMs, async () => {
    const { out } = await runProgram({ run: ['systemctl', '--no-ask-password', 'show', '--property=ActiveState,Result', unit] }, runtime);
    if (/^Result=timeout$/m.test(out)) runtime.signalLog.tryRecord({ killed: `${unit} exceeded its TimeoutStopSec, so systemd killed it` });
    return !/^ActiveState=deactivating$/m.test(out);
  });
}
