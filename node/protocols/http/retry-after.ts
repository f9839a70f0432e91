// Parses the Retry-After header (RFC 9110, 10.2.3): either seconds, or a date, which is taken relative to the
// response's Date header.

import { parseRetryAfterMs } from '../../base/backoff.ts';

/** Longer waits are not meaningful in a load test. */
const RETRY_AFTER_MS_MAX = 3_600_000;

export function retryAfterMs(headers: { readonly 'retry-after'?: string | undefined; readonly date?: string | undefined }): number {
  if (headers['retry-after'] === undefined) return 0;
  return Math.min(RETRY_AFTER_MS_MAX, parseRetryAfterMs(headers['retry-after'], Date.parse(headers.date ?? '')) ?? 0);
}
