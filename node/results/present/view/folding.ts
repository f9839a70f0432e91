// Decides which tables the HTML report and the console fold. It suits only tables that mark each problem with a tone.

import { plural } from '../../../stats/units.ts';
import { EMPTY_CELL, type Table } from './table.ts';

/** Returns the text that stands for a folded table. Returns null if a cell shows a problem or was not measured. */
export function foldLabel({ rows }: Table): string | null {
  const needsAttention = rows.flat().some(({ text, tone }) => tone === 'bad' || tone === 'warn' || text === EMPTY_CELL);
  return needsAttention ? null : `No problems in ${plural(rows.length, 'row')}`;
}
