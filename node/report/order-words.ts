// Describes the operator commands that changed the load, for events and the verdict.

import type { ScaleOrder } from '../plan/plan-types.ts';
import { formatDuration, plural } from './units.ts';

const SHOWN = 4;

const whatOf = ({ group }: Pick<ScaleOrder, 'group'>): string => (group === '*' ? 'the load' : group);
function doneTo({ factor }: Pick<ScaleOrder, 'factor'>): string {
  // After several commands the factor is a product, so it is rounded to three digits.
  const times = Number(factor.toPrecision(3));
  return factor === 0 ? 'is paused' : times === 1 ? 'is back to the plan' : `is scaled x${times}`;
}

export const orderText = (order: Pick<ScaleOrder, 'group' | 'factor'>): string => `${whatOf(order)} ${doneTo(order)}`;

/** Returns an empty string if the load followed the plan until the end. */
export function ordersText(orders: readonly ScaleOrder[], endMs: number): string {
  const carriedOut = orders.filter(({ atMs }) => atMs < endMs);
  const told = carriedOut.slice(0, SHOWN).map((order) => `${orderText(order)} from ${formatDuration(order.atMs)}`);
  return [...told, ...(carriedOut.length > SHOWN ? [plural(carriedOut.length - SHOWN, 'more change')] : [])].join(', ');
}
