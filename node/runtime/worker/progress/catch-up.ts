// Spreads the arrivals that were due while a shard moved to a joiner, so that the target does not receive them as a burst.
// They keep their order and their relative spacing.

import type { PlannedSession } from '../../../plan/plan-types.ts';

/** The late arrivals take this multiple of their planned time, so they add a quarter to the shard's rate. */
const STRETCH = 4;

export interface CatchUpInit {
  /** Ordered by start. */
  readonly late: readonly PlannedSession[];
  /** The shard's last planned arrival. */
  readonly last: PlannedSession | undefined;
  readonly fromMs: number;
}

/** Returns the new start of each late arrival, in milliseconds from T0. */
export function catchUpStarts({ late, last, fromMs }: CatchUpInit): Map<PlannedSession, number> {
  const [first] = late;
  if (first === undefined || last === undefined) return new Map();
  const backlogMs = fromMs - first.startMs;
  const stretchedMs = Math.min(STRETCH * backlogMs, last.startMs - fromMs);
  // After the last planned arrival, the end of the run shortens every stay, so the backlog takes no longer than it was planned to.
  const unstretchedMs = Math.min(backlogMs, (last.stopMs - fromMs) / 2);
  const stretch = Math.max(0, stretchedMs, unstretchedMs) / backlogMs;
  return new Map(late.map((session) => [session, fromMs + (session.startMs - first.startMs) * stretch]));
}
