// Computes a run's latencies without the samples of late windows, in which the generator's own delay can be part of
// a measured time. Only distributions change. Counts, rates per second and failure rates still cover every window,
// because a late request was still made. Each row also keeps its recorded values, and lateness.ts chooses between the two.

import { createHistogram, type Histogram, mergeEncoded, mergeHistograms } from '../../../stats/histogram.ts';
import { matchesTags, seriesKey } from '../../../stats/series.ts';
import type { Tags, TypeMetrics, Window } from '../../../stats/stats-types.ts';
import { isPairSeries } from '../../../stats/worst-pairs.ts';
import { AGGREGATE_LIMITS, type Aggregate, type SeriesTotals } from '../../measure/aggregate.ts';
import { isHostSeries } from '../../measure/host-tracks.ts';
import { requestName, requestRules } from '../../measure/request-tally.ts';
import { metricValuesOf } from '../../measure/sections/metrics.ts';
import { withoutWarmUp } from '../../measure/sections/warm-up.ts';
import type { MetricSummary, MetricValues, RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { delayMsOf, isBrieflyLate, isLateWindow, longestDelayMsOf } from './lateness.ts';
import { hasOnTimeLatencies } from './meaning.ts';

type TrendTotals = Extract<SeriesTotals, { kind: 'trend' }>;

/** Plain data, because it is saved in checkpoints. */
export interface OnTimeSamples {
  /** The trends of the windows that are not late. */
  readonly series: Map<string, TrendTotals>;
  /** The swarm seconds in which at least one node recorded samples in a late window. */
  readonly lateSeconds: Set<number>;
  /** The longest delay in any late window. A merged window holds the samples of other nodes too, so its own is not enough. */
  delayMs: number;
}

/** The tables that a comparison reads in place of the summary's. They are stored in baselines. */
interface OnTimeTables extends Pick<Summary, 'categories' | 'requests'> {
  readonly leftOutS: number;
}

/** The results of a run without its late seconds. Both are absent if the run is compared as it was recorded. */
export interface OnTimePart {
  readonly onTime?: OnTimeTables;
  /** Has only trends. It serves budgets on statistics that the tables lack, and a baseline does not store it. */
  readonly onTimeAggregate?: OnTimeAggregate;
}

export type OnTimeAggregate = Aggregate & Pick<OnTimeSamples, 'delayMs'>;

/** A row of a summary, or of the result of `comparedSummary`. */
export interface ComparedRow<Row> {
  readonly count: number;
  /** If it is zero, no samples are known to be on time, and the row keeps its recorded values. */
  readonly onTimeCount?: number;
  /** The row with its late samples, if it leaves any out. */
  readonly recorded?: Row;
  /** The generator's longest delay. Absent if it is unknown, or if the values are not times. */
  readonly delayMs?: number;
}

/** Returns the number of samples that the percentiles of a row are based on. */
export const sampleCountOf = ({ count, onTimeCount }: ComparedRow<unknown>): number => onTimeCount || count;

export const createOnTimeSamples = (): OnTimeSamples => ({ series: new Map(), lateSeconds: new Set(), delayMs: 0 });

export function addOnTimeSamples(
  samples: OnTimeSamples,
  { startMs, durationMs, series, health }: Pick<Window, 'startMs' | 'durationMs' | 'series' | 'health'>,
): void {
  const { series: totals, lateSeconds } = samples;
  const trends = series.filter((entry) => entry.data.kind === 'trend' && !isPairSeries(entry) && !isHostSeries(entry));
  if (isLateWindow(health)) samples.delayMs = Math.max(samples.delayMs, delayMsOf(health));
  if (isLateWindow(health) && trends.length > 0) {
    // One long window covers the seconds of a pause.
    const seconds = Math.max(1, Math.round(durationMs / 1000));
    for (let offset = 0; offset < seconds; offset++) lateSeconds.add(Math.round(startMs / 1000) + offset);
    return;
  }
  for (const { metric, tags, data } of trends) {
    const key = seriesKey(metric, tags);
    if (!totals.has(key) && totals.size < AGGREGATE_LIMITS.seriesMax)
      totals.set(key, { metric, tags, kind: 'trend', histogram: createHistogram() });
    const found = totals.get(key);
    if (found !== undefined && data.kind === 'trend') mergeEncoded(found.histogram, data.histogram, data);
  }
}

/** A tainted run allows no conclusion with or without its late seconds. */
export const mayLeaveOutLateSeconds = (summary: Summary): boolean => hasOnTimeLatencies(summary) && summary.verdict.verdict !== 'tainted';

/** At the limit of series, some samples on time are missing, so the run is compared as it was recorded. */
export const leavesOutLateSeconds = ({ series, lateSeconds }: OnTimeSamples, summary: Summary): boolean =>
  lateSeconds.size > 0 && series.size < AGGREGATE_LIMITS.seriesMax && mayLeaveOutLateSeconds(summary);

function mergedHistogram(series: readonly TrendTotals[], tags: Tags): Histogram {
  const histogram = createHistogram();
  for (const totals of series) if (matchesTags(totals.tags, tags)) mergeHistograms(histogram, totals.histogram);
  return histogram;
}

/** Returns the fields of `ComparedRow`. A row without late samples needs none of the others. */
const latenessFields = <Row extends { readonly count: number }>(row: Row, onTimeCount: number, delayMs: number | undefined) => ({
  onTimeCount,
  ...(onTimeCount > 0 && onTimeCount < row.count && { recorded: row }),
  ...(onTimeCount < row.count && delayMs !== undefined && { delayMs }),
});

function onTimeValues(values: MetricValues, series: readonly TrendTotals[], tags: Tags, delayMs: number | undefined): MetricValues {
  if (values.kind !== 'trend') return values;
  const histogram = mergedHistogram(series, tags);
  const onTime = metricValuesOf({ kind: 'trend', histogram }, 0, values.low !== undefined);
  const counts = { count: values.count, ratePerS: values.ratePerS, ...latenessFields(values, histogram.count, delayMs) };
  return { ...(onTime?.kind === 'trend' ? onTime : values), ...counts };
}

function onTimeMetric(metric: MetricSummary, series: readonly TrendTotals[], runDelayMs: number | undefined): MetricSummary {
  const delayMs = metric.unit === 'ms' ? runDelayMs : undefined;
  const groups = metric.groups.map(({ group, values }) => ({ group, values: onTimeValues(values, series, { group }, delayMs) }));
  return { ...metric, values: onTimeValues(metric.values, series, metric.tags, delayMs), groups };
}

function onTimeRequest(row: RequestSummary, series: readonly TrendTotals[], delayMs: number | undefined): RequestSummary {
  // A row without a type combines the requests that the table has no room for, and is not compared.
  if (row.p50 === null || row.type === '') return row;
  const histogram = mergedHistogram(series, row.group === null ? {} : { group: row.group });
  const values = metricValuesOf({ kind: 'trend', histogram }, 0);
  const { p50, p95, p99, max } = values?.kind === 'trend' ? values : row;
  return { ...row, p50, p95, p99, max, ...latenessFields(row, histogram.count, delayMs) };
}

function onTimeTablesOf(
  samples: OnTimeSamples,
  summary: Summary,
  types: readonly TypeMetrics[],
  delayMs: number | undefined,
): OnTimeTables {
  const { categories, requests } = withoutWarmUp(summary);
  const byMetric = Map.groupBy(samples.series.values(), ({ metric }) => metric);
  const latencyRules = [...requestRules(types), ...requestRules(types, 'blocks')].flatMap(([metric, rules]) =>
    rules.flatMap((rule) => (rule.part === 'latency' ? { metric, rule } : [])),
  );
  const latenciesOf = ({ type, name }: RequestSummary): TrendTotals[] =>
    latencyRules.flatMap(({ metric, rule }) =>
      (byMetric.get(metric) ?? []).filter(({ tags }) => rule.type === type && requestName(rule, tags) === name),
    );
  const onTimeRow = (row: RequestSummary): RequestSummary => onTimeRequest(row, latenciesOf(row), delayMs);
  return {
    leftOutS: samples.lateSeconds.size,
    categories: categories.map(({ category, metrics }) => ({
      category,
      metrics: metrics.map((metric) => onTimeMetric(metric, byMetric.get(metric.metric) ?? [], delayMs)),
    })),
    ...(requests && {
      requests: { ...requests, rows: requests.rows.map(onTimeRow), ...(requests.blocks && { blocks: requests.blocks.map(onTimeRow) }) },
    }),
  };
}

/** `samples` must be those after the warm-up, and `types` those that the summary was built with. */
export function onTimePartOf(samples: OnTimeSamples, summary: Summary, aggregate: Aggregate, types: readonly TypeMetrics[]): OnTimePart {
  const { series, lateSeconds, delayMs } = samples;
  // A run that was late only during its warm-up must not be taken for one whose late samples are unknown.
  const isLateOnlyEarlier = lateSeconds.size === 0 && series.size < AGGREGATE_LIMITS.seriesMax && isBrieflyLate(summary);
  return isLateOnlyEarlier || leavesOutLateSeconds(samples, summary)
    ? { onTime: onTimeTablesOf(samples, summary, types, delayMs), onTimeAggregate: { ...aggregate, series, delayMs } }
    : {};
}

/**
 * Returns the summary with the values that a comparison reads: those after the warm-up, and on time. If a run was briefly late
 * and has no tables on time, any of its samples may be late.
 */
export function comparedSummary(summary: Summary, onTime: OnTimeTables | undefined): Summary {
  const { leftOutS: _, ...tables } =
    onTime ?? (isBrieflyLate(summary) ? onTimeTablesOf(createOnTimeSamples(), summary, [], longestDelayMsOf(summary)) : {});
  return { ...withoutWarmUp(summary), ...tables };
}
