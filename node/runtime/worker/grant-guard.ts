// Enforces the node's lease inside the worker: load may run only until the last grant expires (P3). If load arrives
// before the first grant, a short grace period applies, because the order of the node's first messages is not
// guaranteed.

import type { TimerEntry } from '../../base/clock.ts';
import type { Timers } from './timers.ts';

const FIRST_GRANT_MS_MAX = 1_000;

export function createGrantGuard(timers: Timers, onExpiry: () => void) {
  let untilMs = Number.NEGATIVE_INFINITY;
  let entry: TimerEntry | null = null;

  const scheduleCheck = (atMs: number): void => {
    entry = timers.at(atMs, () => {
      entry = null;
      if (timers.nowMs() < untilMs) scheduleCheck(untilMs);
      else onExpiry();
    });
  };
  return {
    renew(renewedMs: number): void {
      untilMs = Math.max(untilMs, renewedMs);
      // The timer checks the latest grant when it fires, so it does not need to be rescheduled on every renewal.
    },
    /** Call when load starts. From then on, a grant is required. */
    arm(): void {
      if (entry === null) scheduleCheck(Math.max(untilMs, timers.nowMs() + FIRST_GRANT_MS_MAX));
    },
    /** Call when no load is left. */
    disarm(): void {
      if (entry !== null) timers.cancel(entry);
      entry = null;
    },
  };
}
