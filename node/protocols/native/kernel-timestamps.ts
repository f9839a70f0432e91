// Converts kernel receive timestamps to clock time. They use CLOCK_REALTIME, which can be stepped at any moment, so the
// offset is measured for every batch of reads. For one second after the offset jumps, the time of the read is used instead.

import { createArena } from './arena.ts';
import type { LinuxCalls } from './linux-calls.ts';
import { CLOCK_REALTIME, CMSG_DATA, CMSG_LEVEL, CMSG_TYPE, SO_TIMESTAMPNS, SOL_SOCKET } from './linux-layout.ts';

/** An offset change above this is a clock step. Slewing moves both clocks alike. */
const STEP_MS = 0.02;
/** An interruption between the readings of the two clocks looks like a step, but does not repeat. */
const READINGS_MAX = 4;
/** A packet stamped before a step waits longer than this only if the generator has stalled. */
const UNRELIABLE_MS = 1_000;

export interface KernelTimestamps {
  /** Must be called after a batch has arrived and before its timestamps are requested. Returns the batch's read time. */
  readonly begin: () => number;
  /** Returns the time from the control message at a word index, or the batch's read time if there is no timestamp. */
  readonly receivedAtMs: (words: Int32Array, controlWord: number) => number;
}

export function createKernelTimestamps(calls: LinuxCalls, nowMs: () => number): KernelTimestamps {
  const time = createArena(calls, 16);
  const timeAddress = time.addressOf(0);
  // Unlike variables of a closure, the fields of an object change without an allocation.
  const state = { batchMs: Number.NaN, offsetMs: Number.NaN, unreliableUntilMs: Number.NEGATIVE_INFINITY };
  const timespecMs = (words: Int32Array, at: number): number => ((words[at] as number) >>> 0) * 1000 + (words[at + 2] as number) / 1e6;
  function begin(): number {
    // The order of the readings makes each offset too high, if anything, which never shortens a latency.
    let offsetMs = Number.POSITIVE_INFINITY;
    for (let readings = 0; readings < READINGS_MAX; readings++) {
      calls.clockGettime(CLOCK_REALTIME, timeAddress);
      state.batchMs = nowMs();
      offsetMs = Math.min(offsetMs, state.batchMs - timespecMs(time.words, 0));
      if (offsetMs - state.offsetMs <= STEP_MS) break;
    }
    if (Math.abs(offsetMs - state.offsetMs) > STEP_MS) state.unreliableUntilMs = state.batchMs + UNRELIABLE_MS;
    else if (offsetMs > state.offsetMs) return state.batchMs;
    state.offsetMs = offsetMs;
    return state.batchMs;
  }
  // The first batch also needs an earlier offset, or a step while its packets wait would go unnoticed.
  begin();
  return {
    begin,
    receivedAtMs(words, at) {
      const { batchMs, offsetMs, unreliableUntilMs } = state;
      const isStamped = words[at + CMSG_LEVEL] === SOL_SOCKET && words[at + CMSG_TYPE] === SO_TIMESTAMPNS;
      if (!isStamped || batchMs < unreliableUntilMs) return batchMs;
      return Math.min(batchMs, timespecMs(words, at + CMSG_DATA) + offsetMs);
    },
  };
}
