// Tests that nodes which join during the load take their share of a group that is scaled above its plan. The simulator's
// checkers verify meanwhile that no shard runs on two nodes (P3) and that a move repeats no work (P4).

import { expect, it } from 'vitest';
import type { Shard } from '../../node/plan/plan-types.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { FaultSpec, NodeSpec } from '../../tools/sim/spec.ts';
import type { SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

const DURATION_MS = 70_000;
const ORIGINALS = 3;
const JOINER = ORIGINALS;
const JOIN_MS = 12_000;
const SCALE_MS = 20_000;

interface Growth {
  readonly joinsMs?: readonly number[];
  readonly faults: readonly FaultSpec[];
  readonly shard?: Partial<Shard>;
  readonly isPlacementFixed?: boolean;
}

const scale = (factor: number, atMs = SCALE_MS): FaultSpec => fault('scale-order', atMs, 1, 0, factor);

/** Simulates 24 equal shards on equal nodes. */
function simulate({ joinsMs = [JOIN_MS], faults, shard, isPlacementFixed = false }: Growth, seed = 1): SimWorld {
  const base = faultFreeSpec({ faults, healMs: 60_000 });
  const first = base.nodes[0]!;
  const bornsMs = [...Array.from({ length: ORIGINALS }, () => 0), ...joinsMs];
  const nodes = bornsMs.map((bornMs, index): NodeSpec => ({ ...first, index, id: `n${index}`, bornMs }));
  const sample = { ...base.plan.shards.at(-1)!, groupIndex: 0, constraints: {}, needsMeetings: false, stopMs: DURATION_MS, ...shard };
  const shards = Array.from({ length: 24 }, (_, id): Shard => ({ ...sample, id, stripe: id, stripes: 24, costMillicores: 2 }));
  const plan = { ...base.plan, shards, meetingCount: 0, durationMs: DURATION_MS };
  const manifest = { ...base.manifest, isPlacementFixed };
  const worlds: SimWorld[] = [];
  const watch = (world: SimWorld) => {
    worlds.push(world);
    return {};
  };
  const { failure, counts } = runSeed(seed, { spec: { ...base, seed, nodes, plan, manifest, expectNodes: ORIGINALS }, watch });
  expect([failure, Object.keys(counts.endings)], `seed ${seed}`).toEqual([null, ['completed']]);
  return worlds[0]!;
}

/** Returns how many shards each node ran to their end. */
const sharesOf = ({ nodes, runs }: SimWorld): number[] =>
  nodes.map(({ index }) => runs.filter((each) => each.at(-1)?.nodeIndex === index && each.at(-1)?.isFinished).length);
const restartsOf = ({ runs }: SimWorld) => runs.flatMap((each) => each.slice(1).map((run, index) => ({ ...run, previous: each[index]! })));

it.each<[string, Growth, number[], number]>([
  ['joins before the command', { faults: [scale(3)] }, [6, 6, 6, 6], 6],
  ['joins after the command', { joinsMs: [30_000], faults: [scale(3)] }, [6, 6, 6, 6], 6],
  ['joins with two others', { joinsMs: [JOIN_MS, JOIN_MS, JOIN_MS], faults: [scale(3)] }, [4, 4, 4, 4, 4, 4], 12],
  ['sees several commands', { faults: [scale(2), scale(3, SCALE_MS + 100), scale(4, 30_000)] }, [6, 6, 6, 6], 6],
])('a node that %s takes its share, and the shards continue exactly', (_, growth, shares, moves) => {
  for (const seed of [1, 2, 3]) {
    const world = simulate(growth, seed);
    const restarts = restartsOf(world);
    expect([sharesOf(world), restarts.length], `seed ${seed}`).toEqual([shares, moves]);
    for (const { checkpoint, beginMs, previous } of restarts) {
      expect(checkpoint.isFinal).toBe(true);
      expect(beginMs - previous.endMs).toBeLessThan(2000);
    }
  }
});

it('later joiners also relieve an earlier one', () => {
  const world = simulate({ joinsMs: [JOIN_MS, 30_000, 30_000], faults: [scale(3)] });
  expect(sharesOf(world)).toEqual([4, 4, 4, 4, 4, 4]);
});

it.each<[string, Growth]>([
  ['no node has joined', { joinsMs: [], faults: [scale(3)] }],
  ['the commands are those of a capacity search', { faults: [scale(3)], isPlacementFixed: true }],
  ['the load stays within its plan', { faults: [scale(0), scale(1, 30_000)] }],
  ['the shards are segments, which cannot resume', { faults: [scale(3)], shard: { isSegment: true } }],
  ['the shards are about to end', { faults: [scale(3, 40_000)], shard: { stopMs: 38_000 } }],
])('nothing moves if %s', (_, growth) => {
  expect(restartsOf(simulate(growth))).toEqual([]);
});

it('the shards return to the other nodes at once if the joiner has just died', () => {
  const world = simulate({ faults: [fault('crash-for-good', SCALE_MS - 5000, JOINER), scale(3)] });
  expect(sharesOf(world)).toEqual([8, 8, 8, 0]);
  for (const { beginMs, previous } of restartsOf(world)) expect(beginMs - previous.endMs).toBeLessThan(2000);
});

it.each<[string, (atMs: number) => FaultSpec]>([
  ['the coordinator is cut off', (atMs) => fault('isolate', atMs, 'coordinator', 8000)],
  ['an owner restarts', (atMs) => fault('crash-restart', atMs, 2, 1000)],
  ['an owner dies', (atMs) => fault('crash-for-good', atMs, 2)],
  ['the joiner dies', (atMs) => fault('crash-for-good', atMs, JOINER)],
])('every shard is finished if %s during the moves', (_, faultAt) => {
  for (const delayMs of [100, 400, 700, 1000]) {
    const shares = sharesOf(simulate({ faults: [scale(3), faultAt(SCALE_MS + delayMs)] }));
    expect(
      shares.reduce((sum, count) => sum + count),
      `after ${delayMs} ms`,
    ).toBe(24);
  }
});
