// Computes the earliest time at which each fault of a schedule can be due. Only `at` is exact: a fault that follows
// another also waits for the steady state, and one that follows a threshold may never start.

import type { PlannedFault } from './fault-types.ts';

/** Returns milliseconds from the start of load, or null if the fault follows an unknown fault or is part of a cycle. */
export function earliestMsOf(fault: PlannedFault, faults: readonly PlannedFault[]): number | null {
  let { when } = fault;
  let delayMs = 0;
  for (let steps = 0; steps <= faults.length; steps++) {
    if (when.kind === 'at') return when.atMs + delayMs;
    delayMs += when.waitMs;
    if (when.kind === 'after-thresholds') return delayMs;
    const predecessorName = when.fault;
    const predecessor = faults.find(({ name }) => name === predecessorName);
    if (predecessor === undefined) return null;
    delayMs += predecessor.forMs;
    when = predecessor.when;
  }
  return null;
}
