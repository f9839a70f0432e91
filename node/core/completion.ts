// Ends a run with its last endpoint. A node appends `complete` once the endpoints of all its shards have done their
// work, and the coordinator ends the run when that holds for the current claim on every shard. A shard that moves must
// be completed again by its new owner, so a lost node never shortens a run.

import type { Plan } from '../plan/plan-types.ts';
import { append } from './append.ts';
import type { Effects } from './events.ts';
import { claimKey } from './facts.ts';
import { type NodeState, type OwnedShard, swarmNow } from './state.ts';

/** Most runs complete at their planned end, where an entry from every node would gain nothing. */
const REMAINING_MS_MIN = 500;

export function announceCompletion(state: NodeState, effects: Effects, plan: Plan): void {
  const { phase, t0SwarmMs } = state.chain;
  if (phase !== 'running' || t0SwarmMs === null || swarmNow(state) > t0SwarmMs + plan.durationMs - REMAINING_MS_MIN) return;
  const unannounced: OwnedShard[] = [];
  for (const shard of state.owner.owned.values()) {
    if (shard.completion === 'unannounced') unannounced.push(shard);
    else if (shard.completion === undefined && plan.shards[shard.claim.shard]?.kind === 'endpoints') return;
  }
  if (unannounced.length === 0) return;
  for (const shard of unannounced) shard.completion = 'announced';
  append(state, effects, 'complete', { claims: unannounced.map(({ claim }) => claim) });
}

/** A run with faults lasts as planned, because they, their recovery and the checks of the steady state are scheduled in that time. */
export function isLoadComplete({ facts, assignment }: NodeState, plan: Plan): boolean {
  if (assignment === null || facts.completions.size === 0 || facts.commands.some(({ entry }) => entry.kind === 'fault')) return false;
  return plan.shards.every(
    ({ id, kind }) => kind !== 'endpoints' || facts.completions.has(`${claimKey(id, assignment.epochs[id] ?? 0)}/${assignment.owners[id]}`),
  );
}
