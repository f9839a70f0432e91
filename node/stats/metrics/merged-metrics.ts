// Merges metric declarations, because a group's options can add tags to a metric that its type already declares.

import type { MetricDeclaration } from '../stats-types.ts';

/** Returns the first declaration of each name, with the tags of all of them. */
export const mergedMetrics = (metrics: readonly MetricDeclaration[]): MetricDeclaration[] =>
  [...Map.groupBy(metrics, ({ name }) => name).values()].map((same) => {
    const first = same[0] as MetricDeclaration;
    const tags = [...new Set(same.flatMap((each) => each.tags ?? []))];
    return tags.length === (first.tags?.length ?? 0) ? first : { ...first, tags };
  });
