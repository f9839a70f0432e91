// The emulated access link of one endpoint, with a model for each direction that is currently impaired. The worker sets
// the active impairments, which combine, and the endpoint's streams and connections watch for changes. When the last
// impairment ends, its direction stays until the packets in flight have arrived, so that healing does not reorder them.

import type { Clock } from '../base/clock.ts';
import { hashInts } from '../base/rng.ts';
import { directionsOf, type Impairment, type LinkConditions, WAIT_MS_MAX } from '../plan/impairment.ts';
import { ImpairedDirection } from './impaired-direction.ts';

export interface ImpairedLinkWatcher {
  /** Called when a direction may have become impaired or clear. */
  onLinkChanged(link: ImpairedLink): void;
}

const DIRECTIONS = ['up', 'down'] as const;
const UNIMPAIRED: LinkConditions = { loss: 0, bursts: null, delayMs: 0, jitterMs: 0, reorder: 0, duplicate: 0, rateBps: null, queueMs: 0 };

export class ImpairedLink {
  up: ImpairedDirection | null = null;
  down: ImpairedDirection | null = null;
  /** True while the endpoint's connections are being cut. Anything that closes then skips its graceful teardown. */
  isCut = false;
  /** Whether it now loses or reorders packets, however few. */
  isLossy = false;
  readonly clock: Clock;
  readonly #seed: number;
  #watchers: readonly ImpairedLinkWatcher[] = [];
  #generation = 0;

  constructor(clock: Clock, seed: number) {
    this.clock = clock;
    this.#seed = seed;
  }

  /** Replaces the active impairments. */
  set(impairments: readonly Impairment[]): void {
    const generation = ++this.#generation;
    this.isLossy = directionsOf(impairments).some(
      ({ loss, bursts, rateBps, reorder }) => loss + reorder > 0 || (bursts ?? rateBps) !== null,
    );
    for (const [index, direction] of DIRECTIONS.entries()) {
      const activeConditions = impairments.flatMap((impairment) => impairment[direction] ?? []);
      if (activeConditions.length === 0) this.#clear(direction, generation);
      else {
        const conditions = activeConditions.reduce(combine);
        this[direction] ??= new ImpairedDirection(conditions, hashInts(this.#seed, index, generation));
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

  #clear(direction: keyof Impairment, generation: number): void {
    const model = this[direction];
    if (model === null) return;
    model.change(UNIMPAIRED);
    this.clock.at(Math.max(this.clock.nowMs(), model.drainedAtMs), () => {
      if (generation !== this.#generation) return;
      this[direction] = null;
      this.#notify();
    });
  }

  #notify(): void {
    for (const watcher of this.#watchers) watcher.onLinkChanged(this);
  }
}

const combineProbabilities = (first: number, second: number): number => 1 - (1 - first) * (1 - second);
const burstLossRatio = ({ bursts }: LinkConditions): number => (bursts === null ? 0 : (bursts.loss * bursts.lengthMs) / bursts.everyMs);

/** Combines two impairments in series. Only the worse burst model is kept. */
function combine(first: LinkConditions, second: LinkConditions): LinkConditions {
  const bottleneck = (first.rateBps ?? Number.POSITIVE_INFINITY) <= (second.rateBps ?? Number.POSITIVE_INFINITY) ? first : second;
  return {
    loss: combineProbabilities(first.loss, second.loss),
    bursts: burstLossRatio(first) >= burstLossRatio(second) ? first.bursts : second.bursts,
    delayMs: Math.min(WAIT_MS_MAX, first.delayMs + second.delayMs),
    jitterMs: Math.min(WAIT_MS_MAX, first.jitterMs + second.jitterMs),
    reorder: combineProbabilities(first.reorder, second.reorder),
    duplicate: combineProbabilities(first.duplicate, second.duplicate),
    rateBps: bottleneck.rateBps,
    queueMs: bottleneck.queueMs,
  };
}
