// A clock for a target and its endpoints that share one thread. It advances by a limited step in each turn of the event loop,
// so a busy machine slows both sides down together, and neither sees the other stall. The stall-free clock is not enough for
// media, because it keeps running while the thread works off a backlog of packets.

import { performance } from 'node:perf_hooks';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { systemClock, type TargetClock } from '../../../node/target/clock.ts';

/** A packet takes a few turns to return, which must remain too short for a freeze or a lower score. */
const TURN_MS_MAX = 15;
const TICK_MS = 10;

let skippedMs = 0;
let limitMs = performance.now();

const nowMs = (): number => Math.min(performance.now() - skippedMs, limitMs);

setInterval(() => {
  const realMs = performance.now();
  skippedMs = Math.max(skippedMs, realMs - limitMs);
  limitMs = realMs - skippedMs + TURN_MS_MAX;
}, TICK_MS).unref();

const timers = createTimers({
  nowMs,
  onFired() {},
  onError(error) {
    throw error;
  },
});

function after(delayMs: number, action: () => void): () => void {
  const entry = timers.at(nowMs() + delayMs, action);
  return () => timers.cancel(entry);
}

function every(periodMs: number, action: () => void): () => void {
  let cancel = after(periodMs, function repeat() {
    cancel = after(periodMs, repeat);
    action();
  });
  return () => cancel();
}

export const turnClock: TargetClock = { ...systemClock, nowMs, after, every };

export const wallNowMsOf = (clock: TargetClock): number => Math.floor(clock.epochMs + clock.nowMs());
