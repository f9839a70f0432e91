// Derives from a voter's copy of the log which windows it may merge (core/delivery/merge-windows.ts).

import type { MergeRules } from '../../core/delivery/merge-windows.ts';
import type { NodeState } from '../../core/state.ts';
import { LOCATION_LABELS } from '../../results/measure/locations.ts';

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
