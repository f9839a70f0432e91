// Groups a summary's metrics into categories: one per endpoint type, followed by endpoints, checks, traffic and all
// other metrics. Each metric is shown in total, and also by group if several groups recorded it. Declared metrics come
// first, in their declared order.

import { betterDirectionOf } from '../../../stats/direction.ts';
import { UNITS_PER_VALUE, valueAtPercentile } from '../../../stats/histogram.ts';
import { BUILTIN_METRICS, METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { MEETING_METRICS } from '../../../stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../../stats/metrics/picture-metrics.ts';
import { withRolesByName } from '../../../stats/metrics/roles-by-name.ts';
import type { MetricDeclaration, Tags, TypeMetrics } from '../../../stats/stats-types.ts';
import type { CategorySummary, MetricSummary, MetricValues } from '../../schemas/summary-types.ts';
import type { Aggregate, SeriesTotals } from '../aggregate.ts';
import { type SelectedValues, selectMetric, tagValuesOf } from '../aggregate-query.ts';
import { isHostSeries } from '../host-tracks.ts';
import { CONVERSATION_CATEGORY } from './quality-metrics.ts';

const ENDPOINT_METRICS: readonly string[] = [METRIC.joinDuration, METRIC.startLateness, METRIC.swarmTimeError];
/** These metrics are shown under load, delivery, errors, integrity or spending instead. */
export const UNCATEGORIZED_METRICS: readonly string[] = [
  METRIC.active,
  METRIC.planned,
  METRIC.started,
  METRIC.finished,
  METRIC.failed,
  METRIC.completed,
  METRIC.partial,
  METRIC.failingRows,
  METRIC.movePause,
  METRIC.restartWork,
  METRIC.handshakes,
  METRIC.delivered,
  METRIC.streams,
  METRIC.errors,
  METRIC.seriesOverflow,
  METRIC.errorOverflow,
  METRIC.outOfRange,
  METRIC.allowanceExceeded,
  METRIC.generatorDelay,
  METRIC.latencyUncertainty,
  METRIC.cost,
  METRIC.costPerHour,
];

/** The metrics that several endpoint types record under one name, by category. */
const SHARED_METRICS = { [CONVERSATION_CATEGORY]: MEETING_METRICS, video: PICTURE_METRICS };

/** Returns the statistics of a selection, or null if nothing was recorded. */
export function metricValuesOf(selected: SelectedValues | null, durationMs: number, hasLow = false): MetricValues | null {
  if (selected === null) return null;
  const seconds = Math.max(durationMs / 1000, 0.001);
  switch (selected.kind) {
    case 'trend': {
      const { histogram } = selected;
      if (histogram.count === 0) return null;
      const percentileOf = (percentile: number): number => valueAtPercentile(histogram, percentile);
      return {
        kind: 'trend',
        count: histogram.count,
        ratePerS: histogram.count / seconds,
        avg: histogram.sumUnits / histogram.count / UNITS_PER_VALUE,
        min: histogram.minUnits / UNITS_PER_VALUE,
        p50: percentileOf(50),
        p90: percentileOf(90),
        p95: percentileOf(95),
        p99: percentileOf(99),
        max: histogram.maxUnits / UNITS_PER_VALUE,
        ...(hasLow ? { low: { p10: percentileOf(10), p5: percentileOf(5), p1: percentileOf(1) } } : {}),
      };
    }
    case 'counter':
      return { kind: 'counter', sum: selected.sum, ratePerS: selected.sum / seconds };
    case 'rate':
      return selected.total === 0 ? null : { kind: 'rate', pass: selected.pass, total: selected.total };
    case 'gauge':
      return selected;
  }
}

/** Returns the groups that recorded each metric, in one pass over the series. */
function groupsByMetric(aggregate: Aggregate): Map<string, Set<string>> {
  const found = new Map<string, Set<string>>();
  for (const { metric, tags } of aggregate.series.values()) {
    const groups = found.get(metric) ?? new Set<string>();
    if (tags.group !== undefined) groups.add(tags.group);
    found.set(metric, groups);
  }
  return found;
}

function metricSummary(
  aggregate: Aggregate,
  declared: MetricDeclaration,
  groups: readonly string[],
  durationMs: number,
  tags: Tags = {},
): MetricSummary | null {
  const hasLow = betterDirectionOf(declared.name, declared) === 'more';
  const overall = metricValuesOf(selectMetric(aggregate, declared.name, tags), durationMs, hasLow);
  if (overall === null) return null;
  const byGroup =
    groups.length < 2
      ? []
      : groups.flatMap((group) => {
          const values = metricValuesOf(selectMetric(aggregate, declared.name, { group }), durationMs, hasLow);
          return values === null ? [] : [{ group, values }];
        });
  const { name: metric, unit, help, measures, quality } = withRolesByName(declared);
  const roles = { ...(measures && { measures }), ...(quality && { quality }) };
  return { metric, tags, kind: overall.kind, unit, help, ...roles, values: overall, groups: byGroup };
}

/**
 * Adds separate audio and video rows if both were recorded, because a combined bitrate describes neither. This applies
 * only to WebRTC, because consumers of released summaries expect each call metric once.
 */
function mediaSummaries(aggregate: Aggregate, declared: MetricDeclaration, durationMs: number): MetricSummary[] {
  if (!declared.name.startsWith('webrtc_') || declared.kind === 'counter' || !declared.tags?.includes('media')) return [];
  const byMedia = ['audio', 'video'].flatMap((media) => metricSummary(aggregate, declared, [], durationMs, { media }) ?? []);
  return byMedia.length === 2 ? byMedia : [];
}

/** One row per check, so that a reader can find the failing ones. */
function checkSummaries(aggregate: Aggregate, durationMs: number): MetricSummary[] {
  const names = tagValuesOf(aggregate, METRIC.checks, 'check', {});
  return names.sort().flatMap((check) => {
    const values = metricValuesOf(selectMetric(aggregate, METRIC.checks, { check }), durationMs);
    return values === null
      ? []
      : [{ metric: METRIC.checks, tags: { check }, kind: 'rate' as const, unit: 'percent' as const, help: '', values, groups: [] }];
  });
}

const defaultDeclarationOf = ({ metric, kind }: SeriesTotals): MetricDeclaration => ({
  name: metric,
  kind,
  unit: kind === 'rate' ? 'percent' : 'count',
  help: '',
});

export function categoriesOf(aggregate: Aggregate, types: readonly TypeMetrics[], durationMs: number): CategorySummary[] {
  const groups = groupsByMetric(aggregate);
  const loadGroups = [...aggregate.groups.keys()].sort();
  const shown = new Set<string>(UNCATEGORIZED_METRICS);
  const categories: CategorySummary[] = [];
  const add = (category: string, declarations: readonly MetricDeclaration[], extra: readonly MetricSummary[] = []): void => {
    const metrics = declarations.flatMap((declared) => {
      if (shown.has(declared.name)) return [];
      shown.add(declared.name);
      const isDerived = !groups.has(declared.name);
      const summary = metricSummary(aggregate, declared, isDerived ? loadGroups : [...groups.get(declared.name)!].sort(), durationMs);
      return summary === null ? [] : [summary, ...mediaSummaries(aggregate, declared, durationMs)];
    });
    if (metrics.length + extra.length > 0) categories.push({ category, metrics: [...metrics, ...extra] });
  };
  const builtin = (names: readonly string[]): MetricDeclaration[] => BUILTIN_METRICS.filter(({ name }) => names.includes(name));

  // A built-in metric (checks, data_sent) stays in its own category even if an endpoint type declares it again.
  const reserved = new Set([...BUILTIN_METRICS, ...Object.values(SHARED_METRICS).flat()].map(({ name }) => name));
  // A metric that two types share is listed under the type that it is named after.
  const ownerTypeOf = (name: string): string | undefined =>
    types.find(({ type, metrics }) => name.startsWith(`${type}_`) && metrics.some((metric) => metric.name === name))?.type;
  for (const { type, metrics } of types)
    add(
      type,
      metrics.filter(({ name }) => !reserved.has(name) && (ownerTypeOf(name) ?? type) === type),
    );
  const declared = types.flatMap(({ metrics }) => metrics);
  for (const [category, shared] of Object.entries(SHARED_METRICS))
    add(
      category,
      declared.filter(({ name }) => shared.some((metric) => metric.name === name)),
    );
  add(
    'endpoints',
    ENDPOINT_METRICS.flatMap((name) => builtin([name])),
  );
  add('checks', builtin([METRIC.checks]), checkSummaries(aggregate, durationMs));
  add('traffic', builtin([METRIC.dataSent, METRIC.dataReceived]));
  const otherMetrics = new Map<string, MetricDeclaration>();
  for (const totals of aggregate.series.values()) {
    if (shown.has(totals.metric) || isHostSeries(totals)) continue;
    otherMetrics.set(totals.metric, builtin([totals.metric])[0] ?? defaultDeclarationOf(totals));
  }
  add(
    'other',
    [...otherMetrics.values()].sort((left, right) => (left.name < right.name ? -1 : 1)),
  );
  return categories;
}
