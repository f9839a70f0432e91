// Limits the bit rate of transfers. Uploads during a run share the network interface with the load, so they must not send
// bursts that disturb the media under test. All uploads of a node share one pacer, and bytes are reserved in small chunks
// before they are sent, so the limit holds for their sum over any 100 ms and not only on average.

import { assert } from '../../../base/assert.ts';
import { type ArtifactClock, abortableDelay } from './store.ts';

export interface UploadPacer {
  /** Resolves when the bytes may be sent, or when `signal` aborts. */
  take(bytes: number, signal?: AbortSignal): Promise<void>;
}

/** Bytes sent per write. Each chunk costs a timer, and larger chunks cause bursts. */
export const PACED_CHUNK_BYTES = 64 * 1024;
/** A larger value allows a burst after a pause; a smaller one loses throughput when a timer fires late. */
const BURST_MS = 100;
const neverAborted = new AbortController().signal;

export function createPacer(clock: ArtifactClock, rateBps: number): UploadPacer {
  assert(rateBps > 0, 'the rate must be greater than zero bits per second');
  /** Time until which the bytes already released occupy the link. */
  let busyUntilMs = Number.NEGATIVE_INFINITY;
  return {
    take(bytes, signal = neverAborted) {
      const nowMs = clock.nowMs();
      busyUntilMs = Math.max(busyUntilMs, nowMs - BURST_MS) + (bytes * 8_000) / rateBps;
      return abortableDelay(clock, busyUntilMs - nowMs, signal);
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
