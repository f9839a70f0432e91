// Wraps EC2 calls so that they return a result value, with limited concurrency and limited retries (exponential backoff
// with jitter) on throttling, server errors and network errors.
//
// Every action is idempotent (through a client token or a group name, or because it deletes) except AllocateAddress.
// Callers pass `isNonIdempotent` for it, so it is retried only if EC2 certainly did nothing. Slow calls are reported to
// the user. A region that has not responded for minutes gets one attempt per call, so that repeated calls fail fast.

import { exponentialBackoff } from '../../../node/base/backoff.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { CloudComponents, CloudResult } from '../../cloud.ts';
import type { ActionName, Ec2Input, Ec2Output, SendToEc2 } from './api-types.ts';
import { type Ec2Error, SERVER_ERROR_CODES, toEc2Error } from './errors.ts';

export type Ec2Result<Value> = CloudResult<Value, Ec2Error>;

/** A failing call gives up after about a minute. */
const ATTEMPTS_MAX = 8;
/** Once a region has given no usable response to any call for this long, calls are not retried. */
const UNRESPONSIVE_MS_MAX = 2 * 60_000;
/** Delay before a pending call is reported. A response normally takes a second or two. */
const SLOW_CALL_MS = 10_000;
/** Minimum interval between progress messages about one region. */
const PROGRESS_INTERVAL_MS = 30_000;
export const ec2BackoffMs = exponentialBackoff({ firstMs: 500, maxMs: 15_000 });
/** EC2 refills the RunInstances token bucket at 2 per second, so more concurrency only causes throttling. */
const CONCURRENT_CALLS_MAX = 4;

export interface Ec2CallOptions {
  /** Cancels the backoff between attempts. A request in flight is awaited, so that the resources it created are known. */
  readonly signal?: AbortSignal;
  /** Retry only if EC2 certainly did not execute the request. */
  readonly isNonIdempotent?: boolean;
  /** Error codes that indicate eventual consistency and are retried, such as NO_GROUP for a new group. */
  readonly retryCodes?: readonly string[];
}

export type CallEc2 = <Name extends ActionName>(
  name: Name,
  input: Ec2Input<Name>,
  options?: Ec2CallOptions,
) => Promise<Ec2Result<Ec2Output<Name>>>;

/** `region` appears only in progress messages. */
export function createEc2Caller(send: SendToEc2, { sleep, random, wallNowMs, onProgress }: CloudComponents, region = ''): CallEc2 {
  let unresponsiveSinceMs: number | null = null;
  let reportedMs = Number.NEGATIVE_INFINITY;
  const reportProgress = (message: string): void => {
    if (wallNowMs() - reportedMs < PROGRESS_INTERVAL_MS) return;
    reportedMs = wallNowMs();
    onProgress?.(`aws ${region}: ${message}`);
  };
  const sendWithProgress: SendToEc2 = async (name, input) => {
    if (onProgress === undefined) return send(name, input);
    const slowCallTimer = new AbortController();
    sleep(SLOW_CALL_MS, slowCallTimer.signal).then(
      () => reportProgress(`waiting for a response to ${name}`),
      () => {},
    );
    return send(name, input).finally(() => slowCallTimer.abort());
  };
  return async (name, input, { signal, isNonIdempotent = false, retryCodes = [] } = {}) => {
    let hasSeenClockSkew = false;
    for (let attempt = 1; ; attempt++) {
      const startedMs = wallNowMs();
      let ec2Error: Ec2Error;
      try {
        const value = await sendWithProgress(name, input);
        unresponsiveSinceMs = null;
        return { ok: true, value };
      } catch (error) {
        ec2Error = toEc2Error(name, error, wallNowMs());
      }
      unresponsiveSinceMs = isAmbiguousEc2Error(ec2Error) ? (unresponsiveSinceMs ?? startedMs) : null;
      const isUnresponsive = unresponsiveSinceMs !== null && wallNowMs() - unresponsiveSinceMs >= UNRESPONSIVE_MS_MAX;
      const isClockSkew = CLOCK_SKEW_CODES.includes(ec2Error.providerCode);
      const shouldRetry = isClockSkew ? !hasSeenClockSkew : isRetryable(ec2Error, isNonIdempotent, retryCodes);
      hasSeenClockSkew ||= isClockSkew;
      if (attempt === ATTEMPTS_MAX || !shouldRetry || isUnresponsive || signal?.aborted) return { ok: false, error: ec2Error };
      if (isAmbiguousEc2Error(ec2Error) || ec2Error.cause === 'throttled') reportProgress(`retrying: ${ec2Error.message}`);
      try {
        await sleep(ec2BackoffMs(attempt, random()), signal);
      } catch {
        // Aborted during the backoff: return the last error.
        return { ok: false, error: ec2Error };
      }
    }
  };
}

/** The SDK corrects its clock offset after the first of these errors. A second one means that the credentials have expired. */
const CLOCK_SKEW_CODES = ['RequestExpired', 'RequestTimeTooSkewed'];

function isRetryable(ec2Error: Ec2Error, isNonIdempotent: boolean, retryCodes: readonly string[]): boolean {
  if (ec2Error.cause === 'throttled' || retryCodes.includes(ec2Error.providerCode)) return true;
  return !isNonIdempotent && isAmbiguousEc2Error(ec2Error);
}

/** Whether the request may have been executed despite the error, because the response was lost or the server failed. */
export const isAmbiguousEc2Error = ({ cause, providerCode, isTransient }: Ec2Error): boolean =>
  cause === 'unreachable' || isTransient || SERVER_ERROR_CODES.includes(providerCode);

/** Maps `work` over the items with limited concurrency. The results are in the order of `items`. */
export function mapEc2Calls<Item, Value>(items: readonly Item[], work: (item: Item, index: number) => Promise<Value>): Promise<Value[]> {
  const limit = limitConcurrency(CONCURRENT_CALLS_MAX);
  return Promise.all(items.map((item, index) => limit(() => work(item, index))));
}

/** Guards against a server that paginates forever. */
export const PAGES_MAX = 1000;

/** Calls a paginated action, and returns its pages. The last one still has a `NextToken` if there are more than PAGES_MAX. */
export async function fetchPages<Name extends ActionName>(
  call: CallEc2,
  name: Name,
  input: Ec2Input<Name>,
  options?: Ec2CallOptions,
): Promise<Ec2Result<Ec2Output<Name>[]>> {
  const pages: Ec2Output<Name>[] = [];
  let NextToken: string | undefined;
  do {
    const page = await call(name, NextToken === undefined ? input : Object.assign({ NextToken }, input), options);
    if (!page.ok) return page;
    pages.push(page.value);
    ({ NextToken } = page.value as { NextToken?: string });
  } while (NextToken && pages.length < PAGES_MAX);
  return { ok: true, value: pages };
}

/** Whether the call failed with one of these codes. Used for harmless errors, such as a resource that is already deleted. */
export const hasEc2ErrorCode = (result: Ec2Result<unknown>, codes: readonly string[]): boolean =>
  !result.ok && codes.includes(result.error.providerCode);
