// Streams a window file (see runtime/run-folder.ts for the format) in chunks, so it can be of any size. Invalid bytes are
// skipped until the next record begins, so a damaged block loses only the windows in it. Records have no checksum;
// window-codec.ts validates their payloads.

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { decodeCbor } from '../../base/binary/fast-cbor.ts';
import { orNull } from '../../base/results.ts';
import type { NodeId, WindowFrame } from '../../core/messages.ts';

export interface StoredWindow {
  readonly node: NodeId;
  readonly frame: WindowFrame;
}

export const LENGTH_BYTES = 4;
const CHUNK_BYTES = 256 * 1024;
/** Larger than any window. Prevents allocating for a corrupt length. */
const RECORD_BYTES_MAX = 9 * 1024 * 1024;
/** The first CBOR byte of every record. */
const CBOR_ARRAY_OF_THREE = 0x83;

function recordOf(bytes: Uint8Array): StoredWindow | null {
  return orNull(() => {
    const [node, number, payload] = decodeCbor(bytes) as unknown[];
    const isRecord = typeof node === 'string' && typeof number === 'number' && payload instanceof Uint8Array;
    return isRecord ? { node, frame: { number, payload } } : null;
  });
}

export interface ReadOptions {
  readonly fromByte?: number;
  readonly toByte?: number;
  /** Called at the end with the number of bytes that belonged to no record, if any. */
  readonly onDamage?: (bytes: number) => void;
  /** Called periodically with the number of bytes read. */
  readonly onProgress?: (bytes: number) => void;
}

export function* readWindowFile(path: string, options: ReadOptions = {}): Generator<StoredWindow, void, undefined> {
  const { fromByte = 0, toByte, onDamage, onProgress } = options;
  const fd = openSync(path, 'r');
  try {
    const size = toByte ?? fstatSync(fd).size;
    let [chunk, chunkAt, at, validBytes] = [Buffer.alloc(0), 0, fromByte, fromByte];
    /**
     * Ensures that the chunk holds `bytes` from `at`, and returns the offset of `at` in it. Each refill allocates a new
     * chunk, because payloads may be views of the old one.
     */
    const ensureBuffered = (bytes: number): number => {
      if (at + bytes > chunkAt + chunk.length) {
        [chunk, chunkAt] = [Buffer.alloc(Math.max(bytes, CHUNK_BYTES)), at];
        readSync(fd, chunk, 0, chunk.length, at);
        if (at > fromByte) onProgress?.(at - fromByte);
      }
      return at - chunkAt;
    };
    while (at + LENGTH_BYTES < size) {
      const headerOffset = ensureBuffered(LENGTH_BYTES + 1);
      const bytes = LENGTH_BYTES + chunk.readUInt32BE(headerOffset);
      const looksLikeRecord = chunk[headerOffset + LENGTH_BYTES] === CBOR_ARRAY_OF_THREE && bytes <= Math.min(RECORD_BYTES_MAX, size - at);
      const from = looksLikeRecord ? ensureBuffered(bytes) : null;
      const record = from === null ? null : recordOf(chunk.subarray(from + LENGTH_BYTES, from + bytes));
      at += record === null ? 1 : bytes;
      if (record === null) continue;
      validBytes += bytes;
      yield record;
    }
    if (validBytes < size) onDamage?.(size - validBytes);
  } finally {
    closeSync(fd);
  }
}
