// Wraps EC2 calls so that they return a result value, with limited concurrency and limited retries (exponential backoff
// with jitter) on throttling, server errors and network errors.
//
// Every action is idempotent (through a client token or a group name, or because it deletes) except AllocateAddress.
// Callers pass `isOnce` for it, so it is retried only if EC2 certainly did nothing. Slow calls are reported to the
// user. A region that has not responded for minutes gets one attempt per call, so that repeated calls fail fast.

import { retryWaits } from '../../../node/base/retry.ts';
import { takeTurns } from '../../../node/base/turns.ts';
import type { CloudComponents } from '../../cloud.ts';
import { type Ec2Refusal, refusalOf } from './refusals.ts';
import type { ActionName, Ec2Actions, SendToEc2 } from './shapes.ts';

export type Answer<Value> = { readonly ok: true; readonly value: Value } | { readonly ok: false; readonly refusal: Ec2Refusal };

/** A failing call gives up after about a minute. */
const TRIES_MAX = 8;
/** Once a region has given no usable response to any call for this long, calls are not retried. */
const SILENT_MS_MAX = 2 * 60_000;
/** Delay before a pending call is reported. A response normally takes a second or two. */
const WAITING_MS = 10_000;
/** Minimum interval between progress messages about one region. */
const SAY_MS = 30_000;
export const waitMs = retryWaits({ firstMs: 500, maxMs: 15_000 });
/** EC2 refills the RunInstances token bucket at 2 per second, so more concurrency only causes throttling. */
const CALLS_MAX = 4;

export interface CallInit {
  /** Cancels the backoff between attempts. A request in flight is awaited, so that the resources it created are known. */
  readonly signal?: AbortSignal;
  /** Retry only if EC2 certainly did not execute the request. */
  readonly isOnce?: boolean;
  /** Error codes that indicate eventual consistency and are retried, such as NO_GROUP for a new group. */
  readonly notYet?: readonly string[];
}

export type CallEc2 = <Name extends ActionName>(
  name: Name,
  input: Ec2Actions[Name]['input'],
  init?: CallInit,
) => Promise<Answer<Ec2Actions[Name]['output']>>;

/** `region` appears only in progress messages. */
export function createCalls(send: SendToEc2, { sleep, random, wallNowMs, say }: CloudComponents, region = ''): CallEc2 {
  let silentSinceMs: number | null = null;
  let saidMs = Number.NEGATIVE_INFINITY;
  const tell = (sentence: string): void => {
    if (wallNowMs() - saidMs < SAY_MS) return;
    saidMs = wallNowMs();
    say?.(`aws ${region}: ${sentence}`);
  };
  const awaited: SendToEc2 = async (name, input) => {
    if (say === undefined) return send(name, input);
    const answered = new AbortController();
    sleep(WAITING_MS, answered.signal).then(
      () => tell(`waiting for a response to ${name}`),
      () => {},
    );
    return send(name, input).finally(() => answered.abort());
  };
  return async (name, input, { signal, isOnce = false, notYet = [] } = {}) => {
    let hasClock = false;
    for (let tries = 1; ; tries++) {
      const beganMs = wallNowMs();
      let refusal: Ec2Refusal;
      try {
        const value = await awaited(name, input);
        silentSinceMs = null;
        return { ok: true, value };
      } catch (error) {
        refusal = refusalOf(name, error, wallNowMs());
      }
      silentSinceMs = isUnclear(refusal) ? (silentSinceMs ?? beganMs) : null;
      const isSilent = silentSinceMs !== null && wallNowMs() - silentSinceMs >= SILENT_MS_MAX;
      const isClock = CLOCK.includes(refusal.vendorCode);
      const isPassing = isClock ? !hasClock : isWorthRepeating(refusal, isOnce, notYet);
      hasClock ||= isClock;
      if (tries === TRIES_MAX || !isPassing || isSilent || signal?.aborted) return { ok: false, refusal };
      if (isUnclear(refusal) || refusal.cause === 'throttled') tell(`retrying: ${refusal.message}`);
      try {
        await sleep(waitMs(tries, random()), signal);
      } catch {
        // Aborted during the backoff: return the last error.
        return { ok: false, refusal };
      }
    }
  };
}

const BROKEN = ['InternalError', 'InternalFailure', 'ServiceUnavailable', 'Unavailable', 'RequestTimeout', 'InsufficientDataError'];
/** The SDK corrects its clock offset after the first of these errors. A second one means that the credentials have expired. */
const CLOCK = ['RequestExpired', 'RequestTimeTooSkewed'];

function isWorthRepeating(refusal: Ec2Refusal, isOnce: boolean, notYet: readonly string[]): boolean {
  if (refusal.cause === 'throttled' || notYet.includes(refusal.vendorCode)) return true;
  return !isOnce && isUnclear(refusal);
}

/** Whether the request may have been executed despite the error, because the response was lost or the server failed. */
export const isUnclear = ({ cause, vendorCode, isPassing }: Ec2Refusal): boolean =>
  cause === 'unreachable' || isPassing || BROKEN.includes(vendorCode);

/** Maps `work` over the items with limited concurrency. The results are in the order of `items`. */
export function pooled<Item, Value>(items: readonly Item[], work: (item: Item, index: number) => Promise<Value>): Promise<Value[]> {
  const turn = takeTurns(CALLS_MAX);
  return Promise.all(items.map((item, index) => turn(() => work(item, index))));
}

/** Whether the call failed with one of these codes. Used for harmless errors, such as a resource that is already deleted. */
export const isRefusedFor = (answer: Answer<unknown>, codes: readonly string[]): boolean =>
  !answer.ok && codes.includes(answer.refusal.vendorCode);
