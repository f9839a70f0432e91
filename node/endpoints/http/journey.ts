// One session of an `http` endpoint: the `before` requests, the iterations of the journey, and the `after` requests.
// Every request has a scheduled start time, which is the end of the preceding think time or the iteration's slot in the
// schedule. If the target keeps a request from starting then, that wait counts as latency (P8). This is a class so that the
// thousands of endpoints in a worker share their methods.

import type { Endpoint, EndpointContext } from '../../api/endpoint.ts';
import { exponentialBackoffMs } from '../../base/backoff.ts';
import type { Clock } from '../../base/clock.ts';
import { Pace } from '../../base/pace.ts';
import { createCookieJar } from '../../protocols/http/cookies.ts';
import { HttpSession } from '../../protocols/http/http-session.ts';
import type { IterationSeries } from '../../protocols/http/iteration-series.ts';
import { performRequestSteps } from '../../protocols/http/request-steps.ts';
import { ResponseAccount } from '../../protocols/http/response-account.ts';
import type { HttpTransport } from '../../protocols/http/transport/transport.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { CompiledJourney } from './compile.ts';
import type { HttpOptions } from './options.ts';
import { listCompiledRequests } from './program.ts';
import { JourneyRunner, type ProgramEnd, RETRY_PAUSE_MS_MIN, type RunnerOwner } from './runner.ts';

/** State shared by the endpoints of a group. */
export interface JourneyGroup extends IterationSeries {
  readonly options: HttpOptions;
  readonly journey: CompiledJourney;
  readonly transport: HttpTransport;
  readonly emptyListsOf: (list: string) => ReturnType<Recorder['rate']>;
  readonly active: Set<JourneyEndpoint>;
}

/** Upper limit of the exponential backoff between login attempts. */
const LOGIN_PAUSE_MS_MAX = 60_000;
/** Fraction of the grace period available to requests. The rest is for cleanup. */
const GRACE_FRACTION = 0.8;
/** Fraction of the grace period available to a request in flight when `after` requests must follow it. */
const GRACE_FRACTION_WITH_AFTER = 0.4;

export class JourneyEndpoint implements Endpoint, RunnerOwner {
  readonly #group: JourneyGroup;
  readonly context: EndpointContext;
  uncertainBacklogMs = 0;
  readonly #session: HttpSession;
  readonly #responses: ResponseAccount;
  readonly #runner: JourneyRunner;
  #isIdle = true;
  #isJoined = false;
  /** Time at which the endpoint was asked to leave. */
  #leaveMs = Number.NaN;

  constructor(group: JourneyGroup, context: EndpointContext) {
    this.#group = group;
    this.context = context;
    this.#responses = new ResponseAccount(context);
    this.#session = new HttpSession(group.transport, context, group.options.cookies ? createCookieJar() : null, this.#responses);
    this.#runner = new JourneyRunner(this, this.#session, context.dueMs);
  }

  get options(): HttpOptions {
    return this.#group.options;
  }

  get clock(): Clock {
    return this.#group.transport.clock;
  }

  onCapturedList(source: string, isEmpty: boolean): void {
    this.#group.emptyListsOf(source).add(isEmpty);
  }

  onRequest(isOk: boolean): void {
    this.#isIdle = false;
    if (isOk) this.#join();
  }

  /**
   * Abort listener for the context's signal. A request in flight may finish within the grace period, or is canceled
   * immediately for the reason 'now'.
   */
  handleEvent(): void {
    const { signal, graceMs } = this.context;
    this.#leaveMs = this.#group.transport.clock.nowMs();
    const graceFraction = this.#group.journey.after.length === 0 ? GRACE_FRACTION : GRACE_FRACTION_WITH_AFTER;
    this.#session.leaveBy(signal.reason === 'now' ? this.#leaveMs : this.#leaveMs + graceMs * graceFraction);
  }

  cut(): void {
    this.#session.cut();
  }

  /** Judges the pending request, once per second. Returns true if it is overdue. */
  review(nowMs: number): boolean {
    const state = this.#session.reviewPending(nowMs);
    if (state === 'streaming') this.#join(nowMs);
    return state === 'overdue';
  }

  async run(): Promise<void> {
    const { signal, dueMs } = this.context;
    signal.addEventListener('abort', this, { once: true });
    this.#group.active.add(this);
    try {
      this.#runner.dueMs = dueMs + this.#runner.thinkMs(this.#group.options.start);
      if (!(await this.#runBefore())) return;
      const isComplete = await this.#runIterations();
      if (signal.reason !== 'now') await this.#runAfter();
      // Unlike closing them, suspending lets the session end its expectations together, with one outcome.
      if (isComplete) this.#responses.suspend();
    } finally {
      signal.removeEventListener('abort', this);
      this.#group.active.delete(this);
      this.#session.release();
    }
  }

  /** Performs the `before` requests, restarting from the first after a failure. Returns false if the endpoint never joined. */
  async #runBefore(): Promise<boolean> {
    const { journey, transport, options } = this.#group;
    if (journey.before.length === 0) return true;
    const { clock } = transport;
    const context = this.context;
    const { signal } = context;
    for (let failures = 0; ; failures++) {
      const nextMs = await performRequestSteps(journey.before, {
        caller: this.#session,
        clock,
        context,
        dueMs: this.#runner.dueMs,
        phase: 'before',
      });
      if (nextMs !== null) {
        this.#session.persistState();
        this.#join();
        this.#group.delays.recordUncertainty(this.#session.uncertaintyMs);
        this.#runner.dueMs = nextMs;
        return true;
      }
      if (options.onFailure === 'leave' || failures + 1 === options.beforeAttemptsMax || signal.aborted) return false;
      const pauseMs = exponentialBackoffMs(Math.max(RETRY_PAUSE_MS_MIN, options.retryDelay), failures, LOGIN_PAUSE_MS_MAX);
      this.#runner.dueMs = Math.max(clock.nowMs(), this.#session.lastEndMs) + pauseMs;
      this.#session.resetIteration();
      if ((await clock.until(this.#runner.dueMs, signal)) === 'aborted') return false;
    }
  }

  /** Returns false if the endpoint ended in the middle of an iteration. */
  async #runIterations(): Promise<boolean> {
    const { options, journey, count, completed, recordDuration } = this.#group;
    const { clock } = this;
    const { signal, iterations: progress } = this.context;
    const session = this.#session;
    const pace = options.every === undefined ? null : new Pace(this.#runner.dueMs, options.every, this.#group.delays);
    const iterationsMax = options.repeat === 'until leave' ? Number.POSITIVE_INFINITY : options.repeat;
    let index = 0;
    let isCutShort = false;
    for (; index < iterationsMax && progress.left !== 0 && !signal.aborted && !isCutShort; index++) {
      if (pace !== null) {
        this.#runner.dueMs = pace.dueMs;
        this.#runner.backlogMs = pace.backlogMs;
        this.uncertainBacklogMs = pace.uncertainBacklogMs;
      }
      const startMs = this.#runner.dueMs;
      // An iteration is taken only when it is due, so that a waiting endpoint neither holds it back from the others nor leaves with it.
      const isDue = (pace === null || index === 0) && (startMs <= session.lastEndMs || startMs <= clock.nowMs());
      if (!isDue) await clock.until(startMs, signal, 'load');
      if (signal.aborted) {
        isCutShort = options.iterations === undefined;
        break;
      }
      if (!progress.next(options.iterations)) break;
      this.#session.resetIteration();
      session.generatorDelayMs = 0;
      session.uncertaintyMs = 0;
      this.#isIdle = true;
      let end = await this.#runner.run(journey.program);
      if (this.#isIdle && end !== 'session-ended') end = await this.#pauseAfterIdle(end);
      pace?.advance(this.#runner.endMs, session.generatorDelayMs, session.uncertaintyMs);
      isCutShort = end === 'session-ended';
      const wasAskedToLeave = isCutShort && signal.aborted;
      if (!wasAskedToLeave || progress.mustFinish) completed.add(end === 'complete');
      if (!isCutShort) progress.end?.();
      if (end !== 'complete') {
        recordDuration(false, session.lastEndMs - startMs - session.generatorDelayMs, session.lastEndMs);
        continue;
      }
      count.add(1);
      const hasNextIteration = pace === null && index + 1 < iterationsMax && progress.left !== 0;
      const isThinking = this.#runner.dueMs > this.#session.lastEndMs;
      // The think time after the last request counts only if another iteration waits for it, and only until the endpoint is asked to leave.
      if (isThinking && hasNextIteration) await clock.until(this.#runner.dueMs, signal, 'load');
      const waitedUntilMs = hasNextIteration ? this.#runner.dueMs : this.#runner.endMs;
      const endMs = isThinking ? Math.max(session.lastEndMs, Math.min(waitedUntilMs, clock.nowMs())) : session.lastEndMs;
      recordDuration(true, endMs - startMs - session.generatorDelayMs, endMs);
      this.#group.delays.recordUncertainty(session.uncertaintyMs);
    }
    if (pace !== null && signal.aborted) this.#recordUnsent(pace, iterationsMax - index);
    return !isCutShort;
  }

  /**
   * Records scheduled iterations that were never sent because the target was slower than the schedule. Their waiting
   * time counts as latency, which avoids coordinated omission.
   */
  #recordUnsent(pace: Pace, countMax: number): void {
    const { everyMs } = pace;
    const { dueCount, lateMs } = pace.unsent(this.#leaveMs, countMax);
    const count = this.context.iterations.drop?.(dueCount) ?? dueCount;
    const [call] = count < 1 ? [] : listCompiledRequests(this.#group.journey.program);
    if (call === undefined) return;
    const sinceLeavingMs = this.#group.transport.clock.nowMs() - this.#leaveMs;
    call.metrics?.unsent?.(count, lateMs, lateMs - (count - 1) * everyMs, sinceLeavingMs);
    const example = `${call.name}: ${count} scheduled requests were not sent because earlier ones took longer than ${everyMs} ms`;
    this.context.fail('never-sent', example, { request: call.name });
  }

  /** Pauses after an iteration that made no request. */
  async #pauseAfterIdle(end: ProgramEnd): Promise<ProgramEnd> {
    const { clock, options } = this;
    const { dueMs, backlogMs } = this.#runner;
    const delayMs = clock.nowMs() - dueMs - backlogMs;
    this.#session.generatorDelayMs += Math.max(0, delayMs);
    const pauseMs = Math.max(0, delayMs + Math.max(RETRY_PAUSE_MS_MIN, options.retryDelay));
    return (await this.#runner.pause(pauseMs)) === 'complete' ? end : 'session-ended';
  }

  /** Performs the `after` requests, within the remaining grace period if the endpoint was asked to leave. */
  async #runAfter(): Promise<void> {
    const { journey, transport } = this.#group;
    if (journey.after.length === 0) return;
    const context = this.context;
    const { clock } = transport;
    if (context.signal.aborted) this.#session.leaveBy(this.#leaveMs + context.graceMs * GRACE_FRACTION);
    await performRequestSteps(journey.after, { caller: this.#session, clock, context, dueMs: clock.nowMs(), phase: 'after' });
  }

  #join(atMs = this.#session.lastEndMs): void {
    if (this.#isJoined) return;
    this.#isJoined = true;
    this.context.joinedAt?.(atMs - this.#session.generatorDelayMs);
    this.context.joined();
  }
}
