// Selects the metrics that a trend watches, and the smallest relevant change of each. Metrics are classified by unit, name and
// declared role, so a new endpoint type needs no change here.

import { betterDirectionOf } from '../../../stats/direction.ts';
import { GENERATOR_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { type MetricWithRoles, rolesOf } from '../../../stats/metrics/roles-by-name.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import type { MetricSummary, Summary } from '../../schemas/summary-types.ts';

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

/** Excludes the generator's own metrics, durations that the scenario sets, and the phases of a request. */
const isUnwatched = (entry: MetricWithRoles): boolean =>
  GENERATOR_METRICS.includes(entry.metric) || ['phase', 'stay'].includes(rolesOf(entry).measures ?? '');

export interface WatchedMetric extends MetricSummary {
  readonly better: 'less' | 'more';
}

/** Returns the trends and rates that describe the target and have a known better direction. */
export const watchedMetrics = ({ categories }: Pick<Summary, 'categories'>): WatchedMetric[] =>
  categories
    .flatMap(({ metrics }) => metrics)
    .flatMap((entry) => {
      const better = betterDirectionOf(entry.metric, entry);
      const isUntagged = Object.keys(entry.tags).length === 0;
      return better === null || !isUntagged || entry.kind === 'counter' || isUnwatched(entry) ? [] : { ...entry, better };
    });

const isReceived = (metric: MetricWithRoles): boolean => ['messages', 'packets'].includes(rolesOf(metric).measures ?? '');
export const isThroughput = (metric: MetricWithRoles): boolean => rolesOf(metric).measures === 'responses' || isReceived(metric);
/** The name identifies a series in `trend --json`, so it cannot change. */
export const throughputName = (metric: string): string => `${metric.replace('_req_duration', ' answers')}/s`;
