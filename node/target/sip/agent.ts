// Dispatches parsed SIP messages to their handlers. listener.ts owns the sockets and handles unparsable input.

import type { SipMessage, SipRequest } from '../../protocols/sip/codec/message.ts';
import { requestProblem } from '../../protocols/sip/codec/request-check.ts';
import { incrementCount } from '../counters.ts';
import { admitSipRequest } from './admission.ts';
import { CAPABILITIES, capabilityHeaders, type SipBridge } from './bridge.ts';
import { dialogKey } from './call.ts';
import type { BridgeFlow } from './flow.ts';
import { receiveInvite } from './invite.ts';
import { receiveRegister } from './register.ts';
import type { TargetServerTransaction } from './transactions.ts';

const OPTIONS_HEADERS = [...capabilityHeaders, { name: 'accept', value: CAPABILITIES.contentTypes.join(', ') }];

/** The handlers of the requests that need no dialog. */
const OUT_OF_DIALOG = new Map<string, typeof receiveInvite>([
  ['INVITE', receiveInvite],
  ['REGISTER', receiveRegister],
  ['OPTIONS', (bridge, transaction) => bridge.reply(transaction, 200, OPTIONS_HEADERS)],
]);

/** Dispatches an ACK for a rejected INVITE or for a call's 2xx. Other ACKs are only counted, because an ACK never gets a response. */
function dispatchAck(bridge: SipBridge, ack: SipRequest): void {
  const invite = bridge.transactions.inviteOf(ack);
  const call = bridge.calls.get(dialogKey(ack, ack.toTag));
  if (invite !== undefined && invite.status >= 300) invite.stop();
  else if (call !== undefined) call.receiveAck(ack);
  else bridge.service.counters.sip.unknownDialogs += 1;
}

/** RFC 3261, 9.2. */
function receiveCancel(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const invite = bridge.transactions.inviteOf(transaction.request);
  bridge.reply(transaction, invite === undefined ? 481 : 200);
  invite?.onCancel?.();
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
  if (problem !== null) return bridge.reply(transaction, problem.status, problem.headers, problem.reason);
  // A CANCEL carries the tags of the INVITE that it cancels, so its To tag does not identify a dialog.
  if (message.method === 'CANCEL') return receiveCancel(bridge, transaction);
  const call = bridge.calls.get(dialogKey(message, message.toTag));
  if (call !== undefined) return call.receive(transaction);
  const handle = message.toTag === '' ? OUT_OF_DIALOG.get(message.method) : undefined;
  if (handle === undefined) {
    counters.unknownDialogs += 1;
    bridge.reply(transaction, 481);
  } else if (admitSipRequest(bridge, transaction)) handle(bridge, transaction);
}
