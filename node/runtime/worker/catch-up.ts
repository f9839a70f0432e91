// Spreads the load that a stalled worker owes. Sent at once, it would queue in the target, and that wait would count as the
// target's latency. The worker instead follows its schedule at twice the speed until it has caught up.

/** Load that is no later than this is on time. A worker that shares its core waits about as long for its turn. */
export const ON_TIME_MS = 8;
/** After a longer stall, the worker catches up faster, because sessions would otherwise end before they have started. */
const CATCH_UP_MS_MAX = 1000;

export class CatchUp {
  /** The length and the end of the stall that is being made up for. */
  stallMs = 0;
  startMs = Number.NEGATIVE_INFINITY;
  #endMs = Number.NEGATIVE_INFINITY;
  #speed = 1;

  /** Returns true if this starts a new catch-up. Stalls do not add up, so no load waits longer than the longest of them has lasted. */
  noteStall(stallMs: number, nowMs: number): boolean {
    if (this.releaseMs(nowMs - stallMs) >= nowMs) return false;
    const catchUpMs = Math.min(stallMs, CATCH_UP_MS_MAX);
    this.stallMs = stallMs;
    this.startMs = nowMs;
    this.#endMs = nowMs + catchUpMs;
    this.#speed = 1 + stallMs / catchUpMs;
    return true;
  }

  /** Returns when the load that is due at `dueMs` may start. */
  releaseMs(dueMs: number): number {
    return dueMs >= this.#endMs ? dueMs : this.#endMs - (this.#endMs - dueMs) / this.#speed;
  }
}
