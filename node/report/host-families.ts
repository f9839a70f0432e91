// A scout's windows as metric families. Inside, a level is a trend, for the sake of percentiles; outside it is a gauge,
// as every board of hosts expects it, and a share is called a ratio. A level that is no longer measured is taken away:
// the memory of a process that died must not stand on a board for ever.

import { HOST_METRICS } from './host-metrics.ts';
import { absorbWindow, type MetricFamilies } from './metric-families.ts';
import { outsideName } from './metric-names.ts';
import type { MetricDeclaration, Series, Window } from './stats-types.ts';

const gaugeOf = ({ name, unit, help }: MetricDeclaration): MetricDeclaration =>
  unit === 'percent' ? { name: `${name}_ratio`, kind: 'gauge', unit: 'count', help } : { name, kind: 'gauge', unit, help };

const GAUGES = new Map(HOST_METRICS.filter(({ kind }) => kind === 'trend').map((level) => [level.name, gaugeOf(level)]));
const FAMILY_NAMES = [...GAUGES.values()].map(({ name, kind, unit }) => outsideName(name, kind, unit).name);

/** What the families of a scout are to be made with. */
export const HOST_DECLARATIONS: ReadonlyMap<string, MetricDeclaration> = new Map(
  HOST_METRICS.map((metric) => GAUGES.get(metric.name) ?? metric).map((metric) => [metric.name, metric]),
);

function asGauge(series: Series): Series {
  const { metric, tags, data } = series;
  const gauge = GAUGES.get(metric);
  if (gauge === undefined || data.kind !== 'trend') return series;
  return { metric: gauge.name, tags, data: { kind: 'gauge', last: data.sum / data.count, min: data.min, max: data.max } };
}

export function absorbHostWindow(all: MetricFamilies, window: Window): void {
  for (const name of FAMILY_NAMES) {
    const series = all.families.get(name)?.series;
    all.seriesCount -= series?.size ?? 0;
    series?.clear();
  }
  absorbWindow(all, { ...window, series: window.series.map(asGauge) });
}
