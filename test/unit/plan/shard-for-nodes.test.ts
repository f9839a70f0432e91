// Tests plan resharding for large swarms: every node gets load, the total load is unchanged, and the assignment is
// balanced.

import { describe, expect, it } from 'vitest';
import { type Assignment, assign, placeShards } from '../../../node/core/assign.ts';
import type { RosterMember } from '../../../node/core/messages.ts';
import { expandShard, makePlan, SHARDS_MAX, stripeCounts, withStripes } from '../../../node/plan/plan.ts';
import type { Plan } from '../../../node/plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../../node/plan/scenario-types.ts';
import { areValidShardCounts, shardForNodes } from '../../../node/plan/shard-for-nodes.ts';
import { scenarioOf } from '../../support/scenarios.ts';
import { memberOf } from '../../support/swarm/core-arbitraries.ts';

function planOf(groups: readonly [endpoints: number, more?: Partial<ValidGroup>][], overrides: Partial<ValidScenario> = {}) {
  const all = groups.flatMap(([toLevel, group], index) => {
    const load = { unit: 'endpoints', arrivals: 'even', segments: [{ fromMs: 0, toMs: 60_000, fromLevel: 0, toLevel }] } as const;
    return scenarioOf({ name: `group-${index}`, index, load, costMillicores: 10, ...group }).groups;
  });
  const scenario = scenarioOf(all[0]!, { groups: all, shardEndpoints: null, ...overrides });
  return { scenario, plan: makePlan(scenario) };
}

const nodesOf = (count: number, millicores = 4000, region = 'eu'): RosterMember[] =>
  Array.from({ length: count }, (_, index) => memberOf(`${region}-${millicores}-${index}`, millicores, { region }));

/** Returns the lowest and the highest number of endpoints on the given nodes. */
function endpointRange(plan: Plan, { owners, unplaceable }: Assignment, nodes: readonly RosterMember[]): [number, number] {
  expect(unplaceable).toEqual([]);
  const endpointShards = plan.shards.filter(({ kind }) => kind === 'endpoints');
  const shardsOf = Map.groupBy(endpointShards, ({ id }) => owners[id]);
  const counts = nodes.map(({ node }) => (shardsOf.get(node) ?? []).reduce((sum, { activeMax }) => sum + activeMax, 0));
  return [Math.min(...counts), Math.max(...counts)];
}

it.each([1, 100])('costs shards by their expected use, or else as declared, on %i nodes', (nodes) => {
  const { plan } = shardForNodes(planOf([[1000, { expectedUse: { millicores: 7 } }], [1000]]), nodes);
  const costOf = (group: number) => plan.shards.reduce((sum, shard) => sum + (shard.groupIndex === group ? shard.costMillicores : 0), 0);
  expect([costOf(0), costOf(1)]).toEqual([7000, 10_000]);
});

describe('resharding a plan for a number of nodes', () => {
  const { scenario, plan: original } = planOf([[1000, { meetings: 'fill', perMeeting: 8 }], [300]], {
    meetings: { count: 125, provision: null, teardown: null },
  });
  const { plan } = shardForNodes({ scenario, plan: original }, 100);

  it('preserves the hash and every endpoint with its times and meeting', () => {
    const sessionsOf = ({ shards }: Plan) =>
      shards
        .flatMap((shard) => [...expandShard(scenario, shard)])
        .sort((a, b) => a.groupIndex - b.groupIndex || a.endpointIndex - b.endpointIndex);
    expect(stripeCounts(plan)).toEqual([400, 300]);
    expect(sessionsOf(plan)).toEqual(sessionsOf(original));
    expect({ ...plan, shards: [] }).toEqual({ ...original, shards: [] });
  });

  it('is reproducible from the shard counts alone', () => {
    expect(withStripes(scenario, makePlan(scenario), stripeCounts(plan))).toEqual(plan);
    expect(areValidShardCounts(original, stripeCounts(plan))).toBe(true);
    expect([[400], [400, 0], [SHARDS_MAX, 1]].map((counts) => areValidShardCounts(original, counts))).toEqual([false, false, false]);
  });

  it('never makes shards larger, and respects shards.endpoints', () => {
    expect(shardForNodes({ scenario, plan }, 90).plan).toBe(plan);
    const explicit = planOf([[1000]], { shardEndpoints: 50 });
    expect(shardForNodes(explicit, 100).plan).toBe(explicit.plan);
  });
});

describe('20,000 endpoints on 700 expected nodes', () => {
  const { plan } = shardForNodes(planOf([[20_000]]), 700);
  const nodes = nodesOf(700);

  it('gives every node an equal share', () => {
    expect(endpointRange(plan, assign(plan, nodes), nodes)).toEqual([28, 29]);
  });

  it('stays within one shard of equal when only 95% join, and evens out when the others join before the start', () => {
    const early = nodes.slice(0, 665);
    const previous = assign(plan, early);
    expect(endpointRange(plan, previous, early)).toEqual([28, 35]);
    const onlyTo = new Set(nodes.slice(665).map(({ node }) => node));
    const after = placeShards({ plan, previous, nodes, movable: new Set(plan.shards.keys()), onlyTo });
    expect(endpointRange(plan, after, nodes)).toEqual([28, 29]);
  });

  it('spreads the shards of lost nodes, at most one to each survivor', () => {
    const previous = assign(plan, nodes);
    const lost = new Set<string | null>(nodes.slice(0, 117).map(({ node }) => node));
    const movable = new Set(plan.shards.keys().filter((id) => lost.has(previous.owners[id]!)));
    const rest = nodes.slice(117);
    expect(endpointRange(plan, placeShards({ plan, previous, nodes: rest, movable, onlyTo: null }), rest)).toEqual([29, 36]);
  });

  it('assigns load to small nodes alongside large ones', () => {
    const [small, large] = [nodesOf(350, 2000), nodesOf(350, 64_000)];
    const assignment = assign(plan, [...small, ...large]);
    expect(endpointRange(plan, assignment, small)).toEqual([7, 8]);
    expect(endpointRange(plan, assignment, large)[0]).toBeGreaterThanOrEqual(49);
  });
});

it('gives every node load when a cheap group is constrained to the region with the most nodes', () => {
  const inRegion = (region: string, costMillicores: number) => ({ constraints: { region }, costMillicores });
  const { plan } = shardForNodes(planOf([[5000, inRegion('eu', 0.1)], [20_000, inRegion('us', 10)], [10_000]]), 1000);
  const [eu, us] = [nodesOf(900), nodesOf(100, 4000, 'us')];
  const assignment = assign(plan, [...eu, ...us]);
  expect(plan.shards).toHaveLength(SHARDS_MAX);
  expect(endpointRange(plan, assignment, eu)[0]).toBeGreaterThan(0);
  // The unconstrained group avoids the nodes that the constrained group fills.
  const [endpointsMin, endpointsMax] = endpointRange(plan, assignment, us);
  expect(endpointsMin).toBeGreaterThan(190);
  expect(endpointsMax).toBeLessThan(210);
});
