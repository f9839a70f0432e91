// Drives one call for a participant: the answer, the media, and the hang-up by either side. call-script.ts performs the
// PIN and the steps in between. A failed call is reported once, with one cause.

import type { EndpointContext } from '../../api/endpoint.ts';
import { type Clock, stalledMs, TIMER_GRANULARITY_MS, type TimerEntry } from '../../base/clock.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import type { Template } from '../../plan/template.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { attendMeeting, type MeetingMember } from '../meetings/member.ts';
import type { CallExpectations } from './call-expectations.ts';
import { CallScript, type CallScriptHost } from './call-script.ts';
import { takeTurns } from './call-turns.ts';
import { describeSilence, goodbyeLost, renderOrReport, reportCallError, UNANSWERED_MS } from './error-reporting.ts';
import type { JoinTimer } from './join-timer.ts';
import type { CallSeries } from './metrics.ts';
import type { CallBehavior, CallStep } from './options.ts';
import type { Call, CallError, CallFailure, CallListener, GeneratorShare } from './types.ts';

/** State shared by the participants of a group. */
export interface CallGroup<C extends Call> {
  readonly behavior: CallBehavior<C>;
  readonly series: CallSeries;
  readonly clock: Clock;
  /** Gets the time by which each planned answer was late. */
  readonly onReply?: (latenessMs: number) => void;
  /** The causes with which a call may be refused without counting as failed, and the rate of such calls. */
  readonly expectedRejections?: { readonly causes: ReadonlySet<string>; readonly rate: CallSeries['callFailed']['out'] } | undefined;
}

/** How a call ended. A `failed` outcome has already been reported through the endpoint context. */
export type CallOutcome =
  /** Ended as planned, or by the peer when the scenario allows that. */
  | { readonly kind: 'left' | 'hung-up' }
  | { readonly kind: 'rejoin'; readonly waitMs: number }
  | { readonly kind: 'failed'; readonly retryAfterMs: number | null };

/** A call that is left after this fraction of `answerTimeout` has timed out. */
const TIMED_OUT_FRACTION = 0.95;
/** How long a rejoining participant waits for the peer to confirm the hang-up. Media that is still in flight is accepted meanwhile. */
const HANG_UP_WAIT_MS = 1_000;
/** A call that is hung up sooner after the answer, as in a test of signaling alone, need not have had any media. */
const MEDIA_CALL_MS_MIN = 500;

export class Conversation<C extends Call> implements CallListener, CallScriptHost<C> {
  /** Called when media can flow. */
  onOpened: (() => void) | null = null;
  readonly script: CallScript<C>;
  readonly #group: CallGroup<C>;
  readonly #context: EndpointContext;
  /** A transfer replaces the call, but the direction remains that of the first. */
  #call: C;
  readonly #direction: 'out' | 'in';
  readonly #expectations: CallExpectations;
  readonly #joinTimer: JoinTimer;
  readonly #onEnd: (end: CallOutcome) => void;
  #member: MeetingMember | null = null;
  #endTurns: (() => void) | null = null;
  #mediaTimer: TimerEntry | null = null;
  /** Limits the wait for the answer, and later for the end of a hang-up. */
  #waitTimer: TimerEntry | null = null;
  #answeredMs = Number.NaN;
  #hungUpMs: number | null = null;
  readonly #startedMs: number;
  #isProceeding = false;
  #hasRung = false;
  #hasReportedHangUp = false;
  #isOpened = false;
  #isMuted = false;
  /** The call was refused as the scenario expects. */
  #isRejected = false;
  #packetsAtLastCheck = 0;
  /** The outcome to report when the call is over. It is set by the code that hangs up. */
  #outcome: CallOutcome | null = null;
  #isOver = false;

  /** Takes a call that has just been placed or received. */
  constructor(
    group: CallGroup<C>,
    context: EndpointContext,
    call: C,
    expectations: CallExpectations,
    joinTimer: JoinTimer,
    onEnd: (end: CallOutcome) => void,
  ) {
    this.#group = group;
    this.#context = context;
    this.#call = call;
    this.#direction = call.direction;
    this.#expectations = expectations;
    this.#joinTimer = joinTimer;
    this.#onEnd = onEnd;
    const { series, clock, behavior } = group;
    const { answerTimeout } = behavior.options;
    this.#startedMs = clock.nowMs();
    this.script = new CallScript(behavior, clock, context.rng.float, this);
    call.listen(this);
    this.#attendMeeting();
    (call.direction === 'out' ? series.callsOut : series.callsIn).add(1);
    if (call.direction === 'in') return;
    this.#waitTimer = this.#timeOutAfter(answerTimeout, () => {
      this.#failUnanswered();
      call.hangUp();
    });
  }

  #failUnanswered(): void {
    this.#fail('no-answer', `no final response within ${this.#group.behavior.options.answerTimeout} ms`);
  }

  #attendMeeting(): void {
    const { media } = this.#call;
    const { clock, behavior } = this.#group;
    const { turns } = behavior.options;
    const context = this.#context;
    const { video, pictures } = behavior.options.media;
    const videoSubscriptions = (): number => (media.expectsVideo() ? Number.POSITIVE_INFINITY : 0);
    let member = attendMeeting(context, {
      dialedMs: this.#startedMs,
      isPublisher: true,
      subscriptions: () => (media.expectsAudio() ? Number.POSITIVE_INFINITY : 0),
      takesTurns: turns !== undefined,
      video: video ? { hasCamera: true, mayDecode: pictures !== false, subscriptions: videoSubscriptions } : undefined,
    });
    if (member !== null && !media.setMember(member)) {
      member.close();
      member = null;
    }
    this.#member = member;
    if (turns !== undefined) this.#endTurns = takeTurns({ ...turns, clock, context, member, setTalking: (isOn) => media.setTalking(isOn) });
  }

  #leaveMeeting(): void {
    this.#member?.close();
    this.#endTurns?.();
  }

  get call(): C {
    return this.#call;
  }

  get isEnding(): boolean {
    return this.#outcome !== null || this.#isOver;
  }

  render(template: Template): string | null {
    return renderOrReport(template, this.#context);
  }

  sendDtmf(digits: string): number | null {
    return this.#call.media.sendDtmf(digits);
  }

  enterMeeting(): void {
    this.#member?.enter();
  }

  leaveAt(step: CallStep<C> | undefined): void {
    this.leave(this.#outcomeOf(step));
  }

  setMuted(isMuted: boolean): void {
    this.#isMuted = isMuted;
    this.#call.media.setMuted(isMuted);
  }

  /** Hangs up. `onEnd` is called once the peer has responded. */
  leave(end: CallOutcome = { kind: 'left' }): void {
    if (this.#isOver) return;
    this.#failIfTimedOut();
    this.#outcome ??= end;
    this.#stopTimers();
    this.#hangUp();
    if (end.kind === 'rejoin' && !this.#isOver) this.#waitTimer = this.#timeOutAfter(HANG_UP_WAIT_MS, () => this.#finish());
  }

  /** A session as long as `answerTimeout` ends just before that timer, because its call began a moment after it. */
  #failIfTimedOut(): void {
    const { clock, behavior } = this.#group;
    const waitedMs = clock.nowMs() - this.#startedMs;
    const isWaiting = this.#direction === 'out' && Number.isNaN(this.#answeredMs);
    if (isWaiting && waitedMs >= behavior.options.answerTimeout * TIMED_OUT_FRACTION)
      this.#fail('no-answer', `no final response within ${Math.round(waitedMs)} ms`);
  }

  /** Hangs up without waiting for the peer. */
  abandon(): void {
    if (this.#isOver) return;
    // A transaction takes longer to time out than an endpoint has to leave.
    const waitedMs = this.#group.clock.nowMs() - (this.#hungUpMs ?? Number.POSITIVE_INFINITY);
    if (waitedMs > UNANSWERED_MS && !Number.isNaN(this.#answeredMs))
      this.hangUpFailed(goodbyeLost(`the call had not ended ${Math.round(waitedMs)} ms after the hang-up`));
    this.leave();
    this.#finish();
  }

  /** Stops media first, because packets that arrive after the peer has confirmed the hang-up belong to no call. */
  #hangUp(): void {
    this.#hungUpMs ??= this.#group.clock.nowMs();
    this.#leaveMeeting();
    this.#call.media.leave();
    this.#call.hangUp();
  }

  proceeding(): void {
    this.#isProceeding = true;
  }

  /** Only the first ringing indication is measured, even if the call forks to several phones. */
  ringing(responseMs: number, share?: GeneratorShare): void {
    this.#isProceeding = true;
    if (this.#isOver || this.#hasRung) return;
    this.#hasRung = true;
    this.#group.series.ringing.record(responseMs, share);
  }

  earlyMedia(atMs: number, responseMs: number, share?: GeneratorShare): void {
    if (this.isEnding) return;
    const startMs = atMs - responseMs;
    this.#startMedia(atMs, (firstMs, uncertaintyMs) =>
      this.#group.series.earlyMedia.record(Math.max(atMs, firstMs) - startMs, {
        ...share,
        uncertaintyMs: (share?.uncertaintyMs ?? 0) + uncertaintyMs,
      }),
    );
    this.script.beginEarly();
  }

  answered(atMs: number, responseMs: number, share?: GeneratorShare): void {
    if (this.#isOver) return;
    const { series, clock, behavior } = this.#group;
    if (this.#waitTimer !== null) clock.cancel(this.#waitTimer);
    // The timer lets waiting messages go first, even if they arrived after its time.
    const isLate = share !== undefined && responseMs - (share.uncertaintyMs ?? 0) > behavior.options.answerTimeout;
    if (isLate && this.#direction === 'out') this.#failUnanswered();
    if (this.#outcome !== null) return this.#hangUp();
    this.#answeredMs = atMs;
    this.#packetsAtLastCheck = this.#call.media.packetsReceived();
    series.callsActive.add(1);
    if (this.#direction === 'out') {
      series.callSetup.record(responseMs, share);
      this.#joinTimer.exclude(share);
      this.#context.reportDuration?.('call setup', responseMs);
    }
    this.#watchMedia(behavior.options.media.firstPacketTimeout, 'media-silent');
  }

  opened(atMs: number): void {
    if (this.isEnding) return;
    const { media } = this.#call;
    const { options } = this.#group.behavior;
    this.#isOpened = true;
    this.#accountConversation(true);
    this.onOpened?.();
    this.#expectations.endOutage();
    media.expectDelivery(this.#expectations, (cause, detail) => this.requestRejected(cause, detail), this.#direction === 'out');
    this.#startMedia(atMs, (firstMs, uncertaintyMs) => {
      if (options.joinedWhen === 'media') this.#join(Math.max(atMs, firstMs), uncertaintyMs);
    });
    if (options.joinedWhen === 'answered' || !media.expectsPackets()) this.#join(atMs);
    this.script.begin();
  }

  replaced(call: Call, atMs: number): void {
    const { clock, behavior } = this.#group;
    const { media } = call;
    this.#leaveMeeting();
    this.#call.media.close();
    this.#call = call as C;
    this.#attendMeeting();
    call.listen(this);
    if (!this.#isOpened) {
      // Another party has picked up the call while it was ringing.
      this.answered(atMs, atMs - this.#startedMs);
      return this.opened(atMs);
    }
    this.#expectations.suspend();
    this.#member?.enter();
    media.setMuted(this.#isMuted);
    media.expectDelivery(this.#expectations, (cause, detail) => this.requestRejected(cause, detail));
    media.start(atMs, (firstMs) => this.#join(firstMs));
    if (this.#mediaTimer !== null) clock.cancel(this.#mediaTimer);
    this.#packetsAtLastCheck = 0;
    this.#watchMedia(behavior.options.media.firstPacketTimeout, 'media-silent');
  }

  /** The peer may wait for our acknowledgment or our media, so any delay of ours can have postponed its first packet. */
  #startMedia(atMs: number, onFirstPacket: (firstMs: number, uncertaintyMs: number) => void): void {
    const { clock } = this.#group;
    const unreadMs = clock.nowMs() - atMs;
    const stalledBeforeMs = stalledMs(clock);
    this.#call.media.start(atMs, (firstMs) => {
      const latenessMs = (unreadMs > TIMER_GRANULARITY_MS ? unreadMs : 0) + stalledMs(clock) - stalledBeforeMs;
      onFirstPacket(firstMs, Math.min(latenessMs, Math.max(0, firstMs - atMs)));
    });
  }

  #join(atMs: number, uncertaintyMs = 0): void {
    this.#joinTimer.join(atMs, uncertaintyMs);
    if (this.#outcome === null) this.#context.session?.('up');
  }

  unusable(cause: string, detail: string, side: CallFailure['side'] = 'target'): void {
    if (this.#isOver) return;
    this.#fail(cause, detail, { side });
    this.#stopTimers();
    this.#hangUp();
  }

  requestRejected(cause: string, detail: string): void {
    if (!this.#isOver) reportCallError({ cause, detail, side: 'target' }, this.#group.series, this.#context);
  }

  canceled(): void {
    if (this.#isOver) return;
    this.#outcome ??= { kind: 'hung-up' };
    this.#finish();
  }

  hangUpFailed(error: CallError): void {
    if (this.#hasReportedHangUp) return;
    this.#hasReportedHangUp = true;
    reportCallError(error, this.#group.series, this.#context);
  }

  failed(failure: CallFailure): void {
    if (this.#isOver) return;
    this.#fail(failure.cause, failure.detail, failure);
    this.#finish();
  }

  ended(by: string, detail: string): void {
    if (this.#isOver) return;
    if (this.#outcome === null) {
      const mayEnd = this.#direction === 'in' || this.#context.streamPolicy?.('connection') !== undefined;
      const { peerHangUp = mayEnd ? 'normal' : 'failure' } = this.#group.behavior.options;
      if (by === 'remote' && peerHangUp === 'normal') this.#outcome = { kind: 'hung-up' };
      else this.#fail(by === 'remote' ? 'dropped' : `ended-${by}`, detail);
    }
    this.#finish();
  }

  /**
   * Fails the call if no media arrives within `withinMs`. Answering and then sending nothing is the most common fault
   * of conference bridges, and signaling does not reveal it.
   */
  #watchMedia(withinMs: number, cause: string): void {
    const { behavior } = this.#group;
    const { media } = this.#call;
    // A hold may end just before the next check.
    const wasExpecting = media.expectsPackets();
    this.#mediaTimer = this.#timeOutAfter(withinMs, () => {
      const received = media.packetsReceived();
      if (wasExpecting && media.expectsPackets() && received === this.#packetsAtLastCheck) {
        const rejection = media.rejection();
        const hint = this.#isOpened ? media.silenceHint(withinMs) : 'the call was answered, but signaling has not opened the media';
        media.markLost();
        if (rejection === null) this.#fail(cause, describeSilence(withinMs, hint));
        else this.#fail('channel-rejected', rejection);
        return this.#hangUp();
      }
      media.checkVideo(withinMs);
      media.checkDeclined();
      this.#packetsAtLastCheck = received;
      this.#watchMedia(behavior.options.media.idleTimeout, 'media-lost');
    });
  }

  #outcomeOf(step: CallStep<C> | undefined): CallOutcome {
    return step?.kind === 'rejoin' ? { kind: 'rejoin', waitMs: drawThinkMs(step.think, this.#context.rng.float) } : { kind: 'left' };
  }

  /** Reports the first failure of this call. Follow-on failures are ignored. */
  #fail(cause: string, detail: string, { side = 'target', fields, retryAfterMs = null }: Partial<CallFailure> = {}): void {
    if (this.#outcome !== null) return;
    // A call that never rang has not reached a callee who could ignore it.
    const isRefusal = this.#direction === 'out' && Number.isNaN(this.#answeredMs) && (cause !== 'no-answer' || this.#hasRung);
    if (isRefusal && this.#group.expectedRejections?.causes.has(cause) === true) {
      this.#isRejected = true;
      this.#accountConversation(false);
      this.#outcome = this.#outcomeOf(this.#group.behavior.steps.find(({ kind }) => kind === 'rejoin'));
      return;
    }
    this.#outcome = { kind: 'failed', retryAfterMs };
    this.#context.session?.(side === 'target' ? 'lost' : 'over');
    if (side === 'generator') this.#expectations.close();
    else this.#context.countAttempt?.('call', true, this.#call.route);
    reportCallError({ cause, detail, fields, side }, this.#group.series, this.#context);
  }

  /** A rejected call stays `waiting` in the delivery account, which fails a group only if none of its calls was answered. */
  #accountConversation(hasBegun: boolean): void {
    if (this.#group.expectedRejections === undefined) return;
    const expectation = this.#context.expect('conversation', { withinMs: Number.POSITIVE_INFINITY });
    if (hasBegun) expectation.attempt(true);
    expectation.close();
  }

  #finish(): void {
    // A hang-up may end the call synchronously, in which case this method is entered twice.
    if (this.#isOver) return;
    this.#isOver = true;
    const { series, clock } = this.#group;
    this.#stopTimers();
    this.#leaveMeeting();
    if (this.#isOpened) for (const reason of this.#call.media.unmeasured()) series.unmeasured(reason).add(1);
    this.#call.media.close();
    if (!Number.isNaN(this.#answeredMs)) {
      series.callsActive.add(-1);
      series.callDuration.record(clock.nowMs() - this.#answeredMs);
    }
    const isUnanswered = Number.isNaN(this.#answeredMs) && this.#outcome?.kind !== 'failed' && !this.#isRejected;
    const waitedMs = clock.nowMs() - this.#startedMs;
    if (isUnanswered && this.#direction === 'out' && !this.#isProceeding && waitedMs > UNANSWERED_MS) {
      this.#outcome = null;
      this.#fail(UNANSWERED, `no response of any kind within ${Math.round(waitedMs)} ms`);
    }
    this.#failIfRequestOverdue();
    const end = this.#outcome ?? { kind: 'left' };
    // A call that is left while ringing, or before its media opens, counts as neither successful nor failed.
    const isUndecided = isUnanswered || (this.#direction === 'out' && !this.#isOpened && !this.#isRejected);
    if (end.kind !== 'failed' && isUndecided) series.unanswered.add(1);
    else {
      // A call that fails after its answer counts in the stage that broke it, however long ago it was placed.
      const wasDropped = end.kind === 'failed' && !Number.isNaN(this.#answeredMs);
      series.callFailed[this.#direction].add(end.kind === 'failed', 1, wasDropped ? undefined : waitedMs);
      if (end.kind !== 'failed') this.#context.countAttempt?.('call', false, this.#call.route);
      if (this.#direction === 'out') this.#group.expectedRejections?.rate.add(this.#isRejected, 1, waitedMs);
    }
    if (end.kind !== 'failed' && (this.#hungUpMs ?? clock.nowMs()) - this.#answeredMs < MEDIA_CALL_MS_MIN) this.#expectations.suspend();
    // A callee does not redial, so its session ends even after a failure.
    if (end.kind !== 'failed' || this.#direction === 'in') {
      this.#context.session?.('over');
      this.#expectations.close();
    }
    this.script.failCommands();
    this.#onEnd(end);
  }

  /** A longer call would have failed when the request timed out. */
  #failIfRequestOverdue(): void {
    const detail = this.#call.failOverdueRequest?.() ?? null;
    if (detail === null || this.#outcome?.kind === 'failed') return;
    this.#outcome = null;
    this.#fail(UNANSWERED, detail);
  }

  #timeOutAfter(ms: number, callback: () => void): TimerEntry {
    const { clock } = this.#group;
    return clock.at(clock.nowMs() + ms, callback, 'timeout');
  }

  #stopTimers(): void {
    for (const entry of [this.#mediaTimer, this.#waitTimer]) if (entry !== null) this.#group.clock.cancel(entry);
    this.script.stop();
  }
}
