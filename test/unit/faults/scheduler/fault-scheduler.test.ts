// Tests faults across a whole swarm on a virtual clock: which nodes inject a fault and when, what delays a fault or the
// load, searches, operator commands, and that no other party can inject a fault.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { faultStateOf } from '../../../../node/faults/scheduler/fault-state.ts';
import { canSwarmSurvive, peerContextOf, startBlockerOf } from '../../../../node/faults/scheduler/host-selection.ts';
import { bandsOf } from '../../../../node/results/measure/notes.ts';
import {
  createFaultSchedulerHarness,
  type FaultSchedulerHarnessInit,
  failedThreshold,
  faultOf,
  type RecordedInjection,
} from '../../../support/faults/fault-scheduler-harness.ts';

const steady = [failedThreshold('<')];
const ALL = { share: 1 };
const durationOf = ({ fromMs, toMs }: RecordedInjection): number => (toMs ?? Number.POSITIVE_INFINITY) - fromMs;

async function runToEnd(init: FaultSchedulerHarnessInit): Promise<ReturnType<typeof createFaultSchedulerHarness>> {
  const swarm = createFaultSchedulerHarness(init);
  await swarm.until();
  return swarm;
}

describe('a scheduled fault', () => {
  it('is injected on all matching hosts at its scheduled time, and is annotated as a band', async () => {
    const {
      deeds: injected,
      notes,
      view,
    } = await runToEnd({ zones: 'abb', faults: [faultOf('zone', { where: [{ zone: 'b' }], pick: ALL })] });
    expect(injected.map(({ node, fromMs, toMs }) => `${node} ${fromMs} ${toMs}`).sort()).toEqual([
      'scout1 10000 12000',
      'scout2 10000 12000',
    ]);
    expect(bandsOf(notes, new Set(['fault']))).toMatchObject([{ fromMs: 10_000, toMs: 12_000 }]);
    expect(peerContextOf(view).peers).toContainEqual({ labels: { host: 'scout0', zone: 'a' }, addresses: ['10.0.0.3'] });
    expect([...view.facts.done.keys()]).toContain('scout0');
  });

  it('keeps the run open while its healing takes longer than the endpoints may take to leave', async () => {
    const { plays, view } = await runToEnd({ healMs: 50_000, faults: [faultOf('slow', { when: { kind: 'at', atMs: 25_000 } })] });
    expect([plays()[0]?.hosts[0]?.state, view.chain.phase, view.chain.exit]).toEqual(['healed', 'sealed', 'pass']);
  });

  it('picks hosts deterministically from the seed', async () => {
    const picked: string[] = [];
    for (const seed of [1, 1, 2, 3]) {
      const swarm = createFaultSchedulerHarness({
        zones: 'aaaa',
        seed,
        faults: [faultOf('half', { pick: { share: 0.5 }, when: { kind: 'at', atMs: 0 } })],
      });
      await swarm.until(2000);
      expect(swarm.deeds).toHaveLength(2);
      picked.push(String(swarm.deeds.map(({ node }) => node).sort()));
    }
    expect(picked[1]).toBe(picked[0]);
    expect(new Set(picked).size).toBeGreaterThan(1);
  });

  it('is skipped if the target is not in its steady state', async () => {
    const { deeds: injected, plays } = await runToEnd({ steady, faults: [faultOf('one')], isFailing: () => true });
    expect(injected).toEqual([]);
    expect(plays()[0]?.skipped).toEqual({ cause: 'unsteady', why: expect.stringContaining('failed rate<0.01, observed 50') });
  });

  it('follows another fault once the steady state is restored', async () => {
    const faults = [faultOf('one'), faultOf('two', { when: { kind: 'after-fault', fault: 'one', waitMs: 18_000 } })];
    const { deeds: injected } = await runToEnd({
      steady,
      faults,
      durationMs: 45_000,
      isFailing: (atMs) => atMs >= 10_000 && atMs < 15_000,
    });
    expect(Math.abs((injected[1]?.fromMs ?? 0) - 33_000)).toBeLessThanOrEqual(1000);
  });

  it('follows another fault only when the steady state has lasted after its delayed damage', async () => {
    const faults = [faultOf('one', { recoverMsMax: 60_000 }), faultOf('two', { when: { kind: 'after-fault', fault: 'one', waitMs: 0 } })];
    const { deeds, plays } = await runToEnd({ steady, faults, durationMs: 60_000, isFailing: (atMs) => atMs >= 20_000 && atMs < 28_000 });
    // Ten seconds of the steady state, the lag of the windows, and the lead of the dispatch.
    expect(Math.abs((deeds[1]?.fromMs ?? 0) - 42_500)).toBeLessThanOrEqual(1000);
    expect(plays().map(({ relapses }) => relapses)).toMatchObject([[{ ended: { isInTime: true } }], []]);
  });

  it.each([
    ['never ends', 99_000, null],
    ['ends too late', 24_000, { isInTime: false }],
  ])('has a relapse that %s', async (_, untilMs, ended) => {
    const { plays } = await runToEnd({ steady, faults: [faultOf('one')], isFailing: (atMs) => atMs >= 20_000 && atMs < untilMs });
    expect(plays()[0]).toMatchObject({ settled: { isSteady: true }, relapses: [{ why: expect.stringContaining('observed'), ended }] });
  });

  it('has no relapse from the damage of the next fault', async () => {
    const faults = [faultOf('one'), faultOf('two', { when: { kind: 'at', atMs: 20_000 } })];
    const { plays } = await runToEnd({ steady, faults, isFailing: (atMs) => atMs >= 20_000 });
    expect(plays()).toMatchObject([{ relapses: [] }, { settled: { isSteady: false } }]);
  });

  it('waits for its threshold', async () => {
    const faults = [faultOf('one', { when: { kind: 'after-thresholds', thresholds: [failedThreshold('>')], waitMs: 0 } })];
    const { deeds: injected } = await runToEnd({ faults, isFailing: (atMs) => atMs >= 12_000 });
    expect(injected[0]?.fromMs).toBeGreaterThan(12_000);
    expect(injected[0]?.fromMs).toBeLessThan(18_100);
    expect((await runToEnd({ faults })).plays()).toMatchObject([{ dueSwarmMs: null }]);
  });

  it('counts as not recovered if the run ends before recovery', async () => {
    const { plays } = await runToEnd({ steady, faults: [faultOf('one', { recoverMsMax: 60_000 })], isFailing: (atMs) => atMs > 10_000 });
    expect(plays()[0]?.settled).toMatchObject({ isSteady: false });
  });

  it('is inconclusive if the load ends at the same time', async () => {
    const { plays } = await runToEnd({ steady, faults: [faultOf('one', { forMs: 19_000 })] });
    expect(plays()[0]?.settled).toMatchObject({ isSteady: false, why: expect.stringContaining('make the run longer') });
  });

  it.each([1, 2])('predicts whether the swarm survives the loss of %i of three voters', async (count) => {
    const swarm = createFaultSchedulerHarness({ zones: '', faults: [faultOf('lose', { actor: 'load', pick: { count } })] });
    await swarm.until(9000);
    expect(canSwarmSurvive(swarm.view, swarm.plays()[0]?.id ?? '')).toBe(count === 1);
  });

  it('is healed when the load ends, and the verdict waits for the heal', async () => {
    const swarm = createFaultSchedulerHarness({ faults: [faultOf('long', { forMs: 90_000 })], healMs: 5000 });
    await swarm.stepWhile(() => swarm.view.chain.phase !== 'sealed');
    expect(swarm.deeds[0]?.toMs).toBeLessThan(31_000);
    expect(swarm.plays()[0]?.hosts).toMatchObject([{ state: 'healed' }]);
  });

  it('prevents later faults if it cannot be healed', async () => {
    const faults = [faultOf('one'), faultOf('two', { when: { kind: 'at', atMs: 20_000 } })];
    const { plays } = await runToEnd({ faults, healOutcome: { is: 'stuck', why: 'no', commands: ['kill -CONT 7'] } });
    expect(plays()).toMatchObject([{ hosts: [{ state: 'stuck', commands: ['kill -CONT 7'] }] }, { dueSwarmMs: null }]);
  });

  it.each([
    [undefined, true],
    [{ unit: 'packets', count: null }, true],
    [{ unit: 'packets', count: 0 }, undefined],
    [{ unit: null, count: null }, undefined],
  ] as const)('that is healed with the hits %j has lost its count: %s', async (hits, isCountLost) => {
    const { plays } = await runToEnd({ faults: [faultOf('one')], healOutcome: { is: 'healed', ...(hits && { hits }) } });
    expect(plays()[0]?.hosts.map((host) => [host.isCountLost, host.commands])).toEqual([[isCountLost, []]]);
  });

  it('is unconfirmed when its host dies, and the run continues', async () => {
    const swarm = createFaultSchedulerHarness({
      zones: 'a',
      faults: [faultOf('one'), faultOf('two', { when: { kind: 'at', atMs: 25_000 } })],
    });
    await swarm.until(11_000);
    swarm.story.kill('scout0');
    await swarm.until();
    const host = { state: 'unconfirmed', isCountLost: true, commands: ['heal scout0'] };
    expect(swarm.plays()).toMatchObject([{ hosts: [host] }, { skipped: { cause: 'nobody' } }]);
    expect(swarm.view.chain.endReason).toBe('completed');
  });

  it('that kills a node has it removed after seven seconds, before its lease expires', async () => {
    const swarm = createFaultSchedulerHarness({ zones: '', faults: [faultOf('lost', { type: 'lose-node', actor: 'load' })] });
    await swarm.until(10_100);
    const lost = swarm.deeds[0]!.node;
    swarm.story.kill(lost);
    await swarm.until(15_000);
    expect(swarm.story.nodes.get('seed')?.chain.down).toEqual(new Set());
    await swarm.until(18_000);
    expect(swarm.story.nodes.get('seed')?.chain.down).toEqual(new Set([lost]));
  });

  it.each([1, 2, 3, 4, 5, 6, 7, 8])('is injected exactly once regardless of when the coordinator dies (seed %i)', async (seed) => {
    const faults = [faultOf('one'), faultOf('two', { when: { kind: 'after-fault', fault: 'one', waitMs: 0 } })];
    const swarm = createFaultSchedulerHarness({ seed, steady, faults, durationMs: 40_000 });
    await swarm.until(5000 + createRng(seed).below(15_000));
    swarm.story.kill('seed');
    await swarm.until();
    expect(swarm.deeds.map((injection) => `${injection.name} ${durationOf(injection)}`)).toEqual(['one 2000', 'two 2000']);
  });
});

describe('a fault during another', () => {
  const outer = faultOf('outer', { forMs: 8000 });
  const inner = (waitMs: number, forMs = 2000) => faultOf('inner', { when: { kind: 'during-fault', fault: 'outer', waitMs }, forMs });

  it('begins at its offset, although the steady state does not hold', async () => {
    const { deeds } = await runToEnd({ steady, faults: [outer, inner(7000)], isFailing: (atMs) => atMs >= 9500 && atMs < 19_000 });
    expect(deeds.map(({ name, fromMs }) => `${name} ${fromMs}`)).toEqual(['outer 10000', 'inner 17000']);
  });

  it('begins within three seconds if it has no offset', async () => {
    const { deeds } = await runToEnd({ faults: [outer, inner(0)] });
    expect(deeds[1]?.fromMs).toBeGreaterThan(10_000);
    expect(deeds[1]?.fromMs).toBeLessThanOrEqual(13_000);
  });

  it('is skipped if the other was not applied', async () => {
    const { deeds, plays } = await runToEnd({ steady, faults: [outer, inner(0)], isFailing: (atMs) => atMs < 8000 });
    expect(deeds).toEqual([]);
    expect(plays().find(({ name }) => name === 'inner')?.skipped).toEqual({ cause: 'no-overlap', why: 'outer was not applied' });
  });

  it('is skipped if the other was healed early', async () => {
    const swarm = createFaultSchedulerHarness({ faults: [outer, inner(7000)] });
    await swarm.until(11_000);
    swarm.order({ do: 'heal', id: 'h', name: 'outer' });
    await swarm.until();
    expect(swarm.plays()[1]?.skipped).toEqual({ cause: 'no-overlap', why: 'outer is no longer in effect' });
  });

  it('keeps the other from counting as recovered while it lasts', async () => {
    const { plays, view } = await runToEnd({ steady, faults: [outer, inner(4000, 9000)] });
    expect((plays()[0]?.settled?.atSwarmMs ?? 0) - (view.chain.t0SwarmMs ?? 0)).toBeGreaterThanOrEqual(23_000);
  });

  it.each([
    [34_000, true],
    [44_000, false],
  ])('shares its time to recover with the other: damage until %i ms', async (untilMs, isSteady) => {
    const isFailing = (atMs: number): boolean => atMs >= 10_000 && atMs < untilMs;
    const { plays } = await runToEnd({ steady, faults: [outer, inner(4000, 18_000)], durationMs: 55_000, isFailing });
    expect(plays().map(({ settled }) => settled?.isSteady)).toEqual([isSteady, isSteady]);
  });
});

describe('a stop condition', () => {
  const stop = { thresholds: [failedThreshold('<')], windowMs: 5000 };
  const faults = [faultOf('long', { forMs: 40_000 }), faultOf('later', { when: { kind: 'at', atMs: 33_000 } })];
  const outage = { stop, durationMs: 60_000, isFailing: (atMs: number) => atMs >= 20_000 };

  it('heals every fault, starts no further one and ends the load', async () => {
    const { deeds, view } = await runToEnd({ ...outage, faults });
    expect(deeds).toMatchObject([{ name: 'long' }]);
    expect(deeds[0]?.toMs).toBeGreaterThan(20_000);
    expect(deeds[0]?.toMs).toBeLessThan(23_000);
    expect(view.chain.endReason).toBe('aborted-by-threshold');
    expect(faultStateOf(view).breach).toMatchObject({ selector: 'failed', observed: 0.1, windowMs: 5000 });
  });

  it('cancels a fault that is already dispatched', async () => {
    const { deeds, plays } = await runToEnd({ ...outage, faults: [faultOf('next', { when: { kind: 'at', atMs: 23_200 } })] });
    expect(deeds).toEqual([]);
    expect(plays()).toMatchObject([{ hosts: [{ state: 'refused' }] }]);
  });

  it.each([
    [true, 'aborted-by-threshold'],
    [false, 'completed'],
  ])('needs no faults or scouts (failing: %s)', async (isFailing, endReason) => {
    const { view } = await runToEnd({ stop, zones: '', isFailing: (atMs) => isFailing && atMs >= 20_000 });
    expect(view.chain.endReason).toBe(endReason);
  });

  it.each([15_000, 20_500, 21_500, 22_000])('stops a short outage although the coordinator dies at %i ms', async (killMs) => {
    const swarm = createFaultSchedulerHarness({ ...outage, faults, isFailing: (atMs) => atMs >= 20_000 && atMs < 21_000 });
    await swarm.until(killMs);
    swarm.story.kill('seed');
    await swarm.until();
    expect(swarm.view.chain.endReason).toBe('aborted-by-threshold');
    expect(faultStateOf(swarm.view).breach).toMatchObject({ observed: 0.1 });
    expect(swarm.deeds).toMatchObject([{ name: 'long' }]);
    expect(swarm.deeds[0]?.toMs).toBeLessThan(27_000);
  });

  it('cannot be reported by a member', async () => {
    const swarm = createFaultSchedulerHarness({ stop, zones: '' });
    await swarm.until(1000);
    const breach = { selector: 'failed', expression: 'rate<0.01', unit: 'percent', observed: 1, limit: 0.01, windowMs: 5000, atMs: 0 };
    swarm.story.dispatch('n1', { type: 'word', word: { say: 'stop', term: 1, breach } });
    await swarm.until();
    expect(swarm.view.chain.endReason).toBe('completed');
  });
});

describe('a search', () => {
  it('doubles the duration until the target does not recover', async () => {
    const faults = [faultOf('longer', { search: { grow: 'for', forMsMax: 60_000 } })];
    const isFailing = (_atMs: number, injected: readonly RecordedInjection[]): boolean =>
      injected.some((injection) => durationOf(injection) > 5000);
    const { deeds: injected, plays } = await runToEnd({ steady, faults, isFailing, durationMs: 90_000 });
    expect(injected.map(durationOf)).toEqual([2000, 4000, 8000]);
    expect(plays().map(({ settled }) => settled?.isSteady)).toEqual([true, true, false]);
  });

  it('ends with the round whose damage is delayed', async () => {
    const faults = [faultOf('longer', { search: { grow: 'for', forMsMax: 60_000 } })];
    const { deeds } = await runToEnd({ steady, faults, isFailing: (atMs) => atMs >= 20_000, durationMs: 60_000 });
    expect(deeds.map(durationOf)).toEqual([2000]);
    const missed = await runToEnd({
      steady,
      faults,
      healOutcome: { is: 'healed', hits: { unit: 'packets', count: 0 } },
      durationMs: 60_000,
    });
    expect(missed.deeds.map(durationOf)).toEqual([2000]);
  });

  it('adds hosts up to its limit', async () => {
    const faults = [faultOf('more', { search: { grow: 'hosts', pickMax: ALL } })];
    const { plays } = await runToEnd({ zones: 'aaa', steady, faults, durationMs: 60_000 });
    expect(plays().map(({ hosts }) => hosts.length)).toEqual([1, 2, 3]);
  });

  it('ends when the operator heals', async () => {
    const swarm = createFaultSchedulerHarness({ steady, faults: [faultOf('longer', { search: { grow: 'for', forMsMax: 60_000 } })] });
    await swarm.until(10_500);
    swarm.order({ do: 'heal', id: 'h', name: null });
    await swarm.until();
    expect(swarm.deeds.map((injection) => durationOf(injection) < 1500)).toEqual([true]);
  });
});

describe('the load', () => {
  it('waits for load nodes that are silent but not lost, instead of rejecting their fault', async () => {
    const faults = [faultOf('lost', { type: 'lose-node', actor: 'load' })];
    const swarm = createFaultSchedulerHarness({ zones: '', faults });
    await swarm.until(0);
    const seed = swarm.story.nodes.get('seed')!;
    const afterSilence = { ...seed, nowMs: seed.nowMs + 10_000 };
    const blocker = startBlockerOf(afterSilence, { faults, steady: [], steadyWindowMs: 2000, scoutsExpected: 0 });
    expect(blocker).toEqual({ text: 'waiting for n0 to respond', isRejection: false });
  });

  it('waits for the scout that a fault needs', async () => {
    const swarm = createFaultSchedulerHarness({ zones: 'a', faults: [faultOf('one', { where: [{ zone: 'b' }] })] });
    await swarm.stepWhile(() => swarm.story.nowMs() < 10_000);
    expect(swarm.view).toMatchObject({ startBlocker: 'waiting for a scout with zone=b, for one', chain: { phase: 'claiming' } });
    swarm.scout('scout-late', 'b');
    await swarm.until();
    expect(swarm.deeds).toMatchObject([{ node: 'scout-late' }]);
  });

  it.each([
    [{ scoutsExpected: 3 }, 'the nodes were not ready within 20 s: waiting for scouts: 2 of 3 have joined'],
    [{ rejectingNodes: ['scout1'] }, 'one is refused by scout1: its file does not allow pause'],
  ])('does not start with %j', async (init, message) => {
    const { story, view } = await runToEnd({ ...init, faults: [faultOf('one', { pick: ALL })] });
    expect(view.chain).toMatchObject({ t0SwarmMs: null, endReason: 'setup-failed' });
    expect(story.lines.join('\n')).toContain(message);
  });

  it.each(['scout0', 'scout1'])('starts when %s rejects a fault that another scout allows', async (node) => {
    const { deeds: injected } = await runToEnd({ rejectingNodes: [node], faults: [faultOf('one')] });
    expect(injected.map((injection) => injection.node !== node)).toEqual([true]);
  });
});

describe('authority', () => {
  const farFault = faultOf('far', { where: [{ zone: 'a' }], when: { kind: 'at', atMs: 99_000 } });

  it('lets the operator inject a fault, once per command', async () => {
    const swarm = createFaultSchedulerHarness({ faults: [farFault] });
    for (const atMs of [1000, 10_000]) {
      await swarm.until(atMs);
      swarm.order({ do: 'break', id: 'b', fault: 'far' });
    }
    await swarm.until();
    expect(swarm.deeds).toMatchObject([{ name: 'far', node: 'scout0' }]);
  });

  it('ignores members, and limits the coordinator to the hosts that the operator selected', async () => {
    const swarm = createFaultSchedulerHarness({ faults: [farFault] });
    await swarm.until(1000);
    const dispatch = { say: 'cue', term: 1, id: swarm.plays()[0]?.id, atSwarmMs: swarm.story.nowMs() + 2000, seed: 0, skipped: null };
    swarm.story.dispatch('n1', { type: 'word', word: { ...dispatch, nodes: ['scout0'] } });
    swarm.story.dispatch('seed', { type: 'word', word: { do: 'break', id: 'b', fault: 'far' } });
    swarm.story.dispatch('seed', { type: 'word', word: { ...dispatch, nodes: ['scout1'] } });
    await swarm.until();
    expect(swarm.deeds).toEqual([]);
    expect(swarm.plays()).toMatchObject([{ hosts: [{ node: 'scout1', why: "this node does not match the fault's host selection" }] }]);
  });
});
