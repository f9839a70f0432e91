// Spreads the examples of one error over the time in which it occurred, so that a later incident or fault has its own.
// Time is divided into periods, pairs of periods, pairs of pairs and so on. An occurrence ranks by the longest of these
// spans in which it is the first, so a short incident far from the others ranks above the middle of a long one.

export const ERROR_PERIOD_MS = 4000;
/** The number of periods with an example, for one cause and request. */
export const ERROR_PERIODS_MAX = 12;

/** Periods count from the start of the load, so that the examples of a run do not depend on the time of day. */
export const errorPeriodOf = (sinceT0Ms: number): number => Math.floor(sinceT0Ms / ERROR_PERIOD_MS);

/** Returns how often the span of one period must double until it holds both. */
const separationOf = (left: number, right: number): number => 32 - Math.clz32(left ^ right);

/**
 * Takes occurrences in the order of preference, and returns the first of each period, with the most distinct first. More
 * occurrences can only move one back, and those at the end do not affect the order of the others.
 */
export function spreadOverTime<T>(occurrences: readonly T[], periodOf: (occurrence: T) => number): T[] {
  const periods = occurrences.map(periodOf);
  return occurrences
    .map((occurrence, index) => ({
      occurrence,
      separation: Math.min(33, ...periods.slice(0, index).map((other) => separationOf(periods[index]!, other))),
    }))
    .filter(({ separation }) => separation > 0)
    .sort((left, right) => right.separation - left.separation)
    .slice(0, ERROR_PERIODS_MAX)
    .map(({ occurrence }) => occurrence);
}
