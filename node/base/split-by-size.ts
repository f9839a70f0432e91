// Splits a list into parts of limited size, such as the messages that carry it.

/** Keeps the order. An item that exceeds `bytesMax` is a part of its own. */
export function splitBySize<T>(items: readonly T[], bytesMax: number, bytesOf: (item: T) => number): T[][] {
  const parts: T[][] = [];
  let freeBytes = Number.NEGATIVE_INFINITY;
  for (const item of items) {
    const bytes = bytesOf(item);
    if (bytes > freeBytes) {
      parts.push([]);
      freeBytes = bytesMax;
    }
    parts.at(-1)?.push(item);
    freeBytes -= bytes;
  }
  return parts;
}
