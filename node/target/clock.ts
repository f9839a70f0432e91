// The target's clock and timers, in monotonic milliseconds since the process started. Only live streams use wall-clock
// time, which is derived from the start time and ignores later clock adjustments.

export interface TargetClock {
  nowMs(): number;
  /** The wall-clock time at which `nowMs` was 0. */
  readonly epochMs: number;
  /**
   * Runs `action` after `delayMs`, and returns a function that cancels it. Delays under 0.5 ms run immediately, because
   * a timer would take at least 1 ms.
   */
  after(delayMs: number, action: () => void): () => void;
  /** Runs `action` every `periodMs` until the returned function is called; does not keep the process alive. */
  every(periodMs: number, action: () => void): () => void;
  /** Resolves to true if `work` settles within `limitMs`. */
  within(limitMs: number, work: Promise<unknown>): Promise<boolean>;
}

export const systemClock: TargetClock = {
  nowMs: () => performance.now(),
  epochMs: performance.timeOrigin,
  after(delayMs, action) {
    if (delayMs < 0.5) {
      action();
      return () => {};
    }
    const timer = setTimeout(action, Math.round(delayMs));
    return () => clearTimeout(timer);
  },
  every(periodMs, action) {
    const timer = setInterval(action, periodMs);
    timer.unref();
    return () => clearInterval(timer);
  },
  within(limitMs, work) {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), limitMs);
      void work.finally(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  },
};

const POLL_MS = 10;

/** Resolves when `isDone` returns true, or after `limitMs`. */
export async function waitUntilDone(clock: TargetClock, limitMs: number, isDone: () => boolean): Promise<void> {
  const done = Promise.withResolvers<void>();
  const stopPolling = clock.every(POLL_MS, () => {
    if (isDone()) done.resolve();
  });
  await clock.within(limitMs, done.promise);
  stopPolling();
}
