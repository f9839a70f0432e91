// Counts what the changes of a fault affect, and notices when something else removes one of them. The watchdog takes
// readings while the fault is active, because a counter disappears together with its firewall table or its process.

import { sum } from '../../stats/numbers.ts';
import type { HitCounter, HostChange } from '../fault.ts';
import { fileSizeOf, isCheckMet } from './actions.ts';
import { type HostClock, pollUntil, runProgram } from './host-runtime.ts';
import { numberAfter, parseProcessStat } from './meters/proc-text.ts';
import { networkOf } from './network-namespaces.ts';
import { isProcessRunning, MS_PER_TICK, readTextOrEmpty } from './processes.ts';
import type { ServiceRuntime } from './services.ts';

interface CountedChange {
  readonly change: HostChange;
  readonly hogPid: number;
  /** The counter's value before the change was made. */
  readonly base: number;
  readonly baseStalledUs: number;
  count: number;
  /** False if the latest reading failed, so that `count` is only a lower bound. */
  isCurrent: boolean;
  /** Whether the change has disappeared together with the network of a container. */
  isLost?: boolean;
}

/** Returns the sum of the pattern's groups, or NaN if it does not match. */
const numberIn = (text: string, pattern: string): number => sum(new RegExp(pattern, 'm').exec(text)?.slice(1).map(Number) ?? [Number.NaN]);

/** Reads a counter that needs no program. Returns NaN for any other, and for a hog that has exited. */
function readRunningTotal(counter: HitCounter, hogPid: number): number {
  // The kernel lists a disk only after its first request.
  if ('file' in counter) return numberIn(readTextOrEmpty(counter.file), counter.pattern) || 0;
  if ('sizeOf' in counter) return fileSizeOf(counter.sizeOf);
  if (!('hog' in counter)) return Number.NaN;
  return counter.hog === 'memory'
    ? numberAfter(readTextOrEmpty(`/proc/${hogPid}/status`), 'VmRSS:') * 1024
    : (parseProcessStat(readTextOrEmpty(`/proc/${hogPid}/stat`))?.busyTicks ?? Number.NaN) * MS_PER_TICK;
}

/** Time for the kernel to count the requests that an undo has released. A longer wait would count later requests too. */
const RELEASE_MS_MAX = { afterStall: 1000, withoutPressure: 100 };

/** Returns the time for which a cgroup has waited for any disk, or NaN if the kernel does not measure it. */
const stalledUsOf = (counter: HitCounter | undefined): number =>
  counter !== undefined && 'pressureFile' in counter
    ? numberIn(readTextOrEmpty(counter.pressureFile ?? ''), '^some .*total=(\\d+)')
    : Number.NaN;

export class HitTally {
  readonly #endedCycles = { count: 0, isComplete: true };
  #changes: CountedChange[] = [];

  /** Call immediately before the change is made. */
  add(change: HostChange, hogPid = 0): void {
    const { hits } = change;
    const count =
      hits !== undefined && 'processes' in hits && hits.processes !== 'signaled' ? hits.processes.filter(isProcessRunning).length : 0;
    const base = hits === undefined ? 0 : readRunningTotal(hits, hogPid) || 0;
    this.#changes.push({ change, hogPid, base, baseStalledUs: stalledUsOf(hits), count, isCurrent: true });
  }

  /** Forgets a change that could not be made. */
  remove(change: HostChange): void {
    this.#changes = this.#changes.filter((counted) => counted.change !== change);
  }

  /** Updates the counts. Returns the first change that something else has removed, or null. */
  async read(runtime: ServiceRuntime): Promise<HostChange | null> {
    let removed: HostChange | null = null;
    for (const counted of this.#changes) if (!(await isInPlace(counted, runtime))) removed ??= counted.change;
    return removed;
  }

  /** Call before the undo. A fault that ends while its change is being made gets no reading, but may have hit already. */
  countLogged({ state }: ServiceRuntime['signalLog']): void {
    for (const counted of this.#changes) {
      const { hits } = counted.change;
      if (hits !== undefined && 'processes' in hits && hits.processes === 'signaled') counted.count = state.signaled.length;
      if (hits !== undefined && 'workloads' in hits) counted.count = state.workloads?.length ?? 0;
    }
  }

  get isAllLost(): boolean {
    return this.#changes.length > 0 && this.#changes.every(({ isLost }) => isLost);
  }

  /** Call after the undo. The kernel counts a request only when it leaves the throttle, which may have held it for the whole fault. */
  async countReleased(clock: HostClock): Promise<void> {
    for (const counted of this.#changes) {
      const { hits } = counted.change;
      if (hits === undefined || !('pressureFile' in hits) || this.#changes.some(({ count }) => count > 0)) continue;
      const stalledUs = stalledUsOf(hits) - counted.baseStalledUs;
      if (stalledUs <= 0) continue;
      await pollUntil(clock, stalledUs > 0 ? RELEASE_MS_MAX.afterStall : RELEASE_MS_MAX.withoutPressure, () => {
        counted.count = Math.max(0, readRunningTotal(hits, counted.hogPid) - counted.base);
        return counted.count > 0;
      });
    }
  }

  endCycle(): void {
    this.#endedCycles.count += sum(this.#changes.map(({ count }) => count));
    this.#endedCycles.isComplete &&= this.#changes.every(({ isCurrent }) => isCurrent);
    this.#changes = [];
  }

  /** Returns the count of all ended cycles, or null if it is zero only because a counter could not be read. */
  total(): number | null {
    const { count, isComplete } = this.#endedCycles;
    return count > 0 || isComplete ? count : null;
  }
}

/** Takes one reading. A check that fails proves nothing, so the change then counts as in place. */
async function isInPlace(counted: CountedChange, runtime: ServiceRuntime): Promise<boolean> {
  const { hits, isRemoved, on } = counted.change;
  // The number of a lost network may already belong to another one.
  if (counted.isLost) return true;
  if (runtime.signal?.aborted) {
    counted.isCurrent = false;
    return true;
  }
  if (hits !== undefined && 'run' in hits) {
    const { code, out } = await runProgram(hits, runtime);
    counted.isCurrent = code === 0;
    if (counted.isCurrent) {
      const count = numberIn(out, hits.pattern);
      counted.count = Math.max(counted.count, count || 0);
      return !Number.isNaN(count) || checkLost(counted);
    }
  } else if (hits !== undefined) {
    counted.count = Math.max(counted.count, readRunningTotal(hits, counted.hogPid) - counted.base || 0);
    counted.isCurrent = true;
  }
  if (isRemoved === undefined || !(await isCheckMet(isRemoved, runtime).catch(() => false))) return true;
  // A process that crashes or is replaced during the fault is a reaction of the system under test.
  return checkLost(counted) || (on !== undefined && !isProcessRunning(on));
}

/** Takes a change that is no longer in place. A process that is exiting has already left its network namespace. */
function checkLost(counted: CountedChange): boolean {
  const { on, isRemoved = {} } = counted.change;
  counted.isLost = on !== undefined && 'network' in isRemoved && networkOf(on.pid) !== isRemoved.network;
  return counted.isLost;
}
