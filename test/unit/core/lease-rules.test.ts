// Tests each duration and guard that keeps a term to one coordinator (P1) and a shard to one owner (P3).

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING, timingFor } from '../../../node/core/config.ts';
import { acceptHeartbeat, electionTick, onVoteRequest, onVoteResponse } from '../../../node/core/election.ts';
import { noEffects } from '../../../node/core/events.ts';
import { discountSuspension } from '../../../node/core/exit-conditions.ts';
import {
  becomeLeader,
  declareDown,
  isActingLeader,
  leaderTick,
  noteAdmitted,
  noteExit,
  onStatusReport,
} from '../../../node/core/leader.ts';
import { expireLeaseIfDue, isAssignedToSelf } from '../../../node/core/owned-shards.ts';
import { onLocalEvent, ownerTick } from '../../../node/core/owner.ts';
import { moveYieldedShards } from '../../../node/core/rebalance.ts';
import { statusReportTick } from '../../../node/core/status-report.ts';
import { faultLeaseUntilMs, hasLostFaultLease } from '../../../node/core/view.ts';
import {
  AFTER_FAILOVER,
  bye,
  type Change,
  down,
  effectsOf,
  firstMs,
  hello,
  IN_CONTACT,
  LEASED,
  NEVER,
  type Row,
  released,
  SEALED,
  shardIn,
  stateOf,
  stopped,
  WITH_HOOKS,
  wrote,
} from '../../support/swarm/node-state.ts';
import { sentTo, writtenEntries } from '../../support/swarm/single-node.ts';

const VOTE_REQUEST = { type: 'vote-request', term: 2, pre: false, chainTerm: 1, chainLength: 4 } as const;

it('has the documented durations by default', () => {
  expect(DEFAULT_TIMING).toMatchObject({ heartbeatMs: 1000, leaseMs: 2500, electionStepMs: 400, ownerLeaseMs: 13_500, graceMs: 16_000 });
});

it.each([
  [50, 10_000, 1000, 13_500, 16_000],
  [51, 10_000, 2000, 14_500, 17_000],
  [3, 2000, 1000, 8500, 12_000],
  [3, 60_000, 1000, 63_500, 66_000],
])(
  'derives the durations for %i nodes and a timeout of %i ms',
  (expectNodes, coordinatorTimeoutMs, statusReportMs, ownerLeaseMs, graceMs) => {
    expect(timingFor({ expectNodes, coordinatorTimeoutMs })).toMatchObject({ statusReportMs, ownerLeaseMs, graceMs });
  },
);

it('leases a fault for 5.5 s', () => {
  expect(faultLeaseUntilMs(stateOf('b', { owner: { grantUntilMs: 13_500 } }))).toBe(5500);
  expect(firstMs((nowMs) => hasLostFaultLease(stateOf('a', { nowMs }), 'b'))).toBe(5501);
});

describe('a voter', () => {
  it.each<Row<number>>([
    ['in the current term', [], 0],
    ['after one of a later term', { election: { heartbeatTerm: 2 } }, NEVER],
    ['after a later election', { coordinator: { term: 2 } }, NEVER],
    ['after a promise to a later candidate', (state) => onVoteRequest(state, noEffects(), 'c', VOTE_REQUEST), 2500],
  ])('accepts a heartbeat %s', (_, change, fromMs) => {
    expect(firstMs((nowMs) => acceptHeartbeat(stateOf('b', { election: { promisedUntilMs: 0 } }, change, { nowMs }), 1, 1))).toBe(fromMs);
  });

  it.each([
    [4, 0, 2500],
    [5, 1000, 2500],
    [6, 1000, 3500],
  ])('renews its contact and promise as heartbeat %i follows 5', (heartbeat, lastHeartbeatMs, promisedUntilMs) => {
    const state = stateOf('b', (earlier) => acceptHeartbeat(earlier, 1, 5), { nowMs: 1000 });
    acceptHeartbeat(state, 1, heartbeat);
    expect(state.election).toMatchObject({ lastHeartbeatMs, promisedUntilMs });
  });

  it.each([
    ['b', 1],
    ['a', 0],
    ['outsider', 0],
  ])('votes only if it has a seat and does not lead: %s', (self, count) => {
    const effects = effectsOf(stateOf(self, { nowMs: 2500 }), (state, effects) => onVoteRequest(state, effects, 'c', VOTE_REQUEST));
    expect(writtenEntries(effects, 'vote')).toHaveLength(count);
  });

  it.each<Row<number>>([
    ['as the second in line', [], 2900],
    ['if the first in line is down', down('b'), 2500],
    ['if the first in line is leaving', released('b'), 2500],
    ['without a seat', { chain: { voters: new Set(['a', 'b']) } }, NEVER],
    ['after the seal', SEALED, NEVER],
    ['while it leaves', { leave: 'requested' }, NEVER],
    ['without all decisions', { chainComplete: false }, NEVER],
    ['without the plan', { planFailed: 'broken' }, NEVER],
    ['without swarm time', { clock: { errorMs: Number.POSITIVE_INFINITY } }, NEVER],
    ['for the last term', { election: { termMax: 999_999 } }, 2900],
    ['beyond the last term', { election: { termMax: 1_000_000 } }, NEVER],
  ])('times its campaign %s', (_, change, fromMs) => {
    expect(firstMs((nowMs) => effectsOf(stateOf('c', change, { nowMs }), electionTick).send.length > 0)).toBe(fromMs);
  });

  it.each<Row<number>>([
    ['within the lease', { nowMs: 2424 }, 1],
    ['after the lease', { nowMs: 2425 }, 0],
    ['while it leaves', { leave: 'requested' }, 0],
    ['without all decisions', { chainComplete: false }, 0],
    ['for a term that has a coordinator', { chain: { term: 2 } }, 0],
  ])('decides whether to lead with a majority %s', (_, change, count) => {
    const votes = ['b', 'c'].map((voter) => wrote(voter, 'vote', { term: 2, candidate: 'b' }));
    const state = stateOf('b', votes, { election: { campaign: { term: 2, pre: false, sentMs: 0, granted: new Set() } } }, change);
    const published = effectsOf(state, electionTick).publish.flatMap((gossip) => (gossip.type === 'entries' ? gossip.entries : []));
    expect(published.map(({ kind }) => kind)).toEqual(count === 0 ? [] : ['vote', 'vote', 'lead']);
  });

  it.each([
    ['c', 1001, 1001],
    ['c', 1002, 0],
    ['outsider', 5, 0],
  ])('limits what it learns from a rejection by %s in term %i', (from, termMax, learned) => {
    const state = stateOf('b', { nowMs: 2500 }, (due) => electionTick(due, noEffects()));
    onVoteResponse(state, noEffects(), from, { type: 'vote-response', term: 2, pre: true, granted: false, termMax });
    expect(state.election.termMax).toBe(learned);
  });
});

describe('a coordinator', () => {
  const exited: Change = (state) => noteExit(state, 'c');

  it.each<Row<boolean | undefined>>([
    ['at the end of the lease', { nowMs: 2500 }, true],
    ['after the lease', { nowMs: 2501 }, false],
    ['from an unknown node', { facts: { hellos: new Map() } }, undefined],
    ['from a node that is down', down('c'), false],
    ['from a node that has exited', exited, false],
    ['from a node that has restarted', [exited, hello('c', { incarnation: 2 })], true],
    ['of an earlier term', { leader: { term: 2 }, coordinator: { term: 2 } }, undefined],
    ['after a later election', { coordinator: { term: 2 } }, undefined],
    ['without a majority', { nowMs: 2425, leader: { ackedMs: new Map() } }, undefined],
    ['without a majority of a new committee', [isActingLeader, { chain: { committee: { voters: ['a', 'x', 'y'] } } }], undefined],
  ])('answers the echo of a heartbeat %s', (_, change, granted) => {
    const [state, effects] = [stateOf('a', { leader: { heartbeatSentMs: new Map([[1, 0]]) } }, change), noEffects()];
    onStatusReport(state, effects, 'c', { type: 'status-report', term: 1, heartbeat: 1, sentMs: 0 });
    expect(sentTo(effects, 'c', 'status-ack')[0]?.granted).toBe(granted);
  });

  it.each<Row<number>>([
    ['that is silent', [], 14_960],
    ['that was admitted later', [{ nowMs: 1000 }, (state) => noteAdmitted(state, state.leader!, ['b', 'c'])], 15_960],
    [
      'after its own suspension',
      [(state) => noteAdmitted(state, state.leader!, ['b', 'c']), (state) => discountSuspension(state, 2000)],
      16_960,
    ],
    ['of a large swarm', { config: { expectNodes: 51 } }, 15_960],
    ['that has exited', exited, 1460],
    ['that has left', bye('c'), 0],
    ['that has left while earlier leases last', [released('c'), { leader: { settledAtMs: 700 } }], 700],
    ['after the seal', SEALED, NEVER],
  ])('waits before it declares a node down %s', (_, change, fromMs) => {
    const decisionsAt = (nowMs: number) =>
      effectsOf(stateOf('a', change, { nowMs }), (state, effects) => declareDown(state, effects, state.leader!)).persist;
    expect(firstMs((nowMs) => decisionsAt(nowMs).length > 0)).toBe(fromMs);
  });

  it.each<[string, number, Change, number]>([
    ['was lost', 2, [], 15_960],
    ['handed over', 2, released('a'), 1000],
    [
      'handed over after the loss of a known one',
      3,
      [{ coordinators: new Map(['a', 'c'].map((node, index) => [index + 1, { node, term: index + 1, base: null }])) }, released('c')],
      15_960,
    ],
    ['is unknown', 3, released('a'), 15_960],
    ['handed over soon after a loss', 3, [AFTER_FAILOVER, released('a')], 14_960],
  ])('waits for the leases of a predecessor that %s', (_, term, change, settledAtMs) => {
    const state = stateOf('b', change, { nowMs: 1000 });
    becomeLeader(state, noEffects(), term, 900);
    expect(state.leader?.settledAtMs).toBe(settledAtMs);
  });

  it.each<Row<boolean>>([
    ['with a majority', [], false],
    ['without the plan', { planFailed: 'broken' }, true],
    ['without a majority after the seal', [SEALED, { leader: { ackedMs: new Map() } }], false],
  ])('decides whether to resign %s', (_, change, resigned) => {
    expect(stateOf('a', change, (state) => leaderTick(state, noEffects())).leader?.resigned).toBe(resigned);
  });

  it.each<[string, Change, number, boolean]>([
    ['with a majority', [], 13_500, true],
    ['while earlier leases last', { leader: { settledAtMs: 1 } }, 13_500, false],
    ['without a majority', { leader: { ackedMs: new Map() } }, 0, false],
    ['while it is down', down('a'), 0, false],
  ])('decides on its own lease %s', (_, change, grantUntilMs, isSettled) => {
    const { owner } = stateOf('a', { owner: { grantUntilMs: 0 } }, change, (state) => statusReportTick(state, noEffects()));
    expect(owner).toMatchObject({ grantUntilMs, isSettled });
  });

  it('moves a yielded shard only after earlier leases, and to a new epoch', () => {
    const yielded = wrote('c', 'yield', { claims: [{ shard: 2, epoch: 1 }] });
    const epochAt = (nowMs: number) =>
      stateOf('a', yielded, { nowMs, leader: { settledAtMs: 700 } }, (state) => moveYieldedShards(state, noEffects(), state.leader!))
        .assignment?.epochs[2];
    expect([epochAt(699), epochAt(700)]).toEqual([1, 2]);
  });
});

describe('an owner', () => {
  const claim = { shard: 1, epoch: 1 };
  const loadsOf = (...changes: Change[]) =>
    effectsOf(stateOf('b', IN_CONTACT, LEASED, shardIn('ready'), changes), ownerTick).start.filter(({ what }) => what === 'load');

  it.each<Row<boolean>>([
    ['is assigned to it', [], true],
    ['has another owner', { assignment: { owners: ['a', 'c', 'c'] } }, false],
    ['has a later epoch', { assignment: { epochs: [1, 3, 1] } }, false],
    ['it has released', wrote('b', 'release', { claims: [claim], reason: '' }), false],
    ['it has yielded', wrote('b', 'yield', { claims: [claim] }), false],
    ['it had before it was down', down('b'), false],
  ])('checks its claim on a shard that %s', (_, change, isAssigned) => {
    expect(isAssignedToSelf(stateOf('b', change), claim)).toBe(isAssigned);
  });

  it.each<[string, Change]>([
    ['at the end of its lease', { owner: { grantUntilMs: 0 } }],
    ['while earlier leases last', { owner: { isSettled: false } }],
    ['without all decisions', { chainComplete: false }],
    ['under a silent coordinator', { election: { lastHeartbeatMs: -2500 } }],
    ['while an earlier claim is stopping', { owner: { leaving: new Set(['1.0']) } }],
    ['without the result of the setup', WITH_HOOKS],
    ['after a failed setup', [WITH_HOOKS, wrote('a', 'setup', { stage: 'finished', data: '', problem: 'HTTP 503' })]],
    ['after a stop command', stopped('drain')],
    ['long before T0', { chain: { t0SwarmMs: 501 } }],
  ])('starts no load %s', (_, change) => {
    expect(loadsOf(change)).toEqual([]);
  });

  it.each<Row<object>>([
    ['just before T0', { chain: { t0SwarmMs: 600 }, clock: { offsetMs: 100 } }, { t0Ms: 500, fromMs: 0 }],
    ['slightly late', { nowMs: 2000 }, { fromMs: 0 }],
    ['late, with its share of the restart rate', [{ nowMs: 2001 }, down('c')], { fromMs: 2001, restartRatePerS: 50 }],
    ['again', [{ nowMs: 100 }, ({ owner }) => Object.assign(owner.owned.get(1)!, { started: true })], { fromMs: 100 }],
    [
      'after a void claim',
      [{ nowMs: 100 }, wrote('c', 'claim', { decision: { author: 'c', seq: 9 }, claims: [claim] })],
      { fromMs: 100, checkpoint: { isFinal: false } },
    ],
  ])('starts load %s', (_, change, expected) => {
    expect(loadsOf(change)).toMatchObject([expected]);
  });

  it.each([
    [true, 'finished'],
    [false, 'ready'],
  ])('may restart a stopped shard only if it has work left (finished: %s)', (finished, stage) => {
    const state = stateOf('b', shardIn('stopping'));
    onLocalEvent(state, noEffects(), { type: 'load-stopped', nowMs: 0, claims: [claim], finished });
    expect(state.owner.owned.get(1)?.stage).toBe(stage);
  });

  it('waits up to 10 s for the last entries of an owner that left', () => {
    const departures = new Map([['1.1', { node: 'b', silentMs: -1, releaseSeq: 99 }]]);
    const waiting: Change = [{ assignmentState: { departures }, nowMs: 500 }, (state) => ownerTick(state, noEffects())];
    expect([loadsOf(waiting, { nowMs: 10_499 }), loadsOf(waiting, { nowMs: 10_500 })]).toMatchObject([
      [],
      [{ checkpoint: { isFinal: false } }],
    ]);
  });

  it('reports its readiness to the coordinator, and wakes up when its lease expires', () => {
    const decision = { author: 'a', seq: 8 };
    const [coordinator, effects] = [stateOf('a'), noEffects()];
    const state = stateOf('b', { chain: { phase: 'claiming' }, owner: { reportedReadyFor: decision, grantUntilMs: 700 } });
    expect(statusReportTick(state, effects)).toBe(700);
    onStatusReport(coordinator, noEffects(), 'b', sentTo(effects, 'a', 'status-report')[0]!);
    expect(coordinator.leader?.readyFor.get('b')).toEqual(decision);
  });

  it('stops at once when its lease expires, and must then wait for earlier leases again', () => {
    const state = stateOf('b', LEASED, shardIn('running'), { nowMs: 99, owner: { grantUntilMs: 100 } });
    expect(effectsOf(state, expireLeaseIfDue).stop).toEqual([]);
    state.nowMs = 100;
    expect(effectsOf(state, expireLeaseIfDue).stop).toMatchObject([{ claims: [claim], graceMs: 0 }]);
    expect(state.owner.isSettled).toBe(false);
  });

  it.each(['running', 'stopping'] as const)('tracks a claim that is replaced while it is %s, apart from the new one', (stage) => {
    const state = stateOf('b', shardIn(stage), { assignment: { epochs: [1, 3, 1] } });
    effectsOf(state, ownerTick);
    expect([...state.owner.leaving]).toEqual(['1.1']);
    onLocalEvent(state, noEffects(), { type: 'load-stopped', nowMs: 0, claims: [claim], finished: true });
    expect([state.owner.leaving.size, state.owner.owned.get(1)?.stage]).toEqual([0, 'claimed']);
  });

  it.each<Row<string[]>>([
    ['with a new shard', [], ['claim']],
    ['during its preflight', { owner: { isChecked: false } }, []],
    ['without all decisions', [shardIn('claimed'), { chainComplete: false, assignment: { epochs: [1, 3, 1] } }], []],
    ['with a prepared shard', shardIn('ready'), ['ready']],
    ['in a large swarm', [shardIn('ready'), { config: { expectNodes: 51 } }], []],
    ['with a problem in a large swarm', [shardIn('ready'), { config: { expectNodes: 51 }, owner: { problem: 'broken' } }], ['ready']],
    ['without a lease', [shardIn('ready'), { owner: { isLeaseExpired: true } }], []],
    ['without the result of the setup', [shardIn('ready'), WITH_HOOKS], []],
  ])('announces its progress before the start %s', (_, change, kinds) => {
    expect(effectsOf(stateOf('b', { chain: { phase: 'claiming' } }, change), ownerTick).persist.map(({ kind }) => kind)).toEqual(kinds);
  });
});
