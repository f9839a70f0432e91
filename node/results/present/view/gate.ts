// The table of the regression budgets that a run's summary records.

import type { Summary } from '../../schemas/summary-types.ts';
import { buildTable, measuredText, type TableSection, valueText } from './table.ts';

const STATES = {
  met: { text: 'met', short: '✓', tone: 'good' },
  failed: { text: 'failed', short: '✗', tone: 'bad' },
  undecided: { text: 'undecided', short: '~', tone: 'warn' },
} as const;

/** The table has no rows if the command had no budget. */
export function gateTable({ command }: Summary): TableSection {
  const { baseline = '', budgets = [] } = command?.gate ?? {};
  return {
    title: 'Budgets',
    note: `${budgets.filter(({ state }) => state === 'met').length} of ${budgets.length} met, compared with baseline ${baseline}`,
    ...buildTable(budgets, [
      { title: 'result', short: '', kind: 'status', cell: ({ state }) => STATES[state] },
      { title: 'statistic', short: '', kind: 'text', isFlexible: true, cell: ({ what }) => what },
      { title: 'budget', tone: 'dim', cell: ({ budget }) => budget },
      { title: 'baseline', cell: ({ first, unit }) => valueText(first, unit) },
      { title: 'this run', cell: (row) => ({ text: measuredText(row), tone: STATES[row.state].tone }) },
      { title: 'limit', tone: 'dim', cell: ({ limit, unit }) => valueText(limit, unit) },
    ]),
  };
}
