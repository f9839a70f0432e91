// Answers initial INVITEs and re-INVITEs with 200, retransmitted until the ACK arrives (RFC 3261, 13.3.1.4). The first
// answer also starts the call's timers and either PIN entry or the meeting.

import type { SipHeader, SipRequest } from '../../protocols/sip/codec/message.ts';
import { capabilityHeaders, contactOf, type SipBridge } from './bridge.ts';
import { clearTimer, hangUp, type SipBridgeCall, setTimer } from './call.ts';
import { applyCallerAnswer, describeCall, sessionOf } from './call-media.ts';
import { retransmit, T2_MS } from './retransmit.ts';
import { type SessionTimer, startSessionTimer } from './session-timer.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** Returns the headers of a 200 with a session description. */
export const sessionHeaders = (transaction: TargetServerTransaction, timer: SessionTimer | null): SipHeader[] => [
  { name: 'contact', value: contactOf(transaction.from) },
  ...capabilityHeaders,
  { name: 'content-type', value: 'application/sdp' },
  ...(timer?.headers ?? []),
];

/** Sends a 200 to an INVITE. With `isOffer`, the description is an offer and the ACK carries the answer. */
export function sendOk(
  bridge: SipBridge,
  call: SipBridgeCall,
  transaction: TargetServerTransaction,
  timer: SessionTimer | null,
  isOffer: boolean,
): void {
  const { flow, request } = transaction;
  const body = describeCall(call);
  const headers = sessionHeaders(transaction, timer);
  const response = bridge.transactions.respond(transaction, { status: 200, toTag: call.localTag, headers, body });
  call.unacknowledged = { cseq: request.cseq, isOffer };
  const stop = retransmit({
    clock: bridge.service.clock,
    intervalMsMax: T2_MS,
    resend: () => flow.send(response),
    onTimeout: () => {
      call.unacknowledged = null;
      hangUp(bridge, call, call.endOnAck ?? 'no-ack');
    },
  });
  setTimer(call, 'ack', stop);
  startSessionTimer(bridge, call, timer);
}

/** Sends the first 200, which establishes the call. */
export function answerCall(bridge: SipBridge, call: SipBridgeCall, timer: SessionTimer | null, isOffer: boolean): void {
  clearTimer(call, 'provisional');
  call.state = 'answered';
  call.invite.onCancel = null;
  sendOk(bridge, call, call.invite, timer, isOffer);
  call.seat.answered();
}

/** Handles the ACK of a 2xx. An ACK that matches none is ignored. */
export function receiveAck(bridge: SipBridge, call: SipBridgeCall, ack: SipRequest): void {
  const { unacknowledged } = call;
  if (unacknowledged === null || unacknowledged.cseq !== ack.cseq) return;
  clearTimer(call, 'ack');
  call.unacknowledged = null;
  if (call.endOnAck !== null) return hangUp(bridge, call, call.endOnAck);
  if (!unacknowledged.isOffer) return;
  const answer = sessionOf(bridge, ack);
  if (typeof answer !== 'object' || !applyCallerAnswer(bridge, call, answer)) hangUp(bridge, call, 'no-media');
}
