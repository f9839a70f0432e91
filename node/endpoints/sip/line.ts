// Adapts a SIP call to the protocol-independent `Call` interface. Stack events become listener calls, hold is a
// re-INVITE, a DTMF digit is an INFO, and offers and answers go through the call's `SdpMedia`.

import type { Call, CallListener, IncomingCall } from '../../calls/types.ts';
import type { CallEvent, IncomingCall as IncomingSipCall, SipCall, CallListener as SipCallListener } from '../../sip/types.ts';
import { failureOf } from './cause.ts';
import type { SipSeries } from './metrics.ts';
import type { SdpMedia } from './sdp-media.ts';
import { hostNameIn, withAddress } from './sdp-names.ts';

export class SipLine implements Call {
  readonly direction: 'out' | 'in';
  readonly #call: SipCall;
  readonly #sdp: SdpMedia;
  readonly #series: SipSeries;
  /** Whether the peer's SDP is an answer. True for outgoing calls, and for incoming calls whose INVITE had no SDP. */
  readonly #isOfferOurs: boolean;
  #listener: CallListener | null = null;
  #earlySdp: string | null = null;
  /** Called on the final response to the pending request. */
  #done: (() => void) | null = null;

  /** `connect` places or accepts the call with the given listener. */
  constructor(series: SipSeries, sdp: SdpMedia, isOfferOurs: boolean, connect: (onEvent: SipCallListener) => SipCall) {
    this.#series = series;
    this.#sdp = sdp;
    this.#isOfferOurs = isOfferOurs;
    this.#call = connect((event) => this.#onEvent(event));
    this.direction = this.#call.direction;
  }

  get media() {
    return this.#sdp.streams;
  }

  listen(listener: CallListener): void {
    this.#listener = listener;
  }

  hold(isHeld: boolean, done: () => void): void {
    this.#done = done;
    this.#sdp.streams.setHeld(isHeld);
    this.#call.reinvite(this.#sdp.offer());
  }

  key(digit: string, done: () => void): void {
    this.info('application/dtmf-relay', `Signal=${digit}\r\nDuration=160\r\n`, done);
  }

  info(type: string, body: string, done: () => void): void {
    this.#done = done;
    this.#call.info(type, body);
  }

  options(done: () => void): void {
    this.#done = done;
    this.#call.options();
  }

  hangUp(): void {
    this.#call.hangUp();
  }

  #onEvent(event: CallEvent): void {
    const listener = this.#listener;
    if (listener === null) return;
    switch (event.kind) {
      case 'trying':
        return listener.underWay();
      case 'info':
        return;
      case 'ringing':
        listener.ringing(event.responseMs);
        return this.#early(event, listener);
      case 'answered':
        listener.answered(event.atMs, event.responseMs);
        return this.#open(event.sdp, event.atMs, listener);
      case 'failed':
        return this.direction === 'in' && event.cause === 'cancelled' ? listener.withdrawn() : listener.failed(failureOf(event));
      case 'ended':
        if (event.responseMs !== null) this.#series.requestDuration('BYE').record(event.responseMs);
        else if (event.by === 'local') listener.goodbyeLost('no response to BYE');
        if (event.by === 'local') {
          const { responseMs, rejectedWith } = event;
          this.#series.requestFailed('BYE').add(responseMs === null || rejectedWith !== undefined);
          if (rejectedWith !== undefined) listener.refused(`bye-status-${rejectedWith}`, `BYE was rejected with ${rejectedWith}`);
        }
        return listener.ended(event.by, event.reason);
      case 'offer': {
        const answer = this.#sdp.answerTo(event.sdp);
        if (answer.ok) return event.offer.answer(answer.sdp);
        this.#misfit(`offer-${answer.reason}`, answer.detail, listener);
        return event.offer.reject();
      }
      case 'response':
        return this.#onResponse(event, listener);
    }
  }

  /** An unusable SDP answer is ignored here. It fails the call later, when the call is answered. */
  #early({ sdp, atMs, responseMs }: Extract<CallEvent, { kind: 'ringing' }>, listener: CallListener): void {
    if (sdp === null || sdp === this.#earlySdp || hostNameIn(sdp) !== null) return;
    this.#earlySdp = sdp;
    if (this.#sdp.applyAnswer(sdp) === null) listener.early(atMs, responseMs);
  }

  #open(said: string, atMs: number, listener: CallListener): void {
    const name = hostNameIn(said);
    if (name === null) return this.#opened(said, atMs, listener);
    this.#sdp.addressOf(name).then(
      (address) => this.#opened(withAddress(said, name, address), atMs, listener),
      () => listener.useless('dns', `cannot resolve ${name}, the media host in the SDP answer`),
    );
  }

  #opened(sdp: string, atMs: number, listener: CallListener): void {
    const refusal = this.#isOfferOurs ? this.#sdp.applyAnswer(sdp) : null;
    if (refusal === null && this.#isOfferOurs) for (const kind of this.#sdp.declined) this.#series.unexpected(kind, 1);
    if (refusal === null) listener.opened(atMs);
    else listener.useless(`sdp-${refusal.reason}`, refusal.detail);
  }

  /** Reports a renegotiation to unsupported media. The call continues unchanged. */
  #misfit(cause: string, detail: string, listener: CallListener): void {
    this.#series.unexpected(cause, 1);
    listener.refused(cause, detail);
  }

  #onResponse({ method, status, cause, sdp, responseMs }: Extract<CallEvent, { kind: 'response' }>, listener: CallListener): void {
    const series = this.#series;
    const isAccepted = status !== null && status < 300;
    series.requestFailed(method === 'INVITE' ? 're-INVITE' : method).add(!isAccepted);
    if (isAccepted) {
      (method === 'INVITE' ? series.reinviteDuration : series.requestDuration(method)).record(responseMs);
      const refusal = method === 'INVITE' && sdp !== null ? this.#sdp.applyAnswer(sdp) : null;
      if (refusal !== null) this.#misfit(`answer-${refusal.reason}`, refusal.detail, listener);
    } else {
      const word = status === null ? (cause ?? 'timeout') : `status-${status}`;
      listener.refused(`${method.toLowerCase()}-${word}`, `in-call ${method} request`);
    }
    const done = this.#done;
    this.#done = null;
    done?.();
  }
}

export class IncomingSipLine extends SipLine implements IncomingCall {
  readonly #incoming: IncomingSipCall;
  readonly #answer: string;

  /** `answer` is the local SDP to send when the participant answers. */
  constructor(series: SipSeries, sdp: SdpMedia, incoming: IncomingSipCall, answer: string) {
    super(series, sdp, incoming.sdp === null, (onEvent) => {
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
    this.#incoming.answer(this.#answer);
  }
}
