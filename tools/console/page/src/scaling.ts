// Converts the scale buttons to operator commands: one command for all groups if they end up with the same factor,
// otherwise one per group. Pause and Resume derive from the swarm's state (GroupFactor), so they survive a reload.

import { FACTOR_MAX } from '../../bounds.ts';
import type { GroupFactor, OrderRequest } from '../../protocol.ts';

export const ALL = '*';

type Scale = Extract<OrderRequest, { order: 'scale' }>;

/** Returns the factor of the selected groups, or null if they differ. */
export function factorOf(factors: readonly GroupFactor[], chosen: string): number | null {
  const own = chosenOf(factors, chosen);
  const first = own[0]?.factor ?? 1;
  return own.every(({ factor }) => factor === first) ? first : null;
}

const chosenOf = (factors: readonly GroupFactor[], chosen: string): readonly GroupFactor[] =>
  chosen === ALL ? factors : factors.filter(({ group }) => group === chosen);

export const isPaused = (factors: readonly GroupFactor[], chosen: string): boolean => {
  const own = chosenOf(factors, chosen);
  return own.length > 0 && own.every(({ factor }) => factor === 0);
};

/** Rounds to three decimals, because repeated 10 % steps would produce unreadable numbers. */
const rounded = (factor: number): number => Math.round(Math.min(FACTOR_MAX, Math.max(0, factor)) * 1000) / 1000;

export function ordersTo(factors: readonly GroupFactor[], chosen: string, to: (now: GroupFactor) => number): Scale[] {
  const own = chosenOf(factors, chosen).map((now) => ({ order: 'scale' as const, group: now.group, factor: rounded(to(now)) }));
  const first = own[0];
  if (chosen !== ALL || first === undefined) return own;
  return own.every(({ factor }) => factor === first.factor) ? [{ ...first, group: ALL }] : own;
}

/** Returns the factors after the swarm has applied this command. */
export function afterOrder(factors: readonly GroupFactor[], { group, factor }: Pick<Scale, 'group' | 'factor'>): readonly GroupFactor[] {
  return factors.map((now) =>
    group === ALL || group === now.group ? { ...now, factor, resumeFactor: factor === 0 ? now.resumeFactor : factor } : now,
  );
}
