// Helpers for the typed arrays that hold the state of streams.

const CACHE_LINE_INTS = 16;
/** Receives the loaded values, so that the compiler keeps the loads. */
const checksum = new Int32Array(1);

/**
 * Loads the first `count` of `rows` into the processor's cache. A stream's rows are evicted between its packets, and
 * waiting for them one after another takes longer than processing the packet, whereas the loads of this loop overlap. A
 * row has at most two cache lines' worth of integers, and need not be aligned.
 */
export function prefetchRows(table: Int32Array, rowInts: number, rows: Int32Array, count: number): void {
  let sum = 0;
  for (let index = 0; index < count; index++) {
    const first = (rows[index] as number) * rowInts;
    sum ^= (table[first] as number) ^ (table[first + rowInts - 1] as number);
    if (rowInts > CACHE_LINE_INTS) sum ^= table[first + CACHE_LINE_INTS] as number;
  }
  checksum[0] = sum;
}

/** Copies a table into a larger one and returns that. */
export function copyInto<T extends Int32Array | Int16Array | Uint8Array | Float64Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
