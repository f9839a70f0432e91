// Handles in-dialog requests (RFC 3261, section 12.2.2): BYE, re-INVITE (hold and resume), UPDATE (RFC 3311), INFO with
// DTMF digits, PRACK and OPTIONS. CSeq order is enforced, and only one request at a time may change the media. ACK is
// handled in answering.ts, and CANCEL in agent.ts.

import { contactsOf as contactsIn, parseMediaType, parseRAck } from '../../protocols/sip/codec/headers.ts';
import { headerOf, type SipHeader, type SipRequest } from '../../protocols/sip/codec/message.ts';
import { sendOk, sessionHeaders } from './answering.ts';
import { capabilityHeaders, type SipBridge, warningHeader } from './bridge.ts';
import { clearTimer, endByCaller, meetPrecondition, type SipBridgeCall } from './call.ts';
import { applyLines, bridgeMediaLines, describeCall, sessionOf } from './call-media.ts';
import { MIN_SE_S, sessionTimerOf, startSessionTimer } from './session-timer.ts';
import type { TargetServerTransaction } from './transactions.ts';

function respond(bridge: SipBridge, transaction: TargetServerTransaction, status: number, headers: readonly SipHeader[] = []): void {
  bridge.transactions.respond(transaction, { status, headers });
}

/** A target refresh (12.2): later requests are sent to the new contact. */
function refreshTarget(call: SipBridgeCall, request: SipRequest): void {
  const contacts = contactsIn(request);
  const uri = typeof contacts === 'object' ? contacts?.[0]?.uri : undefined;
  if (uri !== undefined) call.remoteTarget = uri;
}

/** Renegotiates the media for a re-INVITE, or for an UPDATE with an offer. */
async function changeMedia(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): Promise<void> {
  const { request } = transaction;
  const isInvite = request.method === 'INVITE';
  const timer = sessionTimerOf(request);
  if (timer === 422) return respond(bridge, transaction, 422, [{ name: 'min-se', value: String(MIN_SE_S) }]);
  const session = sessionOf(bridge, request);
  if (session === 400) return respond(bridge, transaction, 400);
  // RFC 3311, 5.2, and RFC 3261, 14.2: reject while another offer is pending.
  if (call.state === 'ringing' || call.isChanging || (!isInvite && call.unacknowledged?.isOffer === true)) {
    return respond(bridge, transaction, 500, [{ name: 'retry-after', value: '1' }]);
  }
  const { webrtc } = call;
  const lines = session === 'none' || webrtc !== null ? null : bridgeMediaLines(call, session);
  const isRefused = webrtc === null ? session !== 'none' && lines === null : !webrtc.applyLaterOffer(request.bodyText);
  if (isRefused) return respond(bridge, transaction, 488);
  refreshTarget(call, request);
  call.isChanging = true;
  const problem = lines === null ? null : await applyLines(bridge, call, lines);
  call.isChanging = false;
  // RFC 3261, 15.1.2: a request that is still pending when the BYE arrives is terminated.
  if (call.state !== 'answered') return respond(bridge, transaction, 487);
  if (problem !== null) return respond(bridge, transaction, 500, [warningHeader(399, problem)]);
  if (isInvite) return sendOk(bridge, call, transaction, timer, session === 'none');
  const headers = sessionHeaders(transaction, timer);
  bridge.transactions.respond(transaction, { status: 200, headers, body: describeCall(call) });
  startSessionTimer(bridge, call, timer);
}

/** An UPDATE without an offer refreshes the session and its target. */
function receiveUpdate(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): void {
  const { request } = transaction;
  if (request.body.length > 0) return void changeMedia(bridge, call, transaction);
  const timer = sessionTimerOf(request);
  if (timer === 422) return respond(bridge, transaction, 422, [{ name: 'min-se', value: String(MIN_SE_S) }]);
  refreshTarget(call, request);
  respond(bridge, transaction, 200, timer?.headers);
  if (call.state === 'answered') startSessionTimer(bridge, call, timer);
}

/** Parses one DTMF digit: `Signal=5` for application/dtmf-relay, or a bare digit for application/dtmf. Returns null for anything else. */
export function digitOf(type: string, body: string): string | null {
  const found = type === 'application/dtmf-relay' ? /^\s*Signal\s*=\s*([0-9A-D*#])\s*$/im.exec(body) : /^\s*([0-9A-D*#])\s*$/i.exec(body);
  return found?.[1]?.toUpperCase() ?? null;
}

function receiveInfo(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): void {
  const { request } = transaction;
  const type = parseMediaType(headerOf(request, 'content-type') ?? '')?.type ?? '';
  if (request.body.length === 0) return respond(bridge, transaction, 200);
  const digit = digitOf(type, Buffer.from(request.body).toString('latin1'));
  respond(bridge, transaction, digit === null ? 400 : 200);
  if (digit === null) return;
  bridge.service.counters.sip.digits.info += 1;
  call.seat.receiveDigit(digit);
}

/** RFC 3262, section 3: a PRACK is accepted only for the 180 that awaits it. */
function receivePrack(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): void {
  const rack = parseRAck(headerOf(transaction.request, 'rack') ?? '');
  const isAwaited = call.awaited.has('prack') && rack?.rseq === 1 && rack.cseq === call.invite.request.cseq && rack.method === 'INVITE';
  respond(bridge, transaction, isAwaited ? 200 : 481);
  if (!isAwaited) return;
  clearTimer(call, 'provisional');
  meetPrecondition(call, 'prack');
}

export function receiveInDialog(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): void {
  const { request, from } = transaction;
  if (request.cseq <= call.remoteCseq) return respond(bridge, transaction, 500);
  call.remoteCseq = request.cseq;
  if (call.state === 'ended') return respond(bridge, transaction, request.method === 'BYE' ? 200 : 481);
  call.flow = from;
  switch (request.method) {
    case 'BYE':
      return receiveBye(bridge, call, transaction);
    case 'INVITE':
      return void changeMedia(bridge, call, transaction);
    case 'UPDATE':
      return receiveUpdate(bridge, call, transaction);
    case 'INFO':
      return receiveInfo(bridge, call, transaction);
    case 'PRACK':
      return receivePrack(bridge, call, transaction);
    default:
      // OPTIONS, or REGISTER, which is not allowed in a dialog.
      return respond(bridge, transaction, request.method === 'OPTIONS' ? 200 : 405, capabilityHeaders);
  }
}

/** RFC 3261, 15.1.2: a pending INVITE gets a 487. */
function receiveBye(bridge: SipBridge, call: SipBridgeCall, transaction: TargetServerTransaction): void {
  respond(bridge, transaction, 200);
  if (call.state === 'ringing') call.invite.onCancel?.();
  else endByCaller(bridge, call);
}
