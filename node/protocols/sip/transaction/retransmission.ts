// Retransmission schedules for responses that the transaction user resends until they are acknowledged. A 2xx is resent
// until its ACK, with the interval doubling from T1 to T2 (RFC 3261, 13.3.1.4), even over reliable transports because a
// later hop may use UDP. A reliable provisional response is resent until its PRACK, doubling without a cap (RFC 3262,
// 3). Both time out after 64 * T1.

import type { SipTimers } from '../types.ts';
import { transactionTimeoutMs } from './machine.ts';

export interface Retransmission {
  nextAtMs: number;
  intervalMs: number;
  readonly intervalMsMax: number;
  readonly giveUpAtMs: number;
}

export const startRetransmission = (nowMs: number, timers: SipTimers, intervalMsMax = timers.t2Ms): Retransmission => ({
  nextAtMs: nowMs + timers.t1Ms,
  intervalMs: timers.t1Ms,
  intervalMsMax,
  giveUpAtMs: nowMs + transactionTimeoutMs(timers),
});

/** Call this at `retransmissionWakeAtMs`. */
export function stepRetransmission(retransmission: Retransmission, nowMs: number): 'send' | 'give-up' | 'wait' {
  if (retransmission.giveUpAtMs <= nowMs) return 'give-up';
  if (retransmission.nextAtMs > nowMs) return 'wait';
  retransmission.intervalMs = Math.min(retransmission.intervalMs * 2, retransmission.intervalMsMax);
  retransmission.nextAtMs = nowMs + retransmission.intervalMs;
  return 'send';
}

export const retransmissionWakeAtMs = (retransmission: Retransmission): number =>
  Math.min(retransmission.nextAtMs, retransmission.giveUpAtMs);
