// Adapts a phone's SIP call to the protocol-independent `Call` interface. It adds the first exchange of descriptions and
// transfers to the call controller.

import { DECLINED_FILE } from '../../protocols/calls/streams.ts';
import type { CallListener, IncomingCall } from '../../protocols/calls/types.ts';
import { SipCallController } from '../../protocols/sip/endpoint/call-controller.ts';
import type { SipSeries } from '../../protocols/sip/endpoint/metrics.ts';
import type { SipCall, SipCallEvent, SipEventListener, SipIncomingCall, SipOutgoingCall } from '../../protocols/sip/types.ts';
import { findSdpHostName, replaceSdpHostName } from './sdp-hostnames.ts';
import { errorOfRejection, type MediaRejection, type SdpMedia } from './sdp-media.ts';
import { acceptReplacement, followRefer, type Transfer, type TransferCall, type TransferHost, Transferor } from './transfer.ts';

export class SipCallAdapter extends SipCallController<CallListener> implements TransferCall {
  readonly direction: 'out' | 'in';
  activeTransfer: Transfer | null = null;
  readonly #host: TransferHost;
  readonly #sdp: SdpMedia;
  readonly #series: SipSeries;
  /** Whether the peer's SDP is an answer. True for an outgoing INVITE with SDP, and for an incoming one without. */
  readonly #isLocalOffer: boolean;
  #isOpened = false;
  #earlySdp: string | null = null;

  /** `connect` places or accepts the call with the given listener. */
  constructor(host: TransferHost, sdp: SdpMedia, isLocalOffer: boolean, connect: (onEvent: SipEventListener) => SipCall) {
    super(host.group, sdp, connect);
    this.#host = host;
    this.#series = host.group.series;
    this.#sdp = sdp;
    this.#isLocalOffer = isLocalOffer;
    this.direction = this.call.direction;
    this.media.requestFastUpdate = () => this.call.requestFastUpdate();
  }

  get media() {
    return this.#sdp.streams;
  }

  get route() {
    return this.direction === 'out' ? (this.call as SipOutgoingCall).route : undefined;
  }

  /** Whether another call can take the place of this one now. */
  get isTransferable(): boolean {
    return this.#isOpened && this.call.state() === 'established' && this.activeTransfer === null && this.listener?.replaced !== undefined;
  }

  /** Whether another party can pick up this outgoing call, which is still ringing (RFC 3891, 7.1). */
  get canBePickedUp(): boolean {
    return this.call.state() === 'early' && this.activeTransfer === null && this.listener?.replaced !== undefined;
  }

  listen(listener: CallListener): void {
    this.listener = listener;
  }

  transfer(target: string, consultMs: number | null, done: (isCompleted: boolean) => void): void {
    const { clock } = this.#host.group;
    if (this.activeTransfer === null) return void new Transferor(this.#host, this, target, consultMs, done);
    this.#series.transfer('transferor').failed.add(true);
    this.listener?.requestRejected('transfer-conflict', 'the peer is transferring the call itself');
    clock.at(clock.nowMs(), () => done(false));
  }

  refer(target: string, replaces: SipCallAdapter | null): void {
    this.call.refer(target, replaces === null ? undefined : replaces.call);
  }

  /** Gives the listener to the call that replaces this one. A pending request no longer matters. */
  handOver(next: SipCallAdapter, atMs: number): void {
    const listener = this.listener;
    this.listener = null;
    listener?.replaced?.(next, atMs);
    this.abandonRequests();
  }

  /** Ends a call that belongs to no conversation. */
  release(): void {
    this.listener = null;
    this.media.close();
    this.call.hangUp();
  }

  override hangUp(): void {
    this.activeTransfer?.abort();
    super.hangUp();
    if (this.call.state() === 'ending') this.#host.endingCalls.add(this);
  }

  protected override onEvent(event: SipCallEvent): void {
    if (event.kind === 'ended' || event.kind === 'failed') this.#host.endingCalls.delete(this);
    const { listener } = this;
    if (listener === null) return super.onEvent(event);
    if (this.activeTransfer?.intercept(event) === true) return;
    if (event.kind === 'refer') return this.isTransferable ? followRefer(this.#host, this, event) : undefined;
    if (event.kind === 'replace') return acceptReplacement(this.#host, this, event.call);
    if (event.kind === 'failed' && event.cause === 'cancelled' && this.direction === 'in') return listener.canceled();
    // The controller hangs up after a timeout, which would leave the transfer without a result.
    if (event.kind === 'response' && event.method === 'REFER' && event.cause === 'timeout') this.activeTransfer?.onReferRejected(false);
    super.onEvent(event);
    if (event.kind === 'ringing') this.#onEarlyMedia(event, listener);
    else if (event.kind === 'answered') this.#open(event.sdp, event.atMs, listener);
    else if (event.kind === 'response' && event.method === 'REFER' && event.cause !== null) this.activeTransfer?.onReferRejected(true);
  }

  /** An unusable SDP answer is ignored here. It fails the call later, when the call is answered. */
  #onEarlyMedia(event: Extract<SipCallEvent, { kind: 'ringing' }>, listener: CallListener): void {
    const { sdp, atMs, responseMs } = event;
    if (!this.#isLocalOffer || sdp === null || sdp === this.#earlySdp || findSdpHostName(sdp) !== null) return;
    this.#earlySdp = sdp;
    if (this.#sdp.applyAnswer(sdp) === null) listener.earlyMedia(atMs, responseMs, event);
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
    if (this.listener !== listener) return;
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
    (this.call as SipOutgoingCall).answerOffer(answer.sdp);
    return null;
  }
}

export class IncomingSipCallAdapter extends SipCallAdapter implements IncomingCall {
  /** The call rings, but is never answered. */
  isIgnored = false;
  readonly #incoming: SipIncomingCall;
  readonly #answer: string;

  /** `answer` is the local SDP to send when the participant answers. */
  constructor(host: TransferHost, sdp: SdpMedia, incoming: SipIncomingCall, answer: string) {
    super(host, sdp, incoming.sdp === null, (onEvent) => {
      incoming.listen(onEvent);
      return incoming;
    });
    this.#incoming = incoming;
    this.#answer = answer;
  }

  get arrivedMs(): number {
    return this.#incoming.startedAtMs;
  }

  ring(): void {
    this.#incoming.ring();
  }

  answer(): void {
    if (!this.isIgnored) this.#incoming.answer(this.#answer);
  }
}
