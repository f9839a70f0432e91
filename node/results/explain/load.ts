// Reads the load of a group in the unit in which its scenario plans it.

import { sum } from '../../stats/numbers.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import type { LoadedPoint } from '../measure/signals/signals.ts';
import type { SummaryFacts } from '../measure/summary-facts.ts';
import { rollupKey } from '../measure/timeline.ts';
import type { LoadLevel } from '../schemas/incidents.ts';

export interface RunLoad {
  readonly aggregate: Aggregate;
  readonly facts: SummaryFacts;
  readonly t0Ms: number;
  readonly stepMs: number;
}

export interface GroupLoad {
  readonly unit: LoadLevel['unit'];
  readonly plannedPeak: number;
  /** Returns 0 if the group has no load at that point. */
  readonly at: (point: LoadedPoint) => number;
}

export function groupLoadOf({ aggregate, facts, t0Ms, stepMs }: RunLoad, group: string): GroupLoad {
  const shape = facts.stages?.find((each) => each.group === group);
  const endpointsAt = ({ point }: LoadedPoint): number => (point.load.get(group)?.ownedMs ?? 0) / stepMs;
  if (shape?.unit !== 'rate') {
    const callSetups = facts.types.flatMap(({ metrics }) => metrics).filter(({ measures }) => measures === 'call-setup');
    const hasCalls = callSetups.some(({ name }) => aggregate.timeline.rollups.has(rollupKey(name, group)));
    const plannedPeak = facts.groups.find((each) => each.group === group)?.activePeakPlanned ?? 0;
    return { unit: hasCalls ? 'calls' : 'users', plannedPeak, at: endpointsAt };
  }
  const isPlanKept = (facts.orders ?? []).length === 0;
  // The planned rate has none of the noise of random arrivals. It is known only where the shape is a straight line.
  const arrivalsAt = ({ atMs, point }: LoadedPoint): number => {
    const middleMs = atMs + stepMs / 2 - t0Ms;
    const stage = shape.stages.find(({ fromMs, toMs }) => middleMs >= fromMs && middleMs < toMs);
    if (stage === undefined) return 0;
    const { kind, fromMs, toMs, fromLevel, toLevel } = stage;
    if (!isPlanKept || kind === 'spike' || kind === 'sawtooth') return (point.load.get(group)?.started ?? 0) / (stepMs / 1000);
    return kind === 'ramp' ? fromLevel + ((toLevel - fromLevel) * (middleMs - fromMs)) / (toMs - fromMs) : toLevel;
  };
  return { unit: 'arrivals', plannedPeak: Math.max(...shape.stages.map(({ peakLevel }) => peakLevel)), at: arrivalsAt };
}

/** Groups with different units have only their endpoints in common. */
export function totalLoadAt(run: RunLoad, point: LoadedPoint): LoadLevel {
  const loads = [...run.aggregate.groups.keys()].map((group) => groupLoadOf(run, group)).filter(({ at }) => at(point) > 0);
  const [first] = loads;
  if (first === undefined || loads.some(({ unit }) => unit !== first.unit)) return levelOf(point.load, 'users');
  return levelOf(sum(loads.map(({ at }) => at(point))), first.unit);
}

/** More digits would claim a precision that a ramp does not have. */
export const levelOf = (load: number, unit: LoadLevel['unit']): LoadLevel => ({
  load: unit === 'arrivals' && load < 100 ? Number(load.toPrecision(2)) : Math.round(load),
  unit,
});
