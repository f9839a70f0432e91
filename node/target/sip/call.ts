// A call: one dialog (RFC 3261, section 12) from ringing to its end, with its timers and its seat in a meeting. It rings
// until its media is ready, the configured delay has passed and any reliable 180 (RFC 3262) has its PRACK. It then serves
// in-dialog requests in CSeq order, and only one request at a time may change the media (call-media.ts).

import { parseMediaType, parseRAck, responseContacts, tokenList } from '../../protocols/sip/codec/headers.ts';
import { headerOf, type SipHeader, type SipRequest, type SipResponse } from '../../protocols/sip/codec/message.ts';
import { extractSipUri, routedTarget, routeSetOf } from '../../protocols/sip/codec/route.ts';
import { BRANCH_COOKIE } from '../../protocols/sip/codec/via.ts';
import { viaText, writeRequest } from '../../protocols/sip/codec/write.ts';
import { type Caller, Seat } from '../calls/seat.ts';
import { countEnd, countStart, incrementCount, type TargetCounters } from '../counters.ts';
import type { WebrtcCall } from '../webrtc/call.ts';
import { webrtcOf } from '../webrtc/routes.ts';
import { capabilityHeaders, contactHeader, RETRY_SOON, type SipBridge, warningHeader } from './bridge.ts';
import { RtpCallMedia, sessionOf } from './call-media.ts';
import type { BridgeFlow } from './flow.ts';
import type { AcceptedInvite } from './invite.ts';
import { bridgeMediaLines } from './offer-answer.ts';
import { retransmit } from './retransmit.ts';
import { MIN_SE_HEADER, refreshedSecondsOf, refreshHeaders, type SessionTimer, sessionTimerOf } from './session-timer.ts';
import type { TargetServerTransaction } from './transactions.ts';

/** The preconditions for answering: ports, the configured delay, and the PRACK of a reliable 180. */
type AnswerPrecondition = 'ports' | 'delay' | 'prack';
type TimerName = 'answer' | 'ack' | 'provisional' | 'session';

/** Cause and text of the Reason header (RFC 3326) when the server ends a call. */
const END_REASONS = {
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
type SipHangUpReason = keyof typeof END_REASONS;

/** It has both tags, so that a partially forged request finds no call. */
export const dialogKey = ({ callId, fromTag }: SipRequest, localTag: string): string => `${localTag} ${fromTag} ${callId}`;

/** Parses one DTMF digit: `Signal=5` for application/dtmf-relay, or a bare digit for application/dtmf. Returns null for anything else. */
function digitOf(info: SipRequest): string | null {
  const type = parseMediaType(headerOf(info, 'content-type') ?? '')?.type;
  const pattern = type === 'application/dtmf-relay' ? /^\s*Signal\s*=\s*([0-9A-D*#])\s*$/im : /^\s*([0-9A-D*#])\s*$/i;
  return pattern.exec(Buffer.from(info.body).toString('latin1'))?.[1]?.toUpperCase() ?? null;
}

export class SipCall implements Caller {
  readonly stats: TargetCounters['sip'];
  readonly seat: Seat;
  readonly rtp: RtpCallMedia;
  /** Takes the place of `rtp` in a call over WebSocket. */
  #webrtc: WebrtcCall | null = null;
  readonly #bridge: SipBridge;
  readonly #invite: TargetServerTransaction;
  readonly #accepted: AcceptedInvite;
  readonly #localTag: string;
  readonly #awaited = new Set<AnswerPrecondition>(['ports', 'delay']);
  readonly #timers = new Map<TimerName, () => void>();
  #state: 'ringing' | 'answered' | 'ended' = 'ringing';
  #remoteTarget: string;
  /** The flow of the last request in the dialog. */
  #flow: BridgeFlow;
  #localCseq = 0;
  #remoteCseq: number;
  /** Whether a re-INVITE or UPDATE is in progress. */
  #isChanging = false;
  /** The CSeq of the 2xx that awaits its ACK. With `isOffer`, the ACK carries the answer. */
  #unacknowledged: { readonly cseq: number; readonly isOffer: boolean } | null = null;
  /** A hang-up deferred until the ACK, because no BYE may be sent before it (RFC 3261, 15). */
  #endOnAck: SipHangUpReason | null = null;

  constructor(bridge: SipBridge, invite: TargetServerTransaction, accepted: AcceptedInvite) {
    this.stats = bridge.service.counters.sip;
    this.#bridge = bridge;
    this.#invite = invite;
    this.#accepted = accepted;
    this.#localTag = bridge.nextTag();
    this.#remoteTarget = accepted.remoteTarget;
    this.#flow = invite.from;
    this.#remoteCseq = invite.request.cseq;
    this.seat = new Seat(bridge.service, accepted.meeting, invite.request.callId, this);
    const owner = { meetingId: accepted.meeting.id, stats: this.stats, onDigit: (digit: string) => this.seat.receiveDigit(digit) };
    this.rtp = new RtpCallMedia(bridge.media, owner, invite.from.localHost, bridge.tags);
  }

  ring(): void {
    const { calls, service } = this.#bridge;
    const invite = this.#invite;
    calls.set(dialogKey(invite.request, this.#localTag), this);
    countStart(this.stats.calls);
    if (!this.seat.maybeReserve()) return this.#reject(486);
    invite.onCancel = () => {
      this.stats.calls.cancelled += 1;
      this.#reject(487);
    };
    const headers = [contactHeader(invite.from)];
    const isReliable = tokenList(invite.request, 'require').has('100rel');
    if (isReliable) headers.push({ name: 'require', value: '100rel' }, { name: 'rseq', value: '1' });
    const response = this.#respond(invite, 180, headers);
    if (isReliable) {
      const resend = (): void => invite.flow.send(response);
      const stop = retransmit(service.clock, resend, () => this.#reject(504), Number.POSITIVE_INFINITY);
      this.#awaited.add('prack');
      this.#setTimer('provisional', stop);
    }
    this.#startTimer('answer', service.settings.sipAnswerDelayMs, () => this.#meet('delay'));
    void (invite.from.transport === 'WS' ? this.#openPeerConnection() : this.#openPorts());
  }

  join(): void {
    (this.#webrtc ?? this.rtp).join();
  }

  /** Ends a call in any state: with a rejection while it rings, otherwise with a BYE once the ACK allows one, or at once if `isUrgent`. */
  hangUp(why: SipHangUpReason, isUrgent = false): void {
    const { cause, text } = END_REASONS[why];
    const reason: SipHeader = { name: 'reason', value: `SIP;cause=${cause};text="${text}"` };
    if (this.#state === 'ended') return;
    if (this.#state === 'ringing') return this.#reject(480, [reason]);
    if (this.#unacknowledged !== null && !isUrgent) {
      this.#endOnAck ??= why;
      return;
    }
    incrementCount(this.stats.calls.ended, why);
    this.#finish();
    // Keep the dialog until the BYE completes, so that a crossing BYE still gets a response.
    this.#sendInDialog('BYE', [reason], () => this.#forget());
  }

  /** Handles the ACK of a 2xx. An ACK that matches none is ignored. */
  receiveAck(ack: SipRequest): void {
    const unacknowledged = this.#unacknowledged;
    if (unacknowledged?.cseq !== ack.cseq) return;
    this.#clearTimer('ack');
    this.#unacknowledged = null;
    if (this.#endOnAck !== null) return this.hangUp(this.#endOnAck);
    if (!unacknowledged.isOffer) return;
    const answer = sessionOf(this.#bridge, ack);
    if (answer === null || answer === 400 || !this.rtp.applyAnswer(answer)) this.hangUp('no-media');
  }

  /** RFC 3261, 12.2.2. */
  receive(transaction: TargetServerTransaction): void {
    const { method, cseq } = transaction.request;
    if (cseq <= this.#remoteCseq) return void this.#respond(transaction, 500);
    this.#remoteCseq = cseq;
    if (this.#state === 'ended') return void this.#respond(transaction, method === 'BYE' ? 200 : 481);
    this.#flow = transaction.from;
    if (method === 'BYE') this.#receiveBye(transaction);
    else if (method === 'INVITE' || method === 'UPDATE') void this.#changeSession(transaction);
    else if (method === 'INFO') this.#receiveInfo(transaction);
    else if (method === 'PRACK') this.#receivePrack(transaction);
    // The only other method is REGISTER, which is not allowed in a dialog.
    else this.#respond(transaction, method === 'OPTIONS' ? 200 : 405, capabilityHeaders);
  }

  async #openPorts(): Promise<void> {
    const problem = await this.rtp.apply(this.#accepted.lines);
    if (this.#state !== 'ringing') return;
    if (problem === null) this.#meet('ports');
    else this.#reject(503, [RETRY_SOON, warningHeader(399, problem)]);
  }

  async #openPeerConnection(): Promise<void> {
    const server = await webrtcOf(this.#bridge.service);
    if (this.#state !== 'ringing') return;
    this.#webrtc = server?.createCall(this.rtp.owner, () => this.hangUp('media-lost')) ?? null;
    if (this.#webrtc === null) return this.#reject(503, [RETRY_SOON]);
    const problem = await this.#webrtc.open(this.#invite.request.bodyText, this.#flow.host);
    if (this.#state !== 'ringing') return;
    if (problem === null) this.#meet('ports');
    else this.#reject(488, [warningHeader(305, problem)]);
  }

  /** Answers the call when the last precondition is met. */
  #meet(precondition: AnswerPrecondition): void {
    if (this.#state !== 'ringing' || !this.#awaited.delete(precondition) || this.#awaited.size > 0) return;
    this.#state = 'answered';
    this.#sendDescription(this.#invite, this.#accepted.timer, this.#accepted.isOffer);
    this.seat.answered();
  }

  /** Sends a 200 with the session description. To an INVITE, it is retransmitted until the ACK arrives (RFC 3261, 13.3.1.4). */
  #sendDescription(transaction: TargetServerTransaction, timer: SessionTimer | null, isOffer: boolean): void {
    const { request, from, flow } = transaction;
    const contentType = { name: 'content-type', value: 'application/sdp' };
    const headers = [contactHeader(from), ...capabilityHeaders, contentType, ...(timer?.headers ?? [])];
    const response = this.#respond(transaction, 200, headers, (this.#webrtc ?? this.rtp).describe());
    if (request.method === 'INVITE') {
      const onTimeout = (): void => this.hangUp(this.#endOnAck ?? 'no-ack', true);
      const stop = retransmit(this.#bridge.service.clock, () => flow.send(response), onTimeout);
      this.#unacknowledged = { cseq: request.cseq, isOffer };
      this.#setTimer('ack', stop);
    }
    this.#startSessionTimer(timer);
  }

  /** Handles a re-INVITE or an UPDATE (RFC 3311). Both refresh the session and the target of later requests (RFC 3261, 12.2). */
  async #changeSession(transaction: TargetServerTransaction): Promise<void> {
    const { request } = transaction;
    const respond = (status: number, ...headers: SipHeader[]): void => void this.#respond(transaction, status, headers);
    const isInvite = request.method === 'INVITE';
    const target = responseContacts(request)[0]?.uri ?? this.#remoteTarget;
    const timer = sessionTimerOf(request);
    if (timer === 422) return respond(422, MIN_SE_HEADER);
    if (!isInvite && request.body.length === 0) {
      this.#remoteTarget = target;
      respond(200, ...(timer?.headers ?? []));
      if (this.#state === 'answered') this.#startSessionTimer(timer);
      return;
    }
    const offer = sessionOf(this.#bridge, request);
    if (offer === 400) return respond(400);
    // RFC 3311, 5.2, and RFC 3261, 14.2: reject while another offer is pending.
    if (this.#state === 'ringing' || this.#isChanging || (!isInvite && this.#unacknowledged?.isOffer)) return respond(500, RETRY_SOON);
    const webrtc = this.#webrtc;
    const lines = offer === null || webrtc !== null ? null : bridgeMediaLines(offer, this.rtp.plans());
    const isRefused = webrtc === null ? offer !== null && lines === null : !webrtc.applyLaterOffer(request.bodyText);
    if (isRefused) return respond(488);
    this.#remoteTarget = target;
    this.#isChanging = true;
    const problem = lines === null ? null : await this.rtp.apply(lines);
    this.#isChanging = false;
    // RFC 3261, 15.1.2: a request that is still pending when the BYE arrives is terminated.
    if (this.#state !== 'answered') respond(487);
    else if (problem !== null) respond(500, warningHeader(399, problem));
    else this.#sendDescription(transaction, timer, offer === null);
  }

  #receiveInfo(transaction: TargetServerTransaction): void {
    const digit = digitOf(transaction.request);
    this.#respond(transaction, digit === null && transaction.request.body.length > 0 ? 400 : 200);
    if (digit === null) return;
    this.stats.digits.info += 1;
    this.seat.receiveDigit(digit);
  }

  /** RFC 3262, section 3: a PRACK is accepted only for the 180 that awaits it. */
  #receivePrack(transaction: TargetServerTransaction): void {
    const rack = parseRAck(headerOf(transaction.request, 'rack') ?? '');
    const isAwaited = this.#awaited.has('prack') && rack?.rseq === 1 && rack.cseq === this.#invite.request.cseq && rack.method === 'INVITE';
    this.#respond(transaction, isAwaited ? 200 : 481);
    if (!isAwaited) return;
    this.#clearTimer('provisional');
    this.#meet('prack');
  }

  /** RFC 3261, 15.1.2: a pending INVITE gets a 487. */
  #receiveBye(transaction: TargetServerTransaction): void {
    this.#respond(transaction, 200);
    if (this.#state === 'ringing') return this.#invite.onCancel?.();
    incrementCount(this.stats.calls.ended, 'caller');
    this.#finish();
    this.#forget();
  }

  /** Restarts the timer after a 2xx to INVITE or UPDATE. Null disables it. */
  #startSessionTimer(timer: Omit<SessionTimer, 'headers'> | null): void {
    if (timer === null) return this.#clearTimer('session');
    const { seconds, refresher } = timer;
    if (refresher === 'uas') return this.#startTimer('session', seconds * 500, () => this.#refreshSession(seconds));
    // RFC 4028, section 10: the side that is not refreshing ends the session shortly before it expires.
    this.#startTimer('session', (seconds - Math.min(32, seconds / 3)) * 1000, () => this.hangUp('expired'));
  }

  #refreshSession(seconds: number): void {
    this.#sendInDialog('UPDATE', refreshHeaders(seconds), (response) => {
      if (this.#state !== 'answered') return;
      if (response === null || response.status >= 300) this.hangUp('expired');
      else this.#startSessionTimer({ seconds: refreshedSecondsOf(response, seconds), refresher: 'uas' });
    });
  }

  #respond(transaction: TargetServerTransaction, status: number, headers?: readonly SipHeader[], body?: string): Uint8Array {
    return this.#bridge.transactions.respond(transaction, { status, toTag: this.#localTag, headers, body });
  }

  /** Over UDP, the request goes to the next hop's address, and otherwise over the caller's connection. */
  #sendInDialog(method: 'BYE' | 'UPDATE', headers: readonly SipHeader[], onEnd: (response: SipResponse | null) => void): void {
    const { request } = this.#invite;
    const { requestUri, routes, nextHop } = routedTarget(this.#remoteTarget, routeSetOf(request, 'server'));
    const hop = this.#flow.transport === 'UDP' ? extractSipUri(`<${nextHop}>`) : null;
    // Host names are not resolved. Requests to such a caller go to the source address of its requests.
    const flow = (hop && this.#bridge.flows.udpTo(hop.host, hop.port ?? 5060)) ?? this.#flow;
    const cseq = ++this.#localCseq;
    const branch = `${BRANCH_COOKIE}-${this.#localTag}-${cseq}`;
    const bytes = writeRequest({
      method,
      uri: requestUri,
      via: viaText(flow.transport, flow.localHost, flow.localPort, branch),
      from: `${headerOf(request, 'to') ?? ''};tag=${this.#localTag}`,
      to: headerOf(request, 'from') ?? '',
      callId: request.callId,
      cseq,
      headers: [...routes.map((value) => ({ name: 'route', value })), contactHeader(flow), ...headers],
    });
    this.#bridge.transactions.request(branch, bytes, flow, onEnd);
  }

  /** Sets a timer, replacing any with the same name. */
  #setTimer(name: TimerName, cancel: () => void): void {
    this.#clearTimer(name);
    this.#timers.set(name, cancel);
  }

  #startTimer(name: TimerName, delayMs: number, action: () => void): void {
    this.#setTimer(name, this.#bridge.service.clock.after(delayMs, action));
  }

  #clearTimer(name: TimerName): void {
    this.#timers.get(name)?.();
    this.#timers.delete(name);
  }

  /** Rejects the INVITE of a call that is still ringing. */
  #reject(status: number, headers?: readonly SipHeader[]): void {
    this.#respond(this.#invite, status, headers);
    incrementCount(this.stats.calls.rejected, status);
    this.#finish();
    this.#forget();
  }

  /** Releases the call's timers, media and participant. */
  #finish(): void {
    this.#state = 'ended';
    for (const name of this.#timers.keys()) this.#clearTimer(name);
    (this.#webrtc ?? this.rtp).close();
    countEnd(this.stats.calls);
    this.seat.leave();
  }

  #forget(): void {
    this.#bridge.calls.delete(dialogKey(this.#invite.request, this.#localTag));
  }
}
