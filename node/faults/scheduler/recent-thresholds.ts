// Evaluates thresholds over the last few seconds instead of the whole run, for the steady state, for faults that wait
// for a threshold, and for the stop conditions. The evaluation code is the same as for a whole run.

import type { StopBreach } from '../../core/fault-injection.ts';
import type { NodeId } from '../../core/messages.ts';
import type { FaultSchedule } from '../../plan/fault-types.ts';
import { evaluateThresholds } from '../../results/judge/threshold-eval.ts';
import type { ThresholdResult } from '../../results/schemas/summary-types.ts';
import type { Window } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import { formatElapsed, formatMeasured } from '../../stats/units.ts';
import { createRecentWindows, type SwarmInterval } from './recent-windows.ts';
import { createStopMonitor, type MonitoredRun } from './stop-conditions.ts';

/** Time from the start of a window until the coordinator has it: its one second, plus the wait for the next status report. */
export const WINDOW_LAG_MS = 2500;

export interface RecentThresholdResult {
  /** The first threshold that is not met, with the observed value, or null if all are met. */
  readonly violation: string | null;
  /** True if the only problem is missing samples. */
  readonly hasNoSamples: boolean;
}

/** All metric results that the dispatcher needs. */
export interface RecentEvaluations extends SwarmInterval {
  readonly steady: RecentThresholdResult;
  /** By the name of the fault that waits for the thresholds. */
  readonly triggers: ReadonlyMap<string, RecentThresholdResult>;
  readonly breach: StopBreach | null;
}

export type RecentThresholds = ReturnType<typeof createRecentThresholds>;

const PASSING: RecentThresholdResult = { violation: null, hasNoSamples: false };

const triggersOf = ({ faults }: FaultSchedule): (readonly [string, readonly Threshold[]])[] =>
  faults.flatMap(({ name, when }) => (when.kind === 'after-thresholds' ? [[name, when.thresholds] as const] : []));

/** Returns the result for a fault schedule without thresholds, or null for any other. */
export const evaluateWithoutWindows = (schedule: FaultSchedule, interval: SwarmInterval): RecentEvaluations | null =>
  schedule.steady.length === 0 && triggersOf(schedule).length === 0 && schedule.stop === undefined
    ? { ...interval, steady: PASSING, triggers: new Map(), breach: null }
    : null;

function summarizeResults(results: readonly ThresholdResult[], elapsedMs: number): RecentThresholdResult {
  const worst = results.find(({ state }) => state === 'fail') ?? results.find(({ state }) => state !== 'pass');
  if (worst === undefined) return PASSING;
  const { selector, expression, observed, limit, unit } = worst;
  const observedText = observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}`;
  return { violation: `${selector} ${expression}, ${observedText} in ${formatElapsed(elapsedMs)}`, hasNoSamples: observed === null };
}

export function createRecentThresholds(schedule: FaultSchedule, run: MonitoredRun) {
  const { steady, steadyWindowMs, stop } = schedule;
  const { metrics } = run;
  const triggers = triggersOf(schedule);
  const allThresholds = [...steady, ...triggers.flatMap(([, thresholds]) => thresholds)];
  const windows = createRecentWindows(allThresholds, metrics, steadyWindowMs + WINDOW_LAG_MS * 2);
  const monitor = stop && createStopMonitor(stop, run);
  return {
    add(node: NodeId, window: Window, nowSwarmMs: number): void {
      windows.add(node, window, nowSwarmMs);
      monitor?.add(node, window, nowSwarmMs);
    },
    evaluate({ fromMs, untilMs }: SwarmInterval): RecentEvaluations {
      const aggregate = windows.aggregate({ fromMs, untilMs });
      const elapsedMs = Math.max(0, untilMs - fromMs);
      const evaluate = (thresholds: readonly Threshold[]): RecentThresholdResult =>
        summarizeResults(evaluateThresholds(aggregate, thresholds, { elapsedMs, metrics }), elapsedMs);
      return {
        fromMs,
        untilMs,
        steady: evaluate(steady),
        triggers: new Map(triggers.map(([name, thresholds]) => [name, evaluate(thresholds)])),
        breach: monitor?.check(untilMs + WINDOW_LAG_MS) ?? null,
      };
    },
  };
}
