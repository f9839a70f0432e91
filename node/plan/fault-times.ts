// Computes the earliest time at which each fault of a schedule can be due. Only `at` is exact: a fault that follows
// another also waits for the steady state, and one that follows a threshold may never start.

import type { PlannedFault } from './fault-types.ts';

/** Returns milliseconds from the start of load, or null if the fault follows an unknown fault or is part of a cycle. */
export function earliestMsOf(fault: PlannedFault, all: readonly PlannedFault[]): number | null {
  let { when } = fault;
  let laterMs = 0;
  for (let steps = 0; steps <= all.length; steps++) {
    if (when.kind === 'at') return when.atMs + laterMs;
    laterMs += when.waitMs;
    if (when.kind === 'after-thresholds') return laterMs;
    const followed = when.fault;
    const before = all.find(({ name }) => name === followed);
    if (before === undefined) return null;
    laterMs += before.forMs;
    when = before.when;
  }
  return null;
}
