// Tests the choice of voters and the redundancy warning in simulated networks with NAT and firewalls. The checker
// single-loss.ts verifies that each run without a warning survives its loss.

import { describe, expect, it } from 'vitest';
import type { EntryKind, NodeId } from '../../node/core/messages.ts';
import { type SingleLoss, singleLossSpec } from '../../tools/sim/generate/draw-single-loss.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { SimSpec } from '../../tools/sim/spec.ts';
import type { Sabotage } from '../../tools/sim/world.ts';
import { faultFreeSpec } from './fault-free-spec.ts';

const base = faultFreeSpec();
const specOf = (changes: Partial<SingleLoss> = {}): SimSpec =>
  singleLossSpec(base, { layout: 'open', seeds: 1, loadNodes: 4, lost: 0, kind: 'crash-for-good', isStopped: true, ...changes });

/** The nodes of each list share a NAT, so that only they can dial each other. */
function behindNats(spec: SimSpec, ...nats: number[][]): SimSpec {
  const originals = spec.nodes.slice(0, -1).map(({ index }) => index);
  const nodes = spec.nodes.map((node) => {
    const nat = nats.find((members) => members.includes(node.index));
    return nat === undefined ? node : { ...node, closedTo: originals.filter((index) => !nat.includes(index)) };
  });
  return { ...spec, nodes };
}

function simulate(spec: SimSpec, sabotage: Sabotage = {}) {
  const committees: (readonly NodeId[])[] = [];
  const warnings: (string | null)[] = [];
  const firstMs = new Map<EntryKind, number>();
  const { failure } = runSeed(spec.seed, {
    spec,
    sabotage,
    watch: ({ eventQueue }) => ({
      afterStep(_node, _event, { persist }) {
        for (const { kind, body } of persist) {
          if (!firstMs.has(kind)) firstMs.set(kind, eventQueue.nowMs);
          if (kind === 'committee' && body.outgoing.length === 0) committees.push(body.voters);
          if (kind === 'redundancy') warnings.push(body.warning);
        }
      },
    }),
  });
  expect(failure?.message).toBeUndefined();
  return { committees, warnings, claimingMs: firstMs.get('phase')! - firstMs.get('roster')! };
}

describe('the voters', () => {
  it.each(['open', 'one-to-one-nat'] as const)('are five in the layout %s', (layout) => {
    expect(simulate(specOf({ layout }))).toMatchObject({ committees: { 0: { length: 5 } }, warnings: [] });
  });

  it.each(['crash-for-good', 'signal-leave'] as const)(
    'include the only load node with an open port, which succeeds a seed (%s)',
    (kind) => {
      const { committees, warnings } = simulate(behindNats(specOf({ loadNodes: 7, kind }), [1], [2], [3], [4], [5], [6]));
      expect(committees[0]).toEqual(['w0', 'n7', 'n1']);
      // Once the seed is gone, the run depends on its successor.
      expect(warnings.filter((warning) => !warning?.includes('the loss of n7'))).toEqual([]);
    },
  );

  it('are replaced by a node that all can reach', () => {
    const { committees } = simulate(behindNats(specOf({ seeds: 3, lost: 1 }), [3], [4], [5]));
    expect(committees.at(-1)).toEqual(['w0', 'w2', 'n6']);
  });
});

describe('nodes that share machines', () => {
  /** Each letter is the machine of one node, and the seeds come first. */
  function simulateOn(machines: string, seeds = 1) {
    const spec = specOf({ seeds, loadNodes: machines.length - seeds });
    const nodes = spec.nodes.map((node) => ({ ...node, machine: machines[node.index] }));
    const { committees, warnings } = simulate({ ...spec, nodes });
    const voters = nodes.filter(({ id }) => committees[0]?.includes(id));
    return { seats: voters.map(({ machine }) => machine).join(''), warning: warnings[0] };
  }

  it.each([
    ['abbbbcc', 'abbcc'],
    ['abbbbc', 'abc'],
    ['aaaaa', 'aaaaa'],
  ])('on %s vote on %s, without a warning', (machines, seats) => {
    expect(simulateOn(machines)).toEqual({ seats, warning: undefined });
  });

  it.each([
    ['abb', 1, 'the machine of n1, n2: it has a majority of the voters'],
    ['aabcd', 3, 'the machine of w0, w1: it has a majority of the voters'],
    ['abcdd', 3, 'the machine of n3, n4: it has all load nodes'],
  ])('on %s with %i seeds cause a warning', (machines, seeds, warning) => {
    expect(simulateOn(machines, seeds).warning).toContain(warning);
  });
});

describe('the warning', () => {
  it('names the ports to open if only that of the seed is, and delays the start by a few seconds', () => {
    const { committees, warnings, claimingMs } = simulate(specOf({ layout: 'seed-port-only' }));
    expect(committees).toEqual([]);
    expect(warnings).toEqual([
      'the run would not survive the loss of w0: the nodes that could elect a coordinator cannot reach each other. ' +
        'Open or forward the TCP port of n1 (n1:4001), n2 (n2:4001), n3 (n3:4001), n4 (n4:4001) to the other nodes',
    ]);
    expect(claimingMs).toBeLessThan(5000);
  });

  it('names the load nodes that reach only the seed', () => {
    const { committees, warnings } = simulate(behindNats(specOf(), [1], [2, 3, 4]));
    expect(committees[0]).toEqual(['w0', 'n2', 'n3']);
    expect(warnings[0]).toMatch(/^the load of n1 would not survive the loss of w0: .* port of n2 \(n2:4001\) to/);
  });

  it.each([
    [1, /loss of w0: reelect needs three voters/],
    [3, /loss of n3: it is the only load node/],
  ])('says that %i seeds and one load node are too few', (seeds, warning) => {
    expect(simulate(specOf({ seeds, loadNodes: 1 })).warnings[0]).toMatch(warning);
  });

  it('is withdrawn when one port is opened during the run', () => {
    const closedTo = [0, 1, 2, 3, 4];
    const spec = specOf({ layout: 'seed-port-only' });
    const nodes = spec.nodes.map((node) => (node.index === 3 ? { ...node, closedTo } : node));
    const event: Sabotage['event'] = (event, node) => {
      if (node.state!.chain.phase === 'running') closedTo.length = 0;
      return event;
    };
    const { committees, warnings } = simulate({ ...spec, nodes }, { event });
    expect(committees[0]).toContain('n3');
    expect(warnings).toEqual([expect.stringContaining('would not survive'), null]);
  });

  it('is not caused by handshakes that take ten seconds', () => {
    const event: Sabotage['event'] = (event, node, world) => {
      if (event.type !== 'peer-up' || event.peer === 'w0' || node.id === 'w0' || world.eventQueue.nowMs >= 12_000) return event;
      world.eventQueue.at(12_000, () => world.deliver(node, event));
      return null;
    };
    expect(simulate(specOf(), { event })).toMatchObject({ committees: { 0: { length: 5 } }, warnings: [] });
  });
});
