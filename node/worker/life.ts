// Runs one endpoint session: the endpoint is created when due, aborted at its planned leave or at a drain, and finished
// when run() resolves. The events that it reports (joined, failed, broken) are counted under its group. An endpoint
// that throws or exceeds its grace period has violated its contract, which is attributed to the generator and never to
// the target.

import type { TimerEntry } from '../base/clock.ts';
import { hashInts, keyedRng, type Rng } from '../base/rng.ts';
import type { Endpoint, EndpointContext, EndpointShare, LeaveReason, SessionEvent } from '../endpoints/endpoint.ts';
import { Mile } from '../media/mile.ts';
import type { Impairment } from '../plan/impairment.ts';
import type { EndpointLife } from '../plan/plan-types.ts';
import type { ScoredMedia } from '../report/session-rows.ts';
import type { GroupPart, WorkerGroup } from './group.ts';
import type { SessionState } from './sessions.ts';
import type { Timers } from './timers.ts';

export interface RunningLife {
  readonly life: EndpointLife;
  /** Tells the endpoint to leave. Only the first call has an effect. */
  readonly leave: (reason: LeaveReason, graceMs: number) => void;
  /** Reschedules the planned leave. */
  readonly leaveAt: (atMs: number) => void;
  readonly cut: () => void;
  /** Reapplies the impairments after one has begun or ended. */
  readonly reimpair: () => void;
}

/** State shared by all sessions of a claim. */
export interface LifeScope {
  readonly group: WorkerGroup;
  readonly timers: Timers;
  readonly share: EndpointShare;
  readonly seed: number;
  readonly runStartMs: number;
  /** Returns the impairments that faults currently apply to a session. */
  readonly impairmentsOf: (life: EndpointLife) => readonly Impairment[];
  readonly valuesOf: (life: EndpointLife) => Readonly<Record<string, string>>;
}

/** Called once per session, when its endpoint has finished or been abandoned. */
export type OnGone = (life: EndpointLife) => void;

/** Time beyond its grace period after which an endpoint is abandoned. Below Timing.stopMs, by which an owner must have stopped all load. */
const OVERSTAY_MS = 600;

/**
 * A worker holds tens of thousands of these, so a session allocates only what its endpoint uses. Values, the random
 * generator and the signal are created lazily, and callbacks are created on each access instead of being stored.
 */
class Life implements RunningLife, EndpointContext {
  readonly life: EndpointLife;
  readonly dueMs: number;
  leaving: LeaveReason | null = null;
  readonly #scope: LifeScope;
  readonly #onGone: OnGone;
  #endpoint: Endpoint | null = null;
  #values: Readonly<Record<string, string>> | null = null;
  #rng: Rng | null = null;
  #mile: Mile | null = null;
  #controller: AbortController | null = null;
  /** Timer for the planned leave and, after that, for the end of the grace period. */
  #stop: TimerEntry;
  #graceMs: number;
  #session: SessionState = 'none';
  #isJoined = false;
  #hasFailed = false;
  #isGone = false;

  constructor(scope: LifeScope, life: EndpointLife, dueMs: number, onGone: OnGone) {
    this.#scope = scope;
    this.life = life;
    this.dueMs = dueMs;
    this.#onGone = onGone;
    this.#graceMs = scope.group.gracefulStopMs;
    this.#stop = this.#planLeave(this.stopAtMs);
  }

  get endpointIndex(): number {
    return this.life.endpointIndex;
  }
  get lifeIndex(): number {
    return this.life.lifeIndex;
  }
  get values(): Readonly<Record<string, string>> {
    this.#values ??= this.#scope.valuesOf(this.life);
    return this.#values;
  }
  get rng(): Rng {
    const { groupIndex, endpointIndex, lifeIndex } = this.life;
    this.#rng ??= keyedRng(this.#scope.seed, groupIndex, endpointIndex, lifeIndex);
    return this.#rng;
  }
  get mile(): Mile {
    if (this.#mile === null) {
      const { groupIndex, endpointIndex, lifeIndex } = this.life;
      this.#mile = new Mile(this.#scope.timers, hashInts(this.#scope.seed, groupIndex, endpointIndex, lifeIndex));
      this.reimpair();
    }
    return this.#mile;
  }
  get #part(): GroupPart {
    return this.#scope.group.partOf(this.endpointIndex);
  }
  get share(): EndpointShare {
    return this.#scope.share;
  }
  get stopAtMs(): number {
    return this.#scope.runStartMs + this.life.stopMs;
  }
  get runStartMs(): number {
    return this.#scope.runStartMs;
  }
  get graceMs(): number {
    return this.#graceMs;
  }
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      if (this.leaving !== null) this.#controller.abort(this.leaving);
    }
    return this.#controller.signal;
  }
  get tags(): EndpointContext['tags'] {
    return this.#part.tags;
  }
  get fail(): EndpointContext['fail'] {
    return (cause, example, fields) => {
      this.#hasFailed = true;
      this.#scope.group.sessions.hit(this.life.meetingIndex);
      this.#scope.group.targetFault(cause, example, fields);
    };
  }
  get broken(): EndpointContext['broken'] {
    return (cause, example) => {
      this.#hasFailed = true;
      this.#scope.group.generatorFault(cause, example);
    };
  }
  get joined(): EndpointContext['joined'] {
    return () => {
      if (this.#isJoined) return;
      this.#isJoined = true;
      this.#part.joinDuration.record(this.#scope.timers.nowMs() - this.dueMs);
    };
  }
  get thrownOut(): EndpointContext['thrownOut'] {
    return () => {
      this.#hasFailed = true;
      this.#isJoined = false;
    };
  }

  session(event: SessionEvent): void {
    const { group, timers } = this.#scope;
    if (!this.#isGone) this.#session = group.sessions.step(this.#session, event, timers.nowMs());
  }

  scored(media: ScoredMedia, score: number): void {
    this.#scope.group.sessions.scored(this.life.meetingIndex, media, score);
  }

  start(): void {
    const { group, timers } = this.#scope;
    group.load.started++;
    group.sessions.attend(this.life.meetingIndex, 1);
    for (const level of [group.load, group.all]) {
      level.active++;
      level.activePeak = Math.max(level.activePeak, level.active);
    }
    this.#part.startLateness.record(timers.nowMs() - this.dueMs);
    // A synchronous throw from create() or run() must behave like a rejection, because the owner has not registered
    // this session yet.
    this.#live().then(
      () => this.#gone(),
      (error) => this.#crashed(error),
    );
  }

  #live(): Promise<void> {
    try {
      this.#endpoint = this.#part.factory.create(this);
      return this.#endpoint.run();
    } catch (error) {
      return Promise.reject(error);
    }
  }

  leave(reason: LeaveReason, graceMs: number): void {
    if (this.#isGone || this.leaving !== null) return;
    const { timers } = this.#scope;
    timers.cancel(this.#stop);
    this.#graceMs = graceMs;
    this.#stop = timers.at(timers.nowMs() + graceMs + OVERSTAY_MS, () => this.#overstayed());
    this.leaving = reason;
    this.#controller?.abort(reason);
    this.#endpoint?.leave?.();
  }

  leaveAt(atMs: number): void {
    if (this.#isGone || this.leaving !== null || this.#stop.atMs === atMs) return;
    this.#scope.timers.cancel(this.#stop);
    this.#stop = this.#planLeave(atMs);
  }

  cut(): void {
    if (this.#isGone || this.leaving !== null) return;
    const mile = this.#mile;
    if (mile !== null) mile.isCut = true;
    this.#endpoint?.cut?.();
    if (mile !== null) mile.isCut = false;
  }

  reimpair(): void {
    this.#mile?.set([this.#part.impairment, ...this.#scope.impairmentsOf(this.life)]);
  }

  #planLeave(atMs: number): TimerEntry {
    const { timers, group } = this.#scope;
    return timers.at(atMs, () => this.leave('leave', group.gracefulStopMs));
  }

  #overstayed(): void {
    const { group } = this.#scope;
    group.generatorFault('overstayed', `endpoint ${this.endpointIndex} had not left ${this.#graceMs} ms after it was asked to`);
    this.#hasFailed = true;
    this.#gone();
  }

  #crashed(error: unknown): void {
    this.#hasFailed = true;
    this.#isJoined = false;
    this.#scope.group.generatorFault('contract-broken', `endpoint ${this.endpointIndex}: ${describe(error)}`);
    this.#gone();
  }

  #gone(): void {
    if (this.#isGone) return;
    this.session('over');
    this.#isGone = true;
    const { group, timers } = this.#scope;
    timers.cancel(this.#stop);
    group.sessions.attend(this.life.meetingIndex, -1);
    group.load.active--;
    group.all.active--;
    // An endpoint that never joined or was disconnected has failed as a whole. Individual failures appear in the error
    // counts.
    if (this.#hasFailed && !this.#isJoined) group.load.failed++;
    else group.load.finished++;
    this.#onGone(this.life);
  }
}

export function startLife(scope: LifeScope, life: EndpointLife, dueMs: number, onGone: OnGone): RunningLife {
  const running = new Life(scope, life, dueMs, onGone);
  running.start();
  return running;
}

const describe = (error: unknown): string => (error instanceof Error ? (error.stack ?? error.message) : String(error));
