// Sends one request to the HTTP API of a metric source. Requests to a busy server are retried, honoring Retry-After.
// The response size is limited, and redirects are not followed because they would forward the credentials. Errors have
// user-facing messages.

import { exponentialBackoff, parseRetryAfterMs } from '../../../../base/backoff.ts';
import { tryOr } from '../../../../base/errors.ts';
import { getAtJsonPath } from '../../../../base/json-path.ts';
import { networkDetail } from '../../../../base/network-cause.ts';
import type { SourceRequest, SourceResponse } from '../metric.ts';

/** The parsed response takes several times as much memory. */
export const RESPONSE_MIB_MAX = 16;
const ATTEMPTS_MAX = 3;
const WAIT_MS_MAX = 20_000;
const RETRYABLE_STATUSES: readonly number[] = [429, 502, 503, 504];
const STATUS_MESSAGES: Readonly<Record<number, string>> = {
  401: 'the credentials were rejected',
  403: 'the credentials lack permission',
  404: 'the API was not found at this address',
  429: 'rate-limited',
};
const backoffMs = exponentialBackoff({ firstMs: 500, maxMs: WAIT_MS_MAX });

export interface SourceRequestComponents {
  readonly signal: AbortSignal;
  /** Resolves early when the signal aborts. */
  readonly wait: (ms: number) => Promise<void>;
}

async function textOf({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > RESPONSE_MIB_MAX * 2 ** 20) throw new Error(`the response is larger than ${RESPONSE_MIB_MAX} MiB: narrow the query`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Returns undefined for invalid JSON. Large numbers, such as nanosecond timestamps, lose precision but remain numbers. */
const jsonOf = (text: string): unknown => tryOr<unknown>(undefined, () => JSON.parse(text));

async function requestOnce({ url, headers, body }: SourceRequest, signal: AbortSignal): Promise<SourceResponse & { status: number }> {
  try {
    const response = await fetch(url, { headers, signal, redirect: 'manual', ...(body === undefined ? {} : { method: 'POST', body }) });
    return { status: response.status, headers: response.headers, json: jsonOf(await textOf(response)) };
  } catch (error) {
    const { cause } = error as Error;
    throw cause instanceof Error ? new Error(`no response: ${networkDetail(cause, new URL(url).host)}`) : error;
  }
}

function statusError(status: number, json: unknown): Error {
  const meaning =
    status >= 300 && status < 400 ? 'the server redirects: use the final address' : (STATUS_MESSAGES[status] ?? 'the request was rejected');
  const detail = [['error'], ['message'], ['errors', 0, 'message']]
    .map((path) => getAtJsonPath(json, path))
    .find((text) => typeof text === 'string');
  return new Error(`${meaning} (HTTP ${status})${detail === undefined ? '' : `: ${detail}`}`);
}

export async function requestSource(request: SourceRequest, { signal, wait }: SourceRequestComponents): Promise<SourceResponse> {
  for (let attempt = 1; ; attempt++) {
    const { status, headers, json } = await requestOnce(request, signal);
    if (status === 200) return { json, headers };
    const waitMs = parseRetryAfterMs(headers.get('retry-after')) ?? backoffMs(attempt, 1);
    if (!RETRYABLE_STATUSES.includes(status) || attempt === ATTEMPTS_MAX || waitMs > WAIT_MS_MAX) throw statusError(status, json);
    await wait(waitMs);
  }
}

/** Returns the server's time as the middle of the second in the Date header, or NaN without that header. */
export const serverTimeMsOf = ({ headers }: SourceResponse): number => Date.parse(headers.get('date') ?? '') + 500;

/** Validates a source address. It appears in the report, so it must not contain secrets. */
export function validateSourceAddress(text: string): string[] {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) return ['the address must begin with http:// or https://'];
  return /[@?]/.test(text) ? ['the address must not contain a user, password or query: pass secrets in environment variables'] : [];
}

export function urlBelow(address: string, path: string): string {
  const { origin, pathname } = new URL(address);
  return `${origin}${pathname.replace(/\/+$/, '')}${path}`;
}
