// Describes a load whose estimated CPU use exceeds what its nodes have. The estimate never stops such a run, because the
// taint check measures whether the generator kept up.

import { formatCores } from '../stats/units.ts';

export interface NodeLoad {
  readonly millicores: number;
  readonly capacityMillicores: number;
}

const CONSEQUENCE = 'if the generator falls behind, the run is tainted (exit 116) and needs more machines';

export const isOverloadWarning = (text: string): boolean => text.endsWith(CONSEQUENCE);

/** Returns null if the estimated load of every node is within its capacity. */
export function overloadWarning(nodes: readonly NodeLoad[]): string | null {
  const overloaded = nodes.filter(({ millicores, capacityMillicores }) => millicores > capacityMillicores);
  if (overloaded.length === 0) return null;
  const coresOf = (key: keyof NodeLoad): string => formatCores(overloaded.reduce((sum, node) => sum + node[key], 0));
  const subject = overloaded.length === nodes.length ? 'the load' : `the load on ${overloaded.length} of ${nodes.length} nodes`;
  const shortage = `${subject} may need ${coresOf('millicores')} cores at its peak, and ${coresOf('capacityMillicores')} are available`;
  return `${shortage}; ${CONSEQUENCE}`;
}
