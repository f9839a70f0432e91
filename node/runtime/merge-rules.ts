// Which windows a voter may merge (report/merge-windows.ts), according to its copy of the log.

import type { NodeState } from '../core/state.ts';
import type { MergeRules } from '../report/merge-windows.ts';
import { PLACE_LABELS } from '../report/places.ts';

export function mergeRulesOf({ chain, facts, fold }: NodeState): MergeRules {
  return {
    t0SwarmMs: chain.t0SwarmMs,
    placeOf(node) {
      const labels = facts.hellos.get(node)?.body.capabilities.labels;
      if (labels === undefined || chain.roster.get(node)?.role !== 'load') return null;
      return JSON.stringify(PLACE_LABELS.map((label) => labels[label]));
    },
    // Only a decision that a later coordinator voids can still make such a claim lose.
    isSettled: (claimId, node) => fold?.holders.get(claimId) === node && facts.claims.get(claimId)?.size === 1,
  };
}
