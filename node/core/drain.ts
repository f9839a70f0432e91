// Ends a node's part in a run. Draining stops the load, waits for it to finish, tears down meetings, closes one more
// window and appends `done`. A node that leaves in mid-run instead releases its claims and appends `bye`, so that
// others take over immediately without waiting for failure detection.

import { append, appendHello } from './append.ts';
import { needsReplacement } from './committee.ts';
import type { Effects } from './events.ts';
import { departedNodes, resign } from './leader.ts';
import type { NodeId } from './messages.ts';
import { meetingsOf, runningShards, stopShards } from './owned-shards.ts';
import { appendOwnProgress } from './progress/checkpoints.ts';
import { isTeardownDue, isTeardownMeasured, provisionedMeetings, setupTick } from './provisioning.ts';
import { type NodeState, operatorCommandsOf } from './state.ts';

const isBusy = ({ owner, hasActiveFault }: NodeState): boolean =>
  hasActiveFault ||
  owner.leaving.size > 0 ||
  [...owner.owned.values()].some((shard) => shard.stage === 'running' || shard.stage === 'stopping');

/** Time that a node stays up after its last entry, so that the entry propagates. */
export const LINGER_MS = 400;

/** There is nothing to hand over before the roster, and no node to take it after the seal. */
export const needsHandover = ({ chain, config }: NodeState): boolean =>
  chain.phase !== 'sealed' && (config.role === 'load' || chain.phase !== 'forming');

function exitOfDeparture({ departure }: NodeState): NodeState['pendingExit'] {
  if (departure?.exit !== undefined) return { exit: departure.exit, message: departure.reason };
  return { exit: 'stoppedByOperator', message: departure === null ? 'asked to leave' : `asked to leave: ${departure.reason}` };
}

/** Stops all running shards, gracefully unless the operator said otherwise. */
export function stopLoad(state: NodeState, effects: Effects, reason: string): void {
  const { plan, chain } = state;
  const graceMs = operatorCommandsOf(state, chain.manifest?.runId ?? '').stop === 'now' ? 0 : (plan?.gracefulStopMs ?? 0);
  stopShards(state, effects, runningShards(state), graceMs, reason);
}

/** Performs one step of draining. Repeated until owner.ts can append `done`, at the next window. */
export function drain(state: NodeState, effects: Effects): void {
  const { owner, plan, chain } = state;
  stopLoad(state, effects, `draining: ${chain.endReason}`);
  if (isBusy(state) || owner.setup !== 'idle') return;
  const { facts, torndown } = provisionedMeetings(state);
  let isAwaitingTeardown = false;
  for (const shard of owner.owned.values()) {
    if (plan === null || plan.shards[shard.claim.shard]?.kind !== 'meetings' || shard.torndown) continue;
    isAwaitingTeardown = true;
    if (shard.stage === 'finished') continue;
    shard.stage = 'finished';
    const meetings = meetingsOf(plan, shard.claim).filter((meeting) => facts.has(meeting) && !torndown.has(meeting));
    effects.start.push({ what: 'teardown', claim: shard.claim, meetings });
  }
  if (isAwaitingTeardown || owner.lastWindowAfter > 0) return;
  if (chain.teardownNode === state.config.self && isTeardownMeasured(state) && isTeardownDue(state)) return setupTick(state, effects, true);
  owner.lastWindowAfter = owner.windowLast + 1;
  // A scout's last window keeps its full length, because thresholds read its rates, which are too coarse over a
  // fraction of a second.
  if (state.config.role === 'load') effects.start.push({ what: 'close-window' });
}

/** Cancels a drain that a deposed coordinator decided and its successor never received. The run continues. */
export function undoDrain(state: NodeState, effects: Effects): void {
  const { owner } = state;
  owner.lastWindowAfter = 0;
  if (!owner.doneWritten) return;
  owner.doneWritten = false;
  appendHello(state, effects);
}

/**
 * Returns whether a coordinator that is staying holds this node's windows, and those that it keeps for departed nodes.
 * A coordinator that is also leaving would take them with it.
 */
function isHandedOver(state: NodeState): boolean {
  const { config, owner, coordinator, facts, chain, windows } = state;
  const isStaying = coordinator !== null && !facts.byes.has(coordinator.node) && !facts.leaving.has(coordinator.node);
  const isSuccessor = (node: NodeId | null | undefined): boolean => isStaying && node === coordinator.node;
  const holdsDepartedWindows =
    chain.phase !== 'sealed' && [...departedNodes(state)].some((node) => node !== config.self && windows.held.has(node));
  if (holdsDepartedWindows && !isSuccessor(windows.handedOverTo)) return false;
  if (config.role === 'witness') return true;
  return isSuccessor(windows.confirmed?.by) && owner.doneWritten && (windows.confirmed?.upTo ?? 0) >= owner.windowLast;
}

/** Releases all claims and leaves, so that an instance that is being reclaimed hands over immediately instead of timing out. */
export function leaveSwarm(state: NodeState, effects: Effects): void {
  const { owner } = state;
  const reason = state.departure?.reason ?? 'this node is leaving';
  const graceMs = Math.min(state.plan?.gracefulStopMs ?? 0, state.departure?.graceMsMax ?? Number.POSITIVE_INFINITY);
  stopShards(state, effects, runningShards(state), graceMs, reason);
  if (isBusy(state)) return;
  if (state.leave === 'requested') {
    const claims = [...owner.owned.values()].filter((shard) => shard.stage !== 'finished').map((shard) => shard.claim);
    appendOwnProgress(state, effects);
    append(state, effects, 'release', { claims, reason });
    owner.lastWindowAfter = owner.windowLast + 1;
    state.leave = 'released';
    // A leaving coordinator resigns first, because only a successor can accept its last windows and reassign its shards.
    if (state.leader !== null && !state.leader.resigned) resign(state, effects, state.leader, reason);
    state.exitAtMs = state.nowMs + state.config.timing.flushMs;
    state.pendingExit = exitOfDeparture(state);
  }
  if (!isHandedOver(state) || needsReplacement(state) || state.facts.byes.has(state.config.self)) return;
  append(state, effects, 'bye', { reason: 'asked to leave' });
  state.exitAtMs = state.nowMs + LINGER_MS;
}
