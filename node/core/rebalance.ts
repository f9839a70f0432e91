// Gives nodes that joined during the load their share of a group that is scaled above its plan. The added endpoints belong
// to the group's running shards, so some of those move. Every node computes the same moves. An owner stops its shards
// among them, and appends their checkpoints and a `yield` entry. Only then does the coordinator decide their `move`, so
// no lease has to expire (P3) and no work is repeated (P4).

import { scaleCommandsFor } from '../plan/load-profile.ts';
import type { Plan, ShardId } from '../plan/plan-types.ts';
import { append } from './append.ts';
import { placeShards, shardsForJoiners } from './assign.ts';
import type { ChainView } from './chain.ts';
import type { Effects } from './events.ts';
import { claimKey } from './facts.ts';
import { hasCoordinatorContact, hasLeft, isResponsive } from './leader.ts';
import type { Claim, NodeId, RosterMember } from './messages.ts';
import { sinceT0Ms, stopShards } from './owned-shards.ts';
import { appendProgressOf } from './progress/checkpoints.ts';
import { recordKey } from './progress/records.ts';
import { type LeaderState, type NodeState, type OwnedShard, operatorCommandsOf } from './state.ts';

/** The endpoints of a moved shard join again about as fast as those of a step, because their load is missing meanwhile. */
export const MOVED_STARTS_PER_S = 1_000;
/** A shard that ends sooner is not worth moving. */
const REMAINING_MS_MIN = 5000;
/** A shard starts nothing while it waits for its slowest endpoint. The verdict tolerates this fraction of missing load. */
const GRACE = { fractionOfRemaining: 0.1, msMin: 2000 } as const;

/** Returns the plan with the costs after the latest scale commands, and the shards that these have enlarged. */
function scaledPlanOf(state: NodeState, plan: Plan): { readonly plan: Plan; readonly enlarged: ReadonlySet<ShardId> } {
  const { scales } = operatorCommandsOf(state, state.chain.manifest?.runId ?? '');
  const elapsedMs = sinceT0Ms(state) ?? 0;
  const enlarged = new Set<ShardId>();
  const shards = plan.shards.map((shard) => {
    if (shard.stopMs < elapsedMs + REMAINING_MS_MIN) return { ...shard, costMillicores: 0 };
    if (shard.kind === 'meetings' || shard.isSegment === true) return shard;
    const factor = scaleCommandsFor(plan.groupNames?.[shard.groupIndex] ?? '', scales).at(-1)?.factor ?? 1;
    if (factor > 1) enlarged.add(shard.id);
    return { ...shard, costMillicores: shard.costMillicores * factor };
  });
  return { plan: { ...plan, shards }, enlarged };
}

/** Returns the admissions after the start, with a node that was admitted again listed each time. */
function lateAdmissions({ decisions }: ChainView): NodeId[] {
  const startIndex = decisions.findIndex((entry) => entry.kind === 'phase' && entry.body.phase === 'running');
  return decisions.slice(startIndex).flatMap((entry) => (entry.kind === 'roster' ? entry.body.add.map(({ node }) => node) : []));
}

export const presentMembers = (state: NodeState): RosterMember[] =>
  [...state.chain.roster.values()].filter(({ node }) => !state.chain.down.has(node) && !hasLeft(state, node));

/** Returns the claims that their owners have yielded, and that have not moved yet. */
function yieldedClaims({ assignment, facts }: NodeState): (Claim & { readonly releaseSeq: number })[] {
  if (facts.yields.size === 0 || assignment === null) return [];
  return assignment.owners.flatMap((node, shard) => {
    const claim = { shard, epoch: assignment.epochs[shard] ?? 0 };
    const releaseSeq = node === null ? undefined : facts.yields.get(recordKey(claim, node));
    return releaseSeq === undefined ? [] : { ...claim, releaseSeq };
  });
}

/** Begins to stop this node's part of the moves. It does so once for each scale command and admission, so shards cannot circle. */
function stopForJoiners(state: NodeState, effects: Effects, plan: Plan): void {
  const { owner, chain, assignment, coordinator, config } = state;
  if (owner.balanced.chain === chain || assignment === null || !state.chainComplete) return;
  // The shards would pause until a coordinator can move them.
  if (!hasCoordinatorContact(state) || owner.settledTerm !== coordinator?.term) return;
  if (owner.owned.values().some(({ stage }) => stage === 'stopping')) return;
  if (yieldedClaims(state).some(({ shard }) => assignment.owners[shard] === config.self)) return;
  const joiners = lateAdmissions(chain);
  const key = `${operatorCommandsOf(state, chain.manifest?.runId ?? '').scales.length}/${joiners.length}`;
  const isNew = key !== owner.balanced.key;
  owner.balanced = { chain, key };
  if (!isNew || joiners.length === 0) return;
  const scaled = scaledPlanOf(state, plan);
  const request = { plan: scaled.plan, previous: assignment, nodes: presentMembers(state), movable: scaled.enlarged };
  const shards = shardsForJoiners(request, new Set(joiners))
    .flatMap((id) => owner.owned.get(id) ?? [])
    .filter(({ stage }) => stage === 'running');
  for (const shard of shards) shard.isYielding = true;
  const remainingMs = Math.min(...shards.map(({ claim }) => plan.shards[claim.shard]!.stopMs)) - (sinceT0Ms(state) ?? 0);
  const graceMs = Math.min(plan.gracefulStopMs, Math.max(GRACE.msMin, remainingMs * GRACE.fractionOfRemaining));
  stopShards(state, effects, shards, graceMs, 'the shard moves to a node that has joined');
}

const hasStoppedToYield = ({ isYielding, stage }: OwnedShard): boolean => isYielding === true && stage === 'ready';

/** The owner's periodic work. Call it before load is started, which would start the stopped shards again. */
export function yieldTick(state: NodeState, effects: Effects, plan: Plan): void {
  const { owner, chain } = state;
  if (chain.phase !== 'running' || chain.manifest?.isPlacementFixed === true) return;
  const claims: Claim[] = [];
  for (const shard of owner.owned.values()) if (hasStoppedToYield(shard)) claims.push(shard.claim);
  if (claims.length === 0) return stopForJoiners(state, effects, plan);
  for (const { shard } of claims) owner.owned.delete(shard);
  appendProgressOf(state, effects, claims);
  append(state, effects, 'yield', { claims });
}

/** Returns whether the previous owner of the shard yielded it. */
export function wasYielded({ assignmentState, facts }: NodeState, { shard, epoch }: Claim): boolean {
  const holder = assignmentState?.holders.get(claimKey(shard, epoch - 1));
  return holder !== undefined && facts.yields.has(recordKey({ shard, epoch: epoch - 1 }, holder));
}

/** Gives yielded shards to the least loaded nodes that respond. If the joiner has failed meanwhile, they may return to their owner. */
export function moveYieldedShards(state: NodeState, effects: Effects, leader: LeaderState): void {
  const { plan, assignment, chain, config, nowMs } = state;
  const yielded = yieldedClaims(state);
  if (yielded.length === 0 || plan === null || assignment === null || nowMs < leader.settledAtMs) return;
  const { owners } = placeShards({
    plan: scaledPlanOf(state, plan).plan,
    previous: assignment,
    nodes: presentMembers(state).filter(({ node }) => node === config.self || isResponsive(state, leader, node)),
    movable: new Set(yielded.map(({ shard }) => shard)),
    onlyTo: null,
  });
  const moves = yielded.flatMap((claim) => {
    const to = owners[claim.shard] ?? null;
    return to === null ? [] : { ...claim, to };
  });
  if (moves.length > 0) append(state, effects, 'move', { term: leader.term, previous: chain.tip, moves });
}
