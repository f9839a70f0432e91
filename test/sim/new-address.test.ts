// Tests a seed that returns with a new address, as a laptop does when its VPN reconnects. The address in the ticket is then
// wrong, so the seed has to dial the others, and they learn its address from the log.

import { expect, it } from 'vitest';
import type { Manifest } from '../../node/core/messages.ts';
import { REPAIR_MS_MAX } from '../../tools/sim/faults.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { NodeSpec } from '../../tools/sim/spec.ts';
import type { SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

const LOAD_MS = 15_000;
const SEEDS = [1, 2, 3];

interface Move {
  readonly policy: Manifest['onCoordinatorLoss'];
  readonly atMs?: number;
  readonly awayMs?: number;
  /** Changes to each load node, by its index. */
  readonly others?: (index: number) => Partial<NodeSpec>;
}

function simulate({ policy, atMs = LOAD_MS, awayMs = 1000, others = () => ({}) }: Move, seed: number): SimWorld {
  const base = faultFreeSpec({ faults: [fault('new-address', atMs, 0, awayMs)], healMs: atMs + awayMs + REPAIR_MS_MAX });
  const nodes = base.nodes.map((node): NodeSpec => ({ ...node, ...(node.index === 0 ? { role: 'witness' } : others(node.index)) }));
  const manifest = { ...base.manifest, onCoordinatorLoss: policy };
  const spec = { ...base, seed, nodes, manifest, expectNodes: nodes.length - 1, expectWitnesses: 1, ticketSeeds: [0] };
  const worlds: SimWorld[] = [];
  const watch = (world: SimWorld) => {
    worlds.push(world);
    return {};
  };
  expect(runSeed(seed, { spec, watch }).failure, `seed ${seed}`).toBeNull();
  return worlds[0]!;
}

const exitsOf = ({ nodes }: SimWorld): unknown[] => [...new Set(nodes.map(({ exit }) => exit))];
const interruptedShards = ({ runs }: SimWorld): number => runs.filter((each) => each.some(({ isFinished }) => !isFinished)).length;

it.each<[string, Omit<Move, 'policy'>]>([
  ['after a second', {}],
  ['after most of the coordinator timeout', { awayMs: 8000 }],
  ['as the only voter', { others: () => ({ voter: false }) }],
  ['although it cannot dial most nodes', { others: (index) => (index > 2 ? { voter: false, isBehindNat: true } : {}) }],
])('a seed that returns with a new address %s does not affect the run', (_, move) => {
  for (const seed of SEEDS) {
    const world = simulate({ ...move, policy: 'terminate' }, seed);
    expect([exitsOf(world), interruptedShards(world)], `seed ${seed}`).toEqual([['pass'], 0]);
  }
});

it('a seed that stays away for longer than the timeout still ends the run', () => {
  for (const seed of SEEDS)
    expect(simulate({ policy: 'terminate', awayMs: 16_000 }, seed).counts.endings, `seed ${seed}`).toEqual({ 'coordinator-lost': 1 });
});

it('a seed that can dial no node ends the run, because none can learn its address', () => {
  const world = simulate({ policy: 'terminate', others: () => ({ voter: false, isBehindNat: true }) }, 1);
  expect(exitsOf(world)).toEqual(['abortedBySwarm', 'quorumLost']);
});

/** Returns when the seed enters each phase of a run in which it moves only after the end. */
function phaseStartsMs(seed: number): Map<string, number> {
  const { nodes } = simulate({ policy: 'reelect', atMs: 120_000 }, seed);
  const { clock, state, ghost } = nodes[0]!;
  const startsMs = new Map([
    // A node that has not connected before the move would need a new ticket.
    ['forming', ghost.rosterMs - 20],
    ['claiming', ghost.rosterMs],
  ]);
  for (const { kind, body } of state!.chain.decisions)
    if (kind === 'phase') startsMs.set(body.phase, (body.atSwarmMs - clock.offsetMs) / clock.rate);
  return startsMs;
}

it.each(SEEDS)('under reelect, the seed receives the verdict after a move in any phase (seed %i)', (seed) => {
  const startsMs = phaseStartsMs(seed);
  expect([...startsMs.keys()]).toEqual(['forming', 'claiming', 'running', 'draining', 'sealed']);
  for (const [phase, atMs] of startsMs) {
    const world = simulate({ policy: 'reelect', atMs: atMs + 1 }, seed);
    expect([exitsOf(world), interruptedShards(world)], phase).toEqual([['pass'], 0]);
  }
});
