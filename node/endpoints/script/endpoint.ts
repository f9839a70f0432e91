// Runs the session of one scripted user: its iterations on their schedule, then its cleanup functions, and then the
// closing of all that it holds. The script is not trusted to end, so each stage has a share of the grace period.

import type { Endpoint, EndpointContext } from '../../api/endpoint.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { Pace } from '../../base/pace.ts';
import type { IterationSeries } from '../../protocols/http/iteration-series.ts';
import type { ScriptGroup } from './group.ts';
import type { User } from './public.ts';
import { runAsUser } from './rated-failures.ts';
import { ScriptSession } from './session.ts';
import { ScriptUser } from './user.ts';

export type ScriptFunction = (user: User, setupData: unknown) => unknown;

/** What the iterations of a group share. */
export interface IterationState extends IterationSeries {
  readonly iterate: ScriptFunction;
  readonly setupData: unknown;
}

/** The fractions of the grace period at which each stage ends. */
const GRACE_FRACTION = { script: 0.7, scriptWithCleanup: 0.4, cleanup: 0.7, close: 0.85, end: 0.95 } as const;
/** With less time than this, a script that does not end is not to blame. */
const STUCK_MS_MIN = 1000;
/** Pause after an iteration that never waited, so that it does not occupy a core. */
const IDLE_PAUSE_MS = 1;
/** Waits can end without I/O, as for a message that has arrived, so other users get their turn after this many iterations. */
const ITERATIONS_PER_YIELD = 64;

const STUCK =
  'the script did not return when its user left: it awaits something else than the user object; wait with user.sleep, user.measure or user.signal';

/** Runs a function of the script, and ends its session in time. */
export class ScriptRunner {
  readonly session: ScriptSession;
  readonly user: User;
  /** The time at which the user was asked to leave or its script ended. */
  protected leftAtMs = Number.NaN;
  #deadline: TimerEntry | null = null;
  /** Ends the current stage without waiting for its work. */
  #abandon: (() => void) | null = null;

  constructor(group: ScriptGroup, context: EndpointContext) {
    this.session = new ScriptSession(group, context);
    this.user = new ScriptUser(this.session);
  }

  cut(): void {
    for (const resource of [...this.session.resources]) resource.cut?.();
  }

  leave(): void {
    const { session } = this;
    if (!Number.isNaN(this.leftAtMs)) return session.context.leaving === 'now' ? this.#limit(0) : undefined;
    this.leftAtMs = session.group.context.clock.nowMs();
    this.#limit(session.cleanups === null ? GRACE_FRACTION.script : GRACE_FRACTION.scriptWithCleanup);
    session.interrupt();
  }

  /** `work` must not reject. */
  async complete(work: () => Promise<void>): Promise<void> {
    const { session } = this;
    session.group.sessions.add(session);
    const script = this.#stage(work);
    session.onSpin = this.#abandon;
    await script;
    this.leave();
    const { cleanups } = session;
    if (cleanups !== null && session.context.leaving !== 'now') {
      this.#limit(GRACE_FRACTION.cleanup);
      await this.#stage(() => this.#cleanUp(cleanups));
    }
    session.isActive = false;
    const byMs = this.#timeAt(GRACE_FRACTION.close);
    this.#limit(GRACE_FRACTION.end, false);
    await this.#stage(() => Promise.allSettled([...session.resources].map(async (resource) => resource.close(byMs))));
    if (this.#deadline !== null) session.group.context.clock.cancel(this.#deadline);
    session.group.sessions.delete(session);
    session.end();
  }

  async #cleanUp(cleanups: (() => unknown)[]): Promise<void> {
    const { session } = this;
    // The background tasks get their rejections first, so that they do not continue beside the cleanup.
    await new Promise<void>((resolve) => session.group.context.clock.at(session.group.context.clock.nowMs(), resolve));
    session.isActive = true;
    for (let cleanup = cleanups.pop(); cleanup !== undefined; cleanup = cleanups.pop()) {
      try {
        await cleanup();
      } catch (error) {
        session.reportException(error);
      }
    }
  }

  /** Resolves when the work is done or has been abandoned. */
  #stage(work: () => Promise<unknown>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#abandon = resolve as () => void;
      work().then(resolve, reject);
    });
  }

  #timeAt(fraction: number): number {
    const { leaving, graceMs } = this.session.context;
    return this.leftAtMs + (leaving === 'now' ? 0 : graceMs * fraction);
  }

  /** Sets the end of the current stage. Its operations are then interrupted, and the script has one more turn to unwind. */
  #limit(fraction: number, isScript = true): void {
    const { session } = this;
    const { clock } = session.group.context;
    const atMs = this.#timeAt(fraction);
    session.leaveByMs = atMs;
    if (this.#deadline !== null) clock.cancel(this.#deadline);
    this.#deadline = clock.at(atMs, () => {
      session.interrupt();
      this.#deadline = clock.at(clock.nowMs() + 1, () => {
        if (isScript && atMs - this.leftAtMs >= STUCK_MS_MIN) session.reportException(new Error(STUCK));
        else if (isScript && session.context.leaving !== 'now') session.group.countMistake('own-wait');
        this.#abandon?.();
      });
    });
  }
}

export class ScriptEndpoint extends ScriptRunner implements Endpoint {
  readonly #state: IterationState;

  constructor(group: ScriptGroup, context: EndpointContext, state: IterationState) {
    super(group, context);
    this.#state = state;
  }

  run(): Promise<void> {
    return this.complete(() => runAsUser(this.session, () => this.#iterate()));
  }

  async #iterate(): Promise<void> {
    const { session } = this;
    const { context } = session;
    const { options, clock } = session.group.context;
    const { iterate, setupData, count, completed, delays, recordDuration } = this.#state;
    const countMax = options.repeat === 'until leave' ? Number.POSITIVE_INFINITY : options.repeat;
    const pace = options.every === undefined ? null : new Pace(context.dueMs, options.every, delays);
    let dueMs = context.dueMs;
    let index = 0;
    for (; index < countMax && context.leaving === null && context.iterations.left !== 0; index++) {
      // The timer spreads the paced iterations that a stall has held up.
      const mustYield = pace === null ? index % ITERATIONS_PER_YIELD === ITERATIONS_PER_YIELD - 1 : index > 0;
      if ((mustYield || dueMs > clock.nowMs()) && !(await session.waitUntil(dueMs))) break;
      // An iteration is taken only when it is due, so that a waiting user does not hold one back from the others.
      if (!context.iterations.next(options.iterations)) return;
      session.beginIteration(dueMs, pace?.backlogMs, pace?.uncertainBacklogMs);
      let isComplete = true;
      try {
        await iterate(this.user, setupData);
      } catch (error) {
        isComplete = false;
        session.reportException(error);
        session.abortIteration();
      }
      const end = session.path.point();
      recordDuration(isComplete, end.idealMs - dueMs, end.atMs);
      if (isComplete) {
        count.add(1);
        session.completeIteration();
      }
      const uncertaintyMs = end.idealMs - end.earliestMs;
      delays.recordUncertainty(uncertaintyMs);
      const backgroundMs = Math.min(session.path.backgroundMs, uncertaintyMs);
      pace?.advance(end.atMs, end.atMs - end.idealMs + backgroundMs, uncertaintyMs - backgroundMs);
      const wasCutShort = !isComplete && context.leaving !== null;
      if (!wasCutShort || context.iterations.mustFinish) completed.add(isComplete);
      if (!wasCutShort) context.iterations.end?.();
      // An exception skips the script's own sleeps, which must not multiply the load.
      const pauseMs = Math.max(isComplete ? 0 : options.retryDelay, session.hasWaited ? 0 : IDLE_PAUSE_MS);
      dueMs = pace?.dueMs ?? (pauseMs > 0 ? end.atMs + pauseMs : end.dueMs);
    }
    if (pace !== null && context.leaving !== null) this.#recordUnsent(pace, countMax - index);
  }

  /** The wait of iterations that the target kept from beginning counts as latency, which avoids coordinated omission. */
  #recordUnsent(pace: Pace, countMax: number): void {
    const { everyMs } = pace;
    const { dueCount, lateMs } = pace.unsent(this.leftAtMs, countMax);
    const count = this.session.context.iterations.drop?.(dueCount) ?? dueCount;
    if (count < 1) return;
    const { firstRequest, context } = this.session;
    const sinceLeavingMs = this.session.group.context.clock.nowMs() - this.leftAtMs;
    firstRequest?.metrics.unsent?.(count, lateMs, lateMs - (count - 1) * everyMs, sinceLeavingMs);
    const example = `${count} scheduled iterations did not begin, because earlier ones took longer than ${everyMs} ms`;
    context.fail('never-sent', example, firstRequest === null ? {} : { request: firstRequest.name });
  }
}
