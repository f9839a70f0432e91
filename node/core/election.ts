// Who coordinates: terms, pre-vote and majority votes as in Raft (Ongaro 2014, sections 3.4, 4.2.3, 9.6), for
// leadership only. A vote is an entry: durable before it is sent, and proof for everybody. Voters that heard a heartbeat
// within the lease refuse (leader stickiness), which is what lets a coordinator rely on its lease; voters also refuse
// whoever knows a shorter chain of decisions. Only the members of the committee take part.

import { append, sendEntries } from './append.ts';
import { knowsSwarmTime } from './clock.ts';
import { BOUNDS } from './config.ts';
import type { Effects } from './events.ts';
import { comparePositions } from './facts.ts';
import { actsForMs, becomeLeader, isLeading } from './leader.ts';
import { hasVotes } from './leadership.ts';
import { entryAt, heldSeq } from './log.ts';
import type { ChainPosition, Entry, Message, NodeId, VoteRequest } from './messages.ts';
import { hasQuorum, votesAlone } from './quorum.ts';
import type { ElectionState, NodeState } from './state.ts';

/** Candidates that keep colliding wait up to this many times longer. */
const JITTER_FACTOR_MAX = 3;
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
    echoedHeartbeat: 0,
    dialed: { committee: null, againAtMs: nowMs },
  };
}

const termKnown = (state: NodeState): number => Math.max(state.election.termMax, state.coordinator?.term ?? 0, state.election.votedTerm);

/** Batches in flight keep a voter behind for a moment. After this long, it is still copying the run's history. */
const COPYING_HISTORY_MS = 5000;

/** This node's place among the voters that could succeed the coordinator. */
function successionRank({ chain, config, coordinator, facts, nowMs, windows }: NodeState): number {
  // A voter without the history could not judge the run, so all others go first.
  let rank = nowMs - windows.behindSinceMs > COPYING_HISTORY_MS ? BOUNDS.votersMax : 0;
  for (const voter of chain.voters) {
    if (voter === config.self) break;
    if (voter !== coordinator?.node && !chain.down.has(voter) && !facts.leaving.has(voter)) rank += 1;
  }
  return rank;
}

/** The first campaigns follow the committee's order, which avoids split votes. If those fail, random delays take over. */
function resetElectionTimer(state: NodeState, afterMs: number): void {
  const { election, config, nowMs, rng } = state;
  const jitterMs =
    election.attempts === 0 ? 0 : rng.float() * config.timing.electionJitterMs * Math.min(JITTER_FACTOR_MAX, election.attempts);
  election.campaignAtMs = nowMs + afterMs + jitterMs;
}

const campaignDueMs = (state: NodeState): number =>
  Math.max(state.election.promisedUntilMs, state.election.campaignAtMs) +
  (state.election.attempts === 0 ? successionRank(state) * state.config.timing.electionStepMs : 0);

/**
 * A heartbeat (or an acknowledged status report) of this term was heard. Returns false when it is of an older term than one already
 * heard.
 */
export function heardHeartbeat(state: NodeState, term: number, heartbeat: number): boolean {
  const { election, config, nowMs } = state;
  if (term < election.heardTerm || term < (state.coordinator?.term ?? 0)) return false;
  // This node's word is given to a later candidate: the coordinator of an earlier term must not count on it too.
  if (term < election.promisedTerm && nowMs < election.promisedUntilMs) return false;
  // The others have voted by now. Giving up for a late heartbeat would leave the swarm without a coordinator for another lease.
  if (election.campaign?.pre === false && term < election.campaign.term) return false;
  if (term > election.heardTerm) [election.heardTerm, election.heardHeartbeat, election.echoedHeartbeat] = [term, 0, 0];
  if (heartbeat < election.heardHeartbeat) return true;
  election.heardMs = nowMs;
  // The coordinator's lease counts from when it sent the heartbeat, so hearing it again need not delay a successor.
  if (heartbeat === election.heardHeartbeat) return true;
  election.heardHeartbeat = heartbeat;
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
  const term = termKnown(state) + 1;
  if (term > BOUNDS.termMax) return;
  const before = state.election.campaign;
  // A voter that granted the same pre-vote a moment ago need not answer again.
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
  if (pre && votesAlone(state.chain.committee, state.config.self)) startCampaign(state, effects, false);
}

/** Writes the vote; at most one a term, because votedTerm is restored from the own log. */
function vote(state: NodeState, effects: Effects, term: number, candidate: NodeId): Entry {
  state.election.votedTerm = term;
  return append(state, effects, 'vote', { term, candidate });
}

/** A restart can lose other nodes' entries, but not this node's own record of the committee that it accepted. */
const coversAccepted = ({ facts, config }: NodeState, position: ChainPosition): boolean =>
  comparePositions(position, facts.accepted.get(config.self) ?? position) >= 0;

function wouldVote(state: NodeState, campaign: VoteRequest, candidate: NodeId): boolean {
  if (campaign.term <= termKnown(state) || campaign.term > termKnown(state) + TERM_JUMP_MAX) return false;
  if (state.nowMs < state.election.promisedUntilMs || isLeading(state)) return false;
  if (!state.chain.voters.has(state.config.self) || !state.chain.voters.has(candidate)) return false;
  const position = { term: campaign.chainTerm, length: campaign.chainLength };
  return comparePositions(position, state.chain) >= 0 && coversAccepted(state, position);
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
    // That candidate is about to be elected, so the next voter in line holds back, once.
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
  // Only voters' answers count, else a stranger could push terms to their bound and nobody could campaign any more.
  if (!state.chain.voters.has(from)) return;
  if (campaign === null || campaign.term !== voteResponse.term || campaign.pre !== voteResponse.pre) return;
  if (!voteResponse.granted) {
    // The bound counts from the last election that the log proves, so that repeated answers cannot add up.
    if (voteResponse.termMax <= (state.coordinator?.term ?? 0) + TERM_JUMP_MAX)
      state.election.termMax = Math.max(state.election.termMax, voteResponse.termMax);
    return;
  }
  campaign.granted.add(from);
  if (!campaign.pre || !hasQuorum(state.chain.committee, (voter) => campaign.granted.has(voter))) return;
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
  if (campaign === null || campaign.pre || !state.chainComplete || state.leave !== 'no') return;
  if (!hasVotes(state.facts, state.chain.committee, campaign.term, self)) return;
  state.election.campaign = null;
  if (state.chain.term >= campaign.term) return;
  // Promises that are over when the last of them comes let nobody act: it asks again.
  if (!votesAlone(state.chain.committee, state.config.self) && state.nowMs >= campaign.sentMs + actsForMs(state))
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
 * Not a node that is about to go, nor one that came back without knowing the time (T0 would mean another moment under
 * it) or has no plan to carry out.
 */
function mayStand(state: NodeState): boolean {
  const { chain } = state;
  if (!chain.voters.has(state.config.self) || chain.phase === 'sealed' || state.leave !== 'no') return false;
  if (!state.chainComplete || !coversAccepted(state, chain)) return false;
  if (chain.phase === 'running' && state.planFailed !== null) return false;
  return chain.t0SwarmMs === null || knowsSwarmTime(state.clock);
}

/** Periodic part. Returns when it wants to be called next. */
export function electionTick(state: NodeState, effects: Effects): number {
  maybeWin(state, effects);
  if (isLeading(state) || !mayStand(state)) return Number.POSITIVE_INFINITY;
  if (state.nowMs >= campaignDueMs(state)) {
    state.election.attempts += 1;
    resetElectionTimer(state, state.config.timing.electionJitterMs);
    startCampaign(state, effects, true);
    maybeWin(state, effects);
  }
  return campaignDueMs(state);
}
