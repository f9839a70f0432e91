// The results of a run by provider and region. The summary has them only where the nodes differ in these labels.

import type { MetricUnit } from '../stats-types.ts';
import type { MetricValues, PlaceSummary } from '../summary-types.ts';
import { formatCount, formatPercent, formatValue } from '../units.ts';
import type { Content } from './html.ts';
import { longTable, note } from './parts.ts';
import type { RunView } from './run-view.ts';

/** A latency as its median and 95th percentile, a score as its mean, and a rate as a percentage. */
export function placeFigure(unit: MetricUnit, values: MetricValues): string {
  if (values.kind === 'trend')
    return unit === 'mos' ? formatValue(values.avg, unit) : `${formatValue(values.p50, unit)} / ${formatValue(values.p95, unit)}`;
  return values.kind === 'rate' ? formatPercent(values.pass / Math.max(1, values.total)) : '';
}

function placeRow(place: PlaceSummary, metrics: readonly string[]): Content[] {
  const figures = new Map(place.metrics.map(({ metric, unit, values }) => [metric, placeFigure(unit, values)]));
  const counts = [place.nodes, place.nodesLost, place.started, place.failed, place.errorsTarget, place.windowsTainted];
  return [place.label, place.value, ...counts.map((count) => formatCount(count)), ...metrics.map((metric) => figures.get(metric) ?? '–')];
}

export function placesSection({ summary: { places = [] } }: RunView): Content {
  if (places.length === 0) return null;
  const metrics = [...new Set(places.flatMap((place) => place.metrics.map(({ metric }) => metric)))];
  const numbers = ['nodes', 'lost', 'started', 'failed', 'target errors', 'tainted windows', ...metrics];
  const rows = places.map((place) => placeRow(place, metrics));
  return [longTable(['label', 'value', ...numbers.map((head) => `>${head}`)], rows), note('Latencies are shown as p50 / p95.')];
}
