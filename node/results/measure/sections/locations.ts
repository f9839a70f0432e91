// Builds the part of the summary that breaks results down by provider and region, from the aggregates of results/measure/locations.ts.

import type { TypeMetrics } from '../../../stats/stats-types.ts';
import type { LocationSummary } from '../../schemas/summary-types.ts';
import { LOCATION_LABELS, type LocationAggregates, NO_LABEL, OTHER_LOCATION } from '../locations.ts';
import type { NodeFacts } from '../summary-facts.ts';
import { metricValuesOf } from './metrics.ts';

/** A label value beyond the limit is grouped under "other". */
const locationValueOf = (values: ReadonlySet<string>, value: string = NO_LABEL): string => (values.has(value) ? value : OTHER_LOCATION);

/** Sorted by label and value. A label with the same value on all nodes is omitted. */
export function locationsSummary(
  locations: LocationAggregates,
  nodes: readonly NodeFacts[],
  types: readonly TypeMetrics[],
  durationMs: number,
): LocationSummary[] {
  const units = new Map(types.flatMap(({ metrics }) => metrics.map(({ name, unit }) => [name, unit] as const)));
  const loadNodes = nodes.filter(({ role }) => role === 'load');
  return LOCATION_LABELS.flatMap((label) => {
    const aggregates = [...locations.values()].filter((totals) => totals.label === label).sort((a, b) => (a.value < b.value ? -1 : 1));
    if (aggregates.length < 2) return [];
    const values = new Set(aggregates.map(({ value }) => value));
    return aggregates.map(({ metrics, ...totals }): LocationSummary => {
      const locationNodes = loadNodes.filter(({ labels }) => locationValueOf(values, labels[label]) === totals.value);
      return {
        ...totals,
        nodes: locationNodes.length,
        nodesLost: locationNodes.filter(({ state }) => state === 'lost').length,
        metrics: [...metrics].flatMap(([metric, data]) => {
          const values = metricValuesOf(data, durationMs);
          return values === null ? [] : [{ metric, unit: units.get(metric) ?? 'ms', values }];
        }),
      };
    });
  });
}
