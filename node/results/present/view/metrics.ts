// The tables of metrics, and the tables on WebRTC media: the quality by transport, simulated participants compared with
// real browsers, and the streams with the lowest scores.

import { BUILTIN_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { rolesOf } from '../../../stats/metrics/roles-by-name.ts';
import { seriesLabel } from '../../../stats/series.ts';
import { formatCount, formatPercent, formatRate, formatValue } from '../../../stats/units.ts';
import { CONVERSATION_CATEGORY, qualityValues } from '../../measure/sections/quality-metrics.ts';
import type { MetricSummary, MetricValues, QualityValue, Summary } from '../../schemas/summary-types.ts';
import { type Block, groupBlocks, labeledBlocks, omittedText, type SectionContent, tableBlocks, textBlocks } from './blocks.ts';
import {
  buildTable,
  type ColumnDefinition,
  EMPTY_CELL,
  failureCountCell,
  type Table,
  type TableCell,
  type TableSection,
  valueText,
} from './table.ts';

type Trend = Extract<MetricValues, { kind: 'trend' }>;

/** A metric, or one of its groups. The row that counts omitted groups has no values. */
interface MetricRow extends Omit<MetricSummary, 'values'> {
  readonly name: TableCell;
  readonly values: MetricValues | null;
}

/** In the terminal, a series with tags is indented below its metric. */
export const metricNameCell = ({ metric, tags }: MetricSummary): TableCell => ({
  text: seriesLabel(metric, tags),
  short: Object.keys(tags).length === 0 ? metric : `  ${Object.values(tags).join(' ')}`,
});

export const formatPerSecond = (perS: number, unit: MetricSummary['unit']): string =>
  unit === 'count' ? formatRate(perS) : formatValue(perS, unit);

function metricRows(metric: MetricSummary, groupsMax: number): MetricRow[] {
  const groups = metric.groups.slice(0, groupsMax);
  const omitted = groupsMax === 0 ? 0 : metric.groups.length - groups.length;
  const omittedCell: TableCell = { text: `  … ${formatCount(omitted)} more in summary.json`, tone: 'dim' };
  return [
    { ...metric, name: metricNameCell(metric) },
    ...groups.map(({ group, values }): MetricRow => ({ ...metric, name: { text: `  ${group}`, tone: 'name' }, values })),
    ...(omitted === 0 ? [] : [{ ...metric, name: omittedCell, values: null }]),
  ];
}

const NAME_COLUMN: ColumnDefinition<MetricRow> = { title: 'metric', short: '', kind: 'text', isFlexible: true, cell: ({ name }) => name };

function trendColumn(title: string, read: (trend: Trend) => number | undefined): ColumnDefinition<MetricRow> {
  const cell = ({ values, unit }: MetricRow): string => {
    const value = values?.kind === 'trend' ? read(values) : undefined;
    return value === undefined ? '' : formatValue(value, unit);
  };
  return { title, cell };
}

const statisticColumn = (key: 'avg' | 'min' | 'p50' | 'p90' | 'p95' | 'p99' | 'max') => trendColumn(key, (trend) => trend[key]);
const lowPercentileColumn = (key: 'p10' | 'p5' | 'p1') => trendColumn(key, (trend) => trend.low?.[key]);

const COMMON_COLUMNS: readonly ColumnDefinition<MetricRow>[] = [
  { title: 'count', optional: 2, tone: 'dim', cell: ({ values }) => (values?.kind === 'trend' ? formatCount(values.count) : '') },
  { title: 'per s', optional: 4, tone: 'dim', cell: ({ values }) => (values?.kind === 'trend' ? formatRate(values.ratePerS) : '') },
  { ...statisticColumn('avg'), optional: 5, tone: 'dim' },
];

/** The metrics of calls and media begin with their endpoint type. */
const typeOf = (metric: string): string | undefined => metric.split('_')[0];

function highestCell(row: MetricRow): TableCell {
  const { metric, tags, unit, values } = row;
  const text = values?.kind === 'trend' ? formatValue(values.max, unit) : '';
  const isCallSetup = rolesOf(row).measures === 'call-setup' && Object.keys(tags).length === 0;
  return isCallSetup ? { text, examples: { kind: 'slow', type: typeOf(metric), request: 'call setup' } } : { text };
}

const TREND_COLUMNS: readonly ColumnDefinition<MetricRow>[] = [
  NAME_COLUMN,
  ...COMMON_COLUMNS,
  { ...statisticColumn('min'), only: 'document' },
  statisticColumn('p50'),
  { ...statisticColumn('p90'), optional: 6, tone: 'dim' },
  { ...statisticColumn('p95'), isBold: true },
  statisticColumn('p99'),
  { title: 'max', tone: 'dim', cell: highestCell },
];

function lowestCell(row: MetricRow): TableCell {
  const { metric, unit, values } = row;
  const text = values?.kind === 'trend' ? formatValue(values.min, unit) : '';
  return unit === 'mos'
    ? { text, examples: { kind: 'quality', type: typeOf(metric), media: rolesOf(row).quality === 'video-score' ? 'video' : 'audio' } }
    : { text };
}

/** For scores and bit rates, the low percentiles describe the worst experience. */
const SCORE_COLUMNS: readonly ColumnDefinition<MetricRow>[] = [
  { ...NAME_COLUMN, title: 'metric (higher is better)' },
  ...COMMON_COLUMNS,
  statisticColumn('p50'),
  { ...lowPercentileColumn('p10'), optional: 6, tone: 'dim' },
  { ...lowPercentileColumn('p5'), isBold: true },
  lowPercentileColumn('p1'),
  { title: 'min', tone: 'dim', cell: lowestCell },
  ...(['p90', 'p95', 'p99', 'max'] as const).map((key) => ({ ...statisticColumn(key), only: 'document' as const })),
];

function valueAndDetail({ metric, tags, unit, values }: MetricRow): readonly [TableCell | string, TableCell | string] {
  switch (values?.kind) {
    case 'counter':
      return [formatValue(values.sum, unit), `${formatPerSecond(values.ratePerS, unit)}/s`];
    case 'rate': {
      const { pass, total } = values;
      const cause = tags.check === undefined ? 'check-failed' : `check-failed:${tags.check}`;
      const failure = metric === 'checks' && pass < total && ({ tone: 'bad', examples: { kind: 'error', cause } } as const);
      return [
        { text: total === 0 ? EMPTY_CELL : formatPercent(pass / total), ...failure },
        `${formatCount(pass)} of ${formatCount(total)}`,
      ];
    }
    case 'gauge': {
      const peak = `${formatValue(values.max, unit)}${values.perNode === undefined ? ' in one group on one node' : ''}`;
      return [formatValue(values.value, unit), { text: `${formatValue(values.min, unit)} to ${peak}`, short: `peak ${peak}` }];
    }
    default:
      return ['', ''];
  }
}

const SCALAR_COLUMNS: readonly ColumnDefinition<MetricRow>[] = [
  NAME_COLUMN,
  { title: 'value', short: '', cell: (row) => valueAndDetail(row)[0] },
  { title: 'detail', short: '', kind: 'text', tone: 'dim', cell: (row) => valueAndDetail(row)[1] },
  { title: 'description', kind: 'prose', only: 'document', cell: ({ help }) => help },
];

/** Returns the tables of trends, of scores and of all other kinds. Each metric is followed by the rows of at most `groupsMax` groups. */
export function metricTables(metrics: readonly MetricSummary[], groupsMax = 0): Table[] {
  const rowsOf = (matches: (values: MetricValues) => boolean): MetricRow[] =>
    metrics.filter(({ values }) => matches(values)).flatMap((metric) => metricRows(metric, groupsMax));
  const trends = rowsOf((values) => values.kind === 'trend' && values.low === undefined);
  const scores = rowsOf((values) => values.kind === 'trend' && values.low !== undefined);
  const scalars = rowsOf(({ kind }) => kind !== 'trend');
  return [buildTable(trends, TREND_COLUMNS), buildTable(scores, SCORE_COLUMNS), buildTable(scalars, SCALAR_COLUMNS)];
}

const GROUPS_SHOWN = 8;
const PROGRAM_METRICS_SHOWN = 6;
/** Categories whose metrics the user's own program defines, and that no other section covers. */
const PROGRAM_CATEGORIES: readonly string[] = ['exec', 'other'];

export const metricBlocks = (metrics: readonly MetricSummary[], groupsMax = 0): Block[] =>
  metricTables(metrics, groupsMax).flatMap((table) => tableBlocks(table));

export const metricSection = ({ categories }: Summary): SectionContent => ({
  title: 'Metrics',
  blocks: categories.flatMap(({ category, metrics }) => groupBlocks(category, metricBlocks(metrics, GROUPS_SHOWN))),
});

export function programMetricSection({ categories }: Summary): SectionContent {
  const metrics = categories
    .flatMap(({ category, metrics }) => (PROGRAM_CATEGORIES.includes(category) ? metrics : []))
    .filter(({ metric }) => !BUILTIN_METRICS.some(({ name }) => name === metric));
  const omitted = omittedText(metrics.length - PROGRAM_METRICS_SHOWN, 'metric');
  return { title: 'Metrics', blocks: [...metricBlocks(metrics.slice(0, PROGRAM_METRICS_SHOWN)), ...textBlocks([omitted], 'dim')] };
}

export const qualityText = (values: readonly QualityValue[]): string =>
  values.map(({ label, value, unit }) => `${label} ${formatValue(value, unit)}`).join(' · ');

/** Has one line for each endpoint type that measures media or messages. */
export function qualitySection({ categories }: Summary): SectionContent {
  const lines = categories.map(({ category, metrics }): [string, string[]] => {
    const values = category === CONVERSATION_CATEGORY ? [] : qualityValues(metrics.filter(({ tags }) => Object.keys(tags).length === 0));
    return [category, values.length === 0 ? [] : [qualityText(values)]];
  });
  return { title: 'Quality', blocks: labeledBlocks(lines) };
}

const MATCH: TableCell = { text: 'match', short: '✓', tone: 'good' };
const MISMATCH: TableCell = { text: 'mismatch', short: '✗', tone: 'bad' };

export function browserTable({ webrtc }: Summary): TableSection {
  const rows = webrtc?.besideBrowsers ?? [];
  return {
    title: 'Browser comparison',
    note: rows.every(({ isAlike }) => isAlike) ? 'simulated participants match' : 'simulated participants do not match',
    ...buildTable(rows, [
      { title: 'result', short: '', kind: 'status', cell: ({ isAlike }) => (isAlike ? MATCH : MISMATCH) },
      { title: 'metric', short: '', kind: 'text', isFlexible: true, cell: ({ metric }) => metric },
      { title: 'browsers', cell: ({ browsers, unit }) => formatValue(browsers, unit) },
      { title: 'simulated', cell: ({ light, unit }) => formatValue(light, unit) },
      { title: 'tolerance', tone: 'dim', cell: ({ differenceMax, unit }) => formatValue(differenceMax, unit) },
    ]),
  };
}

const failureCell = (count: number): TableCell => failureCountCell(count, { type: 'webrtc' });

export const transportTable = ({ webrtc }: Summary): TableSection => ({
  title: 'Quality by transport',
  note: 'WebRTC participants',
  ...buildTable(webrtc?.transports ?? [], [
    { title: 'transport', short: '', kind: 'text', tone: 'name', cell: ({ transport }) => transport },
    { title: 'joined', cell: ({ joined }) => formatCount(joined) },
    { title: 'failed', cell: ({ failed }) => failureCell(failed) },
    { title: 'dropped', optional: 1, cell: ({ dropped }) => failureCell(dropped) },
    { title: 'join p95', cell: ({ joinP95Ms }) => valueText(joinP95Ms, 'ms') },
    { title: 'loss', cell: ({ lostRatio }) => valueText(lostRatio, 'percent') },
    { title: 'RTT p95', optional: 2, cell: ({ roundTripP95Ms }) => valueText(roundTripP95Ms, 'ms') },
    { title: 'frozen', cell: ({ frozenRatio }) => valueText(frozenRatio, 'percent') },
    { title: 'MOS p50', optional: 3, cell: ({ mosP50 }) => valueText(mosP50, 'mos') },
    { title: 'MOS p5', isBold: true, cell: ({ mosP5 }) => valueText(mosP5, 'mos') },
  ]),
});

export const worstStreamTable = ({ webrtc }: Summary): TableSection => ({
  title: 'Worst streams',
  note: 'lowest score in any 5 s, from 1 (bad) to 5',
  ...buildTable(webrtc?.worstPairs ?? [], [
    { title: 'publisher', kind: 'text', isFlexible: true, cell: ({ publisher }) => publisher },
    { title: 'subscriber', kind: 'text', widthMax: 28, tone: 'name', cell: ({ subscriber }) => subscriber },
    { title: 'media', kind: 'text', tone: 'dim', cell: ({ media }) => media },
    {
      title: 'score',
      cell: ({ score, media }) => ({ text: formatValue(score, 'mos'), examples: { kind: 'quality', type: 'webrtc', media } }),
    },
  ]),
});
