// Summarizes what each group heard and saw of its meetings, in a run with `meetings.verify`.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { MEETING_METRIC } from '../../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC } from '../../../stats/metrics/meeting-video-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import type { ConversationSummary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { percentileIn, ratioIn, selectMetric } from '../aggregate-query.ts';
import type { GroupFacts } from '../summary-facts.ts';

/** Returns null if no group tried to verify its meetings. */
export function conversationSummary(aggregate: Aggregate, groups: readonly Pick<GroupFacts, 'group'>[]): ConversationSummary | null {
  const countOf = (metric: string, tags: Tags): number | null => {
    const found = selectMetric(aggregate, metric, tags);
    return found?.kind === 'counter' ? found.sum : null;
  };
  const ratioOf = (metric: string, tags: Tags): number | null => ratioIn(selectMetric(aggregate, metric, tags));
  const percentileOf = (metric: string, tags: Tags, percentile: number): number | null =>
    percentileIn(selectMetric(aggregate, metric, tags), percentile);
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
      levelP5: percentileOf(MEETING_METRIC.level, { group }, 5),
      noiseP95: percentileOf(MEETING_METRIC.noise, { group }, 95),
      timeToHearMsP95: percentileOf(MEETING_METRIC.timeToHear, { group }, 95),
    }))
    .filter(({ listeners, heardRatio }) => listeners > 0 || heardRatio !== null);
  const video = groups
    .map(({ group }) => {
      const delayMsP50 = percentileOf(VIDEO_METRIC.delay, { group }, 50);
      return {
        group,
        viewers: countOf(VIDEO_METRIC.viewers, { group }) ?? 0,
        verified: countOf(VIDEO_METRIC.viewers, { group, outcome: 'verified' }) ?? 0,
        seenRatio: ratioOf(VIDEO_METRIC.seen, { group }),
        foreign: countOf(VIDEO_METRIC.foreign, { group }) ?? (delayMsP50 === null ? null : 0),
        delayMsP50,
        delayMsP95: percentileOf(VIDEO_METRIC.delay, { group }, 95),
        lipSyncMsP50: percentileOf(VIDEO_METRIC.lipSync, { group }, 50),
        lipSyncMsP95: percentileOf(VIDEO_METRIC.lipSync, { group }, 95),
      };
    })
    .filter(({ viewers, seenRatio, foreign }) => viewers > 0 || seenRatio !== null || foreign !== null);
  if (rows.length + video.length === 0) return null;
  // The clocks of the speaker's node and of the listener's can err in opposite directions.
  const nodeErrorMs = percentileOf(METRIC.swarmTimeError, {}, 95);
  return { clockUncertaintyMs: nodeErrorMs === null ? null : 2 * nodeErrorMs, groups: rows, ...(video.length > 0 && { video }) };
}
