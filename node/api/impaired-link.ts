// The emulated access link of one endpoint, with a model for each direction that is currently impaired. The worker sets
// the active impairments, which combine, and the endpoint's streams and connections watch for changes. When the last
// impairment ends, its direction stays until the packets in flight have arrived, so that healing does not reorder them.

import type { Clock } from '../base/clock.ts';
import { hashInts } from '../base/rng.ts';
import { type Impairment, type LinkConditions, WAIT_MS_MAX } from '../plan/impairment.ts';
import { ImpairedDirection } from './impaired-direction.ts';

export interface ImpairedLinkWatcher {
  /** Called when a direction may have become impaired or clear. */
  onLinkChanged(link: ImpairedLink): void;
}

const DIRECTIONS = ['up', 'down'] as const;
const CLEAR: LinkConditions = { loss: 0, bursts: null, delayMs: 0, jitterMs: 0, reorder: 0, duplicate: 0, rateBps: null, queueMs: 0 };

export class ImpairedLink {
  up: ImpairedDirection | null = null;
  down: ImpairedDirection | null = null;
  /** True while the endpoint's connections are being cut. Anything that closes then skips its graceful teardown. */
  isCut = false;
  readonly #clock: Pick<Clock, 'nowMs' | 'at'>;
  readonly #seed: number;
  #watchers: readonly ImpairedLinkWatcher[] = [];
  #changes = 0;

  constructor(clock: Pick<Clock, 'nowMs' | 'at'>, seed: number) {
    this.#clock = clock;
    this.#seed = seed;
  }

  /** Replaces the active impairments. */
  set(impairments: readonly Impairment[]): void {
    const change = ++this.#changes;
    for (const [index, direction] of DIRECTIONS.entries()) {
      const all = impairments.flatMap((impairment) => impairment[direction] ?? []);
      if (all.length === 0) this.#clear(direction, change);
      else {
        const conditions = all.reduce(combine);
        this[direction] ??= new ImpairedDirection(conditions, hashInts(this.#seed, index, change));
        this[direction].change(conditions);
      }
    }
    this.#notify();
  }

  /** The watcher is also notified immediately. */
  watch(watcher: ImpairedLinkWatcher): void {
    this.#watchers = [...this.#watchers, watcher];
    watcher.onLinkChanged(this);
  }

  unwatch(watcher: ImpairedLinkWatcher): void {
    this.#watchers = this.#watchers.filter((each) => each !== watcher);
  }

  #clear(direction: keyof Impairment, change: number): void {
    const lane = this[direction];
    if (lane === null) return;
    lane.change(CLEAR);
    this.#clock.at(Math.max(this.#clock.nowMs(), lane.emptyMs), () => {
      if (change !== this.#changes) return;
      this[direction] = null;
      this.#notify();
    });
  }

  #notify(): void {
    for (const watcher of this.#watchers) watcher.onLinkChanged(this);
  }
}

const either = (one: number, other: number): number => 1 - (1 - one) * (1 - other);
const lostInBursts = ({ bursts }: LinkConditions): number => (bursts === null ? 0 : (bursts.loss * bursts.lengthMs) / bursts.everyMs);

/** Combines two impairments in series. Only the worse burst model is kept. */
function combine(one: LinkConditions, other: LinkConditions): LinkConditions {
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
