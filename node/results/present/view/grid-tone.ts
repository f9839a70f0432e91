// Colors a cell in the grid of who heard whom.

import type { CellTone } from './table.ts';

const GOOD_FRACTION_MIN = 0.95;
const PARTIAL_FRACTION_MIN = 0.5;

export const gridTone = (fraction: number): CellTone =>
  fraction >= GOOD_FRACTION_MIN ? 'good' : fraction >= PARTIAL_FRACTION_MIN ? 'warn' : 'bad';
