// Basic arithmetic helpers. Sum, mean and median return 0 for an empty list.

export const clamp = (value: number, min: number, max: number): number => Math.min(max, Math.max(min, value));

export function sum(values: readonly number[]): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

export const sumOf = <Item>(items: readonly Item[], read: (item: Item) => number): number => sum(items.map(read));

export const mean = (values: readonly number[]): number => sum(values) / Math.max(1, values.length);

export function median(values: readonly number[]): number {
  const sorted = new Float64Array(values).sort();
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

/** Returns the index of the first of the ascending values that is not below `value`, or their number if there is none. */
export function lowerBound(sorted: ArrayLike<number>, value: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((sorted[middle] as number) < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
