// Retransmission schedules for responses that the transaction user resends until they are acknowledged. A 2xx is resent
// until its ACK, with the interval doubling from T1 to T2 (RFC 3261, 13.3.1.4), even over reliable transports because a
// later hop may use UDP. A reliable provisional response is resent until its PRACK, doubling without a cap (RFC 3262,
// 3). Both time out after 64 * T1.

import { patienceMs } from './machine.ts';
import type { SipTimers } from './types.ts';

export interface Repeat {
  nextAtMs: number;
  gapMs: number;
  readonly gapMsMax: number;
  readonly giveUpAtMs: number;
}

export const repeatAnswer = (nowMs: number, timers: SipTimers): Repeat => ({
  nextAtMs: nowMs + timers.t1Ms,
  gapMs: timers.t1Ms,
  gapMsMax: timers.t2Ms,
  giveUpAtMs: nowMs + patienceMs(timers),
});

export const repeatProvisional = (nowMs: number, timers: SipTimers): Repeat => ({
  ...repeatAnswer(nowMs, timers),
  gapMsMax: Number.POSITIVE_INFINITY,
});

/** Call this at `retransmissionWakeAtMs`. */
export function stepRepeat(repeat: Repeat, nowMs: number): 'send' | 'give-up' | 'wait' {
  if (repeat.giveUpAtMs <= nowMs) return 'give-up';
  if (repeat.nextAtMs > nowMs) return 'wait';
  repeat.gapMs = Math.min(repeat.gapMs * 2, repeat.gapMsMax);
  repeat.nextAtMs = nowMs + repeat.gapMs;
  return 'send';
}

export const repeatWakeAtMs = (repeat: Repeat): number => Math.min(repeat.nextAtMs, repeat.giveUpAtMs);
