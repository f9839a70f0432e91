// Tests neighbor selection and messages of the anti-entropy protocol on a single node. test/property/anti-entropy.test.ts tests
// convergence.

import { describe, expect, it } from 'vitest';
import { addClockSample } from '../../../node/core/clock.ts';
import { CORE_LIMITS, DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Entry, NodeId } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS } from '../../support/swarm/single-node.ts';

const { syncMs, syncIdleMs } = DEFAULT_TIMING;

/** Creates node b, which knows `others` other nodes. */
function nodeB(others: number): { builder: LogBuilder; subject: SingleNode; nodes: NodeId[] } {
  const builder = createLogBuilder();
  const nodes = Array.from({ length: others }, (_, index) => `node-${String(index).padStart(3, '0')}`);
  for (const node of nodes) builder.hello(node, { voter: false });
  const subject = createSingleNode('b');
  subject.receiveEntries(builder.entries);
  subject.tick(syncMs + 1);
  return { builder, subject, nodes };
}

const chosenBy = (subject: SingleNode): NodeId[] => [...subject.state.sync.peers].filter(([, peer]) => peer.chosen).map(([node]) => node);

describe('neighbors', () => {
  it.each([0, 1, 3, 4, 40, 400])('are limited in number at any swarm size: %i other nodes', (others) => {
    expect(chosenBy(nodeB(others).subject)).toHaveLength(Math.min(others, CORE_LIMITS.neighborsMax));
  });

  it('connect the whole swarm, because every node selects its successor on the ring', () => {
    const nodes = Array.from({ length: 30 }, (_, index) => `node-${index}`).sort();
    const builder = createLogBuilder();
    for (const node of nodes) builder.hello(node, { voter: false });
    nodes.forEach((node, index) => {
      const subject = createSingleNode(node, { incarnation: 1 });
      subject.receiveEntries(builder.entries.filter((entry) => entry.author !== node));
      subject.tick(syncMs + 1);
      expect(chosenBy(subject)).toContain(nodes[(index + 1) % nodes.length]);
    });
  });

  it('are replaced when they leave or are declared down', () => {
    const { builder, subject } = nodeB(40);
    const [gone = '', lost = ''] = chosenBy(subject);
    builder.down('a', 1, builder.roster('a', 1, builder.found('a', ['a']), builder.manifest('a'), VOTERS), lost);
    builder.write(gone, 'bye', { reason: 'leaves' });
    subject.at(1000);
    subject.receiveEntries(builder.entries);
    subject.tick(1000 + syncMs + 1);
    expect(subject.state.chain.down.has(lost)).toBe(true);
    expect(chosenBy(subject)).toHaveLength(CORE_LIMITS.neighborsMax);
    expect(chosenBy(subject)).not.toContain(gone);
    expect(chosenBy(subject)).not.toContain(lost);
  });

  it('are dialed until they are connected', () => {
    const { subject } = nodeB(1);
    const dialled = (ms: number): boolean => subject.tick(ms).dial.some(({ peer, connect }) => connect && peer === 'node-000');
    expect([dialled(syncIdleMs + 1), dialled(syncIdleMs * 2 + 2)]).toEqual([true, true]);
    subject.dispatch({ type: 'peer-up', peer: 'node-000' });
    expect([dialled(syncIdleMs * 3 + 3), dialled(syncIdleMs * 4 + 4)]).toEqual([false, false]);
  });

  it('that were not selected are dropped when they fall silent', () => {
    const { subject, nodes } = nodeB(40);
    const other = nodes.find((node) => !chosenBy(subject).includes(node)) ?? '';
    subject.receive(other, { type: 'have', have: {}, digest: subject.state.log.digest, full: false });
    expect(subject.state.sync.peers.has(other)).toBe(true);
    for (let ms = 1000; ms <= syncIdleMs * 6; ms += 1000) subject.tick(ms);
    expect(subject.state.sync.peers.has(other)).toBe(false);
    expect(chosenBy(subject)).toHaveLength(CORE_LIMITS.neighborsMax);
  });
});

describe('messages', () => {
  const done = (builder: LogBuilder, node: NodeId): Entry => builder.write(node, 'done', { windowLast: 0, teardownFailures: 0 });

  it('request the same entries from only one neighbor at a time', () => {
    const { subject, nodes } = nodeB(2);
    const [first = '', second = ''] = nodes;
    const have = { type: 'have', have: { unknown: 3 }, digest: 1, full: false } as const;
    expect(sentTo(subject.receive(first, have), first, 'want')).toMatchObject([{ after: { unknown: 0 } }]);
    expect(sentTo(subject.receive(second, have), second, 'want')).toEqual([]);
    subject.at(2000);
    expect(sentTo(subject.receive(second, have), second, 'want')).toHaveLength(1);
  });

  it('do not announce entries to the neighbor that sent them', () => {
    const { builder, subject, nodes } = nodeB(2);
    const [first = '', second = ''] = nodes;
    subject.tick(200);
    subject.at(300);
    subject.receive(first, { type: 'entries', entries: [done(builder, first)] });
    const effects = subject.tick(300 + syncMs);
    expect(sentTo(effects, second, 'have')).toMatchObject([{ have: { [first]: 2 } }]);
    expect(sentTo(effects, first, 'have')).toEqual([]);
  });

  it('carry at most the maximum number of entries', () => {
    const { builder, subject, nodes } = nodeB(1);
    const [first = ''] = nodes;
    for (let turn = 0; turn < CORE_LIMITS.entriesPerMessageMax + 50; turn++) done(builder, first);
    subject.receiveEntries(builder.entries);
    const effects = subject.receive('stranger', { type: 'want', after: { [first]: 0, nobody: 7 }, full: false });
    expect(sentTo(effects, 'stranger', 'entries').map(({ entries }) => entries.length)).toEqual([CORE_LIMITS.entriesPerMessageMax]);
  });
});

describe('an overloaded node', () => {
  const have = { type: 'have', have: { unknown: 3 }, digest: 1, full: false } as const;

  it.each([
    { history: 'two slow round trips', sentMs: [0, 5000], receivedMs: [5000, 10_000], repeats: 0 },
    { history: 'a pause with one report in flight', sentMs: [0], receivedMs: [10_000], repeats: 1 },
    { history: 'a pause with two reports in flight', sentMs: [0, 10], receivedMs: [10_000, 10_000], repeats: 1 },
    { history: 'a recovery', sentMs: [0, 9990], receivedMs: [5000, 10_000], repeats: 1 },
  ])('repeats a request $repeats times in 9 s after $history', ({ sentMs, receivedMs, repeats }) => {
    const { subject, nodes } = nodeB(2);
    const [first = '', second = ''] = nodes;
    subject.at(10_000);
    for (const [index, atMs] of sentMs.entries()) addClockSample(subject.state.clock, 1, atMs, receivedMs[index]!, 0);
    subject.receive(first, have);
    subject.at(19_000);
    expect(sentTo(subject.receive(second, have), second, 'want')).toHaveLength(repeats);
  });

  it('requests a whole version vector once while the response is due', () => {
    const { subject, nodes } = nodeB(40);
    const [peer = ''] = nodes;
    const comparisons = () => sentTo(subject.receive(peer, { ...have, have: {} }), peer, 'want').filter(({ full }) => full).length;
    expect([comparisons(), comparisons()]).toEqual([1, 0]);
    subject.at(syncIdleMs);
    expect(comparisons()).toBe(1);
  });
});
