// A WebRTC participant's outgoing SIP call. It joins one peer connection and its visit to the call controller and the
// script that phones also use.

import type { ErrorFields } from '../../../../base/error-fields.ts';
import type { Template } from '../../../../plan/template.ts';
import { CallScript, type CallScriptHost, type ScriptedCall } from '../../../../protocols/calls/call-script.ts';
import { reportCallError } from '../../../../protocols/calls/error-reporting.ts';
import type { CallError, CallFailure, GeneratorShare } from '../../../../protocols/calls/types.ts';
import { isDtmfDigits } from '../../../../protocols/media/codec/dtmf.ts';
import { readRtcDescription } from '../../../../protocols/media/sdp/sdp-webrtc.ts';
import type { SipAgent } from '../../../../protocols/sip/agent.ts';
import { type OfferAnswer, SipCallController, type SipCallListener } from '../../../../protocols/sip/endpoint/call-controller.ts';
import type { SipCallEvent } from '../../../../protocols/sip/types.ts';
import type { PeerConnection } from '../../../../protocols/webrtc/peer.ts';
import { UNANSWERED } from '../../../../stats/metrics/builtin-metrics.ts';
import type { CallProgress, SignalingHost } from '../../types.ts';
import { requireDescription, type VisitFailure, visitGeneratorError, visitTargetError } from '../../visit-error.ts';
import { sipVisitError } from './errors.ts';
import { watchForwardedVideos } from './forwarded-videos.ts';
import type { DialingGroup } from './group.ts';

export class WebrtcSipCall implements OfferAnswer, SipCallListener, CallScriptHost<ScriptedCall> {
  isHeld = false;
  isEnding = false;
  readonly #group: DialingGroup;
  readonly #host: SignalingHost;
  readonly #progress: CallProgress;
  readonly #peer: PeerConnection;
  readonly #script: CallScript<ScriptedCall>;
  readonly #silenceFields: () => ErrorFields | undefined;
  readonly #over = Promise.withResolvers<void>();
  #controller: SipCallController | null = null;
  #connectedMs: number | null = null;
  #isProceeding = false;
  #hasRung = false;
  #earlySdp: string | null = null;
  #dialedMs = 0;
  #answeredMs: number | null = null;

  /** `silenceFields` returns the fields of the error for an INVITE without a response. */
  constructor(group: DialingGroup, host: SignalingHost, url: string, silenceFields: () => ErrorFields | undefined) {
    this.#silenceFields = silenceFields;
    this.#group = group;
    this.#host = host;
    this.#progress = host.beginCall();
    this.#script = new CallScript<ScriptedCall>(group.steps, group.clock, host.rng.float, this);
    const onConnected = (): void => {
      this.#connectedMs ??= group.clock.nowMs();
      this.#beginIfReady();
    };
    this.#peer = host.openPeer({ isSending: true, receives: group.receives, url, onConnected });
  }

  async dial(agent: SipAgent, target: string): Promise<void> {
    const { client } = this.#host;
    const headers = this.#group.account.headers.map(([name, value]) => [name, client.render(value)] as const);
    const sdp = await requireDescription(this.#peer.offer());
    if (this.isEnding) return;
    this.#group.series.callsOut.add(1);
    this.#dialedMs = this.#group.clock.nowMs();
    this.#controller = new SipCallController(this.#group, this, (onEvent) =>
      agent.invite({
        target,
        sdp,
        headers,
        onEvent: (event, call) =>
          void client.attempt(() => {
            this.#applyFirstAnswer(event);
            onEvent(event, call);
          }),
        offerSource: { onRequest: (respond) => this.createOffer(respond), onAnswer: (answer) => void this.acceptAnswer(answer) },
      }),
    );
    this.#controller.listener = this;
  }

  /** A server that sends its answer early starts ICE, which would time out if the participant waited for the 200. */
  #applyFirstAnswer(event: SipCallEvent): void {
    if (event.kind === 'ringing' && event.sdp !== null && this.#earlySdp === null) {
      this.#earlySdp = event.sdp;
      this.#peer.applyAnswer(event.sdp);
    } else if (event.kind === 'answered' && event.sdp !== this.#earlySdp) this.#peer.applyAnswer(event.sdp);
  }

  #beginIfReady(): void {
    const { receives, clock, options } = this.#group;
    if (this.#connectedMs === null || this.isEnding) return;
    if (this.#answeredMs === null) return this.#script.beginEarly();
    const pinFromMs = this.#group.steps.pin?.isEarly ? this.#connectedMs : undefined;
    // The visit first connects the microphone and counts the join.
    this.#host.client.at(clock.nowMs(), () => this.#script.begin(pinFromMs));
    if (receives.audio + receives.video > 0) this.#host.expectMedia();
    const { member } = this.#progress;
    if (member === null || receives.video === 0) return;
    const isHeld = (): boolean => receives.audio > 0 && !this.#peer.receivesAudio;
    const countOffered = (): number | null => (isHeld() ? null : this.#peer.countForwardedVideos());
    watchForwardedVideos({ clock, host: this.#host, member, videosMax: options.forwardedVideos, countOffered });
  }

  #fail(error: unknown): void {
    void this.#host.client.attempt(() => {
      throw error;
    });
  }

  // Offers and answers.

  createOffer(send: (sdp: string) => void, restartsIce = false): void {
    void this.#host.client.attempt(async () => send(await requireDescription(this.#peer.offer({ restartsIce }))));
  }

  createAnswer(offer: string, respond: (answer: string | CallError) => void): void {
    const description = readRtcDescription(offer);
    if ('cause' in description)
      return respond({ side: 'target', cause: description.cause.replace('sdp-', 'offer-'), detail: description.detail });
    void this.#host.client.attempt(async () => {
      respond(await requireDescription(this.#peer.answer(offer)));
      this.#reportHold();
    });
  }

  /** A peer connection cannot continue without a usable answer, so it fails the visit itself. */
  acceptAnswer(sdp: string | null): null {
    if (sdp === null) this.unusable('sdp-missing', 'a re-INVITE completed without an SDP answer');
    else this.#peer.applyAnswer(sdp);
    this.#reportHold();
    return null;
  }

  setHeld(isHeld: boolean): void {
    this.isHeld = isHeld;
    this.#peer.setHeld(isHeld);
    this.#reportHold(isHeld);
  }

  #reportHold(isHolding = false): void {
    if (this.#answeredMs !== null) this.#progress.setHeld(isHolding || !this.#peer.receivesAudio);
  }

  sendKeyframe(): void {
    this.#peer.sendKeyframe();
  }

  // Events of the call.

  proceeding(): void {
    this.#isProceeding = true;
  }

  ringing(responseMs: number, share?: GeneratorShare): void {
    if (!this.#hasRung) this.#group.series.ringing.record(responseMs, share);
    this.#hasRung = true;
    this.#isProceeding = true;
  }

  answered(atMs: number, responseMs: number, share?: GeneratorShare): void {
    const { series } = this.#group;
    this.#answeredMs = atMs;
    series.callsActive.add(1);
    series.callSetup.record(responseMs, share);
    this.#progress.answered();
    this.#beginIfReady();
  }

  unusable(cause: string, detail: string, side: CallError['side'] = 'target'): void {
    this.#fail(side === 'generator' ? visitGeneratorError(cause, detail) : visitTargetError(cause, detail));
  }

  requestRejected(cause: string, detail: string): void {
    reportCallError({ cause, detail, side: 'target' }, this.#group.series, this.#host.context);
  }

  hangUpFailed(error: CallError): void {
    reportCallError(error, this.#group.series, this.#host.context);
  }

  failed(failure: CallFailure): void {
    this.#over.resolve();
    if (!this.isEnding) this.#fail(sipVisitError('INVITE', failure, this.#silenceFields()));
  }

  ended(by: string, reason: string): void {
    this.#over.resolve();
    if (this.isEnding) return;
    if (by !== 'remote') return this.unusable(`ended-${by}`, reason);
    const mayEnd = this.#host.context.streamPolicy?.('connection') !== undefined;
    const { peerHangUp = mayEnd ? 'normal' : 'failure' } = this.#group.options;
    if (peerHangUp === 'failure') this.unusable('dropped', `the server hung up${reason === '' ? '' : ` (${reason})`}`);
    else this.#host.leave();
  }

  // Actions of the script, which begins only after the call has been placed.

  get call(): SipCallController {
    return this.#controller as SipCallController;
  }

  /** Its only templates are digits. */
  render(template: Template): string | null {
    try {
      const digits = this.#host.client.render(template);
      if (isDtmfDigits(digits.replaceAll(',', ''))) return digits;
      throw visitGeneratorError('cannot-render', 'a value of pin.digits or dtmf has characters other than 0-9 * # A-D and commas');
    } catch (error) {
      this.#fail(error);
      return null;
    }
  }

  sendDtmf(digits: string): number | null {
    return this.#group.options.dtmf === 'info' ? null : this.#peer.sendDtmf(digits);
  }

  setMuted(isMuted: boolean): void {
    this.#host.setMuted(isMuted);
  }

  enterMeeting(): void {
    this.#progress.enterMeeting();
  }

  leaveAt(): void {
    this.#host.leave();
  }

  // Requests of the visit.

  /** Never resolves if the call ends first. */
  async restartIce(): Promise<void> {
    const rejection = await new Promise<CallError | null>((resolve) => this.call.restartIce(resolve));
    if (rejection !== null) throw visitTargetError('restart-refused', `the re-INVITE failed with ${rejection.cause}`);
  }

  pendingFailure(): VisitFailure | null {
    const call = this.#controller?.call;
    if (call?.state() !== 'early') return null;
    const waitedMs = Math.round(this.#group.clock.nowMs() - call.startedAtMs);
    const cause = this.#isProceeding ? 'no-answer' : UNANSWERED;
    const example = `no ${this.#isProceeding ? 'final ' : ''}response to INVITE within ${waitedMs} ms`;
    return { side: 'target', cause, example, fields: this.#silenceFields() };
  }

  /** Sends BYE or CANCEL, and resolves when the call is over. */
  async hangUp(): Promise<void> {
    this.isEnding = true;
    this.#script.stop();
    if (this.#controller === null) return;
    this.#controller.hangUp();
    await this.#over.promise;
  }

  /** Records the outcome. */
  close(hasVisitFailed: boolean): void {
    const { series, clock } = this.#group;
    this.isEnding = true;
    this.#script.stop();
    if (this.#controller === null) return;
    const overdue = hasVisitFailed ? null : this.#controller.failOverdueRequest();
    const hasFailed = hasVisitFailed || overdue !== null;
    if (overdue !== null) this.requestRejected(UNANSWERED, overdue);
    if (!hasFailed) this.#controller.failOverdueBye();
    const wasDropped = hasFailed && this.#answeredMs !== null;
    if (this.#answeredMs === null && !hasFailed) series.unanswered.add(1);
    else series.callFailed.out.add(hasFailed, 1, wasDropped ? undefined : clock.nowMs() - this.#dialedMs);
    if (this.#answeredMs === null) return;
    series.callsActive.add(-1);
    series.callDuration.record(clock.nowMs() - this.#answeredMs);
  }
}
