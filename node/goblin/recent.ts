// Evaluates thresholds over the last few seconds instead of the whole run, for the steady state and for faults that
// wait for a threshold. Only recent windows and the required series are kept. The evaluation code is the same as for a
// whole run.

import type { NodeId } from '../core/messages.ts';
import type { Timetable } from '../plan/fault-types.ts';
import { absorb, createAggregate } from '../report/aggregate.ts';
import { recordedNames } from '../report/call-names.ts';
import type { MetricDeclaration, Window } from '../report/stats-types.ts';
import type { ThresholdResult } from '../report/summary-types.ts';
import { evaluateThresholds } from '../report/threshold-eval.ts';
import type { Threshold } from '../report/threshold-syntax.ts';
import { formatDuration, formatMeasured } from '../report/units.ts';

/** Time from the start of a window until the coordinator has it: its one second, plus the wait for the next status report. */
export const WINDOW_LAG_MS = 2500;

export interface Judgement {
  /** The first threshold that is not met, with the observed value, or null if all are met. */
  readonly broken: string | null;
  /** True if the only problem is missing samples. */
  readonly isSilent: boolean;
}

/** An interval of swarm time. It covers the windows that start within it. */
export interface Stretch {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** All metric results that the dispatcher needs. */
export interface RecentJudgements extends Stretch {
  readonly steady: Judgement;
  /** By the name of the fault that waits for the thresholds. */
  readonly triggers: ReadonlyMap<string, Judgement>;
}

export interface Recent {
  add(node: NodeId, window: Window, nowSwarmMs: number): void;
  judge(stretch: Stretch): RecentJudgements;
}

const HOLDS: Judgement = { broken: null, isSilent: false };

const triggersOf = ({ faults }: Timetable): (readonly [string, readonly Threshold[]])[] =>
  faults.flatMap(({ name, when }) => (when.kind === 'after-thresholds' ? [[name, when.thresholds] as const] : []));

/** Returns the result for a fault schedule without thresholds, or null for any other. */
export const judgeWithoutWindows = (timetable: Timetable, stretch: Stretch): RecentJudgements | null =>
  timetable.steady.length === 0 && triggersOf(timetable).length === 0 ? { ...stretch, steady: HOLDS, triggers: new Map() } : null;

function judgementOf(results: readonly ThresholdResult[], elapsedMs: number): Judgement {
  const worst = results.find(({ state }) => state === 'fail') ?? results.find(({ state }) => state !== 'pass');
  if (worst === undefined) return HOLDS;
  const { selector, expression, observed, limit, unit } = worst;
  const seen = observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}`;
  return { broken: `${selector} ${expression}, ${seen} in ${formatDuration(elapsedMs)}`, isSilent: observed === null };
}

export function createRecent(timetable: Timetable, metrics: readonly MetricDeclaration[]): Recent {
  const { steady, steadyOverMs } = timetable;
  const triggers = triggersOf(timetable);
  const asked = [...steady, ...triggers.flatMap(([, thresholds]) => thresholds)];
  const names = new Set(asked.flatMap(({ metric }) => recordedNames(metric, metrics)));
  const keptMs = steadyOverMs + WINDOW_LAG_MS * 2;
  const kept = new Map<NodeId, Window[]>();
  return {
    add(node, window, nowSwarmMs) {
      const isRecent = ({ startMs }: Window): boolean => Math.abs(nowSwarmMs - startMs) <= keptMs;
      if (names.size === 0 || !isRecent(window)) return;
      const series = window.series.filter(({ metric }) => names.has(metric));
      kept.set(node, [...(kept.get(node) ?? []).filter(isRecent), { ...window, series }]);
    },
    judge({ fromMs, untilMs }) {
      const aggregate = createAggregate({ isWinner: () => true });
      for (const [node, windows] of kept)
        for (const window of windows) if (window.startMs >= fromMs && window.startMs < untilMs) absorb(aggregate, node, window);
      const elapsedMs = Math.max(0, untilMs - fromMs);
      const judge = (thresholds: readonly Threshold[]): Judgement =>
        judgementOf(evaluateThresholds(aggregate, thresholds, { elapsedMs, metrics }), elapsedMs);
      return { fromMs, untilMs, steady: judge(steady), triggers: new Map(triggers.map(([name, thresholds]) => [name, judge(thresholds)])) };
    },
  };
}
