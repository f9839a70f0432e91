// Follows a user through operations that may overlap, and computes when it would have come this far in a generator without any
// delay (P8). A time that spans several operations, such as an iteration or the startup of a player, is measured in this ideal
// time. Subtracting the sum of their delays instead would count a stall once for each parallel operation.

import { type Clock, stalledMs } from '../../base/clock.ts';

/** How far a user has come. An operation keeps the point at which it began. */
export interface PathPoint {
  /** The scheduled start of an operation that begins here. */
  readonly dueMs: number;
  /** The part of the time since `dueMs` in which the target was still serving earlier iterations. It counts as latency. */
  readonly backlogMs: number;
  /** The time without the known delays of the generator. */
  readonly idealMs: number;
  /** The time without its possible delays too. */
  readonly earliestMs: number;
  /** The clock's time, and the worker's total stall time. */
  readonly atMs: number;
  readonly stalledMs: number;
}

/** An `HttpResponse` is one. */
export interface TimedWait {
  readonly endMs: number;
  /** It includes the backlog. */
  readonly latencyMs: number;
  readonly uncertaintyMs: number;
}

let turn = 0;
let isTurnEnding = false;
const SETTLED = Promise.resolve();

function endTurn(): void {
  turn++;
  isTurnEnding = false;
}
/** A tick that a microtask requests runs after all other microtasks. */
const endTurnAfterMicrotasks = (): void => process.nextTick(endTurn);

/** Identifies the current callback of the event loop with its microtasks. Within one turn, the worker only computes. */
function currentTurn(): number {
  if (!isTurnEnding) void SETTLED.then(endTurnAfterMicrotasks);
  isTurnEnding = true;
  return turn;
}

export class CriticalPath {
  /** The part of the path's uncertainty that comes from waits older than the path. It makes no backlog. */
  backgroundMs = 0;
  readonly #clock: Clock;
  #point: PathPoint;
  #restartedMs = Number.NEGATIVE_INFINITY;
  #turn = Number.NaN;

  constructor(clock: Clock) {
    const nowMs = clock.nowMs();
    this.#clock = clock;
    this.#point = this.#moveTo(nowMs, 0, nowMs, nowMs);
  }

  /** Starts a new path. All time since `dueMs` is the generator's delay, except the backlog. */
  restart(dueMs: number, backlogMs = 0): void {
    this.backgroundMs = 0;
    this.#restartedMs = this.#moveTo(dueMs, backlogMs, dueMs + backlogMs, dueMs + backlogMs).atMs;
  }

  /** Returns the current point. Since the last one, the worker has either computed, or the user has waited for something unknown. */
  point(): PathPoint {
    const { dueMs, backlogMs, idealMs, earliestMs } = this.#point;
    if (this.#turn === turn) return this.#moveTo(dueMs, backlogMs, idealMs, earliestMs);
    const { endMs, latencyMs, uncertaintyMs } = this.waitSince(this.#point);
    const waitedMs = latencyMs - backlogMs;
    return this.#moveTo(endMs - backlogMs, backlogMs, idealMs + waitedMs, earliestMs + waitedMs - uncertaintyMs);
  }

  /** Times a wait that ends now and has no timestamps, so that any stall of the worker may have prolonged it. */
  waitSince(start: PathPoint): TimedWait {
    const endMs = this.#clock.nowMs();
    const waitedMs = endMs - start.atMs;
    return { endMs, latencyMs: start.backlogMs + waitedMs, uncertaintyMs: Math.min(waitedMs, stalledMs(this.#clock) - start.stalledMs) };
  }

  /** Continues after a wait that has just ended. Of overlapping waits, the one that would have ended last decides. */
  advance(start: PathPoint, { endMs, latencyMs, uncertaintyMs }: TimedWait): void {
    const waitedMs = latencyMs - start.backlogMs;
    const idealMs = Math.max(this.#point.idealMs, start.idealMs + waitedMs);
    // A wait that is older than the path, such as a feed or a background task, may not have held up the user at all.
    const isBackground = start.atMs < this.#restartedMs;
    if (isBackground) this.backgroundMs += idealMs - this.#point.idealMs;
    const certainMs = isBackground ? Number.NEGATIVE_INFINITY : start.earliestMs + waitedMs - uncertaintyMs;
    const earliestMs = Math.max(this.#point.earliestMs, certainMs);
    this.#moveTo(endMs, 0, idealMs, earliestMs);
  }

  /** Continues after the user has let others run, which is a delay of the generator. */
  returnTo({ dueMs, backlogMs }: PathPoint): void {
    this.#moveTo(dueMs, backlogMs, this.#point.idealMs, this.#point.earliestMs);
  }

  #moveTo(dueMs: number, backlogMs: number, idealMs: number, earliestMs: number): PathPoint {
    const { stalls } = this.#clock;
    const atMs = this.#clock.nowMs();
    // A simulated clock advances within a turn, and only for waits.
    if (stalls !== undefined) this.#turn = currentTurn();
    this.#point = { dueMs, backlogMs, idealMs, earliestMs, atMs, stalledMs: stalls?.totalMs(atMs) ?? 0 };
    return this.#point;
  }
}
