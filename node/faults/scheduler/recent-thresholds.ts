// Evaluates thresholds over the last few seconds instead of the whole run, for the steady state and for faults that
// wait for a threshold. Only recent windows and the required series are kept. The evaluation code is the same as for a
// whole run.

import type { NodeId } from '../../core/messages.ts';
import type { FaultSchedule } from '../../plan/fault-types.ts';
import { addWindowToAggregate, createAggregate } from '../../results/aggregate/aggregate.ts';
import type { ThresholdResult } from '../../results/schemas/summary-types.ts';
import { evaluateThresholds } from '../../results/summary/threshold-eval.ts';
import { recordedNames } from '../../stats/call-metric-aliases.ts';
import type { MetricDeclaration, Window } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import { formatElapsed, formatMeasured } from '../../stats/units.ts';

/** Time from the start of a window until the coordinator has it: its one second, plus the wait for the next status report. */
export const WINDOW_LAG_MS = 2500;

export interface RecentThresholdResult {
  /** The first threshold that is not met, with the observed value, or null if all are met. */
  readonly violation: string | null;
  /** True if the only problem is missing samples. */
  readonly hasNoSamples: boolean;
}

/** An interval of swarm time. It covers the windows that start within it. */
export interface SwarmInterval {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** All metric results that the dispatcher needs. */
export interface RecentEvaluations extends SwarmInterval {
  readonly steady: RecentThresholdResult;
  /** By the name of the fault that waits for the thresholds. */
  readonly triggers: ReadonlyMap<string, RecentThresholdResult>;
}

export interface RecentThresholds {
  add(node: NodeId, window: Window, nowSwarmMs: number): void;
  evaluate(interval: SwarmInterval): RecentEvaluations;
}

const PASSING: RecentThresholdResult = { violation: null, hasNoSamples: false };

const triggersOf = ({ faults }: FaultSchedule): (readonly [string, readonly Threshold[]])[] =>
  faults.flatMap(({ name, when }) => (when.kind === 'after-thresholds' ? [[name, when.thresholds] as const] : []));

/** Returns the result for a fault schedule without thresholds, or null for any other. */
export const evaluateWithoutWindows = (schedule: FaultSchedule, interval: SwarmInterval): RecentEvaluations | null =>
  schedule.steady.length === 0 && triggersOf(schedule).length === 0 ? { ...interval, steady: PASSING, triggers: new Map() } : null;

function summarizeResults(results: readonly ThresholdResult[], elapsedMs: number): RecentThresholdResult {
  const worst = results.find(({ state }) => state === 'fail') ?? results.find(({ state }) => state !== 'pass');
  if (worst === undefined) return PASSING;
  const { selector, expression, observed, limit, unit } = worst;
  const observedText = observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}`;
  return { violation: `${selector} ${expression}, ${observedText} in ${formatElapsed(elapsedMs)}`, hasNoSamples: observed === null };
}

export function createRecentThresholds(schedule: FaultSchedule, metrics: readonly MetricDeclaration[]): RecentThresholds {
  const { steady, steadyOverMs } = schedule;
  const triggers = triggersOf(schedule);
  const allThresholds = [...steady, ...triggers.flatMap(([, thresholds]) => thresholds)];
  const names = new Set(allThresholds.flatMap(({ metric }) => recordedNames(metric, metrics)));
  const retentionMs = steadyOverMs + WINDOW_LAG_MS * 2;
  const windowsByNode = new Map<NodeId, Window[]>();
  return {
    add(node, window, nowSwarmMs) {
      const isRecent = ({ startMs }: Window): boolean => Math.abs(nowSwarmMs - startMs) <= retentionMs;
      if (names.size === 0 || !isRecent(window)) return;
      const series = window.series.filter(({ metric }) => names.has(metric));
      windowsByNode.set(node, [...(windowsByNode.get(node) ?? []).filter(isRecent), { ...window, series }]);
    },
    evaluate({ fromMs, untilMs }) {
      const aggregate = createAggregate({ isWinner: () => true, selectors: () => allThresholds });
      for (const [node, windows] of windowsByNode)
        for (const window of windows)
          if (window.startMs >= fromMs && window.startMs < untilMs) addWindowToAggregate(aggregate, node, window);
      const elapsedMs = Math.max(0, untilMs - fromMs);
      const evaluate = (thresholds: readonly Threshold[]): RecentThresholdResult =>
        summarizeResults(evaluateThresholds(aggregate, thresholds, { elapsedMs, metrics }), elapsedMs);
      return {
        fromMs,
        untilMs,
        steady: evaluate(steady),
        triggers: new Map(triggers.map(([name, thresholds]) => [name, evaluate(thresholds)])),
      };
    },
  };
}
