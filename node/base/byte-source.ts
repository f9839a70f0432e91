// Bytes that are read in ranges, so that a large file need not be in memory at once. A Uint8Array is such a source.

export interface ByteSource {
  readonly length: number;
  /** The positions are not negative. `end` may be beyond the length. */
  subarray(from: number, end: number): Uint8Array;
}

/** Returns a range as a Buffer, without copying it. */
export function bufferOf(source: ByteSource, from = 0, end = source.length): Buffer {
  if (source instanceof Buffer && from === 0 && end === source.length) return source;
  const { buffer, byteOffset, byteLength } = source.subarray(from, end);
  return Buffer.from(buffer, byteOffset, byteLength);
}

const CHUNK_BYTES = 65_536;

/** Yields the range in chunks. */
export function* chunksOf(source: ByteSource, from = 0, end = source.length): Generator<Buffer, undefined, undefined> {
  for (let at = from; at < end; at += CHUNK_BYTES) yield bufferOf(source, at, Math.min(end, at + CHUNK_BYTES));
}
