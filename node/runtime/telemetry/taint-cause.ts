// Diagnoses why a worker fell behind in one window, from its CPU use, its time waiting for a CPU, and steal time. The
// result does not affect the verdict; it selects the advice shown for a tainted run (results/schemas/taint-causes.ts).

import type { TaintCause } from '../../results/schemas/taint-causes.ts';
import type { WorkerHealth } from '../worker/protocol.ts';
import type { StealTime } from './machine-limits.ts';

export interface WindowUsage {
  readonly workers: readonly WorkerHealth[];
  readonly durationMs: number;
  /** CPU used by the node and its workers, as a fraction of the cores that the node may use. */
  readonly utilization: number;
  readonly steal: StealTime;
  /** Endpoints that started or stopped in this window, and in the one before. */
  readonly turnover: number;
  readonly turnoverBefore: number;
}

/** Above this, the generator competes mostly with itself. It is below 1 because a window averages over idle moments too. */
const SATURATED_UTILIZATION = 0.75;
/** Fewer endpoints than this start within a few milliseconds, unless each starts a program. */
const BURST_MIN = 100;
const BURST_FACTOR = 4;
/**
 * The fraction of a worker's runnable time spent waiting for a core, above which it is starved. In a burst, its
 * siblings account for up to half.
 */
const STARVED_WAIT_FRACTION = 0.3;
const STARVED_WAIT_FRACTION_IN_BURST = 0.6;
/** Steal time explains a delay that has no other cause. At the higher level, it also produces the signs of the other causes. */
const STEAL_FRACTION = 0.1;
const STEAL_FRACTION_DOMINANT = 0.5;

const delayMsOf = ({ loopDelayMsMax, latenessMsP99 }: WorkerHealth): number => Math.max(loopDelayMsMax, latenessMsP99);

/** Returns null if the measurements show no cause, for example when one long operation blocked an otherwise idle worker. */
export function taintCauseOf({ workers, durationMs, utilization, steal, turnover, turnoverBefore }: WindowUsage): TaintCause | null {
  const [worst] = workers.toSorted((one, other) => delayMsOf(other) - delayMsOf(one));
  if (worst === undefined) return null;
  if (steal.fraction >= STEAL_FRACTION_DOMINANT) return 'cpu-steal';
  const { cpuCores, cpuWaitCores = 0 } = worst;
  const hasSteal = steal.fraction >= STEAL_FRACTION;
  const halfStallMs = worst.loopDelayMsMax / 2;
  const wasNotRunning = (cpuCores + cpuWaitCores) * durationMs < halfStallMs;
  // The kernel counts stolen time neither as a running process's CPU time nor as its waiting time, so it looks like a pause.
  if (wasNotRunning && hasSteal && steal.totalMs >= halfStallMs) return 'cpu-steal';
  // Only Linux reports the wait for a core, without which a pause cannot be told from a busy machine.
  if (wasNotRunning && worst.cpuWaitCores !== undefined) return 'paused';
  const isSaturated = utilization >= SATURATED_UTILIZATION || workers.some((worker) => worker.cpuCores >= SATURATED_UTILIZATION);
  const isBurst = turnover >= Math.max(BURST_MIN, turnoverBefore * BURST_FACTOR);
  const waitFraction = cpuWaitCores / Math.max(cpuCores + cpuWaitCores, Number.EPSILON);
  if (!isSaturated && waitFraction >= (isBurst ? STARVED_WAIT_FRACTION_IN_BURST : STARVED_WAIT_FRACTION)) return 'other-programs';
  if (isBurst) return 'burst';
  if (isSaturated) return 'saturated';
  return hasSteal ? 'cpu-steal' : null;
}
