// Tests the committee: voter selection, replacement of lost voters, and the effects of losing the coordinator.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING, type NodeConfig, timingFor } from '../../../node/core/config.ts';
import type { Manifest, NodeId } from '../../../node/core/messages.ts';
import { createNode } from '../../../node/core/node.ts';
import { swarmNow } from '../../../node/core/state.ts';
import { coordinatorSilentMs } from '../../../node/core/view.ts';
import { createAggregate } from '../../../node/results/measure/aggregate.ts';
import { loadEndMs, nodeFacts, silentVotersOf } from '../../../node/runtime/statistics/run-facts.ts';
import { configOf, createStory, manifestOf, STORY_PLAN, type Story, signedForTests } from '../../support/swarm/story.ts';

const LONG_PLAN = { ...STORY_PLAN, durationMs: 90_000 };

/** Starts each node with its own configuration. `seed` is the founder. */
function swarmOf(nodes: Record<NodeId, Partial<NodeConfig>>, shared: Partial<NodeConfig> = {}, manifest: Partial<Manifest> = {}): Story {
  const story = createStory(0, LONG_PLAN);
  const roleOf = (node: NodeId) => nodes[node]?.role ?? configOf(node, 0).role;
  const count = (role: string): number => Object.keys(nodes).filter((node) => roleOf(node) === role).length;
  for (const [node, overrides] of Object.entries(nodes))
    story.join(node, {
      expectNodes: count('load'),
      expectWitnesses: count('witness'),
      addresses: [`/ip4/${node}`],
      ...shared,
      ...overrides,
    });
  story.until(100);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf(manifest) }) });
  return story;
}

const plainNodes = (count: number): Record<NodeId, Partial<NodeConfig>> =>
  Object.fromEntries([['seed', {}], ...Array.from({ length: count }, (_, index) => [`n${index}`, {}])]);
const locatedIn = (vendor: string, region: string): Partial<NodeConfig> => ({
  capabilities: { ...configOf('n0', 0).capabilities, labels: { vendor, region } },
});
const chainOf = (story: Story, node: NodeId) => story.nodes.get(node)!.chain;
const linesWith = (story: Story, text: string): string[] => story.lines.filter((line) => line.includes(text));
const timeOf = (line = ''): number => Number.parseInt(line, 10);

function votersAfter(story: Story, ms = 2000): NodeId[] {
  story.until(ms);
  return [...chainOf(story, [...story.alive].at(-1)!).voters];
}

function cutOff(story: Story, node: NodeId, fromMs: number, toMs: number): void {
  for (const [atMs, isCut] of [
    [fromMs, true],
    [toMs, false],
  ] as const) {
    story.until(atMs);
    for (const other of story.alive) story.cut(node, other, isCut);
  }
}

describe('the committee', () => {
  it.each([
    [1, 1],
    [2, 3],
    [3, 3],
    [4, 5],
    [9, 5],
  ])('of a seed and %i load nodes has %i voters, the seed first', (nodes, size) => {
    const voters = votersAfter(swarmOf(plainNodes(nodes)));
    expect(voters).toHaveLength(size);
    expect(voters[0]).toBe('seed');
  });

  it('is spread over regions and providers, without spot instances and with relayed nodes last', () => {
    const story = swarmOf({
      seed: {},
      n0: { ...locatedIn('gce', 'asia'), voter: false },
      n1: { ...locatedIn('gce', 'africa'), addresses: ['/ip4/seed/p2p-circuit'] },
      n2: locatedIn('aws', 'us'),
      n3: locatedIn('aws', 'us'),
      n4: locatedIn('aws', 'us'),
      n5: locatedIn('aws', 'eu'),
      n6: locatedIn('gce', 'us'),
      n7: locatedIn('rackspace', 'lon'),
    });
    expect(votersAfter(story).sort()).toEqual(['n2', 'n5', 'n6', 'n7', 'seed']);
  });

  it('waits for a slow node instead of giving one provider a majority', () => {
    const story = swarmOf({ seed: locatedIn('aws', 'us'), n0: locatedIn('aws', 'us'), n1: locatedIn('gce', 'us') }, { expectNodes: 3 });
    story.join('n2', { ...locatedIn('azure', 'us'), expectNodes: 3 });
    while (!story.nodes.get('seed')!.facts.hellos.has('n2')) story.until(story.nowMs() + 1);
    cutOff(story, 'n2', story.nowMs(), 1500);
    expect(votersAfter(story, 12_000).sort()).toEqual(['n1', 'n2', 'seed']);
  });

  it('lists a silent seed as lost before it is declared down', () => {
    const story = swarmOf(plainNodes(4));
    story.until(5000);
    story.kill('seed');
    story.until(12_000);
    const state = [...story.nodes.values()].find(({ leader }) => leader !== null && leader.term > 1)!;
    const listed = nodeFacts({
      state,
      silentVoters: silentVotersOf(state),
      aggregate: createAggregate({ isWinner: () => true }),
      lostAtMs: new Map(),
    });
    expect(state.chain.down.size).toBe(0);
    expect(listed.filter((each) => each.state === 'lost')).toMatchObject([{ node: 'seed', isPresumedLost: true }]);
  });

  it('takes over from an observer before the roster is fixed, so the observer may be away past the end of the run', () => {
    const witness = { role: 'witness' } as const;
    const story = swarmOf({ ...plainNodes(4), seed: { voter: false }, w0: witness, w1: witness, w2: witness });
    expect(votersAfter(story, 5000)).toEqual(['w0', 'w1', 'w2']);
    expect(chainOf(story, 'n0').phase).toBe('running');
    expect(linesWith(story, 'coordinator-silent')).toEqual([]);
    cutOff(story, 'seed', 5000, 200_000);
    expect([...story.alive]).toEqual(['seed', 'w0']);
    const listed = nodeFacts({ state: story.nodes.get('w0')!, aggregate: createAggregate({ isWinner: () => true }), lostAtMs: new Map() });
    expect(listed.find(({ node }) => node === 'seed')?.state).toBe('left');
    story.until(220_000);
    expect(linesWith(story, 'exits pass')).toHaveLength(8);
  });

  it('keeps the seat of a seed that has joined but is not responding yet', () => {
    const witness = { role: 'witness' } as const;
    const story = swarmOf({ ...plainNodes(1), seed: { voter: false }, w1: witness, w2: witness }, { expectWitnesses: 4 });
    story.join('w0', { ...witness, expectNodes: 1, expectWitnesses: 4, addresses: ['/ip4/w0'] });
    while (!story.nodes.get('seed')!.facts.hellos.has('w0')) story.until(story.nowMs() + 1);
    cutOff(story, 'w0', story.nowMs(), 8000);
    expect(votersAfter(story, 15_000).sort()).toEqual(['w0', 'w1', 'w2']);
  });

  it('measures coordinator silence and the end of the load from the loss of quorum', () => {
    const story = swarmOf(plainNodes(2), {}, { onCoordinatorLoss: 'reelect' });
    story.until(30_000);
    for (const voter of ['n0', 'n1']) story.kill(voter);
    story.until(40_000);
    const seed = story.nodes.get('seed')!;
    expect(coordinatorSilentMs(seed, seed.nowMs)).toSatisfy((ms: number) => ms > 9000 && ms < 12_000);
    const anHourLater = { ...seed, nowMs: seed.nowMs + 3_600_000 };
    expect(loadEndMs(anHourLater) - swarmNow(seed)).toSatisfy((ms: number) => ms > 0 && ms < DEFAULT_TIMING.ownerLeaseMs);
  });

  it('lets a run survive the loss of every original node, one after another', () => {
    const story = swarmOf(plainNodes(2), {}, { onCoordinatorLoss: 'reelect' });
    for (const [index, lost] of ['n0', 'n1', 'seed'].entries()) {
      story.until(2000 + index * 25_000);
      story.join(`x${index}`);
      story.until(5000 + index * 25_000);
      story.kill(lost);
    }
    expect(votersAfter(story, 80_000).sort()).toEqual(expect.arrayContaining(['x0', 'x1', 'x2']));
    story.until(130_000);
    expect(linesWith(story, 'exits pass')).toHaveLength(3);
  });

  it('gives no seat to nodes that join during the run while its voters are alive', () => {
    const story = swarmOf(plainNodes(2));
    const before = votersAfter(story);
    for (const node of ['w0', 'w1', 'w2', 'w3']) story.join(node, { role: 'witness' });
    expect(votersAfter(story, 9000)).toEqual(before);
  });

  it.each([
    [3, ['n0', 'n1'], [1, 1, 3, 3, 3, 3]],
    [5, ['n0', 'n1', 'n2'], [2, 3, 3, 5, 5, 5]],
  ])('of %i grows back to that size after it shrank, and then survives the loss of the coordinator', (size, leaving, expectedSizes) => {
    const story = swarmOf({ ...plainNodes(size - 1), spot: { voter: false } }, {}, { onCoordinatorLoss: 'reelect' });
    expect(votersAfter(story, 5000)).toHaveLength(size);
    for (const node of leaving) story.dispatch(node, { type: 'signal', mode: 'leave' });
    const sizes = [votersAfter(story, 20_000).length];
    for (let index = 1; index < expectedSizes.length; index++) {
      story.join(`x${index}`);
      sizes.push(votersAfter(story, 20_000 + index * 5000).length);
    }
    expect(sizes).toEqual(expectedSizes);
    story.kill('seed');
    const survivorCount = story.alive.size;
    story.until(130_000);
    expect(linesWith(story, 'exits pass')).toHaveLength(survivorCount);
  });

  it('does not shrink to voters whose silence would cost the coordinator its lease', () => {
    const story = swarmOf({ ...plainNodes(4), spot: { voter: false } }, {}, { onCoordinatorLoss: 'reelect' });
    expect(votersAfter(story, 5000)).toHaveLength(5);
    story.kill('n3');
    story.until(8000);
    for (const node of ['n0', 'n1', 'n2']) story.dispatch(node, { type: 'signal', mode: 'leave' });
    story.until(11_000);
    expect(chainOf(story, 'seed').committee.outgoing).toEqual([]);
  });

  it('survives when a majority is asked to leave concurrently', () => {
    const story = swarmOf({ ...plainNodes(4), w0: { role: 'witness' }, w1: { role: 'witness' } });
    expect(votersAfter(story)).toEqual(['seed', 'w0', 'w1']);
    for (const node of ['seed', 'w0']) story.dispatch(node, { type: 'signal', mode: 'leave' });
    story.until(100_000);
    expect(linesWith(story, 'exits pass')).toHaveLength(5);
  });

  it('with a single voter continues when that voter restarts', () => {
    const story = swarmOf(plainNodes(1));
    story.until(3000);
    const { config, log } = story.nodes.get('seed')!;
    story.kill('seed');
    story.until(4000);
    const entries = [...log.authors.values()].flat();
    story.nodes.set('seed', createNode({ ...config, incarnation: 2 }, story.nowMs(), { entries, windowLast: 0 }));
    story.alive.add('seed');
    story.until(30_000);
    expect(chainOf(story, 'n0')).toMatchObject({ phase: 'running', term: 2 });
    expect(linesWith(story, ' stops ')).toEqual([]);
  });

  it('ends the run on every node within the grace period when it loses quorum', () => {
    const story = swarmOf(plainNodes(8), {}, { onCoordinatorLoss: 'reelect' });
    for (const voter of votersAfter(story).slice(2)) story.kill(voter);
    story.until(2000 + 2 * DEFAULT_TIMING.leaseMs + DEFAULT_TIMING.graceMs);
    expect(linesWith(story, 'exits quorumLost')).toHaveLength(6);
  });
});

describe('an unreachable coordinator', () => {
  it.each([
    ['the only voter', 1, 10_000],
    ['one of three voters', 3, 10_000],
    ['one of five voters', 6, 10_000],
    ['one of three voters', 3, 30_000],
  ])('as %s with %i nodes and a timeout of %i ms, interrupts neither the run nor the load', (_, nodes, coordinatorTimeoutMs) => {
    for (const fromMs of [3000, 3350, 3700]) {
      const story = swarmOf(plainNodes(nodes), { timing: timingFor({ expectNodes: nodes, coordinatorTimeoutMs }) });
      cutOff(story, 'seed', fromMs, fromMs + coordinatorTimeoutMs);
      story.until(60_000);
      expect(linesWith(story, ' stops ')).toEqual([]);
      expect(chainOf(story, 'n0')).toMatchObject({ phase: 'running', down: new Set() });
    }
  });

  it('just before T0 does not delay the load', () => {
    const story = swarmOf(plainNodes(3));
    for (let ms = 101; chainOf(story, 'seed').phase !== 'running'; ms++) story.until(ms);
    cutOff(story, 'seed', story.nowMs() + 10, 9000);
    expect(Math.max(...linesWith(story, 'starts load ').map(timeOf))).toBeLessThan(1000);
  });

  it.each([
    [5000, 'completed'],
    [60_000, 'coordinator-lost'],
  ])('from just before the end, for %i ms, ends the run as %s', (awayMs, endReason) => {
    const story = swarmOf(plainNodes(3));
    cutOff(story, 'seed', 86_000, 86_000 + awayMs);
    story.until(150_000);
    expect(chainOf(story, 'n0')).toMatchObject({ phase: 'sealed', endReason });
  });

  it('as the only voter, for longer than the timeout, ends the run when it resumes', () => {
    const story = swarmOf(plainNodes(1));
    story.until(3000);
    story.alive.delete('seed');
    story.until(17_000);
    story.alive.add('seed');
    story.until(25_000);
    expect(chainOf(story, 'n0').endReason).toBe('coordinator-lost');
  });

  it('that never returns ends the run at the same time regardless of further elections', () => {
    const endMs = (hasSecondElection: boolean): number => {
      const story = swarmOf(plainNodes(4));
      story.until(3000);
      story.kill('seed');
      if (hasSecondElection) cutOff(story, 'n0', 8000, 14_000);
      story.until(40_000);
      expect(chainOf(story, 'n1')).toMatchObject({ endReason: 'coordinator-lost', term: hasSecondElection ? 3 : 2 });
      return timeOf(linesWith(story, 'phase:draining')[0]);
    };
    // A node checks its deadlines every 250 ms.
    expect(Math.abs(endMs(true) - endMs(false))).toBeLessThanOrEqual(250);
  });
});

describe('a run with a minimum node count', () => {
  const partialSwarm = (minNodes: number, overrides: Partial<NodeConfig> = {}): Story =>
    swarmOf(plainNodes(3), { expectNodes: 5, minNodes, ...overrides });

  it('starts once joins have paused, and admits a late node', () => {
    const story = partialSwarm(3);
    story.until(4900);
    expect(chainOf(story, 'seed').phase).toBe('forming');
    story.until(6000);
    expect(chainOf(story, 'seed').phase).toBe('running');
    story.join('late');
    story.until(9000);
    expect(chainOf(story, 'seed').roster.has('late')).toBe(true);
  });

  it('does not start below it', () => {
    const story = partialSwarm(4);
    story.until(DEFAULT_TIMING.formMsMax + 1000);
    const endMessage = '3 of 5 expected nodes joined, and the minimum is 4';
    expect(chainOf(story, 'seed')).toMatchObject({ exit: 'capacityNeverReached', endMessage });
  });

  it('waits a minute for more nodes if the load may overload those that have joined', () => {
    const story = partialSwarm(3, { capabilities: { ...configOf('n0', 0).capabilities, capacityMillicores: 30 } });
    story.until(59_000);
    expect(chainOf(story, 'seed').phase).toBe('forming');
    story.until(61_500);
    expect(chainOf(story, 'seed').phase).toBe('running');
  });
});

it('the shards of an exited node are reassigned without waiting for its lease to expire', () => {
  const story = swarmOf(plainNodes(3));
  story.until(3000);
  story.kill('n2');
  story.dispatch('seed', { type: 'node-exited', node: 'n2' });
  story.until(6000);
  const movedMs = timeOf(linesWith(story, 'writes down')[0]) - 3000;
  expect(movedMs).toBeGreaterThan(DEFAULT_TIMING.stopMs);
  expect(movedMs).toBeLessThan(2000);
});
