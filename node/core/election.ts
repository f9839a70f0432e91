// Who coordinates: terms, pre-vote and majority votes as in Raft (Ongaro 2014, sections 3.4, 4.2.3, 9.6), for
// leadership only. A vote is an entry: durable before it is sent, and proof for everybody. Voters that heard a heartbeat
// within the lease refuse (leader stickiness), which is what lets a coordinator rely on its lease; voters also refuse
// whoever knows a shorter chain of decisions.

import { append, sendEntries } from './append.ts';
import { isElector, votesFor } from './chain.ts';
import { knowsSwarmTime } from './clock.ts';
import { BOUNDS } from './config.ts';
import type { Effects } from './events.ts';
import { actsForMs, becomeLeader, isLeading } from './leader.ts';
import { entryAt, heldSeq } from './log.ts';
import type { Entry, Message, NodeId, VoteRequest } from './messages.ts';
import type { ElectionState, NodeState } from './state.ts';

/**
 * Candidates that collided wait up to this many times longer: with 25 of them and slow links 800 ms are too short for
 * anybody to get through.
 */
const JITTER_FACTOR_MAX = 5;
/** How far a peer's word may push the term; beyond it is nonsense or malice. */
const TERM_JUMP_MAX = 1000;

export function createElection(nowMs: number, restored: boolean, leaseMs: number): ElectionState {
  return {
    // A restarted node may have promised its vote away just before it died.
    promisedUntilMs: restored ? nowMs + leaseMs : nowMs,
    promisedTerm: 0,
    heardTerm: 0,
    heardHeartbeat: 0,
    heardMs: Number.NEGATIVE_INFINITY,
    campaignAtMs: nowMs,
    attempts: 0,
    campaign: null,
    termMax: 0,
    votedTerm: 0,
  };
}

const termKnown = (state: NodeState): number => Math.max(state.election.termMax, state.coordinator?.term ?? 0, state.election.votedTerm);

/**
 * Whether this node is the only seed of a swarm that has not voted yet. The other nodes hold back for it, so it needs no
 * random delay and stands as soon as it knows a majority.
 */
export const isUnopposed = (state: NodeState): boolean =>
  state.config.electionRank === 0 && state.config.expectWitnesses === 1 && termKnown(state) === 0 && state.election.attempts === 0;

/**
 * Random delay before the next campaign; witnesses go first. While a lease may be running nobody would answer anyway.
 */
export function resetElectionTimer(state: NodeState, afterMs: number): void {
  const { electionJitterMs, leaseMs } = state.config.timing;
  // While the swarm gathers there is no hurry and everything is slow (hundreds of handshakes): witnesses get the time
  // to be elected.
  const rank = state.config.electionRank * (state.chain.phase === 'forming' ? leaseMs * 2 : electionJitterMs * 0.5);
  const factor = Math.min(JITTER_FACTOR_MAX, 1 + state.election.attempts);
  state.election.campaignAtMs = state.nowMs + afterMs + rank + state.rng.float() * electionJitterMs * factor;
}

/**
 * A heartbeat (or an acknowledged status report) of this term was heard. Returns false when it is of an older term than one already
 * heard.
 */
export function heardHeartbeat(state: NodeState, term: number, heartbeat: number): boolean {
  const { election, config, nowMs } = state;
  if (term < election.heardTerm || term < (state.coordinator?.term ?? 0)) return false;
  // This node's word is given to a later candidate: the coordinator of an earlier term must not count on it too.
  if (term < election.promisedTerm && nowMs < election.promisedUntilMs) return false;
  if (term > election.heardTerm) [election.heardTerm, election.heardHeartbeat] = [term, 0];
  if (heartbeat < election.heardHeartbeat) return true;
  election.heardHeartbeat = heartbeat;
  election.heardMs = nowMs;
  election.promisedUntilMs = Math.max(election.promisedUntilMs, nowMs + config.timing.leaseMs);
  election.promisedTerm = term;
  election.campaign = null;
  election.attempts = 0;
  resetElectionTimer(state, config.timing.leaseMs);
  return true;
}

function requestVotes(state: NodeState, effects: Effects, term: number, pre: boolean): void {
  const message: VoteRequest = { type: 'vote-request', term, pre, chainTerm: state.chain.tipTerm, chainLength: state.chain.length };
  effects.publish.push(message);
  // Gossip is lossy while the mesh is young; those already connected are also asked directly.
  let asked = 0;
  for (const peer of state.sync.connected) {
    if (asked >= BOUNDS.neighboursMax * 2) break;
    effects.send.push({ to: peer, message });
    asked += 1;
  }
}

function startCampaign(state: NodeState, effects: Effects, pre: boolean): void {
  const term = termKnown(state) + 1;
  if (term > BOUNDS.termMax) return;
  const before = state.election.campaign;
  // Asked again before all have answered (a busy machine, hundreds of voters): who said yes to the same question need
  // not say it twice.
  const isSame = pre && before?.pre === true && before.term === term;
  state.election.campaign = { term, pre, sentMs: state.nowMs, granted: isSame ? before.granted : new Set([state.config.self]) };
  if (!pre) {
    vote(state, effects, term, state.config.self);
    // Whoever votes now promises itself away for a lease: asking for another term before that would throw these votes
    // away for nothing.
    resetElectionTimer(state, state.config.timing.leaseMs);
  }
  requestVotes(state, effects, term, pre);
  // Who votes alone need not wait for an answer.
  if (pre && state.electorate.quorum <= 1) startCampaign(state, effects, false);
}

/** Writes the vote; at most one a term, because votedTerm is restored from the own log. */
function vote(state: NodeState, effects: Effects, term: number, candidate: NodeId): Entry {
  state.election.votedTerm = term;
  return append(state, effects, 'vote', { term, candidate });
}

function wouldVote(state: NodeState, campaign: VoteRequest, candidate: NodeId): boolean {
  if (campaign.term <= termKnown(state) || campaign.term > termKnown(state) + TERM_JUMP_MAX) return false;
  if (state.nowMs < state.election.promisedUntilMs || isLeading(state)) return false;
  if (!isElector(state.facts, state.electorate, state.config.self)) return false;
  if (state.electorate.voters !== null && !state.electorate.voters.has(candidate)) return false;
  const { tipTerm, length } = state.chain;
  return campaign.chainTerm > tipTerm || (campaign.chainTerm === tipTerm && campaign.chainLength >= length);
}

export function onVoteRequest(state: NodeState, effects: Effects, from: NodeId, campaign: VoteRequest): void {
  if (from === state.config.self) return;
  const termMax = termKnown(state);
  const granted = wouldVote(state, campaign, from);
  if (!campaign.pre && granted) {
    const entry = vote(state, effects, campaign.term, from);
    // The candidate's predecessor of this entry may be missing there: send the whole short tail that a young log is.
    const tail: Entry[] = [];
    for (let seq = Math.max(1, entry.seq - 2); seq <= heldSeq(state.log, entry.author); seq++) {
      const own = entryAt(state.log, entry.author, seq);
      if (own !== undefined) tail.push(own);
    }
    sendEntries(effects, from, tail);
    state.election.promisedUntilMs = Math.max(state.election.promisedUntilMs, state.nowMs + state.config.timing.leaseMs);
    state.election.promisedTerm = campaign.term;
    state.election.campaign = null;
    resetElectionTimer(state, state.config.timing.leaseMs);
  }
  if (campaign.pre && granted && state.election.attempts === 0) {
    // Somebody is about to be elected. It gets a lease's time, once until a coordinator is heard again: with hundreds
    // of voters that all campaign as soon as they may, nobody would get through.
    state.election.attempts = 1;
    resetElectionTimer(state, state.config.timing.leaseMs);
  }
  effects.send.push({ to: from, message: { type: 'vote-response', term: campaign.term, pre: campaign.pre, granted, termMax } });
}

export function onVoteResponse(
  state: NodeState,
  effects: Effects,
  from: NodeId,
  voteResponse: Extract<Message, { type: 'vote-response' }>,
): void {
  const { campaign } = state.election;
  // Only electors' words count, else a stranger could push terms to their bound and nobody could campaign any more.
  if (!isElector(state.facts, state.electorate, from)) return;
  if (!voteResponse.granted && voteResponse.termMax <= termKnown(state) + TERM_JUMP_MAX)
    state.election.termMax = Math.max(state.election.termMax, voteResponse.termMax);
  if (campaign === null || campaign.term !== voteResponse.term || campaign.pre !== voteResponse.pre || !voteResponse.granted) return;
  campaign.granted.add(from);
  if (!campaign.pre || campaign.granted.size < state.electorate.quorum) return;
  if (campaign.term > termKnown(state)) return startCampaign(state, effects, false);
  // They said yes to a term for which somebody stands by now. To ask for the next one at once would take votes from a
  // coordinator that is just being elected.
  state.election.campaign = null;
  resetElectionTimer(state, state.config.timing.leaseMs);
}

/** Counts votes in the log; on a majority takes the lead. */
function maybeWin(state: NodeState, effects: Effects): void {
  const { campaign } = state.election;
  const self = state.config.self;
  if (campaign === null || campaign.pre || !state.chainComplete) return;
  if (votesFor(state.facts, state.electorate, campaign.term, self) < state.electorate.quorum) return;
  state.election.campaign = null;
  // Promises that are over when the last of them comes let nobody act: it asks again.
  if (state.electorate.quorum > 1 && state.nowMs >= campaign.sentMs + actsForMs(state)) return resetElectionTimer(state, 0);
  const proof: Entry[] = [];
  for (const [voter, { candidate, seq }] of state.facts.votes.get(campaign.term) ?? []) {
    const entry = candidate === self ? entryAt(state.log, voter, seq) : undefined;
    if (entry !== undefined) proof.push(entry);
  }
  effects.publish.push({ type: 'entries', entries: proof });
  append(state, effects, 'lead', { term: campaign.term, base: state.chain.tip });
  becomeLeader(state, effects, campaign.term, campaign.sentMs);
}

/**
 * Not a node that is about to go, nor one that came back without knowing the time (T0 would mean another moment under
 * it) or has no plan to carry out.
 */
function mayStand(state: NodeState): boolean {
  const { chain } = state;
  if (!isElector(state.facts, state.electorate, state.config.self) || chain.phase === 'sealed' || state.leave !== 'no') return false;
  if (chain.phase === 'running' && state.planFailed !== null) return false;
  return chain.t0SwarmMs === null || knowsSwarmTime(state.clock);
}

/** Only voters whose hello is here can be counted: with fewer than a majority of them campaigning would be noise. */
function knowsMajority(state: NodeState): boolean {
  const { electorate, facts } = state;
  if (electorate.voters !== null) return true;
  let count = 0;
  for (const hello of facts.hellos.values()) if (hello.body.voter) count += 1;
  return count >= electorate.quorum;
}

/** Periodic part. Returns when it wants to be called next. */
export function electionTick(state: NodeState, effects: Effects): number {
  const { election, nowMs, config } = state;
  maybeWin(state, effects);
  if (isLeading(state) || state.leave !== 'no' || !mayStand(state)) return Number.POSITIVE_INFINITY;
  if (nowMs < election.promisedUntilMs) return Math.max(election.promisedUntilMs, election.campaignAtMs);
  if (nowMs >= election.campaignAtMs && !knowsMajority(state)) {
    // The hello that completes the majority is an event, and this is checked again then.
    if (isUnopposed(state)) return Number.POSITIVE_INFINITY;
    resetElectionTimer(state, 0);
  } else if (nowMs >= election.campaignAtMs) {
    election.attempts += 1;
    resetElectionTimer(state, config.timing.electionJitterMs);
    startCampaign(state, effects, true);
  }
  return election.campaignAtMs;
}
