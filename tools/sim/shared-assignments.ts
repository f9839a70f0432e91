// Every node computes the same assignment from the same decisions, at a cost of O(shards × nodes). The simulated nodes
// of a large swarm share one cached result, and each is charged the CPU time that the computation would have taken.

import { type AssignmentState, assignmentOf } from '../../node/core/chain.ts';
import { COST_MS } from './costs.ts';
import { occupy } from './event-loop.ts';
import type { SimNode, SimWorld } from './world.ts';

/** Keyed by the last decision, which identifies all earlier ones. Entries are never shared between simulations. */
const cache = new WeakMap<object, AssignmentState>();

/** `assignmentOf` mutates the state that it continues from, and other nodes still use that state. */
function copyOf(state: AssignmentState): AssignmentState {
  const copy = (value: unknown): unknown => (value instanceof Map ? new Map(value) : value instanceof Set ? new Set(value) : value);
  return Object.fromEntries(Object.entries(state).map(([name, value]) => [name, copy(value)])) as unknown as AssignmentState;
}

export function sharedAssignmentOf(world: SimWorld, node: SimNode): typeof assignmentOf {
  return (plan, chain, policy, previous) => {
    const last = chain.decisions.at(-1);
    if (last === undefined) return assignmentOf(plan, chain, policy, null);
    let state = cache.get(last);
    if (state === undefined) {
      state = assignmentOf(plan, chain, policy, previous === null ? null : copyOf(previous));
      cache.set(last, state);
    }
    const placedShards = Math.max(0, state.holders.size - (previous?.holders.size ?? 0));
    occupy(world, node.usage.loop, placedShards * state.roster.size * COST_MS.score);
    return state;
  };
}
