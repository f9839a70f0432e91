// Converts one sample of a scout's host metrics to plain numbers, keyed by the names that thresholds use.

import { seriesLabel } from '../../../node/stats/series.ts';
import type { Series } from '../../../node/stats/stats-types.ts';

export const metricValuesOf = (series: readonly Series[]): Record<string, number> =>
  Object.fromEntries(series.map(({ metric, tags, data }) => [seriesLabel(metric, tags), 'sum' in data ? data.sum : Number.NaN]));
