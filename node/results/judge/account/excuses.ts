// Decides which service the scenario's own faults and impairments excuse. A fault excuses only the groups that it can reach,
// from its injection until `recoverWithin` after its healing. That period does not depend on what the target does, because
// more failures could otherwise prolong their own excuse.

import { sum } from '../../../stats/numbers.ts';
import { missOf } from '../../measure/impact/hits.ts';
import { spanOf } from '../../measure/impact/measure.ts';
import { overlapsSpan, type TimeSpan } from '../../measure/signals/deviations.ts';
import type { FaultReach, GroupFacts, SummaryFacts } from '../../measure/summary-facts.ts';

export interface FaultPeriod extends TimeSpan, Omit<FaultReach, 'recoverMsMax'> {}

/** A warm-up is excused like a fault, because a target that starts cold may not be up yet. */
export function excusedPeriodsOf({ injections = [], warmUpMs, t0SwarmMs, endSwarmMs }: SummaryFacts): FaultPeriod[] {
  const [startMs, endMs] = [t0SwarmMs ?? 0, endSwarmMs ?? 0];
  const ofFaults = injections.flatMap((injection) => {
    const { reach } = injection;
    const span = spanOf(injection, endMs);
    if (span === null || reach === undefined || reach.effect === 'none' || missOf(injection)?.cause === 'no-hits') return [];
    return { ...reach, fromMs: span.fromMs, toMs: span.toMs + reach.recoverMsMax };
  });
  return warmUpMs === undefined ? ofFaults : [...ofFaults, { effect: 'any', share: 1, fromMs: startMs, toMs: startMs + warmUpMs }];
}

export interface ExcusesInit {
  readonly group: Pick<GroupFacts, 'group' | 'lossyNetworks'>;
  readonly periods: readonly FaultPeriod[];
  /** The groups whose endpoints get media or messages from other endpoints. */
  readonly peerGroups: ReadonlySet<string>;
  readonly stepMs: number;
}

/** The excuses for one stream of one group. */
export class Excuses {
  /** The values of the tag `network` whose requests the group's own impairment can fail. */
  readonly lossyNetworks: readonly string[];
  readonly #impairedShare: number;
  readonly #periods: readonly FaultPeriod[];
  readonly #stepMs: number;

  /** `isFromPeers` says that other endpoints may be the source of the stream. */
  constructor({ group: { group, lossyNetworks = [] }, periods, peerGroups, stepMs }: ExcusesInit, isFromPeers: boolean) {
    this.lossyNetworks = lossyNetworks.map(({ name }) => name);
    this.#impairedShare = sum(lossyNetworks.map(({ share }) => share));
    this.#stepMs = stepMs;
    const dependsOnPeers = peerGroups.has(group) && isFromPeers;
    this.#periods = periods.flatMap((period): FaultPeriod[] => {
      const { effect, groups } = period;
      if (effect !== 'peers' && (groups?.includes(group) ?? true)) return [period];
      const hitsPeers = groups?.some((name) => peerGroups.has(name)) ?? true;
      return dependsOnPeers && hitsPeers ? [{ ...period, effect: 'network' }] : [];
    });
  }

  get isEmpty(): boolean {
    return this.#periods.length === 0 && this.#impairedShare === 0;
  }

  /** Returns whether a fault can have caused any failure in this point. */
  excusesAllAt(point: number): boolean {
    return this.#periodsAt(point).some(({ effect }) => effect === 'any');
  }

  /** Returns the fraction of the endpoints whose network a fault may have disrupted in this point. */
  disruptedShareAt(point: number): number {
    return Math.min(1, sum(this.#periodsAt(point).map(({ share }) => share)));
  }

  /** Returns the fraction of the expected time that is excused in this point. */
  timeShareAt(point: number): number {
    return Math.min(1, this.#impairedShare + this.disruptedShareAt(point));
  }

  #periodsAt(point: number): FaultPeriod[] {
    return this.#periods.filter((period) => overlapsSpan(point * this.#stepMs, this.#stepMs, period));
  }
}
