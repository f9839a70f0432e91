// Tests elections: when a node grants or denies a vote, and what it persists before responding. Times are on the node's
// own clock.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Entry, NodeId, VoteRequest } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, sentTo, VOTERS, writtenEntries } from '../../support/swarm/single-node.ts';

const { leaseMs, electionStepMs } = DEFAULT_TIMING;
/** The node under test is b. The founder a led term 1, and its two decisions made the five nodes the committee. */
function voterB(): { scribe: LogBuilder; one: SingleNode; committee: Entry } {
  const builder = createLogBuilder();
  for (const node of VOTERS) if (node !== 'b') builder.hello(node);
  const committee = builder.found('a', VOTERS);
  const subject = createSingleNode('b');
  subject.state.election.campaignAtMs = 4 * leaseMs;
  subject.receiveEntries(builder.entries);
  return { scribe: builder, one: subject, committee };
}

const voteRequest = (overrides: Partial<VoteRequest> = {}): VoteRequest => ({
  type: 'vote-request',
  term: 2,
  pre: false,
  chainTerm: 1,
  chainLength: 2,
  ...overrides,
});
const voteResponse = (subject: SingleNode, from: NodeId, overrides: Partial<VoteRequest> = {}) =>
  sentTo(subject.receive(from, voteRequest(overrides)), from, 'vote-response')[0];

function heartbeat(subject: SingleNode, from: NodeId, term: number): void {
  subject.dispatch({ type: 'gossip', from, gossip: { type: 'heartbeat', term, heartbeat: 1, swarmMs: 0 } });
}

function untilCampaign(subject: SingleNode): number {
  for (let ms = 0; ms < 20_000; ms += 10) {
    subject.tick(ms);
    if (subject.state.election.campaign !== null) return ms;
  }
  throw new Error('never campaigned');
}

describe('a voter', () => {
  it('votes at most once per term, persists the vote before responding, and sends the vote entry', () => {
    const { one: subject } = voterB();
    const effects = subject.receive('a', voteRequest());
    expect(writtenEntries(effects, 'vote').map(({ body }) => body)).toEqual([{ term: 2, candidate: 'a' }]);
    expect(sentTo(effects, 'a', 'vote-response')[0]).toMatchObject({ granted: true, term: 2 });
    expect(sentTo(effects, 'a', 'entries')[0]?.entries.map(({ kind }) => kind)).toContain('vote');
    subject.at(leaseMs + 1);
    expect(voteResponse(subject, 'c')).toMatchObject({ granted: false, termMax: 2 });
    expect(voteResponse(subject, 'a')).toMatchObject({ granted: false });
    expect(voteResponse(subject, 'c', { term: 3 })).toMatchObject({ granted: true });
  });

  it('persists and promises nothing for a pre-vote', () => {
    const { one: subject } = voterB();
    const effects = subject.receive('a', voteRequest({ pre: true }));
    expect(effects.persist).toEqual([]);
    expect(sentTo(effects, 'a', 'vote-response')[0]).toMatchObject({ granted: true, pre: true });
    expect(voteResponse(subject, 'c', { pre: true })).toMatchObject({ granted: true });
    expect(voteResponse(subject, 'd')).toMatchObject({ granted: true });
  });

  it('denies other votes for one lease after voting and for one lease after a heartbeat', () => {
    const { one: subject } = voterB();
    voteResponse(subject, 'a');
    subject.at(leaseMs - 1);
    expect(voteResponse(subject, 'c', { term: 3 })).toMatchObject({ granted: false });
    subject.at(leaseMs);
    expect(voteResponse(subject, 'c', { term: 3 })).toMatchObject({ granted: true });
    const second = voterB().one;
    second.at(1000);
    heartbeat(second, 'a', 1);
    second.at(1000 + leaseMs - 1);
    expect(voteResponse(second, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: false });
    second.at(1000 + leaseMs);
    expect(voteResponse(second, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: true });
  });

  it('ignores heartbeats that are not from the coordinator', () => {
    const { one: subject } = voterB();
    subject.at(1000);
    heartbeat(subject, 'c', 1);
    heartbeat(subject, 'a', 7);
    heartbeat(subject, 'c', 999_999);
    expect(subject.state.refused.get('heartbeat-of-no-coordinator')).toBe(3);
    expect(voteResponse(subject, 'c', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: true });
  });

  it.each([
    ['a shorter chain of the same term', { chainTerm: 1, chainLength: 0 }, false],
    ['no chain', { chainTerm: 0, chainLength: 0 }, false],
    ['a longer chain of an earlier term', { chainTerm: 0, chainLength: 9 }, false],
    ['the same chain', { chainTerm: 1, chainLength: 2 }, true],
    ['a longer chain', { chainTerm: 1, chainLength: 3 }, true],
    ['a shorter chain of a later term', { chainTerm: 2, chainLength: 2 }, true],
  ])('with two decisions of term 1 evaluates a candidate with %s', (_, chain, granted) => {
    const { one: subject } = voterB();
    expect(voteResponse(subject, 'c', { term: 3, ...chain })).toMatchObject({ granted });
  });

  it.each([
    [1, false],
    [2, true],
    [1001, true],
    [1002, false],
    [999_999, false],
  ])('in term 1 grants a vote for term %i: %s', (term, granted) => {
    const { one: subject } = voterB();
    expect(voteResponse(subject, 'c', { term, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted });
  });

  it('rejects a candidate that is not in the committee', () => {
    const { scribe: builder, one: subject } = voterB();
    subject.receiveEntries([builder.hello('stranger')]);
    expect(voteResponse(subject, 'stranger', { term: 2, chainTerm: 1, chainLength: 2 })).toMatchObject({ granted: false });
  });

  it('after a restart, abstains for one lease in case it made a promise, and remembers its vote', () => {
    const before = voterB().one;
    const effects = before.receive('a', voteRequest({ term: 4 }));
    const entries = [...before.state.log.authors.values()].flat();
    expect(writtenEntries(effects, 'vote')).toHaveLength(1);
    const subject = createSingleNode('b', { incarnation: 2 }, { entries, windowLast: 0 });
    expect(voteResponse(subject, 'c', { term: 5 })).toMatchObject({ granted: false });
    subject.at(leaseMs);
    expect(voteResponse(subject, 'c', { term: 4 })).toMatchObject({ granted: false });
    expect(voteResponse(subject, 'c', { term: 5 })).toMatchObject({ granted: true });
  });
});

describe('a voter in a changing committee', () => {
  const joint = ({ scribe: builder, committee }: ReturnType<typeof voterB>): Entry =>
    builder.committee('a', 1, committee, ['a', 'b', 'c', 'd', 'x'], VOTERS);

  it('accepts the change once, and keeps that promise after a restart that lost the decision', () => {
    const before = voterB();
    const decision = joint(before);
    expect(writtenEntries(before.one.receiveEntries([decision]), 'accept')).toMatchObject([{ body: { term: 1, length: 3 } }]);
    expect(writtenEntries(before.one.tick(100), 'accept')).toEqual([]);
    const entries = [...before.one.state.log.authors.values()].flat().filter((entry) => entry !== decision);
    const subject = createSingleNode('b', { incarnation: 2 }, { entries, windowLast: 0 });
    subject.tick(3 * leaseMs);
    expect(subject.state.election.campaign, 'it lacks what it accepted').toBeNull();
    expect(voteResponse(subject, 'c')).toMatchObject({ granted: false });
    expect(voteResponse(subject, 'c', { chainLength: 3 })).toMatchObject({ granted: true });
  });

  it('does not accept a change from a term before its last vote', () => {
    const voter = voterB();
    voteResponse(voter.one, 'c');
    expect(writtenEntries(voter.one.receiveEntries([joint(voter)]), 'accept')).toEqual([]);
  });
});

describe('a candidate', () => {
  const preVoteGranted = { type: 'vote-response', term: 2, pre: true, granted: true, termMax: 1 } as const;

  it.each(VOTERS.slice(1).map((self, rank) => [self, rank] as const))('campaigns in committee order: %s', (self, rank) => {
    const builder = createLogBuilder();
    builder.found(
      'a',
      VOTERS,
      VOTERS.filter((node) => node !== self),
    );
    const subject = createSingleNode(self);
    subject.state.election.campaignAtMs = 1;
    subject.receiveEntries(builder.entries);
    heartbeat(subject, 'a', 1);
    expect(untilCampaign(subject)).toBe(leaseMs + rank * electionStepMs);
  });

  it('that is still replicating the history lets all other voters campaign first', () => {
    const { one: subject } = voterB();
    subject.dispatch({ type: 'windows-held', held: new Map(), isCaughtUp: false, handedOverTo: null });
    expect(untilCampaign(subject)).toBe(untilCampaign(voterB().one) + VOTERS.length * electionStepMs);
  });

  it('runs a pre-vote, votes for itself only with majority support, and leads once the votes are in the log', () => {
    const { scribe: builder, one: subject, committee } = voterB();
    subject.receiveEntries([builder.hello('x')]);
    subject.dispatch({ type: 'peer-up', peer: 'x' });
    untilCampaign(subject);
    expect(subject.state.election.campaign).toMatchObject({ pre: true, term: 2 });
    subject.receive('a', preVoteGranted);
    subject.receive('a', preVoteGranted);
    expect(subject.state.election.campaign?.pre).toBe(true);
    const effects = subject.receive('c', preVoteGranted);
    expect(writtenEntries(effects, 'vote')).toMatchObject([{ body: { term: 2, candidate: 'b' } }]);
    const requests = effects.send.filter(({ message }) => message.type === 'vote-request');
    expect(requests).toEqual(['a', 'c', 'd', 'e'].map((to) => ({ to, message: voteRequest() })));
    for (const voter of ['a', 'c']) subject.receive(voter, { ...preVoteGranted, pre: false });
    expect(subject.state.leader, 'vote responses are not votes').toBeNull();
    subject.receiveEntries([builder.write('a', 'vote', { term: 2, candidate: 'b' })]);
    expect(subject.state.leader).toBeNull();
    const won = subject.receiveEntries([builder.write('c', 'vote', { term: 2, candidate: 'b' })]);
    expect(writtenEntries(won, 'lead')).toMatchObject([{ body: { term: 2, base: { author: 'a', seq: committee.seq } } }]);
    expect(won.report).toContainEqual({ event: 'became-coordinator', term: 2 });
  });

  it('that has requested votes ignores a late heartbeat from the old coordinator', () => {
    const { scribe: builder, one: subject } = voterB();
    untilCampaign(subject);
    for (const from of ['c', 'd']) subject.receive(from, preVoteGranted);
    heartbeat(subject, 'a', 1);
    const won = subject.receiveEntries(['c', 'd'].map((voter) => builder.write(voter, 'vote', { term: 2, candidate: 'b' })));
    expect(won.report).toContainEqual({ event: 'became-coordinator', term: 2 });
  });

  it('does not count vote responses of nodes outside the committee', () => {
    const { scribe: builder, one: subject } = voterB();
    subject.receiveEntries(['w', 'x', 'y'].map((node) => builder.hello(node)));
    untilCampaign(subject);
    for (const from of ['w', 'x', 'y', 'unheard-of']) subject.receive(from, preVoteGranted);
    expect(subject.state.election.campaign?.pre).toBe(true);
  });

  it('that is rejected for a stale term retries with a later one, and ignores implausible terms', () => {
    const { one: subject } = voterB();
    untilCampaign(subject);
    subject.receive('a', { ...preVoteGranted, granted: false, termMax: 41 });
    subject.receive('c', { ...preVoteGranted, granted: false, termMax: 500_000 });
    for (let count = 0; count < 5; count++) subject.receive('d', { ...preVoteGranted, term: 7, granted: false, termMax: 900 * count });
    subject.state.election.campaign = null;
    untilCampaign(subject);
    expect(subject.state.election.campaign).toMatchObject({ term: 42 });
  });

  it('retries with the next term after a split vote', () => {
    const { scribe: builder, one: subject } = voterB();
    const atMs = untilCampaign(subject);
    for (const from of ['a', 'c']) subject.receive(from, preVoteGranted);
    subject.receiveEntries([
      builder.write('d', 'vote', { term: 2, candidate: 'd' }),
      builder.write('e', 'vote', { term: 2, candidate: 'd' }),
    ]);
    for (let ms = atMs; ms < atMs + 10_000 && subject.state.election.campaign?.pre !== true; ms += 10) subject.tick(ms);
    expect(subject.state.election.campaign).toMatchObject({ pre: true, term: 3 });
    expect(subject.state.leader).toBeNull();
  });
});
