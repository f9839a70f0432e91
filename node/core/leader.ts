// The coordinator's periodic work: sending heartbeats, acknowledging status reports, maintaining its lease, and
// detecting failures. It acts only while a majority has acknowledged a heartbeat sent within the lease (Gray and
// Cheriton 1989; Raft 6.4.1), and resigns otherwise. A node is down once its last lease and its stop time have elapsed,
// and shard decisions wait until all leases of earlier terms have expired ("settled"). Roster, phases and evaluation
// are in lifecycle.ts.

import { append } from './append.ts';
import { becomeTimeSource } from './clock.ts';
import { isLargeSwarm } from './config.ts';
import type { Effects } from './events.ts';
import { heldSeq } from './log.ts';
import { type EntryBodies, type Heartbeat, type Message, type NodeId, RELEASED_SHARDS } from './messages.ts';
import { appendHeldProgress, returnProgressIfRestarted } from './progress/checkpoints.ts';
import { quorumValue } from './quorum.ts';
import { createLeaderState, type LeaderState, type NodeState, swarmNow } from './state.ts';

/** Clocks may drift by 1% at each end, so the coordinator relies on a correspondingly shorter lease than its voters promise. */
const LEASE_SAFETY_FACTOR = 0.97;

/** Returns how long the coordinator may act after sending a message that a voter acknowledged. */
export const leaderLeaseMs = ({ config }: NodeState): number => config.timing.leaseMs * LEASE_SAFETY_FACTOR;

/** Number of heartbeat send times kept for matching acknowledgments. At one per second, this outlasts any lease. */
const HEARTBEATS_KEPT = 64;

/** Returns whether the coordinator of the term has left, and all its decisions are in effect. */
function hasLeftCleanly({ chain, coordinators, facts }: NodeState, term: number): boolean {
  const node = coordinators.get(term)?.node;
  if (node === undefined || !facts.leaving.has(node)) return false;
  const last = facts.decisionLast.get(`${term}/${node}`);
  return last !== undefined && chain.decisions.includes(last);
}

/**
 * Returns the latest time at which a lease may have been granted under a decision unknown to this node. Usually that is
 * now, because the predecessor's last decisions may have reached only other nodes. If the predecessor handed over, its
 * handover entry follows all its decisions, so only the terms before an unbroken series of handovers are uncertain.
 */
function unknownLeasesUntilMs(state: NodeState, term: number): number {
  const { chain, coordinators, facts, nowMs, supersededMs } = state;
  if (term === 1) return Number.NEGATIVE_INFINITY;
  const predecessor = coordinators.get(term - 1);
  if (predecessor === undefined || (!facts.leaving.has(predecessor.node) && chain.voters.has(predecessor.node))) return nowMs;
  let firstKnownTerm = predecessor.term;
  while (hasLeftCleanly(state, firstKnownTerm - 1)) firstKnownTerm--;
  if (firstKnownTerm === 1) return Number.NEGATIVE_INFINITY;
  return supersededMs.get([...coordinators.keys()].findLast((earlier) => earlier < firstKnownTerm) ?? 0) ?? nowMs;
}

export function becomeLeader(state: NodeState, effects: Effects, term: number, campaignSentMs: number): void {
  const { nowMs, config } = state;
  const { ownerLeaseMs, stopMs, downMarginMs } = config.timing;
  const settledAtMs = Math.max(nowMs, unknownLeasesUntilMs(state, term) + ownerLeaseMs + stopMs + downMarginMs);
  state.leader = createLeaderState(term, nowMs, settledAtMs, state.clock.term);
  // Votes are promises made after the vote request was sent, so they count as the first acknowledgments.
  for (const [voter, vote] of state.facts.votes.get(term) ?? [])
    if (vote.candidate === config.self) state.leader.ackedMs.set(voter, campaignSentMs);
  becomeTimeSource(state.clock, term);
  effects.report.push({ event: 'became-coordinator', term });
}

/** Returns when this coordinator's lease expires: the oldest acknowledgment of the majority plus the lease. */
export function actingUntilMs(state: NodeState, leader: LeaderState): number {
  const ackedAtMs = (voter: NodeId): number =>
    voter === state.config.self ? Number.POSITIVE_INFINITY : (leader.ackedMs.get(voter) ?? Number.NEGATIVE_INFINITY);
  return quorumValue(state.chain.committee, ackedAtMs) + leaderLeaseMs(state);
}

/** Returns whether this node was elected and has not resigned. See isActingLeader for whether it may make decisions. */
export const isLeading = ({ leader }: NodeState): boolean => leader !== null && !leader.resigned;

/** Returns whether this node may make decisions (P1): it leads, has not resigned or been superseded, and holds the majority's lease. */
export function isActingLeader(state: NodeState): boolean {
  const { leader, coordinator } = state;
  if (leader === null || leader.resigned || coordinator === null) return false;
  if (coordinator.node !== state.config.self || coordinator.term !== leader.term) return false;
  // Acknowledgment times only increase, so the expiry computed for this committee stays valid until it passes.
  if (leader.leaseCommittee === state.chain.committee && state.nowMs < leader.leaseUntilMs) return true;
  leader.leaseCommittee = state.chain.committee;
  leader.leaseUntilMs = actingUntilMs(state, leader);
  return state.nowMs < leader.leaseUntilMs;
}

export const hasCoordinatorContact = (state: NodeState): boolean =>
  isActingLeader(state) || state.nowMs - state.election.lastHeartbeatMs < state.config.timing.leaseMs;

/** Steps down. Heartbeats stop, and the voters elect a successor once their promised lease expires. */
export function resign(state: NodeState, effects: Effects, leader: LeaderState, reason: string): void {
  leader.resigned = true;
  effects.report.push({ event: 'lost-coordination', term: leader.term, reason });
}

export function sendHeartbeat(state: NodeState, effects: Effects, leader: LeaderState): void {
  leader.heartbeat += 1;
  leader.heartbeatSentMs.set(leader.heartbeat, state.nowMs);
  leader.heartbeatSentMs.delete(leader.heartbeat - HEARTBEATS_KEPT);
  leader.nextHeartbeatMs = state.nowMs + state.config.timing.heartbeatMs;
  const message: Heartbeat = { type: 'heartbeat', term: leader.term, heartbeat: leader.heartbeat, swarmMs: swarmNow(state) };
  effects.publish.push(message);
  // The lease must not depend on gossip, which may lose or delay a message.
  for (const to of new Set([...state.chain.voters, ...leader.nominees]))
    if (to !== state.config.self && !state.facts.byes.has(to)) effects.send.push({ to, message });
}

/** An older acknowledgment means that the node is not receiving heartbeats, even if its reports arrive. */
const isRecentAck = ({ config: { timing }, nowMs }: NodeState, ackedAtMs: number): boolean =>
  nowMs - ackedAtMs <= timing.leaseMs + timing.statusReportMs - timing.heartbeatMs;

export const isResponsive = (state: NodeState, leader: LeaderState, node: NodeId): boolean =>
  isRecentAck(state, leader.ackedMs.get(node) ?? Number.NEGATIVE_INFINITY) && exitedMs(state, leader, node) === null;

export function noteExit({ facts, leader, nowMs }: NodeState, node: NodeId): void {
  const hello = facts.hellos.get(node);
  if (hello !== undefined) leader?.exits.set(node, { incarnation: hello.body.incarnation, atMs: nowMs });
}

/** Returns when the node's process exited, or null if it has not or has restarted. */
function exitedMs({ facts }: NodeState, leader: LeaderState, node: NodeId): number | null {
  const exit = leader.exits.get(node);
  return exit !== undefined && exit.incarnation === facts.hellos.get(node)?.body.incarnation ? exit.atMs : null;
}

/** Returns whether the sender of a status report may run load for another lease. */
function mayGrantLease(state: NodeState, leader: LeaderState, from: NodeId, ackedAtMs: number): boolean {
  if (!state.chain.roster.has(from) || state.chain.down.has(from) || exitedMs(state, leader, from) !== null) return false;
  // A node that receives no heartbeats gets no lease, so that an asymmetric partition also ends in `down`.
  return isRecentAck(state, ackedAtMs) && leader.term === state.coordinator?.term;
}

/** Returns the nodes whose windows can no longer be requested: those declared down, and those that left before the end. */
export function departedNodes({ chain, facts }: NodeState): ReadonlySet<NodeId> {
  if (facts.byes.size === 0 || chain.phase === 'sealed') return chain.down;
  return new Set([...chain.down, ...facts.byes]);
}

export function onStatusReport(
  state: NodeState,
  effects: Effects,
  from: NodeId,
  statusReport: Extract<Message, { type: 'status-report' }>,
): void {
  const { leader } = state;
  if (leader === null || statusReport.term !== leader.term || leader.resigned || !state.facts.hellos.has(from)) return;
  if (statusReport.isChecking === true) leader.checking.add(from);
  else leader.checking.delete(from);
  if (statusReport.readyFor === undefined) leader.readyFor.delete(from);
  else leader.readyFor.set(from, statusReport.readyFor);
  const ackedAtMs = leader.heartbeatSentMs.get(statusReport.heartbeat) ?? Number.NEGATIVE_INFINITY;
  if (ackedAtMs > (leader.ackedMs.get(from) ?? Number.NEGATIVE_INFINITY)) leader.ackedMs.set(from, ackedAtMs);
  if (!isActingLeader(state)) return;
  returnProgressIfRestarted(state, effects, from);
  const granted = mayGrantLease(state, leader, from, ackedAtMs);
  if (granted) leader.grantedMs.set(from, state.nowMs);
  effects.send.push({
    to: from,
    message: {
      type: 'status-ack',
      term: leader.term,
      heartbeat: leader.heartbeat,
      reportSentMs: statusReport.sentMs,
      swarmMs: swarmNow(state),
      decision: state.chain.tip,
      granted,
      settled: state.nowMs >= leader.settledAtMs,
    },
  });
}

/** Returns the time since `node` must have stopped its load for lack of a lease. Negative while it may still be running. */
function overdueMs(state: NodeState, leader: LeaderState, node: NodeId): number {
  const { ownerLeaseMs, stopMs, downMarginMs } = state.config.timing;
  const grantedMs = leader.grantedMs.get(node) ?? leader.sinceMs;
  // Workers exit with their node's process.
  const endedMs = Math.min(grantedMs + ownerLeaseMs, exitedMs(state, leader, node) ?? Number.POSITIVE_INFINITY);
  return state.nowMs - endedMs - (stopMs + downMarginMs);
}

/** A node that released its claims or appended `bye` has declared that its load is stopped. */
export const hasLeft = (state: NodeState, node: NodeId): boolean => state.facts.leaving.has(node) || state.facts.byes.has(node);

/** Treats new members as if they had just been granted a lease, so that only later silence makes them overdue. */
export function noteAdmitted(state: NodeState, leader: LeaderState, nodes: readonly NodeId[]): void {
  for (const node of nodes) leader.grantedMs.set(node, state.nowMs);
}

/** Declares overdue and departed nodes down, once the leases of earlier terms have expired. */
export function declareDown(state: NodeState, effects: Effects, leader: LeaderState): void {
  if (state.nowMs < leader.settledAtMs || state.chain.phase === 'sealed') return;
  // The leases of a lost region expire within one reporting interval. Waiting for that interval combines them into one
  // decision.
  const batchingMs = isLargeSwarm(state.config) ? state.config.timing.statusReportMs : 0;
  const nodes: EntryBodies['down']['nodes'][number][] = [];
  let isDue = false;
  for (const node of state.chain.roster.keys()) {
    if (node === state.config.self || state.chain.down.has(node)) continue;
    const nodeOverdueMs = hasLeft(state, node) ? Number.POSITIVE_INFINITY : overdueMs(state, leader, node);
    if (nodeOverdueMs < 0) continue;
    isDue ||= nodeOverdueMs >= batchingMs;
    const sinceMs = Math.max(0, Math.round(state.nowMs - (leader.grantedMs.get(node) ?? leader.sinceMs)));
    if (state.facts.leaving.has(node)) nodes.push({ node, silentMs: RELEASED_SHARDS, releaseSeq: heldSeq(state.log, node) });
    else nodes.push({ node, silentMs: sinceMs });
  }
  if (!isDue) return;
  const downNodes = nodes.map(({ node }) => node);
  appendHeldProgress(state, effects, downNodes);
  append(state, effects, 'down', { term: leader.term, previous: state.chain.tip, nodes });
}

function reasonToResign(state: NodeState, { term }: LeaderState): string | null {
  const { coordinator, planFailed, chain } = state;
  if (coordinator !== null && coordinator.term > term) return `node ${coordinator.node} leads term ${coordinator.term}`;
  if (planFailed !== null && chain.phase === 'running') return `the scenario cannot be loaded here: ${planFailed}`;
  // A sealed run only has its verdict left to serve, which needs no majority.
  return isActingLeader(state) || chain.phase === 'sealed' ? null : 'no majority responded within the lease';
}

/** Periodic coordinator work. Returns the time of the next wakeup. */
export function leaderTick(state: NodeState, effects: Effects): number {
  const { leader } = state;
  if (leader === null || leader.resigned) return Number.POSITIVE_INFINITY;
  const reason = reasonToResign(state, leader);
  if (reason !== null) resign(state, effects, leader, reason);
  else if (state.nowMs >= leader.nextHeartbeatMs) sendHeartbeat(state, effects, leader);
  return leader.resigned ? Number.POSITIVE_INFINITY : leader.nextHeartbeatMs;
}
