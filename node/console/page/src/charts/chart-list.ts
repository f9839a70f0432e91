// Selects the charts of a run: load, arrivals and failures, the latency of the selected metric, and loss, jitter and
// MOS if the run has them. Metrics are classified by their names.

import { loadTitle, metricLabel } from '../../../../results/present/view/chart-data.ts';
import { plannedAtPoints } from '../../../../results/present/view/point-time.ts';
import {
  ALL_GROUPS_KEY,
  type CauseSeries,
  causeKey,
  type LoadColumn,
  loadKey,
  type MetricColumn,
  type MetricSeries,
  metricKey,
  type TimelineStore,
} from '../state/history.ts';
import { displayCount, displayMs, displayPercent } from '../state/text.ts';
import type { ChartSeries, ChartSpec } from './chart-spec.ts';
import { sumHistoryColumns } from './downsample-columns.ts';
import { columnsOf } from './throughput-chart.ts';

export const seriesColors = ['series-1', 'series-2', 'series-3', 'series-4', 'series-5'];

const groupsOf = (history: TimelineStore, group: string): string[] => (group === ALL_GROUPS_KEY ? history.groups : [group]);

function loadSumReader(history: TimelineStore, group: string, column: LoadColumn, isPerS: boolean): ChartSeries['read'] {
  return () => {
    const columns = groupsOf(history, group).map((name) => history.column(loadKey(name, column)));
    const sum = columns.length === 1 && !isPerS ? (columns[0] ?? null) : sumHistoryColumns(columns, history.length);
    if (sum === null || !isPerS || history.stepMs === 1000) return sum;
    return sum.map((value) => (value * 1000) / history.stepMs);
  };
}

export function loadCharts(history: TimelineStore, group: string): Record<'users' | 'arrivals' | 'failures', ChartSpec> {
  const sum = (column: LoadColumn, isPerS = false): ChartSeries['read'] => loadSumReader(history, group, column, isPerS);
  const joins = history.metrics.filter(({ metric, kind }) => /join/.test(metric) && kind !== 'rate');
  const joinNames = [...new Set(joins.map(({ metric }) => metric))].slice(0, 2);
  const isPlanKnown = groupsOf(history, group).every((name) => history.column(loadKey(name, 'planned')) !== null);
  const planned = () => Float32Array.from(plannedAtPoints(sum('planned')() ?? [], history.stepMs));
  return {
    users: {
      title: loadTitle(columnsOf(history), groupsOf(history, group)),
      format: displayCount,
      lines: [
        { label: isPlanKnown ? 'planned' : 'assigned to nodes', tone: 'dim', isDashed: true, read: isPlanKnown ? planned : sum('owned') },
        // The last line is drawn on top.
        { label: 'active', tone: 'series-1', isFilled: true, read: sum('active') },
      ],
    },
    arrivals: {
      title: 'Arrivals and joins per second',
      format: displayCount,
      lines: [
        { label: 'started', tone: 'series-1', isFilled: true, read: sum('started', true) },
        ...joinNames.map(
          (metric, index): ChartSeries => ({
            label: metric === 'ep_join_duration' ? 'joined' : metric,
            tone: seriesColors[index + 1] ?? 'dim',
            read: metricSumReader(history, metric, group),
          }),
        ),
      ],
    },
    failures: {
      title: 'Errors per second',
      format: displayCount,
      lines: [{ label: 'failed users', tone: 'bad', isFilled: true, read: sum('failed', true) }, ...causeLines(history, group)],
    },
  };
}

const CAUSES_SHOWN = 5;

/** Returns the most frequent error causes of a group. Causes of the load generator are labeled as such. */
export function commonCauses(history: TimelineStore, group: string): { label: string; parts: CauseSeries[] }[] {
  const byLabel = new Map<string, { label: string; parts: CauseSeries[]; sum: number }>();
  for (const series of history.causes) {
    if (group !== ALL_GROUPS_KEY && series.group !== group) continue;
    const label = series.side === 'generator' ? `generator: ${series.cause}` : series.cause;
    const entry = byLabel.get(label) ?? { label, parts: [], sum: 0 };
    entry.parts.push(series);
    entry.sum += history.column(causeKey(series))?.reduce((sum, count) => sum + count, 0) ?? 0;
    byLabel.set(label, entry);
  }
  const topCauses = [...byLabel.values()].sort((left, right) => right.sum - left.sum).slice(0, CAUSES_SHOWN);
  // Sort by name, so that lines keep their colors when the ranking changes.
  return topCauses.sort((left, right) => (left.label < right.label ? -1 : 1));
}

function causeLines(history: TimelineStore, group: string): ChartSeries[] {
  return commonCauses(history, group).map(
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
}

function metricSumReader(history: TimelineStore, metric: string, group: string): ChartSeries['read'] {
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
    const seriesGroup = group !== ALL_GROUPS_KEY || series.length > 1 ? group : series[0]?.group;
    return seriesGroup === undefined ? null : history.column(metricKey(metric, seriesGroup, column));
  };
}

const SCORE_METRIC = /mos/i;
const MEDIA_METRIC = /mos|jitter|lost|loss|plc|conceal/i;
/** In a verified meeting, these say more than any packet statistic. */
const CONVERSATION_METRICS = ['meeting_heard', 'meeting_delay', 'meeting_dropouts', 'meeting_seen'];

/** Returns the trends that are shown as latencies, in order of arrival. */
export const chartedLatencyMetrics = (history: TimelineStore): string[] => [
  ...new Set(history.metrics.filter(({ metric, kind }) => kind === 'trend' && !MEDIA_METRIC.test(metric)).map(({ metric }) => metric)),
];

export function latencyChart(history: TimelineStore, metric: string, group: string, limit: number | undefined): ChartSpec {
  // The last line is drawn on top.
  const columns = ['max', 'p99', 'p95', 'p50'] as const;
  return {
    title: `Latency of ${metricLabel(metric)}`,
    format: displayMs,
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
  const names = [...new Set(history.metrics.filter(({ metric }) => MEDIA_METRIC.test(metric)).map(({ metric }) => metric))];
  // The scores lead, so that the limit below never drops them.
  names.sort((left, right) => Number(SCORE_METRIC.test(right)) - Number(SCORE_METRIC.test(left)));
  const conversation = CONVERSATION_METRICS.filter((name) => history.metrics.some(({ metric }) => metric === name));
  return [...conversation, ...names.slice(0, 6)].map((metric): ChartSpec => {
    const kind = history.metrics.find((series) => series.metric === metric)?.kind;
    if (SCORE_METRIC.test(metric)) {
      const hasSeveralGroups = group === ALL_GROUPS_KEY && seriesFor(history, metric, ALL_GROUPS_KEY).length > 1;
      const worst: ChartSeries = { label: 'worst group', tone: 'warn', read: lowestMedianReader(history, metric, group) };
      return {
        title: `Quality of ${metricLabel(metric)}`,
        format: (value) => value.toFixed(2),
        range: [1, 5],
        lines: [
          ...(hasSeveralGroups ? [worst] : []),
          { label: 'median', tone: 'series-2', read: statisticReader(history, metric, group, 'p50') },
        ],
      };
    }
    if (kind === 'rate')
      return {
        title: metric,
        format: displayPercent,
        lines: [{ label: 'ratio', tone: 'series-4', isFilled: true, read: statisticReader(history, metric, group, 'share') }],
      };
    if (kind === 'counter')
      return {
        title: `${metric} per second`,
        format: displayCount,
        lines: [{ label: 'per second', tone: 'series-4', read: metricSumReader(history, metric, group) }],
      };
    const p50 = statisticReader(history, metric, group, 'p50');
    const p95 = statisticReader(history, metric, group, 'p95');
    return {
      title: metric,
      format: displayMs,
      lines: [
        { label: 'p50', tone: 'latency-1', read: p50 },
        { label: 'p95', tone: 'latency-2', read: p95 },
      ],
    };
  });
}

/** Returns the lowest median over all groups, which for MOS is the worst. */
function lowestMedianReader(history: TimelineStore, metric: string, group: string): ChartSeries['read'] {
  return () => {
    const minimums = new Float32Array(history.length).fill(Number.NaN);
    for (const series of seriesFor(history, metric, group))
      history.column(metricKey(metric, series.group, 'p50'))?.forEach((value, index) => {
        if (!Number.isNaN(value) && !(value >= (minimums[index] as number))) minimums[index] = value;
      });
    return minimums;
  };
}
