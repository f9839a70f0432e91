// Tests neighbor selection and messages of the anti-entropy protocol on a single node. test/property/sync.test.ts tests
// convergence.

import { describe, expect, it } from 'vitest';
import { CORE_LIMITS, DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Entry, NodeId } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS } from '../../support/swarm/single-node.ts';

const { syncMs, syncIdleMs } = DEFAULT_TIMING;

/** Creates node b, which knows `others` other nodes. */
function nodeB(others: number): { scribe: LogBuilder; one: SingleNode; nodes: NodeId[] } {
  const scribe = createLogBuilder();
  const nodes = Array.from({ length: others }, (_, index) => `node-${String(index).padStart(3, '0')}`);
  for (const node of nodes) scribe.hello(node, { voter: false });
  const one = createSingleNode('b');
  one.receiveEntries(scribe.entries);
  one.tick(syncMs + 1);
  return { scribe, one, nodes };
}

const chosenBy = (one: SingleNode): NodeId[] => [...one.state.sync.peers].filter(([, peer]) => peer.chosen).map(([node]) => node);

describe('neighbors', () => {
  it.each([0, 1, 3, 4, 40, 400])('are limited in number at any swarm size: %i other nodes', (others) => {
    expect(chosenBy(nodeB(others).one)).toHaveLength(Math.min(others, CORE_LIMITS.neighborsMax));
  });

  it('connect the whole swarm, because every node selects its successor on the ring', () => {
    const nodes = Array.from({ length: 30 }, (_, index) => `node-${index}`).sort();
    const scribe = createLogBuilder();
    for (const node of nodes) scribe.hello(node, { voter: false });
    nodes.forEach((node, index) => {
      const one = createSingleNode(node, { incarnation: 1 });
      one.receiveEntries(scribe.entries.filter((entry) => entry.author !== node));
      one.tick(syncMs + 1);
      expect(chosenBy(one)).toContain(nodes[(index + 1) % nodes.length]);
    });
  });

  it('are replaced when they leave or are declared down', () => {
    const { scribe, one } = nodeB(40);
    const [gone = '', lost = ''] = chosenBy(one);
    scribe.down('a', 1, scribe.roster('a', 1, scribe.found('a', ['a']), scribe.manifest('a'), VOTERS), lost);
    scribe.write(gone, 'bye', { reason: 'leaves' });
    one.at(1000);
    one.receiveEntries(scribe.entries);
    one.tick(1000 + syncMs + 1);
    expect(one.state.chain.down.has(lost)).toBe(true);
    expect(chosenBy(one)).toHaveLength(CORE_LIMITS.neighborsMax);
    expect(chosenBy(one)).not.toContain(gone);
    expect(chosenBy(one)).not.toContain(lost);
  });

  it('are dialed until they are connected', () => {
    const { one } = nodeB(1);
    const dialled = (ms: number): boolean => one.tick(ms).dial.some(({ peer, connect }) => connect && peer === 'node-000');
    expect([dialled(syncIdleMs + 1), dialled(syncIdleMs * 2 + 2)]).toEqual([true, true]);
    one.dispatch({ type: 'peer-up', peer: 'node-000' });
    expect([dialled(syncIdleMs * 3 + 3), dialled(syncIdleMs * 4 + 4)]).toEqual([false, false]);
  });

  it('that were not selected are dropped when they fall silent', () => {
    const { one, nodes } = nodeB(40);
    const other = nodes.find((node) => !chosenBy(one).includes(node)) ?? '';
    one.receive(other, { type: 'have', have: {}, digest: one.state.log.digest, full: false });
    expect(one.state.sync.peers.has(other)).toBe(true);
    for (let ms = 1000; ms <= syncIdleMs * 6; ms += 1000) one.tick(ms);
    expect(one.state.sync.peers.has(other)).toBe(false);
    expect(chosenBy(one)).toHaveLength(CORE_LIMITS.neighborsMax);
  });
});

describe('messages', () => {
  const done = (scribe: LogBuilder, node: NodeId): Entry => scribe.write(node, 'done', { windowLast: 0, teardownFailures: 0 });

  it('request the same entries from only one neighbor at a time', () => {
    const { one, nodes } = nodeB(2);
    const [first = '', second = ''] = nodes;
    const have = { type: 'have', have: { unknown: 3 }, digest: 1, full: false } as const;
    expect(sentTo(one.receive(first, have), first, 'want')).toMatchObject([{ after: { unknown: 0 } }]);
    expect(sentTo(one.receive(second, have), second, 'want')).toEqual([]);
    one.at(2000);
    expect(sentTo(one.receive(second, have), second, 'want')).toHaveLength(1);
  });

  it('do not announce entries to the neighbor that sent them', () => {
    const { scribe, one, nodes } = nodeB(2);
    const [first = '', second = ''] = nodes;
    one.tick(200);
    one.at(300);
    one.receive(first, { type: 'entries', entries: [done(scribe, first)] });
    const effects = one.tick(300 + syncMs);
    expect(sentTo(effects, second, 'have')).toMatchObject([{ have: { [first]: 2 } }]);
    expect(sentTo(effects, first, 'have')).toEqual([]);
  });

  it('carry at most the maximum number of entries', () => {
    const { scribe, one, nodes } = nodeB(1);
    const [first = ''] = nodes;
    for (let turn = 0; turn < CORE_LIMITS.entriesPerMessageMax + 50; turn++) done(scribe, first);
    one.receiveEntries(scribe.entries);
    const effects = one.receive('stranger', { type: 'want', after: { [first]: 0, nobody: 7 }, full: false });
    expect(sentTo(effects, 'stranger', 'entries').map(({ entries }) => entries.length)).toEqual([CORE_LIMITS.entriesPerMessageMax]);
  });
});
