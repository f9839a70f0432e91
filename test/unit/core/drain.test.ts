// Tests what a node must finish before it is done or leaves (P5, P6), and when it runs the setup and the teardown.

import { describe, expect, it } from 'vitest';
import { append } from '../../../node/core/append.ts';
import { drain, leaveSwarm } from '../../../node/core/drain.ts';
import { type NodeEvent, noEffects } from '../../../node/core/events.ts';
import { onLocalEvent, ownerTick } from '../../../node/core/owner.ts';
import { onHookFinished, setupProblem, setupTick } from '../../../node/core/provisioning.ts';
import {
  applyChange,
  bye,
  type Change,
  DRAINING,
  done,
  down,
  effectsOf,
  firstMs,
  LEASED,
  NEVER,
  type Row,
  released,
  SET_UP,
  shardIn,
  stateOf,
  stopped,
  TORN_DOWN,
  WITH_HOOKS,
  wrote,
} from '../../support/swarm/node-state.ts';
import { writtenEntries } from '../../support/swarm/single-node.ts';
import { shardOf } from '../../support/swarm/story.ts';

describe('a draining node', () => {
  it.each<Row<number>>([
    ['the planned end', [], 1000],
    ['a graceful stop', stopped('drain'), 1000],
    ['an immediate stop, which a graceful one cannot revoke', [stopped('now'), stopped('drain')], 0],
  ])('limits the time to stop after %s', (_, change, graceMs) => {
    expect(effectsOf(stateOf('b', DRAINING, shardIn('running'), change), drain).stop).toMatchObject([{ graceMs }]);
  });

  it.each<Row<string[]>>([
    ['nothing', [], ['close-window']],
    ['its load', shardIn('stopping'), []],
    ['a shard that has moved', { owner: { leaving: new Set(['0.1']) } }, []],
    ['a fault', { hasActiveFault: true }, []],
    ['the setup', { owner: { setup: 'stopping' } }, []],
    ['its meetings', [shardIn('ready'), { plan: { shards: [shardOf(0), shardOf(1, { kind: 'meetings' })] } }], ['teardown']],
  ])('delays its last window for %s', (_, change, started) => {
    expect(effectsOf(stateOf('b', DRAINING, change), drain).start.map(({ what }) => what)).toEqual(started);
  });

  it('is done with the first window that closes after its load has stopped', () => {
    const state = stateOf('b', DRAINING, shardIn('finished'), { owner: { windowLast: 5 } });
    effectsOf(state, drain);
    const effects = noEffects();
    for (const number of [5, 6, 7]) onLocalEvent(state, effects, { type: 'window-closed', nowMs: 0, window: { number } } as NodeEvent);
    expect(writtenEntries(effects, 'done')).toMatchObject([{ body: { windowLast: 6 } }]);
  });

  it('revokes its done entry if the drain is void', () => {
    const state = stateOf('b', done('b'), { owner: { lastWindowAfter: 3, doneWritten: true } });
    effectsOf(state, ownerTick);
    expect([state.facts.done.size, state.owner.lastWindowAfter, state.owner.doneWritten]).toEqual([0, 0, false]);
  });
});

describe('a leaving node', () => {
  it.each([
    [300, 300],
    [5000, 1000],
  ])('with %i ms left stops within %i ms, and only then releases its claim', (graceMsMax, graceMs) => {
    const state = stateOf('b', shardIn('running'), { leave: 'requested', departure: { reason: 'reclaimed', graceMsMax } });
    expect(effectsOf(state, leaveSwarm)).toMatchObject({ stop: [{ graceMs, isHandover: true }], persist: [] });
    applyChange(state, shardIn('ready'));
    expect(writtenEntries(effectsOf(state, leaveSwarm), 'release')).toMatchObject([{ body: { claims: [{ shard: 1 }] } }]);
    expect([state.exitAtMs, state.owner.lastWindowAfter]).toEqual([10_000, 1]);
  });

  const holdsLostWindows: Change = [down('c'), { windows: { held: new Map([['c', { intervals: [] }]]) } }];

  it.each<Row<number>>([
    ['the coordinator has its windows', [], 1],
    ['the coordinator lacks one', { windows: { confirmed: { upTo: 4 } } }, 0],
    ['another node confirmed them', { windows: { confirmed: { by: 'c' } } }, 0],
    ['its last window is open', { owner: { doneWritten: false } }, 0],
    ['the coordinator is leaving', released('a'), 0],
    ['the coordinator has left', bye('a'), 0],
    ['it holds the windows of a lost node', holdsLostWindows, 0],
    ['it has handed those over', [holdsLostWindows, { windows: { handedOverTo: 'a' } }], 1],
    ['the committee is changing', { chain: { committee: { outgoing: ['a'] } } }, 0],
  ])('decides whether to go if %s', (_, change, count) => {
    const state = stateOf(
      'b',
      { leave: 'released', owner: { doneWritten: true, windowLast: 5 }, windows: { confirmed: { by: 'a', upTo: 5 } } },
      change,
    );
    expect(writtenEntries(effectsOf(state, leaveSwarm), 'bye')).toHaveLength(count);
    expect(state.exitAtMs).toBe(count === 0 ? NEVER : 400);
  });
});

describe('the hooks', () => {
  const hookFromMs = (hook: string, change: Change): number =>
    firstMs((nowMs) =>
      effectsOf(stateOf('a', LEASED, WITH_HOOKS, change, { nowMs }), setupTick).start.some(
        (start) => start.what === 'run-hook' && start.hook === hook,
      ),
    );

  it.each<Row<number>>([
    ['on its node', [], 0],
    ['on another node', { chain: { setupNode: 'b' } }, NEVER],
    ['without a lease', { owner: { grantUntilMs: 0 } }, NEVER],
    ['without all decisions', { chainComplete: false }, NEVER],
    ['during the preflight', { owner: { isChecked: false } }, NEVER],
    ['after a restart interrupted it', [(state) => setupTick(state, noEffects()), { owner: { setup: 'idle' } }], NEVER],
    ['with a committee', { chain: { manifest: { onCoordinatorLoss: 'reelect' } } }, 0],
    ['during the drain', DRAINING, NEVER],
    [
      'while a committee is due',
      {
        owner: { formedMs: 0 },
        chain: { voters: new Set(['a']), committee: { voters: ['a'] }, manifest: { onCoordinatorLoss: 'reelect' } },
      },
      5000,
    ],
  ])('time the setup %s', (_, change, fromMs) => {
    expect(hookFromMs('setup', [{ chain: { phase: 'claiming' } }, change])).toBe(fromMs);
  });

  it.each<Row<number>>([
    ['when all nodes are done', done('c'), 0],
    ['when the last node is down', down('c'), 0],
    ['while a node still drains', { drainingSinceMs: 500 }, 12_501],
    ['during the load', { chain: { phase: 'running' } }, NEVER],
    ['on another node', { chain: { teardownNode: 'b' } }, NEVER],
    ['while it runs', { owner: { isTearingDown: true } }, NEVER],
    ['after it has finished', TORN_DOWN, NEVER],
    ['that an outsider claims to have run', wrote('x', 'setup', { stage: 'torn-down', data: '', problem: null }), 12_001],
    ['if the setup never began', { chain: { setupNode: 'b' } }, NEVER],
    ['of a scenario without one', { plan: { setup: { teardownMsMax: 0 } } }, NEVER],
  ])('time the teardown %s', (_, change, fromMs) => {
    expect(hookFromMs('teardown', [SET_UP, DRAINING, done('a'), done('b'), change])).toBe(fromMs);
  });

  it('give the whole result of the setup to the workers, once', () => {
    const state = stateOf('a', WITH_HOOKS, { owner: { setup: 'running' } });
    const data = 'x'.repeat(256 * 1024 + 1);
    const effects = noEffects();
    onHookFinished(state, effects, { type: 'hook-finished', nowMs: 0, hook: 'setup', data, problem: null });
    expect(writtenEntries(effects, 'setup').map(({ body }) => body.data.length)).toEqual([256 * 1024, 1, 0]);
    expect([effectsOf(state, setupTick).start, effectsOf(state, setupTick).start]).toEqual([[{ what: 'share-setup', data }], []]);
    expect([state.owner.setup, effects.report]).toEqual(['idle', []]);
  });

  it('stop a setup that is still running when the run drains', () => {
    expect(effectsOf(stateOf('a', WITH_HOOKS, DRAINING, { owner: { setup: 'running' } }), setupTick).start).toEqual([
      { what: 'stop-setup' },
    ]);
  });

  it('move the teardown of a lost node, and fail its setup', () => {
    const state = stateOf('a', WITH_HOOKS);
    expect(setupProblem(state)).toBeNull();
    append(state, noEffects(), 'down', { term: 1, previous: state.chain.tip, nodes: [{ node: 'a', silentMs: 15_000 }] });
    expect([state.chain.teardownNode, setupProblem(state)]).toEqual(['b', expect.stringContaining('was lost')]);
  });
});
