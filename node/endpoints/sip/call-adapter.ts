// Adapts a SIP call to the protocol-independent `Call` interface. Stack events become listener calls, hold is a
// re-INVITE, a DTMF digit is an INFO, and offers and answers go through the call's `SdpMedia`.

import { UNANSWERED_MS } from '../../protocols/calls/error-reporting.ts';
import { DECLINED_FILE } from '../../protocols/calls/streams.ts';
import type { CallListener, IncomingCall } from '../../protocols/calls/types.ts';
import { DTMF_RELAY, isPictureFastUpdate } from '../../protocols/sip/body.ts';
import { rejectionCauseOf, sipCallFailure } from '../../protocols/sip/endpoint/failure-cause.ts';
import type { SipSeries } from '../../protocols/sip/endpoint/metrics.ts';
import type {
  SipIncomingCall as IncomingSipCall,
  SipCall,
  SipCallEvent,
  SipEventListener as SipCallListener,
  SipOutgoingCall,
} from '../../protocols/sip/types.ts';
import { findSdpHostName, replaceSdpHostName } from './sdp-hostnames.ts';
import { errorOfRejection, type MediaRejection, type SdpMedia } from './sdp-media.ts';
import { acceptReplacement, followRefer, type Transfer, type TransferCall, type TransferHost, Transferor } from './transfer.ts';

export class SipCallAdapter implements TransferCall {
  readonly direction: 'out' | 'in';
  activeTransfer: Transfer | null = null;
  readonly #host: TransferHost;
  readonly #call: SipCall;
  readonly #sdp: SdpMedia;
  readonly #series: SipSeries;
  /** Whether the peer's SDP is an answer. True for an outgoing INVITE with SDP, and for an incoming one without. */
  readonly #isLocalOffer: boolean;
  #listener: CallListener | null = null;
  #isOpened = false;
  #earlySdp: string | null = null;
  /** The pending request of a step. `done` is called on its final response. */
  #request: { readonly method: string; readonly sentMs: number; readonly done: () => void } | null = null;
  #hasFailedRequest = false;
  #byeSentMs: number | null = null;

  /** `connect` places or accepts the call with the given listener. */
  constructor(host: TransferHost, sdp: SdpMedia, isLocalOffer: boolean, connect: (onEvent: SipCallListener) => SipCall) {
    this.#host = host;
    this.#series = host.group.series;
    this.#sdp = sdp;
    this.#isLocalOffer = isLocalOffer;
    this.#call = connect((event) => this.#onEvent(event));
    this.direction = this.#call.direction;
    this.media.requestFastUpdate = () => this.#call.requestFastUpdate();
  }

  get media() {
    return this.#sdp.streams;
  }

  get route() {
    return this.direction === 'out' ? (this.#call as SipOutgoingCall).route : undefined;
  }

  get listener(): CallListener | null {
    return this.#listener;
  }

  /** Whether another call can take the place of this one now. */
  get isTransferable(): boolean {
    return this.#isOpened && this.#call.state() === 'established' && this.activeTransfer === null && this.#listener?.replaced !== undefined;
  }

  /** Whether another party can pick up this outgoing call, which is still ringing (RFC 3891, 7.1). */
  get canBePickedUp(): boolean {
    return this.#call.state() === 'early' && this.activeTransfer === null && this.#listener?.replaced !== undefined;
  }

  listen(listener: CallListener): void {
    this.#listener = listener;
  }

  hold(isHeld: boolean, done: () => void): void {
    this.#beginRequest('re-INVITE', done);
    this.#sdp.streams.setHeld(isHeld);
    this.#call.reinvite(this.#sdp.offer());
  }

  sendDigit(digit: string, done: () => void): void {
    this.info(DTMF_RELAY.type, DTMF_RELAY.bodyOf(digit), done);
  }

  info(type: string, body: string, done: () => void): void {
    this.#beginRequest('INFO', done);
    this.#call.info(type, body);
  }

  options(done: () => void): void {
    this.#beginRequest('OPTIONS', done);
    this.#call.options();
  }

  #beginRequest(method: string, done: () => void): void {
    this.#request = { method, sentMs: this.#host.group.clock.nowMs(), done };
  }

  failOverdueRequest(): string | null {
    if (this.#request === null) return null;
    const { method, sentMs } = this.#request;
    const detail = this.#failIfOverdue(method, method === 're-INVITE' ? this.#call.pendingOfferSentMs() : sentMs);
    this.#hasFailedRequest = detail !== null;
    return detail;
  }

  /** The phone is closing, so the transaction of the BYE will never time out. */
  failOverdueBye(): void {
    const detail = this.#failIfOverdue('BYE', this.#byeSentMs);
    if (detail !== null) this.#listener?.hangUpUnanswered(detail);
  }

  #failIfOverdue(method: string, sentMs: number | null): string | null {
    if (sentMs === null) return null;
    const waitedMs = this.#host.group.clock.nowMs() - sentMs;
    if (waitedMs <= UNANSWERED_MS) return null;
    this.#series.requestFailed(method).add(true);
    return `no response to ${method} within ${Math.round(waitedMs)} ms`;
  }

  transfer(target: string, consultMs: number | null, done: (isCompleted: boolean) => void): void {
    const { clock } = this.#host.group;
    if (this.activeTransfer === null) return void new Transferor(this.#host, this, target, consultMs, done);
    this.#series.transfer('transferor').failed.add(true);
    this.#listener?.requestRejected('transfer-conflict', 'the peer is transferring the call itself');
    clock.at(clock.nowMs(), () => done(false));
  }

  refer(target: string, replaces: SipCallAdapter | null): void {
    this.#call.refer(target, replaces === null ? undefined : replaces.#call);
  }

  /** Gives the listener to the call that replaces this one. A pending request no longer matters. */
  handOver(next: SipCallAdapter, atMs: number): void {
    const listener = this.#listener;
    this.#listener = null;
    listener?.replaced?.(next, atMs);
    this.#request?.done();
  }

  /** Ends a call that belongs to no conversation. */
  release(): void {
    this.#listener = null;
    this.media.close();
    this.#call.hangUp();
  }

  hangUp(): void {
    this.activeTransfer?.abort();
    this.#call.hangUp();
    if (this.#call.state() !== 'ending') return;
    this.#byeSentMs ??= this.#host.group.clock.nowMs();
    this.#host.endingCalls.add(this);
  }

  #onEvent(event: SipCallEvent): void {
    if (event.kind === 'ended' || event.kind === 'failed') this.#host.endingCalls.delete(this);
    const listener = this.#listener;
    if (listener === null) return event.kind === 'replace' ? event.call.reject(603) : undefined;
    if (this.activeTransfer?.intercept(event) === true) return;
    switch (event.kind) {
      case 'refer':
        return this.isTransferable ? followRefer(this.#host, this, event) : undefined;
      case 'replace':
        return acceptReplacement(this.#host, this, event.call);
      case 'refer-progress':
        return;
      case 'trying':
        return listener.proceeding();
      case 'info':
        if (isPictureFastUpdate(event.contentType, event.body)) this.media.sendKeyframe('video');
        return;
      case 'ringing':
        listener.ringing(event.responseMs);
        return this.#onEarlyMedia(event, listener);
      case 'answered':
        listener.answered(event.atMs, event.responseMs);
        return this.#open(event.sdp, event.atMs, listener);
      case 'failed':
        return this.direction === 'in' && event.cause === 'cancelled' ? listener.canceled() : listener.failed(sipCallFailure(event));
      case 'ended':
        if (event.responseMs !== null) this.#series.requestDuration('BYE').record(event.responseMs);
        else if (event.by === 'local') listener.hangUpUnanswered('no response to BYE');
        if (event.by === 'local') {
          const { responseMs, rejectedWith } = event;
          this.#series.requestFailed('BYE').add(responseMs === null || rejectedWith !== undefined);
          if (rejectedWith !== undefined) listener.requestRejected(`bye-status-${rejectedWith}`, `BYE was rejected with ${rejectedWith}`);
        }
        return listener.ended(event.by, event.reason);
      case 'offer': {
        const answer = this.#sdp.answerTo(event.sdp);
        if (answer.ok) return event.offer.answer(answer.sdp);
        event.offer.reject();
        return this.#reportIncompatibleMedia('offer', answer, listener);
      }
      case 'response':
        return this.#hasFailedRequest ? undefined : this.#onResponse(event, listener);
    }
  }

  /** An unusable SDP answer is ignored here. It fails the call later, when the call is answered. */
  #onEarlyMedia({ sdp, atMs, responseMs }: Extract<SipCallEvent, { kind: 'ringing' }>, listener: CallListener): void {
    if (!this.#isLocalOffer || sdp === null || sdp === this.#earlySdp || findSdpHostName(sdp) !== null) return;
    this.#earlySdp = sdp;
    if (this.#sdp.applyAnswer(sdp) === null) listener.earlyMedia(atMs, responseMs);
  }

  #open(sdp: string, atMs: number, listener: CallListener): void {
    const name = findSdpHostName(sdp);
    if (name === null) return this.#completeOpen(sdp, atMs, listener);
    this.#sdp.resolveHost(name).then(
      (address) => this.#completeOpen(replaceSdpHostName(sdp, name, address), atMs, listener),
      () => listener.unusable('dns', `cannot resolve ${name}, the media host in the SDP answer`),
    );
  }

  #completeOpen(sdp: string, atMs: number, listener: CallListener): void {
    const rejection = this.#negotiate(sdp);
    this.#isOpened = rejection === null;
    // The call may have been released while its media host was resolved.
    if (this.#listener !== listener) return;
    if (rejection !== null) {
      const { cause, detail, side } = errorOfRejection(this.#isLocalOffer ? 'sdp' : 'offer', rejection);
      return listener.unusable(cause, detail, side);
    }
    if (this.#sdp.isAboveLimit) this.#series.unexpected('rate-above-limit', 1);
    for (const kind of this.#isLocalOffer ? this.#sdp.declined : []) {
      this.#series.unexpected(kind, 1);
      const detail = kind === 'video-declined' ? this.media.describeDeclined('video') : null;
      if (detail !== null) listener.requestRejected(DECLINED_FILE, detail);
    }
    listener.opened(atMs);
  }

  #negotiate(sdp: string): MediaRejection | null {
    if (this.#isLocalOffer) return this.#sdp.applyAnswer(sdp);
    // The offer of an incoming INVITE was answered before the call rang.
    if (this.direction === 'in') return null;
    const answer = this.#sdp.answerTo(sdp);
    if (!answer.ok) return answer;
    (this.#call as SipOutgoingCall).answerOffer(answer.sdp);
    return null;
  }

  /** Reports a renegotiation to unsupported media. The call continues unchanged, unless the generator is at fault. */
  #reportIncompatibleMedia(prefix: string, rejection: MediaRejection, listener: CallListener): void {
    const { cause, detail, side } = errorOfRejection(prefix, rejection);
    if (side === 'generator') return listener.unusable(cause, detail, side);
    this.#series.unexpected(cause, 1);
    listener.requestRejected(cause, detail);
  }

  #onResponse({ method, status, cause, sdp, responseMs }: Extract<SipCallEvent, { kind: 'response' }>, listener: CallListener): void {
    const series = this.#series;
    const isAccepted = status !== null && status < 300;
    series.requestFailed(method === 'INVITE' ? 're-INVITE' : method).add(!isAccepted);
    if (isAccepted) {
      (method === 'INVITE' ? series.reinviteDuration : series.requestDuration(method)).record(responseMs);
      const rejection = method === 'INVITE' && sdp !== null ? this.#sdp.applyAnswer(sdp) : null;
      if (rejection !== null) this.#reportIncompatibleMedia('answer', rejection, listener);
    } else {
      listener.requestRejected(rejectionCauseOf({ method, status, cause }), `in-call ${method} request`);
    }
    if (method === 'REFER') return isAccepted ? undefined : this.activeTransfer?.onReferRejected();
    const request = this.#request;
    this.#request = null;
    request?.done();
  }
}

export class IncomingSipCallAdapter extends SipCallAdapter implements IncomingCall {
  /** The call rings, but is never answered. */
  isIgnored = false;
  readonly #incoming: IncomingSipCall;
  readonly #answer: string;

  /** `answer` is the local SDP to send when the participant answers. */
  constructor(host: TransferHost, sdp: SdpMedia, incoming: IncomingSipCall, answer: string) {
    super(host, sdp, incoming.sdp === null, (onEvent) => {
      incoming.listen(onEvent);
      return incoming;
    });
    this.#incoming = incoming;
    this.#answer = answer;
  }

  ring(): void {
    this.#incoming.ring();
  }

  answer(): void {
    if (!this.isIgnored) this.#incoming.answer(this.#answer);
  }
}
