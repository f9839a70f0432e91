// Summarizes the work of a group that was repeated, skipped or interrupted because its shards restarted or were lost (P4).

import { exactStatsOf } from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { formatMs, plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, selectMetric } from '../../measure/aggregate-query.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import type { GroupSummary } from '../../schemas/summary-types.ts';
import { incompleteSessions } from '../missing-load.ts';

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
