// Min/max downsampling: of the points in each column of a chart the lowest and the highest stay, in their order, so one
// bad second in twelve hours is drawn at its full height. A gap always breaks the line; several in one column are one.

export interface Dot {
  /** From 0 to 1. */
  readonly x: number;
  readonly y: number;
}

/** About one for each pixel of a chart. A line has at most twice as many points. */
export const COLUMNS = 400;

/** The unbroken pieces of a line whose dots are in the order of x; null is a gap. */
export function thinned(dots: readonly (Dot | null)[]): Dot[][] {
  const columns = new Map<number, { low: number; high: number }>();
  const yAt = (index: number): number => dots[index]?.y ?? 0;
  dots.forEach((dot, index) => {
    if (dot === null) return;
    const key = Math.max(0, Math.min(COLUMNS - 1, Math.floor(dot.x * COLUMNS)));
    const column = columns.get(key);
    if (column === undefined) columns.set(key, { low: index, high: index });
    else if (dot.y < yAt(column.low)) column.low = index;
    else if (dot.y >= yAt(column.high)) column.high = index;
  });
  const kept = new Set([...columns.values()].flatMap(({ low, high }) => [low, high]));
  const pieces: Dot[][] = [];
  let isBroken = true;
  dots.forEach((dot, index) => {
    if (dot === null) isBroken = true;
    else if (kept.has(index)) {
      if (isBroken) pieces.push([]);
      pieces.at(-1)?.push(dot);
      isBroken = false;
    }
  });
  return pieces;
}
