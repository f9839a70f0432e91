// Accumulates one node's windows as exported metric families (counters, gauges and classic histograms), which the
// scrape endpoint, remote write and OTLP read. The values are cumulative, so a lost or rejected batch costs resolution
// but never a count. Beyond the limits, samples go to the series {overflow="true"} of their family and are counted. The
// exported names are defined in metric-names.ts.

import { addToBuckets, toUnits, UNITS_PER_VALUE } from '../histogram.ts';
import { isMachineRow } from '../machine-rows.ts';
import { OVERFLOW_TAGS, seriesKey } from '../series.ts';
import { isSessionRow } from '../session-rows.ts';
import type { MetricDeclaration, MetricKind, Series, Tags, Window } from '../stats-types.ts';
import { BYTES_PER_MB } from '../units.ts';
import { isPairSeries } from '../worst-pairs.ts';
import { BUILTIN_METRICS, isLoadLevel, METRIC } from './builtin-metrics.ts';
import { bucketBoundariesOf, exportedNameOf, labelsOf, type MetricLabel } from './metric-names.ts';

export const FAMILY_LIMITS = {
  /** A histogram takes 23 lines of a scrape, so the largest page is a few megabytes. */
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

const BUILTIN: ReadonlyMap<string, MetricDeclaration> = new Map(BUILTIN_METRICS.map((each) => [each.name, each]));

const OWN = {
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
const OWN_METRICS: readonly MetricDeclaration[] = [
  { name: OWN.overflow, kind: 'counter', unit: 'count', help: 'samples that got no separate series because there are too many series' },
  { name: OWN.windows, kind: 'counter', unit: 'count', help: 'windows (seconds) that this node closed' },
  { name: OWN.tainted, kind: 'counter', unit: 'count', help: 'windows that are tainted because the load generator was overloaded' },
  { name: OWN.cpu, kind: 'gauge', unit: 'count', help: 'CPU cores that the node and its workers used in the last window' },
  { name: OWN.memory, kind: 'gauge', unit: 'bytes', help: 'memory of the node and its workers' },
  { name: OWN.loopDelay, kind: 'gauge', unit: 'ms', help: 'longest event loop delay in the last window' },
  { name: OWN.lateness, kind: 'gauge', unit: 'ms', help: "99th percentile of the load generator's start lateness in the last window" },
  { name: OWN.socketDrops, kind: 'counter', unit: 'count', help: 'datagrams that the kernel dropped at sockets of this node' },
];
const OWN_BY_NAME: ReadonlyMap<string, MetricDeclaration> = new Map(OWN_METRICS.map((each) => [each.name, each]));

/** Every output exports this metric for its node, so no metric of a run may have this name. */
export const NODE_INFO = 'quilt_node_info';

export function createFamilies({ declarations, seriesMax = FAMILY_LIMITS.seriesMax }: FamiliesInit): MetricFamilies {
  const all: MetricFamilies = { families: new Map(), declarations, seriesMax, seriesCount: 0 };
  // These families are created first, so that a run's metrics cannot take their slots or names.
  for (const { name, kind } of OWN_METRICS) familyOf(all, name, kind, '');
  return all;
}

function familyOf(all: MetricFamilies, metric: string, kind: MetricKind, part: string): MetricFamily | null {
  const declared = OWN_BY_NAME.get(metric) ?? BUILTIN.get(metric) ?? all.declarations().get(metric);
  const unit = declared?.kind === kind ? declared.unit : 'count';
  const exported = exportedNameOf(`${metric}${part}`, kind, unit);
  const origin = `${metric} ${kind}${part}`;
  const found = all.families.get(exported.name);
  if (found !== undefined) return found.origin === origin ? found : null;
  if (all.families.size >= FAMILY_LIMITS.familiesMax || exported.name === NODE_INFO) return null;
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
  all.families.set(exported.name, created);
  return created;
}

function seriesOf(
  all: MetricFamilies,
  metric: string,
  kind: MetricKind,
  tags: Tags,
  part = '',
): { family: MetricFamily; cell: FamilySeries } | null {
  const family = familyOf(all, metric, kind, part);
  if (family === null) {
    countOverflow(all);
    return null;
  }
  let kept = tags;
  let key = seriesKey('', tags);
  if (!family.series.has(key) && all.seriesCount >= all.seriesMax && !OWN_BY_NAME.has(metric)) {
    countOverflow(all);
    kept = OVERFLOW_TAGS;
    key = seriesKey('', OVERFLOW_TAGS);
  }
  const found = family.series.get(key);
  if (found !== undefined) return { family, cell: found };
  const counts = kind === 'trend' ? new Array<number>(family.bounds.length + 1).fill(0) : null;
  const cell: FamilySeries = { labels: labelsOf(kept), value: 0, buckets: counts === null ? null : { counts, count: 0, sumUnits: 0 } };
  family.series.set(key, cell);
  all.seriesCount += 1;
  return { family, cell };
}

const countOverflow = (all: MetricFamilies): void => addCounter(all, OWN.overflow, {}, 1);

function addCounter(all: MetricFamilies, metric: string, tags: Tags, value: number): void {
  const found = seriesOf(all, metric, 'counter', tags);
  if (found !== null) found.cell.value += value * found.family.scale;
}

function setGauge(all: MetricFamilies, metric: string, tags: Tags, value: number): void {
  const found = seriesOf(all, metric, 'gauge', tags);
  if (found !== null) found.cell.value = value * found.family.scale;
}

function addSeries(all: MetricFamilies, { metric, tags, data }: Series): void {
  if (OWN_BY_NAME.has(metric)) return countOverflow(all);
  if (data.kind === 'counter') return addCounter(all, metric, tags, data.sum);
  if (data.kind === 'gauge') return setGauge(all, metric, tags, data.last);
  if (data.kind === 'rate') {
    const total = seriesOf(all, metric, 'rate', tags);
    const passed = seriesOf(all, metric, 'rate', tags, '_pass');
    if (total !== null) total.cell.value += data.total;
    if (passed !== null) passed.cell.value += data.pass;
    return;
  }
  const found = seriesOf(all, metric, 'trend', tags);
  const buckets = found?.cell.buckets;
  if (found == null || buckets == null) return;
  addToBuckets(data.histogram, found.family.boundsUnits, buckets.counts);
  buckets.count += data.count;
  buckets.sumUnits += toUnits(data.sum);
}

/** A group that this window does not mention has no active endpoints. */
function addLoad(all: MetricFamilies, window: Window): void {
  for (const metric of [METRIC.active, METRIC.planned]) {
    const family = familyOf(all, metric, 'gauge', '');
    for (const cell of family?.series.values() ?? []) cell.value = 0;
  }
  for (const { group, active, owned, started, finished, failed } of window.load) {
    setGauge(all, METRIC.active, { group }, active);
    setGauge(all, METRIC.planned, { group }, owned);
    addCounter(all, METRIC.started, { group }, started);
    addCounter(all, METRIC.finished, { group }, finished);
    addCounter(all, METRIC.failed, { group }, failed);
  }
}

/** Adds one closed window of this node. Duplicates are not detected, so each window must be added only once. */
export function addWindowToFamilies(all: MetricFamilies, window: Window): void {
  const { health } = window;
  addCounter(all, OWN.windows, {}, 1);
  addCounter(all, OWN.tainted, {}, health.tainted.length > 0 ? 1 : 0);
  setGauge(all, OWN.cpu, {}, health.cpuCores);
  setGauge(all, OWN.memory, {}, health.memoryMb * BYTES_PER_MB);
  setGauge(all, OWN.loopDelay, {}, health.loopDelayMsMax);
  setGauge(all, OWN.lateness, {}, health.latenessMsP99);
  addCounter(all, OWN.socketDrops, {}, health.socketDrops);
  addLoad(all, window);
  for (const { group, side, cause, count } of window.errors) addCounter(all, METRIC.errors, { group, side, cause }, count);
  for (const series of window.series)
    if (!isLoadLevel(series) && !isPairSeries(series) && !isSessionRow(series) && !isMachineRow(series)) addSeries(all, series);
}

/** Returns the sum of a histogram in the exported unit. */
export const histogramSumOf = (family: MetricFamily, buckets: HistogramBuckets): number =>
  (buckets.sumUnits * family.scale) / UNITS_PER_VALUE;
