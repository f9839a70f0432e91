// Computes a window's span in swarm time. A node's estimate of swarm time drifts between windows, which would produce
// gaps with no apparent load, or seconds that count twice. Each window therefore starts where the previous one ended.

/** A larger shift means that the node follows a different clock, as after a partition, and is not smoothed. */
const CLOCK_SHIFT_MS_MAX = 500;

const SECOND_MS = 1000;
/** A window that is this much longer than a second was only closed late. A longer one covers a pause. */
const LATE_CLOSE_MS_MAX = 250;

export interface WindowSpan {
  readonly startMs: number;
  readonly durationMs: number;
}

/** `endedMs` is the reported end of the previous window. `openedMs` and `closedMs` use the node's current estimate. */
export function followingSpan(endedMs: number | null, openedMs: number, closedMs: number): WindowSpan {
  const follows = endedMs !== null && Math.abs(openedMs - endedMs) <= CLOCK_SHIFT_MS_MAX && endedMs < closedMs;
  const startMs = follows ? endedMs : openedMs;
  // Results count a window in the second in which it starts. If a late close moved the next start across the end of a
  // second, that second would be empty, and the one after it would have two windows.
  const nextStartMsMax = (Math.floor(startMs / SECOND_MS) + 2) * SECOND_MS - 1;
  const coversPause = closedMs - startMs > SECOND_MS + LATE_CLOSE_MS_MAX;
  const endMs = coversPause ? closedMs : Math.min(closedMs, nextStartMsMax);
  return { startMs, durationMs: endMs - startMs };
}
