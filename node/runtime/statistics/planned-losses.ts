// Counts the endpoint sessions that a planned node loss may have prevented from starting. A session that is shorter
// than the takeover never runs, and must not count as a shortfall of the generator. Only the lost node's shards are
// counted, and only until the swarm detected the loss.

import type { NodeState } from '../../core/state.ts';
import { forEachSession } from '../../plan/endpoint-sessions.ts';
import type { Plan, ScaleCommand } from '../../plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../plan/scenario-types.ts';
import type { PlannedNodeLoss } from '../../results/judge/fault-reasons.ts';

/** The node's last windows are lost with it, including their counts of started sessions. */
const UNREPORTED_MS = 2000;

export interface PlannedLosses {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  readonly scales: readonly ScaleCommand[];
  /** The nodes that claimed each shard, by `shard.epoch`. */
  readonly claims: NodeState['facts']['claims'];
  /** In milliseconds since T0, each from the fault until the node was declared down. */
  readonly losses: readonly Pick<PlannedNodeLoss, 'node' | 'fromMs' | 'toMs'>[];
}

export function sessionsLostOnPurpose({ scenario, plan, scales, claims, losses }: PlannedLosses, group: ValidGroup): number {
  let count = 0;
  for (const [key, owners] of claims) {
    const shard = plan.shards[Number.parseInt(key, 10)];
    const loss = losses.find(({ node }) => owners.has(node));
    if (loss === undefined || shard?.kind !== 'endpoints' || shard.groupIndex !== group.index) continue;
    forEachSession(scenario, group, scales, shard, (_slot, _session, startMs) => {
      if (startMs >= loss.fromMs - UNREPORTED_MS && startMs <= loss.toMs) count += 1;
    });
  }
  return count;
}
