// Tests the load lease from the owner's side (P3): when load may start, how long it may run, and what happens after a
// node was paused.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { refOf } from '../../../node/core/facts.ts';
import type { Entry, Message } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS } from '../../support/swarm/single-node.ts';
import { planOf, shardOf } from '../../support/swarm/story.ts';

const { ownerLeaseMs } = DEFAULT_TIMING;
const PLAN = planOf(Array.from({ length: 10 }, (_, id) => shardOf(id, { needsMeetings: false })));

/** Sets up b as a shard owner without a lease. a is the coordinator, and the run starts at `t0SwarmMs`. */
function ownerB(t0SwarmMs = 1000): { builder: LogBuilder; subject: SingleNode; last: Entry } {
  const builder = createLogBuilder();
  const subject = createSingleNode('b');
  const hello = subject.tick(0).persist;
  for (const node of VOTERS) if (node !== 'b') builder.hello(node);
  subject.receiveEntries([...builder.entries, ...hello]);
  const manifest = builder.manifest('a');
  const roster = builder.roster('a', 1, builder.found('a', VOTERS), manifest, VOTERS);
  subject.receiveEntries(builder.entries);
  subject.dispatch({ type: 'preflight-finished', troubles: [] });
  const prepare = subject.dispatch({ type: 'plan-loaded', plan: PLAN }).start.find(({ what }) => what === 'prepare');
  if (prepare?.what !== 'prepare') throw new Error('b owns nothing');
  subject.dispatch({ type: 'prepared', claims: prepare.claims, problem: null });
  const last = builder.phase('a', 1, roster, { phase: 'running', atSwarmMs: t0SwarmMs });
  return { builder, subject, last };
}

const ack = (last: Entry | null, reportSentMs: number, overrides: Partial<Extract<Message, { type: 'status-ack' }>> = {}) =>
  ({
    type: 'status-ack',
    term: 1,
    heartbeat: 1,
    reportSentMs,
    swarmMs: reportSentMs,
    decision: last === null ? null : refOf(last),
    granted: true,
    settled: true,
    ...overrides,
  }) as const;

const loads = (effects: ReturnType<SingleNode['tick']>): number => effects.start.filter(({ what }) => what === 'load').length;

function running(): ReturnType<typeof ownerB> {
  const world = ownerB();
  world.subject.receiveEntries(world.builder.entries);
  world.subject.at(1000);
  expect(loads(world.subject.receive('a', ack(world.last, 1000)))).toBeGreaterThan(0);
  return world;
}

describe('load starts', () => {
  it.each<[string, Parameters<typeof ack>[2], boolean]>([
    ['a lease granted after all earlier leases have expired', {}, true],
    ['no lease', { granted: false }, false],
    ['a lease while leases of earlier terms may still be valid', { settled: false }, false],
    ['a lease based on a decision other than its latest', { decision: { author: 'a', seq: 99 } }, false],
    ['an ack from another term', { term: 2 }, false],
    ['an ack for a status report from the future', { reportSentMs: 5000 }, false],
  ])('with %s: %s', (_, overrides, shouldStart) => {
    const { builder, subject, last } = ownerB();
    subject.receiveEntries(builder.entries);
    subject.at(1000);
    expect(loads(subject.receive('a', ack(last, 1000, overrides))) > 0).toBe(shouldStart);
  });

  it('only on an ack from the coordinator', () => {
    const { builder, subject, last } = ownerB();
    subject.receiveEntries(builder.entries);
    subject.at(1000);
    expect(loads(subject.receive('c', ack(last, 1000)))).toBe(0);
  });

  it('in full at T0 on the local clock, or ramps up after a late start', () => {
    const { builder, subject, last } = ownerB(8000);
    subject.receiveEntries(builder.entries);
    subject.at(1000);
    expect(loads(subject.receive('a', ack(last, 900, { swarmMs: 3000 })))).toBe(0);
    // Load is handed to the workers half a second before T0, using the clock sample with the shortest round trip.
    subject.at(5390);
    expect(loads(subject.receive('a', ack(last, 5390, { swarmMs: 7390 })))).toBe(0);
    const onTime = subject.tick(5500).start.find(({ what }) => what === 'load');
    expect(onTime).toMatchObject({ t0Ms: 6000, fromMs: 0 });
    const late = ownerB(1000);
    late.subject.receiveEntries(late.builder.entries);
    late.subject.at(5000);
    const start = late.subject.receive('a', ack(late.last, 5000)).start.find(({ what }) => what === 'load');
    expect(start).toMatchObject({ t0Ms: 1000, fromMs: 4000, restartRatePerS: PLAN.restartRatePerS / VOTERS.length });
  });
});

describe('a lease', () => {
  it('starts when the acknowledged status report was sent, however late the ack arrives', () => {
    const { subject, last } = running();
    subject.at(4000);
    subject.receive('a', ack(last, 2000));
    expect(subject.tick(2000 + ownerLeaseMs - 1).stop).toEqual([]);
    const effects = subject.tick(2000 + ownerLeaseMs);
    expect(effects.stop).toMatchObject([{ what: 'load', graceMs: 0 }]);
    expect(effects.report).toContainEqual(expect.objectContaining({ event: 'lapsed' }));
  });

  it('that expired during a pause stops the load before any message is processed, even a fresh ack', () => {
    const { subject, last } = running();
    subject.at(60_000);
    const effects = subject.receive('a', ack(last, 59_999));
    expect(effects.stop).toMatchObject([{ what: 'load' }]);
    expect(loads(effects), 'load that is still stopping does not start').toBe(0);
    const claims = effects.stop[0]?.claims ?? [];
    const restarted = subject.dispatch({ type: 'load-stopped', claims, finished: false });
    expect(loads(restarted)).toBe(claims.length);
  });

  it('is not granted by an ack that is older than the lease period', () => {
    const { subject, last } = running();
    subject.at(60_000);
    const effects = subject.receive('a', ack(last, 60_000 - ownerLeaseMs));
    expect(effects.start.filter(({ what }) => what === 'grant')).toEqual([]);
    expect(subject.state.owner.isLeaseExpired).toBe(true);
  });

  it('is passed to the workers once per heartbeat, not once per event', () => {
    const { subject, last } = running();
    const grants: number[] = [];
    for (let ms = 1000; ms <= 3000; ms += 100) {
      subject.at(ms);
      for (const start of subject.receive('a', ack(last, ms)).start) if (start.what === 'grant') grants.push(start.untilMs);
    }
    expect(grants.length).toBeLessThanOrEqual(5);
    expect(Math.max(...grants)).toBeGreaterThan(3000 + ownerLeaseMs - 500);
  });

  it('is not renewed for a node that missed a decision, which the node then requests', () => {
    const { builder, subject, last } = running();
    const missed = builder.phase('a', 1, last, { phase: 'draining', reason: 'stopped' });
    subject.at(2000);
    const effects = subject.receive('a', ack(missed, 2000));
    expect(effects.start).toEqual([]);
    expect(sentTo(effects, 'a', 'want')).toMatchObject([{ after: { a: missed.seq - 1 } }]);
    expect(subject.tick(1000 + ownerLeaseMs).stop).toHaveLength(1);
  });
});

describe('load stops', () => {
  it("when its shard moves, and with the plan's grace period when the run drains", () => {
    const { builder, subject, last } = running();
    subject.at(2000);
    const moved = subject.receiveEntries([builder.down('a', 1, last, 'b')]);
    expect(moved.stop).toMatchObject([{ graceMs: 0, reason: 'the shard moved to another node' }]);
    const drained = running();
    drained.subject.at(2000);
    const effects = drained.subject.receiveEntries([drained.builder.phase('a', 1, drained.last, { phase: 'draining', reason: 'stopped' })]);
    expect(effects.stop).toMatchObject([{ graceMs: PLAN.gracefulStopMs }]);
  });

  it('when a new coordinator never received the decision that started it', () => {
    const { builder, subject } = running();
    const roster = builder.entries.find(({ kind }) => kind === 'roster') ?? null;
    subject.at(2000);
    builder.elect(2, 'c', ['c', 'd', 'e'], roster);
    subject.receiveEntries(builder.entries);
    expect(subject.state.chain.phase).toBe('claiming');
    expect(subject.state.coordinator).toMatchObject({ node: 'c', term: 2 });
    expect([...subject.state.owner.owned.values()].some(({ stage }) => stage === 'running')).toBe(false);
  });

  it('and restarts when a new coordinator chose a different T0', () => {
    const { builder, subject } = running();
    const roster = builder.entries.find(({ kind }) => kind === 'roster') ?? null;
    subject.at(2000);
    builder.elect(2, 'c', ['c', 'd', 'e'], roster);
    const again = builder.phase('c', 2, roster, { phase: 'running', atSwarmMs: 9000 });
    const effects = subject.receiveEntries(builder.entries);
    expect(effects.stop).toMatchObject([{ what: 'load' }]);
    subject.dispatch({ type: 'load-stopped', claims: effects.stop[0]?.claims ?? [], finished: false });
    expect(loads(subject.receive('c', ack(again, 2000, { term: 2 })))).toBe(0);
    subject.at(8500);
    const start = subject.receive('c', ack(again, 8500, { term: 2 })).start.find(({ what }) => what === 'load');
    expect(start).toMatchObject({ t0Ms: 9000, fromMs: 0 });
  });
});
