// The delivery account of a run (stats/delivery-account.ts) as statistics that can be compared. If a run has no
// account, no stream is compared.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { seriesLabel } from '../../../stats/series.ts';
import type { StreamDelivery, Summary } from '../../schemas/summary-types.ts';
import { RESPONSE_STREAM } from '../account/outcomes.ts';
import { proportionEstimate, type StatisticEstimate } from './sampling-error.ts';

type Stream = Pick<StreamDelivery, 'group' | 'stream'>;
type StreamTimes = Pick<StreamDelivery, 'stream' | 'expectedMs' | 'deliveredMs'>;

export const streamSubject = ({ group, stream }: Stream): string => seriesLabel(METRIC.delivered, { group, stream });
export const streamName = ({ group, stream }: Stream): string => `${stream} of ${group}`;

export const requestCountOf = ({ requests }: Summary): number | undefined => requests?.total?.count;

/**
 * Returns the number of independent observations in these rows. The account counts milliseconds, but it observes a
 * stream about once a second, and a failed request counts for the whole think time that follows it.
 */
export function deliveryTrials(rows: readonly StreamTimes[], requestCount = Number.POSITIVE_INFINITY): number {
  const seconds = sum(rows.map(({ expectedMs }) => expectedMs)) / 1000;
  return rows.every(({ stream }) => stream === RESPONSE_STREAM) ? Math.min(seconds, requestCount) : seconds;
}

/** Estimates the delivered fraction of the rows together. Returns null if nothing was expected. */
export function deliveryEstimate(rows: readonly StreamTimes[], requestCount: number | undefined): StatisticEstimate | null {
  const expectedMs = sum(rows.map((row) => row.expectedMs));
  if (expectedMs === 0) return null;
  const value = sum(rows.map((row) => row.deliveredMs)) / expectedMs;
  const trials = Math.max(1, deliveryTrials(rows, requestCount));
  return { ...proportionEstimate(value * trials, trials), value };
}

/** Returns the streams that a comparison of the two runs covers in the first of them. */
export const comparedStreams = ({ delivery }: Summary, other: Summary): readonly StreamDelivery[] =>
  other.delivery === undefined ? [] : (delivery ?? []).filter(({ expectedMs }) => expectedMs > 0);
