// Computes media quality over time. Each stream is scored every five seconds, so a single second contains only some of
// the streams, and a per-second line would reflect when they joined. Each point here spans a full scoring interval.
// Media metrics are recognized by unit and name, as in direction.ts, because a stored summary has no other information.

import { UNITS_PER_VALUE } from '../../../stats/histogram.ts';
import { sum } from '../../../stats/numbers.ts';
import { rollupKey, type Timeline, type TimelinePoint } from '../../measure/timeline.ts';
import { mergedRate, readTrend } from '../../measure/timeline-merged.ts';
import type { ExternalSeries } from '../../schemas/analysis-types.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';

/** A score covers this much time before it was recorded. */
export const SCORING_INTERVAL_MS = 5000;

const MEDIA = /^([a-z0-9]+_rtp|webrtc|hls)_(lost|loss|unrepaired|frozen|freeze_|stall|jitter|rtt|bitrate|frame_|latency|gap)/;

type MetricInfo = Pick<MetricSummary, 'metric' | 'kind' | 'unit'>;

export const isConversationMetric = ({ metric }: MetricInfo): boolean =>
  /^meeting_(heard|delay|dropouts|time_to_hear|seen|video_delay)$/.test(metric);

export const isMediaMetric = (info: MetricInfo): boolean => info.unit === 'mos' || MEDIA.test(info.metric) || isConversationMetric(info);

/** Returns the mean of a trend, or the ratio of a rate. */
function meanOver(points: readonly (TimelinePoint | undefined)[], rollup: string): number | null {
  const trends = points.flatMap((point) => readTrend(point, [rollup], ({ count, sumUnits }) => ({ count, sumUnits })) ?? []);
  const rates = points.flatMap((point) => mergedRate(point, [rollup]) ?? []);
  const samples = sum([...trends.map(({ count }) => count), ...rates.map(({ total }) => total)]);
  const amount = sum([...trends.map(({ sumUnits }) => sumUnits / UNITS_PER_VALUE), ...rates.map(({ pass }) => pass)]);
  return samples === 0 ? null : amount / samples;
}

/** Returns one series for each group of each media trend and rate. `keys` are the timeline points to show, in ascending order. */
export function qualityOf(
  metrics: readonly MetricInfo[],
  timeline: Timeline,
  keys: readonly number[],
  t0SwarmMs: number,
): ExternalSeries[] {
  const stepMs = timeline.stepS * 1000;
  const width = Math.ceil(SCORING_INTERVAL_MS / stepMs);
  const intervals = [...Map.groupBy(keys, (key) => Math.floor((key - keys[0]!) / width)).values()];
  const atMs = intervals.map((interval) => Math.round((interval[0]! + interval.length / 2) * stepMs - t0SwarmMs));
  const points = intervals.map((interval) => interval.map((key) => timeline.points.get(key)));
  const mediaMetrics = metrics.filter((candidate) => isMediaMetric(candidate) && (candidate.kind === 'trend' || candidate.kind === 'rate'));
  return mediaMetrics.flatMap(({ metric, kind, unit }) => {
    const prefix = rollupKey(metric, '');
    const rollups = [...timeline.rollups].filter((rollup) => rollup.startsWith(prefix)).sort();
    return rollups.map((rollup) => ({
      name: metric,
      tags: { group: rollup.slice(prefix.length) },
      unit: kind === 'rate' ? 'percent' : unit,
      atMs,
      values: points.map((interval) => meanOver(interval, rollup)),
    }));
  });
}
