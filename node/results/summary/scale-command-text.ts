// Describes the operator commands that changed the load, for events and the verdict.

import type { ScaleCommand } from '../../plan/plan-types.ts';
import { formatDuration, plural } from '../../stats/units.ts';

const SHOWN = 4;

const whatOf = ({ group }: Pick<ScaleCommand, 'group'>): string => (group === '*' ? 'the load' : group);
function doneTo({ factor }: Pick<ScaleCommand, 'factor'>): string {
  // After several commands the factor is a product, so it is rounded to three digits.
  const times = Number(factor.toPrecision(3));
  return factor === 0 ? 'is paused' : times === 1 ? 'is back to the plan' : `is scaled x${times}`;
}

export const scaleCommandText = (command: Pick<ScaleCommand, 'group' | 'factor'>): string => `${whatOf(command)} ${doneTo(command)}`;

/** Returns an empty string if the load followed the plan until the end. */
export function scaleCommandsText(commands: readonly ScaleCommand[], endMs: number): string {
  const applied = commands.filter(({ atMs }) => atMs < endMs);
  const shown = applied.slice(0, SHOWN).map((command) => `${scaleCommandText(command)} from ${formatDuration(command.atMs)}`);
  return [...shown, ...(applied.length > SHOWN ? [plural(applied.length - SHOWN, 'more change')] : [])].join(', ');
}
