// Tests an instance that its provider reclaims: the node is notified, hands over its shards and exits before the
// instance ends. Under every loss policy, nothing counts as lost. The run completes, and every shard is finished by
// some node and never runs on two at once (P3, checked by the simulator). The gap of a moved shard is limited: by the
// stop and one round for an ordinary node, and by an election and the old leases for the coordinator.

import { describe, expect, it } from 'vitest';
import { type Manifest, RELEASED_SHARDS } from '../../node/core/messages.ts';
import { troublesOf } from '../../node/core/trouble/trouble-facts.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { FaultSpec, SimFaultTarget } from '../../tools/sim/spec.ts';
import type { SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

const NOTICE_MS = 15_000;
/** The shortest notice of any provider: Google's 30 s, minus the time until the node polls. */
const MACHINE_MS = 25_000;
const GRACE_MS = 2_000;
const ORDINARY = 3;

type Policies = Pick<Manifest, 'onNodeLoss' | 'onCoordinatorLoss'>;
const POLICIES: readonly [string, Policies][] = [
  ['losses end the run', { onNodeLoss: { kind: 'fail' }, onCoordinatorLoss: 'terminate' }],
  ['losses are tolerated', { onNodeLoss: { kind: 'tolerate', percent: 0 }, onCoordinatorLoss: 'terminate' }],
  ['lost load is reassigned', { onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'reelect' }],
];

const notice = (target: SimFaultTarget, delayMs = 0): FaultSpec => fault('spot-notice', NOTICE_MS + delayMs, target, MACHINE_MS, GRACE_MS);

function simulate(faults: FaultSpec[], policies: Policies, seed: number): { world: SimWorld; failure: string } {
  const faultFree = faultFreeSpec({ faults, healMs: faults.at(-1)!.atMs + MACHINE_MS });
  const spec = { ...faultFree, seed, manifest: { ...faultFree.manifest, ...policies } };
  let world: SimWorld | undefined;
  const observer = {
    event: <Event>(event: Event, _node: unknown, current: SimWorld): Event => {
      world = current;
      return event;
    },
  };
  const { failure } = runSeed(seed, { spec, sabotage: observer });
  if (world === undefined) throw new Error('the simulation did not run');
  return { world, failure: failure === null ? 'clean' : `${failure.guarantee} ${failure.message}` };
}

/** Returns the longest time for which any shard ran on no node between its first start and its end. */
function gapMsMax(world: SimWorld): number {
  let longest = 0;
  for (const runs of world.runs) {
    runs.slice(1).forEach(({ beginMs }, index) => {
      longest = Math.max(longest, beginMs - runs[index]!.endMs);
    });
  }
  return longest;
}

const finalChain = ({ nodes }: SimWorld) => nodes.find(({ state }) => state?.chain.phase === 'sealed')?.state?.chain;

const undelivered = ({ spec, runs }: SimWorld): number[] =>
  spec.plan.shards.filter(({ id, kind }) => kind === 'endpoints' && !runs[id]!.some(({ isFinished }) => isFinished)).map(({ id }) => id);

describe.each(POLICIES)('a planned departure where %s', (_, policies) => {
  it.each<[string, SimFaultTarget, number]>([
    ['of an ordinary node', ORDINARY, 4_000],
    ['of the coordinator', 'coordinator', 7_000],
  ])('%s', (_who, target, gapBoundMs) => {
    for (let seed = 1; seed <= 12; seed++) {
      const { world, failure } = simulate([notice(target)], policies, seed);
      const label = `seed ${seed}`;
      expect(failure, label).toBe('clean');
      expect(Object.keys(world.counts.endings), label).toEqual(['completed']);
      expect(undelivered(world), label).toEqual([]);
      const departed = world.nodes.filter(({ exit }) => exit === 'stoppedByOperator');
      expect(departed, label).toHaveLength(1);
      // No node was declared lost.
      const downs = (finalChain(world)?.decisions ?? []).flatMap((entry) => (entry.kind === 'down' ? entry.body.nodes : []));
      expect(
        downs.map(({ node, silentMs }) => [node, silentMs]),
        label,
      ).toEqual([[departed[0]!.id, RELEASED_SHARDS]]);
      expect(departed[0]!.exitMs - NOTICE_MS, label).toBeLessThan(MACHINE_MS);
      const moved = world.runs.filter((runs) => runs.some(({ nodeIndex }) => nodeIndex === departed[0]!.index) && runs.length > 1);
      expect(moved.length, label).toBeGreaterThan(0);
      expect(gapMsMax(world), label).toBeGreaterThan(0);
      expect(gapMsMax(world), label).toBeLessThan(gapBoundMs);
    }
  });
});

const allButTwo = (intervalMs: number): FaultSpec[] =>
  Array.from({ length: faultFreeSpec().nodes.length - 2 }, (_, index) => notice(index + 2, index * intervalMs));

it.each([
  ['all nodes but two leave in turn', allButTwo(2500)],
  ['all nodes but two leave at once', allButTwo(0)],
  ['a coordinator leaves soon after it took over', [notice('coordinator'), notice('coordinator', 7000)]],
])('the load continues promptly when %s', (_, faults) => {
  for (let seed = 1; seed <= 3; seed++) {
    const { world, failure } = simulate(faults, POLICIES[0]![1], seed);
    expect([failure, Object.keys(world.counts.endings), undelivered(world)], `seed ${seed}`).toEqual(['clean', ['completed'], []]);
    expect(gapMsMax(world), `seed ${seed}`).toBeLessThan(7000);
  }
});

describe('a full disk', () => {
  it.each<[string, SimFaultTarget, number]>([
    ['of an ordinary node', ORDINARY, 4_000],
    ['of the coordinator', 'coordinator', 7_000],
  ])('%s is reported, and is no loss under the strictest policies', (_who, target, gapBoundMs) => {
    for (let seed = 1; seed <= 4; seed++) {
      const { world, failure } = simulate([fault('disk-full', NOTICE_MS, target)], POLICIES[0]![1], seed);
      const label = `seed ${seed}`;
      expect([failure, Object.keys(world.counts.endings), undelivered(world)], label).toEqual(['clean', ['completed'], []]);
      expect(gapMsMax(world), label).toBeLessThan(gapBoundMs);
      const failed = world.nodes.filter(({ exit }) => exit === 'storageFailed');
      const survivor = world.nodes.find(({ exit }) => exit === 'pass')!;
      expect(
        failed.map(({ id }) => troublesOf(survivor.state!.facts, id)),
        label,
      ).toEqual([['had to leave the run: the disk is full']]);
    }
  });

  it('ends the node at once if the reserve fails too', () => {
    const faults = [fault('disk-full', NOTICE_MS, ORDINARY), fault('storage-failed', NOTICE_MS + 1, ORDINARY)];
    const { world, failure } = simulate(faults, POLICIES[2]![1], 1);
    const { exit, exitMs } = world.nodes[ORDINARY]!;
    expect([failure, exit, Object.keys(world.counts.endings)]).toEqual(['clean', 'storageFailed', ['completed']]);
    expect(exitMs - NOTICE_MS).toBeLessThan(200);
  });
});

it('an instance that ends during the handover is a lost node under its policy', () => {
  const faultFree = faultFreeSpec({ faults: [fault('spot-notice', NOTICE_MS, ORDINARY, 100, GRACE_MS)], healMs: NOTICE_MS + MACHINE_MS });
  const manifest: Manifest = { ...faultFree.manifest, onNodeLoss: { kind: 'fail' } };
  const { failure, counts } = runSeed(1, { spec: { ...faultFree, manifest } });
  expect(failure?.message ?? 'clean').toBe('clean');
  expect(Object.keys(counts.endings)).toEqual(['node-lost']);
});
