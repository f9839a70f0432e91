// A manually advanced RuntimeClock. Timers fire in order while the clock advances, and microtasks run between them.

import type { RuntimeClock } from '../../../node/runtime/dependencies.ts';

export interface ManualRuntimeClock extends RuntimeClock {
  /** Advances the clock by `ms` and fires the timers that become due. */
  advance(ms: number): Promise<void>;
  /** Advances the clock without firing timers, as in a busy or paused process. */
  jump(ms: number): void;
  /** Shifts the wall clock relative to the monotonic clock. */
  stepWall(byMs: number): void;
}

export function createManualRuntimeClock(): ManualRuntimeClock {
  let nowMs = 1_000_000;
  let wallStepMs = 0;
  let timers: { atMs: number; callback: () => void }[] = [];
  const settle = async (): Promise<void> => {
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
  };
  return {
    nowMs: () => nowMs,
    wallMs: () => nowMs + wallStepMs,
    after(ms, callback) {
      const timer = { atMs: nowMs + ms, callback };
      timers.push(timer);
      return () => {
        timers = timers.filter((each) => each !== timer);
      };
    },
    turn: () => Promise.resolve(),
    jump(ms) {
      nowMs += ms;
    },
    stepWall(byMs) {
      wallStepMs += byMs;
    },
    async advance(ms) {
      const untilMs = nowMs + ms;
      await settle();
      for (;;) {
        const next = timers.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs)[0];
        if (next === undefined) break;
        timers = timers.filter((each) => each !== next);
        nowMs = Math.max(nowMs, next.atMs);
        next.callback();
        await settle();
      }
      nowMs = untilMs;
      await settle();
    },
  };
}
