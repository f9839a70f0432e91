// The target's only clock and timers: monotonic milliseconds since the process started. Live streams alone go by the
// wall clock, as it was at the start and without its later steps.

export interface Clock {
  nowMs(): number;
  /** What the wall clock said when `nowMs` was 0. */
  readonly epochMs: number;
  /**
   * Runs `action` after `delayMs`, unless the returned function is called; under half a millisecond at once, as a timer
   * would make 1 of 0.2.
   */
  after(delayMs: number, action: () => void): () => void;
  /** Runs `action` every `periodMs` until the returned function is called; does not keep the process alive. */
  every(periodMs: number, action: () => void): () => void;
  /** True when `work` was done within `boundMs`. */
  within(boundMs: number, work: Promise<unknown>): Promise<boolean>;
}

export const systemClock: Clock = {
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
  within(boundMs, work) {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), boundMs);
      void work.finally(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  },
};

const POLL_MS = 10;

/** Resolves when `isDone` holds, at the latest after `boundMs`. */
export async function drain(clock: Clock, boundMs: number, isDone: () => boolean): Promise<void> {
  const done = Promise.withResolvers<void>();
  const stopPolling = clock.every(POLL_MS, () => {
    if (isDone()) done.resolve();
  });
  await clock.within(boundMs, done.promise);
  stopPolling();
}
