// Decides what remains of a series or an error cause beyond a cardinality limit. It keeps the tags by which thresholds
// select it, so every threshold sees the same samples as without the limit. The selectors name those tags' values, so
// the scenario bounds the number of such series.

import { callAliasOf } from './call-metric-aliases.ts';
import { METRIC } from './metrics/builtin-metrics.ts';
import { matchesTags, OVERFLOW_TAGS } from './series.ts';
import type { Tags } from './stats-types.ts';
import type { MetricSelector } from './threshold-syntax.ts';

/** Marks samples that lost tags without regard to the selectors. A threshold that they might have matched is unknown. */
export const UNSORTED_TAGS: Tags = { ...OVERFLOW_TAGS, unsorted: 'true' };

/** The verdict reads the delivery account in every run. It has a few series per group. */
export const isAccountMetric = (metric: string): boolean => metric === METRIC.delivered || metric === METRIC.streams;

/** Returns the tags of the series that the matching selectors name, or null if none matches. */
export function selectedTags(selectors: readonly MetricSelector[], metric: string, tags: Tags): Tags | null {
  const matching = selectors.filter(
    (each) => (each.metric === metric || each.metric === callAliasOf(metric)) && matchesTags(tags, each.tags),
  );
  if (matching.length === 0) return null;
  return Object.fromEntries(Object.entries(tags).filter(([name]) => matching.some((each) => Object.hasOwn(each.tags, name))));
}

/** Returns the cause under which an error is counted once there are too many causes. */
export function overflowCause(selectors: readonly MetricSelector[], side: string, group: string, cause: string): string {
  return selectedTags(selectors, METRIC.errors, { side, group, cause })?.cause ?? 'other';
}

/** Whether a series may hold samples that the selector would have matched if they had kept their tags. */
export function mayHideSamples(tags: Tags, wanted: Tags): boolean {
  return tags.unsorted === UNSORTED_TAGS.unsorted && !matchesTags(tags, wanted) && matchesTags({ ...wanted, ...tags }, wanted);
}
