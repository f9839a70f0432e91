// Reports each change in a node's view of the swarm once, as an event for the operator: a new coordinator, lost and
// returned nodes, shard handovers, and operator commands. Every node derives the events from its copy of the log, so
// that a new coordinator's history does not begin with its term. The events are local and do not affect the protocol.

import { overloadWarning } from '../plan/overload.ts';
import { nodeLoadsOf } from './assign.ts';
import type { Effects } from './events.ts';
import { claimKey, refKey, refOf } from './facts.ts';
import { type NodeId, RELEASED_SHARDS } from './messages.ts';
import { sinceT0Ms } from './owned-shards.ts';
import { isJoint } from './quorum.ts';
import type { Handover, NodeState } from './state.ts';
import { reportStatusSoon } from './status-report.ts';

/** Maximum number of (from, to) pairs reported individually per decision. A wave of joiners takes shards from every node. */
const REPORTED_PAIRS_MAX = 12;

type MovedPair = { shards: number; from: NodeId; to: NodeId };

function reportPairs(effects: Effects, id: number, allPairs: readonly MovedPair[]): void {
  const isTruncated = allPairs.length > REPORTED_PAIRS_MAX;
  const reported = isTruncated ? allPairs.slice(0, REPORTED_PAIRS_MAX - 1) : allPairs;
  for (const pair of reported) effects.report.push({ event: 'moved', ...pair, handover: id, isFirst: pair === reported[0] });
  if (!isTruncated) return;
  const rest = allPairs.slice(reported.length);
  const shards = rest.reduce((sum, pair) => sum + pair.shards, 0);
  effects.report.push({ event: 'moved-more', shards, pairs: rest.length, handover: id });
}

function reportOverload({ reported, plan, assignment, chain, leader }: NodeState, effects: Effects): void {
  if (reported.hasWarnedOfOverload || leader === null || plan === null || assignment === null) return;
  const message = overloadWarning(nodeLoadsOf(plan, assignment, [...chain.roster.values()]));
  if (message === null) return;
  reported.hasWarnedOfOverload = true;
  effects.report.push({ event: 'warning', message });
}

/** Reports the shards that changed owner since the last report. */
function reportMoves(state: NodeState, effects: Effects): void {
  const { reported, assignment } = state;
  const before = reported.assignment;
  if (before === assignment) return;
  reported.assignment = assignment;
  reportOverload(state, effects);
  if (before === null || assignment === null || before.owners.length !== assignment.owners.length) return;
  const pairs = new Map<string, MovedPair>();
  const pending: Handover['pending'][number][] = [];
  assignment.owners.forEach((to, shard) => {
    const from = before.owners[shard] ?? null;
    if (from === null || to === null || from === to) return;
    const move = pairs.get(`${from} ${to}`) ?? { shards: 0, from, to };
    move.shards += 1;
    pairs.set(`${from} ${to}`, move);
    pending.push({ shard, epoch: assignment.epochs[shard] ?? 0, to });
    reported.moved.set(shard, { from, atMs: state.nowMs });
  });
  if (pending.length > 0) {
    const id = ++reported.handovers;
    const from = new Set(pairs.values().map((move) => move.from));
    reported.open.add({ id, beganMs: state.nowMs, count: pending.length, from, pending });
    reportPairs(effects, id, [...pairs.values()]);
  }
  // An unplaceable shard leaves a gap in the load of a continuing run. The coordinator reports it once.
  const [unplaced, ...otherUnplaced] = assignment.unplaceable.filter(({ shard }) => before.owners[shard] !== null);
  if (unplaced === undefined || state.leader === null || state.leader.resigned) return;
  const countSuffix = otherUnplaced.length > 0 ? ` (and ${otherUnplaced.length} more)` : '';
  effects.report.push({
    event: 'problem',
    message: `shard ${unplaced.shard} no longer fits on any node: ${unplaced.reason}${countSuffix}`,
  });
}

/**
 * Reports completed handovers, in which every shard has been claimed by its new owner or has moved again. Checks only
 * the last pending shard, so an open handover costs almost nothing.
 */
function reportHandovers(state: NodeState, effects: Effects): void {
  const { reported, facts, assignment } = state;
  for (const handover of reported.open) {
    const { id, pending, from, count, beganMs } = handover;
    for (let last = pending.at(-1); last !== undefined; last = pending.at(-1)) {
      const { shard, epoch, to } = last;
      const isSuperseded = assignment?.epochs[shard] !== epoch;
      if (!isSuperseded && facts.claims.get(claimKey(shard, epoch))?.has(to) !== true) break;
      pending.pop();
    }
    if (pending.length > 0) continue;
    reported.open.delete(handover);
    const lost = [...from].filter((node) => state.chain.down.has(node));
    effects.report.push({ event: 'taken-over', handover: id, shards: count, lost, tookMs: Math.round(state.nowMs - beganMs) });
  }
}

/** Counts the shards of `node` in the last reported assignment. */
const countPreviousShards = ({ reported }: NodeState, node: NodeId): number =>
  (reported.assignment?.owners ?? []).reduce((count, owner) => count + (owner === node ? 1 : 0), 0);

/** Reports nodes that were declared down or have returned. Runs before the resulting moves are reported. */
function reportDown(state: NodeState, effects: Effects): void {
  const { reported, chain, facts } = state;
  if (reported.down === chain.down || !state.chainComplete || chain.tip === null) return;
  const before = reported.down;
  reported.down = chain.down;
  if (before === null) return;
  for (const [node, silentMs] of chain.silentMs) {
    if (before.has(node)) continue;
    // A node that released its shards or sent `bye` was already reported at that time.
    if (silentMs === RELEASED_SHARDS || facts.leaving.has(node) || facts.byes.has(node)) continue;
    // A new coordinator measures silence from its election. A node that missed the lost coordinator's heartbeats has
    // the more accurate value.
    const missedMs = Math.round(state.nowMs - (reported.silentSinceMs.get(node) ?? state.nowMs));
    effects.report.push({ event: 'down', node, silentMs: Math.max(silentMs, missedMs), shards: countPreviousShards(state, node) });
  }
  for (const node of before) if (!chain.down.has(node)) effects.report.push({ event: 'back', node });
}

function reportCommittee({ chain, reported }: NodeState, effects: Effects): void {
  const { committee, committeeDecision } = chain;
  if (reported.committee === committee || committeeDecision === null || isJoint(committee)) return;
  reported.committee = committee;
  effects.report.push({ event: 'committee', voters: committee.voters });
}

function reportCommands(state: NodeState, effects: Effects): void {
  const { reported, facts, chain } = state;
  const runId = chain.manifest?.runId;
  if (runId === undefined || reported.commands.size === facts.commands.length) return;
  for (const { entry, signed } of facts.commands) {
    const key = refKey(refOf(entry));
    if (reported.commands.has(key)) continue;
    reported.commands.add(key);
    const { order } = signed;
    if (order.order !== 'scale' || order.runId !== runId) continue;
    const { group, factor, atMs } = order.scale;
    effects.report.push({ event: 'scaled', group, factor, fromMs: atMs, agoMs: Math.round((sinceT0Ms(state) ?? atMs) - atMs) });
  }
}

function reportSilence(state: NodeState, effects: Effects, isNewCoordinator: boolean): void {
  const { reported, coordinator, config } = state;
  const sinceMs = Math.max(state.election.lastHeartbeatMs, reported.coordinatorSinceMs);
  const silentMs = state.nowMs - sinceMs;
  // An observer that has handed over to the committee is silent by design.
  const isExpected = coordinator !== null && coordinator.node !== config.self && state.chain.voters.has(coordinator.node);
  const isSilent = isExpected && silentMs > config.timing.leaseMs;
  const wasSilent = reported.isSilent;
  reported.isSilent = isSilent;
  if (coordinator === null || isSilent === wasSilent) return;
  if (isSilent) {
    reported.silentSinceMs.set(coordinator.node, sinceMs);
    effects.report.push({ event: 'coordinator-silent', node: coordinator.node, silentMs: Math.round(silentMs) });
  } else if (!isNewCoordinator && isExpected) {
    reported.silentSinceMs.delete(coordinator.node);
    effects.report.push({ event: 'coordinator-heard', node: coordinator.node });
  }
}

/** Reports each change in this node's view once. */
export function reportChanges(state: NodeState, effects: Effects): void {
  reportDown(state, effects);
  reportMoves(state, effects);
  reportHandovers(state, effects);
  const { chain, coordinator, reported } = state;
  if ((chain.phase !== reported.phase || chain.endReason !== reported.endReason) && state.chainComplete) {
    [reported.phase, reported.endReason] = [chain.phase, chain.endReason];
    effects.report.push({ event: 'phase', phase: chain.phase, reason: chain.endReason, message: chain.endMessage });
  }
  const isNewCoordinator =
    coordinator !== null && (coordinator.term !== reported.coordinator?.term || coordinator.node !== reported.coordinator.node);
  if (isNewCoordinator) {
    reported.coordinator = coordinator;
    reported.coordinatorSinceMs = state.nowMs;
    reportStatusSoon(state);
    effects.report.push({ event: 'coordinator', node: coordinator.node, term: coordinator.term });
  }
  reportSilence(state, effects, isNewCoordinator);
  reportCommittee(state, effects);
  reportCommands(state, effects);
}
