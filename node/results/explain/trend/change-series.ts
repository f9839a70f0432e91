// Selects the series that change detection watches, and the smallest relevant change of each. Metrics are classified by
// unit, name and declared role, so a new endpoint type needs no change here. Only whole seconds under load are read,
// because the first and last second of a run are partly empty.

import { betterDirectionOf } from '../../../stats/direction.ts';
import { GENERATOR_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { type MetricWithRoles, rolesOf } from '../../../stats/metrics/roles-by-name.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import type { LevelShift } from '../../schemas/analysis-types.ts';
import type { MetricSummary, Summary, TimelineMetric, TimelineReport } from '../../schemas/summary-types.ts';

type Column = readonly (number | null)[];
type Group = TimelineReport['groups'][number];
type Levels = Omit<TimelineMetric, 'kind' | 'perS'>;
export type TimelineAxis = Pick<TimelineReport, 'atMs' | 'stepMs'>;

/** The parts of a summary that change detection reads. */
export type ChangeDetectionInput = Pick<Summary, 'categories' | 'events'> & { readonly run: Pick<Summary['run'], 'durationMs'> };

export interface WatchedSeries extends Pick<LevelShift, 'aspect' | 'what' | 'unit'> {
  readonly better: 'less' | 'more';
  readonly isCount: boolean;
  /** Overrides the minimum difference of the unit. */
  readonly differenceMin?: number | undefined;
  /** The timeline points that have a value, and those values. */
  readonly points: readonly number[];
  readonly values: readonly number[];
  /** For counts, the timeline columns that they are expected to follow. The first is the group's planned endpoints. */
  readonly drivers: readonly (readonly number[])[];
}

/** Smaller differences do not matter in practice, even if they are statistically significant. */
export const DIFFERENCE_MIN: Readonly<Record<MetricUnit, number>> = {
  ms: 1,
  percent: 0.005,
  mos: 0.1,
  count: 0.2,
  bps: 1000,
  bytes: 1,
  usd: 1,
};

/** These metrics are measured in whole packets, so a difference of one packet time, or of a few packets per sample, is noise. */
const COARSE_METRICS = [
  { metrics: /rtp_first_packet$/, differenceMin: 20 },
  { metrics: /rtp_bitrate$/, differenceMin: 0.05 },
];

/** Excludes the generator's own metrics, durations that the scenario sets, and the phases of a request. */
const isUnwatched = (entry: MetricWithRoles): boolean =>
  GENERATOR_METRICS.includes(entry.metric) || ['phase', 'stay'].includes(rolesOf(entry).measures ?? '');

export interface WatchedMetric extends MetricSummary, Pick<WatchedSeries, 'better'> {}

/** Returns the trends and rates that describe the target and have a known better direction. */
export const watchedMetrics = ({ categories }: ChangeDetectionInput): WatchedMetric[] =>
  categories
    .flatMap(({ metrics }) => metrics)
    .flatMap((entry) => {
      const better = betterDirectionOf(entry.metric, entry);
      const isUntagged = Object.keys(entry.tags).length === 0;
      return better === null || !isUntagged || entry.kind === 'counter' || isUnwatched(entry) ? [] : { ...entry, better };
    });

const isReceived = (metric: MetricWithRoles): boolean => ['messages', 'packets'].includes(rolesOf(metric).measures ?? '');
export const isThroughput = (metric: MetricWithRoles): boolean => rolesOf(metric).measures === 'responses' || isReceived(metric);
/** The name identifies a series in `trend --json` and in the analysis, so it cannot change. */
export const throughputName = (metric: string): string => `${metric.replace('_req_duration', ' answers')}/s`;
export const plannedEndpointsOf = ({ planned, owned }: Group): readonly number[] => planned ?? owned;

const sumColumns = (columns: readonly (readonly number[])[]): number[] =>
  (columns[0] ?? []).map((_, point) => columns.reduce((sum, column) => sum + (column[point] ?? 0), 0));

const loadedPoints = ({ run }: ChangeDetectionInput, { atMs, stepMs }: TimelineAxis): number[] =>
  [...atMs.keys()].filter((point) => atMs[point]! >= 0 && atMs[point]! + stepMs <= run.durationMs);

function levelSeries(
  { metric, group, p50, p95, share }: Levels,
  { unit, better }: WatchedMetric,
  loaded: readonly number[],
): WatchedSeries[] {
  const differenceMin = COARSE_METRICS.find(({ metrics }) => metrics.test(metric))?.differenceMin;
  const series = (aspect: WatchedSeries['aspect'], name: string, column: Column = []): WatchedSeries => {
    const points = loaded.filter((point) => typeof column[point] === 'number');
    const values = points.map((point) => column[point]!);
    return { aspect, what: `${name} of ${group}`, unit, better, isCount: false, differenceMin, points, values, drivers: [] };
  };
  if (share !== undefined)
    return [{ ...series(/fail|error|^checks$/.test(metric) ? 'errors' : 'quality', metric, share), unit: 'percent' }];
  const aspect = unit === 'ms' && !/jitter|stall/.test(metric) ? 'latency' : 'quality';
  return [series(aspect, `${metric} p50`, p50), ...(better === 'less' ? [series(aspect, `${metric} p95`, p95)] : [])];
}

/** A rare or fast request can become five times slower without affecting the median of its group. */
export function* requestSeriesOf(summary: ChangeDetectionInput, timeline: TimelineReport): Generator<WatchedSeries> {
  const loaded = loadedPoints(summary, timeline);
  const watched = new Map(watchedMetrics(summary).map((entry) => [entry.metric, entry]));
  for (const { metric, name, p50 } of timeline.byRequest ?? []) {
    const entry = watched.get(metric);
    if (entry !== undefined) yield* levelSeries({ metric, group: name, p50 }, entry, loaded);
  }
}

/** Yields the series one at a time, because together they are as large as the timeline. */
export function* watchedSeriesOf(
  summary: ChangeDetectionInput,
  timeline: TimelineReport,
  isLoadUnknown: boolean,
): Generator<WatchedSeries> {
  const { groups, metrics, causes = [] } = timeline;
  const watched = new Map(watchedMetrics(summary).map((entry) => [entry.metric, entry]));
  const listed = new Map(summary.categories.flatMap((category) => category.metrics).map((entry) => [entry.metric, entry]));
  const loaded = loadedPoints(summary, timeline);
  const allPlanned = sumColumns(groups.map(plannedEndpointsOf));
  for (const load of groups) {
    const { group } = load;
    const planned = plannedEndpointsOf(load);
    // If windows are missing, counts fall in proportion to the load that the remaining windows cover.
    const levels = isLoadUnknown ? [planned, load.owned] : [planned];
    const count = (name: string, column: Column, points: readonly number[]) =>
      ({ what: `${name} of ${group}`, unit: 'count', isCount: true, points, values: points.map((point) => column[point] ?? 0) }) as const;
    const errors = sumColumns(causes.filter((entry) => entry.side === 'target' && entry.group === group).map(({ perS }) => perS));
    if (errors.length > 0) yield { ...count('errors/s', errors, loaded), aspect: 'errors', better: 'less', drivers: levels };
    // While the planned load jumps, the expected count per second is unknown.
    const steadyPoints = loaded.filter((point) => Math.abs((planned[point + 1] ?? 0) - (planned[point - 1] ?? 0)) < planned[point]! / 2);
    for (const column of metrics.filter((entry) => entry.group === group)) {
      const metric = watched.get(column.metric);
      if (metric !== undefined) yield* levelSeries(column, metric, loaded);
      const withRoles = listed.get(column.metric) ?? column;
      if (!isThroughput(withRoles)) continue;
      // Received data can come from any group.
      const drivers = [...levels, load.started, ...(isReceived(withRoles) ? [allPlanned] : [])];
      yield { ...count(throughputName(column.metric), column.perS, steadyPoints), aspect: 'throughput', better: 'more', drivers };
    }
  }
}
