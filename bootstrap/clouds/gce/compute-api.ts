// A client for the Compute Engine REST API (v1) on plain fetch: authenticated calls with retries and timeouts,
// pagination, and waiting for operations.
//
// Transient failures (throttling, 5xx, network errors, an expired token) are retried with exponential backoff, so every
// call that creates a resource must be idempotent: the caller supplies a request ID. An abort never cancels a call in
// flight. It takes effect at the next backoff, so no resource is created unnoticed.

import { exponentialBackoff } from '../../../node/base/backoff.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { CloudComponents, CloudError, CloudResult } from '../../cloud.ts';
import { fetchFailureOf } from '../../cloud.ts';
import { GCE_UNREACHABLE } from './credentials-file.ts';
import { type GceApiError, gceCredentialsError, gceErrorCause, isTransientGceError, toGceError } from './errors.ts';
import type { TokenSource } from './token.ts';

export interface Operation {
  readonly name?: string;
  readonly status?: string;
  readonly error?: { readonly errors?: ReadonlyArray<{ readonly code?: string; readonly message?: string }> };
}

export interface GceCallOptions {
  readonly method?: 'GET' | 'POST' | 'DELETE';
  /** Another Google API, without which the launch can continue. The call gets one short attempt. */
  readonly advisoryService?: 'orgpolicy' | 'cloudresourcemanager';
  readonly headers?: Readonly<Record<string, string>>;
  /** Path relative to /compute/v1/, or to the root of `advisoryService`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** Description of the action, for error messages. */
  readonly action: string;
  readonly signal?: AbortSignal;
  /** Checked when the call leaves the queue. If it returns false, the call is skipped and yields an error. */
  readonly isWanted?: () => boolean;
  /** Deadline after which a throttled call is not retried. */
  readonly untilWallMs?: number | undefined;
}

/**
 * The state of one operation, as inferred from a shared list. `unknown` means that the operation itself must be polled,
 * and an error means that the list could not be read.
 */
export type OperationProgress = 'done' | 'running' | 'unknown' | CloudError;

export interface OperationWaitOptions {
  /** The path of the operation's scope: projects/P/zones/Z, projects/P/regions/R or projects/P/global. */
  readonly scopePath: string;
  readonly action: string;
  readonly signal?: AbortSignal;
  readonly untilWallMs?: number | undefined;
  /** Waits for the next shared list. Without it, the operation itself is polled every time. */
  readonly watch?: (() => Promise<OperationProgress>) | undefined;
}

/** `isUnknown` means that the wait ended before the operation did, so the operation may still succeed. */
export type OperationResult = CloudResult<null> & { readonly isUnknown?: true };

interface Page {
  readonly nextPageToken?: string;
}

export interface ComputeApi {
  call<T>(options: GceCallOptions): Promise<CloudResult<T>>;
  /** Waits until the operation is done. A failed poll does not indicate the operation's state, and is retried. */
  waitForOperation(operation: Operation, options: OperationWaitOptions): Promise<OperationResult>;
  /** Waits before poll number `polls`, counted from 0. Returns false if the signal aborted the wait. */
  pauseBeforePoll(polls: number, signal?: AbortSignal): Promise<boolean>;
  /** Fetches all pages of a list. */
  pages<T extends Page>(options: GceCallOptions): Promise<CloudResult<readonly T[]>>;
}

/** All instances of a launch start concurrently; only their API calls are queued. */
const CONCURRENT_CALLS_MAX = 16;
const ATTEMPTS_MAX = 6;
/**
 * Rate quotas refill only once a minute (cloud.google.com/compute/api-quota), so throttled attempts are counted
 * separately. Reads wait at least 95 s. Writes wait at least 9 minutes, because a large launch can need the quota of
 * several minutes.
 */
const THROTTLED_ATTEMPTS_MAX = { GET: 14, POST: 60, DELETE: 60 };
const backoffMs = exponentialBackoff({ firstMs: 1_000, maxMs: 20_000 });
const THROTTLE_REPORT_INTERVAL_MS = 60_000;
const CALL_MS_MAX = 60_000;
const ADVISORY_CALL_MS_MAX = 10_000;
const POLL_MS = 2_000;
const POLL_MS_MAX = 5_000;
/**
 * Instances start within seconds, or minutes if the provider is degraded. The launch times out before this limit, and
 * the instance's maximum run duration is a further safeguard.
 */
const POLLS_MAX = 150;
/** Maximum number of consecutive failed polls, each after all its retries. */
const FAILED_POLLS_MAX = 5;
const PAGE_SIZE = '500';
const PAGES_MAX = 200;

/** Google's other APIs differ in the first word of the host name. Any other endpoint receives all calls. */
function urlOf(endpoint: string, { advisoryService, path, query = {} }: GceCallOptions): URL {
  const url = new URL(advisoryService === undefined ? `/compute/v1/${path}` : `/${path}`, endpoint);
  if (advisoryService !== undefined) url.hostname = url.hostname.replace(/^compute(?=.*\.googleapis\.com$)/, advisoryService);
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url;
}

const headersOf = ({ headers, body }: GceCallOptions, token: string): Record<string, string> => ({
  ...headers,
  authorization: `Bearer ${token}`,
  ...(body === undefined ? {} : { 'content-type': 'application/json' }),
});

export function createComputeApi(
  endpoint: string,
  tokens: TokenSource,
  { sleep, random, wallNowMs, onProgress }: CloudComponents,
): ComputeApi {
  /** Returns false if the wait was aborted. */
  const pause = async (ms: number, signal?: AbortSignal): Promise<boolean> => {
    try {
      await sleep(ms, signal);
      return signal?.aborted !== true;
    } catch (error) {
      if (signal?.aborted) return false;
      throw error;
    }
  };
  const limit = limitConcurrency(CONCURRENT_CALLS_MAX);
  const attempt = async (
    options: GceCallOptions,
  ): Promise<{ value: unknown } | { error: GceApiError; token?: string } | { fatalError: CloudError }> => {
    if (options.isWanted?.() === false) return { error: abortedError };
    const token = await tokens.token();
    if (!token.ok) {
      const unreachable = token.problems.find(({ code }) => code === GCE_UNREACHABLE);
      if (unreachable !== undefined) return { error: { status: null, reason: 'network', message: unreachable.message } };
      return { fatalError: gceCredentialsError(options.action, token.problems) };
    }
    try {
      const response = await fetch(urlOf(endpoint, options), {
        method: options.method ?? 'GET',
        redirect: 'error',
        signal: AbortSignal.timeout(options.advisoryService === undefined ? CALL_MS_MAX : ADVISORY_CALL_MS_MAX),
        headers: headersOf(options, token.value),
        ...(options.body === undefined ? {} : { body: JSON.stringify(options.body) }),
      });
      const text = await response.text();
      return response.ok ? { value: JSON.parse(text) as unknown } : { error: parseError(response.status, text), token: token.value };
    } catch (error) {
      if (error instanceof SyntaxError) return { error: { status: 500, reason: '', message: 'the response is not valid JSON' } };
      return { error: { status: null, reason: 'network', message: fetchFailureOf(error as Error) } };
    }
  };
  let throttleReportedMs = Number.NEGATIVE_INFINITY;
  const reportThrottled = (): void => {
    if (wallNowMs() - throttleReportedMs < THROTTLE_REPORT_INTERVAL_MS) return;
    throttleReportedMs = wallNowMs();
    onProgress?.('gce: the API rate quota is exhausted; waiting for it to refill');
  };
  const call = async <T>(options: GceCallOptions): Promise<CloudResult<T>> => {
    const { method = 'GET', untilWallMs = Number.POSITIVE_INFINITY } = options;
    const attempts = { failed: 0, throttled: 0 };
    let rejectedTokens = 0;
    for (;;) {
      const outcome = await limit(() => attempt(options));
      if ('value' in outcome) return { ok: true, value: outcome.value as T };
      if ('fatalError' in outcome) return { ok: false, error: outcome.fatalError };
      const cause = gceErrorCause(outcome.error);
      if (cause === 'credentials' && outcome.token !== undefined && rejectedTokens++ === 0) {
        tokens.invalidate(outcome.token);
        continue;
      }
      const error = toGceError(options.action, outcome.error);
      attempts[cause === 'throttled' ? 'throttled' : 'failed'] += 1;
      const isOutOfTime = cause === 'throttled' && wallNowMs() >= untilWallMs;
      if (
        attempts.failed >= ATTEMPTS_MAX ||
        attempts.throttled >= THROTTLED_ATTEMPTS_MAX[method] ||
        isOutOfTime ||
        options.advisoryService !== undefined ||
        !isTransientGceError(cause, outcome.error)
      )
        return { ok: false, error };
      if (attempts.throttled >= ATTEMPTS_MAX) reportThrottled();
      if (!(await pause(backoffMs(attempts.failed + attempts.throttled, random()), options.signal))) return { ok: false, error };
    }
  };
  const pauseBeforePoll: ComputeApi['pauseBeforePoll'] = (polls, signal) => pause(Math.min(POLL_MS_MAX, POLL_MS * 1.3 ** polls), signal);
  return {
    call,
    pauseBeforePoll,
    waitForOperation: (operation, options) => pollOperation({ call, pauseBeforePoll, wallNowMs }, operation, options),
    async pages<T extends Page>(options: GceCallOptions) {
      const allPages: T[] = [];
      let pageToken = '';
      do {
        if (allPages.length === PAGES_MAX) return { ok: false, error: toGceError(options.action, tooManyPagesError) };
        const query = { ...options.query, maxResults: PAGE_SIZE, ...(pageToken === '' ? {} : { pageToken }) };
        const page = await call<T>({ ...options, query });
        if (!page.ok) return page;
        allPages.push(page.value);
        pageToken = page.value.nextPageToken ?? '';
      } while (pageToken !== '');
      return { ok: true, value: allPages };
    },
  };
}

async function pollOperation(
  { call, pauseBeforePoll, wallNowMs }: Pick<ComputeApi, 'call' | 'pauseBeforePoll'> & Pick<CloudComponents, 'wallNowMs'>,
  operation: Operation,
  { scopePath, action, signal, untilWallMs = Number.POSITIVE_INFINITY, watch }: OperationWaitOptions,
): Promise<OperationResult> {
  const unknownOutcome = (error: CloudError): OperationResult => ({ ok: false, error, isUnknown: true });
  let latest = operation;
  let failedPolls = 0;
  for (let polls = 0; latest.status !== 'DONE'; polls++) {
    if (polls === POLLS_MAX || wallNowMs() >= untilWallMs) return unknownOutcome(toGceError(action, timeoutError(latest, polls)));
    let progress = watch === undefined ? await pauseBeforePoll(polls, signal).then((): OperationProgress => 'unknown') : await watch();
    if (signal?.aborted) return unknownOutcome(toGceError(action, abortedError));
    if (progress === 'done') return { ok: true, value: null };
    if (progress === 'unknown') {
      const polled = await call<Operation>({ path: `${scopePath}/operations/${latest.name}`, action, signal, untilWallMs });
      if (polled.ok) latest = polled.value;
      else progress = polled.error;
    }
    if (typeof progress === 'string') failedPolls = 0;
    else if (++failedPolls === FAILED_POLLS_MAX) return unknownOutcome(progress);
  }
  const [error] = latest.error?.errors ?? [];
  if (error === undefined) return { ok: true, value: null };
  return { ok: false, error: toGceError(action, { status: null, reason: error.code ?? '', message: error.message ?? '' }) };
}

const abortedError: GceApiError = { status: null, reason: 'aborted', message: 'the wait was aborted' };
const tooManyPagesError: GceApiError = { status: null, reason: 'pages', message: `more than ${PAGES_MAX} pages` };
const timeoutError = ({ name, status }: Operation, polls: number): GceApiError => ({
  status: null,
  reason: 'slow',
  message: `operation ${name} is still ${status} after ${polls} polls`,
});

function parseError(status: number, text: string): GceApiError {
  try {
    const { error } = JSON.parse(text) as { error?: { message?: string; errors?: ReadonlyArray<{ reason?: string }> } };
    return { status, reason: error?.errors?.[0]?.reason ?? '', message: error?.message ?? `status ${status}` };
  } catch {
    return { status, reason: '', message: `status ${status}` };
  }
}

/** Fetches the items of all pages of a list that is not aggregated. */
export async function listItems<Item>(api: ComputeApi, options: GceCallOptions): Promise<CloudResult<Item[]>> {
  const pages = await api.pages<Page & { readonly items?: readonly Item[] }>(options);
  return pages.ok ? { ok: true, value: pages.value.flatMap(({ items = [] }) => items) } : pages;
}
