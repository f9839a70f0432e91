// Every node computes the same assignment from the same decisions, at a cost of O(shards × nodes). The simulated nodes
// of a large swarm share one cached result, and each is charged the CPU time that the computation would have taken.

import { type AssignmentState, assignmentOf } from '../../node/core/chain.ts';
import { COST_MS } from './costs.ts';
import { occupy } from './event-loop.ts';
import type { SimNode, SimWorld } from './world.ts';

/** Keyed by the last decision, which identifies all earlier ones. Entries are never shared between simulations. */
const cache = new WeakMap<object, AssignmentState>();

/** `assignmentOf` mutates the state that it continues from, and other nodes still use that state. */
function copyOf(fold: AssignmentState): AssignmentState {
  const copy = (value: unknown): unknown => (value instanceof Map ? new Map(value) : value instanceof Set ? new Set(value) : value);
  return Object.fromEntries(Object.entries(fold).map(([name, value]) => [name, copy(value)])) as unknown as AssignmentState;
}

export function sharedAssignmentOf(world: SimWorld, node: SimNode): typeof assignmentOf {
  return (plan, chain, policy, known) => {
    const last = chain.decisions.at(-1);
    if (last === undefined) return assignmentOf(plan, chain, policy, null);
    let fold = cache.get(last);
    if (fold === undefined) {
      fold = assignmentOf(plan, chain, policy, known === null ? null : copyOf(known));
      cache.set(last, fold);
    }
    const placedShards = Math.max(0, fold.holders.size - (known?.holders.size ?? 0));
    occupy(world, node.usage.loop, placedShards * fold.roster.size * COST_MS.score);
    return fold;
  };
}
