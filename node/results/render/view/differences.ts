// The statistical results of a comparison as tables: each difference with its confidence interval, and each budget.

import { formatChangePercent, formatMeasured, formatValue } from '../../../stats/units.ts';
import { type BudgetResult, type BudgetVerdict, budgetChange } from '../../compare/evaluate.ts';
import { type Difference, isPrimaryStatistic, type RunComparisonResult, VERDICTS } from '../../compare/runs.ts';
import { formatPerSecond } from './metrics.ts';
import { buildTable, EMPTY_CELL, type Table, type TableCell } from './table.ts';

const VERDICT_TONES = { worse: 'bad', better: 'good', changed: 'warn', 'cannot tell': 'dim', same: 'dim' } as const;

export const differenceName = ({ of, name, statistic }: Difference): string =>
  `${name} ${statistic !== 'share' ? statistic : of === 'request' ? 'failed' : 'rate'}`;

function valueText({ unit, statistic }: Difference, value: number | null): string {
  if (value === null) return EMPTY_CELL;
  return statistic === 'per s' ? formatPerSecond(value, unit) : formatValue(value, unit);
}

/** Formats a change, or a range of changes: in points for a ratio, and otherwise relative to `first` unless that is zero. */
function changeText(difference: Difference, first: number, ...changes: number[]): string {
  const isRatio = difference.unit === 'percent';
  const magnitude = (size: number): string =>
    isRatio ? (size * 100).toFixed(2) : first === 0 ? valueText(difference, size) : formatChangePercent(size / Math.abs(first));
  const signed = changes.map((change) => `${change < 0 ? '-' : '+'}${magnitude(Math.abs(change))}`);
  return `${signed.join(' to ')}${isRatio ? ' points' : first === 0 ? '' : ' %'}`;
}

function estimateText(difference: Difference): string {
  const { first, second } = difference;
  if (first === null || second === null) return first === null ? 'new' : 'gone';
  return first === second ? '' : changeText(difference, first, second - first);
}

function intervalText(difference: Difference): string {
  const { first, interval } = difference;
  return first === null || interval === null ? '' : changeText(difference, first, interval.low, interval.high);
}

/** The column titles of the two compared runs. */
export type RunTitles = readonly [first: string, second: string];
const RUN_TITLES: RunTitles = ['first', 'second'];

export const differenceTable = (differences: readonly Difference[], titles = RUN_TITLES): Table => ({
  leading: ['statistic', 'verdict'],
  ...buildTable(differences, [
    { title: 'statistic', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: differenceName },
    { title: titles[0], optional: 1, cell: (row) => valueText(row, row.first) },
    { title: titles[1], cell: (row) => valueText(row, row.second) },
    { title: 'change', cell: estimateText },
    { title: '95 % interval', cell: intervalText },
    { title: 'based on', kind: 'text', only: 'document', cell: ({ interval, method }) => (interval === null ? '' : method) },
    { title: 'verdict', short: '', kind: 'status', cell: ({ verdict }) => ({ text: verdict, tone: VERDICT_TONES[verdict] }) },
  ]),
});

/** For example `2 worse, 5 cannot tell, 21 same`. */
export function comparisonSentence({ differences }: RunComparisonResult): string {
  const counts = VERDICTS.flatMap((verdict) => {
    const { length } = differences.filter((difference) => difference.verdict === verdict);
    return length === 0 ? [] : `${length} ${verdict}`;
  });
  return counts.join(', ') || 'nothing was measured';
}

export const isDifferent = ({ verdict }: Difference): boolean => verdict !== 'same' && verdict !== 'cannot tell';

/** Selects the rows for a short table: all significant differences, and the p95 of every request. */
export const leadingDifferences = ({ differences }: RunComparisonResult): Difference[] =>
  differences.filter((difference) => isDifferent(difference) || isPrimaryStatistic(difference));

const BUDGET_STATES = {
  pass: { text: 'met', short: '✓', tone: 'good' },
  fail: { text: 'exceeded', short: '✗', tone: 'bad' },
  chance: { text: 'may be noise', short: '~', tone: 'warn' },
  'no-samples': { text: 'no samples', short: '?', tone: 'bad' },
} as const;

export function budgetOutcome({ exit }: BudgetVerdict): { readonly word: string; readonly tone: 'good' | 'warn' | 'bad' } {
  if (exit === 'pass') return { word: 'PASS', tone: 'good' };
  return exit === 'generatorOverloaded' ? { word: 'TAINTED', tone: 'warn' } : { word: 'FAIL', tone: 'bad' };
}

export function budgetTable(results: readonly BudgetResult[], titles = RUN_TITLES): Table {
  const tonedCell = ({ state }: BudgetResult, text: string): TableCell => ({ text, tone: BUDGET_STATES[state].tone });
  const measured = ({ second, limit, unit }: BudgetResult): string =>
    second === null ? EMPTY_CELL : formatMeasured(second, limit ?? second, unit);
  // The terminal shows the state as a symbol, and only two of the symbols need an explanation.
  const explanation = ({ state }: BudgetResult): string => (state === 'pass' || state === 'fail' ? '' : BUDGET_STATES[state].text);
  return buildTable(results, [
    { title: 'result', short: '', kind: 'status', cell: ({ state }) => BUDGET_STATES[state] },
    { title: 'statistic', short: '', kind: 'text', isFlexible: true, cell: ({ what }) => what },
    { title: 'budget', tone: 'dim', cell: ({ budget }) => budget },
    { title: titles[0], cell: ({ first, unit }) => (first === null ? EMPTY_CELL : formatValue(first, unit)) },
    { title: titles[1], cell: (result) => tonedCell(result, measured(result)) },
    { title: 'change', cell: (result) => tonedCell(result, budgetChange(result)) },
    { title: 'limit', optional: 1, tone: 'dim', cell: ({ limit, unit }) => (limit === null ? EMPTY_CELL : formatValue(limit, unit)) },
    { title: '', kind: 'text', only: 'terminal', cell: (result) => tonedCell(result, explanation(result)) },
  ]);
}
