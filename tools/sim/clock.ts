// A simulated node's clock, which has an arbitrary offset and runs up to 0.5% fast or slow. The core's deadlines use
// node time and the checkers use true time; this module converts between them.

export interface SimClock {
  readonly offsetMs: number;
  /** Node milliseconds per true millisecond, 0.995 to 1.005. */
  readonly rate: number;
}

/** Returns the node time at a true time, rounded to microseconds as a runtime would read it. */
export const toNodeMs = (clock: SimClock, trueMs: number): number => Math.round((clock.offsetMs + trueMs * clock.rate) * 1000) / 1000;

/** Returns the true time at which the node's clock shows `nodeMs`. */
export const toTrueMs = (clock: SimClock, nodeMs: number): number => (nodeMs - clock.offsetMs) / clock.rate;

/** Maximum relative drift from true time. The checkers allow for it once per clock involved. */
export const DRIFT_MAX = 0.005;
