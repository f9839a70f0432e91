// The statistical results of a comparison as sentences and tables: each difference with its confidence interval, and each
// budget. A value that has a budget gets its verdict from that budget alone.

import { formatChangePercent, formatMeasured, formatPercent, formatValue } from '../../../stats/units.ts';
import type { BudgetResult, BudgetVerdict } from '../../judge/compare/evaluate.ts';
import { type Difference, isPrimaryStatistic, type RunComparisonResult, SAMPLES_MIN, VERDICTS } from '../../judge/compare/runs.ts';
import { formatPerSecond } from './metrics.ts';
import { buildTable, type ColumnDefinition, EMPTY_CELL, measuredText, type Table, type TableCell } from './table.ts';

const VERDICT_TONES = { worse: 'bad', better: 'good', changed: 'warn', 'cannot tell': 'dim', same: 'dim' } as const;

const RATE_NAMES = { request: 'failed', stream: 'delivered', metric: 'rate' } as const;

const statisticName = ({ of, statistic }: Difference): string => (statistic === 'share' ? RATE_NAMES[of] : statistic);
export const differenceName = (difference: Difference): string => `${difference.name} ${statisticName(difference)}`;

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
  if (first === null || second === null) return first === null ? 'new' : (difference.gap ?? 'gone');
  return first === second ? '' : changeText(difference, first, second - first);
}

function intervalText(difference: Difference): string {
  const { first, interval } = difference;
  return first === null || interval === null ? '' : changeText(difference, first, interval.low, interval.high);
}

/** The column titles of the two compared runs. */
export type RunTitles = readonly [first: string, second: string];
const RUN_TITLES: RunTitles = ['first', 'second'];

export const differenceTable = (differences: readonly Difference[], titles = RUN_TITLES): Table =>
  buildTable(differences, [
    { title: 'statistic', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: differenceName },
    { title: titles[0], optional: 1, cell: (row) => valueText(row, row.first) },
    { title: titles[1], cell: (row) => valueText(row, row.second) },
    { title: 'change', cell: estimateText },
    { title: '95 % interval', cell: intervalText },
    { title: 'based on', kind: 'text', only: 'document', cell: ({ interval, method }) => (interval === null ? '' : method) },
    { title: 'verdict', short: '', kind: 'status', cell: ({ verdict }) => ({ text: verdict, tone: VERDICT_TONES[verdict] }) },
  ]);

type Change = Pick<BudgetResult, 'first' | 'second' | 'unit'> & { readonly gap?: string | undefined };

/** For example `order is 13 % slower (p50)`. */
function changePhrase(name: string, statistic: string | undefined, { first, second, unit, gap }: Change): string {
  if (gap !== undefined) return `${name} has no value: ${gap}`;
  if (first === null || second === null) return `${name} has no samples in the ${first === null ? 'first' : 'second'} run`;
  // The time that a request costs a server is no latency.
  if (unit === 'ms' && second > first && first > 0 && !/^\w+_per_(request|user)\b/.test(name))
    return `${name} is ${formatChangePercent(second / first - 1)} % slower${statistic === undefined ? '' : ` (${statistic.replace(/[()]/g, '')})`}`;
  const [from, to] = [first, second].map((value) => formatValue(value, unit));
  if (statistic === 'failed') return `${name} fails more often (${from} to ${to})`;
  if (statistic === 'delivered') return `${name} is delivered less (${from} to ${to})`;
  return `${name}${statistic === undefined ? '' : ` ${statistic}`} ${second > first ? 'rose' : 'fell'} from ${from} to ${to}`;
}

/** Describes the most serious regression. Without one, it claims no more than the rows below it show. */
export function comparisonHeadline({ differences }: RunComparisonResult): string {
  const [worst] = differences;
  if (worst?.verdict === 'worse') return changePhrase(worst.name, statisticName(worst), worst);
  const isUndecided = ({ verdict }: Difference): boolean => verdict === 'cannot tell';
  const primary = differences.filter(isPrimaryStatistic);
  if ((primary.length > 0 ? primary : differences).every(isUndecided)) return 'these runs cannot tell whether there is a regression';
  const undecidedCount = differences.filter(isUndecided).length;
  const caveat = undecidedCount === 0 ? '' : `, but cannot tell for ${undecidedCount} of ${differences.length} values`;
  return `these runs show no regression${caveat}`;
}

/** For example `2 worse, 5 cannot tell, 21 same`. */
export function verdictCounts({ differences }: RunComparisonResult): string {
  const counts = VERDICTS.flatMap((verdict) => {
    const { length } = differences.filter((difference) => difference.verdict === verdict);
    return length === 0 ? [] : `${length} ${verdict}`;
  });
  return counts.join(', ') || 'nothing was measured';
}

export const isDifferent = ({ verdict }: Difference): boolean => verdict !== 'same' && verdict !== 'cannot tell';

/** Removes the values that have a budget. A budget asks another question with another interval, so the two verdicts can differ. */
export function withoutBudgeted(comparison: RunComparisonResult, budget: BudgetVerdict | null): RunComparisonResult {
  const keys = new Set(budget?.results.map(({ key }) => key));
  return { ...comparison, differences: comparison.differences.filter(({ key }) => !keys.has(key)) };
}

/** Whether a metric restates a change of a request: it has the same values, or is a total or a phase such as `http_req_waiting`. */
function repeatsRequest(metric: Difference, request: Difference): boolean {
  if (
    metric.of !== 'metric' ||
    metric.isServer ||
    request.of !== 'request' ||
    metric.unit !== request.unit ||
    metric.verdict !== request.verdict
  )
    return false;
  const [type] = request.key.split(':');
  return metric.name.startsWith(`${type}_req`) || (metric.first === request.first && metric.second === request.second);
}

/** Whatever else runs on a host moves these metrics, so a change matters only as the context of a regression. */
const isBackground = ({ isServer, name }: Difference): boolean =>
  isServer === true && /^host_(cpu_|net_|tcp_|udp_|sockets|disk_|pressure|load|proxy_)/.test(name);

/** Selects the rows that are shown by default: the significant differences that neither have a budget nor repeat a request. */
export function notableDifferences(comparison: RunComparisonResult, budget: BudgetVerdict | null): Difference[] {
  const { differences } = comparison;
  const feltWorse = differences.some(({ verdict, isServer }) => verdict === 'worse' && !isServer);
  return withoutBudgeted(comparison, budget).differences.filter(
    (difference) =>
      isDifferent(difference) &&
      (feltWorse || !isBackground(difference)) &&
      !differences.some((other) => repeatsRequest(difference, other)),
  );
}

const BUDGET_STATES = {
  pass: { text: 'met', short: '✓', tone: 'good' },
  fail: { text: 'exceeded', short: '✗', tone: 'bad' },
  'no-samples': { text: 'no samples', short: '?', tone: 'bad' },
} as const;

const UNDECIDED_STATE = { text: 'undecided', short: '~', tone: 'warn' } as const;

const stateOf = ({ state, undecided }: BudgetResult) =>
  undecided === undefined && state !== 'chance' ? BUDGET_STATES[state] : UNDECIDED_STATE;

export function budgetOutcome({ exit, isInconclusive }: BudgetVerdict): { readonly word: string; readonly tone: 'good' | 'warn' | 'bad' } {
  if (isInconclusive) return { word: 'INCONCLUSIVE', tone: 'warn' };
  if (exit === 'pass') return { word: 'PASS', tone: 'good' };
  return exit === 'generatorOverloaded' ? { word: 'TAINTED', tone: 'warn' } : { word: 'FAIL', tone: 'bad' };
}

/** Formats the change as a percentage of the first run's value, or in points for a rate. */
export function budgetChange({ first, second, unit }: Change): string {
  if (first === null || second === null || first === second) return '';
  const sign = second > first ? '+' : '-';
  if (unit === 'percent') return `${sign}${formatPercent(Math.abs(second - first)).replace(' %', '')} points`;
  return first === 0 ? 'new' : `${sign}${formatChangePercent(Math.abs(second / first - 1))} %`;
}

function detectableText({ first, unit, undecided }: BudgetResult): string {
  const change = undecided?.detectableChange ?? null;
  if (first === null || change === null) return '';
  return first === 0 && unit !== 'percent' ? `+${formatValue(change, unit)}` : budgetChange({ first, second: first + change, unit });
}

/** Rounds up, because the estimate is rough. */
function neededText(neededMs: number): string {
  if (neededMs <= 90_000) return `${Math.ceil(neededMs / 10_000) * 10} s`;
  return neededMs <= 5_400_000 ? `${Math.ceil(neededMs / 60_000)} min` : `${Math.ceil(neededMs / 3_600_000)} h`;
}

/** Says what the runs could have shown about an undecided budget. */
export function undecidedSentence(result: BudgetResult): string {
  const { what, second, undecided } = result;
  if (second === null) return `${what}: the second run has no samples of it; if that is intended, compare with a newer run`;
  if (undecided?.changedMeaning !== undefined) return `${what} is not comparable, because ${undecided.changedMeaning}; save a new baseline`;
  if (undecided?.isAllLate) return `${what}: the generator was late in one run, which could explain the result; repeat that run`;
  const neededMs = undecided?.neededMs ?? null;
  const advice = neededMs === null ? 'no run can prove a budget of zero' : `runs of about ${neededText(neededMs)} should decide it`;
  return `${what}: the smallest change that these runs could have shown to exceed the budget is ${detectableText(result)}; ${advice}`;
}

/** Returns the details below the headline: why the runs cannot be compared, or what it takes to decide. */
export function budgetDetails({ obstacles, isInconclusive, results }: BudgetVerdict): readonly string[] {
  if (!isInconclusive) return obstacles;
  const [ownMs = 0, ...othersMs] = results.map(({ undecided }) => undecided?.neededMs ?? 0);
  const longestMs = othersMs.reduce((longest, each) => Math.max(longest, each), ownMs);
  const forAll =
    neededText(longestMs) === neededText(ownMs) ? [] : [`to decide every budget, run both tests for about ${neededText(longestMs)}`];
  return [undecidedSentence(results[0]!), ...forAll];
}

/** Summarizes the verdict, and names the budget that decided it. */
export function budgetSentence({ exit, isInconclusive, obstacles, results }: BudgetVerdict): string {
  const [worst] = results;
  const countOf = (isCounted: (result: BudgetResult) => boolean): string =>
    `${results.filter(isCounted).length} of ${results.length} budgets`;
  if (obstacles.length > 0) return obstacles[0]!.replace(/:.*/s, '');
  if (exit === 'thresholdFailed' && worst !== undefined) {
    const failed = countOf(({ state }) => state === 'fail' || state === 'no-samples');
    const caveat = worst.hasFewSamples ? `, in fewer than ${SAMPLES_MIN} samples` : '';
    return `${changePhrase(worst.name ?? worst.what, worst.statistic, worst)}${caveat}; ${failed} failed`;
  }
  if (isInconclusive && worst !== undefined) {
    const change = budgetChange(worst);
    const undecidedCount = countOf(({ undecided }) => undecided !== undefined);
    return `${worst.what}${change === '' ? '' : ` (${change})`} is undecided; these runs cannot decide ${undecidedCount}`;
  }
  const isSparse = ({ hasFewSamples }: BudgetResult): boolean => hasFewSamples === true;
  const caveat = results.some(isSparse) ? `; ${countOf(isSparse)} had fewer than ${SAMPLES_MIN} samples` : '';
  return `no worse than the budget allows${caveat}`;
}

/** The interval of the change is added to the first run's value, so that it can be read against the limit of any kind of budget. */
function decidingIntervalText({ first, limit, unit, decidingInterval }: BudgetResult): string {
  if (first === null || limit === null || decidingInterval === undefined) return '';
  const [low, high] = [decidingInterval.low, decidingInterval.high].map((change) => formatMeasured(first + change, limit, unit));
  // A unit that both ends share is written once.
  return `${low} to ${high}`.replace(/ (\S+)( to \S+ \1)$/, '$2');
}

export function budgetTable(results: readonly BudgetResult[], titles = RUN_TITLES): Table {
  const tonedCell = (result: BudgetResult, text: string): TableCell => ({ text, tone: stateOf(result).tone });
  // The terminal shows the state as a symbol, and only two of the symbols need an explanation.
  const explanation = (result: BudgetResult): string => (result.undecided || result.state === 'no-samples' ? stateOf(result).text : '');
  const undecidedColumns: ColumnDefinition<BudgetResult>[] = [
    { title: 'detectable', optional: 2, cell: detectableText },
    { title: 'run for', optional: 3, cell: ({ undecided }) => (undecided?.neededMs ? neededText(undecided.neededMs) : '') },
  ];
  return buildTable(results, [
    { title: 'result', short: '', kind: 'status', cell: stateOf },
    { title: 'statistic', short: '', kind: 'text', isFlexible: true, cell: ({ what }) => what },
    { title: 'budget', tone: 'dim', cell: ({ budget }) => budget },
    { title: titles[0], optional: 1, cell: ({ first, unit }) => (first === null ? EMPTY_CELL : formatValue(first, unit)) },
    { title: titles[1], cell: (result) => tonedCell(result, measuredText(result)) },
    { title: 'change', cell: (result) => tonedCell(result, budgetChange(result)) },
    { title: 'interval', cell: decidingIntervalText },
    { title: 'limit', tone: 'dim', cell: ({ limit, unit }) => (limit === null ? EMPTY_CELL : formatValue(limit, unit)) },
    ...(results.some(({ undecided }) => undecided !== undefined) ? undecidedColumns : []),
    { title: '', kind: 'text', only: 'terminal', optional: 5, cell: (result) => tonedCell(result, explanation(result)) },
  ]);
}
