// Tests the coordinator's lease and the load leases that it grants (P1 and the coordinator's half of P3), on the
// coordinator's own clock.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { actingUntilMs } from '../../../node/core/leader.ts';
import type { Message, NodeId } from '../../../node/core/messages.ts';
import { isActing } from '../../../node/core/view.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS, writtenEntries } from '../../support/swarm/single-node.ts';
import { STORY_PLAN } from '../../support/swarm/story.ts';

const { leaseMs, ownerLeaseMs, stopMs, downMarginMs } = DEFAULT_TIMING;
/** To allow for clock drift, the coordinator uses only this fraction of the lease that voters promise. */
const actingMs = leaseMs * 0.97;
const overdueMs = ownerLeaseMs + stopMs + downMarginMs;

/** Makes a the leader of `term`, with votes requested from c and d at `atMs`. With a manifest, it has sealed the roster of all five. */
function leaderA(term: number, atMs: number, hasManifest: boolean): { builder: LogBuilder; subject: SingleNode } {
  const builder = createLogBuilder();
  for (const node of VOTERS) if (node !== 'a') builder.hello(node);
  builder.found('founder', VOTERS);
  const subject = createSingleNode('a', { founder: 'founder' });
  subject.state.election.campaignAtMs = atMs;
  subject.receiveEntries([...builder.entries, ...(hasManifest ? [builder.manifest('b')] : [])]);
  if (hasManifest) subject.dispatch({ type: 'plan-loaded', plan: STORY_PLAN });
  subject.state.election.termMax = term - 1;
  subject.tick(atMs);
  for (const from of ['c', 'd']) subject.receive(from, { type: 'vote-response', term, pre: true, granted: true, termMax: 0 });
  subject.receiveEntries(['c', 'd'].map((voter) => builder.write(voter, 'vote', { term, candidate: 'a' })));
  if (subject.state.leader === null) throw new Error('a was not elected');
  return { builder, subject };
}

const statusReport = (term: number, heartbeat: number, overrides: Partial<Extract<Message, { type: 'status-report' }>> = {}) =>
  ({ type: 'status-report', term, heartbeat, sentMs: 0, ...overrides }) as const;
/** Sends a status report from `from` that echoes the leader's latest heartbeat, and returns the leader's response. */
const echo = (
  subject: SingleNode,
  from: NodeId,
  overrides: Parameters<typeof statusReport>[2] = {},
  heartbeat = subject.state.leader?.heartbeat ?? 0,
) => sentTo(subject.receive(from, statusReport(subject.state.leader?.term ?? 0, heartbeat, overrides)), from, 'status-ack')[0];

describe('a coordinator holds its lease', () => {
  it('for one lease period after requesting the votes that elected it', () => {
    const { subject } = leaderA(2, 1000, false);
    expect(isActing(subject.state, 1000 + actingMs - 1)).toBe(true);
    expect(isActing(subject.state, 1000 + actingMs)).toBe(false);
  });

  it.each<[string, Record<NodeId, number>, number]>([
    ['one other', { b: 5000 }, Number.NEGATIVE_INFINITY],
    ['two others', { b: 5000, c: 3000 }, 3000 + actingMs],
    ['three others', { b: 5000, c: 3000, d: 4000 }, 4000 + actingMs],
    ['all others, most of them only an old heartbeat', { b: 5000, c: 1000, d: 1000, e: 1000 }, 1000 + actingMs],
    ['itself and one other', { a: 5000, b: 5000 }, Number.NEGATIVE_INFINITY],
    ['two voters and one non-voter', { b: 5000, x: 5000, c: 2000 }, 2000 + actingMs],
  ])('for one lease period after the latest heartbeat that a majority echoed: %s', (_, echoes, untilMs) => {
    const { subject } = leaderA(2, 1000, true);
    const { leader } = subject.state;
    if (leader === null) throw new Error('a leads');
    leader.ackedMs.clear();
    for (const [node, sentMs] of Object.entries(echoes)) leader.ackedMs.set(node, sentMs);
    expect(actingUntilMs(subject.state, leader)).toBe(untilMs);
  });

  it('until it expires, then resigns, reports why, and ignores status reports', () => {
    const { subject } = leaderA(2, 1000, false);
    expect(subject.tick(1000 + actingMs - 1).report).toEqual([]);
    const effects = subject.tick(1000 + actingMs);
    expect(effects.report).toContainEqual(expect.objectContaining({ event: 'lost-coordination', term: 2 }));
    expect(effects.publish).toEqual([]);
    expect(echo(subject, 'b')).toBeUndefined();
    expect(isActing(subject.state, 1000 + actingMs + 1)).toBe(false);
  });

  it('regardless of echoes from non-voters', () => {
    const { builder, subject } = leaderA(2, 1000, false);
    subject.receiveEntries(['x', 'y', 'z'].map((node) => builder.hello(node, { voter: false })));
    subject.tick(2000);
    for (const node of ['x', 'y', 'z']) echo(subject, node);
    expect(isActing(subject.state, 1000 + actingMs)).toBe(false);
    for (const node of ['b', 'e']) echo(subject, node);
    expect(isActing(subject.state, 1000 + actingMs)).toBe(true);
  });

  it('only until it learns of a successor', () => {
    const { builder, subject } = leaderA(2, 1000, false);
    const effects = subject.receiveEntries([
      builder.elect(
        3,
        'b',
        ['b', 'c', 'd'],
        builder.entries.findLast(({ kind }) => kind === 'committee'),
      ),
      ...builder.entries,
    ]);
    expect(effects.report).toContainEqual(expect.objectContaining({ event: 'lost-coordination', term: 2 }));
  });
});

describe('a load lease', () => {
  it('is granted to members that echo a heartbeat from the last lease period', () => {
    const { subject } = leaderA(2, 1000, true);
    expect(subject.state.chain.phase).toBe('claiming');
    subject.tick(2000);
    expect(echo(subject, 'b', { sentMs: 77 })).toMatchObject({
      granted: true,
      settled: true,
      reportSentMs: 77,
      decision: subject.state.chain.tip,
    });
  });

  it('is denied to non-members and to members that echo an expired heartbeat', () => {
    const { builder, subject } = leaderA(2, 1000, true);
    subject.receiveEntries([builder.hello('stranger')]);
    for (let ms = 2000; ms <= 5000; ms += 500) {
      subject.tick(ms);
      for (const node of ['c', 'd']) echo(subject, node);
    }
    expect(echo(subject, 'stranger')?.granted).toBe(false);
    expect(echo(subject, 'b', {}, 1)?.granted, 'heartbeat 1 went out at 1000').toBe(false);
    expect(echo(subject, 'b')?.granted).toBe(true);
  });

  it('ends with the node marked down when only the node-to-coordinator direction works', () => {
    const { subject } = leaderA(2, 1000, true);
    const downs: string[] = [];
    for (let ms = 1100; ms <= 30_000; ms += 100) {
      const effects = subject.tick(ms);
      downs.push(...writtenEntries(effects, 'down').map(({ body }) => `${body.nodes.map(({ node }) => node)} at ${ms}`));
      for (const node of ['c', 'd', 'e']) echo(subject, node);
      const isDown = subject.state.chain.down.has('b');
      const response = echo(subject, 'b', {}, Math.min(4, subject.state.leader?.heartbeat ?? 0));
      if (isDown) expect(response?.granted).toBe(false);
    }
    // Heartbeat 4 was sent at 4 s, so echoing it earns a lease only until 6.5 s.
    expect(downs).toEqual([`b at ${Math.ceil((4000 + leaseMs + overdueMs) / 100) * 100}`]);
  });

  it('is not settled, and no node is marked down, until all leases of earlier terms have expired', () => {
    const { subject } = leaderA(3, 1000, true);
    const downs: number[] = [];
    for (let ms = 1100; ms <= 1000 + overdueMs + 200; ms += 100) {
      downs.push(...writtenEntries(subject.tick(ms), 'down').map(() => ms));
      for (const node of ['c', 'd']) expect(echo(subject, node)?.settled).toBe(ms >= 1000 + overdueMs);
    }
    expect(downs.length).toBeGreaterThan(0);
    expect(Math.min(...downs)).toBeGreaterThanOrEqual(1000 + overdueMs);
  });

  it('ends immediately for a node that released its claims', () => {
    const { builder, subject } = leaderA(2, 1000, true);
    subject.tick(1500);
    subject.at(1600);
    const effects = subject.receiveEntries([builder.write('e', 'release', { claims: [], reason: 'leaves' })]);
    expect(writtenEntries(effects, 'down')).toMatchObject([{ body: { nodes: [{ node: 'e' }] } }]);
  });
});
