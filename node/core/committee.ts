// Manages the membership of the committee of voters. The coordinator chooses up to five voters and replaces lost ones
// by joint consensus (Ongaro 2014, section 4.3): it first decides a joint committee of old and new voters and, once
// both majorities have durably accepted that, the new voters alone. Every node stays connected to every voter.

import { append } from './append.ts';
import type { Effects } from './events.ts';
import { refKey } from './facts.ts';
import { hasLeft, leaderLeaseMs, resign, sendHeartbeat } from './leader.ts';
import { isAccepted } from './leadership.ts';
import type { Committee, NodeId } from './messages.ts';
import { hasQuorum, isJoint } from './quorum.ts';
import { addressesOf } from './reachability/addresses.ts';
import { reassess } from './reachability/redundancy.ts';
import { isPresent, probeTick, surveyOf } from './reachability/survey.ts';
import { chooseVoters } from './reachability/voter-choice.ts';
import { reportRedundancy } from './reachability/warning.ts';
import type { LeaderState, NodeState } from './state.ts';

/**
 * A voter that has voted in a later term cannot accept a joint committee. If the change takes this many leases, the
 * coordinator resigns, and its successor completes the change in a term that every voter accepts.
 */
const CHANGE_LEASES_MAX = 4;
/** Unless the start waits for it, a committee that needs no change is reviewed at this interval, and when the log changes. */
const IDLE_REVIEW_MS = 250;

function decide(state: NodeState, effects: Effects, leader: LeaderState, { voters, outgoing }: Committee): void {
  append(state, effects, 'committee', { term: leader.term, previous: state.chain.tip, voters, outgoing });
  leader.committeeStepMs = state.nowMs;
}

function completeChange(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { committee, committeeDecision } = state.chain;
  // As in Raft, only a decision of the current term is committed by counting acceptances.
  if (committeeDecision?.term !== leader.term) return decide(state, effects, leader, committee);
  if (isAccepted(state.facts, committee, committeeDecision.decision)) {
    // Later elections are valid only with this proof, so it is published with the decision.
    effects.publish.push({
      type: 'entries',
      entries: [...(state.facts.acceptances.get(refKey(committeeDecision.decision))?.values() ?? [])],
    });
    decide(state, effects, leader, { voters: committee.voters, outgoing: [] });
    if (!state.chain.voters.has(state.config.self)) resign(state, effects, leader, 'the committee has taken over');
  } else if (state.nowMs - leader.committeeStepMs > state.config.timing.leaseMs * CHANGE_LEASES_MAX) {
    resign(state, effects, leader, 'the voters did not accept the new committee');
  }
}

/**
 * Returns the voters that stay if they are no majority without those that are leaving, and otherwise null. A committee
 * shrinks only then, and regains its seats when there are candidates for them (voter-choice.ts).
 */
function remainingMinority(state: NodeState): NodeId[] | null {
  const { committee, phase, roster } = state.chain;
  const isLeaving = (node: NodeId): boolean => state.facts.leaving.has(node) && !state.facts.byes.has(node);
  if (phase !== 'running' || !committee.voters.some(isLeaving)) return null;
  const staying = committee.voters.filter((node) => isPresent(state, node));
  if (staying.length === 0 || hasQuorum(committee, (node) => staying.includes(node))) return null;
  return roster.values().some(({ node, role }) => role === 'load' && isPresent(state, node)) ? staying : null;
}

/**
 * The lease depends on the new voters as soon as a change is decided, so their last heartbeat acknowledgments must stay
 * valid until the next ones.
 */
function keepsLease(state: NodeState, leader: LeaderState, joint: Committee): boolean {
  const { config, nowMs } = state;
  const ageMsMax = leaderLeaseMs(state) - config.timing.heartbeatMs;
  return hasQuorum(joint, (node) => node === config.self || nowMs - (leader.ackedMs.get(node) ?? Number.NEGATIVE_INFINITY) < ageMsMax);
}

/** The coordinator's periodic review of the committee. */
export function reviewCommittee(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { chain, config, nowMs } = state;
  if (isJoint(chain.committee)) return completeChange(state, effects, leader);
  const survey = surveyOf(state, leader);
  const isStarting = chain.phase === 'claiming' || !config.voter;
  if (!isStarting && nowMs < survey.reviewAtMs && survey.factsVersion === state.facts.version) return;
  const voters = chooseVoters(state, effects, leader);
  survey.isChoosing = voters === null;
  if (voters === null) return;
  const wasNominating = leader.nominees.length > 0;
  leader.nominees = voters.filter((node) => !chain.voters.has(node));
  survey.reviewAtMs = leader.nominees.length === 0 ? nowMs + IDLE_REVIEW_MS : nowMs;
  if (leader.nominees.length === 0) {
    const staying = remainingMinority(state);
    if (staying === null) return reassess(state, effects, leader);
    const shrunk = { voters: staying, outgoing: chain.committee.voters };
    if (keepsLease(state, leader, shrunk)) decide(state, effects, leader, shrunk);
    else survey.reviewAtMs = nowMs;
    return;
  }
  if (!wasNominating) leader.committeeStepMs = nowMs;
  const joint = { voters, outgoing: chain.committee.voters };
  if (keepsLease(state, leader, joint)) decide(state, effects, leader, joint);
  else if (!wasNominating) sendHeartbeat(state, effects, leader);
}

/**
 * Returns whether a committee change is in progress. The start of the run waits for it, but not for nominees that
 * respond too slowly to be voters.
 */
export const isCommitteeChanging = ({ chain, config, nowMs }: NodeState, leader: LeaderState): boolean =>
  isJoint(chain.committee) || (leader.nominees.length > 0 && nowMs - leader.committeeStepMs < 2 * config.timing.leaseMs);

/** Returns whether an observer is still choosing or installing the committee that succeeds it. */
export const isHandingOver = (state: NodeState, leader: LeaderState): boolean =>
  !state.config.voter && (surveyOf(state, leader).isChoosing || isCommitteeChanging(state, leader));

/** Returns whether this node is a voter whose seat can be refilled or must be removed. It stays and keeps voting until then. */
export function needsReplacement(state: NodeState): boolean {
  const { chain, config } = state;
  if (!chain.voters.has(config.self) || chain.phase === 'sealed') return false;
  if (isJoint(chain.committee) || remainingMinority(state) !== null) return true;
  return [...chain.roster.values()].some(
    ({ node, voter }) => voter && !chain.voters.has(node) && !chain.down.has(node) && !hasLeft(state, node),
  );
}

/** Accepts a joint committee. The entry is a durable promise not to vote for a candidate that lacks this decision (election.ts). */
function acceptChange(state: NodeState, effects: Effects): void {
  const { chain, config, election, facts } = state;
  const change = chain.committeeDecision;
  if (change === null || !isJoint(chain.committee) || !state.chainComplete || !chain.voters.has(config.self)) return;
  if (change.term !== chain.term || change.term < election.votedTerm) return;
  if (facts.acceptances.get(refKey(change.decision))?.has(config.self) !== true) append(state, effects, 'accept', change);
}

/**
 * Connects to the voters in advance, so that a new coordinator does not need a handshake with every node within its
 * first lease. The connections are outbound, so they also work from behind NAT.
 */
function connectToVoters(state: NodeState, effects: Effects): void {
  const { chain, config, election, facts, nowMs, reachability } = state;
  if (election.dialed.committee === chain.committee && nowMs < election.dialed.againAtMs) return;
  election.dialed = { committee: chain.committee, againAtMs: nowMs + config.timing.syncIdleMs };
  for (const peer of chain.voters) {
    if (peer === config.self || !facts.hellos.has(peer) || facts.byes.has(peer)) continue;
    effects.dial.push({ peer, addresses: addressesOf(state, peer), connect: !reachability.direct.has(peer), isRelay: true });
  }
}

/** Periodic committee work that every node performs. */
export function committeeTick(state: NodeState, effects: Effects): void {
  acceptChange(state, effects);
  connectToVoters(state, effects);
  probeTick(state, effects);
  reportRedundancy(state, effects);
}
