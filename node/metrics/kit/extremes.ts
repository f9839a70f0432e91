// Min/max downsampling of a time series in fixed memory. Each time step keeps its minimum and maximum sample with their
// original times, and the step doubles when there are too many. The result does not depend on the order of the samples.
// Steps are rows of one typed array, sorted by time, because objects would take hundreds of megabytes for a large
// swarm.

/** Each step yields up to two points. */
const STEPS_MAX = 200;

/** The cells of a row. */
const LEAST_AT = 0;
const LEAST = 1;
const GREATEST_AT = 2;
const GREATEST = 3;
const ROW = 4;

export type Point = readonly [atMs: number, value: number];

export interface Extremes {
  stepMs: number;
  cellsUsed: number;
  readonly cells: Float64Array;
}

export const createExtremes = (stepsMax = STEPS_MAX): Extremes => ({
  stepMs: 250,
  cellsUsed: 0,
  cells: new Float64Array((stepsMax + 1) * ROW),
});

/** Returns the row for this time, creating it if needed. Searches from the end, where nearly all samples belong. */
function rowOf(extremes: Extremes, atMs: number): number {
  const { cells, cellsUsed, stepMs } = extremes;
  const fromMs = Math.floor(atMs / stepMs) * stepMs;
  let row = cellsUsed;
  while (row > 0 && cells[row - ROW + LEAST_AT]! >= fromMs + stepMs) row -= ROW;
  if (row > 0 && cells[row - ROW + LEAST_AT]! >= fromMs) return row - ROW;
  if (row < cellsUsed) cells.copyWithin(row + ROW, row, cellsUsed);
  cells[row + LEAST] = Number.POSITIVE_INFINITY;
  cells[row + GREATEST] = Number.NEGATIVE_INFINITY;
  extremes.cellsUsed += ROW;
  return row;
}

/** Among equal values, the first is the minimum and the last is the maximum, so that a flat line keeps both ends. */
function put(extremes: Extremes, atMs: number, value: number): void {
  const { cells } = extremes;
  const row = rowOf(extremes, atMs);
  if ((value - cells[row + LEAST]! || atMs - cells[row + LEAST_AT]!) < 0) {
    cells[row + LEAST_AT] = atMs;
    cells[row + LEAST] = value;
  }
  if ((value - cells[row + GREATEST]! || atMs - cells[row + GREATEST_AT]!) > 0) {
    cells[row + GREATEST_AT] = atMs;
    cells[row + GREATEST] = value;
  }
}

/** Both numbers must be finite. */
export function addSample(extremes: Extremes, atMs: number, value: number): void {
  put(extremes, atMs, value);
  while (extremes.cellsUsed === extremes.cells.length) {
    const points = pointsOf(extremes);
    extremes.cellsUsed = 0;
    extremes.stepMs *= 2;
    for (const [keptAtMs, kept] of points) put(extremes, keptAtMs, kept);
  }
}

/** Returns the points in time order. */
export function pointsOf({ cells, cellsUsed }: Extremes): Point[] {
  const points: Point[] = [];
  for (let row = 0; row < cellsUsed; row += ROW) {
    const leastAtMs = cells[row + LEAST_AT]!;
    const greatestAtMs = cells[row + GREATEST_AT]!;
    if (leastAtMs < greatestAtMs) points.push([leastAtMs, cells[row + LEAST]!]);
    points.push([greatestAtMs, cells[row + GREATEST]!]);
    if (leastAtMs > greatestAtMs) points.push([leastAtMs, cells[row + LEAST]!]);
  }
  return points;
}

/** Returns a copy that is downsampled to fewer steps. */
export function narrowed(extremes: Extremes, stepsMax: number): Extremes {
  const narrow = { ...createExtremes(stepsMax), stepMs: extremes.stepMs };
  for (const [atMs, value] of pointsOf(extremes)) addSample(narrow, atMs, value);
  return narrow;
}

export const peakOf = (extremes: Extremes): number => Math.max(...pointsOf(extremes).map(([, value]) => value));
