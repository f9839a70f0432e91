// Builds the load section of a summary: the planned and the delivered load of each group, and their curve.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { GroupSummary, LoadSummary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { selectMetric } from '../aggregate-query.ts';
import type { GroupFacts, SummaryFacts } from '../summary-facts.ts';
import { restartWorkOf } from './restart-work.ts';
import { durationOf } from './run.ts';

/** Number of samples in the small load chart. */
const CURVE_SAMPLES = 60;

function peak(aggregate: Aggregate, metric: string, group?: string): number {
  const selected = selectMetric(aggregate, metric, group === undefined ? {} : { group });
  return selected?.kind === 'gauge' ? selected.max : 0;
}

function groupSummary(aggregate: Aggregate, { group, type, sessionsDue, activePeakPlanned, meetings, pacing }: GroupFacts): GroupSummary {
  return {
    group,
    type,
    livesDue: sessionsDue,
    activePeakPlanned,
    ...(aggregate.groups.get(group) ?? { started: 0, finished: 0, failed: 0 }),
    ownedPeak: peak(aggregate, METRIC.planned, group),
    activePeak: peak(aggregate, METRIC.active, group),
    ...(meetings !== undefined && { meetings }),
    ...(pacing && { pacing }),
  };
}

export function loadSummary(aggregate: Aggregate, facts: SummaryFacts): LoadSummary {
  const groups = facts.groups.map((group) => ({ ...groupSummary(aggregate, group), ...restartWorkOf(aggregate, group) }));
  const sum = (field: 'livesDue' | 'started' | 'finished' | 'failed'): number => groups.reduce((total, group) => total + group[field], 0);
  // As for the groups, only the plan up to the end counts, so a run that stopped early is not compared with load that
  // it never reached.
  const { total: curve, stepMs } = facts.plannedCurve;
  const planned = facts.t0SwarmMs === null || stepMs === 0 ? [] : curve.slice(0, Math.floor(durationOf(facts) / stepMs) + 1);
  const peaks = groups.map(({ activePeakPlanned }) => activePeakPlanned);
  const plannedPeak = planned.length > 0 ? Math.max(...planned, ...peaks) : peaks.reduce((total, peak) => total + peak, 0);
  return {
    groups,
    total: {
      group: 'all',
      type: '',
      livesDue: sum('livesDue'),
      started: sum('started'),
      finished: sum('finished'),
      failed: sum('failed'),
      activePeakPlanned: plannedPeak,
      ownedPeak: peak(aggregate, METRIC.planned),
      activePeak: peak(aggregate, METRIC.active),
    },
    curve: loadCurve(aggregate, facts),
    meetingsPlanned: facts.meetingsPlanned,
    meetingsProvisioned: facts.meetingsProvisioned,
  };
}

/** Samples the planned and the delivered load at the same times over the run's planned duration. */
function loadCurve(aggregate: Aggregate, facts: SummaryFacts): LoadSummary['curve'] {
  const { timeline } = aggregate;
  const lengthMs = Math.max(durationOf(facts), facts.plannedDurationMs);
  if (facts.t0SwarmMs === null || lengthMs === 0) return { stepMs: 0, planned: [], active: [] };
  const stepMs = lengthMs / CURVE_SAMPLES;
  const active: number[] = [];
  const planned: number[] = [];
  for (let sample = 0; sample < CURVE_SAMPLES; sample++) {
    const atMs = (sample + 0.5) * stepMs;
    const point = timeline.points.get(Math.floor((facts.t0SwarmMs + atMs) / (1000 * timeline.stepS)));
    let activeMs = 0;
    for (const load of point?.load.values() ?? []) activeMs += load.activeMs;
    active.push(Math.round(activeMs / (1000 * timeline.stepS)));
    const { total, stepMs: plannedStepMs } = facts.plannedCurve;
    planned.push(total[Math.min(total.length - 1, Math.round(atMs / Math.max(1, plannedStepMs)))] ?? 0);
  }
  return { stepMs, planned, active };
}
