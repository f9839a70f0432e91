// When each peer connection of a worker has its turn: one entry of the packet engine's wheel for all that it sends, so its
// packets leave together. It also knows whether the generator kept up (P8). Pure: time comes in.

import { LATENESS_P95_MS_MAX } from '../media/engine.ts';
import { SKIP_MS } from '../media/pacer.ts';
import { LatenessMeter } from '../media/series-counts.ts';
import { Wheel } from '../media/wheel.ts';

/** Due times are multiples of this: waking up costs as much as ten packets, and a browser's pacer ticks no finer. */
const GRID_MS = 5;
const HORIZON_MS = 50;

export const onGrid = (ms: number): number => Math.ceil(ms / GRID_MS) * GRID_MS;

export interface Scheduled {
  /** Does what is due, and says when it is due again. */
  turn(nowMs: number): void;
}

export class Schedule {
  readonly #wheel: Wheel;
  readonly #wake: () => void;
  readonly #members: (Scheduled | undefined)[] = [];
  readonly #free: number[] = [];
  readonly #lateness = new LatenessMeter();
  #hasLeftOut = false;
  #nowMs: number;
  /** What `advance` has promised. */
  #quietUntilMs = Number.POSITIVE_INFINITY;

  /** `wake`: `advance` is wanted sooner than it said. */
  constructor(nowMs: number, wake: () => void) {
    this.#wheel = new Wheel(nowMs);
    this.#nowMs = nowMs;
    this.#wake = wake;
  }

  join(member: Scheduled): number {
    const id = this.#free.pop() ?? this.#members.length;
    this.#members[id] = member;
    return id;
  }

  leave(id: number): void {
    this.#wheel.remove(id);
    this.#members[id] = undefined;
    this.#free.push(id);
  }

  setDue(id: number, dueMs: number): void {
    this.#wheel.insert(id, dueMs);
    if (dueMs < this.#quietUntilMs) this.#wake();
  }

  /** Returns when it wants to be called again. */
  advance(nowMs: number): number {
    this.#nowMs = nowMs;
    this.#quietUntilMs = Number.NEGATIVE_INFINITY;
    this.#wheel.advance(nowMs, this.#fire);
    this.#quietUntilMs = this.#wheel.quietUntilMs(HORIZON_MS);
    return this.#quietUntilMs;
  }

  readonly #fire = (id: number): void => this.#members[id]?.turn(this.#nowMs);

  /** Counts a frame that is so late, and says whether it is still to be sent. */
  admit(lateMs: number): boolean {
    this.#lateness.add(lateMs);
    this.#hasLeftOut ||= lateMs > SKIP_MS;
    return lateMs <= SKIP_MS;
  }

  /** Why the generator has shaped what was measured since the last time; null: it has not. */
  takeTaint(): string | null {
    const isLate = this.#lateness.takePercentile(95) > LATENESS_P95_MS_MAX;
    const hasLeftOut = this.#hasLeftOut;
    this.#hasLeftOut = false;
    return hasLeftOut ? `media left out: it was more than ${SKIP_MS} ms late` : isLate ? 'media sent late' : null;
  }
}
