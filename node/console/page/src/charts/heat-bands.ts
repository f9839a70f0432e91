// Computes a latency heat map: it groups timeline points into pixel columns and derives the intensity of each cell.
// heat-map.tsx draws the result.

import { lowerBound } from '../../../../stats/numbers.ts';

export interface HeatGrid {
  /** Columns from left to right, with position and width as fractions of the total width. */
  readonly columns: readonly { readonly left: number; readonly width: number }[];
  /** Cell intensities from 0 to 1, by column and then by bucket, fastest first. */
  readonly intensity: Float32Array;
  /** The visible buckets start at this index and extend to the slowest non-empty one. */
  readonly bandFirst: number;
  readonly bandCount: number;
}

export interface HeatSource {
  readonly times: Float64Array;
  readonly stepMs: number;
  /** How much later than `times` the samples lie. */
  readonly lagMs?: number;
  readonly counts: Float32Array;
  readonly bands: number;
}

/** Minimum number of visible buckets, so that a constant latency does not fill the chart. */
const BANDS_MIN = 6;
const INTENSITY_MIN = 0.08;

export function computeHeatGrid(source: HeatSource, fromMs: number, toMs: number, columnsMax: number): HeatGrid {
  const { times, stepMs, lagMs = 0, counts, bands } = source;
  // Steps do not start at multiples of their length, so the columns are aligned with the first step.
  const firstMs = times[0] ?? 0;
  const originMs = firstMs + lagMs;
  const spanMs = Math.max(1, toMs - fromMs);
  const columnMs = stepMs * Math.max(1, Math.ceil(spanMs / stepMs / Math.max(1, columnsMax)));
  const firstColumn = Math.floor((fromMs - originMs) / columnMs);
  const columnCount = Math.max(1, Math.ceil((toMs - originMs) / columnMs) - firstColumn);
  const sums = new Float32Array(columnCount * bands);
  for (let index = lowerBound(times, fromMs - lagMs - columnMs); index < times.length; index++) {
    const column = Math.floor(((times[index] as number) - firstMs) / columnMs) - firstColumn;
    if (column >= columnCount) break;
    if (column < 0) continue;
    for (let band = 0; band < bands; band++) {
      sums[column * bands + band] = (sums[column * bands + band] as number) + (counts[index * bands + band] as number);
    }
  }
  const columns = Array.from({ length: columnCount }, (_, column) => ({
    left: (originMs + (firstColumn + column) * columnMs - fromMs) / spanMs,
    width: columnMs / spanMs,
  }));
  const [bandFirst, bandCount] = bandsUsed(sums, bands);
  return { columns, intensity: intensityOf(sums, bands, bandFirst, bandCount), bandFirst, bandCount };
}

function bandsUsed(sums: Float32Array, bands: number): [first: number, count: number] {
  let first = bands;
  let last = -1;
  sums.forEach((sum, index) => {
    if (sum <= 0) return;
    first = Math.min(first, index % bands);
    last = Math.max(last, index % bands);
  });
  if (last < 0) return [0, Math.min(bands, BANDS_MIN)];
  const count = Math.max(BANDS_MIN, last - first + 3);
  const start = Math.max(0, Math.min(first - 1, bands - count));
  return [start, Math.min(bands - start, count)];
}

/** Scales counts by their square root, with a floor, so that one slow response among thousands stays visible. */
function intensityOf(sums: Float32Array, bands: number, first: number, count: number): Float32Array {
  const maxSum = sums.reduce((max, sum) => Math.max(max, sum), 0);
  const intensity = new Float32Array((sums.length / bands) * count);
  for (let column = 0; column < sums.length / bands; column++) {
    for (let band = 0; band < count; band++) {
      const sum = sums[column * bands + first + band] as number;
      intensity[column * count + band] = sum > 0 ? INTENSITY_MIN + (1 - INTENSITY_MIN) * Math.sqrt(sum / maxSum) : 0;
    }
  }
  return intensity;
}

/** Returns the label of a bucket, for an axis or a table. */
export function bandLabel(boundsMs: readonly number[], band: number, format: (ms: number) => string): string {
  const upper = boundsMs[band];
  return upper === undefined ? `over ${format(boundsMs.at(-1) ?? 0)}` : `to ${format(upper)}`;
}
