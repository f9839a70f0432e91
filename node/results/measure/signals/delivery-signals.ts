// The signals of endpoints that do not get what they expect, for every endpoint type. They come from the delivery
// account, which counts time rather than events, so endpoints that hang show up although they record nothing.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { mean } from '../../../stats/numbers.ts';
import { maxLatencyOf } from '../outages.ts';
import { cellAt, rollupKey, type Timeline, type TimelinePoint } from '../timeline.ts';
import { mergedRate } from '../timeline-merged.ts';
import { deliveryKey } from '../traces.ts';
import type { NormalRangeRule, SignalSample } from './normal-range.ts';

export type ReadSample = (point: TimelinePoint) => Omit<SignalSample, 'atMs' | 'load'> | null;

/** One point is conclusive only if this many streams went without delivery throughout it, as with errors. */
const CONCLUSIVE_STREAMS_MIN = 3;
const WIDTH_MAX = 0.05;
/** Media loses single packets on a healthy network. */
const MEDIA_WIDTH_MIN = 0.01;
export const isMediaStream = (stream: string): boolean => /-(in|out)$/.test(stream);

/** Returns the fraction of the expected time that was not delivered. Half a stream is outside the range, however many there are. */
export function undeliveredSignal({ points, stepS }: Timeline, key: string, isMedia: boolean): { rule: NormalRangeRule; read: ReadSample } {
  const stepMs = stepS * 1000;
  const streams = mean([...points.values()].flatMap((point) => mergedRate(point, [key])?.total ?? [])) / stepMs;
  const widthMin = Math.max(isMedia ? MEDIA_WIDTH_MIN : 0, Math.min(WIDTH_MAX, 0.5 / (streams || 1)));
  const read: ReadSample = (point) => {
    const { pass = 0, total = 0 } = mergedRate(point, [key]) ?? {};
    return total === 0 ? null : { value: 1 - pass / total, isSparse: total - pass < CONCLUSIVE_STREAMS_MIN * stepMs };
  };
  return { rule: { worse: 'more', widthMin, widthFractionMin: 0.5, outlierWidths: 4 }, read };
}

/** Returns the names of the streams that a group expected. */
export function streamsOf({ traces }: Timeline, group: string): string[] {
  const [prefix = '', suffix = ''] = deliveryKey('\0', group).split('\0');
  return [...traces]
    .flatMap((key) => (key.startsWith(prefix) && key.endsWith(suffix) ? key.slice(prefix.length, -suffix.length) : []))
    .sort();
}

/**
 * Returns for each point the duration of the longest request that was due or pending in it. The account declares a
 * request overdue only after seconds, and its duration is recorded at its end; this dates the wait from its beginning.
 */
export function longestWaitsOf({ points, stepS }: Timeline, durationKeys: readonly string[]): Map<TimelinePoint, number> {
  const waits = new Map<TimelinePoint, number>();
  for (const [index, point] of points) {
    const maxima = durationKeys.flatMap((key) => {
      const cell = cellAt(point, key);
      return cell?.kind === 'trend' ? maxLatencyOf(cell) : [];
    });
    if (maxima.length === 0) continue;
    const waitMs = Math.max(...maxima);
    const steps = Math.min(points.size, Math.floor(waitMs / (stepS * 1000)));
    for (let back = 0; back <= steps; back++) {
      const earlier = points.get(index - back);
      if (earlier !== undefined) waits.set(earlier, Math.max(waitMs, waits.get(earlier) ?? 0));
    }
  }
  return waits;
}

export function hasFailedChecks(point: TimelinePoint, group: string): boolean {
  const checks = mergedRate(point, [rollupKey(METRIC.checks, group)]);
  return checks !== null && checks.pass < checks.total;
}

export const hasDelivery = (point: TimelinePoint, group: string): boolean =>
  (mergedRate(point, [rollupKey(METRIC.delivered, group)])?.pass ?? 0) > 0;
