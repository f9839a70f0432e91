// When the faults of a timetable are due at the earliest. Only `at` is certain: a fault after another also waits for the
// steady state, and one after a threshold may never come.

import type { PlannedFault } from './fault-types.ts';

/** From the start of the load. Null when it follows a fault that is not among these, or in a circle. */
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
