// A WebRTC participant's outgoing SIP call. It carries the offers and answers of one peer connection in both directions
// (RFC 3261, 13 and 14), sends DTMF, and records the same series and error causes as the call of a phone.

import { DTMF_DIGIT_MS } from '../../../../protocols/calls/dial-string.ts';
import { reportCallError, UNANSWERED_MS } from '../../../../protocols/calls/error-reporting.ts';
import { readRtcDescription } from '../../../../protocols/media/sdp/sdp-webrtc.ts';
import { DTMF_RELAY, isPictureFastUpdate } from '../../../../protocols/sip/body.ts';
import { rejectionCauseOf } from '../../../../protocols/sip/endpoint/failure-cause.ts';
import type { SipAgent, SipCall, SipCallEvent } from '../../../../protocols/sip/types.ts';
import type { Peer } from '../../../../protocols/webrtc/types.ts';
import { UNANSWERED } from '../../../../stats/metrics/builtin-metrics.ts';
import type { CallProgress, SignalingHost } from '../../types.ts';
import { requireDescription, VisitError, type VisitFailure, visitTargetError } from '../../visit-error.ts';
import { sipVisitError } from './errors.ts';
import { watchForwardedVideos } from './forwarded-videos.ts';
import type { DialingGroup } from './group.ts';
import type { CallActions } from './steps.ts';

type EventOf<Kind> = Extract<SipCallEvent, { kind: Kind }>;
type Response = EventOf<'response'>;

const isAccepted = ({ status }: Response): boolean => status !== null && status < 300;

export class WebrtcSipCall implements CallActions {
  readonly #group: DialingGroup;
  readonly #host: SignalingHost;
  readonly #progress: CallProgress;
  readonly #peer: Peer;
  readonly #connected = Promise.withResolvers<void>();
  readonly #answered = Promise.withResolvers<void>();
  readonly answered: Promise<void> = this.#answered.promise;
  readonly #over = Promise.withResolvers<void>();
  #call: SipCall | null = null;
  #isProceeding = false;
  #hasRung = false;
  #earlySdp: string | null = null;
  #answeredMs: number | null = null;
  #hungUpMs: number | null = null;
  #isHolding = false;
  /** The pending in-call request. The visit's queue runs them one at a time. */
  #request: { readonly name: 'INFO' | 're-INVITE'; readonly sentMs: number; readonly resolve: (response: Response) => void } | null = null;

  constructor(group: DialingGroup, host: SignalingHost, url: string) {
    this.#group = group;
    this.#host = host;
    this.#progress = host.beginCall();
    this.#peer = host.openPeer({ isSending: true, receives: group.receives, url, onConnected: this.#connected.resolve });
  }

  async dial(agent: SipAgent, target: string): Promise<void> {
    const { client } = this.#host;
    const headers = this.#group.account.headers.map(([name, value]) => [name, client.render(value)] as const);
    const sdp = await requireDescription(this.#peer.offer());
    if (this.#hungUpMs !== null) return;
    this.#group.series.callsOut.add(1);
    this.#call = agent.invite({
      target,
      sdp,
      headers,
      onEvent: (event) => void client.attempt(() => this.#onEvent(event)),
      offerSource: {
        onRequest: (respond) => void client.attempt(async () => respond(await requireDescription(this.#peer.offer()))),
        onAnswer: (answer) => void client.attempt(() => this.#applyAnswer(answer)),
      },
    });
    void client.attempt(() => this.#runScript());
  }

  async #runScript(): Promise<void> {
    const { options, script } = this.#group;
    await this.#connected.promise;
    if (options.pin?.early !== true) await this.answered;
    await script(this, this.#host);
  }

  #onEvent(event: SipCallEvent): void | Promise<void> {
    switch (event.kind) {
      case 'trying':
        this.#isProceeding = true;
        return;
      case 'ringing':
        return this.#onRinging(event);
      case 'answered':
        return this.#onAnswered(event);
      case 'failed':
        this.#over.resolve();
        if (this.#hungUpMs === null) throw sipVisitError('INVITE', event);
        return;
      case 'ended':
        return this.#onEnded(event);
      case 'offer':
        return this.#onOffer(event);
      case 'response':
        return this.#onResponse(event);
      case 'info':
        return isPictureFastUpdate(event.contentType, event.body) ? this.#peer.sendKeyframe() : undefined;
      case 'replace':
        return event.call.reject(603);
    }
  }

  /** A server that sends its answer early starts ICE, which would time out if the participant waited for the 200. */
  #onRinging({ sdp, responseMs }: EventOf<'ringing'>): void {
    if (!this.#hasRung) this.#group.series.ringing.record(responseMs);
    this.#hasRung = true;
    this.#isProceeding = true;
    if (sdp === null || this.#earlySdp !== null) return;
    this.#earlySdp = sdp;
    this.#peer.applyAnswer(sdp);
  }

  async #onAnswered({ sdp, atMs, responseMs }: EventOf<'answered'>): Promise<void> {
    const { series, receives, clock, options } = this.#group;
    this.#answeredMs = atMs;
    series.callsActive.add(1);
    series.callSetup.record(responseMs);
    if (sdp !== this.#earlySdp) this.#peer.applyAnswer(sdp);
    this.#earlySdp = null;
    this.#progress.answered();
    this.#answered.resolve();
    await this.#connected.promise;
    if (receives.audio + receives.video > 0) this.#host.expectMedia();
    const { member } = this.#progress;
    if (member === null || receives.video === 0) return;
    const isHeld = (): boolean => receives.audio > 0 && !this.#peer.receivesAudio;
    const countOffered = (): number | null => (isHeld() ? null : this.#peer.countForwardedVideos());
    watchForwardedVideos({ clock, host: this.#host, member, videosMax: options.forwardedVideos, countOffered });
  }

  #onEnded({ by, reason, responseMs, rejectedWith }: EventOf<'ended'>): void {
    const { series, options } = this.#group;
    this.#over.resolve();
    if (by === 'local') {
      series.requestFailed('BYE').add(responseMs === null || rejectedWith !== undefined);
      if (responseMs === null) return this.#report('goodbye-lost', 'no response to BYE');
      series.requestDuration('BYE').record(responseMs);
      if (rejectedWith !== undefined) this.#report(`bye-status-${rejectedWith}`, `BYE was rejected with ${rejectedWith}`);
      return;
    }
    if (this.#hungUpMs !== null) return;
    if (by !== 'remote') throw visitTargetError(`ended-${by}`, reason);
    const mayEnd = this.#host.context.streamPolicy?.('connection') !== undefined;
    const { peerHangUp = mayEnd ? 'normal' : 'failure' } = options;
    if (peerHangUp === 'failure') throw visitTargetError('dropped', `the server hung up${reason === '' ? '' : ` (${reason})`}`);
    this.#host.leave();
  }

  /** An unusable offer is rejected, which leaves the session as it was (RFC 3261, 14.2). */
  async #onOffer({ sdp, offer }: EventOf<'offer'>): Promise<void> {
    const description = readRtcDescription(sdp);
    if ('cause' in description) {
      offer.reject();
      return this.#report(description.cause.replace('sdp-', 'offer-'), description.detail);
    }
    offer.answer(await requireDescription(this.#peer.answer(sdp)));
    this.#reportHold();
    // A local offer that waits after glare lacks the streams that this exchange has added.
    if (this.#request?.name === 're-INVITE') {
      const updated = await requireDescription(this.#peer.offer());
      if (this.#call?.pendingOfferSentMs() === null) this.#call.reinvite(updated);
    }
  }

  #applyAnswer(sdp: string | null): void {
    if (sdp === null) throw visitTargetError('sdp-missing', 'a re-INVITE completed without an SDP answer');
    this.#peer.applyAnswer(sdp);
    this.#reportHold();
  }

  #reportHold(): void {
    if (this.#answeredMs !== null) this.#progress.setHeld(!this.#peer.receivesAudio);
  }

  enterMeeting(): void {
    this.#progress.enterMeeting();
  }

  setMuted(isMuted: boolean): void {
    this.#progress.setMuted(isMuted);
  }

  async sendDigits(digits: string): Promise<void> {
    const { options, clock } = this.#group;
    const { client } = this.#host;
    const endMs = options.dtmf === 'info' ? null : this.#peer.sendDtmf(digits);
    if (endMs !== null) return client.until(endMs);
    await this.answered;
    for (const digit of digits) {
      const pressedMs = clock.nowMs();
      const response = await this.#enqueue(() => this.#send('INFO', (call) => call.info(DTMF_RELAY.type, DTMF_RELAY.bodyOf(digit))));
      if (!isAccepted(response)) this.#reportRejection(response);
      await client.until(pressedMs + DTMF_DIGIT_MS);
    }
  }

  async setHeld(isHeld: boolean): Promise<void> {
    if (isHeld === this.#isHolding) return;
    const response = await this.#enqueue(() => {
      this.#peer.setHeld(isHeld);
      this.#progress.setHeld(true);
      return this.#reinvite(false);
    });
    if (isAccepted(response)) {
      this.#isHolding = isHeld;
      return;
    }
    // Without this error, a call that stays on hold would expect no media for the rest of the run.
    if (!isHeld) throw visitTargetError(rejectionCauseOf(response), 'the re-INVITE that resumes the call was rejected');
    this.#peer.setHeld(false);
    this.#reportHold();
    this.#reportRejection(response);
  }

  async restartIce(): Promise<void> {
    const response = await this.#enqueue(() => this.#reinvite(true));
    if (!isAccepted(response)) throw visitTargetError('restart-refused', `the re-INVITE was rejected with ${response.status}`);
  }

  async #reinvite(restartsIce: boolean): Promise<Response> {
    const sdp = await requireDescription(this.#peer.offer({ restartsIce }));
    return this.#send('re-INVITE', (call) => call.reinvite(sdp));
  }

  /** Never resolves if the visit ends first. */
  #enqueue(request: () => Promise<Response>): Promise<Response> {
    return new Promise((resolve) => this.#host.client.queue(() => request().then(resolve)));
  }

  #send(name: 'INFO' | 're-INVITE', transmit: (call: SipCall) => void): Promise<Response> {
    const call = this.#call;
    if (call?.state() !== 'established') throw new VisitError(null);
    return new Promise((resolve) => {
      this.#request = { name, sentMs: this.#group.clock.nowMs(), resolve };
      transmit(call);
      if (name === 're-INVITE') this.#watchReinvite(call);
    });
  }

  /** A provisional response stops the timer of an INVITE transaction, which could then wait forever. */
  #watchReinvite(call: SipCall): void {
    const { clock, timeoutMs } = this.#group;
    const request = this.#request;
    const sentMs = call.pendingOfferSentMs();
    this.#host.client.at((sentMs ?? clock.nowMs()) + timeoutMs, () => {
      if (request !== this.#request) return;
      if (sentMs === null || sentMs !== call.pendingOfferSentMs()) return this.#watchReinvite(call);
      const timing = { atMs: clock.nowMs(), responseMs: timeoutMs };
      this.#onResponse({ kind: 'response', method: 'INVITE', status: null, cause: 'timeout', sdp: null, ...timing });
    });
  }

  #onResponse(response: Response): void {
    if (this.#request === null) return;
    const { series } = this.#group;
    const { name, resolve } = this.#request;
    this.#request = null;
    series.requestFailed(name).add(!isAccepted(response));
    if (response.status === null) throw visitTargetError(rejectionCauseOf(response), `no final response to ${name}`);
    if (isAccepted(response)) {
      (name === 'INFO' ? series.requestDuration(name) : series.reinviteDuration).record(response.responseMs);
      if (name === 're-INVITE') this.#applyAnswer(response.sdp);
    }
    resolve(response);
  }

  #reportRejection(response: Response): void {
    this.#report(rejectionCauseOf(response), `in-call ${response.method} request`);
  }

  #report(cause: string, detail: string): void {
    reportCallError({ cause, detail, side: 'target' }, this.#group.series, this.#host.context);
  }

  pendingFailure(): VisitFailure | null {
    if (this.#call?.state() !== 'early') return null;
    const waitedMs = Math.round(this.#group.clock.nowMs() - this.#call.startedAtMs);
    const cause = this.#isProceeding ? 'no-answer' : UNANSWERED;
    return { side: 'target', cause, example: `no ${this.#isProceeding ? 'final ' : ''}response to INVITE within ${waitedMs} ms` };
  }

  /** Sends BYE or CANCEL, and resolves when the call is over. */
  async hangUp(): Promise<void> {
    this.#hungUpMs ??= this.#group.clock.nowMs();
    if (this.#call === null) return;
    this.#call.hangUp();
    await this.#over.promise;
  }

  /** Records the outcome. Requests that are still pending will never time out, so the overdue ones fail here. */
  close(hasVisitFailed: boolean): void {
    const { series, clock } = this.#group;
    const call = this.#call;
    if (call === null) return;
    const request = this.#request;
    const sentMs = request?.name === 'INFO' ? request.sentMs : call.pendingOfferSentMs();
    const hasFailed = hasVisitFailed || (request !== null && this.#failIfOverdue(request.name, sentMs, UNANSWERED));
    if (!hasFailed && call.state() === 'ending') this.#failIfOverdue('BYE', this.#hungUpMs, 'goodbye-lost');
    if (this.#answeredMs === null && !hasFailed) series.unanswered.add(1);
    else series.callFailed.out.add(hasFailed);
    if (this.#answeredMs === null) return;
    series.callsActive.add(-1);
    series.callDuration.record(clock.nowMs() - this.#answeredMs);
  }

  #failIfOverdue(name: string, sentMs: number | null, cause: string): boolean {
    const { series, clock, timeoutMs } = this.#group;
    const waitedMs = sentMs === null ? 0 : Math.ceil(clock.nowMs() - sentMs);
    if (waitedMs < Math.min(UNANSWERED_MS, timeoutMs)) return false;
    series.requestFailed(name).add(true);
    this.#report(cause, `no response to ${name} within ${waitedMs} ms`);
    return true;
  }
}
