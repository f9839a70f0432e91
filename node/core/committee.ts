// Manages the membership of the committee of voters. The coordinator chooses up to five voters and replaces lost ones
// by joint consensus (Ongaro 2014, section 4.3): it first decides a joint committee of old and new voters and, once
// both majorities have durably accepted that, the new voters alone. Every node stays connected to every voter.

import { isRelayedAddress } from '../base/multiaddr.ts';
import { append } from './append.ts';
import { CORE_LIMITS } from './config.ts';
import type { Effects } from './events.ts';
import { refKey } from './facts.ts';
import { hasLeft, isResponsive, leaderLeaseMs, resign, sendHeartbeat } from './leader.ts';
import { isAccepted } from './leadership.ts';
import type { Committee, NodeId } from './messages.ts';
import { hasQuorum, isJoint } from './quorum.ts';
import { addressesOf } from './reachability/addresses.ts';
import type { LeaderState, NodeState } from './state.ts';

/**
 * A voter that has voted in a later term cannot accept a joint committee. If the change takes this many leases, the
 * coordinator resigns, and its successor completes the change in a term that every voter accepts.
 */
const CHANGE_LEASES_MAX = 4;
/** With at least this many dedicated voters, load nodes become voters only to replace lost ones. */
const DEDICATED_VOTERS_MIN = 3;

interface Candidate {
  readonly node: NodeId;
  readonly isVoter: boolean;
  /**
   * Whether the node joined before the run began. Any holder of the swarm key can create identities, so later nodes
   * only fill vacancies.
   */
  readonly isOriginal: boolean;
  readonly isDedicated: boolean;
  readonly isRelayed: boolean;
  readonly provider: string;
  readonly region: string;
}

/** A current voter keeps its seat through a stall, whereas a new one must be responsive. */
function isAvailable(state: NodeState, leader: LeaderState, node: NodeId): boolean {
  const { chain, config, nowMs } = state;
  if (node === config.self) return true;
  if (hasLeft(state, node) || chain.down.has(node)) return false;
  if (chain.voters.has(node)) return nowMs - (leader.ackedMs.get(node) ?? leader.sinceMs) < config.timing.ownerLeaseMs;
  return isResponsive(state, leader, node);
}

/** Load nodes are chosen only from the roster, because the first to join would all come from one region. */
function candidatesOf(state: NodeState, leader: LeaderState): Candidate[] {
  const candidates: Candidate[] = [];
  for (const [node, { body }] of state.facts.hellos) {
    const isVoter = state.chain.voters.has(node);
    const isDedicated = body.role === 'witness';
    const isMember = isVoter || state.chain.roster.has(node) || (isDedicated && state.chain.phase === 'forming');
    if (!body.voter || !isMember || !isAvailable(state, leader, node)) continue;
    const { vendor: provider = '', region = '' } = body.capabilities.labels;
    const isRelayed = body.addresses.every((address) => isRelayedAddress(address));
    const isOriginal = state.chain.phase === 'forming' || state.chain.originals.has(node);
    candidates.push({ node, isVoter, isOriginal, isDedicated, isRelayed, provider, region });
  }
  return candidates;
}

/** Returns the committee size, which never shrinks. An even size tolerates no more failures than the next smaller odd size. */
function committeeSizeFor(allCandidates: readonly Candidate[], currentSize: number): number {
  const candidates = allCandidates.filter(({ isOriginal }) => isOriginal);
  const dedicatedCount = candidates.filter(({ isDedicated }) => isDedicated).length;
  const count = Math.min(CORE_LIMITS.votersMax, dedicatedCount >= DEDICATED_VOTERS_MIN ? dedicatedCount : candidates.length);
  return Math.max(currentSize, count % 2 === 0 ? count - 1 : count);
}

/** Returns a rank that is compared lexicographically. Lower is better. */
function rankOf(candidate: Candidate, chosen: readonly Candidate[], self: NodeId): number[] {
  const sameProvider = chosen.filter(({ provider }) => provider === candidate.provider);
  const sameRegion = sameProvider.filter(({ region }) => region === candidate.region);
  const { node, isDedicated, isVoter, isOriginal, isRelayed } = candidate;
  return [node !== self, !isVoter, !isOriginal, !isDedicated, isRelayed, sameRegion.length, sameProvider.length].map(Number);
}

function ranksHigher(a: readonly number[], b: readonly number[]): boolean {
  const index = a.findIndex((value, at) => value !== b[at]);
  return (a[index] ?? 0) < (b[index] ?? 0);
}

/** Returns the desired voters, dedicated ones first. A lost voter keeps its seat until it can be replaced. */
function chooseVoters(state: NodeState, leader: LeaderState): NodeId[] {
  const { voters } = state.chain.committee;
  const candidates = candidatesOf(state, leader);
  // An observer does not hand over to a single witness while more are expected, because losing that witness would end
  // the swarm.
  const candidatesMin = Math.min(DEDICATED_VOTERS_MIN, state.config.expectWitnesses - 1);
  if (!state.config.voter && state.chain.phase === 'forming' && candidates.length < candidatesMin) return [...voters];
  const size = committeeSizeFor(candidates, voters.length);
  // Nearly every review ends here, because an available voter keeps its seat.
  if (size === voters.length && candidates.filter(({ isVoter }) => isVoter).length === size) return [...voters];
  const remaining = new Set(candidates.sort((a, b) => (a.node < b.node ? -1 : 1)));
  const chosen: Candidate[] = [];
  while (chosen.length < size) {
    let best: { candidate: Candidate; rank: number[] } | null = null;
    for (const candidate of remaining) {
      const rank = rankOf(candidate, chosen, state.config.self);
      if (best === null || ranksHigher(rank, best.rank)) best = { candidate, rank };
    }
    if (best === null) break;
    chosen.push(best.candidate);
    remaining.delete(best.candidate);
  }
  const nodes = chosen.sort((a, b) => Number(b.isDedicated) - Number(a.isDedicated)).map(({ node }) => node);
  return [...new Set([...nodes, ...voters])].slice(0, size);
}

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

/** The coordinator's periodic review of the committee. */
export function reviewCommittee(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { chain, config, nowMs } = state;
  if (isJoint(chain.committee)) return completeChange(state, effects, leader);
  const voters = chooseVoters(state, leader);
  const wasNominating = leader.nominees.length > 0;
  leader.nominees = voters.filter((node) => !chain.voters.has(node));
  if (leader.nominees.length === 0) return;
  if (!wasNominating) leader.committeeStepMs = nowMs;
  // The lease depends on the new voters as soon as the decision is made, so their last heartbeat acknowledgment must
  // stay valid until the next one.
  const isFresh = (node: NodeId): boolean =>
    node === config.self ||
    nowMs - (leader.ackedMs.get(node) ?? Number.NEGATIVE_INFINITY) < leaderLeaseMs(state) - config.timing.heartbeatMs;
  const joint = { voters, outgoing: chain.committee.voters };
  if (hasQuorum(joint, isFresh)) decide(state, effects, leader, joint);
  else if (!wasNominating) sendHeartbeat(state, effects, leader);
}

/**
 * Returns whether a committee change is in progress. The start of the run waits for it, but not for nominees that
 * respond too slowly to be voters.
 */
export const isCommitteeChanging = ({ chain, config, nowMs }: NodeState, leader: LeaderState): boolean =>
  isJoint(chain.committee) || (leader.nominees.length > 0 && nowMs - leader.committeeStepMs < 2 * config.timing.leaseMs);

/** Returns whether this node is a voter that another member could replace. It stays and keeps voting until it is replaced. */
export function needsReplacement(state: NodeState): boolean {
  const { chain, config } = state;
  if (!chain.voters.has(config.self) || chain.phase === 'sealed') return false;
  if (isJoint(chain.committee)) return true;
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
}
