// Limits the bit rate at which a node reads the files that it uploads, and thus the CPU time that their compression takes
// from the load. All files of a node share one pacer, so the limit holds for their sum.

import { assert } from '../../../base/assert.ts';
import { type ArtifactClock, abortableDelay } from './store.ts';

export type UploadPacer = ReturnType<typeof createPacer>;

/** A larger value allows a burst after a pause; a smaller one loses throughput when a timer fires late. */
const BURST_MS = 100;
const neverAborted = new AbortController().signal;

export function createPacer(clock: ArtifactClock, rateBps: number) {
  assert(rateBps > 0, 'the rate must be greater than zero bits per second');
  /** Time until which the bytes already released use up the rate. */
  let busyUntilMs = Number.NEGATIVE_INFINITY;
  return {
    /** Resolves when the bytes may be processed, or when `signal` aborts. */
    take(bytes: number, signal = neverAborted): Promise<void> {
      const nowMs = clock.nowMs();
      busyUntilMs = Math.max(busyUntilMs, nowMs - BURST_MS) + (bytes * 8_000) / rateBps;
      return abortableDelay(clock, busyUntilMs - nowMs, signal);
    },
  };
}
