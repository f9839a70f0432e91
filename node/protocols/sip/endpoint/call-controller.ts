// Controls one SIP call of a phone or a WebRTC participant. It sends the caller's in-call requests one at a time, answers
// the peer's offers, measures the responses, and decides which faults of the server the call survives. Its owner supplies
// the media, and applies the descriptions of the first exchange.

import type { Clock } from '../../../base/clock.ts';
import { goodbyeLost, UNANSWERED_MS } from '../../calls/error-reporting.ts';
import type { CallError, CallListener } from '../../calls/types.ts';
import { DTMF_RELAY, isPictureFastUpdate } from '../body.ts';
import type { SipCall, SipCallEvent, SipEventListener, SipLimitReached } from '../types.ts';
import { sipCallFailure } from './failure-cause.ts';
import type { SipSeries } from './metrics.ts';

/** The media of a call, as offers and answers see it (RFC 3264). A callback may come later, or never if the media has failed. */
export interface OfferAnswer {
  createOffer(send: (sdp: string) => void, restartsIce?: boolean): void;
  createAnswer(offer: string, respond: (answer: string | CallError) => void): void;
  /** Takes the body of the 2xx for a re-INVITE. */
  acceptAnswer(sdp: string | null): CallError | null;
  readonly isHeld: boolean;
  /** Applies to the media at once, and to the next offer or answer. */
  setHeld(isHeld: boolean): void;
  sendKeyframe(): void;
}

export type SipCallListener = Omit<CallListener, 'earlyMedia' | 'opened' | 'replaced' | 'canceled'>;

interface InCallRequest {
  readonly name: string;
  readonly queuedMs: number;
  readonly send: () => void;
  /** Gets null if the request was accepted, even without a usable answer. It is not called if the response ends the call. */
  readonly settle: (rejection: CallError | null, lacksAnswer?: boolean) => void;
}

interface ControllerGroup {
  readonly clock: Clock;
  readonly series: SipSeries;
  /** The timeout of transactions, if it can be shorter than `UNANSWERED_MS`. */
  readonly timeoutMs?: number;
}

const MISSING_ANSWER = { cause: 'sdp-missing', side: 'target' } as const;

export class SipCallController<Listener extends SipCallListener = SipCallListener> {
  listener: Listener | null = null;
  readonly call: SipCall;
  readonly #group: ControllerGroup;
  readonly #media: OfferAnswer;
  /** The first request is in progress. */
  readonly #requests: InCallRequest[] = [];
  /** When that request was given to the stack. Null until then, and once it has its outcome. */
  #sentMs: number | null = null;
  /** How long that request had to wait for the responses to earlier ones. */
  #backlogMs = 0;
  #byeSentMs: number | null = null;
  /** A request has timed out, so a BYE without a response is no further error. */
  #isPeerGone = false;
  #hold: 'none' | 'agreed' | 'refused' = 'none';

  /** `connect` places or accepts the call with the given listener. */
  constructor(group: ControllerGroup, media: OfferAnswer, connect: (onEvent: SipEventListener) => SipCall) {
    this.#group = group;
    this.#media = media;
    this.call = connect((event) => this.onEvent(event));
  }

  /** A rejected re-INVITE leaves the session as it was (RFC 3261, 14.1), so a refused resume would hold the call forever. */
  hold(isHeld: boolean, done: () => void): void {
    const { clock } = this.#group;
    if (!isHeld && this.#hold === 'refused') {
      this.#media.setHeld(false);
      return void clock.at(clock.nowMs(), done);
    }
    const send = (): void => {
      this.#media.setHeld(isHeld);
      this.#reinvite(false);
    };
    this.#enqueue('re-INVITE', send, (rejection, lacksAnswer) => {
      const failure = lacksAnswer ? MISSING_ANSWER : rejection;
      if (failure === null) this.#hold = isHeld ? 'agreed' : 'none';
      else if (this.#hold === 'agreed' && !isHeld)
        return this.#report({ ...failure, detail: 'the re-INVITE that resumes the call failed, so it stays on hold' }, true);
      else if (this.#hold !== 'agreed' && isHeld && rejection !== null) {
        this.#hold = 'refused';
        this.#media.setHeld(false);
      }
      this.#report(rejection);
      done();
    });
  }

  restartIce(settle: InCallRequest['settle']): void {
    this.#enqueue('re-INVITE', () => this.#reinvite(true), settle);
  }

  sendDigit(digit: string, done: () => void): void {
    this.info(DTMF_RELAY.type, DTMF_RELAY.bodyOf(digit), done);
  }

  info(type: string, body: string, done: () => void): void {
    this.#request('INFO', () => this.call.info(type, body), done);
  }

  options(done: () => void): void {
    this.#request('OPTIONS', () => this.call.options(), done);
  }

  hangUp(): void {
    if (this.call.state() === 'established' && !this.#isPeerGone) this.#byeSentMs = this.#group.clock.nowMs();
    this.call.hangUp();
  }

  /** The call is being discarded, so the transaction would never time out. Describes the request if it has failed. */
  failOverdueRequest(): string | null {
    const name = this.#requests[0]?.name;
    if (name === undefined || this.#sentMs === null) return null;
    const detail = this.#failIfOverdue(name, name === 're-INVITE' ? this.call.pendingOfferSentMs() : this.#sentMs);
    if (detail !== null) this.#sentMs = null;
    return detail;
  }

  failOverdueBye(): void {
    const detail = this.call.state() === 'ending' ? this.#failIfOverdue('BYE', this.#byeSentMs) : null;
    if (detail !== null) this.listener?.hangUpFailed(goodbyeLost(detail));
  }

  #failIfOverdue(name: string, sentMs: number | null): string | null {
    const { clock, series, timeoutMs = UNANSWERED_MS } = this.#group;
    const waitedMs = sentMs === null ? 0 : Math.ceil(clock.nowMs() - sentMs);
    if (waitedMs < Math.min(UNANSWERED_MS, timeoutMs)) return null;
    series.requestFailed(name).add(true, 1, waitedMs);
    return `no response to ${name} within ${waitedMs} ms`;
  }

  /** Completes the pending requests, whose outcome no longer matters. */
  protected abandonRequests(): void {
    for (const { settle } of this.#requests.splice(0)) settle(null);
  }

  #request(name: string, transmit: () => void, done: () => void): void {
    const send = (): void => {
      this.#sentMs = this.#group.clock.nowMs();
      transmit();
    };
    this.#enqueue(name, send, (rejection) => {
      this.#report(rejection);
      done();
    });
  }

  #enqueue(name: string, send: () => void, settle: InCallRequest['settle']): void {
    const queuedMs = this.#group.clock.nowMs();
    if (this.#requests.push({ name, queuedMs, send, settle }) === 1 && this.call.state() === 'established') send();
  }

  #reinvite(restartsIce: boolean): void {
    const [request] = this.#requests;
    this.#media.createOffer((sdp) => {
      // An offer that waits after glare can be replaced only until the stack sends it again.
      if (request !== this.#requests[0] || (this.#sentMs !== null && this.call.pendingOfferSentMs() !== null)) return;
      this.#sentMs = this.#group.clock.nowMs();
      this.call.reinvite(sdp);
    }, restartsIce);
  }

  protected onEvent(event: SipCallEvent): void {
    const { listener } = this;
    if (event.kind === 'replace') return event.call.reject(603);
    if (listener === null) return;
    switch (event.kind) {
      case 'trying':
        return listener.proceeding();
      case 'ringing':
        return listener.ringing(event.responseMs, event);
      case 'answered':
        return listener.answered(event.atMs, event.responseMs, event);
      case 'failed':
        return listener.failed(sipCallFailure(event));
      case 'ended':
        return this.#onEnded(event, listener);
      case 'info':
        return isPictureFastUpdate(event.contentType, event.body) ? this.#media.sendKeyframe() : undefined;
      case 'response':
        return this.#onResponse(event);
      case 'offer':
        return this.#media.createAnswer(event.sdp, (answer) => {
          if (typeof answer !== 'string') {
            event.offer.reject();
            return this.#reportMedia(answer);
          }
          event.offer.answer(answer);
          // The answer has put the local state into effect, whatever becomes of a local offer.
          if (this.#media.isHeld) this.#hold = 'agreed';
          else if (this.#hold === 'agreed') this.#hold = 'none';
          // A local offer that waits after glare lacks what this exchange has changed.
          const isWaiting = this.#requests[0]?.name === 're-INVITE' && this.#sentMs !== null && this.call.pendingOfferSentMs() === null;
          if (isWaiting) this.#reinvite(false);
        });
    }
  }

  #onEnded(event: Extract<SipCallEvent, { kind: 'ended' }>, listener: Listener): void {
    const { by, reason, responseMs, rejectedWith, limit } = event;
    const { series } = this.#group;
    if (responseMs !== null) series.requestDuration('BYE').record(responseMs, event);
    if (limit !== undefined)
      listener.hangUpFailed({ cause: limit.cause, detail: `the BYE could not be sent: ${limit.detail}`, side: 'generator' });
    else if (by === 'local' && (responseMs !== null || !this.#isPeerGone)) {
      const ageMs = responseMs ?? event.atMs - (this.#byeSentMs ?? event.atMs);
      series.requestFailed('BYE').add(responseMs === null || rejectedWith !== undefined, 1, ageMs);
      if (responseMs === null) listener.hangUpFailed(goodbyeLost('no response to BYE'));
      if (rejectedWith !== undefined) listener.requestRejected(`bye-status-${rejectedWith}`, `BYE was rejected with ${rejectedWith}`);
    }
    listener.ended(by, reason);
  }

  #onResponse(event: Extract<SipCallEvent, { kind: 'response' }>): void {
    const { method, status, cause, limit, sdp, atMs } = event;
    const { series } = this.#group;
    const name = method === 'INVITE' ? 're-INVITE' : method;
    // A REFER is not queued, because its transfer can end before its response.
    const isQueued = method !== 'REFER';
    if (isQueued && this.#sentMs === null) return;
    if (isQueued) this.#sentMs = null;
    if (limit !== undefined) return this.#onUnsent(name, limit);
    const latencyMs = (isQueued ? this.#backlogMs : 0) + event.responseMs;
    series.requestFailed(name).add(cause !== null, 1, latencyMs);
    const code = `${method.toLowerCase()}-${status === null ? cause : `status-${status}`}`;
    const outcome = status !== null ? `was rejected with ${status}` : cause === 'timeout' ? 'got no response' : 'lost its connection';
    const rejection = cause && ({ cause: code, detail: `the ${name} in the call ${outcome}`, side: 'target' } as const);
    // The dialog is gone (RFC 3261, 12.2.1.2). After a 481, the stack ends the call as it does for the peer's BYE.
    this.#isPeerGone ||= cause === 'timeout' && this.call.state() === 'established';
    if (cause === 'timeout' || status === 481) return this.#report(rejection, status !== 481);
    if (rejection === null) (method === 'INVITE' ? series.reinviteDuration : series.requestDuration(name)).record(latencyMs, event);
    const isAnswer = rejection === null && method === 'INVITE';
    const mediaError = isAnswer ? this.#media.acceptAnswer(sdp) : null;
    this.#reportMedia(mediaError);
    const lacksAnswer = isAnswer && (sdp === null || mediaError !== null) && this.call.state() === 'established';
    if (!isQueued) return this.#report(rejection);
    const request = this.#requests.shift();
    const [next] = this.#requests;
    this.#backlogMs = next === undefined ? 0 : Math.max(0, atMs - next.queuedMs);
    request?.settle(rejection, lacksAnswer);
    if (this.call.state() === 'established') next?.send();
  }

  /** The request has not reached the target, so it is not counted. A call that is already ending needs no further error. */
  #onUnsent(name: string, { cause, detail }: SipLimitReached): void {
    if (this.call.state() !== 'established') return;
    this.listener?.unusable(cause, `the ${name} in the call could not be sent: ${detail}`, 'generator');
  }

  /** A failed renegotiation leaves the call as it was (RFC 3261, 14.2), unless the generator is at fault. */
  #reportMedia(error: CallError | null): void {
    if (error?.side === 'target') this.#group.series.unexpected(error.cause, 1);
    this.#report(error, error?.side === 'generator');
  }

  #report(error: CallError | null, endsCall = false): void {
    if (error === null) return;
    if (endsCall && this.call.state() === 'established') this.listener?.unusable(error.cause, error.detail, error.side);
    else this.listener?.requestRejected(error.cause, error.detail);
  }
}
