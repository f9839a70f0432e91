// Accumulates one node's windows as exported metric families (counters, gauges and classic histograms), which the
// scrape endpoint, remote write and OTLP read. The values are cumulative, so a lost or rejected batch costs resolution
// but never a count. Beyond the limits, samples go to the series {overflow="true"} of their family and are counted. The
// exported names are defined in metric-names.ts.

import { withoutDueStages } from '../due-stage.ts';
import { addToBuckets, toUnits, UNITS_PER_VALUE } from '../histogram.ts';
import { isMachineRow } from '../machine-rows.ts';
import { isMergeMarker } from '../merged-rows.ts';
import { OVERFLOW_TAGS, seriesKey } from '../series.ts';
import { isSessionRow } from '../session-rows.ts';
import type { MetricDeclaration, MetricKind, Series, SeriesData, Tags, Window } from '../stats-types.ts';
import { BYTES_PER_MB } from '../units.ts';
import { isPairSeries } from '../worst-pairs.ts';
import { BUILTIN_METRICS, isLoadLevel, METRIC } from './builtin-metrics.ts';
import { bucketBoundariesOf, exportedNameOf, labelsOf, type MetricLabel } from './metric-names.ts';

export const FAMILY_LIMITS = {
  /** A histogram takes up to 44 lines of a scrape, so the largest page is about 13 MB, and 44 requests of remote write. */
  seriesMax: 2_000,
  /** User programs can create any number of metric names. */
  familiesMax: 500,
} as const;

export interface HistogramBuckets {
  /** One count for each boundary, and one for values above the last. The counts are not cumulative. */
  readonly counts: number[];
  count: number;
  /** In thousandths of the internal unit, so that addition is exact. */
  sumUnits: number;
}

export interface FamilySeries {
  readonly labels: readonly MetricLabel[];
  /** The value of a counter or gauge, in the exported unit. */
  value: number;
  /** Null unless the series is a histogram. */
  readonly buckets: HistogramBuckets | null;
}

export interface MetricFamily {
  /** The name without `_total`. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly unit: string;
  readonly help: string;
  readonly scale: number;
  /** Bucket boundaries in the exported unit; empty unless the family is a histogram. */
  readonly bounds: readonly number[];
  readonly boundsUnits: readonly number[];
  /** The metric and part that created the family. Another metric with the same exported name is rejected. */
  readonly origin: string;
  readonly series: Map<string, FamilySeries>;
}

export interface MetricFamilies {
  readonly families: Map<string, MetricFamily>;
  readonly declarations: () => ReadonlyMap<string, MetricDeclaration>;
  readonly seriesMax: number;
  seriesCount: number;
}

export interface FamiliesInit {
  /** Returns the declarations of the run's endpoint types once they are known. The built-in metrics need none. */
  readonly declarations: () => ReadonlyMap<string, MetricDeclaration>;
  readonly seriesMax?: number;
}

const BUILTIN: ReadonlyMap<string, MetricDeclaration> = new Map(BUILTIN_METRICS.map((declaration) => [declaration.name, declaration]));

const NODE_METRIC = {
  overflow: 'outputs_overflow',
  windows: 'node_windows',
  tainted: 'node_windows_tainted',
  cpu: 'node_cpu_cores',
  memory: 'node_memory',
  loopDelay: 'node_loop_delay_max',
  lateness: 'node_start_lateness_p99',
  socketDrops: 'node_socket_drops',
} as const;

/** Metrics about the node itself. */
const NODE_METRICS: readonly MetricDeclaration[] = [
  {
    name: NODE_METRIC.overflow,
    kind: 'counter',
    unit: 'count',
    help: 'samples that got no separate series because there are too many series',
  },
  { name: NODE_METRIC.windows, kind: 'counter', unit: 'count', help: 'windows (seconds) that this node closed' },
  { name: NODE_METRIC.tainted, kind: 'counter', unit: 'count', help: 'windows that are tainted because the load generator was overloaded' },
  { name: NODE_METRIC.cpu, kind: 'gauge', unit: 'count', help: 'CPU cores that the node and its workers used in the last window' },
  { name: NODE_METRIC.memory, kind: 'gauge', unit: 'bytes', help: 'memory of the node and its workers' },
  { name: NODE_METRIC.loopDelay, kind: 'gauge', unit: 'ms', help: 'longest event loop delay in the last window' },
  {
    name: NODE_METRIC.lateness,
    kind: 'gauge',
    unit: 'ms',
    help: "99th percentile of the load generator's start lateness in the last window",
  },
  { name: NODE_METRIC.socketDrops, kind: 'counter', unit: 'count', help: 'datagrams that the kernel dropped at sockets of this node' },
];
const NODE_METRICS_BY_NAME: ReadonlyMap<string, MetricDeclaration> = new Map(
  NODE_METRICS.map((declaration) => [declaration.name, declaration]),
);

/** Every output exports this metric for its node, so no metric of a run may have this name. */
export const NODE_INFO = 'quilt_node_info';

export function createFamilies({ declarations, seriesMax = FAMILY_LIMITS.seriesMax }: FamiliesInit): MetricFamilies {
  const registry: MetricFamilies = { families: new Map(), declarations, seriesMax, seriesCount: 0 };
  // These families are created first, so that a run's metrics cannot take their slots or names.
  for (const { name, kind } of NODE_METRICS) familyOf(registry, name, kind, '');
  return registry;
}

function familyOf(registry: MetricFamilies, metric: string, kind: MetricKind, part: string): MetricFamily | null {
  const declared = NODE_METRICS_BY_NAME.get(metric) ?? BUILTIN.get(metric) ?? registry.declarations().get(metric);
  const unit = declared?.kind === kind ? declared.unit : 'count';
  const exported = exportedNameOf(`${metric}${part}`, kind, unit);
  const origin = `${metric} ${kind}${part}`;
  const found = registry.families.get(exported.name);
  if (found !== undefined) return found.origin === origin ? found : null;
  if (registry.families.size >= FAMILY_LIMITS.familiesMax || exported.name === NODE_INFO) return null;
  const bounds = kind === 'trend' ? bucketBoundariesOf(unit) : [];
  const created: MetricFamily = {
    ...exported,
    type: kind === 'trend' ? 'histogram' : kind === 'gauge' ? 'gauge' : 'counter',
    help: `${declared?.help ?? metric}${kind === 'rate' ? (part === '' ? ': all' : ': those that passed') : ''}`,
    bounds,
    boundsUnits: bounds.map((bound) => Math.round((bound / exported.scale) * UNITS_PER_VALUE)),
    origin,
    series: new Map(),
  };
  registry.families.set(exported.name, created);
  return created;
}

function seriesOf(registry: MetricFamilies, metric: string, kind: MetricKind, tags: Tags, part = '') {
  const family = familyOf(registry, metric, kind, part);
  if (family === null) {
    countOverflow(registry);
    return null;
  }
  let effectiveTags = tags;
  let key = seriesKey('', tags);
  if (!family.series.has(key) && registry.seriesCount >= registry.seriesMax && !NODE_METRICS_BY_NAME.has(metric)) {
    countOverflow(registry);
    effectiveTags = OVERFLOW_TAGS;
    key = seriesKey('', OVERFLOW_TAGS);
  }
  const found = family.series.get(key);
  if (found !== undefined) return { family, cell: found };
  const counts = kind === 'trend' ? new Array<number>(family.bounds.length + 1).fill(0) : null;
  const cell: FamilySeries = {
    labels: labelsOf(effectiveTags),
    value: 0,
    buckets: counts === null ? null : { counts, count: 0, sumUnits: 0 },
  };
  family.series.set(key, cell);
  registry.seriesCount += 1;
  return { family, cell };
}

const countOverflow = (registry: MetricFamilies): void => addCounter(registry, NODE_METRIC.overflow, {}, 1);

function addCounter(registry: MetricFamilies, metric: string, tags: Tags, value: number): void {
  const found = seriesOf(registry, metric, 'counter', tags);
  if (found !== null) found.cell.value += value * found.family.scale;
}

function setGauge(registry: MetricFamilies, metric: string, tags: Tags, value: number): void {
  const found = seriesOf(registry, metric, 'gauge', tags);
  if (found !== null) found.cell.value = value * found.family.scale;
}

function addSeries(registry: MetricFamilies, { metric, tags, data }: Series): void {
  if (NODE_METRICS_BY_NAME.has(metric)) return countOverflow(registry);
  if (data.kind === 'counter') return addCounter(registry, metric, tags, data.sum);
  if (data.kind === 'gauge') return setGauge(registry, metric, tags, data.last);
  if (data.kind === 'rate') {
    const total = seriesOf(registry, metric, 'rate', tags);
    const passed = seriesOf(registry, metric, 'rate', tags, '_pass');
    if (total !== null) total.cell.value += data.total;
    if (passed !== null) passed.cell.value += data.pass;
    return;
  }
  const found = seriesOf(registry, metric, 'trend', tags);
  const buckets = found?.cell.buckets;
  if (found == null || buckets == null) return;
  addToBuckets(data.histogram, found.family.boundsUnits, buckets.counts);
  buckets.count += data.count;
  buckets.sumUnits += toUnits(data.sum);
}

/** Converts the window's load and error tables to the series that thresholds use for them. */
export function derivedSeriesOf({ load, errors }: Window): Series[] {
  const gauge = (value: number): SeriesData => ({ kind: 'gauge', last: value, min: value, max: value });
  const counter = (sum: number): SeriesData => ({ kind: 'counter', sum });
  return [
    ...load.flatMap(({ group, active, owned, started, finished, failed }) => [
      { metric: METRIC.active, tags: { group }, data: gauge(active) },
      { metric: METRIC.planned, tags: { group }, data: gauge(owned) },
      { metric: METRIC.started, tags: { group }, data: counter(started) },
      { metric: METRIC.finished, tags: { group }, data: counter(finished) },
      { metric: METRIC.failed, tags: { group }, data: counter(failed) },
    ]),
    ...errors.map(({ group, side, cause, count }) => ({ metric: METRIC.errors, tags: { group, side, cause }, data: counter(count) })),
  ];
}

const isMetric = (series: Series): boolean =>
  !isLoadLevel(series) && !isPairSeries(series) && !isSessionRow(series) && !isMachineRow(series) && !isMergeMarker(series);

/** Leaves out the rows that travel among a window's series but are not metrics. */
export const recordedSeriesOf = (window: Window): Series[] => withoutDueStages(window).series.filter(isMetric);

/** Adds one closed window of this node. Duplicates are not detected, so each window must be added only once. */
export function addWindowToFamilies(registry: MetricFamilies, window: Window): void {
  const { health } = window;
  addCounter(registry, NODE_METRIC.windows, {}, 1);
  addCounter(registry, NODE_METRIC.tainted, {}, health.tainted.length > 0 ? 1 : 0);
  setGauge(registry, NODE_METRIC.cpu, {}, health.cpuCores);
  setGauge(registry, NODE_METRIC.memory, {}, health.memoryMb * BYTES_PER_MB);
  setGauge(registry, NODE_METRIC.loopDelay, {}, health.loopDelayMsMax);
  setGauge(registry, NODE_METRIC.lateness, {}, health.latenessMsP99);
  addCounter(registry, NODE_METRIC.socketDrops, {}, health.socketDrops);
  // A group that this window does not mention has no active endpoints.
  for (const metric of [METRIC.active, METRIC.planned])
    for (const cell of familyOf(registry, metric, 'gauge', '')?.series.values() ?? []) cell.value = 0;
  for (const series of [...derivedSeriesOf(window), ...recordedSeriesOf(window)]) addSeries(registry, series);
}

/** Returns the sum of a histogram in the exported unit. */
export const histogramSumOf = (family: MetricFamily, buckets: HistogramBuckets): number =>
  (buckets.sumUnits * family.scale) / UNITS_PER_VALUE;
