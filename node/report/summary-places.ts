// Builds the part of the summary that breaks results down by provider and region, from the aggregates of locations.ts.

import { NO_LABEL, OTHER, PLACE_LABELS, type Places } from './places.ts';
import type { TypeMetrics } from './stats-types.ts';
import type { NodeFacts } from './summary-facts.ts';
import { valuesOf } from './summary-metrics.ts';
import type { PlaceSummary } from './summary-types.ts';

/** A label value beyond the limit is grouped under "other". */
const valueIn = (values: ReadonlySet<string>, value: string = NO_LABEL): string => (values.has(value) ? value : OTHER);

/** Sorted by label and value. A label with the same value on all nodes is omitted. */
export function placesSummary(
  places: Places,
  nodes: readonly NodeFacts[],
  types: readonly TypeMetrics[],
  durationMs: number,
): PlaceSummary[] {
  const units = new Map(types.flatMap(({ metrics }) => metrics.map(({ name, unit }) => [name, unit] as const)));
  const load = nodes.filter(({ role }) => role === 'load');
  return PLACE_LABELS.flatMap((label) => {
    const folds = [...places.values()].filter((fold) => fold.label === label).sort((a, b) => (a.value < b.value ? -1 : 1));
    if (folds.length < 2) return [];
    const values = new Set(folds.map(({ value }) => value));
    return folds.map(({ metrics, ...fold }): PlaceSummary => {
      const here = load.filter(({ labels }) => valueIn(values, labels[label]) === fold.value);
      return {
        ...fold,
        nodes: here.length,
        nodesLost: here.filter(({ state }) => state === 'lost').length,
        metrics: [...metrics].flatMap(([metric, data]) => {
          const values = valuesOf(data, durationMs);
          return values === null ? [] : [{ metric, unit: units.get(metric) ?? 'ms', values }];
        }),
      };
    });
  });
}
