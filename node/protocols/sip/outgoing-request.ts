// Creates the record of an outgoing request. All records have the same shape, which keeps V8's inline caches monomorphic.

import type { SipOutgoingRequest } from './transaction/client-transactions.ts';

export const newRequest = (
  method: string,
  cseq: number,
  lines: string,
  contentType: string,
  body: string,
  startedAtMs: number,
  isRefresh = false,
): SipOutgoingRequest => ({
  method,
  cseq,
  lines,
  contentType,
  body,
  startedAtMs,
  transaction: null,
  challenges: 0,
  isRefresh,
  isDropped: false,
});
