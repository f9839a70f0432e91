// Sizes the load generator for a given load, as instances from the price tables. It scales the plan to that load,
// replaces the declared costs with the CPU time that the search measured, and lets app/launch/instance-mix.ts choose as for a
// launch.

import { INSTANCES_MAX } from '../../../bootstrap/launch-request.ts';
import { SHARDS_MAX, unroundedMillicores } from '../../plan/plan.ts';
import type { Shard } from '../../plan/plan-types.ts';
import { PLUGIN_TYPE } from '../../plan/scenario-types.ts';
import { generatorCores } from '../../results/explain/capacity/results.ts';
import type { CpuSplit, GeneratorSize, SearchStep } from '../../results/explain/capacity/types.ts';
import { sum } from '../../stats/numbers.ts';
import type { LaunchedPlan } from '../launch/demand.ts';
import { formatOnFlags, selectInstances } from '../launch/instance-mix.ts';
import { currentPrices } from '../launch/price-tables.ts';
import { type PreparedSearch, searchedGroups } from './prepare.ts';

/** Returns the first region of each provider. */
const defaultRegions = (): string[] =>
  [...currentPrices().values()].flatMap(({ provider, regions: [first], isOwn }) =>
    isOwn || !first ? [] : [`${provider}:${first.region}`],
  );

/** Returns the plan with `factor` times the endpoints in `groups`, at their planned costs before rounding. */
export function scaledPlan({ scenario, plan }: LaunchedPlan, factor: number, groups = scenario.groups): LaunchedPlan {
  const loadFactors = scenario.groups.map((group) => (groups.includes(group) ? factor : 1));
  const shards = plan.shards
    .filter(({ kind }) => kind === 'endpoints')
    .map((shard) => {
      const group = scenario.groups[shard.groupIndex]!;
      const unrounded = unroundedMillicores(shard, group);
      const groupFactor = loadFactors[group.index]!;
      return {
        ...shard,
        count: shard.count * groupFactor,
        activeMax: Math.ceil(shard.activeMax * groupFactor),
        costMillicores: unrounded * groupFactor,
      };
    });
  return { scenario, plan: { ...plan, shards, activeMax: Math.ceil(plan.activeMax * factor) }, loadFactors };
}

/** Splits shards into equal parts, because the scenario's own load is too small to be split for the instances. */
function finelySplit(shards: readonly Shard[]): Shard[] {
  const parts = Math.floor(SHARDS_MAX / shards.length);
  const partOf = ({ count, activeMax, costMillicores, ...shard }: Shard): Shard => ({
    ...shard,
    count: count / parts,
    activeMax: activeMax / parts,
    costMillicores: costMillicores / parts,
  });
  return shards.flatMap((shard) => Array<Shard>(parts).fill(partOf(shard))).map((shard, id) => ({ ...shard, id }));
}

const costOf = (shards: readonly Shard[]): number => sum(shards.map(({ costMillicores }) => costMillicores));

export const instancesInRegions = (planned: LaunchedPlan, mix: readonly string[]): ReturnType<typeof selectInstances> =>
  selectInstances(planned, { on: [], mix, spotPercent: 0, machinesMax: INSTANCES_MAX });

/** Returns null if no step passed. */
export async function generatorSize(
  { run, rules }: PreparedSearch,
  { steps, split }: { readonly steps: readonly SearchStep[]; readonly split: CpuSplit | null },
  load: number,
  mix: readonly string[],
): Promise<GeneratorSize | null> {
  const cores = generatorCores(steps, load);
  if (cores === null) return null;
  const { scenario, plan, loadFactors } = scaledPlan(run, load / rules.from, searchedGroups(run.scenario, rules));
  const types: GeneratorSize['types'][number][] = [];
  const costFactors = new Map<string, number>();
  // The shards of all plug-ins have one type, whereas the measured shares have each plug-in's own.
  const typeOf = (shard: Shard): string => (shard.type === PLUGIN_TYPE ? scenario.groups[shard.groupIndex]!.type : shard.type);
  for (const [type, typeShards] of Map.groupBy(plan.shards, typeOf)) {
    const share = split !== null && 'shares' in split ? split.shares.get(type) : undefined;
    const typeCores = cores * (share?.value ?? costOf(typeShards) / costOf(plan.shards));
    types.push({ type, cores: typeCores, ...(share && { share }) });
    costFactors.set(type, (typeCores * 1000) / costOf(typeShards));
  }
  const shards = plan.shards.map((shard) => ({ ...shard, costMillicores: shard.costMillicores * costFactors.get(typeOf(shard))! }));
  // A shard size keeps these shards from being computed again.
  const planned = { scenario: { ...scenario, shardEndpoints: 1 }, plan: { ...plan, shards: finelySplit(shards) }, loadFactors };
  const machines: GeneratorSize['machines'][number][] = [];
  for (const regions of mix.length > 0 ? [mix] : defaultRegions().map((place) => [place])) {
    const place = regions.join(', ');
    const found = await instancesInRegions(planned, regions);
    machines.push(
      found.ok
        ? { place, on: formatOnFlags(found.value) }
        : { place, on: null, problem: found.problems.map(({ message }) => message).join('; ') },
    );
  }
  return { load, cores, types, ...(split !== null && 'why' in split && { whyDeclared: split.why }), machines };
}
