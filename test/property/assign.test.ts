// Property tests for assign.ts (P3, P4). Every shard that fits has exactly one eligible owner, no node exceeds its
// capacity, and a roster change moves as few shards as possible.

import { describe, expect, it } from 'vitest';
import { type Assignment, assign, canRun, emptyAssignment, placeShards } from '../../node/core/assign.ts';
import type { NodeId, RosterMember } from '../../node/core/messages.ts';
import type { Plan, ShardId } from '../../node/plan/plan-types.ts';
import { cases, fc } from '../support/fast-check.ts';
import { memberOf, plan, roster, SEED } from '../support/swarm/core-arbitraries.ts';
import { planOf, shardOf } from '../support/swarm/story.ts';

const RUN_OPTIONS = cases(300, SEED);

function loadByNode(shardPlan: Plan, { owners }: Assignment): Map<NodeId, number> {
  const load = new Map<NodeId, number>();
  for (const shard of shardPlan.shards) {
    const owner = owners[shard.id];
    if (owner != null) load.set(owner, (load.get(owner) ?? 0) + shard.costMillicores);
  }
  return load;
}

function expectValidAssignment(shardPlan: Plan, nodes: readonly RosterMember[], assignment: Assignment): void {
  const byId = new Map(nodes.map((member) => [member.node, member]));
  const unplaceableIds = assignment.unplaceable.map(({ shard }) => shard).sort((a, b) => a - b);
  const ownerless = shardPlan.shards.filter(({ id }) => assignment.owners[id] === null).map(({ id }) => id);
  expect(unplaceableIds, 'each shard without an owner is reported once').toEqual(ownerless);
  for (const shard of shardPlan.shards) {
    const owner = assignment.owners[shard.id];
    if (owner == null) continue;
    const { types, labels } = byId.get(owner)?.capabilities ?? { types: [], labels: {} };
    expect(types).toContain(shard.type);
    expect(labels).toMatchObject(shard.constraints);
  }
}

const shardIdsWhere = (shardPlan: Plan, wanted: (id: ShardId) => boolean): Set<ShardId> =>
  new Set(shardPlan.shards.map(({ id }) => id).filter((id) => wanted(id)));

describe('assign', () => {
  it('assigns every shard that has an eligible node to one of them', async () => {
    await fc.assert(
      fc.property(plan, roster, (shardPlan, nodes) => {
        const assignment = assign(shardPlan, nodes);
        expectValidAssignment(shardPlan, nodes, assignment);
        for (const { shard } of assignment.unplaceable) {
          const wanted = shardPlan.shards[shard];
          for (const { node, capabilities } of nodes) {
            const supportsType = capabilities.types.includes(wanted?.type ?? '');
            const matchesLabels = Object.entries(wanted?.constraints ?? {}).every(([label, value]) => capabilities.labels[label] === value);
            expect(supportsType && matchesLabels, `shard ${shard} would fit on ${node}`).toBe(false);
          }
        }
      }),
      RUN_OPTIONS,
    );
  });

  it("exceeds a node's capacity only with a shard for which no other node has room", async () => {
    await fc.assert(
      fc.property(plan, roster, (shardPlan, nodes) => {
        const assignment = assign(shardPlan, nodes);
        const load = loadByNode(shardPlan, assignment);
        const roomOf = ({ node, capabilities }: RosterMember) => capabilities.capacityMillicores - (load.get(node) ?? 0);
        for (const { node } of nodes.filter((member) => roomOf(member) < 0)) {
          const owned = shardPlan.shards.filter(({ id }) => assignment.owners[id] === node);
          const fitElsewhere = owned.map((shard) =>
            nodes.some((other) => canRun(shard, other.capabilities) && roomOf(other) >= shard.costMillicores),
          );
          expect(fitElsewhere).toContain(false);
        }
      }),
      RUN_OPTIONS,
    );
  });

  it('does not depend on the order of the roster', async () => {
    await fc.assert(
      fc.property(plan, roster, fc.nat(), (shardPlan, nodes, rotation) => {
        const rotated = [...nodes.slice(rotation % nodes.length), ...nodes.slice(0, rotation % nodes.length)].reverse();
        expect(assign(shardPlan, rotated)).toEqual(assign(shardPlan, nodes));
      }),
      RUN_OPTIONS,
    );
  });

  it('exceeds the proportional load of a node by at most one shard', async () => {
    const shardCosts = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 60 });
    const capacities = fc.array(fc.integer({ min: 1000, max: 8000 }), { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(shardCosts, capacities, (costs, sizes) => {
        const shardPlan = planOf(costs.map((costMillicores, id) => shardOf(id, { costMillicores })));
        const nodes = sizes.map((size, index) => memberOf(`node-${index}`, size));
        const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
        if (sum(costs) > sum(sizes) / 2) return;
        const share = sum(costs) / sum(sizes);
        const averageSize = sum(sizes) / sizes.length;
        const load = loadByNode(shardPlan, assign(shardPlan, nodes));
        for (const { node, capabilities } of nodes) {
          const fill = (load.get(node) ?? 0) / capabilities.capacityMillicores;
          const oneShard = Math.max(...costs) / Math.min(averageSize, capabilities.capacityMillicores);
          expect(fill).toBeLessThanOrEqual(share + oneShard + 1e-9);
        }
      }),
      RUN_OPTIONS,
    );
  });

  it('gives a node of twice the size about twice the load', () => {
    const shardPlan = planOf(Array.from({ length: 4000 }, (_, id) => shardOf(id, { costMillicores: 1 })));
    const nodes = Array.from({ length: 20 }, (_, index) => memberOf(`node-${index}`, index < 10 ? 2000 : 4000));
    const load = loadByNode(shardPlan, assign(shardPlan, nodes));
    const small = nodes.slice(0, 10).reduce((sum, { node }) => sum + (load.get(node) ?? 0), 0);
    expect(small / 4000).toBeGreaterThan(0.28);
    expect(small / 4000).toBeLessThan(0.38);
  });
});

describe('place, when a node is lost', () => {
  it("moves only that node's shards, and increments their epochs", async () => {
    await fc.assert(
      fc.property(plan, roster, fc.nat(), (shardPlan, nodes, pick) => {
        const lost = nodes[pick % nodes.length]?.node ?? '';
        const rest = nodes.filter(({ node }) => node !== lost);
        const previous = assign(shardPlan, nodes);
        const after = placeShards({
          plan: shardPlan,
          previous,
          nodes: rest,
          movable: shardIdsWhere(shardPlan, (id) => previous.owners[id] === lost),
          onlyTo: null,
        });
        expectValidAssignment(shardPlan, rest, after);
        for (const { id } of shardPlan.shards) {
          if (previous.owners[id] !== lost)
            expect([after.owners[id], after.epochs[id]]).toEqual([previous.owners[id], previous.epochs[id]]);
          else if (after.owners[id] != null) expect(after.epochs[id]).toBe((previous.epochs[id] ?? 0) + 1);
        }
      }),
      RUN_OPTIONS,
    );
  });

  it('still reports what an earlier change could not place', () => {
    const shardPlan = planOf([shardOf(0, { constraints: { region: 'eu' } }), shardOf(1, { costMillicores: 10 })]);
    const nodes = [memberOf('a', 1000, { region: 'eu' }), memberOf('b', 50), memberOf('c', 50)];
    const first = assign(shardPlan, nodes);
    expect(first.owners[0]).toBe('a');
    const onA = new Set([0, 1].filter((id) => first.owners[id] === 'a'));
    const second = placeShards({ plan: shardPlan, previous: first, nodes: nodes.slice(1), movable: onA, onlyTo: null });
    expect(second.unplaceable.map(({ shard }) => shard)).toEqual([0]);
    const onB = new Set([1].filter((id) => second.owners[id] === 'b'));
    const third = placeShards({ plan: shardPlan, previous: second, nodes: nodes.slice(2), movable: onB, onlyTo: null });
    expect(third.unplaceable.map(({ shard }) => shard)).toEqual([0]);
  });
});

describe('place, when nodes join', () => {
  it('does not evict a placed shard for a more expensive unplaced one', () => {
    const shardPlan = planOf([700, 600, 300].map((costMillicores, id) => shardOf(id, { costMillicores })));
    const nodes = [memberOf('a', 1000), memberOf('tiny', 10)];
    const previous: Assignment = { owners: [null, 'a', 'a'], epochs: [0, 1, 1], unplaceable: [{ shard: 0, reason: 'no room' }] };
    const after = placeShards({ plan: shardPlan, previous, nodes, movable: new Set([0, 1, 2]), onlyTo: new Set(['tiny']) });
    expect(after.owners).toEqual(['a', 'a', 'a']);
    expectValidAssignment(shardPlan, nodes, after);
  });

  it('moves only movable shards, and only to joiners', async () => {
    await fc.assert(
      fc.property(plan, roster, fc.nat(), fc.integer({ min: 0, max: 60_000 }), (shardPlan, nodes, pick, fromMs) => {
        const joiners = new Set(nodes.filter((_, index) => (pick >> index) % 2 === 1).map(({ node }) => node));
        const before = nodes.filter(({ node }) => !joiners.has(node));
        const previous = before.length === 0 ? emptyAssignment(shardPlan) : assign(shardPlan, before);
        const notStarted = (id: ShardId): boolean =>
          shardPlan.shards[id]?.kind === 'endpoints' && (shardPlan.shards[id]?.startMs ?? 0) >= fromMs;
        const movable = shardIdsWhere(shardPlan, (id) => notStarted(id) || previous.owners[id] === null);
        const after = placeShards({ plan: shardPlan, previous, nodes, movable, onlyTo: joiners });
        expectValidAssignment(shardPlan, nodes, after);
        for (const { id } of shardPlan.shards) {
          const from = previous.owners[id];
          const to = after.owners[id];
          if (from === to) expect(after.epochs[id]).toBe(previous.epochs[id]);
          else if (from !== null) expect(to !== null && to !== undefined && joiners.has(to) && movable.has(id)).toBe(true);
        }
      }),
      RUN_OPTIONS,
    );
  });
});
