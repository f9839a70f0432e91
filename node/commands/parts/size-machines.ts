// The generator for a load, as machines of the price tables: the plan is stretched to that load, its declared costs are
// replaced by the processor time that the search measured, and machine-mix.ts chooses as it does for a launch.

import { INSTANCES_MAX } from '../../../bootstrap/launch-request.ts';
import { generatorCores } from '../../report/size/answers.ts';
import { sum } from '../../report/size/settling.ts';
import type { GeneratorSize, Step } from '../../report/size/types.ts';
import type { LaunchedPlan } from './launch-cost.ts';
import { machinesFor, wordsOf } from './machine-mix.ts';
import { currentPrices } from './price-tables.ts';
import type { PreparedSearch } from './size-prepare.ts';

/** The first region of each vendor. */
const usualPlaces = (): string[] =>
  [...currentPrices().values()].flatMap(({ provider, regions: [first], isOwn }) =>
    isOwn || !first ? [] : [`${provider}:${first.region}`],
  );

/** With `factor` times the endpoints, which cost `cores` in all; left out: what they declare. */
export function stretched({ scenario, plan }: LaunchedPlan, factor: number, cores?: number): LaunchedPlan {
  const carrying = plan.shards.filter(({ kind }) => kind === 'endpoints');
  const declared = carrying.map(({ groupIndex, activeMax }) => scenario.groups[groupIndex]!.costMillicores * activeMax);
  const costFactor = cores === undefined ? factor : (cores * 1000) / sum(declared);
  const shards = carrying.map((shard, at) => ({
    ...shard,
    activeMax: Math.ceil(shard.activeMax * factor),
    costMillicores: declared[at]! * costFactor,
  }));
  return { scenario, plan: { ...plan, shards, activeMax: Math.ceil(plan.activeMax * factor) } };
}

export const machinesAt = (planned: LaunchedPlan, mix: readonly string[]): ReturnType<typeof machinesFor> =>
  machinesFor(planned, { on: [], mix, spotShare: 0, machinesMax: INSTANCES_MAX });

/** Null: no step held. */
export async function generatorSize(
  { run, rules }: PreparedSearch,
  steps: readonly Step[],
  load: number,
  mix: readonly string[],
): Promise<GeneratorSize | null> {
  const cores = generatorCores(steps, load);
  if (cores === null) return null;
  const planned = stretched(run, load / rules.from, cores);
  const types = [...Map.groupBy(planned.plan.shards, ({ type }) => type)].map(([type, shards]) => ({
    type,
    cores: sum(shards.map(({ costMillicores }) => costMillicores)) / 1000,
  }));
  const machines: GeneratorSize['machines'][number][] = [];
  for (const places of mix.length > 0 ? [mix] : usualPlaces().map((place) => [place])) {
    const place = places.join(', ');
    const found = await machinesAt(planned, places);
    machines.push(
      found.ok
        ? { place, on: wordsOf(found.value) }
        : { place, on: null, problem: found.problems.map(({ message }) => message).join('; ') },
    );
  }
  return { load, cores, types, machines };
}
