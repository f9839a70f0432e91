// One look of a scout's meters as plain numbers, by the names that thresholds use.

import { seriesLabel } from '../../node/report/series.ts';
import type { Series } from '../../node/report/stats-types.ts';

export const figuresOf = (series: readonly Series[]): Record<string, number> =>
  Object.fromEntries(series.map(({ metric, tags, data }) => [seriesLabel(metric, tags), 'sum' in data ? data.sum : Number.NaN]));
