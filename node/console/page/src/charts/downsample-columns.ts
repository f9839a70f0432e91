// Downsamples the columns of the history for the charts. Each bucket becomes two points, its minimum and maximum, so a
// spike of one second stays visible in a chart of three hours. Buckets are aligned to multiples of their size, a power
// of two, so that lines do not flicker while the chart scrolls.

import { extremeIndexes } from '../../../../results/present/view/downsample.ts';

export interface DownsampledColumns {
  readonly x: number[];
  /** Null marks a missing value. */
  readonly columns: (number | null)[][];
}

/** Returns the bucket size at which at most about `points` points are drawn. */
export function bucketSizeOf(count: number, points: number): number {
  let bucketSize = 1;
  while (count / bucketSize > points / 2) bucketSize *= 2;
  return count <= points ? 1 : bucketSize;
}

const numberOrNull = (value: number | undefined): number | null => (value === undefined || Number.isNaN(value) ? null : value);

/** Downsamples the points from `from` to `to` (exclusive), plus one bucket at either end so that the lines reach the edges. */
export function downsampleColumns(
  times: Float64Array,
  columns: readonly (Float32Array | null)[],
  from: number,
  to: number,
  points: number,
): DownsampledColumns {
  const bucketSize = bucketSizeOf(to - from, points);
  const first = Math.max(0, (Math.floor(from / bucketSize) - 1) * bucketSize);
  const last = Math.min(times.length, (Math.ceil(to / bucketSize) + 1) * bucketSize);
  const x: number[] = [];
  const starts: number[] = [];
  const endOf = (start: number): number => Math.min(last, start + bucketSize);
  for (let start = first; start < last; start += bucketSize) {
    starts.push(start);
    x.push(times[start] as number);
    if (bucketSize > 1) x.push(((times[start] as number) + (times[endOf(start) - 1] as number)) / 2);
  }
  const downsample = (column: Float32Array | null): (number | null)[] => {
    if (bucketSize === 1) return starts.map((index) => numberOrNull(column?.[index]));
    const values: (number | null)[] = [];
    for (const start of starts) {
      const extremes = column === null ? null : extremeIndexes(column, start, endOf(start));
      values.push(...(extremes?.map((index) => numberOrNull(column?.[index])) ?? [null, null]));
    }
    return values;
  };
  return { x, columns: columns.map(downsample) };
}

/** Adds the columns element by element. The result is NaN where no column has a value. */
export function sumHistoryColumns(columns: readonly (Float32Array | null)[], length: number): Float32Array {
  const sum = new Float32Array(length).fill(Number.NaN);
  for (const column of columns) {
    if (column === null) continue;
    for (let index = 0; index < length; index++) {
      const value = column[index] as number;
      if (Number.isNaN(value)) continue;
      const subtotal = sum[index] as number;
      sum[index] = Number.isNaN(subtotal) ? value : subtotal + value;
    }
  }
  return sum;
}

/** Returns the indexes of the values between two gaps, which a line does not show. */
export function isolatedIndexes(values: ArrayLike<number | null | undefined>): number[] {
  const hasValue = (index: number): boolean => Number.isFinite(values[index]);
  const indexes: number[] = [];
  for (let index = 0; index < values.length; index++)
    if (hasValue(index) && !hasValue(index - 1) && !hasValue(index + 1)) indexes.push(index);
  return indexes;
}
