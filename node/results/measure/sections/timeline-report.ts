// Builds timeline.json, the time series of a run as columns, which charts and `compare` read. Percentiles are computed
// from the merged histogram of each point.

import { forEachCount, type Histogram, UNITS_PER_VALUE, valueAtPercentile } from '../../../stats/histogram.ts';
import type { Infer } from '../../schemas/builders.ts';
import type { TimelineReport } from '../../schemas/summary-types.ts';
import type { heatMapSchema } from '../../schemas/timeline.ts';
import type { Aggregate } from '../aggregate.ts';
import { declaredRequestSeries } from '../request-series.ts';
import { requestFigures, tracedRequests } from '../request-traces.ts';
import { cellAt, type Timeline, type TimelinePoint } from '../timeline.ts';
import type { PointCell } from '../timeline-cells.ts';
import { ALL_GROUPS, causeColumns, mergedRate, readTrend, sharedMetrics } from '../timeline-merged.ts';
import { hostColumns } from './hosts.ts';

type MetricColumns = TimelineReport['metrics'][number];
type Points = readonly (TimelinePoint | undefined)[];

/** Returns the columns of one metric, merged over the given rollups: one group or all groups. */
function metricColumns(
  points: Points,
  name: Pick<MetricColumns, 'metric' | 'group'>,
  rollups: readonly string[],
  stepS: number,
): MetricColumns {
  const firstCellOf = (point: TimelinePoint | undefined): PointCell | undefined =>
    rollups
      .values()
      .map((rollup) => cellAt(point, rollup))
      .find(Boolean);
  const kind = firstCellOf(points.find((point) => firstCellOf(point) !== undefined))?.kind ?? 'counter';
  if (kind === 'trend') {
    // Decode one histogram at a time, because an hour of them takes hundreds of megabytes.
    const statisticsOf = (histogram: Histogram) => {
      const [p50, p95, p99] = [50, 95, 99].map((percentile) => valueAtPercentile(histogram, percentile));
      return { perS: histogram.count / stepS, p50, p95, p99, max: histogram.maxUnits / UNITS_PER_VALUE };
    };
    const rows = points.map((point) => readTrend(point, rollups, statisticsOf));
    const column = (statistic: 'perS' | 'p50' | 'p95' | 'p99' | 'max'): (number | null)[] => rows.map((row) => row?.[statistic] ?? null);
    return { ...name, kind, perS: column('perS'), p50: column('p50'), p95: column('p95'), p99: column('p99'), max: column('max') };
  }
  if (kind === 'rate') {
    const rates = points.map((point) => mergedRate(point, rollups));
    const perS = rates.map((rate) => (rate === null ? null : rate.total / stepS));
    const share = rates.map((rate) => (rate === null || rate.total === 0 ? null : rate.pass / rate.total));
    return { ...name, kind, perS, share };
  }
  const sums = points.map((point) => {
    const cell = firstCellOf(point);
    return cell?.kind === 'counter' ? cell.sum / stepS : null;
  });
  return { ...name, kind, perS: sums };
}

/** Builds the columns of each group, and the overall columns of trends and rates. Counters need none, because they can be summed. */
function* allColumns(
  points: Points,
  rollups: ReadonlySet<string>,
  stepS: number,
): Generator<void, Pick<TimelineReport, 'metrics' | 'overall'>> {
  const metrics: MetricColumns[] = [];
  const overall: MetricColumns[] = [];
  for (const rollup of [...rollups].sort()) {
    const [metric = '', group = ''] = rollup.split('\u001f');
    metrics.push(metricColumns(points, { metric, group }, [rollup], stepS));
    yield;
  }
  for (const [metric, parts] of sharedMetrics(rollups)) {
    overall.push(metricColumns(points, { metric, group: ALL_GROUPS }, parts, stepS));
    yield;
  }
  return { metrics, overall: overall.filter(({ kind }) => kind !== 'counter') };
}

function* requestColumns(timeline: Timeline, points: Points): Generator<void, Pick<TimelineReport, 'byRequest'>> {
  const byRequest: NonNullable<TimelineReport['byRequest']>[number][] = [];
  for (const requests of Map.groupBy(tracedRequests(timeline), ({ type, name }) => `${type}\u001f${name}`).values()) {
    const { name, type, metric } = requests[0]!;
    const figures = points.map((point) => requestFigures(requests, [point]));
    byRequest.push({
      name,
      type,
      metric,
      perS: figures.map(({ count }) => count / timeline.stepS),
      failedPerS: figures.map(({ failed }) => failed / timeline.stepS),
      p50: figures.map(({ latency }) => latency?.p50Ms ?? null),
      p95: figures.map(({ latency }) => latency?.p95Ms ?? null),
    });
    yield;
  }
  return byRequest.length === 0 ? {} : { byRequest };
}

/** A time range relative to T0. It selects the points that end after `fromMs` and no later than `untilMs`. */
export interface TimelineRange {
  readonly fromMs?: number | undefined;
  readonly untilMs?: number;
}

/** Returns the keys of the points in a range, in order. */
export function timelineKeys({ timeline }: Aggregate, t0SwarmMs: number, { fromMs, untilMs }: TimelineRange): number[] {
  const stepMs = timeline.stepS * 1000;
  const from = fromMs ?? Number.NEGATIVE_INFINITY;
  const until = untilMs ?? Number.POSITIVE_INFINITY;
  const endOf = (key: number): number => (key + 1) * stepMs - t0SwarmMs;
  return [...timeline.points.keys()].filter((key) => endOf(key) > from && endOf(key) <= until).sort((left, right) => left - right);
}

/** Nodes that lag further behind are ignored. */
const BEHIND_MS_MAX = 5000;

/** Returns the time, relative to T0, up to which the windows of all nodes have arrived, so that sums over nodes are complete. */
export function completeUntilMs({ nodes, newestStartMs }: Aggregate, t0SwarmMs: number): number {
  const starts = [...nodes.values()].map((node) => node.newestStartMs);
  return Math.min(newestStartMs, ...starts.filter((startMs) => newestStartMs - startMs <= BEHIND_MS_MAX)) - t0SwarmMs;
}

/** Upper limits of the heat map buckets, one third to two thirds of an octave apart. The last bucket has no upper limit. */
export const HEAT_BOUNDS_MS = [
  1, 2, 3, 5, 8, 12, 20, 30, 50, 80, 120, 200, 300, 500, 800, 1200, 2000, 3000, 5000, 8000, 12_000, 20_000, 30_000,
];

export type HeatColumns = Infer<typeof heatMapSchema>;

/** Returns a heat map per group for each of the given latency trends. */
export function heatColumns(aggregate: Aggregate, metrics: readonly string[], t0SwarmMs: number, range: TimelineRange = {}): HeatColumns[] {
  const points = timelineKeys(aggregate, t0SwarmMs, range).map((key) => aggregate.timeline.points.get(key));
  return metrics.flatMap((metric) => {
    const rollups = [...aggregate.timeline.rollups].filter((rollup) => rollup.startsWith(`${metric}\u001f`)).sort();
    return rollups.map((rollup) => ({
      metric,
      group: rollup.slice(metric.length + 1),
      boundsMs: HEAT_BOUNDS_MS,
      rows: points.map((point) => readTrend(point, [rollup], bucketCounts) ?? []),
    }));
  });
}

function bucketCounts(histogram: Histogram): number[] {
  if (histogram.count === 0) return [];
  const bands = new Array<number>(HEAT_BOUNDS_MS.length + 1).fill(0);
  let band = 0;
  forEachCount(histogram, (units, count) => {
    while (band < HEAT_BOUNDS_MS.length && units > (HEAT_BOUNDS_MS[band] ?? 0) * UNITS_PER_VALUE) band += 1;
    bands[band] = (bands[band] ?? 0) + count;
  });
  const firstCellOf = bands.findIndex((count) => count > 0);
  return [firstCellOf, ...bands.slice(firstCellOf, bands.findLastIndex((count) => count > 0) + 1)];
}

/** Returns the planned number of active endpoints of a group at a time relative to T0. */
export type PlannedAt = (group: string, atMs: number) => number;

/** Returns one point for each step in which a window arrived. A metric without samples in a step is null, not zero. */
export function timelineReport(...args: Parameters<typeof timelineInSteps>): TimelineReport {
  const steps = timelineInSteps(...args);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** Like `timelineReport`, but yields after each metric, because a large run takes seconds. */
export function* timelineInSteps(
  aggregate: Aggregate,
  t0SwarmMs: number,
  range: TimelineRange = {},
  plannedAt: PlannedAt | null = null,
): Generator<void, TimelineReport> {
  const { points: byKey, stepS, rollups } = aggregate.timeline;
  const stepMs = stepS * 1000;
  const keys = timelineKeys(aggregate, t0SwarmMs, range);
  const points = keys.map((key) => byKey.get(key));
  const groups = [...aggregate.groups.keys()].sort().map((group) => {
    const column = (read: (load: NonNullable<ReturnType<TimelinePoint['load']['get']>>) => number): number[] =>
      points.map((point) => {
        const load = point?.load.get(group);
        return load === undefined ? 0 : read(load);
      });
    return {
      group,
      // Actual values are means over the step, so the plan is sampled at its midpoint.
      ...(plannedAt === null ? {} : { planned: keys.map((key) => Math.round(plannedAt(group, (key + 0.5) * stepMs - t0SwarmMs))) }),
      owned: column(({ ownedMs }) => Math.round(ownedMs / stepMs)),
      active: column(({ activeMs }) => Math.round(activeMs / stepMs)),
      started: column(({ started }) => started),
      failed: column(({ failed }) => failed),
    };
  });
  const requests = declaredRequestSeries(aggregate.init.metrics?.() ?? []);
  return {
    timelineVersion: 1,
    stepMs,
    atMs: keys.map((key) => Math.round(key * stepMs - t0SwarmMs)),
    groups,
    ...(yield* allColumns(points, rollups, stepS)),
    ...(requests.length > 0 && { requests }),
    ...(yield* requestColumns(aggregate.timeline, points)),
    causes: causeColumns(aggregate.timeline, points),
    ...(aggregate.hosts === null ? {} : { hosts: hostColumns(aggregate.hosts, keys, stepMs) }),
  };
}
