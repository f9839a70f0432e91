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
    if (when.kind === 'after-fault') delayMs += predecessor.forMs;
    when = predecessor.when;
  }
  return null;
}

/**
 * Returns the first of the faults that `during` links with this one, and this fault's offset from it. A fault without
 * `during` is its own anchor. The schedule must have no cycle.
 */
export function anchorOf(fault: PlannedFault, faults: readonly PlannedFault[]): { anchor: PlannedFault; offsetMs: number } {
  const { when } = fault;
  const outer = when.kind === 'during-fault' ? faults.find(({ name }) => name === when.fault) : undefined;
  if (when.kind !== 'during-fault' || outer === undefined) return { anchor: fault, offsetMs: 0 };
  const { anchor, offsetMs } = anchorOf(outer, faults);
  return { anchor, offsetMs: offsetMs + when.waitMs };
}
