// Tests to the millisecond how long each wait of a run lasts. A longer wait leaves something running (P5), and a
// shorter one loses measurements (P6). A drain may take 12 s here, and the grace period is 16 s.

import { describe, expect, it } from 'vitest';
import type { ExitName } from '../../../node/base/errors.ts';
import { noteOwnStall } from '../../../node/core/coordinator-loss.ts';
import { noEffects } from '../../../node/core/events.ts';
import { discountSuspension, exitConditionsTick } from '../../../node/core/exit-conditions.ts';
import { applicants, formingBlocker } from '../../../node/core/forming.ts';
import { EXIT_OF_REASON, lifecycleTick } from '../../../node/core/lifecycle.ts';
import type { EndReason } from '../../../node/core/messages.ts';
import { step } from '../../../node/core/node.ts';
import type { NodeState } from '../../../node/core/state.ts';
import { nodeLossProblem } from '../../../node/core/trouble/node-loss.ts';
import {
  AFTER_FAILOVER,
  admitted,
  bye,
  type Change,
  DRAINING,
  done,
  down,
  effectsOf,
  firstMs,
  hello,
  IN_CONTACT,
  NEVER,
  type Row,
  released,
  SEALED,
  SET_UP,
  stateOf,
  TORN_DOWN,
  WITH_HOOKS,
  wrote,
} from '../../support/swarm/node-state.ts';
import { writtenEntries } from '../../support/swarm/single-node.ts';
import { shardOf } from '../../support/swarm/story.ts';

const FORMING: Change = { chain: { phase: 'forming', roster: new Map() } };
const OBSERVER: Change = { config: { founder: 'b', voter: false }, chain: { voters: new Set(['a']) } };

it('gives each end reason its exit status', () => {
  const reasonsByExit = Object.groupBy(Object.keys(EXIT_OF_REASON) as EndReason[], (reason) => EXIT_OF_REASON[reason]);
  expect(reasonsByExit).toEqual({
    pass: ['completed'],
    stoppedByOperator: ['stopped'],
    thresholdFailed: ['aborted-by-threshold'],
    abortedByScenario: ['aborted-by-scenario'],
    abortedBySwarm: ['node-lost'],
    quorumLost: ['coordinator-lost', 'quorum-lost'],
    setupFailed: ['setup-failed'],
    badConfiguration: ['target-unresolved'],
    capacityNeverReached: ['unplaceable', 'capacity-never-reached'],
    budgetReached: ['wall-limit', 'cost-limit'],
    simulatorBrokeContract: ['contract-broken'],
    storageFailed: ['storage-failed'],
    internalFault: ['internal-fault'],
  });
});

describe('a node', () => {
  const suspended: Change = (state) => discountSuspension(state, 5000);
  const tick: Change = (state) => exitConditionsTick(state, noEffects());
  const leavingSeed: Change = [
    released('b'),
    { config: { role: 'witness' }, leave: 'released', exitAtMs: 400, pendingExit: { exit: 'stoppedByOperator' } },
  ];

  it.each<[string, Change, number, ExitName]>([
    ['without a coordinator', [], 16_001, 'quorumLost'],
    ['without a coordinator, after a suspension', suspended, 21_001, 'quorumLost'],
    ['with a grace period of its own', { config: { isolatedMsMax: 60_000 } }, 60_001, 'quorumLost'],
    ['that never reached a coordinator', FORMING, 76_001, 'capacityNeverReached'],
    ['whose coordinator never forms the swarm', [FORMING, IN_CONTACT], 136_001, 'capacityNeverReached'],
    ['beyond the time limit', IN_CONTACT, 128_001, 'budgetReached'],
    ['in an endless drain', [IN_CONTACT, DRAINING], 28_001, 'quorumLost'],
    ['in an endless drain with a teardown', [IN_CONTACT, DRAINING, WITH_HOOKS], 47_961, 'quorumLost'],
    ['in an endless drain, after a suspension', [IN_CONTACT, DRAINING, suspended], 33_001, 'quorumLost'],
    [
      'in a drain that follows a void one',
      [IN_CONTACT, { drainingSinceMs: -9000 }, tick, { chain: { phase: 'draining' } }, tick],
      28_001,
      'quorumLost',
    ],
    ['while a fault heals', [IN_CONTACT, DRAINING, { isAwaitingHealing: true }], 128_001, 'budgetReached'],
    ['as a scout in a drain', [IN_CONTACT, DRAINING, { config: { role: 'scout' } }], 128_001, 'budgetReached'],
    ['whose new coordinator does not end the run', [IN_CONTACT, AFTER_FAILOVER], 40_001, 'quorumLost'],
    ['after a failover and a suspension', [IN_CONTACT, AFTER_FAILOVER, suspended], 45_001, 'quorumLost'],
    ['that started later', [FORMING, { bootedMs: 500 }], 76_501, 'capacityNeverReached'],
    ['that saw the manifest later', [IN_CONTACT, { manifestSeenMs: 500 }], 128_501, 'budgetReached'],
    ['for the first of two reasons', { exitAtMs: 16_001, pendingExit: { exit: 'storageFailed' } }, 16_001, 'storageFailed'],
    ['as an observer', OBSERVER, 728_001, 'budgetReached'],
    ['as an observer without a manifest', [OBSERVER, { chain: { manifest: null }, facts: { commands: [] } }], 660_001, 'budgetReached'],
    ['after the seal', [SEALED, tick], 1300, 'pass'],
    ['after the seal of a local run', [SEALED, { config: { isLedBySeed: true } }, tick], 400, 'pass'],
    ['after a seal without a status', [{ chain: { phase: 'sealed' } }, tick], 1300, 'internalFault'],
    ['as a seed that must clean up after the load nodes', [leavingSeed, SET_UP, released('a')], 10_400, 'stoppedByOperator'],
    ['as a seed whose load nodes have left', [leavingSeed, SET_UP, released('a'), released('c')], 400, 'stoppedByOperator'],
    ['as a seed with nothing to clean up', [leavingSeed, released('a')], 400, 'stoppedByOperator'],
    ['as a seed that leaves a majority behind', [leavingSeed, SET_UP], 400, 'stoppedByOperator'],
  ])('exits %s', (_, change, atMs, exit) => {
    const exitAt = (nowMs: number) => effectsOf(stateOf('b', change, { nowMs }), exitConditionsTick).exit?.exit;
    expect([exitAt(atMs - 1), exitAt(atMs)]).toEqual([undefined, exit]);
  });

  it.each([
    [1000, 0],
    [1001, 1001],
  ])('whose step is %i ms late extends its deadlines by %i ms', (nowMs, extensionMs) => {
    expect(stateOf('b', (state) => step(state, { type: 'tick', nowMs })).orphanSinceMs).toBe(extensionMs);
  });
});

describe('a coordinator', () => {
  const witness = admitted('seed', 'witness');
  const observer: Change = [hello('laptop', { voter: false }), { config: { founder: 'laptop' } }];
  const allDone = [done('a'), done('b'), done('c')];

  it.each<Row<number>>([
    ['no node', [], 0],
    ['a node that keeps responding', hello('b'), 8001],
    ['a node that has fallen silent', { leader: { ackedMs: new Map([['c', 0]]) } }, 2501],
    ['a witness', witness, 24_001],
    ['a witness that has long been silent', [witness, { leader: { ackedMs: new Map([['seed', -50_000]]) } }], 10_000],
    ['a witness, after a later seal', [witness, { leader: { sealedMs: 500 } }], 24_501],
    ['a witness that has left', [witness, bye('seed')], 0],
    ['a witness that is leaving', [witness, released('seed')], 0],
    ['an absent launcher', observer, 600_001],
    ['a launcher that has the verdict', [observer, bye('laptop')], 0],
    ['a launcher that is leaving', [observer, released('laptop')], 0],
    ['the launcher of a run that never started', [observer, { chain: { t0SwarmMs: null } }], 0],
  ])('waits after the seal for %s', (_, change, untilMs) => {
    const stateAt = (nowMs: number) => stateOf('a', SEALED, bye('b'), { nowMs, leader: { sealedMs: 0 } }, change);
    expect(firstMs((nowMs) => exitConditionsTick(stateAt(nowMs), noEffects()) < NEVER)).toBe(untilMs);
  });

  const reviewAt = (nowMs: number, change: Change) =>
    effectsOf(
      stateOf(
        'a',
        {
          nowMs,
          leader: {
            grantedMs: new Map([
              ['b', nowMs],
              ['c', nowMs],
            ]),
          },
        },
        change,
      ),
      lifecycleTick,
    );

  it.each<[string, Change, number, EndReason]>([
    ['at its planned end', { clock: { offsetMs: 300 } }, 19_700, 'completed'],
    ['at its time limit', { manifestSeenMs: 500, chain: { manifest: { wallMsMax: 9000 } } }, 9501, 'wall-limit'],
    ['that does not form', [FORMING, { bootedMs: 500, config: { expectNodes: 4 } }], 60_501, 'capacity-never-reached'],
    ['whose nodes are not ready', { chain: { phase: 'claiming' }, leader: { claimingSinceMs: 500 } }, 20_501, 'setup-failed'],
    ['at its time limit before the start', { chain: { phase: 'claiming', manifest: { wallMsMax: 9000 } } }, 9001, 'wall-limit'],
    ['whose coordinator was lost', AFTER_FAILOVER, 12_001, 'coordinator-lost'],
    ['whose coordinator was lost just before the drain', [AFTER_FAILOVER, DRAINING], 12_001, 'coordinator-lost'],
    ['whose coordinator returned', [AFTER_FAILOVER, wrote('c', 'returned', { term: 1 })], 20_000, 'completed'],
    ['that may lose its coordinator', [AFTER_FAILOVER, { chain: { manifest: { onCoordinatorLoss: 'reelect' } } }], 20_000, 'completed'],
  ])('ends a run %s', (_, change, atMs, reason) => {
    const reasonAt = (nowMs: number) => writtenEntries(reviewAt(nowMs, change), 'phase')[0]?.body.reason;
    expect([reasonAt(atMs - 1), reasonAt(atMs)]).toEqual([undefined, reason]);
  });

  it.each<[string, Change]>([
    ['without a majority', { leader: { ackedMs: new Map() } }],
    ['without all decisions', { chainComplete: false }],
    ['while it leaves', { leave: 'requested' }],
  ])('does not end a run %s', (_, change) => {
    expect(writtenEntries(reviewAt(20_000, change), 'phase')).toEqual([]);
  });

  it('ends a run whose plan it cannot load', () => {
    const effects = reviewAt(0, { chain: { phase: 'claiming' }, planFailed: 'broken' });
    expect(writtenEntries(effects, 'phase')).toMatchObject([{ body: { reason: 'setup-failed', message: 'broken' } }]);
  });

  it('sets T0 again, after earlier leases, if it never learned the clock that defined it', () => {
    const startsOf = (clockTerm: number) =>
      writtenEntries(reviewAt(0, { coordinator: { term: 2 }, leader: { term: 2, clockTerm, settledAtMs: 5000 } }), 'phase');
    expect([startsOf(0), startsOf(1)]).toMatchObject([[{ body: { phase: 'running', atSwarmMs: 7500 } }], []]);
  });

  it.each<Row<number[]>>([
    ['that responds', { chain: { t0SwarmMs: 400 } }, [32_020]],
    ['that is silent', ({ leader }) => leader?.ackedMs.delete('x'), []],
    ['during its preflight', { leader: { checking: new Set(['x']) } }, []],
    ['while earlier leases last', { leader: { settledAtMs: 1001 } }, []],
    ['during the drain', DRAINING, []],
  ])('decides from when shards may move to a joiner %s', (_, change, movableFromMs) => {
    const effects = reviewAt(1000, [hello('x', { voter: false }), ({ leader }) => leader?.ackedMs.set('x', 1000), change]);
    expect(writtenEntries(effects, 'roster').map(({ body }) => body.movableFromMs)).toEqual(movableFromMs);
  });

  it.each<Row<number>>([
    ['nothing', [], 0],
    ['a witness', witness, 0],
    ['a scout', admitted('scout', 'scout'), 12_001],
    ['a window', done('c', 1), 12_001],
    ['a window, after a late election', [done('c', 1), { leader: { sinceMs: 10_000 } }], 15_001],
    ['a window of a node that finished late', [done('c', 1), { leader: { doneMs: 11_000 } }], 16_001],
    ['a window of a node that has only just finished', [done('c', 1), { leader: { doneCount: 2 } }], 17_001],
    ['a window of a lost node', [done('c', 1), down('c'), { leader: { departedCount: 1, lastDepartureMs: 500 } }], 3500],
    ['a window of a node that has only just been lost', [done('c', 1), down('c')], 12_001],
    [
      'a window that another voter may hold',
      [done('c', 1), down('c'), { leader: { departedCount: 1 }, windows: { isCaughtUp: false } }],
      12_001,
    ],
    [
      'a window of a stalled coordinator',
      [done('c', 1), AFTER_FAILOVER, { chain: { endTerm: 1 }, supersededMs: new Map([[1, 4000]]) }],
      16_001,
    ],
    ['the teardown', [SET_UP, { drainingSinceMs: 500 }], 32_461],
    ['the samples of a teardown', [done('c', 1), WITH_HOOKS, { plan: { shards: [shardOf(0, { isSegment: true })] } }], 31_961],
    ['a window of a node that has only just left', [done('c', 1), bye('c'), { leader: { settledAtMs: NEVER } }], 12_001],
    ['a teardown that has finished', [SET_UP, TORN_DOWN], 0],
    ['a teardown that no node can run', [SET_UP, { chain: { teardownNode: null } }], 0],
  ])('delays the verdict for %s', (_, change, untilMs) => {
    const startsAt = (nowMs: number) => reviewAt(nowMs, [DRAINING, allDone, { leader: { doneCount: 3 } }, change]).start;
    expect(startsAt(untilMs)).toMatchObject([{ what: 'evaluate' }]);
    if (untilMs > 0) expect(startsAt(untilMs - 1)).toEqual([]);
  });

  it.each<Row<number>>([
    ['as the only voter', [], 12_001],
    ['in a committee', { chain: { committee: { voters: ['a', 'b', 'c'] } } }, NEVER],
    ['in a local run', { config: { isLedBySeed: true } }, NEVER],
    ['under reelect', { chain: { manifest: { onCoordinatorLoss: 'reelect' } } }, NEVER],
  ])('limits its own stall %s', (_, change, fromMs) => {
    const abortAfter = (ms: number) =>
      stateOf('a', { chain: { committee: { voters: ['a'] } } }, change, (state) => noteOwnStall(state, ms)).leader?.abort;
    expect(firstMs((ms) => abortAfter(ms) !== null)).toBe(fromMs);
  });

  it.each<Row<number>>([
    ['nodes beyond the minimum', { config: { expectNodes: 4, minNodes: 3 } }, 5000],
    ['a seed', { config: { expectWitnesses: 1 } }, 30_001],
  ])('delays the roster for %s', (_, change, untilMs) => {
    const isFormed = (state: NodeState) => formingBlocker(state, state.leader!, applicants(state)) === null;
    expect(firstMs((nowMs) => isFormed(stateOf('a', FORMING, change, { nowMs, leader: { joined: { count: 3 } } })))).toBe(untilMs);
  });

  it('tolerates exactly the permitted loss of load', () => {
    const state = stateOf('a', down('b'), { plan: { shards: [shardOf(0), shardOf(1)] }, assignment: { owners: ['a', null] } });
    expect([50, 49.9].map((percent) => nodeLossProblem(state, { kind: 'tolerate', percent }) === null)).toEqual([true, false]);
  });
});
