// Computes how long to wait before a retry: exponential backoff, with or without jitter, and the Retry-After header.
// The caller supplies the clock and the random number, and decides how many attempts to make.

export interface BackoffOptions {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** Returns `firstMs` doubled once per earlier retry, up to `maxMs`. */
export const exponentialBackoffMs = (firstMs: number, retries: number, maxMs = Number.POSITIVE_INFINITY): number =>
  Math.min(maxMs, firstMs * 2 ** retries);

/**
 * Returns a function that computes the delay from the number of consecutive failures (from 1) and a random number in
 * [0, 1]. Half of each delay is random, so that nodes or calls that failed together do not retry together. A random
 * number of 1 gives the full delay.
 */
export const exponentialBackoff =
  ({ firstMs, maxMs }: BackoffOptions) =>
  (failures: number, random: number): number =>
    exponentialBackoffMs(firstMs, failures - 1, maxMs) * (0.5 + random / 2);

/**
 * Parses an HTTP Retry-After value (RFC 9110, 10.2.3): seconds, or a date, which needs `nowWallMs`. Returns null if the
 * value is missing or invalid.
 */
export function parseRetryAfterMs(value: string | null | undefined, nowWallMs = Number.NaN): number | null {
  const text = value?.trim() ?? '';
  // Date.parse accepts almost anything, so a date must at least have a time of day.
  const dateMs = /\d\d:\d\d/.test(text) ? Date.parse(text) : Number.NaN;
  const waitMs = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1000 : dateMs - nowWallMs;
  return Number.isNaN(waitMs) ? null : Math.max(0, waitMs);
}
