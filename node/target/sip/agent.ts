// Dispatches parsed SIP messages to their handlers. listener.ts owns the sockets and handles unparsable input.

import type { SipMessage, SipRequest } from '../../protocols/sip/codec/message.ts';
import { requestProblem } from '../../protocols/sip/codec/request-check.ts';
import { incrementCount } from '../counters.ts';
import { admitSipRequest } from './admission.ts';
import { receiveAck } from './answering.ts';
import { CAPABILITIES, capabilityHeaders, reply, type SipBridge } from './bridge.ts';
import { callOf } from './call.ts';
import type { BridgeFlow } from './flow.ts';
import { receiveInDialog } from './in-dialog.ts';
import { receiveInvite } from './invite.ts';
import { receiveRegister } from './register.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** Dispatches an ACK for a rejected INVITE or for a call's 2xx. Other ACKs are only counted, because an ACK never gets a response. */
function dispatchAck(bridge: SipBridge, ack: SipRequest): void {
  const invite = bridge.transactions.inviteOf(ack);
  const call = callOf(bridge, ack);
  if (invite !== undefined && invite.status >= 300) invite.stop();
  else if (call !== undefined) receiveAck(bridge, call, ack);
  else bridge.service.counters.sip.unknownDialogs += 1;
}

/** RFC 3261, 9.2. */
function receiveCancel(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const invite = bridge.transactions.inviteOf(transaction.request);
  reply(bridge, transaction, invite === undefined ? 481 : 200);
  const cancel = invite?.onCancel;
  if (invite === undefined || !cancel) return;
  invite.onCancel = null;
  cancel();
}

function dispatchOutOfDialog(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const { method } = transaction.request;
  switch (method) {
    case 'CANCEL':
      return receiveCancel(bridge, transaction);
    case 'INVITE':
      return admitSipRequest(bridge, transaction) ? receiveInvite(bridge, transaction) : undefined;
    case 'REGISTER':
      return admitSipRequest(bridge, transaction) ? receiveRegister(bridge, transaction) : undefined;
    case 'OPTIONS': {
      const headers = [...capabilityHeaders, { name: 'accept', value: CAPABILITIES.contentTypes.join(', ') }];
      return admitSipRequest(bridge, transaction) ? reply(bridge, transaction, 200, headers) : undefined;
    }
    default:
      bridge.service.counters.sip.unknownDialogs += 1;
      return reply(bridge, transaction, 481);
  }
}

export function receiveMessage(bridge: SipBridge, message: SipMessage, from: BridgeFlow): void {
  const counters = bridge.service.counters.sip;
  if (message.kind === 'response') {
    if (!bridge.transactions.receiveResponse(message)) counters.strayResponses += 1;
    return;
  }
  if (message.method === 'ACK') {
    incrementCount(counters.requests, 'ACK');
    return dispatchAck(bridge, message);
  }
  const transaction = bridge.transactions.accept(message, from);
  if (transaction === null) return;
  incrementCount(counters.requests, CAPABILITIES.methods.includes(message.method) ? message.method : 'other');
  const problem = requestProblem(message, CAPABILITIES);
  if (problem !== null) return reply(bridge, transaction, problem.status, problem.headers, problem.reason);
  // A CANCEL carries the tags of the INVITE that it cancels, so its To tag does not identify a dialog.
  const call = message.method === 'CANCEL' ? undefined : callOf(bridge, message);
  if (call !== undefined) return receiveInDialog(bridge, call, transaction);
  if (message.toTag === '' || message.method === 'CANCEL') return dispatchOutOfDialog(bridge, transaction);
  counters.unknownDialogs += 1;
  reply(bridge, transaction, 481);
}
