// Throttles transfers with a token bucket (token-bucket.ts). All uploads of a node share one pacer, so the limit
// applies to their sum. Bytes are reserved in small chunks before they are sent, so the limit holds over any 100 ms and
// not only on average.

import { type ArtifactClock, abortableDelay } from './store.ts';
import { consumeBytes, createBitRateBucket } from './token-bucket.ts';

export interface UploadPacer {
  /** Resolves when the bytes may be sent, or when `signal` aborts. */
  take(bytes: number, signal?: AbortSignal): Promise<void>;
}

/** Bytes sent per write. Each chunk costs a timer, and larger chunks cause bursts. */
export const PACED_CHUNK_BYTES = 64 * 1024;
const neverAborted = new AbortController().signal;

export function createPacer(clock: ArtifactClock, rateBps: number): UploadPacer {
  let bucket = createBitRateBucket(rateBps);
  return {
    take(bytes, signal = neverAborted) {
      const consumed = consumeBytes(bucket, bytes, clock.nowMs());
      bucket = consumed.bucket;
      return abortableDelay(clock, consumed.waitMs, signal);
    },
  };
}

/** Yields `bytes` in chunks at the pacer's rate. */
export async function* pacedChunks(
  bytes: Uint8Array,
  pacer: UploadPacer,
  signal?: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  for (let offset = 0; offset < bytes.byteLength; offset += PACED_CHUNK_BYTES) {
    const chunk = bytes.subarray(offset, offset + PACED_CHUNK_BYTES);
    await pacer.take(chunk.byteLength, signal);
    yield chunk;
  }
}
