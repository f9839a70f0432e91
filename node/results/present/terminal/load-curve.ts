// Sparklines of the planned and the active load, for the full summary.

import { formatCount } from '../../../stats/units.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import type { TerminalPage } from './page.ts';

const LEVELS = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/** Draws values as one line of block characters, scaled to `max`. A character that covers several values shows their maximum. */
export function loadSparkline(values: readonly number[], max: number, width: number): string {
  if (values.length === 0 || max <= 0) return '';
  const columns = Math.min(width, values.length);
  return Array.from({ length: columns }, (_, column) => {
    const part = values.slice(Math.floor((column * values.length) / columns), Math.floor(((column + 1) * values.length) / columns));
    const value = Math.max(...part);
    // A positive value is never drawn as a blank.
    return LEVELS[value <= 0 ? 0 : Math.max(1, Math.round((Math.min(value, max) / max) * 8))];
  }).join('');
}

export function loadCurveLines({ load }: Summary, { width, style }: TerminalPage): string[] {
  const { planned, active } = load.curve;
  const max = Math.max(0, ...planned, ...active);
  if (max === 0) return [];
  const room = Math.max(10, Math.min(60, width - 28));
  const activeLine = `    ${style.dim('active ')}  ${style.good(loadSparkline(active, max, room))}  ${style.dim(`peak ${formatCount(Math.max(0, ...active))}`)}`;
  // A report that was rebuilt without facts.json has no planned load.
  return planned.some((level) => level > 0)
    ? [`    ${style.dim('planned')}  ${loadSparkline(planned, max, room)}`, activeLine]
    : [activeLine];
}
