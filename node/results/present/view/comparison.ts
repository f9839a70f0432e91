// Two summaries side by side, with the relative change of each value. A value is marked as better or worse only by its
// verdict from judge/compare/runs.ts, so these tables never contradict the differences (differences.ts).

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { seriesLabel } from '../../../stats/series.ts';
import { formatChangePercent, formatCount, formatMs, formatPercent, formatRate, formatValue } from '../../../stats/units.ts';
import { requestSubject, statisticKey } from '../../judge/compare/profile.ts';
import type { RunComparisonResult } from '../../judge/compare/runs.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { MetricSummary, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { formatPerSecond, metricNameCell } from './metrics.ts';
import { failureRate } from './requests.ts';
import { type RequestPair, requestPairs } from './run-pairs.ts';
import { buildTable, type CellTone, EMPTY_CELL, type TableCell, type TableSection } from './table.ts';

type Format = (value: number) => string;

type Statistic = ReturnType<typeof statistic>;

/** The change is computed from `value`. `tone` is set if the comparison found it to be better or worse. */
function statistic(name: string, value: number | null, format: Format, tone?: CellTone) {
  return { name, value, tone, text: value === null ? EMPTY_CELL : format(value) };
}

type ToneOf = (subject: string, statistic: string) => CellTone | undefined;

function tonesOf(comparison: RunComparisonResult | null): ToneOf {
  const verdicts = new Map(comparison?.differences.map(({ key, verdict }) => [key, verdict]));
  return (subject, name) => {
    const verdict = verdicts.get(statisticKey(subject, name));
    return verdict === 'worse' ? 'bad' : verdict === 'better' ? 'good' : undefined;
  };
}

function changeCell(first: number | null, second: number | null, tone: CellTone | undefined): TableCell {
  if (first === null || second === null || first === second) return { text: '' };
  // A change from zero has no percentage, but new failures must still stand out.
  const text = first === 0 ? 'new' : `${second > first ? '+' : '-'}${formatChangePercent(Math.abs(second / first - 1))} %`;
  return { text, tone, isBold: first === 0 };
}

type ComparedRow = ReturnType<typeof comparedRows>[number];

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
function comparedRows(label: TableCell, before: readonly Statistic[], after: readonly Statistic[]) {
  const names = new Set([...before, ...after].map(({ name }) => name));
  return [...names].map((name, index) => {
    const [first, second] = [before, after].map((statistics) => statistics.find((candidate) => candidate.name === name));
    const change = changeCell(first?.value ?? null, second?.value ?? null, second?.tone);
    return {
      label: index === 0 ? label : { ...label, short: '' },
      name,
      first: first?.text ?? EMPTY_CELL,
      second: second?.text ?? EMPTY_CELL,
      change,
    };
  });
}

function metricStatistics({ metric, tags, unit, values }: MetricSummary, toneOf: ToneOf): Statistic[] {
  const subject = seriesLabel(metric, tags);
  const format: Format = (value) => formatValue(value, unit);
  switch (values.kind) {
    case 'trend':
      return [
        statistic('per s', values.ratePerS, formatRate),
        ...(['p50', 'p95', 'p99', 'max'] as const).map((name) => statistic(name, values[name], format, toneOf(subject, name))),
      ];
    case 'counter':
      return [statistic('per s', values.ratePerS, (perS) => formatPerSecond(perS, unit), toneOf(subject, 'per s'))];
    case 'rate':
      return [statistic('rate', values.total === 0 ? null : values.pass / values.total, formatPercent, toneOf(subject, 'share'))];
    case 'gauge':
      return [statistic('peak', values.max, format)];
  }
}

/** Shows a count, but compares it relative to `total`, because a run that was stopped early has less of everything. */
const failureStatistic = (name: string, count: number, total: number, tone?: CellTone): Statistic => ({
  ...statistic(name, count, formatCount, tone),
  value: Number((count / Math.max(1, total)).toPrecision(3)),
});

const LOAD_STATISTICS: Readonly<Record<string, (summary: Summary, toneOf: ToneOf) => Statistic[]>> = {
  endpoints: ({ load: { total } }, toneOf) => [
    statistic('started', total.started, formatCount),
    statistic('peak', total.activePeak, formatCount),
    failureStatistic('failed', total.failed, total.started, toneOf(METRIC.failed, 'share')),
  ],
  errors: (summary) => [
    failureStatistic('target', summary.errors.targetTotal, measuredMsOf(summary)),
    failureStatistic('generator', summary.errors.generatorTotal, measuredMsOf(summary)),
  ],
};

/** Returns the table of the load, followed by one table for each category of metrics. */
export function metricComparison(first: Summary, second: Summary, comparison: RunComparisonResult | null): TableSection[] {
  const toneOf = tonesOf(comparison);
  const load = Object.entries(LOAD_STATISTICS).flatMap(([text, read]) => comparedRows({ text }, read(first, toneOf), read(second, toneOf)));
  const categories = [...new Set([...first.categories, ...second.categories].map(({ category }) => category))].map((name) => {
    const metricsOf = ({ categories }: Summary): Map<string, MetricSummary> =>
      new Map(categories.find(({ category }) => category === name)?.metrics.map((metric) => [metricNameCell(metric).text, metric]));
    const [before, after] = [metricsOf(first), metricsOf(second)];
    const statisticsOf = (metric?: MetricSummary): Statistic[] => (metric === undefined ? [] : metricStatistics(metric, toneOf));
    const rows = [...new Map([...after, ...before])].flatMap(([key, metric]) =>
      comparedRows(metricNameCell(metric), statisticsOf(before.get(key)), statisticsOf(after.get(key))),
    );
    return sideBySide(name, rows);
  });
  return [sideBySide('Load', load), ...categories];
}

/** Has one row for each request that either run made. A cell shows the first run's value, then the second's. */
export function requestComparison(first: Summary, second: Summary, comparison: RunComparisonResult | null): TableSection {
  type Read = (request: RequestSummary) => number | null;
  const toneOf = tonesOf(comparison);
  const requestOf = ([before, after]: RequestPair): RequestSummary => (after ?? before)!;
  const valuesOf = ([before, after]: RequestPair, read: Read) => [before ? read(before) : null, after ? read(after) : null] as const;
  const pairCell =
    (read: Read, format: Format, name = '') =>
    (pair: RequestPair): TableCell | string => {
      const values = valuesOf(pair, read);
      const text = values.map((value) => (value === null ? EMPTY_CELL : format(value))).join(' → ');
      const tone = toneOf(requestSubject(requestOf(pair)), name);
      return tone === undefined ? text : { text, tone };
    };
  return {
    title: 'Requests',
    note: 'first → second',
    ...buildTable(requestPairs(first, second), [
      { title: 'request', short: '', kind: 'text', isFlexible: true, tone: 'name', cell: (pair) => requestOf(pair).name },
      { title: 'type', kind: 'text', isNote: true, optional: 4, tone: 'dim', cell: (pair) => requestOf(pair).type },
      { title: 'per second', short: 'per s', optional: 2, tone: 'dim', cell: pairCell(({ ratePerS }) => ratePerS, formatRate) },
      { title: 'failed', only: 'document', cell: pairCell(({ failed }) => failed, formatCount) },
      { title: 'failure rate', short: 'failed', tone: 'dim', cell: pairCell(failureRate, formatPercent, 'share') },
      { title: 'p50', optional: 1, cell: pairCell(({ p50 }) => p50, formatMs, 'p50') },
      { title: 'p95', cell: pairCell(({ p95 }) => p95, formatMs, 'p95') },
      {
        title: 'p95 change',
        short: 'change',
        cell: (pair) => changeCell(...valuesOf(pair, ({ p95 }) => p95), toneOf(requestSubject(requestOf(pair)), 'p95')),
      },
      { title: 'p99', optional: 3, tone: 'dim', cell: pairCell(({ p99 }) => p99, formatMs, 'p99') },
    ]),
  };
}
