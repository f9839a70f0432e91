// Tests elections: when a node grants or denies a vote, and what it persists before responding. Times are on the node's
// own clock.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Entry, NodeId, VoteRequest } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS, written } from '../../support/swarm/single-node.ts';

const { leaseMs, electionStepMs } = DEFAULT_TIMING;
/** The node under test is b. The founder a led term 1, and its two decisions made the five nodes the committee. */
function voterB(): { scribe: LogBuilder; one: SingleNode; committee: Entry } {
  const scribe = createLogBuilder();
  for (const node of VOTERS) if (node !== 'b') scribe.hello(node);
  const committee = scribe.found('a', VOTERS);
  const one = createSingleNode('b');
  one.state.election.campaignAtMs = 4 * leaseMs;
  one.receiveEntries(scribe.entries);
  return { scribe, one, committee };
}

const campaign = (over: Partial<VoteRequest> = {}): VoteRequest => ({
  type: 'vote-request',
  term: 2,
  pre: false,
  chainTerm: 1,
  chainLength: 2,
  ...over,
});
const voteResponse = (one: SingleNode, from: NodeId, over: Partial<VoteRequest> = {}) =>
  sentTo(one.receive(from, campaign(over)), from, 'vote-response')[0];

function heartbeat(one: SingleNode, from: NodeId, term: number): void {
  one.dispatch({ type: 'gossip', from, gossip: { type: 'heartbeat', term, heartbeat: 1, swarmMs: 0 } });
}

function untilCampaign(one: SingleNode): number {
  for (let ms = 0; ms < 20_000; ms += 10) {
    one.tick(ms);
    if (one.state.election.campaign !== null) return ms;
  }
  throw new Error('never campaigned');
}

describe('a voter', () => {
  it('votes at most once per term, persists the vote before responding, and sends the vote entry', () => {
    const { one } = voterB();
    const effects = one.receive('a', campaign());
    expect(written(effects, 'vote').map(({ body }) => body)).toEqual([{ term: 2, candidate: 'a' }]);
    expect(sentTo(effects, 'a', 'vote-response')[0]).toMatchObject({ granted: true, term: 2 });
    expect(sentTo(effects, 'a', 'entries')[0]?.entries.map(({ kind }) => kind)).toContain('vote');
    one.at(leaseMs + 1);
    expect(voteResponse(one, 'c')).toMatchObject({ granted: false, termMax: 2 });
    expect(voteResponse(one, 'a')).toMatchObject({ granted: false });
    expect(voteResponse(one, 'c', { term: 3 })).toMatchObject({ granted: true });
  });

  it('persists and promises nothing for a pre-vote', () => {
    const { one } = voterB();
    const effects = one.receive('a', campaign({ pre: true }));
    expect(effects.persist).toEqual([]);
    expect(sentTo(effects, 'a', 'vote-response')[0]).toMatchObject({ granted: true, pre: true });
    expect(voteResponse(one, 'c', { pre: true })).toMatchObject({ granted: true });
    expect(voteResponse(one, 'd')).toMatchObject({ granted: true });
  });

  it('denies other votes for one lease after voting and for one lease after a heartbeat', () => {
    const { one } = voterB();
    voteResponse(one, 'a');
    one.at(leaseMs - 1);
    expect(voteResponse(one, 'c', { term: 3 })).toMatchObject({ granted: false });
    one.at(leaseMs);
    expect(voteResponse(one, 'c', { term: 3 })).toMatchObject({ granted: true });
    const second = voterB().one;
    second.at(1000);
    heartbeat(second, 'a', 1);
    second.at(1000 + leaseMs - 1);
    expect(voteResponse(second, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: false });
    second.at(1000 + leaseMs);
    expect(voteResponse(second, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: true });
  });

  it('ignores heartbeats that are not from the coordinator', () => {
    const { one } = voterB();
    one.at(1000);
    heartbeat(one, 'c', 1);
    heartbeat(one, 'a', 7);
    heartbeat(one, 'c', 999_999);
    expect(one.state.refused.get('heartbeat-of-no-coordinator')).toBe(3);
    expect(voteResponse(one, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: true });
  });

  it.each([
    ['a shorter chain of the same term', { chainTerm: 1, chainLength: 0 }, false],
    ['no chain', { chainTerm: 0, chainLength: 0 }, false],
    ['a longer chain of an earlier term', { chainTerm: 0, chainLength: 9 }, false],
    ['the same chain', { chainTerm: 1, chainLength: 2 }, true],
    ['a longer chain', { chainTerm: 1, chainLength: 3 }, true],
    ['a shorter chain of a later term', { chainTerm: 2, chainLength: 2 }, true],
  ])('with two decisions of term 1 evaluates a candidate with %s', (_, chain, granted) => {
    const { one } = voterB();
    expect(voteResponse(one, 'c', { term: 3, ...chain })).toMatchObject({ granted });
  });

  it.each([
    [1, false],
    [2, true],
    [1001, true],
    [1002, false],
    [999_999, false],
  ])('in term 1 grants a vote for term %i: %s', (term, granted) => {
    const { one } = voterB();
    expect(voteResponse(one, 'c', { term, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted });
  });

  it('rejects a candidate that is not in the committee', () => {
    const { scribe, one } = voterB();
    one.receiveEntries([scribe.hello('stranger')]);
    expect(voteResponse(one, 'stranger', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: false });
  });

  it('after a restart, abstains for one lease in case it made a promise, and remembers its vote', () => {
    const before = voterB().one;
    const effects = before.receive('a', campaign({ term: 4 }));
    const entries = [...before.state.log.authors.values()].flat();
    expect(written(effects, 'vote')).toHaveLength(1);
    const one = createSingleNode('b', { incarnation: 2 }, { entries, windowLast: 0 });
    expect(voteResponse(one, 'c', { term: 5 })).toMatchObject({ granted: false });
    one.at(leaseMs);
    expect(voteResponse(one, 'c', { term: 4 })).toMatchObject({ granted: false });
    expect(voteResponse(one, 'c', { term: 5 })).toMatchObject({ granted: true });
  });
});

describe('a voter in a changing committee', () => {
  const joint = ({ scribe, committee }: ReturnType<typeof voterB>): Entry =>
    scribe.committee('a', 1, committee, ['a', 'b', 'c', 'd', 'x'], VOTERS);

  it('accepts the change once, and keeps that promise after a restart that lost the decision', () => {
    const before = voterB();
    const decision = joint(before);
    expect(written(before.one.receiveEntries([decision]), 'accept')).toMatchObject([{ body: { term: 1, length: 3 } }]);
    expect(written(before.one.tick(100), 'accept')).toEqual([]);
    const entries = [...before.one.state.log.authors.values()].flat().filter((entry) => entry !== decision);
    const one = createSingleNode('b', { incarnation: 2 }, { entries, windowLast: 0 });
    one.tick(3 * leaseMs);
    expect(one.state.election.campaign, 'it lacks what it accepted').toBeNull();
    expect(voteResponse(one, 'c')).toMatchObject({ granted: false });
    expect(voteResponse(one, 'c', { chainLength: 3 })).toMatchObject({ granted: true });
  });

  it('does not accept a change from a term before its last vote', () => {
    const voter = voterB();
    voteResponse(voter.one, 'c');
    expect(written(voter.one.receiveEntries([joint(voter)]), 'accept')).toEqual([]);
  });
});

describe('a candidate', () => {
  const yes = { type: 'vote-response', term: 2, pre: true, granted: true, termMax: 1 } as const;

  it.each(VOTERS.slice(1).map((self, rank) => [self, rank] as const))('campaigns in committee order: %s', (self, rank) => {
    const scribe = createLogBuilder();
    scribe.found(
      'a',
      VOTERS,
      VOTERS.filter((node) => node !== self),
    );
    const one = createSingleNode(self);
    one.state.election.campaignAtMs = 1;
    one.receiveEntries(scribe.entries);
    heartbeat(one, 'a', 1);
    expect(untilCampaign(one)).toBe(leaseMs + rank * electionStepMs);
  });

  it('that is still replicating the history lets all other voters campaign first', () => {
    const { one } = voterB();
    one.dispatch({ type: 'windows-held', held: new Map(), isCaughtUp: false, handedOverTo: null });
    expect(untilCampaign(one)).toBe(untilCampaign(voterB().one) + VOTERS.length * electionStepMs);
  });

  it('runs a pre-vote, votes for itself only with majority support, and leads once the votes are in the log', () => {
    const { scribe, one, committee } = voterB();
    one.receiveEntries([scribe.hello('x')]);
    one.dispatch({ type: 'peer-up', peer: 'x' });
    untilCampaign(one);
    expect(one.state.election.campaign).toMatchObject({ pre: true, term: 2 });
    one.receive('a', yes);
    one.receive('a', yes);
    expect(one.state.election.campaign?.pre).toBe(true);
    const effects = one.receive('c', yes);
    expect(written(effects, 'vote')).toMatchObject([{ body: { term: 2, candidate: 'b' } }]);
    const requests = effects.send.filter(({ message }) => message.type === 'vote-request');
    expect(requests).toEqual(['a', 'c', 'd', 'e'].map((to) => ({ to, message: campaign() })));
    for (const voter of ['a', 'c']) one.receive(voter, { ...yes, pre: false });
    expect(one.state.leader, 'vote responses are not votes').toBeNull();
    one.receiveEntries([scribe.write('a', 'vote', { term: 2, candidate: 'b' })]);
    expect(one.state.leader).toBeNull();
    const won = one.receiveEntries([scribe.write('c', 'vote', { term: 2, candidate: 'b' })]);
    expect(written(won, 'lead')).toMatchObject([{ body: { term: 2, base: { author: 'a', seq: committee.seq } } }]);
    expect(won.report).toContainEqual({ event: 'became-coordinator', term: 2 });
  });

  it('that has requested votes ignores a late heartbeat from the old coordinator', () => {
    const { scribe, one } = voterB();
    untilCampaign(one);
    for (const from of ['c', 'd']) one.receive(from, yes);
    heartbeat(one, 'a', 1);
    const won = one.receiveEntries(['c', 'd'].map((voter) => scribe.write(voter, 'vote', { term: 2, candidate: 'b' })));
    expect(won.report).toContainEqual({ event: 'became-coordinator', term: 2 });
  });

  it('does not count vote responses of nodes outside the committee', () => {
    const { scribe, one } = voterB();
    one.receiveEntries(['w', 'x', 'y'].map((node) => scribe.hello(node)));
    untilCampaign(one);
    for (const from of ['w', 'x', 'y', 'unheard-of']) one.receive(from, yes);
    expect(one.state.election.campaign?.pre).toBe(true);
  });

  it('that is rejected for a stale term retries with a later one, and ignores implausible terms', () => {
    const { one } = voterB();
    untilCampaign(one);
    one.receive('a', { ...yes, granted: false, termMax: 41 });
    one.receive('c', { ...yes, granted: false, termMax: 500_000 });
    for (let count = 0; count < 5; count++) one.receive('d', { ...yes, term: 7, granted: false, termMax: 900 * count });
    one.state.election.campaign = null;
    untilCampaign(one);
    expect(one.state.election.campaign).toMatchObject({ term: 42 });
  });

  it('retries with the next term after a split vote', () => {
    const { scribe, one } = voterB();
    const atMs = untilCampaign(one);
    for (const from of ['a', 'c']) one.receive(from, yes);
    one.receiveEntries([scribe.write('d', 'vote', { term: 2, candidate: 'd' }), scribe.write('e', 'vote', { term: 2, candidate: 'd' })]);
    for (let ms = atMs; ms < atMs + 10_000 && one.state.election.campaign?.pre !== true; ms += 10) one.tick(ms);
    expect(one.state.election.campaign).toMatchObject({ pre: true, term: 3 });
    expect(one.state.leader).toBeNull();
  });
});
