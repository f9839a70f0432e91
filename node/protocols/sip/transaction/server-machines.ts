// State machines of the server transactions: INVITE (RFC 3261, 17.2.1, updated by RFC 6026, 8.5 to 8.7) and non-INVITE
// (17.2.2). The request has already been passed to the transaction user when a machine is created. The user retransmits
// a 2xx itself (13.3.1.4; retransmission.ts).

import type { SipTimers } from '../types.ts';
import {
  linger,
  type MachineEvent,
  NEVER,
  PASS_TO_USER,
  SEND,
  scheduleRetransmit,
  TIMEOUT,
  TRYING,
  type TransactionMachine,
  terminate,
  transactionTimeoutMs,
} from './machine.ts';

/** How long the transaction user may take before 100 Trying is sent (17.2.1). */
const TRYING_DELAY_MS = 200;

export function startServer(machine: TransactionMachine, nowMs: number): void {
  const isInvite = machine.machine === 'invite-server';
  machine.state = isInvite ? 'proceeding' : 'trying';
  machine.retransmitIntervalMs = 0;
  machine.retransmitAtMs = isInvite ? nowMs + TRYING_DELAY_MS : NEVER;
  machine.endAtMs = NEVER;
}

/** Returns the effects, as bit flags from machine.ts. `hasResponse` means that a response has been sent. */
export function stepInviteServer(
  machine: TransactionMachine,
  event: MachineEvent,
  nowMs: number,
  timers: SipTimers,
  hasResponse: boolean,
): number {
  switch (machine.state) {
    case 'proceeding':
      return inviteProceeding(machine, event, nowMs, timers, hasResponse);
    case 'completed':
      if (event === 'request') return SEND;
      if (event === 'ack') {
        if (machine.isReliable) return terminate(machine);
        linger(machine, 'confirmed', nowMs + timers.t4Ms);
        return 0;
      }
      if (event !== 'timer') return 0;
      if (machine.endAtMs <= nowMs) return terminate(machine) | TIMEOUT;
      if (machine.retransmitAtMs > nowMs) return 0;
      scheduleRetransmit(machine, nowMs, timers.t2Ms);
      return SEND;
    case 'accepted':
      if (event === 'ack') return PASS_TO_USER;
      if (event === 'success') return SEND;
      return event === 'timer' && machine.endAtMs <= nowMs ? terminate(machine) : 0;
    case 'confirmed':
      return event === 'timer' && machine.endAtMs <= nowMs ? terminate(machine) : 0;
    default:
      return 0;
  }
}

function inviteProceeding(
  machine: TransactionMachine,
  event: MachineEvent,
  nowMs: number,
  timers: SipTimers,
  hasResponse: boolean,
): number {
  switch (event) {
    case 'request':
      return hasResponse ? SEND : 0;
    case 'timer':
      if (machine.retransmitAtMs > nowMs) return 0;
      machine.retransmitAtMs = NEVER;
      return TRYING;
    case 'provisional':
      machine.retransmitAtMs = NEVER;
      return SEND;
    case 'success':
      linger(machine, 'accepted', nowMs + transactionTimeoutMs(timers));
      return SEND;
    case 'failure':
      machine.state = 'completed';
      machine.retransmitIntervalMs = timers.t1Ms;
      machine.retransmitAtMs = machine.isReliable ? NEVER : nowMs + timers.t1Ms;
      machine.endAtMs = nowMs + transactionTimeoutMs(timers);
      return SEND;
    default:
      return 0;
  }
}

/** Returns the effects, as bit flags from machine.ts. */
export function stepNonInviteServer(machine: TransactionMachine, event: MachineEvent, nowMs: number, timers: SipTimers): number {
  const { state } = machine;
  if (event === 'timer') return machine.endAtMs <= nowMs ? terminate(machine) : 0;
  if (event === 'request') return state === 'trying' ? 0 : SEND;
  if (state === 'completed' || state === 'terminated') return 0;
  if (event === 'provisional') {
    machine.state = 'proceeding';
    return SEND;
  }
  if (machine.isReliable) return SEND | terminate(machine);
  linger(machine, 'completed', nowMs + transactionTimeoutMs(timers));
  return SEND;
}
