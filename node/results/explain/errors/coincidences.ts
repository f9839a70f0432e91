// Recognizes factors that stand out only because of when the failures occurred. An outage of the whole target hits the
// nodes and servers that are in use at that time, and the meetings that begin during it.

import type { Dimension } from '../../../stats/attempt-rows.ts';
import type { GroupAttempts } from '../../measure/attempts.ts';
import type { TimeSpan } from '../../measure/signals/deviations.ts';

/** Fewer meetings may be neighbors by chance, and are quickly checked. */
const CONSECUTIVE_MEETINGS_MIN = 3;

/** Whether most failures occurred outside all `periods`. */
export function isMostlyOutside({ failures, failureTimes: { stepMs, counts } }: GroupAttempts, periods: readonly TimeSpan[]): boolean {
  const outside = [...counts].filter(([atMs]) => !periods.some(({ fromMs, toMs }) => fromMs < atMs + stepMs && atMs <= toMs));
  return outside.reduce((sum, [, count]) => sum + count, 0) > failures / 2;
}

/**
 * Returns when the alternatives to the `named` values were available. `endpointMs` is the time of all endpoints of the group.
 * No period ends, because a timeout is counted long after the attempts that began with it.
 */
export function periodsOfAlternatives(
  totals: GroupAttempts,
  dimension: Dimension,
  named: readonly string[],
  endpointMs: number,
): TimeSpan[] {
  const counted = totals.dimensions.get(dimension);
  if (counted === undefined) return [];
  // A successful call is counted when it ends. During a ramp, the longest one takes twice the mean.
  const durationMs = (2 * endpointMs) / Math.max(1, totals.attempts - totals.failures);
  return [...counted.scopes.values()]
    .filter((scope) => named.some((value) => scope.has(value)))
    .flatMap((scope) => [...scope.keys()].filter((value) => !named.includes(value)))
    .map((value) => ({ fromMs: (counted.firstMs.get(value) ?? 0) - durationMs, toMs: Number.POSITIVE_INFINITY }));
}

/** Meetings are numbered in the order in which they begin. */
export function areMostlyConsecutive(meetings: readonly string[]): boolean {
  const indexes = new Set(meetings.map(Number));
  const successors = [...indexes].filter((index) => indexes.has(index - 1));
  return indexes.size >= CONSECUTIVE_MEETINGS_MIN && successors.length > indexes.size / 2;
}
