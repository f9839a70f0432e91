// Sends one request to the HTTP API of a metric source. Requests to a busy server are retried, honoring Retry-After.
// The response size is limited, and redirects are not followed because they would forward the credentials. Errors have
// user-facing messages.

import { lookUp } from '../../base/json-path.ts';
import { networkDetail } from '../../base/network-cause.ts';
import { parseRetryAfterMs, retryWaits } from '../../base/retry.ts';
import type { Answer, Question } from '../metric.ts';

/** The parsed response takes several times as much memory. */
export const ANSWER_MIB_MAX = 16;
const TRIES_MAX = 3;
const WAIT_MS_MAX = 20_000;
const BUSY: readonly number[] = [429, 502, 503, 504];
const MEANING: Readonly<Record<number, string>> = {
  401: 'the credentials were rejected',
  403: 'the credentials lack permission',
  404: 'the API was not found at this address',
  429: 'rate-limited',
};
const backOffMs = retryWaits({ firstMs: 500, maxMs: WAIT_MS_MAX });

export interface AskComponents {
  readonly signal: AbortSignal;
  /** Resolves early when the signal aborts. */
  readonly wait: (ms: number) => Promise<void>;
}

async function textOf({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > ANSWER_MIB_MAX * 2 ** 20) throw new Error(`the response is larger than ${ANSWER_MIB_MAX} MiB: narrow the query`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Returns undefined for invalid JSON. Large numbers, such as nanosecond timestamps, lose precision but remain numbers. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

async function askOnce({ url, headers, body }: Question, signal: AbortSignal): Promise<Answer & { status: number }> {
  try {
    const response = await fetch(url, { headers, signal, redirect: 'manual', ...(body === undefined ? {} : { method: 'POST', body }) });
    return { status: response.status, headers: response.headers, json: jsonOf(await textOf(response)) };
  } catch (error) {
    const { cause } = error as Error;
    throw cause instanceof Error ? new Error(`no response: ${networkDetail(cause, new URL(url).host)}`) : error;
  }
}

function refusal(status: number, json: unknown): Error {
  const meaning =
    status >= 300 && status < 400 ? 'the server redirects: use the final address' : (MEANING[status] ?? 'the request was rejected');
  const said = [['error'], ['message'], ['errors', 0, 'message']]
    .map((path) => lookUp(json, path))
    .find((text) => typeof text === 'string');
  return new Error(`${meaning} (HTTP ${status})${said === undefined ? '' : `: ${said}`}`);
}

export async function ask(question: Question, { signal, wait }: AskComponents): Promise<Answer> {
  for (let tries = 1; ; tries++) {
    const { status, headers, json } = await askOnce(question, signal);
    if (status === 200) return { json, headers };
    const waitMs = parseRetryAfterMs(headers.get('retry-after')) ?? backOffMs(tries, 1);
    if (!BUSY.includes(status) || tries === TRIES_MAX || waitMs > WAIT_MS_MAX) throw refusal(status, json);
    await wait(waitMs);
  }
}

/** Returns the server's time as the middle of the second in the Date header, or NaN without that header. */
export const timeOf = ({ headers }: Answer): number => Date.parse(headers.get('date') ?? '') + 500;

/** Validates a source address. It appears in the report, so it must not contain secrets. */
export function addressComplaints(text: string): string[] {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) return ['the address must begin with http:// or https://'];
  return /[@?]/.test(text) ? ['the address must not contain a user, password or query: pass secrets in environment variables'] : [];
}

export function below(address: string, path: string): string {
  const { origin, pathname } = new URL(address);
  return `${origin}${pathname.replace(/\/+$/, '')}${path}`;
}
