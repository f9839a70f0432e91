// Common parts of the four transaction state machines of RFC 3261, 17 (updated by RFC 6026). A machine is a small
// record that is updated in place and returns its effects as bit flags, so a message costs no allocation. It does no
// I/O. Its driver (client-transactions.ts, server-transactions.ts) performs the effects, and steps it with 'timer' at
// `wakeAtMs`.

import type { SipTimers } from '../types.ts';

export type MachineName = 'invite-client' | 'other-client' | 'invite-server' | 'other-server';

export type MachineState =
  | 'calling'
  | 'trying'
  | 'proceeding'
  | 'completed'
  | 'confirmed'
  /** RFC 6026: a 2xx was received or sent, and its retransmissions still match. */
  | 'accepted'
  | 'terminated';

/** Input of a machine. 'provisional', 'success' and 'failure' are responses that a client receives or a server's user sends. */
export type MachineEvent = 'timer' | 'provisional' | 'success' | 'failure' | 'request' | 'ack' | 'transport-error';

/** Send (or resend) the request for a client, or the last response for a server. */
export const SEND = 1;
/** Send the ACK for a failure response. */
export const ACK = 2;
/** Pass the message to the transaction user. */
export const PASS_TO_USER = 4;
/** Timer B, F or H fired. Report the timeout to the transaction user. */
export const TIMEOUT = 8;
export const TRANSPORT = 16;
/** Remove the transaction. */
export const TERMINATED = 32;
/** Send 100 Trying, because the transaction user took longer than 200 ms (17.2.1). */
export const TRYING = 64;

export interface TransactionMachine {
  readonly machine: MachineName;
  state: MachineState;
  readonly isReliable: boolean;
  /** Timers A, E and G, and a server's 100 Trying. Infinity when off. */
  retransmitAtMs: number;
  retransmitIntervalMs: number;
  /** Timers B, D, F, H, I, J, K, L and M. Infinity when off. */
  endAtMs: number;
}

export const NEVER = Number.POSITIVE_INFINITY;

/** RFC 3261, 17.1.1.1: 500 ms, 4 s and 5 s. */
export const defaultTimers: SipTimers = { t1Ms: 500, t2Ms: 4000, t4Ms: 5000 };

/** 64 * T1: timers B, F, H, J, L and M, and the timeouts of RFC 3262 and of section 9.1. */
export const transactionTimeoutMs = (timers: SipTimers): number => timers.timeoutMs ?? 64 * timers.t1Ms;

/** Timer D: 32 s over UDP. It is shorter only if T1 is below its default, as in tests. */
export const timerDMs = (timers: SipTimers): number => Math.min(32_000, 64 * timers.t1Ms);

export const wakeAtMs = (machine: TransactionMachine): number => Math.min(machine.retransmitAtMs, machine.endAtMs);

export function terminate(machine: TransactionMachine): typeof TERMINATED {
  machine.state = 'terminated';
  machine.retransmitAtMs = NEVER;
  machine.endAtMs = NEVER;
  return TERMINATED;
}

/** Enters a state that only waits for its timer to expire. */
export function linger(machine: TransactionMachine, state: MachineState, endAtMs: number): void {
  machine.state = state;
  machine.retransmitAtMs = NEVER;
  machine.endAtMs = endAtMs;
}

/** Doubles the retransmission interval, up to `intervalMsMax`, and schedules the next retransmission. */
export function scheduleRetransmit(machine: TransactionMachine, nowMs: number, intervalMsMax: number): void {
  machine.retransmitIntervalMs = Math.min(machine.retransmitIntervalMs * 2, intervalMsMax);
  machine.retransmitAtMs = nowMs + machine.retransmitIntervalMs;
}
