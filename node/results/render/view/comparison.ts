// Two summaries side by side, with the relative change of each value. These tables are descriptive: they highlight
// large changes, but do not test for significance. ../../compare/runs.ts does that, and differences.ts presents it.

import { type BetterDirection, betterDirectionOf } from '../../../stats/direction.ts';
import {
  formatChangePercent,
  formatCount,
  formatElapsed,
  formatMs,
  formatPercent,
  formatRate,
  formatUsd,
  formatValue,
} from '../../../stats/units.ts';
import type { MetricSummary, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { mainReasonOf } from '../../summary/main-reason.ts';
import { formatPerSecond, metricNameCell } from './metrics.ts';
import { outcomeOf } from './outcome.ts';
import { failureRate } from './requests.ts';
import { type RequestPair, requestPairs } from './run-pairs.ts';
import { buildTable, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

/** Smallest relative change that is highlighted. */
const HIGHLIGHT_MIN = 0.1;

type Format = (value: number) => string;

interface Statistic {
  readonly name: string;
  readonly text: string;
  /** The value from which the change is computed; null if there is none. */
  readonly value: number | null;
  readonly better: BetterDirection;
  /** The terminal omits this row. */
  readonly isDetail?: boolean;
}

function statistic(name: string, value: number | null, format: Format, better: BetterDirection = null): Statistic {
  return { name, value, better, text: value === null ? EMPTY_CELL : format(value) };
}

const asDetail = (row: Statistic): Statistic => ({ ...row, isDetail: true });

function changeCell(first: number | null, second: number | null, better: BetterDirection): TableCell {
  if (first === null || second === null || first === second) return { text: '' };
  const tone = better === null ? undefined : second < first === (better === 'less') ? 'good' : 'bad';
  // A change from zero has no percentage, but new failures must still stand out.
  if (first === 0) return { text: tone === undefined ? '' : tone === 'good' ? 'better' : 'worse', tone };
  const size = Math.abs(second / first - 1);
  const text = `${second > first ? '+' : '-'}${formatChangePercent(size)} %`;
  return size < HIGHLIGHT_MIN ? { text, tone: 'dim' } : { text, tone, isBold: tone === undefined };
}

/** A tainted run does not measure the target, so its requests and metrics are neither better nor worse. */
const hasTaintedRun = (...runs: Summary[]): boolean => runs.some(({ verdict }) => verdict.verdict === 'tainted');

interface ComparedRow {
  readonly label: TableCell;
  readonly name: string;
  readonly first: string;
  readonly second: string;
  readonly change: TableCell;
}

const sideBySide = (title: string, rows: readonly ComparedRow[]): TableSection => ({
  title,
  ...buildTable(rows, [
    { title: 'metric', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: ({ label }) => label },
    { title: 'statistic', kind: 'text', isNote: true, tone: 'dim', cell: ({ name }) => name },
    { title: 'first', cell: ({ first }) => first },
    { title: 'second', cell: ({ second }) => second },
    { title: 'change', cell: ({ change }) => change },
  ]),
});

/** Pairs the statistics of one subject by name. The terminal prints the label only in the first row. */
function comparedRows(label: TableCell, before: readonly Statistic[], after: readonly Statistic[], withDetails: boolean): ComparedRow[] {
  const names = new Set([...before, ...after].filter(({ isDetail }) => withDetails || !isDetail).map(({ name }) => name));
  return [...names].map((name, index) => {
    const [first, second] = [before, after].map((statistics) => statistics.find((candidate) => candidate.name === name));
    const change = changeCell(first?.value ?? null, second?.value ?? null, second?.better ?? null);
    return {
      label: index === 0 ? label : { ...label, short: '' },
      name,
      first: first?.text ?? EMPTY_CELL,
      second: second?.text ?? EMPTY_CELL,
      change,
    };
  });
}

function metricStatistics({ metric, kind, unit, values }: MetricSummary, isTainted: boolean): Statistic[] {
  const better = isTainted ? null : betterDirectionOf(metric, { kind, unit });
  const format: Format = (value) => formatValue(value, unit);
  switch (values.kind) {
    case 'trend':
      return [
        asDetail(statistic('count', values.count, formatCount)),
        statistic('per s', values.ratePerS, formatRate),
        ...(['p50', 'p95', 'p99', 'max'] as const).map((name) => statistic(name, values[name], format, better)),
      ];
    case 'counter':
      return [
        asDetail(statistic('total', values.sum, format)),
        statistic('per s', values.ratePerS, (perS) => formatPerSecond(perS, unit), better),
      ];
    case 'rate':
      return [statistic('rate', values.total === 0 ? null : values.pass / values.total, formatPercent, better)];
    case 'gauge':
      return [asDetail(statistic('value', values.value, format)), statistic('peak', values.max, format)];
  }
}

/** Shows a count, but compares it relative to `total`, because a run that was stopped early has less of everything. */
const failureStatistic = (name: string, count: number, total: number): Statistic => ({
  ...statistic(name, count, formatCount, 'less'),
  value: Number((count / Math.max(1, total)).toPrecision(3)),
});

const LOAD_STATISTICS: Readonly<Record<string, (summary: Summary) => Statistic[]>> = {
  endpoints: ({ load: { total } }) => [
    statistic('started', total.started, formatCount),
    asDetail(statistic('finished', total.finished, formatCount)),
    statistic('peak', total.activePeak, formatCount, 'more'),
    failureStatistic('failed', total.failed, total.started),
  ],
  errors: ({ errors, run }) => [
    failureStatistic('target', errors.targetTotal, run.durationMs),
    failureStatistic('generator', errors.generatorTotal, run.durationMs),
  ],
  generator: ({ integrity }) => [
    asDetail(statistic('tainted windows', integrity.taintedShare, formatPercent, 'less')),
    asDetail(statistic('start skew p99', integrity.startSkewMsP99, formatMs, 'less')),
  ],
};

/** Returns the table of the load, followed by one table for each category of metrics. */
export function metricComparison(first: Summary, second: Summary, withDetails: boolean): TableSection[] {
  const load = Object.entries(LOAD_STATISTICS).flatMap(([text, read]) => comparedRows({ text }, read(first), read(second), withDetails));
  const isTainted = hasTaintedRun(first, second);
  const categories = [...new Set([...first.categories, ...second.categories].map(({ category }) => category))].map((name) => {
    const metricsOf = ({ categories }: Summary): Map<string, MetricSummary> =>
      new Map(categories.find(({ category }) => category === name)?.metrics.map((metric) => [metricNameCell(metric).text, metric]));
    const [before, after] = [metricsOf(first), metricsOf(second)];
    const statisticsOf = (metric?: MetricSummary): Statistic[] => (metric === undefined ? [] : metricStatistics(metric, isTainted));
    const rows = [...new Map([...after, ...before])].flatMap(([key, metric]) =>
      comparedRows(metricNameCell(metric), statisticsOf(before.get(key)), statisticsOf(after.get(key)), withDetails),
    );
    return sideBySide(name, rows);
  });
  return [sideBySide('Load', load), ...categories];
}

/** A stopped run has no rank, because its verdict is unknown. */
const OUTCOME_RANKS = { fail: 0, tainted: 1, pass: 2, stopped: null } as const;

export function runComparison(first: Summary, second: Summary): TableSection {
  const textRow = (text: string, read: (summary: Summary) => string, change: TableCell = { text: '' }): ComparedRow[] => [
    { label: { text }, name: '', first: read(first), second: read(second), change },
  ];
  const numberRow = (
    text: string,
    read: (summary: Summary) => number | null,
    format: Format,
    better: BetterDirection = null,
  ): ComparedRow[] =>
    comparedRows({ text }, [statistic('', read(first), format, better)], [statistic('', read(second), format, better)], true);
  const { tone } = changeCell(OUTCOME_RANKS[outcomeOf(first.verdict)], OUTCOME_RANKS[outcomeOf(second.verdict)], 'more');
  return sideBySide('Run', [
    ...textRow('verdict', ({ verdict }) => outcomeOf(verdict), {
      text: tone === undefined ? '' : tone === 'good' ? 'better' : 'worse',
      tone,
    }),
    ...textRow('reason', (summary) => (summary.verdict.reasons.length === 0 ? EMPTY_CELL : mainReasonOf(summary).text)),
    ...textRow('scenario', ({ run }) => run.scenario),
    ...textRow('plan', ({ run }) => run.planHash.slice(0, 12) || EMPTY_CELL),
    ...numberRow('duration', ({ run }) => run.durationMs, formatElapsed),
    ...numberRow('nodes', ({ nodes }) => nodes.length, formatCount),
    ...numberRow('cost', ({ spending }) => spending?.usd ?? null, formatUsd, 'less'),
  ]);
}

/** Has one row for each request that either run made. A cell shows the first run's value, then the second's. */
export function requestComparison(first: Summary, second: Summary): TableSection {
  type Read = (request: RequestSummary) => number | null;
  const lowerIsBetter = hasTaintedRun(first, second) ? null : 'less';
  const valuesOf = ([before, after]: RequestPair, read: Read) => [before ? read(before) : null, after ? read(after) : null] as const;
  const pairCell =
    (read: Read, format: Format, better: BetterDirection = null) =>
    (pair: RequestPair): TableCell | string => {
      const values = valuesOf(pair, read);
      const text = values.map((value) => (value === null ? EMPTY_CELL : format(value))).join(' → ');
      const { tone } = changeCell(...values, better);
      return tone === 'good' || tone === 'bad' ? { text, tone } : text;
    };
  const requestOf = ([before, after]: RequestPair): RequestSummary => (after ?? before)!;
  return {
    title: 'Requests',
    note: 'first → second',
    leading: ['request', 'failure rate', 'p95', 'p95 change'],
    ...buildTable(requestPairs(first, second), [
      { title: 'request', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: (pair) => requestOf(pair).name },
      { title: 'type', kind: 'text', isNote: true, optional: 4, tone: 'dim', cell: (pair) => requestOf(pair).type },
      { title: 'per second', short: 'per s', optional: 2, tone: 'dim', cell: pairCell(({ ratePerS }) => ratePerS, formatRate) },
      { title: 'failed', only: 'document', cell: pairCell(({ failed }) => failed, formatCount) },
      { title: 'failure rate', short: 'failed', tone: 'dim', cell: pairCell(failureRate, formatPercent, lowerIsBetter) },
      { title: 'p50', optional: 1, cell: pairCell(({ p50 }) => p50, formatMs, lowerIsBetter) },
      { title: 'p95', cell: pairCell(({ p95 }) => p95, formatMs, lowerIsBetter) },
      { title: 'p95 change', short: 'change', cell: (pair) => changeCell(...valuesOf(pair, ({ p95 }) => p95), lowerIsBetter) },
      { title: 'p99', optional: 3, tone: 'dim', cell: pairCell(({ p99 }) => p99, formatMs, lowerIsBetter) },
    ]),
  };
}
