// Tests which voter a node sends its windows to, and which windows the coordinator lists as missing.

import { describe, expect, it } from 'vitest';
import { deliveryViewOf } from '../../../../node/core/delivery/view.ts';
import type { NodeId } from '../../../../node/core/messages.ts';
import type { NodeState } from '../../../../node/core/state.ts';
import { missingWindowsOf } from '../../../../node/core/window-tracking.ts';
import { createSingleNode } from '../../../support/swarm/single-node.ts';

const VOTERS = ['v0', 'v1', 'v2', 'v3', 'v4'];
const NODES = Array.from({ length: 600 }, (_, index) => `n${index}`);

/** Builds the per-node state of a swarm in which v0 is the coordinator and voter i is in region i. */
function swarm(regionOf: (index: number) => number, down: readonly NodeId[] = []): (self: NodeId) => NodeState {
  const member = (node: NodeId, role: string, region: number) =>
    [node, { node, role, capabilities: { labels: { region: `r${region}` } } }] as const;
  const roster = new Map([
    ...VOTERS.map((node, index) => member(node, 'witness', index)),
    ...NODES.map((node, index) => member(node, 'load', regionOf(index))),
    member('observer', 'witness', 9),
  ]);
  const chain = { roster, voters: new Set(VOTERS), votersEver: new Set(['observer', ...VOTERS]), down: new Set(down) };
  const facts = { hellos: new Map([...roster].map(([node, body]) => [node, { body }])), leaving: new Set(), byes: new Set() };
  return (self) =>
    ({ chain, facts, coordinator: { node: 'v0' }, config: { self, capabilities: roster.get(self)?.capabilities } }) as unknown as NodeState;
}

const sharesOf = (stateOf: (self: NodeId) => NodeState): Map<NodeId | undefined, NodeId[]> =>
  Map.groupBy(NODES, (node) => deliveryViewOf(stateOf(node), true).aggregators[0]);

describe('in a large swarm', () => {
  it('a node sends to the voter of its region', () => {
    const shares = sharesOf(swarm((index) => 1 + (index % 4)));
    expect(shares.get('v2')).toEqual(NODES.filter((_, index) => index % 4 === 1));
  });

  it.each([
    ['one region', () => 1],
    ['six regions', (index: number) => index % 6],
  ])('the other voters share the nodes about evenly and the coordinator gets none, with nodes in %s', (_name, regionOf) => {
    const shares = sharesOf(swarm(regionOf));
    expect([...shares.keys()].sort()).toEqual(VOTERS.slice(1));
    expect(Math.max(...[...shares.values()].map(({ length }) => length))).toBeLessThan((1.5 * NODES.length) / 4);
  });

  it('a voter that is down gets no windows, and the observer replicates no batches', () => {
    const view = deliveryViewOf(swarm(() => 1, ['v1'])('n0'), true);
    expect(view.aggregators.toSorted()).toEqual(['v2', 'v3', 'v4']);
    expect(view.replicas).toEqual(VOTERS);
    expect(view.sources).toContain('observer');
  });
});

it('in a small swarm every node sends to the coordinator, and witnesses keep a copy', () => {
  expect(deliveryViewOf(swarm(() => 1)('n0'), false)).toMatchObject({ aggregators: ['v0'], replicas: [...VOTERS, 'observer'] });
});

it("a node's missing windows are its gaps, plus an open-ended range until it has finished", () => {
  const subject = createSingleNode('a');
  const intervals = [
    { first: 1, last: 3 },
    { first: 6, last: 7 },
  ];
  subject.dispatch({ type: 'windows-held', held: new Map([['b', { intervals }]]), isCaughtUp: true, handedOverTo: null });
  const missing = (last: number | null): string[] =>
    missingWindowsOf(subject.state, 'b', last).map(({ from, to }) => `${from}-${to ?? ''}`);
  expect([missing(3), missing(9), missing(null)]).toEqual([[], ['4-5', '8-9'], ['4-5', '8-']]);
});
