// Describes the operator commands that changed the load, for events and the verdict.

import type { ScaleCommand } from '../../../plan/plan-types.ts';
import { formatElapsed, plural, truncatedList } from '../../../stats/units.ts';

const COMMANDS_SHOWN = 4;

const subjectOf = ({ group }: Pick<ScaleCommand, 'group'>): string => (group === '*' ? 'the load' : group);
function effectOf({ factor }: Pick<ScaleCommand, 'factor'>): string {
  // After several commands the factor is a product, so it is rounded to three digits.
  const rounded = Number(factor.toPrecision(3));
  return factor === 0 ? 'is paused' : rounded === 1 ? 'is back to the plan' : `is scaled x${rounded}`;
}

export const scaleCommandText = (command: Pick<ScaleCommand, 'group' | 'factor'>): string => `${subjectOf(command)} ${effectOf(command)}`;

/** Returns an empty string if the load followed the plan until the end. */
export function scaleCommandsText(commands: readonly ScaleCommand[], endMs: number): string {
  const applied = commands.filter(({ atMs }) => atMs < endMs);
  const texts = applied.map((command) => `${scaleCommandText(command)} from ${formatElapsed(command.atMs)}`);
  return truncatedList(texts, COMMANDS_SHOWN, (rest) => `, ${plural(rest, 'more change')}`);
}
