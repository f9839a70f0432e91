// A timeout that does not count the generator's own stalls against the server. It runs in slices, each of which starts
// when the previous one has fired, so a stall of any length uses up only one of them.

import type { Clock, TimerEntry } from '../../../base/clock.ts';

/** A handshake with TLS needs about this many turns of a saturated event loop. */
const SLICES = 8;
/** A timer that is this late shows that the generator has stalled, and may not have read what the server sent. */
export const STALL_MS = 50;
/** The time that the server then gets in addition. */
export const STALL_EXTENSION_MS = 1000;

/** Returns a function that cancels the timeout. */
export function setStallTolerantTimeout(clock: Clock, timeoutMs: number, onTimeout: () => void): () => void {
  let slicesLeft = SLICES;
  let hasStalled = false;
  let timer: TimerEntry = clock.at(clock.nowMs() + timeoutMs / SLICES, onSliceEnd);
  function onSliceEnd(): void {
    const nowMs = clock.nowMs();
    hasStalled ||= nowMs - timer.atMs > STALL_MS;
    slicesLeft--;
    if (slicesLeft > 0) timer = clock.at(nowMs + timeoutMs / SLICES, onSliceEnd, slicesLeft === 1 ? 'timeout' : undefined);
    else if (hasStalled) timer = clock.at(nowMs + STALL_EXTENSION_MS, onTimeout, 'timeout');
    else onTimeout();
  }
  return () => clock.cancel(timer);
}
