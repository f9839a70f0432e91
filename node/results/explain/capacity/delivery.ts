// Decides whether the target delivered the streams that its users expected during one interval of a capacity search.

import { LOST_SESSIONS_LIMIT } from '../../../stats/default-thresholds.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { Window } from '../../../stats/stats-types.ts';
import { formatCount, formatPercent } from '../../../stats/units.ts';
import { deliveryEstimate, streamName, streamSubject } from '../../judge/compare/delivery.ts';
import type { StepLosses, StreamSample, SwarmSecond } from './types.ts';

/** `weight` is the fraction of the window that counts. */
export function streamSamplesOf({ series }: Pick<Window, 'series'>, weight: number): StreamSample[] {
  return series.flatMap(({ metric, tags: { group = '', stream = '', outcome }, data }) => {
    const empty = { group, stream, expectedMs: 0, deliveredMs: 0, ended: 0, lost: 0 };
    if (metric === METRIC.delivered && data.kind === 'rate')
      return { ...empty, expectedMs: data.total * weight, deliveredMs: data.pass * weight };
    if (metric !== METRIC.streams || data.kind !== 'counter') return [];
    return { ...empty, ended: data.sum * weight, lost: outcome === 'never' || outcome === 'stopped' ? data.sum * weight : 0 };
  });
}

/** Describes a stream that lost more than a run may lose, in number or clearly in time. Returns null if there is none. */
export function deliveryShortfall(interval: readonly SwarmSecond[], losses?: StepLosses): string | null {
  const requestCount = sum(interval.map(({ throughputPerS }) => throughputPerS));
  const samples = interval.flatMap(({ streams = [] }) => streams);
  for (const rows of Map.groupBy(samples, streamSubject).values()) {
    const limits = losses?.streamLimits(rows[0]!) ?? { streams: LOST_SESSIONS_LIMIT, time: LOST_SESSIONS_LIMIT };
    const name = streamName(rows[0]!);
    const total = (field: 'expectedMs' | 'ended' | 'lost'): number => sum(rows.map((row) => row[field]));
    const delivered = deliveryEstimate(rows, requestCount);
    const isClearlyShort = delivered !== null && delivered.value + delivered.above < 1 - limits.time;
    if (isClearlyShort) return `${name} was delivered for only ${formatPercent(delivered.value)} of the expected time`;
    // A stream gets its outcome only when it ends, so the streams that are still open count as well.
    const open = total('expectedMs') / 1000 / interval.length;
    const streams = Math.max(total('ended'), open);
    const lostMax = Math.max(1, streams * limits.streams);
    if (total('lost') > lostMax) return `${name} was lost in ${formatCount(total('lost'))} of ${formatCount(streams)} streams`;
  }
  return null;
}
