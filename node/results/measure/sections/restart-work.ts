// Summarizes the work of a group that was repeated, skipped or interrupted because its shards restarted or were lost (P4).

import { exactStatsOf } from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { formatMs, plural } from '../../../stats/units.ts';
import type { GroupSummary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { counterSum, selectMetric } from '../aggregate-query.ts';
import type { GroupFacts } from '../summary-facts.ts';

/**
 * Returns how many sessions can be missing. One that has done its work is not, even if its node dies before its planned end.
 * Nor has a departure of a node or worker affected any other session that ran from its start to its end, though a stall may have.
 */
export function incompleteSessions(aggregate: Aggregate, facts: GroupFacts | undefined, hasDeparture: boolean): number {
  if (facts === undefined) return Number.POSITIVE_INFINITY;
  const countOf = (metric: string): number => counterSum(aggregate, metric, { group: facts.group });
  const completed = countOf(METRIC.completed);
  if (completed === 0) return Number.POSITIVE_INFINITY;
  const uninterrupted = hasDeparture ? countOf(METRIC.finished) + countOf(METRIC.failed) - countOf(METRIC.partial) : 0;
  return Math.max(0, facts.sessionsDue - Math.max(completed, uninterrupted));
}

export function restartWorkOf(aggregate: Aggregate, facts: GroupFacts): Pick<GroupSummary, 'restartWork'> {
  const sum = (tags: Record<string, string>): number => counterSum(aggregate, METRIC.restartWork, { group: facts.group, ...tags });
  const sessionsNotResumed = Math.min(facts.lostLoad?.sessionsNotResumed ?? 0, incompleteSessions(aggregate, facts, true));
  const pauseTrend = selectMetric(aggregate, METRIC.movePause, { group: facts.group });
  const pauses = pauseTrend?.kind === 'trend' ? exactStatsOf(pauseTrend.histogram) : { count: 0, max: 0 };
  if (sum({}) + sessionsNotResumed + pauses.count === 0) return {};
  return {
    restartWork: {
      unit: sum({ unit: 'iteration' }) > 0 ? 'iteration' : 'session',
      repeatedMax: sum({ outcome: 'repeated' }),
      skippedMax: sum({ outcome: 'skipped' }),
      interruptedMax: sum({ outcome: 'interrupted' }),
      rowsDiscardedMax: sum({ outcome: 'discarded' }),
      sessionsNotResumed,
      ...(pauses.count > 0 && { moves: { count: pauses.count, pauseMsMax: Math.ceil(pauses.max) } }),
    },
  };
}

function groupText({ group, restartWork: work }: GroupSummary): string[] {
  if (work === undefined) return [];
  const part = (count: number, unit: string, outcome: string): string[] => (count > 0 ? [`up to ${plural(count, unit)} ${outcome}`] : []);
  const { moves } = work;
  const parts = [
    ...(moves === undefined ? [] : [`${plural(moves.count, 'shard')} paused for up to ${formatMs(moves.pauseMsMax)} while moving`]),
    ...part(work.repeatedMax, work.unit, 'repeated'),
    ...part(work.skippedMax, work.unit, 'skipped'),
    ...part(work.interruptedMax, work.unit, 'cut off'),
    ...part(work.rowsDiscardedMax, 'unique row', 'left unused'),
    ...part(work.sessionsNotResumed, 'session', 'not resumed'),
  ];
  return [`${group} had ${parts.join(', ')}`];
}

export function restartWorkText(groups: readonly GroupSummary[]): string {
  const texts = groups.flatMap(groupText);
  return texts.length === 0 ? '' : `a handover or crash affected the work: ${texts.join('; ')}`;
}
