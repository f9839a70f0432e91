// Computes each group's current scale factor and its last non-zero factor from the scale commands in the swarm's log,
// so that all pages agree, also after a reload.

import { scaleCommandsFor } from '../../plan/load-profile.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import type { GroupFactor } from '../protocol.ts';

export function factorsOf(groups: readonly string[], scales: readonly ScaleCommand[]): GroupFactor[] {
  return groups.map((group) => {
    const factors = [1, ...scaleCommandsFor(group, scales).map(({ factor }) => factor)];
    return { group, factor: factors.at(-1) ?? 1, resumeFactor: factors.findLast((factor) => factor > 0) ?? 1 };
  });
}
