// Computes a window's span in swarm time. A node's estimate of swarm time drifts between windows, which would produce
// gaps with no apparent load, or seconds that count twice. Each window therefore starts where the previous one ended.

/** A larger shift means that the node follows a different clock, as after a partition, and is not smoothed. */
const CLOCK_SHIFT_MS_MAX = 500;

export interface WindowSpan {
  readonly startMs: number;
  readonly durationMs: number;
}

/** `endedMs` is the reported end of the previous window. `openedMs` and `closedMs` use the node's current estimate. */
export function followingSpan(endedMs: number | null, openedMs: number, closedMs: number): WindowSpan {
  const follows = endedMs !== null && Math.abs(openedMs - endedMs) <= CLOCK_SHIFT_MS_MAX && endedMs < closedMs;
  const startMs = follows ? endedMs : openedMs;
  return { startMs, durationMs: closedMs - startMs };
}
