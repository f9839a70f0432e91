// Sends batches to one URL in sequence, for all HTTP outputs. It has a limited queue that drops the oldest batch,
// exponential backoff that honors Retry-After, and a deadline at the end of the run; by default only 429 and 5xx are
// retried. Only the first failure and the recovery are reported, so an outage of an hour produces two notes. Messages
// never show headers or the URL's query, which may contain tokens.

import { exponentialBackoff, parseRetryAfterMs } from '../../../base/backoff.ts';
import { sumOf } from '../../../stats/numbers.ts';
import { abortableDelay } from '../../storage/artifacts/store.ts';
import type { OutputComponents } from './output.ts';

export interface BatchSenderInit extends OutputComponents {
  /** Name of the output, for messages. */
  readonly name: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly random: () => number;
  /** Parses a successful response for rejected data points. Returns null if all were accepted. */
  readonly rejection?: (response: string) => PartialRejection | null;
  /** Returns true for statuses that are retried. Default: 429 and all 5xx. */
  readonly isRetryable?: (status: number) => boolean;
  /** Returns what the user can do about a batch that was rejected with this status, or null. */
  readonly rejectionHint?: (status: number) => string | null;
  readonly post?: PostBatch;
}

export interface PartialRejection {
  readonly points: number;
  /** Empty if the receiver gives no reason. */
  readonly why: string;
}

export type PostBatch = (
  url: string,
  headers: Readonly<Record<string, string>>,
  body: Uint8Array,
  signal: AbortSignal,
) => Promise<BatchResponse>;

export interface BatchResponse {
  readonly status: number;
  readonly retryAfter: string | null;
  readonly text: string;
  /** The body, if its type is protobuf. */
  readonly protobuf?: Uint8Array;
}

export const isSuccess = ({ status }: BatchResponse): boolean => status >= 200 && status <= 299;

export const BODIES_MAX = 64;
const BYTES_MAX = 32 * 1024 * 1024;
const ATTEMPT_MS_MAX = 10_000;
const backoffMs = exponentialBackoff({ firstMs: 500, maxMs: 30_000 });
/** A longer Retry-After is capped, because the run might end before it expires. */
const RETRY_AFTER_MS_MAX = 60_000;
const RESPONSE_BYTES_MAX = 64 * 1024;
const NOTES_MAX = 20;
const CREDENTIALS_HINT = 'pass credentials in environment variables (docs/results/outputs.md)';

/** The default retryable statuses: rate limiting and server errors. */
const isRetryableStatus = (status: number): boolean => status === 429 || status >= 500;
const redactedUrl = (url: string): string => {
  const { origin, pathname } = new URL(url);
  return `${origin}${pathname}`;
};

/** Redirects are rejected, because they would forward the headers to another host. */
export const postByFetch: PostBatch = async (url, headers, body, signal) => {
  const response = await fetch(url, { method: 'POST', headers, body: new Uint8Array(body), signal, redirect: 'error' });
  let bytes = Buffer.alloc(0);
  for await (const chunk of response.body ?? []) {
    bytes = Buffer.concat([bytes, chunk as Uint8Array]).subarray(0, RESPONSE_BYTES_MAX);
    if (bytes.length === RESPONSE_BYTES_MAX) break;
  }
  const isProtobuf = response.headers.get('content-type')?.includes('protobuf') === true;
  const retryAfter = response.headers.get('retry-after');
  return { status: response.status, retryAfter, text: bytes.toString(), ...(isProtobuf && { protobuf: bytes }) };
};

/** Parses Retry-After as seconds or a date (RFC 9110, 10.2.3). Returns 0 if it is missing or invalid. */
export function retryDelayFromHeader(text: string | null, wallMs: number): number {
  return Math.min(RETRY_AFTER_MS_MAX, parseRetryAfterMs(text, wallMs) ?? 0);
}

/** The sender's lifecycle: idle, sending, backing off, finishing, finished. */
export class BatchSender {
  readonly #init: BatchSenderInit;
  readonly #deadline = new AbortController();
  readonly #queue: Uint8Array[] = [];
  /** The queued batch that is in flight. */
  #current: Uint8Array | null = null;
  #pumping: Promise<void> | null = null;
  #isFinishing = false;
  #failures = 0;
  #dropped = 0;
  #sent = 0;
  /** Data points rejected from partially accepted batches. */
  #rejected = 0;
  #notes = 0;
  /** The final batches that the receiver has not accepted. */
  #finalBodies = new Set<Uint8Array>();
  /** What the receiver did in the latest attempt that failed. */
  #lastFailure = 'did not respond in time';
  /** Ends the current backoff early. */
  #wake = new AbortController();

  constructor(init: BatchSenderInit) {
    this.#init = init;
  }

  /** Queues the batches of one snapshot. */
  push(bodies: readonly Uint8Array[]): void {
    if (this.#isFinishing) return;
    for (const body of bodies) this.#add(body);
    this.#start();
  }

  /** Sends the final batches and drops those still queued, because the final ones contain the cumulative totals. */
  async finish(bodies: readonly Uint8Array[], msMax: number): Promise<void> {
    if (this.#isFinishing) return;
    this.#isFinishing = true;
    const queuedBodies = this.#queue.filter((body) => body !== this.#current);
    for (const body of queuedBodies) this.#drop(body);
    this.#finalBodies = new Set(bodies);
    for (const body of bodies) this.#add(body);
    this.#start();
    const cancel = this.#init.clock.after(msMax, () => this.#deadline.abort());
    // Skip the current backoff, because little time is left.
    this.#wake.abort();
    await this.#pumping;
    cancel();
    this.#reportLosses();
  }

  /** Batches are cumulative, so the output has failed only if the last one is missing or data points were rejected. */
  #reportLosses(): void {
    const { name, url, onFailure } = this.#init;
    const rejected = `${redactedUrl(url)} rejected ${this.#rejected} data points in total`;
    if (this.#rejected > 0) this.#notify('warning', rejected, true);
    const missing = this.#dropped + this.#queue.length;
    const lacksLast = this.#finalBodies.size > 0;
    const totals = lacksLast ? ', including the last one, so the reported totals are too low' : '; later batches contain their totals';
    const undelivered = `${missing} of ${this.#sent + missing} batches were not delivered${totals}`;
    if (missing > 0) this.#notify('warning', undelivered, true);
    if (lacksLast) onFailure?.(`--out ${name}: ${redactedUrl(url)} ${this.#lastFailure}; ${undelivered}`);
    else if (this.#rejected > 0) onFailure?.(`--out ${name}: ${rejected}`);
  }

  #start(): void {
    this.#pumping ??= this.#pump().finally(() => {
      this.#pumping = null;
    });
  }

  #add(body: Uint8Array): void {
    this.#queue.push(body);
    while (this.#queue.length > BODIES_MAX || (sumOf(this.#queue, ({ length }) => length) > BYTES_MAX && this.#queue.length > 1)) {
      const oldest = this.#queue.find((queued) => queued !== this.#current);
      if (oldest === undefined) return;
      this.#drop(oldest);
    }
  }

  #drop(body: Uint8Array): void {
    this.#remove(body);
    this.#dropped += 1;
  }

  #remove(body: Uint8Array): void {
    const index = this.#queue.indexOf(body);
    if (index >= 0) this.#queue.splice(index, 1);
  }

  async #pump(): Promise<void> {
    while (this.#queue.length > 0 && !this.#deadline.signal.aborted) {
      const body = this.#queue[0]!;
      this.#current = body;
      const waitMs = await this.#attempt(body);
      this.#current = null;
      if (waitMs > 0) await this.#wait(waitMs);
    }
  }

  /** Returns the wait before the next attempt. */
  async #attempt(body: Uint8Array): Promise<number> {
    const { url, headers, clock, rejection, isRetryable = isRetryableStatus, post = postByFetch } = this.#init;
    const attempt = new AbortController();
    const cancel = clock.after(ATTEMPT_MS_MAX, () => attempt.abort());
    try {
      const response = await post(url, headers, body, AbortSignal.any([attempt.signal, this.#deadline.signal]));
      if (isRetryable(response.status))
        return this.#recordFailure(`returned ${response.status}`, retryDelayFromHeader(response.retryAfter, clock.wallMs()));
      if (!isSuccess(response)) {
        this.#drop(body);
        this.#recordRejectedBatch(response);
        return 0;
      }
      this.#remove(body);
      this.#finalBodies.delete(body);
      this.#sent += 1;
      this.#recordSuccess();
      this.#recordPartialRejection(rejection?.(response.text) ?? null);
      return 0;
    } catch (error) {
      if (this.#deadline.signal.aborted) return 0;
      return this.#recordFailure(attempt.signal.aborted ? `did not respond within ${ATTEMPT_MS_MAX / 1000} s` : causeOf(error), 0);
    } finally {
      cancel();
    }
  }

  #recordFailure(description: string, requestedMs: number): number {
    this.#failures += 1;
    this.#lastFailure = description;
    if (this.#failures === 1) this.#notify('warning', `${redactedUrl(this.#init.url)} ${description}; retrying while the run continues`);
    return Math.max(requestedMs, backoffMs(this.#failures, this.#init.random()));
  }

  #recordRejectedBatch({ status, text }: BatchResponse): void {
    this.#failures += 1;
    const why = text.replaceAll(/\s+/g, ' ').trim().slice(0, 200);
    const hint = status === 401 || status === 403 ? CREDENTIALS_HINT : this.#init.rejectionHint?.(status);
    this.#lastFailure = `rejected a batch with status ${status}${why === '' ? '' : `: ${why}`}${hint ? `; ${hint}` : ''}`;
    if (this.#failures === 1) this.#notify('warning', `${redactedUrl(this.#init.url)} ${this.#lastFailure}`);
  }

  #recordSuccess(): void {
    if (this.#failures > 0) this.#notify('info', `${redactedUrl(this.#init.url)} is accepting batches again`);
    this.#failures = 0;
  }

  /** A receiver that rejects a point rejects similar ones in every batch, so only the first rejection and the total are reported. */
  #recordPartialRejection(rejection: PartialRejection | null): void {
    if (rejection === null) return;
    const { points, why } = rejection;
    if (this.#rejected === 0)
      this.#notify(
        'warning',
        `${redactedUrl(this.#init.url)} accepted a batch partially and rejected ${points} data points${why === '' ? '' : `: ${why}`}`,
      );
    this.#rejected += points;
  }

  #wait(ms: number): Promise<void> {
    this.#wake = new AbortController();
    return abortableDelay(this.#init.clock, ms, AbortSignal.any([this.#wake.signal, this.#deadline.signal]));
  }

  #notify(level: 'info' | 'warning', text: string, isLast = false): void {
    this.#notes += 1;
    if (this.#notes <= NOTES_MAX || isLast) this.#init.note(level, `--out ${this.#init.name}: ${text}`);
  }
}

/** `fetch` reports only "fetch failed". The reason is in the error's cause. */
function causeOf(error: unknown): string {
  const { cause, message } = error as { cause?: { code?: string; message?: string }; message?: string };
  return `cannot be reached: ${cause?.code ?? cause?.message ?? message ?? 'unknown'}`;
}
