// Tests when an owner gives a running shard to a node that has joined (P3, P4).

import { expect, it } from 'vitest';
import { append, refreshDerived } from '../../../node/core/append.ts';
import { noEffects } from '../../../node/core/events.ts';
import { stopShards } from '../../../node/core/owned-shards.ts';
import { onLocalEvent } from '../../../node/core/owner.ts';
import { takeCheckpoint } from '../../../node/core/progress/resume.ts';
import { moveYieldedShards, wasYielded, yieldTick } from '../../../node/core/rebalance.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { memberOf } from '../../support/swarm/core-arbitraries.ts';
import { bye, type Change, DRAINING, down, effectsOf, hello, type Row, shardIn, stateOf, wrote } from '../../support/swarm/node-state.ts';
import { shardOf, signedForTests } from '../../support/swarm/story.ts';

const SHARDS = Array.from({ length: 12 }, (_, id) => shardOf(id, { stopMs: 100_000 }));
const scaled = (factor: number, group = '*') =>
  wrote('c', 'scale', signedForTests({ order: 'scale', runId: 'run', scale: { group, factor, atMs: 0 } }));
const tick = (state: NodeState) => effectsOf(state, (_, effects) => yieldTick(state, effects, state.plan!));

function runOwnShards(state: NodeState): void {
  for (const { id } of SHARDS) {
    if (state.assignment?.owners[id] !== 'a') continue;
    const claim = { shard: id, epoch: 1 };
    state.owner.owned.set(id, { claim, stage: 'running', provisioning: false, torndown: false, started: true });
    takeCheckpoint(state, noEffects(), claim);
  }
}

/** Each of three nodes runs four shards at twice the planned load, and node d has joined. */
const JOINED: Change = [
  { plan: { shards: SHARDS, gracefulStopMs: 30_000 }, assignmentFor: '', owner: { settledTerm: 1 } },
  refreshDerived,
  runOwnShards,
  hello('d'),
  (state) =>
    append(state, noEffects(), 'roster', {
      term: 1,
      previous: state.chain.tip,
      manifest: null,
      add: [memberOf('d', 2000)],
      movableFromMs: -1,
    }),
  scaled(2),
];

it.each<Row<number>>([
  ['a tenth of the remaining time', [], 10_000],
  ['at least 2 s', { nowMs: 95_000 }, 2000],
  ['at most the graceful stop', { plan: { gracefulStopMs: 500 } }, 500],
])('gives a shard that moves %s to stop', (_, change, graceMs) => {
  expect(tick(stateOf('a', JOINED, change)).stop).toMatchObject([{ claims: [{ epoch: 1 }], graceMs, isHandover: true, isYield: true }]);
});

it.each<[string, Change]>([
  ['at the planned load', scaled(1)],
  ['if another group is scaled', [scaled(1), scaled(2, 'other')]],
  ['that ends within 5 s', { nowMs: 95_001 }],
  ['that is a segment', { plan: { shards: SHARDS.map((shard) => ({ ...shard, isSegment: true as const })) } }],
  ['with a fixed placement', { chain: { manifest: { isPlacementFixed: true } } }],
  ['after the load', DRAINING],
  ['without all decisions', { chainComplete: false }],
  ['while earlier leases last', { owner: { settledTerm: 0 } }],
  ['while another one is stopping', shardIn('stopping')],
  ['for a node that is down', down('d')],
  ['for a node that has left', bye('d')],
  ['twice for one command', [tick, runOwnShards, { owner: { balanced: { chain: null } } }]],
])('stops no shard %s', (_, change) => {
  expect(tick(stateOf('a', JOINED, change)).stop).toEqual([]);
});

it.each([
  [true, 'd'],
  [false, 'a'],
])('yields a shard after its stop and its checkpoint (the joiner responds: %s)', (responds, owner) => {
  const state = stateOf('a', JOINED, { nowMs: 20_000 }, tick);
  const { claim } = [...state.owner.owned.values()].find(({ isYielding }) => isYielding)!;
  expect(tick(state).persist).toEqual([]);
  onLocalEvent(state, noEffects(), { type: 'load-stopped', nowMs: state.nowMs, claims: [claim], finished: false });
  expect(tick(state).persist.map(({ kind }) => kind)).toEqual(['progress', 'yield']);
  expect(state.owner.owned.has(claim.shard)).toBe(false);
  if (responds) state.leader!.ackedMs.set('d', state.nowMs);
  moveYieldedShards(state, noEffects(), state.leader!);
  expect([state.assignment?.owners[claim.shard], wasYielded(state, { ...claim, epoch: 2 })]).toEqual([owner, true]);
});

it.each<Row<boolean>>([
  ['stays', [], false],
  ['leaves during the load', { leave: 'requested' }, true],
  ['leaves after the load', [{ leave: 'requested' }, DRAINING], false],
])('tells the workers whether a stop is a handover if the node %s', (_, change, isHandover) => {
  const [state, effects] = [stateOf('b', shardIn('running'), change), noEffects()];
  stopShards(state, effects, [...state.owner.owned.values()], 0, '');
  expect(effects.stop.map((stop) => 'isHandover' in stop)).toEqual([isHandover]);
});
