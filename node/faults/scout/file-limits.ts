// Lowers and restores the limits on open files for the fault `descriptors`. The processes and their limits are determined at the
// moment of the fault, and are in the signal log before any of them is changed.

import type { HostCommand } from '../fault.ts';
import { type HostRuntime, runOrThrow } from './host-runtime.ts';
import { type ProcessTarget, requireProcesses } from './process-selection.ts';
import {
  allPids,
  ancestryOf,
  type FoundProcess,
  isProcessRunning,
  matcherOf,
  openDescriptorsOf,
  type ProcessFinder,
  processOf,
  softFileLimitOf,
} from './processes.ts';
import type { ServiceRuntime } from './services.ts';
import type { FileLimit, LoweredLimit } from './signal-log.ts';

const fileLimitCommand = (pid: number, soft: number): HostCommand => ({ run: ['prlimit', `--pid=${pid}`, `--nofile=${soft}:`] });

/** Returns the limit below which `leave` descriptor numbers are free. */
function limitWithFreeDescriptors(pid: number, leave: number): number {
  const openDescriptors = new Set(openDescriptorsOf(pid));
  let limit = 0;
  for (let free = 0; openDescriptors.has(limit) || free < leave; limit++) if (!openDescriptors.has(limit)) free += 1;
  return limit;
}

/** Takes the processes oldest first, and leaves out those that have no more than `leave` descriptors left. */
export function loweredLimitsOf(all: readonly FoundProcess[], kin: ProcessFinder, leave: number): LoweredLimit[] {
  const sinceTicks = Number(all.at(-1)?.startTicks);
  return all.flatMap((of) => {
    const soft = limitWithFreeDescriptors(of.pid, leave);
    // This is NaN for a worker that has exited in the meantime, which leaves it out.
    const toSoft = softFileLimitOf(of.pid);
    return soft < toSoft ? { lift: { of, kin, sinceTicks, soft }, toSoft } : [];
  });
}

/** Returns false for a worker that has exited in the meantime, which must not keep the others from their change. */
async function trySetLimit(found: FoundProcess, soft: number, runtime: HostRuntime): Promise<boolean> {
  if (!isProcessRunning(found)) return false;
  try {
    await runOrThrow(fileLimitCommand(found.pid, soft), runtime);
    return true;
  } catch (error) {
    if (isProcessRunning(found)) throw error;
    return false;
  }
}

export async function lowerFileLimits(target: ProcessTarget, leave: number, runtime: ServiceRuntime): Promise<void> {
  const limits = loweredLimitsOf(requireProcesses(target), target.finder, leave);
  runtime.signalLog.record({ limits });
  const lowered: FoundProcess[] = [];
  for (const { lift } of limits) {
    runtime.signal?.throwIfAborted();
    if (await trySetLimit(lift.of, lift.soft, runtime)) lowered.push(lift.of);
  }
  if (lowered.length === 0) throw new Error(`no process of ${target.name} has more than ${leave} descriptors left`);
  runtime.signalLog.tryRecord({ signaled: lowered });
}

/** A process that fails does not keep the others limited. */
export async function liftFileLimits(limits: readonly LoweredLimit[], runtime: HostRuntime): Promise<void> {
  const failures: unknown[] = [];
  for (const { lift, toSoft } of limits.toReversed())
    for (const limited of pidsWithLimit(lift).map(processOf))
      await trySetLimit(limited, toSoft, runtime).catch((error) => failures.push(error));
  if (failures.length > 0) throw failures[0];
}

export const liftCommandsOf = (limits: readonly LoweredLimit[]): HostCommand[] =>
  limits.flatMap(({ lift, toSoft }) => pidsWithLimit(lift).map((pid) => fileLimitCommand(pid, toSoft)));

export const isAnyLimitLifted = (limits: readonly LoweredLimit[]): boolean =>
  limits.some(({ lift }) => softFileLimitOf(lift.of.pid) !== lift.soft && pidsWithLimit(lift).length === 0 && isProcessRunning(lift.of));

export function pidsWithLimit({ of, kin, sinceTicks, soft }: FileLimit): number[] {
  const isRelated = matcherOf(kin);
  const hasInherited = (pid: number): boolean =>
    Number(processOf(pid).startTicks) > sinceTicks && (isRelated(pid) || (isProcessRunning(of) && ancestryOf(pid).includes(of.pid)));
  return allPids().filter((pid) => softFileLimitOf(pid) === soft && (pid === of.pid ? isProcessRunning(of) : hasInherited(pid)));
}
