// One question to a source's HTTP API. A busy server is asked again, after the time that it names; an answer has a
// greatest size; a redirect is not followed, because the key would travel with it. Failures are sentences for people.

import { lookUp } from '../../base/json-path.ts';
import { networkDetail } from '../../base/network-cause.ts';
import { retryWaits } from '../../base/retry.ts';
import type { Answer, Question } from '../metric.ts';

/** Parsed, it takes several times as much. */
export const ANSWER_MIB_MAX = 16;
const TRIES_MAX = 3;
const WAIT_MS_MAX = 20_000;
const BUSY: readonly number[] = [429, 502, 503, 504];
const MEANING: Readonly<Record<number, string>> = {
  401: 'the credentials are refused',
  403: 'the credentials do not allow it',
  404: 'its API is not at this address',
  429: 'rate-limited',
};
const backOffMs = retryWaits({ firstMs: 500, maxMs: WAIT_MS_MAX });

export interface AskComponents {
  readonly signal: AbortSignal;
  /** Ends early when the signal fires. */
  readonly wait: (ms: number) => Promise<void>;
}

async function textOf({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > ANSWER_MIB_MAX * 2 ** 20) throw new Error(`the answer is larger than ${ANSWER_MIB_MAX} MiB: ask for less`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** Undefined for what is none. Great numbers, such as times in nanoseconds, are rounded and stay numbers. */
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
    throw cause instanceof Error ? new Error(`no answer: ${networkDetail(cause, new URL(url).host)}`) : error;
  }
}

function refusal(status: number, json: unknown): Error {
  const meaning = status >= 300 && status < 400 ? 'it redirects: name the final address' : (MEANING[status] ?? 'it refuses');
  const said = [['error'], ['message'], ['errors', 0, 'message']]
    .map((path) => lookUp(json, path))
    .find((text) => typeof text === 'string');
  return new Error(`${meaning} (HTTP ${status})${said === undefined ? '' : `: ${said}`}`);
}

export async function ask(question: Question, { signal, wait }: AskComponents): Promise<Answer> {
  for (let tries = 1; ; tries++) {
    const { status, headers, json } = await askOnce(question, signal);
    if (status === 200) return { json, headers };
    const named = headers.get('retry-after') ?? '';
    const waitMs = /^\d+$/.test(named) ? Number(named) * 1000 : backOffMs(tries, 1);
    if (!BUSY.includes(status) || tries === TRIES_MAX || waitMs > WAIT_MS_MAX) throw refusal(status, json);
    await wait(waitMs);
  }
}

/** The middle of the second that the Date header names; NaN without one. */
export const timeOf = ({ headers }: Answer): number => Date.parse(headers.get('date') ?? '') + 500;

/** An address stands in the report, so it holds nothing that may be secret. */
export function addressComplaints(text: string): string[] {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) return ['the address must begin with http:// or https://'];
  return /[@?]/.test(text) ? ['the address may hold no user, password or query: secrets come from the environment'] : [];
}

export function below(address: string, path: string): string {
  const { origin, pathname } = new URL(address);
  return `${origin}${pathname.replace(/\/+$/, '')}${path}`;
}
