// Staggers endpoints that the plan starts at the same instant, as a `step` does. Opening a connection costs a worker
// about 0.2 ms, so 2,000 cannot start simultaneously, and their burst would queue in the target. They get start times
// a few milliseconds apart instead. That schedule does not depend on the target, so it causes no coordinated omission,
// and lateness is measured from it. Arrival rates and ramps have distinct
// start times and are not affected.

/** This many start without delay, so a small step stays exact. */
const UNDELAYED = 96;
export const SLICE_SIZE = 16;
/** About 1,300 starts per second, which a worker manages with cold code on a shared core. */
const SLICE_MS = 12;
/** A step takes at most this long. Endpoints that have not started by then are late, and may taint the run. */
const SPREAD_MS_MAX = 1000;

/** Returns a function that computes the delay for the next endpoint of the step at `startMs` (since T0). Create one per worker. */
export function createStartSlicer(): (startMs: number) => number {
  const counts = new Map<number, number>();
  return (startMs) => {
    const count = counts.get(startMs) ?? 0;
    for (const earlierMs of counts.keys()) {
      if (earlierMs >= startMs - SPREAD_MS_MAX) break;
      counts.delete(earlierMs);
    }
    counts.set(startMs, count + 1);
    return Math.min(SPREAD_MS_MAX, Math.ceil(Math.max(0, count + 1 - UNDELAYED) / SLICE_SIZE) * SLICE_MS);
  };
}
