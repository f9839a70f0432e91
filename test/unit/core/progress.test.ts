// Tests how checkpoints are saved, and from which one a shard resumes (P4, P7).

import { describe, expect, it } from 'vitest';
import { append } from '../../../node/core/append.ts';
import { noEffects } from '../../../node/core/events.ts';
import type { ClaimCheckpoint, EntryBodies } from '../../../node/core/messages.ts';
import {
  appendOwnProgress,
  onPeerCheckpoints,
  onWorkerCheckpoints,
  returnProgressIfRestarted,
  sendCheckpoints,
} from '../../../node/core/progress/checkpoints.ts';
import { takeCheckpoint } from '../../../node/core/progress/resume.ts';
import {
  type Change,
  DRAINING,
  down,
  effectsOf,
  firstMs,
  hello,
  type Row,
  released,
  shardIn,
  stateOf,
  wrote,
} from '../../support/swarm/node-state.ts';
import { writtenEntries } from '../../support/swarm/single-node.ts';

/** Node b holds this claim. */
const CLAIM = { shard: 1, epoch: 1 };
const at = (atMs: number, changes: Partial<ClaimCheckpoint> = {}): ClaimCheckpoint => ({
  ...CLAIM,
  atMs,
  isFinal: true,
  data: new Uint8Array(1),
  ...changes,
});
const sized = (bytes: number, shard = 1) => at(100, { shard, data: new Uint8Array(bytes) });
const own = (...checkpoints: ClaimCheckpoint[]): Change => ({ progress: { own: new Map(checkpoints.map((each) => [each.shard, each])) } });
const reported =
  (checkpoint: ClaimCheckpoint): Change =>
  (state) =>
    onWorkerCheckpoints(state, [checkpoint]);

describe('a shard resumes', () => {
  const saved = (author: string, atMs: number) => wrote(author, 'progress', { checkpoints: [at(atMs)], unstarted: [] });
  const claimed = (author: string, epoch = 1) =>
    wrote(author, 'claim', { decision: { author: 'a', seq: 1 }, claims: [{ ...CLAIM, epoch }] });
  const departed =
    (node: EntryBodies['down']['nodes'][number]): Change =>
    (state) =>
      append(state, noEffects(), 'down', { term: 1, previous: state.chain.tip, nodes: [node] });
  const LOST = departed({ node: 'b', silentMs: 15_000 });
  const LEFT = departed({ node: 'b', silentMs: -1, releaseSeq: 1 });

  it.each<[string, Change, number, boolean]>([
    ['after a handover', [saved('b', 100), LEFT], 100, true],
    ['after a loss without a checkpoint', LOST, 0, false],
    ['from the later checkpoint of the coordinator', [saved('b', 100), saved('a', 200), LOST], 200, false],
    ['from the later checkpoint of the lost owner', [saved('b', 300), saved('a', 200), LOST], 300, false],
    ['without trusting a third node', [saved('b', 100), saved('c', 900), LOST], 100, false],
    ['after its owner claimed it again', [saved('b', 100), claimed('b'), LEFT], 100, false],
    ['after its owner never started it', [wrote('b', 'progress', { checkpoints: [], unstarted: [CLAIM] }), LEFT], 0, true],
    ['after a void claim of a later epoch', [saved('b', 100), LEFT, claimed('c', 3)], 100, false],
  ])('on another node %s', (_, change, atMs, isFinal) => {
    expect(takeCheckpoint(stateOf('a', claimed('b'), change), noEffects(), { ...CLAIM, epoch: 2 })).toMatchObject({ atMs, isFinal });
  });

  it.each<[string, Change, number, boolean]>([
    ['from the last report of its worker', reported(at(200)), 200, true],
    ['without the report for another epoch', reported(at(200, { epoch: 2 })), 100, true],
    ['with uncertainty after a start without a report', (state) => takeCheckpoint(state, noEffects(), CLAIM), 100, false],
  ])('on its own node %s', (_, change, atMs, isFinal) => {
    expect(takeCheckpoint(stateOf('b', own(at(100)), change), noEffects(), CLAIM)).toMatchObject({ atMs, isFinal });
  });
});

describe('an owner', () => {
  const sent: Change = (state) => sendCheckpoints(state, noEffects());
  const receiversOf = (...changes: Change[]) => effectsOf(stateOf('b', own(at(100)), changes), sendCheckpoints).send.map(({ to }) => to);

  it.each<Row<string[]>>([
    ['of its shard', [], ['a', 'c']],
    ['while a voter is down', down('c'), ['a']],
    ['among five voters', { chain: { committee: { voters: ['b', 'c', 'd', 'e', 'a'] } } }, ['a', 'c']],
    ['without data', own(sized(0)), []],
    ['that no voter would hold', own(sized(256 * 1024)), []],
    ['of a shard that has moved', own(sized(1, 2)), []],
  ])('chooses the receivers of a checkpoint %s', (_, change, receivers) => {
    expect(receiversOf(change)).toEqual(receivers);
  });

  it.each<Row<number>>([
    ['after a change', [sent, reported(at(200))], 500],
    ['without a change', [reported(at(200)), sent], 5000],
    ['after a large one', [own(sized(32_000)), sent, reported(at(200))], 1002],
    ['in a large swarm', [{ config: { expectNodes: 51 } }, sent, reported(at(200))], 5000],
  ])('times its next checkpoint %s', (_, change, fromMs) => {
    expect(firstMs((nowMs) => receiversOf(change, { nowMs }).length > 0)).toBe(fromMs);
  });

  it.each<Row<object[]>>([
    ['with a started shard', own(at(100)), [{ checkpoints: [CLAIM], unstarted: [] }]],
    ['with an unstarted shard', [], [{ checkpoints: [], unstarted: [CLAIM] }]],
    ['with more than fits in one entry', own(sized(50_000), sized(50_000, 2)), [{ checkpoints: [CLAIM] }, { checkpoints: [{ shard: 2 }] }]],
    ['after the load', [own(at(100)), DRAINING], []],
  ])('decides what to record when it leaves %s', (_, change, bodies) => {
    expect(effectsOf(stateOf('b', shardIn('ready'), change), appendOwnProgress).persist.map(({ body }) => body)).toMatchObject(bodies);
  });
});

const RESTARTED = hello('b', { incarnation: 2 });

it.each<[string, ClaimCheckpoint, Change, number]>([
  ['after a restart', at(100), RESTARTED, 1],
  ['without a restart', at(100), [], 0],
  ['a second time', at(100), [RESTARTED, (state) => returnProgressIfRestarted(state, noEffects(), 'b')], 0],
  ['after a release', at(100), [RESTARTED, released('b')], 0],
  ["of another node's shard", at(100, { shard: 2 }), RESTARTED, 0],
  ['of another epoch', at(100, { epoch: 2 }), RESTARTED, 0],
  ['above the size limit', sized(256 * 1024), RESTARTED, 0],
])('a coordinator decides whether to return a checkpoint %s', (_, checkpoint, change, count) => {
  const [state, effects] = [stateOf('a', (voter) => onPeerCheckpoints(voter, 'b', [checkpoint]), change), noEffects()];
  returnProgressIfRestarted(state, effects, 'b');
  expect(writtenEntries(effects, 'progress')).toHaveLength(count);
});
