// Summarizes what each group of listeners heard of its meetings, in a run with `meetings.verify`.

import { valueAtPercentile } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { MEETING_METRIC } from '../../stats/metrics/meeting-metrics.ts';
import type { Tags } from '../../stats/stats-types.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import { selectMetric } from '../aggregate/aggregate-query.ts';
import type { GroupFacts } from '../aggregate/summary-facts.ts';
import type { ConversationSummary } from '../schemas/summary-types.ts';

/** Returns null if no group tried to verify its meetings. */
export function conversationSummary(aggregate: Aggregate, groups: readonly Pick<GroupFacts, 'group'>[]): ConversationSummary | null {
  const countOf = (metric: string, tags: Tags): number | null => {
    const found = selectMetric(aggregate, metric, tags);
    return found?.kind === 'counter' ? found.sum : null;
  };
  const ratioOf = (metric: string, tags: Tags): number | null => {
    const found = selectMetric(aggregate, metric, tags);
    return found?.kind === 'rate' && found.total > 0 ? found.pass / found.total : null;
  };
  const percentileOf = (metric: string, tags: Tags, percentile: number): number | null => {
    const found = selectMetric(aggregate, metric, tags);
    return found?.kind === 'trend' && found.histogram.count > 0 ? valueAtPercentile(found.histogram, percentile) : null;
  };
  // A counter that stayed at zero has no series, which is good news only if someone listened.
  const strayMarksOf = (metric: string, group: string): number | null =>
    countOf(metric, { group }) ?? (ratioOf(MEETING_METRIC.heard, { group }) === null ? null : 0);
  const rows = groups
    .map(({ group }) => ({
      group,
      listeners: countOf(MEETING_METRIC.listeners, { group }) ?? 0,
      verified: countOf(MEETING_METRIC.listeners, { group, outcome: 'verified' }) ?? 0,
      heardRatio: ratioOf(MEETING_METRIC.heard, { group }),
      crosstalk: strayMarksOf(MEETING_METRIC.crosstalk, group),
      echo: strayMarksOf(MEETING_METRIC.echo, group),
      delayMsP50: percentileOf(MEETING_METRIC.delay, { group }, 50),
      delayMsP95: percentileOf(MEETING_METRIC.delay, { group }, 95),
      dropoutRatio: ratioOf(MEETING_METRIC.dropouts, { group }),
      timeToHearMsP95: percentileOf(MEETING_METRIC.timeToHear, { group }, 95),
    }))
    .filter(({ listeners, heardRatio }) => listeners > 0 || heardRatio !== null);
  if (rows.length === 0) return null;
  // The clocks of the speaker's node and of the listener's can err in opposite directions.
  const nodeErrorMs = percentileOf(METRIC.swarmTimeError, {}, 95);
  return { clockUncertaintyMs: nodeErrorMs === null ? null : 2 * nodeErrorMs, groups: rows };
}
