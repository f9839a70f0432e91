// Runs one transaction with a STUN or TURN server (RFC 8489, 6.2). Over UDP, the request is retransmitted until a
// response arrives, the timeout expires or the link closes. A success response is accepted only if it is authenticated
// with the request's key.

import type { Clock, TimerEntry } from '../../../base/clock.ts';
import type { LinkSockets } from './ports.ts';
import { randomBytes } from './small-crypto.ts';
import { CLASS, encodeStun, isAuthentic, STUN_ID_BYTES, type StunAttribute, type StunKey, type StunMessage } from './stun.ts';

export interface StunTransactionContext {
  readonly clock: Clock;
  readonly transactions: LinkSockets['transactions'];
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  readonly isReliable: boolean;
  readonly send: (request: Uint8Array) => void;
}

const RETRANSMIT_MS_FIRST = 250;
const RETRANSMIT_MS_MAX = 4_000;

export const transactionId = (): string => randomBytes(STUN_ID_BYTES).toString('hex');

/** Sends the request immediately. Resolves to null if there is no response. */
export function sendStunRequest(
  context: StunTransactionContext,
  method: number,
  attributes: readonly StunAttribute[],
  key: StunKey | null,
): Promise<StunMessage | null> {
  const { clock, transactions, signal, timeoutMs, isReliable, send } = context;
  if (signal.aborted) return Promise.resolve(null);
  const id = transactionId();
  const request = encodeStun(method | CLASS.request, id, attributes, key);
  const untilMs = clock.nowMs() + timeoutMs;
  return new Promise((resolve) => {
    let timer: TimerEntry;
    const giveUp = (): void => finish(null);
    function finish(response: StunMessage | null): void {
      clock.cancel(timer);
      transactions.delete(id);
      signal.removeEventListener('abort', giveUp);
      resolve(response);
    }
    function attempt(waitMs: number): void {
      const nextMs = clock.nowMs() + waitMs;
      timer =
        isReliable || nextMs >= untilMs
          ? clock.at(untilMs, giveUp)
          : clock.at(nextMs, () => attempt(Math.min(RETRANSMIT_MS_MAX, 2 * waitMs)));
      send(request);
    }
    transactions.set(id, (response) => {
      if (response.class === CLASS.error || (response.class === CLASS.success && (key === null || isAuthentic(response, key))))
        finish(response);
    });
    signal.addEventListener('abort', giveUp);
    attempt(RETRANSMIT_MS_FIRST);
  });
}
