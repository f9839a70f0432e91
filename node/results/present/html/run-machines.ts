// The report's charts of machines: the health of the load generator, and the target's host metrics from scouts and metric
// sources.

import { HOST_METRICS, isHostMetric } from '../../../stats/metrics/host-metrics.ts';
import { formatCount } from '../../../stats/units.ts';
import { formatNameList } from '../../measure/impact/fault-names.ts';
import type { ExternalSeries, MetricSourceData } from '../../schemas/analysis-types.ts';
import { isExternalSource } from '../../schemas/analysis-types.ts';
import type { ChartLine } from './chart.ts';
import { collapsible, grid, longTable, omittedNote, titled } from './components.ts';
import type { Html, HtmlContent } from './html.ts';
import { formatPeriod, gallery, type ReportContext, timeChart } from './report-context.ts';
import { missingList } from './run-outcome.ts';

/** The total is divided evenly among the sources. Each chart takes up to 80 kB. */
const SOURCE_CHARTS_MAX = 48;
const NODE_CHARTS_MAX = 12;

/** The built-in metrics whose charts are open, in their order. Those of the user's own exporters and queries follow them. */
const OPEN_METRICS = [
  'process_memory',
  'process_cpu',
  'host_cpu',
  'host_memory',
  'host_cgroup_cpu',
  'host_cgroup_memory',
  'host_log_lines',
];

/** A source reports the rate of a counter. */
const isBuiltIn = (metric: string): boolean => isHostMetric(metric.replace(/_per_second$/, '')) && !metric.startsWith('host_exporter');

/** Shows the charts that usually explain a result, and folds the others, such as steal time. */
function serverGallery<T>(items: readonly T[], metricOf: (item: T) => string, draw: (item: T) => Html | null): HtmlContent {
  const own = items.filter((item) => !isBuiltIn(metricOf(item)));
  const open = [...OPEN_METRICS.flatMap((metric) => items.filter((item) => metricOf(item) === metric)), ...own];
  return gallery([...new Set([...open, ...items])], draw, open.length);
}

function seriesChart(view: ReportContext, title: string, series: readonly ExternalSeries[]): Html | null {
  const lines = series.map(({ tags, atMs, values }): ChartLine => {
    const y = atMs.map((at, index) => (at < 0 || at > view.endMs ? null : (values[index] ?? null)));
    return { name: Object.values(tags).join(' '), x: atMs, y };
  });
  return timeChart(view, title, series[0]?.unit ?? 'count', lines);
}

function sourceCharts(view: ReportContext, sourceData: MetricSourceData, chartsMax: number): HtmlContent {
  const byName = Map.groupBy(sourceData.series, ({ name }) => name);
  const names = [...byName.keys()].slice(0, chartsMax);
  const draw = (name: string): Html | null => seriesChart(view, name, byName.get(name)!);
  const charts = isExternalSource(sourceData) ? serverGallery(names, String, draw) : gallery(names, draw);
  return [missingList(sourceData.missing), charts, omittedNote(byName.size - chartsMax, 'Charts')];
}

export function generatorCharts(view: ReportContext): HtmlContent {
  const nodeSource = view.sources.find(({ source }) => source === 'nodes');
  const periods = view.tainted.map((period) => [
    formatPeriod(period.fromMs, period.toMs),
    formatNameList(period.nodes),
    period.reasons.join(', '),
    formatCount(period.windows),
  ]);
  const charts = view.generator.map(({ name, unit, values }) => timeChart(view, name, unit, [view.line('worst load node', values)]));
  return [
    grid(charts),
    nodeSource !== undefined && collapsible('By node', sourceCharts(view, nodeSource, NODE_CHARTS_MAX)),
    titled('Tainted periods', longTable(['when', 'nodes', 'reason', '>seconds'], periods, 6)),
  ];
}

function scoutCharts(view: ReportContext): HtmlContent {
  const columns = view.timeline.hosts ?? [];
  const ordered = HOST_METRICS.flatMap(({ name }) => columns.filter(({ metric }) => metric === name));
  // The series of an exporter are unrelated to each other, so each gets its own chart.
  const byTitle = Map.groupBy(
    ordered,
    ({ metric, service, kind }) => `${metric.startsWith('host_exporter') ? service : metric}${kind === 'counter' ? ' per second' : ''}`,
  );
  const nonZero = [...byTitle].filter(([, members]) => members.some(({ values }) => values.some(Boolean)));
  const metricOf = ([, members]: (typeof nonZero)[number]): string => members[0]!.metric;
  return serverGallery(nonZero, metricOf, ([title, members]) => {
    const lines = members.map(({ host, service, values }) => view.line(`${host} ${service}`, values));
    return timeChart(view, title, members[0]?.unit ?? 'count', lines, HOST_METRICS.find(({ name }) => name === members[0]?.metric)?.help);
  });
}

export function hostCharts(view: ReportContext): HtmlContent {
  const externalSources = view.sources.filter(isExternalSource);
  const chartsMax = Math.ceil(SOURCE_CHARTS_MAX / Math.max(2, externalSources.length));
  return [
    scoutCharts(view),
    externalSources.map((sourceData) => titled(`Source: ${sourceData.source}`, sourceCharts(view, sourceData, chartsMax))),
  ];
}
