// Aggregates load, errors and selected metrics by location, that is, by the provider and region labels of the nodes.
// Only the metrics needed to compare locations are kept: the main latency of each endpoint type, join duration, media
// quality and packet loss. Nodes without a label count as "none", so the locations add up to the whole run. Label
// values beyond VALUES_MAX are combined to limit memory.

import type { NodeId } from '../../core/messages.ts';
import { recordedNames } from '../../stats/call-metric-aliases.ts';
import { createHistogram, type Histogram, mergeEncoded, valueAtPercentile } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Series, Tags, TypeMetrics, Window } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import type { Infer } from '../schemas/builders.ts';
import type { locationLatencySchema } from '../schemas/metrics.ts';

export const LOCATION_LABELS = ['vendor', 'region'] as const;
export type LocationLabel = (typeof LOCATION_LABELS)[number];

const VALUES_MAX = 64;
/** Stands for all label values beyond VALUES_MAX. */
export const OTHER_LOCATION = 'other';
/** Stands for nodes without the label. */
export const NO_LABEL = 'none';

type MetricAggregate = { readonly kind: 'trend'; readonly histogram: Histogram } | { readonly kind: 'rate'; pass: number; total: number };

export interface LocationAggregate {
  readonly label: LocationLabel;
  readonly value: string;
  started: number;
  finished: number;
  failed: number;
  errorsTarget: number;
  errorsGenerator: number;
  windows: number;
  windowsTainted: number;
  readonly metrics: Map<string, MetricAggregate>;
}

/** Keyed by `${label} ${value}`. */
export type LocationAggregates = Map<string, LocationAggregate>;

export interface LocationRules {
  readonly labelsOf: (node: NodeId) => Tags;
  readonly isKept: (metric: string) => boolean;
  readonly selectors?: () => readonly LabelSelector[];
}

/** The selector of a threshold that filters by node labels or by stage. */
export interface LabelSelector {
  readonly selectorText: string;
  readonly nodeLabels: Tags;
  readonly stage?: string | undefined;
  /** The names under which the threshold's metric is recorded. */
  readonly metrics: readonly string[];
  readonly tags: Tags;
}

/** Names the uncertainty of the latencies in the same stage and on the same nodes as a selector. */
export const uncertaintySelectorText = (selectorText: string): string => `uncertainty of ${selectorText}`;

export function labelSelectors(thresholds: readonly Threshold[], types: readonly TypeMetrics[]): LabelSelector[] {
  const declared = types.flatMap(({ metrics }) => metrics);
  const distinct = new Map(thresholds.map((threshold) => [threshold.selectorText, threshold]));
  return [...distinct.values()].flatMap(({ selectorText, nodeLabels, stage, metric, tags }) => {
    if ((nodeLabels ?? stage) === undefined) return [];
    const scope = { nodeLabels: nodeLabels ?? {}, stage };
    return [
      { ...scope, selectorText, metrics: recordedNames(metric, declared), tags },
      { ...scope, selectorText: uncertaintySelectorText(selectorText), metrics: [METRIC.latencyUncertainty], tags: {} },
    ];
  });
}

/** Returns the main latency metric of each endpoint type, and the join duration. */
export const latencyMetrics = (types: readonly TypeMetrics[]): string[] => [
  ...new Set([
    ...types.flatMap(({ metrics }) => metrics.find(({ kind, unit }) => kind === 'trend' && unit === 'ms')?.name ?? []),
    METRIC.joinDuration,
  ]),
];

/** Returns the metrics of these endpoint types that are aggregated by location. */
export function locationMetrics(types: readonly TypeMetrics[]): string[] {
  const names = new Set(latencyMetrics(types));
  for (const { metrics } of types) {
    for (const { name, kind, unit, measures } of metrics) if (unit === 'mos' || (kind === 'rate' && measures === 'loss')) names.add(name);
  }
  return [...names];
}

export type LocationLatency = Infer<typeof locationLatencySchema>;

/** Returns the latencies for the live dashboard. Labels with the same value on all nodes are omitted. */
export function locationLatencies(locations: LocationAggregates, metrics: readonly string[]): LocationLatency[] {
  return LOCATION_LABELS.flatMap((label) => {
    const aggregates = [...locations.values()].filter((aggregation) => aggregation.label === label);
    if (aggregates.length < 2) return [];
    return aggregates.flatMap(({ value, metrics: metricAggregates }) =>
      metrics.flatMap((metric) => {
        const aggregation = metricAggregates.get(metric);
        if (aggregation?.kind !== 'trend' || aggregation.histogram.count === 0) return [];
        const p50Ms = valueAtPercentile(aggregation.histogram, 50);
        const p95Ms = valueAtPercentile(aggregation.histogram, 95);
        return [{ label, value, metric, count: aggregation.histogram.count, p50Ms, p95Ms }];
      }),
    );
  });
}

function getOrCreateLocation(locations: LocationAggregates, label: LocationLabel, value: string): LocationAggregate {
  const key = `${label} ${value}`;
  const found = locations.get(key);
  if (found !== undefined) return found;
  const valueCount = [...locations.values()].filter((location) => location.label === label).length;
  if (value !== OTHER_LOCATION && valueCount >= VALUES_MAX - 1) return getOrCreateLocation(locations, label, OTHER_LOCATION);
  const counts = { started: 0, finished: 0, failed: 0, errorsTarget: 0, errorsGenerator: 0, windows: 0, windowsTainted: 0 };
  const created: LocationAggregate = { label, value, ...counts, metrics: new Map() };
  locations.set(key, created);
  return created;
}

function addSeries(location: LocationAggregate, { metric, data }: Series): void {
  const aggregation = location.metrics.get(metric) ?? createMetricAggregate(data.kind);
  if (aggregation === null) return;
  location.metrics.set(metric, aggregation);
  if (aggregation.kind === 'trend' && data.kind === 'trend') mergeEncoded(aggregation.histogram, data.histogram, data);
  else if (aggregation.kind === 'rate' && data.kind === 'rate') {
    aggregation.pass += data.pass;
    aggregation.total += data.total;
  }
}

function createMetricAggregate(kind: Series['data']['kind']): MetricAggregate | null {
  if (kind === 'trend') return { kind, histogram: createHistogram() };
  return kind === 'rate' ? { kind, pass: 0, total: 0 } : null;
}

export function addToLocations(locations: LocationAggregates, rules: LocationRules, node: NodeId, window: Window): void {
  const labels = rules.labelsOf(node);
  for (const label of LOCATION_LABELS) {
    const location = getOrCreateLocation(locations, label, labels[label] ?? NO_LABEL);
    location.windows += 1;
    if (window.health.tainted.length > 0) location.windowsTainted += 1;
    for (const { started, finished, failed } of window.load) {
      location.started += started;
      location.finished += finished;
      location.failed += failed;
    }
    for (const { side, count } of window.errors) {
      if (side === 'target') location.errorsTarget += count;
      else location.errorsGenerator += count;
    }
    for (const series of window.series) if (rules.isKept(series.metric)) addSeries(location, series);
  }
}
