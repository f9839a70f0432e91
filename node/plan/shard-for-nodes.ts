// Splits a plan into enough shards for the expected number of nodes, so that every node gets load. The operator's
// process chooses the shard counts and signs them in the manifest, and every node applies them with `withStripes`.

import { canonicalJson } from '../base/canonical-json.ts';
import { activeMaxOf, SHARDS_MAX, stripeCounts, withStripes } from './plan.ts';
import type { Plan } from './plan-types.ts';
import type { ValidScenario } from './scenario-types.ts';

/**
 * With four shards per node, a node that takes over one more gets a quarter more load. More shards balance better, but
 * 1,000 nodes already reach SHARDS_MAX.
 */
const SHARDS_PER_NODE = 4;

interface Planned {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
}

interface GroupSharding {
  stripes: number;
  readonly stripesMax: number;
  readonly millicores: number;
  /** Counts the shards of all groups that have the same constraints and therefore run on the same nodes. */
  readonly pool: { shards: number };
}

/** Returns the input with a plan for `nodes` load nodes. Shards only become smaller, and an explicit `shards.endpoints` is kept. */
export function shardForNodes<T extends Planned>(planned: T, nodes: number): T {
  const { scenario, plan } = planned;
  if (scenario.shardEndpoints !== null) return planned;
  const shardings = groupShardings(planned, nodes);
  // When SHARDS_MAX is too small for all groups, each pool first gets a shard for every node, because any pool may hold
  // nearly all nodes. The remainder goes to the groups with the most expensive shards.
  const byPriority = (a: GroupSharding, b: GroupSharding): number =>
    Math.min(a.pool.shards, nodes) - Math.min(b.pool.shards, nodes) || b.millicores / b.stripes - a.millicores / a.stripes;
  for (let total = plan.shards.length; total < SHARDS_MAX; total++) {
    const splittable = shardings.filter(({ stripes, stripesMax }) => stripes < stripesMax);
    if (splittable.length === 0) break;
    const next = splittable.reduce((best, sharding) => (byPriority(sharding, best) < 0 ? sharding : best));
    next.stripes += 1;
    next.pool.shards += 1;
  }
  const counts = shardings.map(({ stripes }) => stripes);
  return { ...planned, plan: withStripes(scenario, plan, counts) };
}

function groupShardings({ scenario, plan }: Planned, nodes: number): GroupSharding[] {
  const shardsByGroup = Map.groupBy(plan.shards, ({ groupIndex }) => groupIndex);
  const pools = new Map<string, GroupSharding['pool']>();
  return scenario.groups.map((group) => {
    const shards = shardsByGroup.get(group.index) ?? [];
    const key = canonicalJson(group.constraints);
    const pool = pools.getOrInsertComputed(key, () => ({ shards: 0 }));
    pool.shards += shards.length;
    // Each segment is a process, and is not moved to another node.
    const desiredStripes = group.isSegmented ? nodes : nodes * SHARDS_PER_NODE;
    const stripesMax = shards.length >= desiredStripes ? shards.length : Math.min(desiredStripes, activeMaxOf(scenario, group));
    return { stripes: shards.length, stripesMax, millicores: shards.reduce((sum, shard) => sum + shard.costMillicores, 0), pool };
  });
}

/** Validates shard counts from a manifest: each group has at least one shard, and the total stays within SHARDS_MAX. */
export function areValidShardCounts(plan: Plan, counts: readonly number[]): boolean {
  const meetingShards = plan.shards.filter(({ kind }) => kind === 'meetings').length;
  const total = counts.reduce((sum, count) => sum + count, meetingShards);
  return counts.length === stripeCounts(plan).length && counts.every((count) => count >= 1) && total <= SHARDS_MAX;
}
