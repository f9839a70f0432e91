// A call: one dialog (RFC 3261, section 12) from ringing to its end, with its timers and its seat in a meeting. This
// file finds calls, sends in-dialog requests and ends calls. See invite.ts for setup, in-dialog.ts for requests and
// call-media.ts for media.

import type { MediaDescription } from '../../protocols/media/sdp/sdp.ts';
import type { SipHeader, SipRequest, SipResponse } from '../../protocols/sip/codec/message.ts';
import { headerOf } from '../../protocols/sip/codec/message.ts';
import { extractSipUri, routedTarget, routeSetOf } from '../../protocols/sip/codec/route.ts';
import { BRANCH_COOKIE } from '../../protocols/sip/codec/via.ts';
import { viaText, writeRequest } from '../../protocols/sip/codec/write.ts';
import type { TargetMediaStream } from '../calls/media-stream.ts';
import { Seat } from '../calls/seat.ts';
import { countEnd, countStart, incrementCount } from '../counters.ts';
import type { TargetMeeting } from '../meetings.ts';
import type { WebrtcCall } from '../webrtc/call.ts';
import { contactOf, nextTag, type SipBridge } from './bridge.ts';
import type { BridgeFlow } from './flow.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** The preconditions for answering: ports, the configured delay, and the PRACK of a reliable 180. */
export type AnswerPrecondition = 'ports' | 'delay' | 'prack';
export type TimerName = 'answer' | 'ack' | 'provisional' | 'session';

/** Cause and text of the Reason header (RFC 3326) when the server ends a call. */
export const END_REASONS = {
  meeting: { cause: 410, text: 'the meeting was ended' },
  participant: { cause: 403, text: 'the participant was removed' },
  dropped: { cause: 500, text: 'dropped by sipDropAfterMs' },
  'wrong-pin': { cause: 403, text: 'wrong PIN' },
  'no-pin': { cause: 408, text: 'no PIN in time' },
  full: { cause: 486, text: 'the meeting is full' },
  'no-ack': { cause: 408, text: 'no ACK in time' },
  'no-media': { cause: 488, text: 'no media agreed on' },
  'media-lost': { cause: 408, text: 'the peer connection has ended' },
  expired: { cause: 408, text: 'the session was not refreshed' },
  stopped: { cause: 503, text: 'the server is stopping' },
} as const;
export type SipHangUpReason = keyof typeof END_REASONS;

export interface CallLine {
  /** As in the last local description. */
  media: MediaDescription;
  stream: TargetMediaStream | null;
}

export interface SipBridgeCall {
  readonly key: string;
  readonly invite: TargetServerTransaction;
  readonly localTag: string;
  readonly meetingId: string;
  readonly routeSet: readonly string[];
  state: 'ringing' | 'answered' | 'ended';
  readonly seat: Seat;
  remoteTarget: string;
  /** The flow of the last request in the dialog. */
  flow: BridgeFlow;
  localCseq: number;
  remoteCseq: number;
  readonly awaited: Set<AnswerPrecondition>;
  /** Answers the call. Called when the last precondition is met. */
  onReady: () => void;
  lines: CallLine[];
  /** Takes the place of `lines` in a call over WebSocket. */
  webrtc: WebrtcCall | null;
  /** The last local description, with its version stored separately. */
  sdp: { readonly sessionId: number; text: string; version: number };
  /** Whether a re-INVITE or UPDATE is in progress. */
  isChanging: boolean;
  /** The CSeq of the 2xx that awaits its ACK. With `isOffer`, the ACK carries the answer. */
  unacknowledged: { readonly cseq: number; readonly isOffer: boolean } | null;
  /** A hang-up deferred until the ACK, because no BYE may be sent before it (RFC 3261, 15). */
  endOnAck: SipHangUpReason | null;
  readonly timers: Map<TimerName, () => void>;
}

export const callKey = (callId: string, localTag: string): string => `${localTag} ${callId}`;

export function createCall(
  bridge: SipBridge,
  invite: TargetServerTransaction,
  meeting: TargetMeeting,
  remoteTarget: string,
): SipBridgeCall {
  const { request, from } = invite;
  const localTag = nextTag(bridge);
  const call: SipBridgeCall = {
    key: callKey(request.callId, localTag),
    invite,
    localTag,
    meetingId: meeting.id,
    routeSet: routeSetOf(request, 'server'),
    state: 'ringing',
    seat: new Seat(bridge.service, meeting, request.callId, {
      stats: bridge.service.counters.sip,
      join() {
        call.webrtc?.join();
        for (const { stream } of call.lines) if (stream !== null) bridge.media.join(stream);
      },
      hangUp: (why) => hangUp(bridge, call, why),
    }),
    remoteTarget,
    flow: from,
    localCseq: 0,
    remoteCseq: request.cseq,
    awaited: new Set(),
    onReady: () => {},
    lines: [],
    webrtc: null,
    sdp: { sessionId: bridge.tags, text: '', version: 0 },
    isChanging: false,
    unacknowledged: null,
    endOnAck: null,
    timers: new Map(),
  };
  bridge.calls.set(call.key, call);
  countStart(bridge.service.counters.sip.calls);
  return call;
}

/** Returns the call whose Call-ID and both tags match, so that a partially forged request finds none. */
export function callOf(bridge: SipBridge, request: SipRequest): SipBridgeCall | undefined {
  const call = bridge.calls.get(callKey(request.callId, request.toTag));
  return call?.invite.request.fromTag === request.fromTag ? call : undefined;
}

/** Sets a timer, replacing any with the same name. */
export function setTimer(call: SipBridgeCall, name: TimerName, cancel: () => void): void {
  clearTimer(call, name);
  call.timers.set(name, cancel);
}

/** Sets a timer that runs `action` once. */
export function startTimer(bridge: SipBridge, call: SipBridgeCall, name: TimerName, delayMs: number, action: () => void): void {
  setTimer(call, name, bridge.service.clock.after(delayMs, action));
}

export function clearTimer(call: SipBridgeCall, name: TimerName): void {
  call.timers.get(name)?.();
  call.timers.delete(name);
}

/** Marks a precondition as met. */
export function meetPrecondition(call: SipBridgeCall, precondition: AnswerPrecondition): void {
  if (call.state === 'ringing' && call.awaited.delete(precondition) && call.awaited.size === 0) call.onReady();
}

/** Returns the flow for in-dialog requests: the next hop's address for UDP, or else the caller's connection. */
function flowTo(bridge: SipBridge, call: SipBridgeCall, nextHop: string): BridgeFlow {
  if (call.flow.transport !== 'UDP') return call.flow;
  const uri = extractSipUri(`<${nextHop}>`);
  // Host names are not resolved. Requests to such a caller go to the source address of its requests.
  return (uri === null ? null : bridge.flows.udpTo(uri.host, uri.port ?? 5060)) ?? call.flow;
}

export function sendInDialog(
  bridge: SipBridge,
  call: SipBridgeCall,
  method: 'BYE' | 'UPDATE',
  headers: readonly SipHeader[],
  onEnd: (response: SipResponse | null) => void,
): void {
  call.localCseq += 1;
  const { request } = call.invite;
  const { requestUri, routes, nextHop } = routedTarget(call.remoteTarget, call.routeSet);
  const flow = flowTo(bridge, call, nextHop);
  const branch = `${BRANCH_COOKIE}-${call.localTag}-${call.localCseq}`;
  const bytes = writeRequest({
    method,
    uri: requestUri,
    via: viaText(flow.transport, flow.localHost, flow.localPort, branch),
    from: `${headerOf(request, 'to') ?? ''};tag=${call.localTag}`,
    to: headerOf(request, 'from') ?? '',
    callId: request.callId,
    cseq: call.localCseq,
    headers: [...routes.map((value) => ({ name: 'route', value })), { name: 'contact', value: contactOf(flow) }, ...headers],
  });
  bridge.transactions.request(branch, bytes, flow, onEnd);
}

/** Releases the call's timers, media and participant. */
function finish(bridge: SipBridge, call: SipBridgeCall): void {
  const { service, media } = bridge;
  call.state = 'ended';
  for (const name of [...call.timers.keys()]) clearTimer(call, name);
  for (const { stream } of call.lines) if (stream !== null) media.close(stream);
  call.lines = [];
  call.webrtc?.close();
  countEnd(service.counters.sip.calls);
  call.seat.leave();
}

/** Rejects the INVITE of a call that is still ringing. */
export function rejectCall(bridge: SipBridge, call: SipBridgeCall, status: number, headers: readonly SipHeader[] = []): void {
  const { transactions, service } = bridge;
  transactions.respond(call.invite, { status, toTag: call.localTag, headers });
  incrementCount(service.counters.sip.calls.rejected, status);
  finish(bridge, call);
  bridge.calls.delete(call.key);
}

/** Ends the call after the caller's BYE. */
export function endByCaller(bridge: SipBridge, call: SipBridgeCall): void {
  incrementCount(bridge.service.counters.sip.calls.ended, 'caller');
  finish(bridge, call);
  bridge.calls.delete(call.key);
}

/**
 * Ends a call in any state: with a rejection while it rings, otherwise with a BYE once the ACK allows one, or
 * immediately if `isUrgent`.
 */
export function hangUp(bridge: SipBridge, call: SipBridgeCall, why: SipHangUpReason, isUrgent = false): void {
  const { cause, text } = END_REASONS[why];
  const reason: SipHeader = { name: 'reason', value: `SIP;cause=${cause};text="${text}"` };
  if (call.state === 'ended') return;
  if (call.state === 'ringing') return rejectCall(bridge, call, 480, [reason]);
  if (call.unacknowledged !== null && !isUrgent) {
    call.endOnAck ??= why;
    return;
  }
  incrementCount(bridge.service.counters.sip.calls.ended, why);
  finish(bridge, call);
  // Keep the dialog until the BYE completes, so that a crossing BYE still gets a response.
  sendInDialog(bridge, call, 'BYE', [reason], () => bridge.calls.delete(call.key));
}
