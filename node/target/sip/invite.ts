// Handles a new INVITE: resolves the callee, checks whether the call can be accepted, and rings until the media ports
// are open, the configured delay has passed and any reliable 180 (RFC 3262) has its PRACK. A call to a registered user
// is redirected with 302 rather than forwarded. Faults and credentials are handled earlier (admission.ts), and the 200
// response later (answering.ts).

import { contactsOf as contactsIn, tokenList } from '../../protocols/sip/codec/headers.ts';
import type { SipHeader } from '../../protocols/sip/codec/message.ts';
import { dialedMeeting } from '../calls/seat.ts';
import type { TargetMeeting } from '../meetings.ts';
import { webrtcOf } from '../webrtc/routes.ts';
import { answerCall } from './answering.ts';
import { contactOf, reply, type SipBridge, warningHeader } from './bridge.ts';
import { createCall, hangUp, meetPrecondition, rejectCall, type SipBridgeCall, setTimer, startTimer } from './call.ts';
import { applyLines, bridgeMediaLines, sessionOf } from './call-media.ts';
import type { BridgeMediaLine } from './offer-answer.ts';
import { contactHeaders, userOf } from './register.ts';
import { registeredContactsOf } from './registrar.ts';
import { retransmit } from './retransmit.ts';
import { MIN_SE_S, type SessionTimer, sessionTimerOf } from './session-timer.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** An INVITE that has been accepted and may ring. */
interface AcceptedInvite {
  readonly meeting: TargetMeeting;
  readonly remoteTarget: string;
  readonly lines: readonly BridgeMediaLine[];
  readonly isOffer: boolean;
  readonly timer: SessionTimer | null;
}

interface InviteRejection {
  readonly status: number;
  readonly headers?: readonly SipHeader[];
}

/** RFC 3261, 13.3.1. The checks of section 8.2 for all requests have already been made. */
function evaluateInvite(bridge: SipBridge, { request, from }: TargetServerTransaction): AcceptedInvite | InviteRejection {
  const { service, registrar, calls } = bridge;
  const contacts = contactsIn(request);
  const remoteTarget = typeof contacts === 'object' ? contacts?.[0]?.uri : undefined;
  if (remoteTarget === undefined) return { status: 400 };
  const user = userOf(request.uri) ?? '';
  const meeting = dialedMeeting(service, user);
  if (meeting === undefined) {
    const registeredContacts = registeredContactsOf(registrar, user, service.clock.nowMs());
    return registeredContacts.length > 0 ? { status: 302, headers: contactHeaders(registeredContacts) } : { status: 404 };
  }
  const timer = sessionTimerOf(request);
  if (timer === 422) return { status: 422, headers: [{ name: 'min-se', value: String(MIN_SE_S) }] };
  const session = sessionOf(bridge, request);
  if (session === 400) return { status: 400 };
  const offer = session === 'none' ? null : session;
  const lines = from.transport === 'WS' ? [] : bridgeMediaLines(null, offer);
  if (lines === null) return { status: 488, headers: [warningHeader(305, 'no media line that this bridge speaks')] };
  if (calls.size >= service.options.sipCallsMax) return { status: 503, headers: [{ name: 'retry-after', value: '1' }] };
  const isFull = meeting.participants.size >= service.options.participantsMax;
  return isFull ? { status: 486 } : { meeting, remoteTarget, lines, isOffer: offer === null, timer };
}

function sendRinging(bridge: SipBridge, call: SipBridgeCall, isReliable: boolean): void {
  const { invite, localTag } = call;
  const contact: SipHeader = { name: 'contact', value: contactOf(invite.from) };
  if (!isReliable) {
    bridge.transactions.respond(invite, { status: 180, toTag: localTag, headers: [contact] });
    return;
  }
  const headers = [contact, { name: 'require', value: '100rel' }, { name: 'rseq', value: '1' }];
  const response = bridge.transactions.respond(invite, { status: 180, toTag: localTag, headers });
  const stop = retransmit({
    clock: bridge.service.clock,
    intervalMsMax: Number.POSITIVE_INFINITY,
    resend: () => invite.flow.send(response),
    onTimeout: () => rejectCall(bridge, call, 504),
  });
  setTimer(call, 'provisional', stop);
}

async function openPorts(bridge: SipBridge, call: SipBridgeCall, lines: readonly BridgeMediaLine[]): Promise<void> {
  const problem = await applyLines(bridge, call, lines);
  if (call.state !== 'ringing') return;
  if (problem === null) meetPrecondition(call, 'ports');
  else rejectCall(bridge, call, 503, [{ name: 'retry-after', value: '1' }, warningHeader(399, problem)]);
}

async function openPeerConnection(bridge: SipBridge, call: SipBridgeCall): Promise<void> {
  const { service } = bridge;
  const server = await webrtcOf(service);
  if (call.state !== 'ringing') return;
  call.webrtc =
    server?.createCall({
      meetingId: call.meetingId,
      onDigit(digit) {
        service.counters.sip.digits.event += 1;
        call.seat.receiveDigit(digit);
      },
      onClosed: () => hangUp(bridge, call, 'media-lost'),
    }) ?? null;
  if (call.webrtc === null) return rejectCall(bridge, call, 503, [{ name: 'retry-after', value: '1' }]);
  const problem = await call.webrtc.open(call.invite.request.bodyText, call.flow.host);
  if (call.state !== 'ringing') return;
  if (problem === null) meetPrecondition(call, 'ports');
  else rejectCall(bridge, call, 488, [warningHeader(305, problem)]);
}

function ring(bridge: SipBridge, call: SipBridgeCall, accepted: AcceptedInvite): void {
  const { service } = bridge;
  const isReliable = tokenList(call.invite.request, 'require').has('100rel');
  call.awaited.add('ports').add('delay');
  if (isReliable) call.awaited.add('prack');
  call.onReady = () => answerCall(bridge, call, accepted.timer, accepted.isOffer);
  call.invite.onCancel = () => {
    service.counters.sip.calls.cancelled += 1;
    rejectCall(bridge, call, 487);
  };
  sendRinging(bridge, call, isReliable);
  startTimer(bridge, call, 'answer', service.settings.sipAnswerDelayMs, () => meetPrecondition(call, 'delay'));
  if (call.flow.transport === 'WS') void openPeerConnection(bridge, call);
  else void openPorts(bridge, call, accepted.lines);
}

export function receiveInvite(bridge: SipBridge, transaction: TargetServerTransaction): void {
  const verdict = evaluateInvite(bridge, transaction);
  if ('status' in verdict) return reply(bridge, transaction, verdict.status, verdict.headers);
  const call = createCall(bridge, transaction, verdict.meeting, verdict.remoteTarget);
  if (!call.seat.maybeReserve()) return rejectCall(bridge, call, 486);
  ring(bridge, call, verdict);
}
