// Ties the samples of a script's own rates to the failed request that they follow, so that a threshold on a rate covers that
// request and no other. `Rate.add` is not given the user, so it finds it in the asynchronous context.

import { AsyncLocalStorage } from 'node:async_hooks';
import { RATED_FAILURES, responseKindOf } from '../../stats/metrics/excused-requests.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';

export interface FailedRequest {
  readonly name: string;
  /** 0 without a response. */
  readonly status: number;
  /** Only its content was wrong. */
  readonly isExpected: boolean;
  /** The samples that have followed it. Repeating one covers nothing more. */
  samples?: Set<string>;
}

interface RatedUser {
  readonly failedRequests: readonly FailedRequest[];
}

/** Null until a script declares a rate, so that other scripts do not pay for the context. */
let currentUser: AsyncLocalStorage<RatedUser> | null = null;

export const runAsUser = <Result>(user: RatedUser, work: () => Result): Result =>
  currentUser === null ? work() : currentUser.run(user, work);

export function trackUsers(): void {
  currentUser ??= new AsyncLocalStorage();
}

/** Call it with each sample of a rate. */
export function countRatedFailure(recorder: Recorder, rate: string, value: boolean, tags: Tags | undefined): void {
  const failedRequests = currentUser?.getStore()?.failedRequests;
  if (failedRequests === undefined || failedRequests.length === 0) return;
  const sample = `${rate} ${value}`;
  const failed = failedRequests.find(({ samples }) => !samples?.has(sample));
  if (failed === undefined) return;
  failed.samples ??= new Set();
  failed.samples.add(sample);
  const ofRequest = { failed_request: failed.name, failed_response: responseKindOf(failed.isExpected, failed.status) };
  recorder.counter(RATED_FAILURES.name, { ...tags, ...ofRequest, rate_name: rate, rate_value: String(value) }).add(1);
}
