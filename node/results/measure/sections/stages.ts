// Builds the results of each stage of the load shapes: load, rate, failures and latency.

import type { NamedStage } from '../../../plan/scenario-types.ts';
import { percentileOrNull } from '../../../stats/histogram.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { createRequestTally, mergeRequestTally, requestCount } from '../request-tally.ts';
import { STAGES_MAX, stageKey } from '../stages.ts';
import type { SummaryFacts } from '../summary-facts.ts';
import type { Timeline } from '../timeline.ts';

/** Times are swarm times. The points at the edges also hold the load of other stages, so they count only in a stage without others. */
function meanActive({ points, stepS }: Timeline, group: string, fromMs: number, toMs: number): number {
  const stepMs = stepS * 1000;
  const [first, end] = [Math.ceil(fromMs / stepMs), Math.floor(toMs / stepMs)];
  const keys = end > first ? Array.from({ length: end - first }, (_, index) => first + index) : [Math.floor((fromMs + toMs) / 2 / stepMs)];
  return sum(keys.map((key) => points.get(key)?.load.get(group)?.activeMs ?? 0)) / (keys.length * stepMs);
}

function requestsOf(aggregate: Aggregate, group: string, { fromMs, toMs }: NamedStage) {
  const kinds = [...(aggregate.stages?.get(stageKey(fromMs, group))?.values() ?? [])];
  const total = createRequestTally();
  for (const tally of kinds) mergeRequestTally(total, tally);
  const count = sum(kinds.map((tally) => requestCount(tally.latency.count, tally)));
  const latencyAt = (percentile: number): number | null => percentileOrNull(total.latency, percentile);
  return { count, ratePerS: count / ((toMs - fromMs) / 1000), failed: total.failed, p50: latencyAt(50), p95: latencyAt(95) };
}

export function stagesSummary(
  aggregate: Aggregate,
  { stages: groups = [], t0SwarmMs }: SummaryFacts,
  durationMs: number,
): Pick<Summary, 'stages'> {
  if (t0SwarmMs === null) return {};
  const all = groups.flatMap(({ group, unit, stages }) => stages.map((stage) => ({ group, unit, ...stage })));
  const hasBegun = ({ fromMs }: NamedStage): boolean => fromMs < durationMs;
  const rows = all
    .slice(0, STAGES_MAX)
    .filter(hasBegun)
    .map((planned) => {
      const stage = planned.toMs > durationMs ? { ...planned, toMs: durationMs, plannedToMs: planned.toMs } : planned;
      const activeMean = meanActive(aggregate.timeline, stage.group, t0SwarmMs + stage.fromMs, t0SwarmMs + stage.toMs);
      return { ...stage, activeMean, ...requestsOf(aggregate, stage.group, stage) };
    });
  return rows.length === 0 ? {} : { stages: { rows, leftOut: all.slice(STAGES_MAX).filter(hasBegun).length } };
}
