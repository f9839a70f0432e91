// Selects the charts of a run: load, arrivals and failures, the latency of the selected metric, and loss, jitter and
// MOS if the run has them. Metrics are classified by their names.

import {
  ALL_GROUPS_KEY,
  type CauseSeries,
  causeKey,
  loadKey,
  type MetricColumn,
  type MetricSeries,
  metricKey,
  type TimelineStore,
} from '../state/history.ts';
import { formatCount, formatMs, formatShare } from '../state/text.ts';
import type { ChartSeries, ChartSpec } from './chart-spec.ts';
import { sumHistoryColumns } from './downsample-columns.ts';

export const seriesColors = ['series-1', 'series-2', 'series-3', 'series-4', 'series-5'];

const groupsOf = (history: TimelineStore, group: string): string[] => (group === ALL_GROUPS_KEY ? history.groups : [group]);

function sumLine(
  history: TimelineStore,
  group: string,
  column: 'owned' | 'active' | 'started' | 'failed' | 'planned',
  isPerS: boolean,
): ChartSeries['read'] {
  return () => {
    const columns = groupsOf(history, group).map((name) => history.column(loadKey(name, column)));
    const sum = columns.length === 1 && !isPerS ? (columns[0] ?? null) : sumHistoryColumns(columns, history.length);
    if (sum === null || !isPerS || history.stepMs === 1000) return sum;
    return sum.map((value) => (value * 1000) / history.stepMs);
  };
}

export function loadCharts(history: TimelineStore, group: string): ChartSpec[] {
  const sum = (column: Parameters<typeof sumLine>[2], isPerS = false): ChartSeries['read'] => sumLine(history, group, column, isPerS);
  const joins = history.metrics.filter(({ metric, kind }) => /join/.test(metric) && kind !== 'rate');
  const joinNames = [...new Set(joins.map(({ metric }) => metric))].slice(0, 2);
  return [
    {
      title: 'Virtual users',
      format: formatCount,
      lines: [
        { label: 'assigned', tone: 'series-3', read: sum('owned') },
        { label: 'planned', tone: 'dim', isDashed: true, read: sum('planned') },
        // The last line is drawn on top.
        { label: 'active', tone: 'series-1', isFilled: true, read: sum('active') },
      ],
    },
    {
      title: 'Arrivals and joins per second',
      format: formatCount,
      lines: [
        { label: 'started', tone: 'series-1', isFilled: true, read: sum('started', true) },
        ...joinNames.map(
          (metric, index): ChartSeries => ({
            label: metric === 'ep_join_duration' ? 'joined' : metric,
            tone: seriesColors[index + 1] ?? 'dim',
            read: metricSum(history, metric, group),
          }),
        ),
      ],
    },
    {
      title: 'Failed endpoints per second',
      format: formatCount,
      lines: [{ label: 'failed', tone: 'bad', isFilled: true, read: sum('failed', true) }],
    },
    ...causeChart(history, group),
  ];
}

const CAUSES_SHOWN = 5;

/** Returns the most frequent error causes of a group. Causes of the load generator are labeled as such. */
export function commonCauses(history: TimelineStore, group: string): { label: string; parts: CauseSeries[] }[] {
  const byLabel = new Map<string, { label: string; parts: CauseSeries[]; sum: number }>();
  for (const series of history.causes) {
    if (group !== ALL_GROUPS_KEY && series.group !== group) continue;
    const label = series.side === 'generator' ? `generator: ${series.cause}` : series.cause;
    const known = byLabel.get(label) ?? { label, parts: [], sum: 0 };
    known.parts.push(series);
    known.sum += history.column(causeKey(series))?.reduce((sum, count) => sum + count, 0) ?? 0;
    byLabel.set(label, known);
  }
  const common = [...byLabel.values()].sort((left, right) => right.sum - left.sum).slice(0, CAUSES_SHOWN);
  // Sort by name, so that lines keep their colors when the ranking changes.
  return common.sort((left, right) => (left.label < right.label ? -1 : 1));
}

function causeChart(history: TimelineStore, group: string): ChartSpec[] {
  const lines = commonCauses(history, group).map(
    ({ label, parts }, index): ChartSeries => ({
      label,
      tone: seriesColors[index] ?? 'dim',
      read: () =>
        sumHistoryColumns(
          parts.map((series) => history.column(causeKey(series))),
          history.length,
        ),
    }),
  );
  return lines.length === 0 ? [] : [{ title: 'Errors per second by cause', format: formatCount, lines }];
}

function metricSum(history: TimelineStore, metric: string, group: string): ChartSeries['read'] {
  return () =>
    sumHistoryColumns(
      seriesFor(history, metric, group).map((series) => history.column(metricKey(metric, series.group, 'perS'))),
      history.length,
    );
}

const seriesFor = (history: TimelineStore, metric: string, group: string): MetricSeries[] =>
  history.metrics.filter((series) => series.metric === metric && (group === ALL_GROUPS_KEY || series.group === group));

/** Percentiles and ratios cannot be summed, so the values for all groups come from the swarm, which computes them from all samples. */
function statisticReader(history: TimelineStore, metric: string, group: string, column: MetricColumn): ChartSeries['read'] {
  return () => {
    const series = seriesFor(history, metric, group);
    const of = group !== ALL_GROUPS_KEY || series.length > 1 ? group : series[0]?.group;
    return of === undefined ? null : history.column(metricKey(metric, of, column));
  };
}

const isMedia = /mos|jitter|lost|loss|plc|conceal/i;

/** Returns the trends that are shown as latencies, in order of arrival. */
export const latencyMetrics = (history: TimelineStore): string[] => [
  ...new Set(history.metrics.filter(({ metric, kind }) => kind === 'trend' && !isMedia.test(metric)).map(({ metric }) => metric)),
];

export function latencyChart(history: TimelineStore, metric: string, group: string, limit: number | undefined): ChartSpec {
  // The last line is drawn on top.
  const columns = ['max', 'p99', 'p95', 'p50'] as const;
  return {
    title: metric,
    format: formatMs,
    ...(limit === undefined ? {} : { limit }),
    lines: columns.map(
      (column, index): ChartSeries => ({
        label: column,
        tone: `latency-${columns.length - index}`,
        read: statisticReader(history, metric, group, column),
      }),
    ),
  };
}

/** Returns one chart per media quality metric. */
export function mediaCharts(history: TimelineStore, group: string): ChartSpec[] {
  const names = [...new Set(history.metrics.filter(({ metric }) => isMedia.test(metric)).map(({ metric }) => metric))];
  return names.slice(0, 6).map((metric): ChartSpec => {
    const kind = history.metrics.find((series) => series.metric === metric)?.kind;
    if (/mos/i.test(metric)) {
      const isMany = group === ALL_GROUPS_KEY && seriesFor(history, metric, ALL_GROUPS_KEY).length > 1;
      const worst: ChartSeries = { label: 'worst group', tone: 'warn', read: lowest(history, metric, group) };
      return {
        title: `${metric}, median`,
        format: (value) => value.toFixed(2),
        range: [1, 5],
        lines: [...(isMany ? [worst] : []), { label: 'median', tone: 'series-2', read: statisticReader(history, metric, group, 'p50') }],
      };
    }
    if (kind === 'rate')
      return {
        title: metric,
        format: formatShare,
        lines: [{ label: 'ratio', tone: 'series-4', isFilled: true, read: statisticReader(history, metric, group, 'share') }],
      };
    if (kind === 'counter')
      return {
        title: `${metric} per second`,
        format: formatCount,
        lines: [{ label: 'per second', tone: 'series-4', read: metricSum(history, metric, group) }],
      };
    const p50 = statisticReader(history, metric, group, 'p50');
    const p95 = statisticReader(history, metric, group, 'p95');
    return {
      title: metric,
      format: formatMs,
      lines: [
        { label: 'p50', tone: 'latency-1', read: p50 },
        { label: 'p95', tone: 'latency-2', read: p95 },
      ],
    };
  });
}

/** Returns the lowest median over all groups, which for MOS is the worst. */
function lowest(history: TimelineStore, metric: string, group: string): ChartSeries['read'] {
  return () => {
    const least = new Float32Array(history.length).fill(Number.NaN);
    for (const series of seriesFor(history, metric, group))
      history.column(metricKey(metric, series.group, 'p50'))?.forEach((value, index) => {
        if (!Number.isNaN(value) && !(value >= (least[index] as number))) least[index] = value;
      });
    return least;
  };
}
