// Tests the coordinator's lease and the load leases that it grants (P1 and the coordinator's half of P3), on the
// coordinator's own clock.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { actingUntilMs } from '../../../node/core/leader.ts';
import type { Message, NodeId } from '../../../node/core/messages.ts';
import { isActing } from '../../../node/core/view.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS, written } from '../../support/swarm/single-node.ts';
import { STORY_PLAN } from '../../support/swarm/story.ts';

const { leaseMs, ownerLeaseMs, stopMs, downMarginMs } = DEFAULT_TIMING;
/** To allow for clock drift, the coordinator uses only this fraction of the lease that voters promise. */
const actsMs = leaseMs * 0.97;
const overdueMs = ownerLeaseMs + stopMs + downMarginMs;

/** Makes a the leader of `term`, with votes requested from c and d at `atMs`. With a manifest, it has sealed the roster of all five. */
function leaderA(term: number, atMs: number, hasManifest: boolean): { scribe: LogBuilder; one: SingleNode } {
  const scribe = createLogBuilder();
  for (const node of VOTERS) if (node !== 'a') scribe.hello(node);
  scribe.found('founder', VOTERS);
  const one = createSingleNode('a', { founder: 'founder' });
  one.state.election.campaignAtMs = atMs;
  one.receiveEntries([...scribe.entries, ...(hasManifest ? [scribe.manifest('b')] : [])]);
  if (hasManifest) one.dispatch({ type: 'plan-loaded', plan: STORY_PLAN });
  one.state.election.termMax = term - 1;
  one.tick(atMs);
  for (const from of ['c', 'd']) one.receive(from, { type: 'vote-response', term, pre: true, granted: true, termMax: 0 });
  one.receiveEntries(['c', 'd'].map((voter) => scribe.write(voter, 'vote', { term, candidate: 'a' })));
  if (one.state.leader === null) throw new Error('a was not elected');
  return { scribe, one };
}

const statusReport = (term: number, heartbeat: number, over: Partial<Extract<Message, { type: 'status-report' }>> = {}) =>
  ({ type: 'status-report', term, heartbeat, sentMs: 0, ...over }) as const;
/** Sends a status report from `from` that echoes the leader's latest heartbeat, and returns the leader's response. */
const echo = (one: SingleNode, from: NodeId, over: Parameters<typeof statusReport>[2] = {}, heartbeat = one.state.leader?.heartbeat ?? 0) =>
  sentTo(one.receive(from, statusReport(one.state.leader?.term ?? 0, heartbeat, over)), from, 'status-ack')[0];

describe('a coordinator holds its lease', () => {
  it('for one lease period after requesting the votes that elected it', () => {
    const { one } = leaderA(2, 1000, false);
    expect(isActing(one.state, 1000 + actsMs - 1)).toBe(true);
    expect(isActing(one.state, 1000 + actsMs)).toBe(false);
  });

  it.each<[string, Record<NodeId, number>, number]>([
    ['one other', { b: 5000 }, Number.NEGATIVE_INFINITY],
    ['two others', { b: 5000, c: 3000 }, 3000 + actsMs],
    ['three others', { b: 5000, c: 3000, d: 4000 }, 4000 + actsMs],
    ['all others, most of them only an old heartbeat', { b: 5000, c: 1000, d: 1000, e: 1000 }, 1000 + actsMs],
    ['itself and one other', { a: 5000, b: 5000 }, Number.NEGATIVE_INFINITY],
    ['two voters and one non-voter', { b: 5000, x: 5000, c: 2000 }, 2000 + actsMs],
  ])('for one lease period after the latest heartbeat that a majority echoed: %s', (_, echoes, untilMs) => {
    const { one } = leaderA(2, 1000, true);
    const { leader } = one.state;
    if (leader === null) throw new Error('a leads');
    leader.ackedMs.clear();
    for (const [node, sentMs] of Object.entries(echoes)) leader.ackedMs.set(node, sentMs);
    expect(actingUntilMs(one.state, leader)).toBe(untilMs);
  });

  it('until it expires, then resigns, reports why, and ignores status reports', () => {
    const { one } = leaderA(2, 1000, false);
    expect(one.tick(1000 + actsMs - 1).report).toEqual([]);
    const effects = one.tick(1000 + actsMs);
    expect(effects.report).toContainEqual(expect.objectContaining({ event: 'lost-coordination', term: 2 }));
    expect(effects.publish).toEqual([]);
    expect(echo(one, 'b')).toBeUndefined();
    expect(isActing(one.state, 1000 + actsMs + 1)).toBe(false);
  });

  it('regardless of echoes from non-voters', () => {
    const { scribe, one } = leaderA(2, 1000, false);
    one.receiveEntries(['x', 'y', 'z'].map((node) => scribe.hello(node, { voter: false })));
    one.tick(2000);
    for (const node of ['x', 'y', 'z']) echo(one, node);
    expect(isActing(one.state, 1000 + actsMs)).toBe(false);
    for (const node of ['b', 'e']) echo(one, node);
    expect(isActing(one.state, 1000 + actsMs)).toBe(true);
  });

  it('only until it learns of a successor', () => {
    const { scribe, one } = leaderA(2, 1000, false);
    const effects = one.receiveEntries([
      scribe.elect(
        3,
        'b',
        ['b', 'c', 'd'],
        scribe.entries.findLast(({ kind }) => kind === 'committee'),
      ),
      ...scribe.entries,
    ]);
    expect(effects.report).toContainEqual(expect.objectContaining({ event: 'lost-coordination', term: 2 }));
  });
});

describe('a load lease', () => {
  it('is granted to members that echo a heartbeat from the last lease period', () => {
    const { one } = leaderA(2, 1000, true);
    expect(one.state.chain.phase).toBe('claiming');
    one.tick(2000);
    expect(echo(one, 'b', { sentMs: 77 })).toMatchObject({ granted: true, settled: true, reportSentMs: 77, decision: one.state.chain.tip });
  });

  it('is denied to non-members and to members that echo an expired heartbeat', () => {
    const { scribe, one } = leaderA(2, 1000, true);
    one.receiveEntries([scribe.hello('stranger')]);
    for (let ms = 2000; ms <= 5000; ms += 500) {
      one.tick(ms);
      for (const node of ['c', 'd']) echo(one, node);
    }
    expect(echo(one, 'stranger')?.granted).toBe(false);
    expect(echo(one, 'b', {}, 1)?.granted, 'heartbeat 1 went out at 1000').toBe(false);
    expect(echo(one, 'b')?.granted).toBe(true);
  });

  it('ends with the node marked down when only the node-to-coordinator direction works', () => {
    const { one } = leaderA(2, 1000, true);
    const downs: string[] = [];
    for (let ms = 1100; ms <= 30_000; ms += 100) {
      const effects = one.tick(ms);
      downs.push(...written(effects, 'down').map(({ body }) => `${body.nodes.map(({ node }) => node)} at ${ms}`));
      for (const node of ['c', 'd', 'e']) echo(one, node);
      const isDown = one.state.chain.down.has('b');
      const response = echo(one, 'b', {}, Math.min(4, one.state.leader?.heartbeat ?? 0));
      if (isDown) expect(response?.granted).toBe(false);
    }
    // Heartbeat 4 was sent at 4 s, so echoing it earns a lease only until 6.5 s.
    expect(downs).toEqual([`b at ${Math.ceil((4000 + leaseMs + overdueMs) / 100) * 100}`]);
  });

  it('is not settled, and no node is marked down, until all leases of earlier terms have expired', () => {
    const { one } = leaderA(3, 1000, true);
    const downs: number[] = [];
    for (let ms = 1100; ms <= 1000 + overdueMs + 200; ms += 100) {
      downs.push(...written(one.tick(ms), 'down').map(() => ms));
      for (const node of ['c', 'd']) expect(echo(one, node)?.settled).toBe(ms >= 1000 + overdueMs);
    }
    expect(downs.length).toBeGreaterThan(0);
    expect(Math.min(...downs)).toBeGreaterThanOrEqual(1000 + overdueMs);
  });

  it('ends immediately for a node that released its claims', () => {
    const { scribe, one } = leaderA(2, 1000, true);
    one.tick(1500);
    one.at(1600);
    const effects = one.receiveEntries([scribe.write('e', 'release', { claims: [], reason: 'leaves' })]);
    expect(written(effects, 'down')).toMatchObject([{ body: { nodes: [{ node: 'e' }] } }]);
  });
});
