// Thresholds over the last seconds instead of the whole run: for the steady state, and for faults that wait for a
// threshold. Windows are kept for so long, with the series that are asked for, and judged by the code that judges a run.

import type { NodeId } from '../core/messages.ts';
import type { Timetable } from '../plan/fault-types.ts';
import { absorb, createAggregate } from '../report/aggregate.ts';
import { recordedNames } from '../report/call-names.ts';
import type { MetricDeclaration, Window } from '../report/stats-types.ts';
import { evaluateThresholds } from '../report/threshold-eval.ts';
import type { Threshold } from '../report/threshold-syntax.ts';
import { formatDuration, formatMeasured } from '../report/units.ts';

/** From the beginning of a window until the coordinator has it: its second, and the wait for the next status report. */
export const WINDOW_LAG_MS = 2500;

export interface Judgement {
  /** The first threshold that does not hold, with what was seen; null = all do. */
  readonly broken: string | null;
  /** Nothing is against them but that samples are missing. */
  readonly isSilent: boolean;
}

export interface Recent {
  /** Older windows are ignored; 0 when none are needed. */
  readonly ageMsMax: number;
  add(node: NodeId, window: Window, nowSwarmMs: number): void;
  /** On the windows that began in this stretch of swarm time. */
  judge(thresholds: readonly Threshold[], fromMs: number, untilMs: number): Judgement;
}

export function createRecent({ faults, steady, steadyOverMs }: Timetable, metrics: readonly MetricDeclaration[]): Recent {
  const triggers = faults.flatMap(({ when }) => (when.kind === 'after-thresholds' ? when.thresholds : []));
  const names = new Set([...steady, ...triggers].flatMap(({ metric }) => recordedNames(metric, metrics)));
  const keptMs = steadyOverMs + WINDOW_LAG_MS * 2;
  const kept = new Map<NodeId, Window[]>();
  return {
    ageMsMax: names.size === 0 ? 0 : keptMs,
    add(node, window, nowSwarmMs) {
      const isRecent = ({ startMs }: Window): boolean => Math.abs(nowSwarmMs - startMs) <= keptMs;
      if (names.size === 0 || !isRecent(window)) return;
      const series = window.series.filter(({ metric }) => names.has(metric));
      kept.set(node, [...(kept.get(node) ?? []).filter(isRecent), { ...window, series }]);
    },
    judge(thresholds, fromMs, untilMs) {
      const aggregate = createAggregate({ isWinner: () => true });
      for (const [node, windows] of kept)
        for (const window of windows) if (window.startMs >= fromMs && window.startMs < untilMs) absorb(aggregate, node, window);
      const elapsedMs = Math.max(0, untilMs - fromMs);
      const results = evaluateThresholds(aggregate, thresholds, { elapsedMs, metrics });
      const worst = results.find(({ state }) => state === 'fail') ?? results.find(({ state }) => state !== 'pass');
      if (worst === undefined) return { broken: null, isSilent: false };
      const { selector, expression, observed, limit, unit } = worst;
      const seen = observed === null ? 'no samples' : `observed ${formatMeasured(observed, limit, unit)}`;
      return { broken: `${selector} ${expression}, ${seen} in ${formatDuration(elapsedMs)}`, isSilent: observed === null };
    },
  };
}
