// A line of any length in bounded room: of each step of time the least and the greatest sample stay, at their own
// times (min/max downsampling). The step doubles when there are too many. The order of samples does not show. Steps
// are rows of one typed array, by time: as objects, those of a large swarm take hundreds of megabytes.

/** Two points each. */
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

/** Makes it where there is none. Searches from the end, where nearly all samples belong. */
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

/** Among equals the first is the least and the last the greatest, so that a flat line keeps its ends. */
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

/** Both numbers are finite. */
export function addSample(extremes: Extremes, atMs: number, value: number): void {
  put(extremes, atMs, value);
  while (extremes.cellsUsed === extremes.cells.length) {
    const points = pointsOf(extremes);
    extremes.cellsUsed = 0;
    extremes.stepMs *= 2;
    for (const [keptAtMs, kept] of points) put(extremes, keptAtMs, kept);
  }
}

/** By time. */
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

/** As if it had been made with these fewer steps. */
export function narrowed(extremes: Extremes, stepsMax: number): Extremes {
  const narrow = { ...createExtremes(stepsMax), stepMs: extremes.stepMs };
  for (const [atMs, value] of pointsOf(extremes)) addSample(narrow, atMs, value);
  return narrow;
}

export const peakOf = (extremes: Extremes): number => Math.max(...pointsOf(extremes).map(([, value]) => value));
