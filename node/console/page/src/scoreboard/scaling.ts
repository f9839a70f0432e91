// Converts the scale buttons to operator commands: one command for all groups if they end up with the same factor,
// otherwise one per group. Pause and Resume derive from the swarm's state (GroupFactor), so they survive a reload.

import { FACTOR_MAX } from '../../../limits.ts';
import type { CommandRequest, GroupFactor } from '../../../protocol.ts';

export const ALL_GROUPS_CHOICE = '*';

type Scale = Extract<CommandRequest, { order: 'scale' }>;

/** Returns the factor of the selected groups, or null if they differ. */
export function selectedFactor(factors: readonly GroupFactor[], chosen: string): number | null {
  const selected = chosenOf(factors, chosen);
  const first = selected[0]?.factor ?? 1;
  return selected.every(({ factor }) => factor === first) ? first : null;
}

const chosenOf = (factors: readonly GroupFactor[], chosen: string): readonly GroupFactor[] =>
  chosen === ALL_GROUPS_CHOICE ? factors : factors.filter(({ group }) => group === chosen);

export const isPaused = (factors: readonly GroupFactor[], chosen: string): boolean => {
  const selected = chosenOf(factors, chosen);
  return selected.length > 0 && selected.every(({ factor }) => factor === 0);
};

/** Rounds to three decimals, because repeated 10 % steps would produce unreadable numbers. */
const rounded = (factor: number): number => Math.round(Math.min(FACTOR_MAX, Math.max(0, factor)) * 1000) / 1000;

export function scaleCommands(factors: readonly GroupFactor[], chosen: string, to: (now: GroupFactor) => number): Scale[] {
  const selected = chosenOf(factors, chosen).map((now) => ({ order: 'scale' as const, group: now.group, factor: rounded(to(now)) }));
  const first = selected[0];
  if (chosen !== ALL_GROUPS_CHOICE || first === undefined) return selected;
  return selected.every(({ factor }) => factor === first.factor) ? [{ ...first, group: ALL_GROUPS_CHOICE }] : selected;
}

/** Returns the factors after the swarm has applied this command. */
export function factorsAfterCommand(
  factors: readonly GroupFactor[],
  { group, factor }: Pick<Scale, 'group' | 'factor'>,
): readonly GroupFactor[] {
  return factors.map((now) =>
    group === ALL_GROUPS_CHOICE || group === now.group ? { ...now, factor, resumeFactor: factor === 0 ? now.resumeFactor : factor } : now,
  );
}
