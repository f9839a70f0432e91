// How far the figures of a run may lie from what a longer run would have told, by chance alone. A summary keeps
// percentiles and counts, no samples, and that suffices: the rank of a percentile spreads like a share, and the values at
// the ranks beside it are between the percentiles that are known. Samples of one run are taken as independent. That two
// machines, or two hours of one, are never alike is more than this can know: it is what budgets leave room for.

import { type Histogram, valueAtPercentile } from './histogram.ts';
import type { MetricValues } from './summary-types.ts';

/** A figure, and how far from it the truth may be on either side. */
export interface Figure {
  readonly value: number;
  readonly below: number;
  readonly above: number;
}

/** Percentiles that are known, from the lowest, with their values. */
export type Points = readonly (readonly [percentile: number, value: number])[];

/** Standard errors: one figure in 160 lies farther off on a given side. */
export const ERRORS = 2.5;

const FEW = 10;

export const exactly = (value: number): Figure => ({ value, below: 0, above: 0 });

const around = (value: number, error: number): Figure => ({ value, below: error * ERRORS, above: error * ERRORS });

/** Between two known percentiles the values are taken to lie on a line. */
function valueAt(points: Points, percentile: number): number {
  const next = points.findIndex(([known]) => known >= percentile);
  const [toRank, to] = points[next < 0 ? points.length - 1 : next]!;
  const [fromRank, from] = points[Math.max(0, next - 1)]!;
  return next <= 0 || toRank === fromRank ? to : from + ((to - from) * (percentile - fromRank)) / (toRank - fromRank);
}

/** `percentile` is one of the points. */
export function percentileFigure(points: Points, count: number, percentile: number): Figure {
  const ranks = ERRORS * Math.sqrt((percentile * (100 - percentile)) / Math.max(1, count));
  const value = valueAt(points, percentile);
  const below = value - valueAt(points, percentile - ranks);
  // The largest of few samples is none of the largest there are: the values go on beyond it as they came to it.
  const beyond = Math.max(1, ranks / Math.max(100 - percentile, 0.1));
  const above = Math.max(below, (valueAt(points, percentile + ranks) - value) * beyond);
  // How widely few samples lie is itself by chance, as Student found; the factor is measured (compare-budget.test.ts).
  const unsure = 1 + FEW / Math.max(1, count);
  return { value, below: below * unsure, above: above * unsure };
}

/** The mean, whose error follows from how widely the values lie. */
export function meanFigure(points: Points, count: number, mean: number): Figure {
  let squares = 0;
  for (const [index, [toRank, to]] of points.entries()) {
    const [fromRank, from] = points[index - 1] ?? [0, to];
    squares += (((toRank - fromRank) / 100) * (from * from + from * to + to * to)) / 3;
  }
  return around(mean, Math.sqrt(Math.max(0, squares - mean * mean) / Math.max(1, count)));
}

/** Things that happened independently of each other. */
export const countFigure = (count: number, perS = 1): Figure => around(count * perS, Math.sqrt(count) * perS);

/** Wilson's interval: it also knows that none of ten is not never. */
export function shareFigure(part: number, whole: number): Figure {
  const share = part / whole;
  const squared = ERRORS ** 2 / whole;
  const middle = (share + squared / 2) / (1 + squared);
  const half = Math.sqrt(squared * (share * (1 - share) + squared / 4)) / (1 + squared);
  return { value: share, below: share - Math.max(0, middle - half), above: Math.min(1, middle + half) - share };
}

export const pointsOf = ({ min, p50, p90, p95, p99, max, low }: Extract<MetricValues, { kind: 'trend' }>): Points => [
  [0, min],
  ...(low === undefined ? [] : ([1, 5, 10] as const).map((rank) => [rank, low[`p${rank}`]] as const)),
  [50, p50],
  [90, p90],
  [95, p95],
  [99, p99],
  [100, max],
];

const RANKS = [0, 1, 3, 5, 7, 10, 25, 45, 50, 55, 75, 88, 90, 92, 94, 95, 96, 98, 98.7, 99, 99.3, 99.7, 99.9, 100];

/** Close together around the usual percentiles, and at those that are `asked` for. */
export const histogramPoints = (histogram: Histogram, ...asked: readonly number[]): Points =>
  [...RANKS, ...asked].sort((left, right) => left - right).map((rank) => [rank, valueAtPercentile(histogram, rank)]);
