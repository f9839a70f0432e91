// Maps a final response, or the lack of one, to a failure with its cause and retry delay.

import { networkCause } from '../../base/network-cause.ts';
import { parseSipRetryAfter } from './codec/headers.ts';
import { headerOf, type SipResponse } from './codec/message.ts';
import type { NoResponseCause, SipFailure, SipFailureCause, SipLimitReached } from './types.ts';

const causes: Readonly<Record<number, SipFailureCause>> = {
  401: 'auth-rejected',
  403: 'auth-rejected',
  404: 'not-found',
  407: 'auth-rejected',
  408: 'timeout',
  410: 'not-found',
  420: 'protocol',
  421: 'protocol',
  422: 'protocol',
  423: 'protocol',
  480: 'unavailable',
  486: 'busy',
  487: 'cancelled',
  503: 'unavailable',
  600: 'busy',
  603: 'declined',
  604: 'not-found',
};

/** A 403 counts as an authentication failure only if the request had credentials. */
export function sipCauseOf(status: number, hasCredentials: boolean): SipFailureCause {
  if (status === 403 && !hasCredentials) return 'rejected';
  return causes[status] ?? (status >= 500 && status < 600 ? 'server-error' : 'rejected');
}

export function responseFailure(response: SipResponse, cause: SipFailureCause, atMs: number, startedAtMs: number): SipFailure {
  const seconds = parseSipRetryAfter(headerOf(response, 'retry-after') ?? '');
  const retryAfterMs = seconds === null ? null : seconds * 1000;
  return { ...noResponseFailure(cause, response.reason, atMs, startedAtMs), status: response.status, retryAfterMs };
}

export const noResponseFailure = (cause: SipFailureCause, reason: string, atMs: number, startedAtMs: number): SipFailure => ({
  cause,
  status: null,
  reason,
  retryAfterMs: null,
  atMs,
  responseMs: atMs - startedAtMs,
});

/** Returns undefined unless a limit of the generator has kept a request from being sent. */
export function limitReached(cause: NoResponseCause, detail: string): SipLimitReached | undefined {
  if (cause === 'overload') return { cause, detail };
  const network = networkCause({ code: detail });
  return network.side === 'generator' ? { cause: network.cause, detail } : undefined;
}
