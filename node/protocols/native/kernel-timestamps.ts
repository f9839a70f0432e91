// Converts kernel receive timestamps to clock time. They use CLOCK_REALTIME, which can be stepped at any moment, so the
// offset is measured for every read batch. For one second after the offset jumps, the batch's read time is used
// instead.

import { createArena } from './arena.ts';
import type { LinuxCalls } from './linux-calls.ts';
import { CLOCK_REALTIME, CMSG_DATA, CMSG_LEVEL, CMSG_TYPE, SO_TIMESTAMPNS, SOL_SOCKET } from './linux-layout.ts';

/** An offset change above this is a clock step. Slewing moves the clock by at most 0.5 ms per second. */
const STEP_MS = 2;
/** A packet stamped before a step waits longer than this only if the generator has stalled. */
const UNRELIABLE_MS = 1_000;

export interface KernelTimestamps {
  /** Must be called after reading a batch and before requesting its timestamps. */
  readonly begin: () => void;
  /** Returns the time from the control message at a word index, or the batch's read time if there is no timestamp. */
  readonly receivedAtMs: (words: Int32Array, controlWord: number) => number;
}

export function createKernelTimestamps(calls: LinuxCalls, nowMs: () => number): KernelTimestamps {
  const time = createArena(calls, 16);
  const timeAddress = time.addressOf(0);
  let batchMs = 0;
  let offsetMs = Number.NaN;
  let unreliableUntilMs = 0;
  const timespecMs = (words: Int32Array, at: number): number => ((words[at] as number) >>> 0) * 1000 + (words[at + 2] as number) / 1e6;
  function begin(): void {
    calls.clockGettime(CLOCK_REALTIME, timeAddress);
    batchMs = nowMs();
    const measured = batchMs - timespecMs(time.words, 0);
    if (Math.abs(measured - offsetMs) > STEP_MS) unreliableUntilMs = batchMs + UNRELIABLE_MS;
    offsetMs = measured;
  }
  // The first batch also needs an earlier offset, or a step while its packets wait would go unnoticed.
  begin();
  return {
    begin,
    receivedAtMs(words, at) {
      const isStamped = words[at + CMSG_LEVEL] === SOL_SOCKET && words[at + CMSG_TYPE] === SO_TIMESTAMPNS;
      if (!isStamped || batchMs < unreliableUntilMs) return batchMs;
      return Math.min(batchMs, timespecMs(words, at + CMSG_DATA) + offsetMs);
    },
  };
}
