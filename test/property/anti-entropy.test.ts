// Tests P2 over the network. Nodes that hold different parts of the log converge on the same log with a limited number
// of messages, even if messages are lost, and then send only idle digests.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../node/base/rng.ts';
import { onHave, requestMore } from '../../node/core/anti-entropy.ts';
import { receiveEntries } from '../../node/core/append.ts';
import { CORE_LIMITS, DEFAULT_TIMING } from '../../node/core/config.ts';
import { noEffects } from '../../node/core/events.ts';
import type { Entry, NodeId } from '../../node/core/messages.ts';
import { createNode } from '../../node/core/node.ts';
import { entrySetDigest, viewDigest } from '../../tools/sim/state-views.ts';
import { cases, fc } from '../support/fast-check.ts';
import { createLogBuilder } from '../support/log-builder.ts';
import { chains, SEED } from '../support/swarm/core-arbitraries.ts';
import { configOf, sealForTests } from '../support/swarm/story.ts';
import { createSyncNet, type SyncNet } from '../support/swarm/sync-net.ts';

const NAMES = ['ann', 'bob', 'cid', 'dan', 'eve'];
const IDLE_MS = DEFAULT_TIMING.syncIdleMs;
/** The neighbors that a node chose, including nonexistent ones, plus the nodes that chose it. */
const NEIGHBORS = CORE_LIMITS.neighborsMax + NAMES.length;
const runOptions = cases(100, SEED);

const digestsOf = (net: SyncNet): string[] => [
  ...new Set([...net.states.values()].map((state) => `${entrySetDigest(state)} ${viewDigest(state)}`)),
];

/** Returns the initial entries of each node: a prefix of every author's log, with a length from `draws`. */
function initialEntries(logs: readonly Entry[][], nodes: readonly NodeId[], draws: readonly number[]): Record<NodeId, Entry[]> {
  let draw = 0;
  return Object.fromEntries(
    nodes.map((node) => [node, logs.flatMap((log) => log.slice(0, (draws[draw++ % draws.length] ?? 0) % (log.length + 1)))]),
  );
}

const clusters = fc.record({
  logs: chains,
  draws: fc.array(fc.nat(40), { minLength: 8, maxLength: 24 }),
  size: fc.integer({ min: 2, max: 5 }),
});
/** Each node knows only the next one, which is the minimal connected topology. */
const chainTopology = (nodes: readonly NodeId[]) => (node: NodeId) => nodes.slice(nodes.indexOf(node) + 1, nodes.indexOf(node) + 2);

describe('anti-entropy', () => {
  it('converges connected nodes on the same log, and then goes quiet', async () => {
    await fc.assert(
      fc.property(clusters, ({ logs, draws, size }) => {
        const nodes = NAMES.slice(0, size);
        const net = createSyncNet(initialEntries(logs, nodes, draws), chainTopology(nodes));
        net.run(3 * IDLE_MS);
        expect(digestsOf(net)).toHaveLength(1);
        const { messages, entries } = net.counts;
        expect(entries).toBeLessThanOrEqual(logs.flat().length * size * 2);
        net.run(2 * IDLE_MS);
        expect(net.counts.entries).toBe(entries);
        expect(net.counts.messages - messages).toBeLessThanOrEqual(3 * size * NEIGHBORS);
      }),
      runOptions,
    );
  });

  it('converges after a period of message loss', async () => {
    await fc.assert(
      fc.property(clusters, fc.integer(), fc.double({ min: 0.1, max: 1, noNaN: true }), ({ logs, draws, size }, seed, loss) => {
        const nodes = NAMES.slice(0, size);
        const net = createSyncNet(initialEntries(logs, nodes, draws), chainTopology(nodes));
        const rng = createRng(seed);
        net.run(2 * IDLE_MS, () => rng.float() < loss);
        net.run(4 * IDLE_MS);
        expect(digestsOf(net)).toHaveLength(1);
      }),
      runOptions,
    );
  });

  it('transfers logs that are larger than one message', () => {
    const builder = createLogBuilder();
    for (const author of ['x', 'y']) {
      builder.hello(author);
      for (let index = 0; index < 700; index++) builder.write(author, 'done', { windowLast: index, teardownFailures: 0 });
    }
    const net = createSyncNet({ ann: builder.entries, bob: [] }, chainTopology(['ann', 'bob']));
    net.run(2000);
    expect(digestsOf(net)).toHaveLength(1);
    expect(net.counts.messages).toBeLessThan(40);
  });

  it('does not request entries again that are in flight when an earlier response arrives', () => {
    const builder = createLogBuilder();
    const [first] = [builder.hello('x'), builder.hello('y')];
    const state = createNode(configOf('ann', 3), 0);
    for (const author of ['x', 'y']) onHave(state, noEffects(), 'bob', { type: 'have', have: { [author]: 1 }, digest: 1, full: false });
    const effects = noEffects();
    requestMore(state, effects, 'bob', receiveEntries(state, effects, [first], 'bob'), 1);
    expect(effects.send).toEqual([]);
  });

  it('causes no message storm for an author whose log has forked', () => {
    const entry = (seq: number, prev: Entry | undefined, windowLast: number): Entry =>
      sealForTests({ author: 'x', seq, prev: prev?.hash ?? '', lamport: seq, kind: 'done', body: { windowLast, teardownFailures: 0 } });
    const fork = (windowLast: number, length: number): Entry[] => {
      const log: Entry[] = [];
      for (let seq = 1; seq <= length; seq++) log.push(entry(seq, log[log.length - 1], windowLast));
      return log;
    };
    const net = createSyncNet({ ann: fork(1, 3), bob: fork(2, 9) }, chainTopology(['ann', 'bob']));
    net.run(2 * IDLE_MS);
    expect(net.states.get('ann')?.refused.get('broken-chain')).toBeGreaterThan(0);
    expect(net.counts.messages).toBeLessThan(60);
  });
});

describe('messages', () => {
  /** Each node starts with its own hello and knows only the first node. All nodes must learn of all others. */
  function messagesPerNode(size: number): { mean: number; busiest: number } {
    const builder = createLogBuilder();
    const nodes = Array.from({ length: size }, (_, index) => `node-${index}`);
    const logs = Object.fromEntries(nodes.map((node) => [node, [builder.hello(node)]]));
    const net = createSyncNet(logs, (node) => (node === nodes[0] ? [] : nodes.slice(0, 1)));
    net.run(3 * IDLE_MS);
    expect(digestsOf(net)).toHaveLength(1);
    const ordinary = nodes.slice(1).map((node) => net.sent.get(node) ?? 0);
    return { mean: ordinary.reduce((a, b) => a + b, 0) / ordinary.length, busiest: Math.max(...ordinary) };
  }

  it('per node hardly depend on the size of the swarm', () => {
    const [small, middle, large] = [10, 40, 160].map(messagesPerNode);
    if (small === undefined || middle === undefined || large === undefined) throw new Error('three sizes');
    expect(large.mean / small.mean).toBeLessThan(1.5);
    expect(large.mean / middle.mean).toBeLessThan(1.3);
    expect(large.busiest / large.mean).toBeLessThan(5);
  });
});

describe('a seed', () => {
  function createJoiningNet(size: number): SyncNet {
    const builder = createLogBuilder();
    const nodes = Array.from({ length: size }, (_, index) => `node-${index}`);
    const logs = Object.fromEntries(nodes.map((node) => [node, [builder.hello(node, { addresses: [`/dns/${node}`] })]]));
    return createSyncNet(logs, (node) => (node === 'node-0' ? [] : ['node-0']));
  }

  it('exchanges a limited amount for each joining node, and the log spreads within two seconds', () => {
    const [small = 0, large = 0] = [50, 200].map((size) => {
      const net = createJoiningNet(size);
      net.run(2000);
      expect(digestsOf(net)).toHaveLength(1);
      net.run(2 * IDLE_MS);
      return (net.carried.get('node-0') ?? 0) / size;
    });
    expect(large / small).toBeLessThan(1.5);
  });

  it('is not a neighbor of every joiner once the swarm has formed', () => {
    const net = createJoiningNet(100);
    net.run(8 * IDLE_MS);
    expect(net.states.get('node-0')?.sync.peers.size).toBeLessThanOrEqual(3 * CORE_LIMITS.neighborsMax);
  });

  it('serves joining nodes that cannot reach any other node', () => {
    const net = createJoiningNet(30);
    net.run(5 * IDLE_MS, (from, to) => from !== 'node-0' && to !== 'node-0');
    expect(digestsOf(net)).toHaveLength(1);
  });
});
