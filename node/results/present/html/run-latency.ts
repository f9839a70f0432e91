// The latency section of the report. The main metric of each endpoint type is shown as percentiles over time, as a heat
// map and as a percentile spectrum. The spectrum uses HdrHistogram's axis, on which each additional nine has the same
// width.

import { isMediaMetric } from '../../explain/analysis/quality.ts';
import { ALL_GROUPS } from '../../measure/timeline-merged.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import { unitAxis } from './axis.ts';
import { CHART_COLOR_COUNT, chart } from './chart.ts';
import { collapsible, grid, note, omittedNote, titled } from './components.ts';
import { heatMap } from './heat-map.ts';
import type { Html, HtmlContent } from './html.ts';
import { gallery, type ReportContext, timeChart } from './report-context.ts';
import { combinedColumns, mainLatencies } from './run-overview.ts';

const EXPANDED_MAX = 1;
/** The charts of one metric take up to 150 kB. */
const DETAILED_MAX = 12;

function spectrumChart(view: ReportContext, { metric, unit }: MetricSummary): HtmlContent {
  const spectra = view.spectra
    .filter((entry) => entry.metric === metric && entry.count > 0)
    .sort((left, right) => right.count - left.count);
  const [combined] = spectra;
  if (combined === undefined) return null;
  const lines = spectra.slice(0, CHART_COLOR_COUNT).map(({ group, count, percentiles, values }) => ({
    name: group === ALL_GROUPS ? 'all groups' : group,
    // The largest of n samples is placed at the quantile 1 - 1/n, because the samples cannot resolve higher ones.
    x: percentiles.map((percentile) => Math.log10(Math.min(count, 100 / (100 - percentile)))),
    y: values,
  }));
  const max = Math.max(1, Math.ceil(Math.log10(combined.count)));
  const ticks = Array.from({ length: max + 1 }, (_, nines) => nines).filter((nines) => nines % Math.ceil(max / 4) === 0);
  const format = (nines: number): string => (nines === 0 ? 'min' : `p${(100 - 100 / 10 ** nines).toFixed(Math.max(0, nines - 2))}`);
  const y = {
    ...unitAxis(unit),
    label: spectra.length > CHART_COLOR_COUNT ? `the ${CHART_COLOR_COUNT} of ${spectra.length} groups with the most samples` : '',
  };
  return chart({ title: 'Percentile spectrum', x: { min: 0, max, ticks, format }, y, lines });
}

function detailCharts(view: ReportContext, entry: MetricSummary): HtmlContent {
  const combined = combinedColumns(view, entry.metric);
  const lines = (['p50', 'p95', 'p99'] as const).map((name) => view.line(name, combined?.[name] ?? []));
  return [
    note(entry.help),
    grid([
      timeChart(view, 'Percentiles', entry.unit, lines),
      heatMap(view, entry.metric),
      timeChart(view, 'Slowest sample', entry.unit, [{ ...view.line('max', combined?.max ?? []), color: 3 }]),
      spectrumChart(view, entry),
    ]),
  ];
}

function groupsChart(view: ReportContext, { metric, unit, help }: MetricSummary): Html | null {
  const lines = view.timeline.metrics.filter((entry) => entry.metric === metric).map(({ group, p95 }) => view.line(group, p95 ?? []));
  return timeChart(view, `${metric}, p95`, unit, lines, help);
}

export function latencyCharts(view: ReportContext): HtmlContent {
  const main = mainLatencies(view);
  const latencyMetrics = view.metrics.filter((entry) => entry.kind === 'trend' && entry.unit === 'ms' && !isMediaMetric(entry));
  const byGroup = gallery([...new Set([...main, ...latencyMetrics])], (entry) => groupsChart(view, entry), latencyMetrics.length);
  return [
    main
      .slice(0, DETAILED_MAX)
      .map((entry, index) => (index < EXPANDED_MAX ? titled : collapsible)(`${entry.metric} in detail`, detailCharts(view, entry))),
    omittedNote(main.length - DETAILED_MAX, 'Heat maps'),
    collapsible('All latencies over time, by group', byGroup),
  ];
}
