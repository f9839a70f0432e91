// Min/max downsampling for the charts of the HTML report and the console. Each bucket of points is reduced to its
// minimum and maximum, so a spike of one second in twelve hours is drawn at its full height.

/**
 * Returns the indexes of the minimum and the maximum from `start` to `end` (exclusive), in ascending order. NaN marks a
 * missing value. Returns null if all values are missing.
 */
export function extremeIndexes(values: ArrayLike<number>, start: number, end: number): [number, number] | null {
  let low = -1;
  let high = -1;
  for (let index = start; index < end; index++) {
    const value = values[index] as number;
    if (Number.isNaN(value)) continue;
    if (low < 0 || value < (values[low] as number)) low = index;
    if (high < 0 || value >= (values[high] as number)) high = index;
  }
  return low < 0 ? null : [Math.min(low, high), Math.max(low, high)];
}

export interface ChartPoint {
  /** From 0 to 1. */
  readonly x: number;
  readonly y: number;
}

/** About one bucket for each pixel of a chart. A line has at most twice as many points. */
export const LINE_BUCKETS = 400;

/** Downsamples points that are sorted by x, and returns the continuous segments. A null point is a gap that breaks the line. */
export function downsampleLine(points: readonly (ChartPoint | null)[]): ChartPoint[][] {
  const values = points.map((point) => point?.y ?? Number.NaN);
  const starts: number[] = [];
  let previous = -1;
  for (const [index, point] of points.entries()) {
    const bucket = point === null ? previous : Math.max(0, Math.min(LINE_BUCKETS - 1, Math.floor(point.x * LINE_BUCKETS)));
    if (bucket !== previous) starts.push(index);
    previous = bucket;
  }
  const kept = new Set(starts.flatMap((start, bucket) => extremeIndexes(values, start, starts[bucket + 1] ?? values.length) ?? []));
  const segments: ChartPoint[][] = [[]];
  for (const [index, point] of points.entries()) {
    if (point === null) segments.push([]);
    else if (kept.has(index)) segments.at(-1)?.push(point);
  }
  return segments.filter(({ length }) => length > 0);
}
