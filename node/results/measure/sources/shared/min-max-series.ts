// Min/max downsampling of a time series in fixed memory. Each time step keeps its minimum and maximum sample with their
// original times, and the step doubles when there are too many. The result does not depend on the order of the samples.
// Steps are rows of one typed array, sorted by time, because objects would take hundreds of megabytes for a large
// swarm.

/** Each step yields up to two points. */
const STEPS_MAX = 200;

/** The cells of a row. */
const MIN_AT = 0;
const MIN = 1;
const MAX_AT = 2;
const MAX = 3;
const ROW_LENGTH = 4;

export type TimedValue = readonly [atMs: number, value: number];

export interface MinMaxSeries {
  stepMs: number;
  cellsUsed: number;
  readonly cells: Float64Array;
}

export const createMinMaxSeries = (stepsMax = STEPS_MAX): MinMaxSeries => ({
  stepMs: 250,
  cellsUsed: 0,
  cells: new Float64Array((stepsMax + 1) * ROW_LENGTH),
});

/** Returns the row for this time, creating it if needed. Searches from the end, where nearly all samples belong. */
function rowOf(series: MinMaxSeries, atMs: number): number {
  const { cells, cellsUsed, stepMs } = series;
  const fromMs = Math.floor(atMs / stepMs) * stepMs;
  let row = cellsUsed;
  while (row > 0 && cells[row - ROW_LENGTH + MIN_AT]! >= fromMs + stepMs) row -= ROW_LENGTH;
  if (row > 0 && cells[row - ROW_LENGTH + MIN_AT]! >= fromMs) return row - ROW_LENGTH;
  if (row < cellsUsed) cells.copyWithin(row + ROW_LENGTH, row, cellsUsed);
  cells[row + MIN] = Number.POSITIVE_INFINITY;
  cells[row + MAX] = Number.NEGATIVE_INFINITY;
  series.cellsUsed += ROW_LENGTH;
  return row;
}

/** Among equal values, the first is the minimum and the last is the maximum, so that a flat line keeps both ends. */
function put(series: MinMaxSeries, atMs: number, value: number): void {
  const { cells } = series;
  const row = rowOf(series, atMs);
  if ((value - cells[row + MIN]! || atMs - cells[row + MIN_AT]!) < 0) {
    cells[row + MIN_AT] = atMs;
    cells[row + MIN] = value;
  }
  if ((value - cells[row + MAX]! || atMs - cells[row + MAX_AT]!) > 0) {
    cells[row + MAX_AT] = atMs;
    cells[row + MAX] = value;
  }
}

/** Both numbers must be finite. */
export function addSample(series: MinMaxSeries, atMs: number, value: number): void {
  put(series, atMs, value);
  while (series.cellsUsed === series.cells.length) {
    const points = pointsOf(series);
    series.cellsUsed = 0;
    series.stepMs *= 2;
    for (const [keptAtMs, keptValue] of points) put(series, keptAtMs, keptValue);
  }
}

/** Returns the points in time order. */
export function pointsOf({ cells, cellsUsed }: MinMaxSeries): TimedValue[] {
  const points: TimedValue[] = [];
  for (let row = 0; row < cellsUsed; row += ROW_LENGTH) {
    const minAtMs = cells[row + MIN_AT]!;
    const maxAtMs = cells[row + MAX_AT]!;
    if (minAtMs < maxAtMs) points.push([minAtMs, cells[row + MIN]!]);
    points.push([maxAtMs, cells[row + MAX]!]);
    if (minAtMs > maxAtMs) points.push([minAtMs, cells[row + MIN]!]);
  }
  return points;
}

/** Returns a copy that is downsampled to fewer steps. */
export function withFewerSteps(series: MinMaxSeries, stepsMax: number): MinMaxSeries {
  const downsampled = { ...createMinMaxSeries(stepsMax), stepMs: series.stepMs };
  for (const [atMs, value] of pointsOf(series)) addSample(downsampled, atMs, value);
  return downsampled;
}

export const peakOf = (series: MinMaxSeries): number => Math.max(...pointsOf(series).map(([, value]) => value));
