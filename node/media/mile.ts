// The last mile of one caller, for as long as it lives: a lane for each direction that is impaired, and none otherwise. The
// worker says what holds now; the caller's streams and links look here. Several impairments at once add up. When the last
// one ends, its lane stays until what is on the way has arrived, so that healing brings nothing out of order.

import type { Clock } from '../base/clock.ts';
import { hashInts } from '../base/rng.ts';
import { type Conditions, type Impairment, WAIT_MS_MAX } from '../plan/impairment.ts';
import { Lane } from './mile-lane.ts';

export interface MileWatcher {
  /** A lane may have come or gone. */
  mileChanged(mile: Mile): void;
}

const DIRECTIONS = ['up', 'down'] as const;
const CLEAR: Conditions = { loss: 0, bursts: null, delayMs: 0, jitterMs: 0, reorder: 0, duplicate: 0, rateBps: null, queueMs: 0 };

export class Mile {
  up: Lane | null = null;
  down: Lane | null = null;
  /** While the caller's connections are being cut: what closes now says no goodbye. */
  isCut = false;
  readonly #clock: Pick<Clock, 'nowMs' | 'at'>;
  readonly #seed: number;
  #watchers: readonly MileWatcher[] = [];
  #changes = 0;

  constructor(clock: Pick<Clock, 'nowMs' | 'at'>, seed: number) {
    this.#clock = clock;
    this.#seed = seed;
  }

  /** All that hold from now on. */
  set(impairments: readonly Impairment[]): void {
    const change = ++this.#changes;
    for (const [index, direction] of DIRECTIONS.entries()) {
      const all = impairments.flatMap((impairment) => impairment[direction] ?? []);
      if (all.length === 0) this.#clear(direction, change);
      else {
        const conditions = all.reduce(together);
        this[direction] ??= new Lane(conditions, hashInts(this.#seed, index, change));
        this[direction].change(conditions);
      }
    }
    this.#tell();
  }

  /** It is told at once, too. */
  watch(watcher: MileWatcher): void {
    this.#watchers = [...this.#watchers, watcher];
    watcher.mileChanged(this);
  }

  unwatch(watcher: MileWatcher): void {
    this.#watchers = this.#watchers.filter((each) => each !== watcher);
  }

  #clear(direction: keyof Impairment, change: number): void {
    const lane = this[direction];
    if (lane === null) return;
    lane.change(CLEAR);
    this.#clock.at(Math.max(this.#clock.nowMs(), lane.emptyMs), () => {
      if (change !== this.#changes) return;
      this[direction] = null;
      this.#tell();
    });
  }

  #tell(): void {
    for (const watcher of this.#watchers) watcher.mileChanged(this);
  }
}

const either = (one: number, other: number): number => 1 - (1 - one) * (1 - other);
const lostInBursts = ({ bursts }: Conditions): number => (bursts === null ? 0 : (bursts.loss * bursts.lengthMs) / bursts.everyMs);

/** One behind the other; but of bursts only the worse ones. */
function together(one: Conditions, other: Conditions): Conditions {
  const narrower = (one.rateBps ?? Number.POSITIVE_INFINITY) <= (other.rateBps ?? Number.POSITIVE_INFINITY) ? one : other;
  return {
    loss: either(one.loss, other.loss),
    bursts: lostInBursts(one) >= lostInBursts(other) ? one.bursts : other.bursts,
    delayMs: Math.min(WAIT_MS_MAX, one.delayMs + other.delayMs),
    jitterMs: Math.min(WAIT_MS_MAX, one.jitterMs + other.jitterMs),
    reorder: either(one.reorder, other.reorder),
    duplicate: either(one.duplicate, other.duplicate),
    rateBps: narrower.rateBps,
    queueMs: narrower.queueMs,
  };
}
