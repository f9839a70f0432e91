// Creates the record of an outgoing request. All records have the same shape, which keeps V8's inline caches monomorphic.

import type { Stopwatch } from './stopwatch.ts';
import type { SipOutgoingRequest } from './transaction/client-transactions.ts';

export const newRequest = (
  method: string,
  cseq: number,
  lines: string,
  contentType: string,
  body: string,
  stopwatch: Stopwatch,
  isRefresh = false,
): SipOutgoingRequest => ({
  method,
  cseq,
  lines,
  contentType,
  body,
  stopwatch,
  transaction: null,
  challenges: 0,
  isRefresh,
  isDropped: false,
});

/** Returns the fields that the 'response' event of a request has, whatever its outcome. */
export function responseFields(request: SipOutgoingRequest, atMs: number) {
  const method = request.method as 'INVITE' | 'UPDATE' | 'INFO' | 'OPTIONS' | 'REFER';
  return { kind: 'response', method, ...request.stopwatch.read(atMs) } as const;
}
