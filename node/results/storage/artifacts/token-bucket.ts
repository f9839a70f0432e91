// A pure token bucket that limits a bit rate by computing the wait before the next bytes may be sent. Uploads during a
// run share the network interface with the load, so they must not exceed their limit or send bursts that disturb the
// media under test. The bucket therefore holds only 100 ms of traffic. The caller supplies the time and does the
// waiting.

import { assert } from '../../../base/assert.ts';

export interface BitRateBucket {
  readonly rateBps: number;
  /** Time until which the bytes already released occupy the link. */
  readonly busyUntilMs: number;
}

/** A larger value allows a burst after a pause; a smaller one loses throughput when a timer fires late. */
const BURST_MS = 100;

export function createBitRateBucket(rateBps: number): BitRateBucket {
  assert(rateBps > 0, 'the rate must be greater than zero bits per second');
  return { rateBps, busyUntilMs: Number.NEGATIVE_INFINITY };
}

/** Accounts for `bytes` sent at `nowMs`. Returns the new state and the wait before the next send. */
export function consumeBytes(
  bucket: BitRateBucket,
  bytes: number,
  nowMs: number,
): { readonly bucket: BitRateBucket; readonly waitMs: number } {
  const fromMs = Math.max(bucket.busyUntilMs, nowMs - BURST_MS);
  const busyUntilMs = fromMs + (bytes * 8_000) / bucket.rateBps;
  return { bucket: { ...bucket, busyUntilMs }, waitMs: Math.max(0, busyUntilMs - nowMs) };
}
