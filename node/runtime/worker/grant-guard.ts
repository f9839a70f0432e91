// Enforces the node's lease inside the worker: load may run only until the last grant expires (P3). If load arrives
// before the first grant, a short grace period applies, because the order of the node's first messages is not
// guaranteed.

import type { TimerEntry } from '../../base/clock.ts';
import type { Timers } from './timers.ts';

export interface GrantGuard {
  readonly renew: (untilMs: number) => void;
  /** Call when load starts. From then on, a grant is required. */
  readonly arm: () => void;
  /** Call when no load is left. */
  readonly disarm: () => void;
}

const FIRST_GRANT_MS_MAX = 1_000;

export function createGrantGuard(timers: Timers, onExpiry: () => void): GrantGuard {
  let untilMs = Number.NEGATIVE_INFINITY;
  let entry: TimerEntry | null = null;

  const clear = (): void => {
    if (entry !== null) timers.cancel(entry);
    entry = null;
  };
  const scheduleCheck = (atMs: number): void => {
    clear();
    entry = timers.at(atMs, () => {
      entry = null;
      if (timers.nowMs() < untilMs) scheduleCheck(untilMs);
      else onExpiry();
    });
  };
  return {
    renew(renewedMs) {
      untilMs = Math.max(untilMs, renewedMs);
      // The timer checks the latest grant when it fires, so it does not need to be rescheduled on every renewal.
    },
    arm() {
      if (entry === null) scheduleCheck(Math.max(untilMs, timers.nowMs() + FIRST_GRANT_MS_MAX));
    },
    disarm: clear,
  };
}
