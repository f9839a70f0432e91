// Runs one participant's session, independent of the protocol. The participant opens its signaling, registers if
// configured, and then places calls (redialing as the scenario specifies) or answers them. On a graceful stop it hangs
// up and then unregisters. conversation.ts handles each call.

import type { Endpoint, EndpointContext } from '../../api/endpoint.ts';
import { startAfterTimerMs, type TimerEntry } from '../../base/clock.ts';
import { networkCause } from '../../base/network-cause.ts';
import type { ExampleWriter } from '../../base/trace/session-history.ts';
import { drawThinkMs } from '../../plan/option-schemas.ts';
import { CallExpectations } from './call-expectations.ts';
import { type CallGroup, type CallOutcome, Conversation } from './conversation.ts';
import { reportCallError } from './error-reporting.ts';
import { JoinTimer } from './join-timer.ts';
import type { Call, CallSignaling, IncomingCall, IncomingCallHandler } from './types.ts';

/** Fractions of the grace period allowed for hanging up and for unregistering afterwards. */
const HANG_UP_GRACE_FRACTION = 0.6;
const UNREGISTER_GRACE_FRACTION = 0.3;
/** Minimum delay between calls, regardless of the scenario, so that a peer that rejects immediately is not called in a tight loop. */
const REDIAL_MS_MIN = 10;

/** Lets a script control a participant's calls. A callee then takes only one call. */
export interface CallController<C extends Call> {
  /** Called for each call that is placed or received. */
  started(conversation: Conversation<C>): void;
  ended(): void;
  /** Calls `answer` once the script wants the incoming call to be answered. */
  whenAccepted(answer: () => void): void;
}

export class CallParticipant<C extends Call> implements Endpoint, IncomingCallHandler<C> {
  readonly #group: CallGroup<C>;
  readonly #context: EndpointContext;
  readonly #signaling: CallSignaling<C>;
  readonly #expectations: CallExpectations;
  readonly #joinTimer: JoinTimer;
  readonly #controller: CallController<C> | undefined;
  #conversation: Conversation<C> | null = null;
  #latestMedia: C['media'] | null = null;
  /** Ends a hang-up that takes too long. It would keep the session in memory if it outlived the call. */
  #graceTimer: TimerEntry | null = null;
  #isDone = false;
  /** Notifies `#waitForCalls` that a call has ended. */
  #onCallEnd: () => void = () => {};

  constructor(group: CallGroup<C>, context: EndpointContext, signaling: CallSignaling<C>, controller?: CallController<C>) {
    this.#controller = controller;
    this.#group = group;
    this.#context = context;
    this.#joinTimer = new JoinTimer(context, group.series.delays);
    this.#signaling = signaling;
    this.#expectations = new CallExpectations(context, group.behavior.options.media.firstPacketTimeout);
  }

  async run(): Promise<void> {
    const { clock, behavior } = this.#group;
    const { signal, dueMs } = this.#context;
    const { registration } = this.#signaling;
    signal.addEventListener('abort', this, { once: true });
    this.#context.addHistory?.(this);
    try {
      const isReady = (await this.#open()) && (registration === null || (await registration.register()));
      if (signal.aborted) return;
      if (!isReady) return this.#context.session?.('lost');
      const timing = this.#signaling.excludesGeneratorDelay ? registration?.timing : undefined;
      const readyMs = registration === null ? dueMs : (timing?.atMs ?? clock.nowMs());
      if (this.#signaling.excludesGeneratorDelay) this.#joinTimer.exclude(timing ?? { generatorDelayMs: 0 });
      if (!behavior.isCalling) await this.#waitForCalls(readyMs);
      // The first call is scheduled for the session start, or for the end of registration if there is one.
      else await this.#makeCalls(readyMs);
    } finally {
      signal.removeEventListener('abort', this);
      await this.#unregister();
      this.#signaling.close();
    }
  }

  /** Handles the abort event of the context's signal. */
  handleEvent(): void {
    const { signal, graceMs } = this.#context;
    const { clock } = this.#group;
    const conversation = this.#conversation;
    if (conversation === null) return this.#onCallEnd();
    if (signal.reason === 'now') return conversation.abandon();
    this.#graceTimer = clock.at(clock.nowMs() + graceMs * HANG_UP_GRACE_FRACTION, () => conversation.abandon(), 'timeout');
    conversation.leave();
  }

  writeHistory(writer: ExampleWriter): void {
    this.#latestMedia?.writeHistory?.(writer);
  }

  cut(): void {
    this.#signaling.cut?.();
  }

  async #open(): Promise<boolean> {
    try {
      return await this.#signaling.open(this.#group.behavior.isCalling ? null : this, () => this.isBusy());
    } catch (error) {
      const { side, cause } = networkCause(error as Error & { code?: string });
      reportCallError({ side, cause, detail: (error as Error).message }, this.#group.series, this.#context);
      return false;
    }
  }

  async #makeCalls(firstDueMs: number): Promise<void> {
    const { clock } = this.#group;
    const { signal } = this.#context;
    const { excludesGeneratorDelay } = this.#signaling;
    let dueMs = firstDueMs;
    let failures = 0;
    while (!signal.aborted) {
      const outcome = await this.#callOnce(dueMs);
      if ((outcome.kind !== 'rejoin' && outcome.kind !== 'failed') || signal.aborted) return;
      if (outcome.kind === 'rejoin') failures = 0;
      const waitMs = outcome.kind === 'rejoin' ? outcome.waitMs : this.#redialMs(outcome, failures++);
      if (waitMs === null) return;
      dueMs = clock.nowMs() + Math.max(REDIAL_MS_MIN, waitMs);
      if ((await clock.until(dueMs, signal, excludesGeneratorDelay ? 'load' : undefined)) === 'aborted') return;
      if (!excludesGeneratorDelay) dueMs = startAfterTimerMs(dueMs, clock.nowMs());
      const blocked = this.#signaling.blocked?.() ?? null;
      if (blocked === null) continue;
      if (!(await blocked)) return;
      dueMs = clock.nowMs();
    }
  }

  /** Returns the delay before the next attempt, or null if there are no more attempts. */
  #redialMs({ retryAfterMs }: Extract<CallOutcome, { kind: 'failed' }>, failures: number): number | null {
    const { redial } = this.#group.behavior.options;
    if (redial === undefined || failures >= redial.attempts) return null;
    return Math.max(retryAfterMs ?? 0, drawThinkMs(redial.wait, this.#context.rng.float) * redial.factor ** failures);
  }

  #callOnce(dueMs: number): Promise<CallOutcome> {
    const call = this.#signaling.dial(dueMs);
    if (call === null) return Promise.resolve({ kind: 'left' });
    return new Promise((resolve) => this.#startConversation(call, resolve));
  }

  #startConversation(call: C, onEnd: (outcome: CallOutcome) => void): Conversation<C> {
    const conversation = new Conversation(this.#group, this.#context, call, this.#expectations, this.#joinTimer, (outcome) => {
      this.#conversation = null;
      if (this.#graceTimer !== null) this.#group.clock.cancel(this.#graceTimer);
      this.#controller?.ended();
      onEnd(outcome);
    });
    this.#conversation = conversation;
    this.#latestMedia = call.media;
    this.#controller?.started(conversation);
    return conversation;
  }

  async #waitForCalls(readyMs: number): Promise<void> {
    const { signal } = this.#context;
    this.#joinTimer.join(readyMs);
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#onCallEnd = () => {
        if (signal.aborted || this.#controller !== undefined) resolve();
      };
    });
    this.#isDone = true;
  }

  isBusy(): boolean {
    return this.#conversation !== null || this.#isDone || this.#context.signal.aborted;
  }

  take(call: C & IncomingCall): void {
    const { behavior, clock, onReply } = this.#group;
    const conversation = this.#startConversation(call, () => this.#onCallEnd());
    const { ring = true, after } = behavior.options.answer ?? {};
    if (ring) call.ring();
    const afterMs = after === undefined ? 0 : drawThinkMs(after, this.#context.rng.float);
    const answerNow = (): void => {
      if (this.#conversation === conversation) call.answer();
    };
    const answer = (fromMs = clock.nowMs()): void => {
      if (afterMs <= 0) return answerNow();
      const dueMs = fromMs + afterMs;
      clock.at(dueMs, () => {
        onReply?.(clock.nowMs() - dueMs);
        answerNow();
      });
    };
    if (this.#controller === undefined) answer(call.arrivedMs);
    else this.#controller.whenAccepted(answer);
  }

  async #unregister(): Promise<void> {
    const { registration } = this.#signaling;
    const { signal, graceMs } = this.#context;
    if (registration === null) return;
    const unregistration = registration.unregister();
    if (signal.reason === 'now') return;
    const { clock } = this.#group;
    await Promise.race([unregistration, clock.until(clock.nowMs() + graceMs * UNREGISTER_GRACE_FRACTION)]);
  }
}
