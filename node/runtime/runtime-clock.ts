// The clock that a node's components share. Time comes from the injected functions (adapters/clock.ts), and timers from
// the event loop. It is one object, so that tests can replace both together.

import type { RuntimeClock } from './dependencies.ts';

/** Node.js turns longer timeouts into 1 ms. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export function createRuntimeClock(nowMs: () => number, wallMs: () => number): RuntimeClock {
  return {
    nowMs,
    wallMs,
    after(ms, callback) {
      const timer = setTimeout(callback, Math.min(TIMER_MS_MAX, Math.max(0, ms)));
      return () => clearTimeout(timer);
    },
    turn: () => new Promise((resolve) => setImmediate(resolve)),
  };
}

/** Resolves after about `ms`. */
export const wait = (clock: Pick<RuntimeClock, 'after'>, ms: number): Promise<void> => new Promise((resolve) => clock.after(ms, resolve));

/** Resolves like `promise`, or to null if it is still pending after `ms`. */
export function within<T>(clock: Pick<RuntimeClock, 'after'>, ms: number, promise: Promise<T>): Promise<T | null> {
  const timeout = Promise.withResolvers<null>();
  const cancel = clock.after(ms, () => timeout.resolve(null));
  return Promise.race([promise, timeout.promise]).finally(cancel);
}
