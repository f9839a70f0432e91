// Estimates the sampling error of a run's statistics from its summary, which has percentiles and counts but no samples.
// The rank of a percentile has the error of a proportion, and the values at nearby ranks are interpolated between the
// known percentiles. Samples are assumed to be independent. Differences between machines or times of day are not
// covered; budgets must allow for them.

import { type Histogram, valueAtPercentile } from '../../../stats/histogram.ts';
import type { MetricValues } from '../../schemas/summary-types.ts';

/** An estimate with its margin of error on each side. */
export interface StatisticEstimate {
  readonly value: number;
  readonly below: number;
  readonly above: number;
  /** Set if the value includes late samples: the most by which they can have made it worse (lateness.ts). It can be infinite. */
  readonly latenessMax?: number;
}

/** The known percentiles in ascending order, with their values. */
export type PercentilePoints = readonly (readonly [percentile: number, value: number])[];

/** The margin in standard errors. One estimate in 160 exceeds it on a given side. */
export const STANDARD_ERRORS = 2.5;

const SMALL_SAMPLE_COUNT = 10;

export const exactEstimate = (value: number): StatisticEstimate => ({ value, below: 0, above: 0 });

const symmetricEstimate = (value: number, error: number): StatisticEstimate => ({
  value,
  below: error * STANDARD_ERRORS,
  above: error * STANDARD_ERRORS,
});

/** Interpolates linearly between the known percentiles. */
function valueAt(points: PercentilePoints, percentile: number): number {
  const next = points.findIndex(([known]) => known >= percentile);
  const [toRank, to] = points[next < 0 ? points.length - 1 : next]!;
  const [fromRank, from] = points[Math.max(0, next - 1)]!;
  return next <= 0 || toRank === fromRank ? to : from + ((to - from) * (percentile - fromRank)) / (toRank - fromRank);
}

/** `percentile` must be one of the points. */
export function percentileEstimate(points: PercentilePoints, count: number, percentile: number): StatisticEstimate {
  const rankMargin = STANDARD_ERRORS * Math.sqrt((percentile * (100 - percentile)) / Math.max(1, count));
  const value = valueAt(points, percentile);
  const below = value - valueAt(points, percentile - rankMargin);
  // The maximum of a small sample underestimates the tail, so the slope toward it is extrapolated.
  const extrapolationFactor = Math.max(1, rankMargin / Math.max(100 - percentile, 0.1));
  const above = Math.max(below, (valueAt(points, percentile + rankMargin) - value) * extrapolationFactor);
  // The spread of a small sample is itself uncertain, as in Student's t. The factor is calibrated in
  // budget.test.ts.
  const smallSampleFactor = 1 + SMALL_SAMPLE_COUNT / Math.max(1, count);
  return { value, below: below * smallSampleFactor, above: above * smallSampleFactor };
}

/** Estimates a mean, with the variance derived from the percentiles. */
export function meanEstimate(points: PercentilePoints, count: number, mean: number): StatisticEstimate {
  let squares = 0;
  for (const [index, [toRank, to]] of points.entries()) {
    const [fromRank, from] = points[index - 1] ?? [0, to];
    squares += (((toRank - fromRank) / 100) * (from * from + from * to + to * to)) / 3;
  }
  return symmetricEstimate(mean, Math.sqrt(Math.max(0, squares - mean * mean) / Math.max(1, count)));
}

/** Estimates a count of independent events (Poisson). */
export const countEstimate = (count: number, perS = 1): StatisticEstimate => symmetricEstimate(count * perS, Math.sqrt(count) * perS);

/** Estimates a proportion with the Wilson score interval, which is not empty for zero events in a few trials. */
export function proportionEstimate(events: number, trials: number): StatisticEstimate {
  const proportion = events / trials;
  const squared = STANDARD_ERRORS ** 2 / trials;
  const center = (proportion + squared / 2) / (1 + squared);
  const halfWidth = Math.sqrt(squared * (proportion * (1 - proportion) + squared / 4)) / (1 + squared);
  return { value: proportion, below: proportion - Math.max(0, center - halfWidth), above: Math.min(1, center + halfWidth) - proportion };
}

export const percentilePointsOf = ({ min, p50, p90, p95, p99, max, low }: Extract<MetricValues, { kind: 'trend' }>): PercentilePoints => [
  [0, min],
  ...(low === undefined ? [] : ([1, 5, 10] as const).map((rank) => [rank, low[`p${rank}`]] as const)),
  [50, p50],
  [90, p90],
  [95, p95],
  [99, p99],
  [100, max],
];

const RANKS = [0, 1, 3, 5, 7, 10, 25, 45, 50, 55, 75, 88, 90, 92, 94, 95, 96, 98, 98.7, 99, 99.3, 99.7, 99.9, 100];

/** Returns percentiles that are dense around the commonly used ones, plus those in `requested`. */
export const histogramPoints = (histogram: Histogram, ...requested: readonly number[]): PercentilePoints =>
  [...RANKS, ...requested].sort((left, right) => left - right).map((rank) => [rank, valueAtPercentile(histogram, rank)]);
