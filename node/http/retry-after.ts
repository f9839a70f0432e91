// Parses the Retry-After header (RFC 9110, 10.2.3): either seconds, or a date, which is taken relative to the
// response's Date header.

/** Longer waits are not meaningful in a load test. */
const RETRY_AFTER_MS_MAX = 3_600_000;

export function retryAfterMs(headers: { readonly 'retry-after'?: string | undefined; readonly date?: string | undefined }): number {
  const written = headers['retry-after']?.trim() ?? '';
  const waitMs = /^\d+$/.test(written) ? Number(written) * 1000 : Date.parse(written) - Date.parse(headers.date ?? '');
  return Number.isNaN(waitMs) ? 0 : Math.min(RETRY_AFTER_MS_MAX, Math.max(0, waitMs));
}
