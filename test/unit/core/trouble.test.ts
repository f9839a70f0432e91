// Tests what counts as a crash or a lost node, and what follows from a failed preflight or a full disk.

import { expect, it } from 'vitest';
import { noEffects } from '../../../node/core/events.ts';
import { RELEASED_SHARDS } from '../../../node/core/messages.ts';
import { confirmExclusions, strandedWorkProblem } from '../../../node/core/trouble/exclusions.ts';
import { nodeLossProblem } from '../../../node/core/trouble/node-loss.ts';
import { finishPreflight, mayTakeWork, reportIncident } from '../../../node/core/trouble/own-troubles.ts';
import { onStorageDegraded } from '../../../node/core/trouble/storage.ts';
import { troublesOf } from '../../../node/core/trouble/trouble-facts.ts';
import {
  admitted,
  bye,
  type Change,
  done,
  down,
  hello,
  type Row,
  released,
  SEALED,
  stateOf,
  wrote,
} from '../../support/swarm/node-state.ts';

const CLAIMED = wrote('b', 'claim', { decision: { author: 'a', seq: 1 }, claims: [{ shard: 1, epoch: 1 }] });
const RESTARTED = hello('b', { incarnation: 2 });
const CLAIMING: Change = { chain: { phase: 'claiming' } };
const CONFIRMED: Change = (state) => confirmExclusions(state, noEffects(), state.leader!);
const unable = (node: string, isUnresolvedTarget = false) =>
  wrote(node, 'trouble', { isPreflight: true, troubles: [{ work: 'all', message: 'is broken', isUnresolvedTarget }] });

it.each<Row<boolean>>([
  ['a silent node', down('b'), true],
  ['a silent scout', [admitted('d', 'scout'), down('d')], false],
  ['a silent node that could do no work', [unable('b'), CONFIRMED, down('b')], false],
  ['a handover', [down('b'), { chain: { silentMs: new Map([['b', RELEASED_SHARDS]]) } }], false],
  ['a crash with load', [CLAIMED, RESTARTED], true],
  ['a crash without load', RESTARTED, false],
  ['a second hello of one process', [CLAIMED, hello('b')], false],
  ['a restart after a release', [CLAIMED, released('b'), RESTARTED], false],
  ['a restart after leaving', [CLAIMED, bye('b'), RESTARTED], false],
  ['a restart after finishing', [CLAIMED, done('b'), RESTARTED], false],
])('decides whether %s is a node loss', (_, change, isLoss) => {
  expect(nodeLossProblem(stateOf('a', change), { kind: 'fail' }) !== null).toBe(isLoss);
});

it.each<Row<boolean>>([
  ['before the confirmation', [], false],
  ['after the confirmation', CONFIRMED, true],
  ['while earlier leases delay the confirmation', [{ leader: { settledAtMs: 1 } }, CONFIRMED], false],
  ['after a newer result', [CONFIRMED, (state) => finishPreflight(state, noEffects(), [])], false],
])('decides whether a node with a trouble may take work %s', (_, change, isAllowed) => {
  expect(mayTakeWork(stateOf('a', unable('a'), change))).toBe(isAllowed);
});

it.each<Row<string | undefined>>([
  ['a usable node', CONFIRMED, undefined],
  ['no usable node during the load', [unable('c'), CONFIRMED], 'node-lost'],
  ['no usable node after the load', [unable('c'), CONFIRMED, { nowMs: 20_000 }], undefined],
  ['no usable node before the start', [unable('c'), CONFIRMED, CLAIMING], 'setup-failed'],
  ['no node that resolves the target', [unable('c', true), CONFIRMED, CLAIMING], 'target-unresolved'],
])('decides how a run with %s ends', (_, change, reason) => {
  expect(strandedWorkProblem(stateOf('a', unable('a', true), unable('b', true), change))?.reason).toBe(reason);
});

it('excludes the work of all troubles, also of those that do not fit in the entry', () => {
  const groups = Array.from({ length: 20 }, (_, index) => index);
  const troubles = groups.map((group) => ({ work: [group], message: 'x'.repeat(1001) }));
  const { chain, facts } = stateOf('a', (state) => finishPreflight(state, noEffects(), troubles), CONFIRMED);
  expect(chain.roster.get('a')?.exclusion?.work).toEqual(groups);
  expect(troublesOf(facts, 'a').slice(14)).toEqual(['x'.repeat(1000), 'found 5 more problems']);
});

it('publishes at most three different incidents', () => {
  const [state, effects] = [stateOf('b'), noEffects()];
  for (const message of ['one', 'one', 'two', 'three', 'four']) reportIncident(state, effects, message);
  expect([troublesOf(state.facts, 'b'), effects.persist.length]).toEqual([['one', 'two', 'three'], 3]);
});

const EXITS = { leave: 'no', exitAtMs: 0, pendingExit: { exit: 'storageFailed' } };
const HANDS_OVER = { leave: 'requested', pendingExit: null, departure: { graceMsMax: 10_000, exit: 'storageFailed' } };

it.each<Row<object>>([
  ['hands over during the load', [], HANDS_OVER],
  ['hands over if the seed has another disk', { config: { isLedBySeed: true, machine: 'one' } }, HANDS_OVER],
  ['exits if the seed has the same disk', [hello('a', { machine: 'one' }), { config: { isLedBySeed: true, machine: 'one' } }], EXITS],
  ['exits as the only voter', { chain: { committee: { voters: ['b'] } } }, EXITS],
  ['exits after the seal', SEALED, EXITS],
  ['does not exit with a pass', { pendingExit: { exit: 'pass', message: '' } }, { pendingExit: EXITS.pendingExit }],
])('a node with a full disk %s', (_, change, expected) => {
  expect(stateOf('b', change, (state) => onStorageDegraded(state, noEffects(), 'ENOSPC'))).toMatchObject(expected);
});
