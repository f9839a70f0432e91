// The transaction state machines of RFC 3261, 17 (updated by RFC 6026, 8.4 to 8.7). A machine is a small record that is
// updated in place and returns its effects as bit flags, so a message costs no allocation. It does no I/O. Its driver
// (client-transactions.ts, server-transactions.ts) performs the effects, and steps it with 'timer' at `wakeAtMs`.

import type { SipTimers } from '../types.ts';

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

/** Send (or resend) the request for a client, or the last response, if there is one, for a server. */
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
  readonly isInvite: boolean;
  state: MachineState;
  readonly isReliable: boolean;
  /** Timers A, E and G, and a server's 100 Trying. Infinity when off. */
  retransmitAtMs: number;
  retransmitIntervalMs: number;
  /** Timers B, D, F, H, I, J, K, L and M. Infinity when off. */
  endAtMs: number;
}

export const NEVER = Number.POSITIVE_INFINITY;

/** How long the transaction user may take before 100 Trying is sent (17.2.1). */
const TRYING_DELAY_MS = 200;

/** RFC 3261, 17.1.1.1: 500 ms, 4 s and 5 s. */
export const defaultTimers: SipTimers = { t1Ms: 500, t2Ms: 4000, t4Ms: 5000 };

/** 64 * T1: timers B, F, H, J, L and M, and the timeouts of RFC 3262 and of section 9.1. */
export const transactionTimeoutMs = (timers: SipTimers): number => timers.timeoutMs ?? 64 * timers.t1Ms;

/** Timer D: 32 s over UDP. It is shorter only if T1 is below its default, as in tests. */
const timerDMs = (timers: SipTimers): number => Math.min(32_000, 64 * timers.t1Ms);

export const wakeAtMs = (machine: TransactionMachine): number => Math.min(machine.retransmitAtMs, machine.endAtMs);

export function terminate(machine: TransactionMachine): typeof TERMINATED {
  machine.state = 'terminated';
  machine.retransmitAtMs = NEVER;
  machine.endAtMs = NEVER;
  return TERMINATED;
}

/** Enters a state that only waits for its timer to expire. */
function linger(machine: TransactionMachine, state: MachineState, endAtMs: number): void {
  machine.state = state;
  machine.retransmitAtMs = NEVER;
  machine.endAtMs = endAtMs;
}

/** Doubles the retransmission interval, up to `intervalMsMax`, and schedules the next retransmission. */
function scheduleRetransmit(machine: TransactionMachine, nowMs: number, intervalMsMax: number): void {
  machine.retransmitIntervalMs = Math.min(machine.retransmitIntervalMs * 2, intervalMsMax);
  machine.retransmitAtMs = nowMs + machine.retransmitIntervalMs;
}

/** Enters a state that retransmits the message just sent (timer A, E or G, if unreliable) until it times out (B, F or H). */
function awaitReply(machine: TransactionMachine, state: MachineState, nowMs: number, timers: SipTimers): void {
  machine.state = state;
  machine.retransmitIntervalMs = timers.t1Ms;
  machine.retransmitAtMs = machine.isReliable ? NEVER : nowMs + timers.t1Ms;
  machine.endAtMs = nowMs + transactionTimeoutMs(timers);
}

const lacksFinalResponse = (state: MachineState): boolean => state === 'calling' || state === 'trying' || state === 'proceeding';

/** Starts the timers for a request sent now. */
export const startClient = (machine: TransactionMachine, nowMs: number, timers: SipTimers): void =>
  awaitReply(machine, machine.isInvite ? 'calling' : 'trying', nowMs, timers);

/** Steps a client transaction (17.1.1 and 17.1.2), and returns the effects. */
export function stepClient(machine: TransactionMachine, event: MachineEvent, nowMs: number, timers: SipTimers): number {
  const { state, isInvite } = machine;
  const isWaiting = lacksFinalResponse(state);
  if (event === 'timer') {
    if (machine.endAtMs <= nowMs) return isWaiting ? terminate(machine) | TIMEOUT : terminate(machine);
    if (machine.retransmitAtMs > nowMs) return 0;
    // Timer E continues in 'proceeding', at T2 (17.1.2.2).
    if (state === 'proceeding') machine.retransmitIntervalMs = timers.t2Ms;
    scheduleRetransmit(machine, nowMs, isInvite ? NEVER : timers.t2Ms);
    return SEND;
  }
  if (!isWaiting) {
    // Only an INVITE acts on a repeated final response. A provisional response that arrives after the final one is ignored.
    if (state === 'accepted' && event === 'success') return PASS_TO_USER;
    return isInvite && state === 'completed' && event === 'failure' ? ACK : 0;
  }
  if (event === 'transport-error') return terminate(machine) | TRANSPORT;
  if (event === 'provisional') {
    // Timers A and B stop. The transaction user decides how long the call may ring.
    if (isInvite) linger(machine, 'proceeding', NEVER);
    else machine.state = 'proceeding';
    return PASS_TO_USER;
  }
  if (isInvite && event === 'success') {
    linger(machine, 'accepted', nowMs + transactionTimeoutMs(timers));
    return PASS_TO_USER;
  }
  const effects = isInvite ? ACK | PASS_TO_USER : PASS_TO_USER;
  if (machine.isReliable) return effects | terminate(machine);
  linger(machine, 'completed', nowMs + (isInvite ? timerDMs(timers) : timers.t4Ms));
  return effects;
}

/** The request has already been passed to the transaction user. */
export function startServer(machine: TransactionMachine, nowMs: number): void {
  machine.state = machine.isInvite ? 'proceeding' : 'trying';
  machine.retransmitAtMs = machine.isInvite ? nowMs + TRYING_DELAY_MS : NEVER;
}

/** Steps a server transaction (17.2.1 and 17.2.2), and returns the effects. The user retransmits a 2xx itself (retransmission.ts). */
export function stepServer(machine: TransactionMachine, event: MachineEvent, nowMs: number, timers: SipTimers): number {
  const { state, isInvite } = machine;
  if (event === 'timer') {
    if (machine.endAtMs <= nowMs) return isInvite && state === 'completed' ? terminate(machine) | TIMEOUT : terminate(machine);
    if (machine.retransmitAtMs > nowMs) return 0;
    if (state === 'proceeding') {
      machine.retransmitAtMs = NEVER;
      return TRYING;
    }
    scheduleRetransmit(machine, nowMs, timers.t2Ms);
    return SEND;
  }
  if (event === 'request') return state === 'proceeding' || state === 'completed' ? SEND : 0;
  if (event === 'ack') {
    if (state !== 'completed') return state === 'accepted' ? PASS_TO_USER : 0;
    if (machine.isReliable) return terminate(machine);
    linger(machine, 'confirmed', nowMs + timers.t4Ms);
    return 0;
  }
  // The other events are the user's responses, of which the driver passes on none after the final one.
  if (event === 'provisional') linger(machine, 'proceeding', NEVER);
  else if (isInvite && event === 'failure') awaitReply(machine, 'completed', nowMs, timers);
  else if (!isInvite && machine.isReliable) return SEND | terminate(machine);
  else linger(machine, isInvite ? 'accepted' : 'completed', nowMs + transactionTimeoutMs(timers));
  return SEND;
}
