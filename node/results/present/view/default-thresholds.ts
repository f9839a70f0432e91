// The table of the default thresholds, each with the worst value that it measured.

import { formatValue } from '../../../stats/units.ts';
import type { DefaultThresholdResult } from '../../schemas/summary-types.ts';
import { THRESHOLD_STATES } from './run.ts';
import { buildTable, type TableSection } from './table.ts';

const STATES = {
  pass: { ...THRESHOLD_STATES.pass, tone: 'good' },
  fail: { ...THRESHOLD_STATES.fail, tone: 'bad' },
  note: { text: 'note', short: '!', tone: 'warn' },
  off: { text: 'off', short: '-', tone: 'dim' },
} as const;

const detailOf = ({ subject = {}, why }: DefaultThresholdResult): string =>
  [Object.values(subject).join(', '), why].filter(Boolean).join('; ');

export const defaultThresholdTable = (results: readonly DefaultThresholdResult[] = []): TableSection => ({
  title: 'Default thresholds',
  note: 'excused losses do not count, nor 4xx in failed_requests',
  ...buildTable(results, [
    { title: 'result', short: '', kind: 'status', cell: ({ state }) => STATES[state] },
    { title: 'threshold', short: '', kind: 'text', cell: ({ selector }) => selector },
    { title: 'condition', short: '', kind: 'text', tone: 'dim', cell: ({ expression }) => expression },
    {
      title: 'measured',
      short: '',
      isBold: true,
      cell: ({ observed, unit, state }) => ({ text: formatValue(observed, unit), tone: STATES[state].tone }),
    },
    { title: 'worst in', short: '', kind: 'text', isFlexible: true, tone: 'dim', cell: detailOf },
  ]),
});
