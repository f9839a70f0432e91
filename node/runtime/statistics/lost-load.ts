// Derives from the log and the plan which load was lost with a node: what its shards planned between its last window and
// their reassignment. Unlike the comparison of load levels, this also works in the first and last seconds of a run. The
// sessions that a planned loss prevented are counted separately.

import { claimKey } from '../../core/facts.ts';
import { RELEASED_SHARDS } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { forEachSession } from '../../plan/endpoint-sessions.ts';
import type { Plan, ScaleCommand } from '../../plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import type { PlannedNodeLoss } from '../../results/judge/fault-reasons.ts';
import { type Aggregate, lastWindowStartMs } from '../../results/measure/aggregate.ts';
import type { GroupFacts, NodeFacts } from '../../results/measure/summary-facts.ts';
import type { LoadedRun } from '../load-run.ts';

/** A node's load can have lasted this long from the start of its last window: that window, and the one that was open. */
const REPORTED_MS = 2000;

export interface LostLoadInit {
  /** The statistics thread has only a part of the node's state. */
  readonly state: Pick<NodeState, 'facts' | 'chain' | 'assignmentState'>;
  readonly run: Pick<LoadedRun, 'scenario' | 'plan'>;
  readonly aggregate: Pick<Aggregate, 'nodes' | 'claimsJudged'>;
  readonly scales: readonly ScaleCommand[];
  readonly lostNodes: readonly NodeFacts[];
  readonly endSwarmMs: number | null;
}

export function lostLoadOf(
  { state, run, aggregate, scales, lostNodes, endSwarmMs }: LostLoadInit,
  group: ValidGroup,
): Pick<GroupFacts, 'lostLoad'> {
  const { t0SwarmMs } = state.chain;
  if (lostNodes.length === 0 || t0SwarmMs === null || endSwarmMs === null) return {};
  const reportedClaims = new Set(aggregate.claimsJudged.values().map(({ claimId }) => claimId));
  const lostLoad = { endpointMs: 0, endpoints: 0, fromMs: Number.POSITIVE_INFINITY, toMs: 0, sessionsNotResumed: 0 };
  for (const [key, holder] of state.assignmentState?.holders ?? []) {
    const shard = run.plan.shards[Number.parseInt(key, 10)];
    if (shard?.groupIndex !== group.index || state.facts.completions.has(`${key}/${holder}`)) continue;
    const node = lostNodes.find((lost) => lost.node === holder);
    const lastKey = claimKey(shard.id, state.assignmentState?.assignment?.epochs[shard.id] ?? 0);
    // A claim that the node yielded or released earlier had ended before the loss.
    const endedWithLoss = (state.assignmentState?.departures.get(key)?.silentMs ?? RELEASED_SHARDS) !== RELEASED_SHARDS;
    if (node === undefined || (key !== lastKey && !endedWithLoss)) continue;
    const lastWindowMs = lastWindowStartMs(aggregate.nodes.get(holder)) - t0SwarmMs;
    const isResumed = key !== lastKey && reportedClaims.has(lastKey);
    const fromMs = Math.max(0, lastWindowMs + REPORTED_MS);
    const toMs = Math.min(endSwarmMs, (key === lastKey ? null : node.lostAtSwarmMs) ?? endSwarmMs) - t0SwarmMs;
    if (fromMs >= toMs) continue;
    let sessions = 0;
    forEachSession(run.scenario, group, scales, shard, (_slot, _session, startMs, stopMs) => {
      if (!isResumed && stopMs > lastWindowMs && startMs < endSwarmMs - t0SwarmMs) lostLoad.sessionsNotResumed++;
      const overlapMs = Math.min(stopMs, toMs) - Math.max(startMs, fromMs);
      if (overlapMs <= 0) return;
      sessions++;
      lostLoad.endpointMs += overlapMs;
      lostLoad.fromMs = Math.min(lostLoad.fromMs, Math.max(startMs, fromMs));
      lostLoad.toMs = Math.max(lostLoad.toMs, Math.min(stopMs, toMs));
    });
    lostLoad.endpoints += Math.min(sessions, shard.activeMax);
  }
  return lostLoad.endpointMs > 0 ? { lostLoad } : {};
}

interface PlannedLosses {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly scales: readonly ScaleCommand[];
  /** The nodes that claimed each shard, by `shard.epoch`. */
  readonly claims: NodeState['facts']['claims'];
  /** In milliseconds since T0, each from the fault until the node was declared down. */
  readonly losses: readonly Pick<PlannedNodeLoss, 'node' | 'fromMs' | 'toMs'>[];
}

/**
 * Counts the sessions that a planned node loss may have prevented from starting. A session that is shorter than the takeover
 * never runs, and must not count as a shortfall of the generator. The counts of the node's last windows are lost with it.
 */
export function sessionsLostOnPurpose({ scenario, plan, scales, claims, losses }: PlannedLosses, group: ValidGroup): number {
  let count = 0;
  for (const [key, owners] of claims) {
    const shard = plan.shards[Number.parseInt(key, 10)];
    const loss = losses.find(({ node }) => owners.has(node));
    if (loss === undefined || shard?.kind !== 'endpoints' || shard.groupIndex !== group.index) continue;
    forEachSession(scenario, group, scales, shard, (_slot, _session, startMs) => {
      if (startMs >= loss.fromMs - REPORTED_MS && startMs <= loss.toMs) count += 1;
    });
  }
  return count;
}
