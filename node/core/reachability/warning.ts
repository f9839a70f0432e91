// Reads from the log whether the run depends on a single node (see redundancy.ts), and reports each change once.

import type { Effects } from '../events.ts';
import type { NodeState } from '../state.ts';

/** Returns the warning of the latest coordinator that has issued or withdrawn one. Other authors' entries do not count (P7). */
export function redundancyWarning({ facts, coordinators }: Pick<NodeState, 'facts' | 'coordinators'>): string | null {
  if (facts.redundancy.size === 0) return null;
  let warning: string | null = null;
  for (const { node, term } of coordinators.values()) {
    const entry = facts.redundancy.get(node);
    if (entry?.term === term) warning = entry.warning;
  }
  return warning;
}

export function reportRedundancy(state: NodeState, effects: Effects): void {
  const warning = redundancyWarning(state);
  if (warning === state.reachability.reportedWarning) return;
  state.reachability.reportedWarning = warning;
  effects.report.push({ event: 'redundancy', warning });
}
