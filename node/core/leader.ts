// What a coordinator does each heartbeat: heartbeats, answers status reports, keeps its own lease, notices silence. It acts only while a
// majority echoed heartbeats that it sent within the lease (Gray, Cheriton 1989; Raft 6.4.1), and resigns when they stop. It
// is the failure detector: a node is down when the last lease granted to it has run out, with its stop time. Decisions
// about shards wait until the leases of earlier terms have run out ("settled"). What the run needs next (roster,
// phases, judging) is lifecycle.ts.

import { append } from './append.ts';
import { lead } from './clock.ts';
import { isLargeSwarm } from './config.ts';
import type { Effects } from './events.ts';
import { type EntryBodies, GAVE_BACK, type Heartbeat, type Message, type NodeId } from './messages.ts';
import { quorumValue } from './quorum.ts';
import { type LeaderState, type NodeState, swarmNow } from './state.ts';

/**
 * Clocks may run 1 % apart on both ends: the lease a coordinator relies on is that much shorter than what its voters
 * promise.
 */
const LEASE_SAFETY = 0.97;

/** How long after it was asked for, a voter's word lets a coordinator act. */
export const actsForMs = ({ config }: NodeState): number => config.timing.leaseMs * LEASE_SAFETY;

/** Heartbeats remembered for echoes; at one a second more than any lease. */
const HEARTBEATS_KEPT = 64;

/**
 * The latest moment at which a lease may have been granted under a decision that this node does not know. Usually that is
 * now, because the predecessor's last decisions may have reached other nodes only. If the predecessor handed over, the
 * entry in which it did so came after all its decisions, and only the terms before it are in doubt.
 */
function unknownLeasesUntilMs({ chain, coordinators, facts, nowMs, supersededMs }: NodeState, term: number): number {
  if (term === 1) return Number.NEGATIVE_INFINITY;
  const predecessor = coordinators.get(term - 1);
  if (predecessor === undefined || (!facts.leaving.has(predecessor.node) && chain.voters.has(predecessor.node))) return nowMs;
  if (predecessor.term === 1) return Number.NEGATIVE_INFINITY;
  return supersededMs.get([...coordinators.keys()].findLast((earlier) => earlier < predecessor.term) ?? 0) ?? nowMs;
}

export function becomeLeader(state: NodeState, effects: Effects, term: number, campaignSentMs: number): void {
  const { nowMs, config } = state;
  const { ownerLeaseMs, stopMs, downMarginMs } = config.timing;
  const settledAtMs = Math.max(nowMs, unknownLeasesUntilMs(state, term) + ownerLeaseMs + stopMs + downMarginMs);
  const echoedMs = new Map<NodeId, number>();
  // Votes were promises made after the campaign was sent: they are the first acknowledgements.
  for (const [voter, vote] of state.facts.votes.get(term) ?? []) if (vote.candidate === config.self) echoedMs.set(voter, campaignSentMs);
  state.leader = {
    term,
    sinceMs: nowMs,
    settledAtMs,
    clockTerm: state.clock.term,
    heartbeat: 0,
    nextHeartbeatMs: nowMs,
    heartbeatSentMs: new Map(),
    echoedMs,
    grantedMs: new Map(),
    goneCount: 0,
    lostMs: nowMs,
    doneCount: 0,
    doneMs: nowMs,
    actsUntilMs: Number.NEGATIVE_INFINITY,
    actsFor: null,
    exits: new Map(),
    nominees: [],
    committeeStepMs: nowMs,
    admittedMs: Number.NEGATIVE_INFINITY,
    nextReviewMs: nowMs,
    resigned: false,
    abort: null,
    judge: 'no',
    judged: null,
    joined: { count: 0, sinceMs: nowMs, unplaceable: null },
    claimingSinceMs: Number.POSITIVE_INFINITY,
    probe: null,
    sealedMs: Number.POSITIVE_INFINITY,
  };
  lead(state.clock, term);
  effects.report.push({ event: 'became-coordinator', term });
}

/** Until when this coordinator may act: the majority's oldest echo plus the lease. */
export function actingUntilMs(state: NodeState, leader: LeaderState): number {
  const echoedMs = (voter: NodeId): number =>
    voter === state.config.self ? Number.POSITIVE_INFINITY : (leader.echoedMs.get(voter) ?? Number.NEGATIVE_INFINITY);
  return quorumValue(state.chain.committee, echoedMs) + actsForMs(state);
}

/** Elected and not resigned. Whether it may decide anything is another question. */
export const isLeading = ({ leader }: NodeState): boolean => leader !== null && !leader.resigned;

/** P1: leading, not resigned, not superseded, and within the majority's lease. */
export function isActingLeader(state: NodeState): boolean {
  const { leader, coordinator } = state;
  if (leader === null || leader.resigned || coordinator === null) return false;
  if (coordinator.node !== state.config.self || coordinator.term !== leader.term) return false;
  // Echoes only get younger, so the time that was worked out for this committee holds until it has passed.
  if (leader.actsFor === state.chain.committee && state.nowMs < leader.actsUntilMs) return true;
  leader.actsFor = state.chain.committee;
  leader.actsUntilMs = actingUntilMs(state, leader);
  return state.nowMs < leader.actsUntilMs;
}

export const hearsCoordinator = (state: NodeState): boolean =>
  isActingLeader(state) || state.nowMs - state.election.heardMs < state.config.timing.leaseMs;

/** Leads no longer: heartbeats stop, the others elect a successor when the lease that they promised has run out. */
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

/** An older echo means that the node does not hear the coordinator, even if the coordinator hears it. */
const isRecentEcho = ({ config: { timing }, nowMs }: NodeState, echoedMs: number): boolean =>
  nowMs - echoedMs <= timing.leaseMs + timing.statusReportMs - timing.heartbeatMs;

export const isResponsive = (state: NodeState, leader: LeaderState, node: NodeId): boolean =>
  isRecentEcho(state, leader.echoedMs.get(node) ?? Number.NEGATIVE_INFINITY) && exitedMs(state, leader, node) === null;

export function noteExit({ facts, leader, nowMs }: NodeState, node: NodeId): void {
  const hello = facts.hellos.get(node);
  if (hello !== undefined) leader?.exits.set(node, { incarnation: hello.body.incarnation, atMs: nowMs });
}

/** When the node's process exited, unless it has been started again. */
function exitedMs({ facts }: NodeState, leader: LeaderState, node: NodeId): number | null {
  const exit = leader.exits.get(node);
  return exit !== undefined && exit.incarnation === facts.hellos.get(node)?.body.incarnation ? exit.atMs : null;
}

/** Whether this status report's sender may run load for another lease. */
function grants(state: NodeState, leader: LeaderState, from: NodeId, echoedMs: number): boolean {
  if (!state.chain.roster.has(from) || state.chain.down.has(from) || exitedMs(state, leader, from) !== null) return false;
  // A node that does not hear the coordinator gets no lease, so that a one-way partition also ends in `down`.
  return isRecentEcho(state, echoedMs) && leader.term === state.coordinator?.term;
}

/** Nodes that nobody can ask for their windows any more: counted out, or gone by their own word before the end. */
export function goneNodes({ chain, facts }: NodeState): ReadonlySet<NodeId> {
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
  const echoed = leader.heartbeatSentMs.get(statusReport.heartbeat) ?? Number.NEGATIVE_INFINITY;
  if (echoed > (leader.echoedMs.get(from) ?? Number.NEGATIVE_INFINITY)) leader.echoedMs.set(from, echoed);
  if (!isActingLeader(state)) return;
  const granted = grants(state, leader, from, echoed);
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

/**
 * How long `node` has been without a lease beyond the point where it must have stopped; negative while it may be
 * running.
 */
function overdueMs(state: NodeState, leader: LeaderState, node: NodeId): number {
  const { ownerLeaseMs, stopMs, downMarginMs } = state.config.timing;
  const grantedMs = leader.grantedMs.get(node) ?? leader.sinceMs;
  // Workers end with their node's process.
  const endedMs = Math.min(grantedMs + ownerLeaseMs, exitedMs(state, leader, node) ?? Number.POSITIVE_INFINITY);
  return state.nowMs - endedMs - (stopMs + downMarginMs);
}

/** A node that released its claims or said bye has stopped its load by its own word. */
export const hasLeft = (state: NodeState, node: NodeId): boolean => state.facts.leaving.has(node) || state.facts.byes.has(node);

/** Members that were just added count as granted a lease now: only later silence makes them overdue. */
export function noteAdmitted(state: NodeState, leader: LeaderState, nodes: readonly NodeId[]): void {
  for (const node of nodes) leader.grantedMs.set(node, state.nowMs);
}

/** Counts out who is overdue or has left, once the leases of earlier terms have run out. */
export function declareDown(state: NodeState, effects: Effects, leader: LeaderState): void {
  if (state.nowMs < leader.settledAtMs || state.chain.phase === 'sealed') return;
  // The leases of a lost region end within one reporting period. Waiting for that makes one decision of them.
  const patienceMs = isLargeSwarm(state.config) ? state.config.timing.statusReportMs : 0;
  const nodes: EntryBodies['down']['nodes'][number][] = [];
  let isDue = false;
  for (const node of state.chain.roster.keys()) {
    if (node === state.config.self || state.chain.down.has(node)) continue;
    const overdue = hasLeft(state, node) ? Number.POSITIVE_INFINITY : overdueMs(state, leader, node);
    if (overdue < 0) continue;
    isDue ||= overdue >= patienceMs;
    const sinceMs = Math.max(0, Math.round(state.nowMs - (leader.grantedMs.get(node) ?? leader.sinceMs)));
    nodes.push({ node, silentMs: state.facts.leaving.has(node) ? GAVE_BACK : sinceMs });
  }
  if (isDue) append(state, effects, 'down', { term: leader.term, previous: state.chain.tip, nodes });
}

/** Periodic part of coordination. Returns when it wants to be called next. */
export function leaderTick(state: NodeState, effects: Effects): number {
  const { leader } = state;
  if (leader === null || leader.resigned) return Number.POSITIVE_INFINITY;
  if (state.coordinator !== null && state.coordinator.term > leader.term) {
    resign(state, effects, leader, `node ${state.coordinator.node} leads term ${state.coordinator.term}`);
    return Number.POSITIVE_INFINITY;
  }
  if (state.planFailed !== null && state.chain.phase === 'running') {
    resign(state, effects, leader, `the scenario cannot be loaded here: ${state.planFailed}`);
    return Number.POSITIVE_INFINITY;
  }
  // Of a sealed run only the verdict is left, and who asks for it needs no majority.
  if (!isActingLeader(state) && state.chain.phase !== 'sealed') {
    resign(state, effects, leader, 'no majority answered within the lease');
    return Number.POSITIVE_INFINITY;
  }
  if (state.nowMs >= leader.nextHeartbeatMs) sendHeartbeat(state, effects, leader);
  return leader.nextHeartbeatMs;
}
