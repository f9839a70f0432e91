// Converts a scout's windows to metric families for export. Internally a host level is a trend, so that it has
// percentiles. It is exported as a gauge, which host dashboards expect, and a fraction gets the suffix `_ratio`. A
// gauge that is no longer measured is removed, so that a dashboard does not show the memory of a dead process forever.

import type { MetricDeclaration, Series, Window } from '../stats-types.ts';
import { HOST_METRICS } from './host-metrics.ts';
import { addWindowToFamilies, type MetricFamilies } from './metric-families.ts';
import { exportedNameOf } from './metric-names.ts';

const gaugeOf = ({ name, unit, help }: MetricDeclaration): MetricDeclaration =>
  unit === 'percent' ? { name: `${name}_ratio`, kind: 'gauge', unit: 'count', help } : { name, kind: 'gauge', unit, help };

const GAUGES = new Map(HOST_METRICS.filter(({ kind }) => kind === 'trend').map((level) => [level.name, gaugeOf(level)]));
const FAMILY_NAMES = [...GAUGES.values()].map(({ name, kind, unit }) => exportedNameOf(name, kind, unit).name);

/** The declarations for creating a scout's metric families. */
export const HOST_DECLARATIONS: ReadonlyMap<string, MetricDeclaration> = new Map(
  HOST_METRICS.map((metric) => GAUGES.get(metric.name) ?? metric).map((metric) => [metric.name, metric]),
);

function asGauge(series: Series): Series {
  const { metric, tags, data } = series;
  const gauge = GAUGES.get(metric);
  if (gauge === undefined || data.kind !== 'trend') return series;
  return { metric: gauge.name, tags, data: { kind: 'gauge', last: data.sum / data.count, min: data.min, max: data.max } };
}

export function addHostWindow(registry: MetricFamilies, window: Window): void {
  for (const name of FAMILY_NAMES) {
    const series = registry.families.get(name)?.series;
    registry.seriesCount -= series?.size ?? 0;
    series?.clear();
  }
  addWindowToFamilies(registry, { ...window, series: window.series.map(asGauge) });
}
