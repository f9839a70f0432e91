// Helpers for the state machine of an owned shard: claimed -> ready -> running -> stopping -> ready or finished. They
// are shared by owner.ts (claiming and running), drain.ts (ending) and lifecycle.ts (readiness). Only the core changes
// stages; workers follow its effects.

import type { Plan } from '../plan/plan-types.ts';
import type { Effects } from './events.ts';
import { refOf } from './facts.ts';
import type { Claim, DecisionRef } from './messages.ts';
import { recordKey } from './progress/records.ts';
import { type NodeState, type OwnedShard, swarmNow } from './state.ts';

/** Returns the last decision that changes shard owners, which `ready` entries refer to. */
export function lastOwnershipDecision(state: NodeState): DecisionRef | null {
  const entry = state.chain.decisions.findLast(({ kind }) => kind === 'roster' || kind === 'down' || kind === 'move');
  return entry === undefined ? null : refOf(entry);
}

export const runningShards = ({ owner }: NodeState): OwnedShard[] => [...owner.owned.values()].filter(({ stage }) => stage === 'running');

/** Stops the load of these shards. The workers respond with 'load-stopped'. */
export function stopShards(state: NodeState, effects: Effects, shards: readonly OwnedShard[], graceMs: number, reason: string): void {
  if (shards.length === 0) return;
  for (const shard of shards) shard.stage = 'stopping';
  const isYield = shards.every(({ isYielding }) => isYielding);
  const isHandover = isYield || (state.leave === 'requested' && state.chain.phase === 'running');
  const claims = shards.map((shard) => shard.claim);
  effects.stop.push({ what: 'load', claims, graceMs, reason, ...(isHandover && { isHandover }), ...(isYield && { isYield }) });
}

/** Returns whether the effective chain assigns exactly this claim to this node, and the node has not released or yielded it. */
export function isAssignedToSelf(state: NodeState, claim: Claim): boolean {
  const { assignment, config, facts } = state;
  if (assignment === null || assignment.owners[claim.shard] !== config.self || assignment.epochs[claim.shard] !== claim.epoch) return false;
  const key = recordKey(claim, config.self);
  return !facts.releases.has(key) && !facts.yields.has(key) && !state.chain.down.has(config.self);
}

/** Returns the meeting indexes of a claimed meeting shard, or none for an endpoint shard. */
export function meetingsOf(plan: Plan, claim: Claim): number[] {
  const shard = plan.shards[claim.shard];
  return shard?.kind === 'meetings' ? Array.from({ length: shard.meetingCount }, (_, index) => shard.meetingFirst + index) : [];
}

/** Stops the load if the lease has expired. Runs first in every step, so that a paused node stops before it acts on any input. */
export function expireLeaseIfDue(state: NodeState, effects: Effects): void {
  const { owner } = state;
  if (owner.isLeaseExpired || state.nowMs < owner.grantUntilMs) return;
  owner.isLeaseExpired = true;
  owner.isSettled = false;
  const running = runningShards(state);
  if (running.length === 0) return;
  stopShards(state, effects, running, 0, 'the lease expired');
  effects.report.push({ event: 'lapsed', claims: running.length });
}

/** Returns milliseconds since T0 in swarm time: negative before T0, and null while T0 is unknown. */
export const sinceT0Ms = (state: NodeState): number | null =>
  state.chain.t0SwarmMs === null ? null : swarmNow(state) - state.chain.t0SwarmMs;
