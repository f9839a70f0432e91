// Capped exponential backoff with jitter. Half of each delay is random, so that nodes or calls that failed together do
// not retry together. The caller supplies the clock and the random number, and decides how many attempts to make.

export interface RetryInit {
  readonly firstMs: number;
  readonly maxMs: number;
}

/**
 * Returns a function that computes the delay from the number of consecutive failures (from 1) and a random number in
 * [0, 1]. A random number of 1 gives the full delay.
 */
export const retryWaits =
  ({ firstMs, maxMs }: RetryInit) =>
  (failures: number, random: number): number =>
    Math.min(maxMs, firstMs * 2 ** (failures - 1)) * (0.5 + random / 2);
