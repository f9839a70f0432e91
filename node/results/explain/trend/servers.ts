// The metrics of scouts, monitoring sources and faults across the runs of a trend. Each run contributes one value, so the
// variation between runs is measured directly, and the correlation within a run does not matter.

import type { MetricSelector } from '../../../stats/threshold-syntax.ts';
import { commonSelector, type ServerRun, selectInRuns, serverLabel, serverSelectorsOf } from '../../judge/compare/server-selection.ts';
import { ignoredChangeOf, serverEstimate, serverStatisticsOf } from '../../judge/compare/server-statistics.ts';
import type { TrendMetric } from './types.ts';

export interface TestedMetric {
  readonly figure: TrendMetric;
  /** Smaller changes are not reported. */
  readonly differenceMin: number;
}

/** The search for steps is quadratic in the number of runs, and is repeated for each metric. */
export const SERVER_METRICS_MAX = 300;
/** The fraction of a metric's highest value that counts as no difference. Its logarithm needs some, because a value can be zero. */
const RESOLUTION = 0.01;

/** `isNamed` says that the user asked for the metric, so that --min-step alone decides which changes matter. */
export function serverMetricOf(runs: readonly ServerRun[], selector: MetricSelector, isNamed: boolean): TestedMetric | null {
  const selected = selectInRuns(runs.toReversed(), selector).reverse();
  const newest = selected.findLast((series) => series !== null);
  if (newest === undefined) return null;
  const [statistic] = serverStatisticsOf(newest);
  const values = selected.map((series, run) =>
    series === null || series.gap !== undefined || series.mean < 0 ? null : serverEstimate(series, statistic, runs[run]!).value,
  );
  const resolution = RESOLUTION * Math.max(...values.map(Number)) || RESOLUTION;
  return {
    figure: { what: `${serverLabel(selector)} ${statistic}`, of: 'metric', unit: newest.unit, better: 'less', values },
    differenceMin: Math.max(resolution, isNamed ? 0 : ignoredChangeOf(newest)),
  };
}

/** Returns the selectors of the newest run's series. */
export function trendSelectorsOf(runs: readonly ServerRun[]): MetricSelector[] {
  const monitored = runs.filter(({ servers = [] }) => servers.length > 0);
  const selectors = runs.slice(-1).flatMap(serverSelectorsOf);
  // The run before the newest shows whether hosts keep their names.
  const common = selectors.map((selector) => commonSelector(selector, monitored.slice(-2)));
  return [...new Map(common.map((selector) => [serverLabel(selector), selector])).values()];
}
