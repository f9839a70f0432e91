// Decides whose samples count for a claim (P3). A claim almost always has one rightful author. Two nodes can claim the
// same shard and epoch if a deposed coordinator made a decision that its successor never received, and then the
// effective chain determines the owner.

import type { MergeRules } from '../../core/delivery/merge-windows.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { LOCATION_LABELS } from '../../results/measure/locations.ts';

export function isClaimWinner(state: NodeState, claimId: string, node: NodeId): boolean {
  const authors = state.facts.claims.get(claimId);
  // Samples may arrive before the claim entry. Assume that the sender claimed the shard; this is checked again when the
  // run is evaluated.
  if (authors === undefined || authors.size === 0) return true;
  if (authors.size === 1) return authors.has(node);
  return state.assignmentState?.holders.get(claimId) === node;
}

/** Returns which windows a voter may merge (core/delivery/merge-windows.ts). */
export function mergeRulesOf({ chain, facts, assignmentState }: NodeState): MergeRules {
  return {
    t0SwarmMs: chain.t0SwarmMs,
    locationOf(node) {
      const labels = facts.hellos.get(node)?.body.capabilities.labels;
      if (labels === undefined || chain.roster.get(node)?.role !== 'load') return null;
      return JSON.stringify(LOCATION_LABELS.map((label) => labels[label]));
    },
    // Such a claim can still lose only if a later coordinator voids its decision.
    isSettled: (claimId, node) => assignmentState?.holders.get(claimId) === node && facts.claims.get(claimId)?.size === 1,
  };
}
