// The worker's ramp limiter: schedules the restarts of taken-over endpoints at no more than the claim's rate. All
// claims of a worker share one limiter, so that ten claims taken over together do not restart ten times as fast.

/** Returns a function that reserves and returns the next restart time. */
export function createRestartLimiter(nowMs: () => number): (ratePerS: number) => number {
  let nextMs = Number.NEGATIVE_INFINITY;
  return (ratePerS) => {
    const atMs = Math.max(nowMs(), nextMs);
    nextMs = atMs + 1000 / Math.max(0.01, ratePerS);
    return atMs;
  };
}
