// Elects the coordinator with Raft's terms, pre-vote and majority voting (Ongaro 2014, sections 3.4, 4.2.3 and 9.6);
// only committee members take part. A vote is a log entry, so it is durable before it is sent and every node can verify
// it. Voters that received a heartbeat within the lease reject candidates (leader stickiness), which makes the
// coordinator's lease safe. Voters also reject a candidate whose chain of decisions is less up to date than theirs.

import { append, sendEntries } from './append.ts';
import { hasSwarmTime } from './clock.ts';
import { CORE_LIMITS } from './config.ts';
import type { Effects } from './events.ts';
import { comparePositions } from './facts.ts';
import { becomeLeader, isLeading, leaderLeaseMs } from './leader.ts';
import { hasVotes } from './leadership.ts';
import { entryAt } from './log.ts';
import type { ChainPosition, Entry, Message, NodeId, VoteRequest } from './messages.ts';
import { hasQuorum, isSoleVoter } from './quorum.ts';
import type { NodeState } from './state.ts';

/** Maximum factor by which the jitter grows after repeated split votes. */
const JITTER_FACTOR_MAX = 3;
/** Maximum term increase accepted from a peer. A larger one is a bug or an attack. */
const TERM_JUMP_MAX = 1000;

const highestKnownTerm = (state: NodeState): number =>
  Math.max(state.election.termMax, state.coordinator?.term ?? 0, state.election.votedTerm);

/** In-flight batches keep a voter briefly behind. A voter that is behind for this long is still replicating the run's history. */
const COPYING_HISTORY_MS = 5000;

/** Returns this node's position among the voters that could succeed the coordinator. */
function successionRank({ chain, config, coordinator, facts, nowMs, windows }: NodeState): number {
  // A voter without the history could not evaluate the run, so it goes last.
  let rank = nowMs - windows.behindSinceMs > COPYING_HISTORY_MS ? CORE_LIMITS.votersMax : 0;
  for (const voter of chain.voters) {
    if (voter === config.self) break;
    if (voter !== coordinator?.node && !chain.down.has(voter) && !facts.leaving.has(voter)) rank += 1;
  }
  return rank;
}

/** The first campaigns follow the committee's order, which avoids split votes. If they fail, randomized delays are used. */
function resetElectionTimer(state: NodeState, afterMs: number): void {
  const { election, config, nowMs, rng } = state;
  const jitterMs =
    election.attempts === 0 ? 0 : rng.float() * config.timing.electionJitterMs * Math.min(JITTER_FACTOR_MAX, election.attempts);
  election.campaignAtMs = nowMs + afterMs + jitterMs;
}

const campaignDueMs = (state: NodeState): number =>
  Math.max(state.election.promisedUntilMs, state.election.campaignAtMs) +
  (state.election.attempts === 0 ? successionRank(state) * state.config.timing.electionStepMs : 0);

/** Handles a heartbeat or a status acknowledgment. Returns false if its term is stale. */
export function acceptHeartbeat(state: NodeState, term: number, heartbeat: number): boolean {
  const { election, config, nowMs } = state;
  if (term < election.heartbeatTerm || term < (state.coordinator?.term ?? 0)) return false;
  // This node has promised its lease to a candidate of a later term, so an earlier term's coordinator must not count it
  // too.
  if (term < election.promisedTerm && nowMs < election.promisedUntilMs) return false;
  // The other voters have already voted. Abandoning the campaign for a late heartbeat would leave the swarm without a
  // coordinator for another lease.
  if (election.campaign?.pre === false && term < election.campaign.term) return false;
  if (term > election.heartbeatTerm) [election.heartbeatTerm, election.lastHeartbeat, election.ackedHeartbeat] = [term, 0, 0];
  if (heartbeat < election.lastHeartbeat) return true;
  election.lastHeartbeatMs = nowMs;
  // The coordinator's lease runs from when it sent the heartbeat, so a duplicate does not need to extend the promise.
  if (heartbeat === election.lastHeartbeat) return true;
  election.lastHeartbeat = heartbeat;
  election.promisedUntilMs = Math.max(election.promisedUntilMs, nowMs + config.timing.leaseMs);
  election.promisedTerm = term;
  election.campaign = null;
  election.attempts = 0;
  resetElectionTimer(state, config.timing.leaseMs);
  return true;
}

function requestVotes({ chain, config }: NodeState, effects: Effects, term: number, pre: boolean): void {
  const message: VoteRequest = { type: 'vote-request', term, pre, chainTerm: chain.term, chainLength: chain.length };
  for (const voter of chain.voters) if (voter !== config.self) effects.send.push({ to: voter, message });
}

function startCampaign(state: NodeState, effects: Effects, pre: boolean): void {
  const term = highestKnownTerm(state) + 1;
  if (term > CORE_LIMITS.termMax) return;
  const previousCampaign = state.election.campaign;
  // Pre-votes that were just granted for the same term remain valid.
  const isSamePreVote = pre && previousCampaign?.pre === true && previousCampaign.term === term;
  state.election.campaign = {
    term,
    pre,
    sentMs: state.nowMs,
    granted: isSamePreVote ? previousCampaign.granted : new Set([state.config.self]),
  };
  if (!pre) {
    vote(state, effects, term, state.config.self);
    // Each vote binds its voter for one lease, so starting another term before then would waste these votes.
    resetElectionTimer(state, state.config.timing.leaseMs);
  }
  requestVotes(state, effects, term, pre);
  // A sole voter does not need to wait for responses.
  if (pre && isSoleVoter(state.chain.committee, state.config.self)) startCampaign(state, effects, false);
}

/** Appends a vote. There is at most one per term even across restarts, because votedTerm is restored from the local log. */
function vote(state: NodeState, effects: Effects, term: number, candidate: NodeId): Entry {
  state.election.votedTerm = term;
  return append(state, effects, 'vote', { term, candidate });
}

/** A restart can lose other nodes' entries, but not this node's own record of the committee that it accepted. */
const coversAccepted = ({ facts, config }: NodeState, position: ChainPosition): boolean =>
  comparePositions(position, facts.accepted.get(config.self) ?? position) >= 0;

function wouldVote(state: NodeState, campaign: VoteRequest, candidate: NodeId): boolean {
  if (campaign.term <= highestKnownTerm(state) || campaign.term > highestKnownTerm(state) + TERM_JUMP_MAX) return false;
  if (state.nowMs < state.election.promisedUntilMs || isLeading(state)) return false;
  if (!state.chain.voters.has(state.config.self) || !state.chain.voters.has(candidate)) return false;
  const position = { term: campaign.chainTerm, length: campaign.chainLength };
  return comparePositions(position, state.chain) >= 0 && coversAccepted(state, position);
}

export function onVoteRequest(state: NodeState, effects: Effects, from: NodeId, campaign: VoteRequest): void {
  if (from === state.config.self) return;
  const termMax = highestKnownTerm(state);
  const granted = wouldVote(state, campaign, from);
  if (!campaign.pre && granted) {
    const entry = vote(state, effects, campaign.term, from);
    // The candidate may lack the entries that precede the vote, so send the last few with it.
    const tail = state.log.authors.get(entry.author)?.slice(-3) ?? [];
    sendEntries(effects, from, tail);
    state.election.promisedUntilMs = Math.max(state.election.promisedUntilMs, state.nowMs + state.config.timing.leaseMs);
    state.election.promisedTerm = campaign.term;
    state.election.campaign = null;
    resetElectionTimer(state, state.config.timing.leaseMs);
  }
  if (campaign.pre && granted && state.election.attempts === 0) {
    // That candidate is about to be elected, so the next voter in line defers its campaign once.
    state.election.attempts = 1;
    resetElectionTimer(state, state.config.timing.heartbeatMs);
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
  // Only voters' responses count. Otherwise any member could push the term to its limit and prevent all further elections.
  if (!state.chain.voters.has(from)) return;
  if (campaign === null || campaign.term !== voteResponse.term || campaign.pre !== voteResponse.pre) return;
  if (!voteResponse.granted) {
    // The limit is relative to the last election proven by the log, so that repeated responses cannot accumulate.
    if (voteResponse.termMax <= (state.coordinator?.term ?? 0) + TERM_JUMP_MAX)
      state.election.termMax = Math.max(state.election.termMax, voteResponse.termMax);
    return;
  }
  campaign.granted.add(from);
  if (!campaign.pre || !hasQuorum(state.chain.committee, (voter) => campaign.granted.has(voter))) return;
  if (campaign.term > highestKnownTerm(state)) return startCampaign(state, effects, false);
  // The pre-votes are for a term that now has another candidate. Campaigning for the next term immediately would
  // disrupt that election.
  state.election.campaign = null;
  resetElectionTimer(state, state.config.timing.leaseMs);
}

/** Counts the votes in the log, and becomes coordinator on a majority. */
function maybeWin(state: NodeState, effects: Effects): void {
  const { campaign } = state.election;
  const self = state.config.self;
  if (campaign === null || campaign.pre || !state.chainComplete || state.leave !== 'no') return;
  if (!hasVotes(state.facts, state.chain.committee, campaign.term, self)) return;
  state.election.campaign = null;
  if (state.chain.term >= campaign.term) return;
  // The lease expired before the last vote arrived, so campaign again.
  if (!isSoleVoter(state.chain.committee, state.config.self) && state.nowMs >= campaign.sentMs + leaderLeaseMs(state))
    return resetElectionTimer(state, 0);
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
 * Returns whether this node may campaign. It may not if it is leaving, cannot load the plan, or restarted without swarm
 * time (which would shift T0).
 */
function mayCampaign(state: NodeState): boolean {
  const { chain } = state;
  if (!chain.voters.has(state.config.self) || chain.phase === 'sealed' || state.leave !== 'no') return false;
  if (!state.chainComplete || !coversAccepted(state, chain)) return false;
  if (chain.phase === 'running' && state.planFailed !== null) return false;
  return chain.t0SwarmMs === null || hasSwarmTime(state.clock);
}

/** Periodic election work. Returns the time of the next wakeup. */
export function electionTick(state: NodeState, effects: Effects): number {
  maybeWin(state, effects);
  if (isLeading(state) || !mayCampaign(state)) return Number.POSITIVE_INFINITY;
  if (state.nowMs >= campaignDueMs(state)) {
    state.election.attempts += 1;
    resetElectionTimer(state, state.config.timing.electionJitterMs);
    startCampaign(state, effects, true);
    maybeWin(state, effects);
  }
  return campaignDueMs(state);
}
