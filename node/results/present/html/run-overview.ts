// The charts below the verdict: load, throughput, latency, failures and media quality, stacked on one time axis so that a fault
// lines up with its effects. A ramp also has throughput and latency against load. A chart without data is left out.
// The sections on load and quality have the same charts in more detail.

import { isConversationMetric, isMediaMetric } from '../../explain/analysis/quality.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import { loadTitle, metricLabel, type RampCurve, rampCurves, requestRates, type TimelineColumns } from '../view/chart-data.ts';
import { plannedAtPoints } from '../view/point-time.ts';
import { unitAxis } from './axis.ts';
import { type ChartInit, type ChartLine, chart } from './chart.ts';
import { hoverColumns } from './chart-hover.ts';
import { stack } from './components.ts';
import type { Html, HtmlContent } from './html.ts';
import { drawChart, gallery, type ReportContext, sumColumns, timeChart, timeChartInit } from './report-context.ts';

/** Orange. */
const FAILED_COLOR = 3;
/** A threshold may stretch the axis to this multiple of the highest value. Any more would flatten the lines. */
const LIMIT_STRETCH_MAX = 2;
/** Metrics that are recorded throughout a session. Join metrics are excluded because they end with the ramp-up. */
const RESPONSE_METRICS = /^([a-z0-9]+_(req(uest)?_duration|call_setup)|ws_rtt|ws_step_duration)$/;

const samplesOf = ({ values }: MetricSummary): number => (values.kind === 'trend' ? values.count : 0);

/** Returns the latency metrics that have a heat map, sorted by sample count in descending order. */
export const mainLatencies = ({ metrics, heat }: ReportContext): MetricSummary[] =>
  metrics.filter((entry) => heat.some(({ metric }) => metric === entry.metric)).sort((left, right) => samplesOf(right) - samplesOf(left));

function responseLatencies(view: ReportContext): MetricSummary[] {
  const responses = view.metrics.filter(({ metric }) => RESPONSE_METRICS.test(metric));
  return responses.length > 0 ? responses : mainLatencies(view);
}

/** Returns the columns over all groups. A metric that only one group records has only the columns of that group. */
export const combinedColumns = ({ timeline: { overall = [], metrics } }: ReportContext, name: string) =>
  [...overall, ...metrics].find(({ metric }) => metric === name);

const columnsOf = ({ timeline, summary }: ReportContext): TimelineColumns => ({
  ...timeline,
  untilMs: summary.run.durationMs,
  requests: timeline.requests ?? [],
  load: (group, column) => timeline.groups.find((each) => each.group === group)?.[column],
  metric: (metric, group, column) => timeline.metrics.find((each) => each.metric === metric && each.group === group)?.[column],
  request: (type, name, column) => timeline.byRequest?.find((each) => each.type === type && each.name === name)?.[column],
});

function latencyChart(view: ReportContext): ChartInit | null {
  const metrics = responseLatencies(view).flatMap(({ metric }) => combinedColumns(view, metric) ?? []);
  const [only] = metrics;
  if (only === undefined || metrics.length > 1) {
    const lines = metrics.map(({ metric, p95 = [] }) => view.line(metricLabel(metric), p95));
    return timeChartInit(view, 'Latency, p95', 'ms', lines);
  }
  const { metric, p50 = [], p95 = [] } = only;
  const init = timeChartInit(view, `Latency of ${metricLabel(metric)}`, 'ms', [view.line('p50', p50), view.line('p95', p95)]);
  const levels = view.summary.thresholds
    .filter(({ selector, expression }) => selector === metric && /^(p\((50|95)\)|med)/.test(expression))
    .filter(({ limit }) => p95.some((value) => limit <= (value ?? 0) * LIMIT_STRETCH_MAX))
    .map(({ limit, expression }) => ({
      at: limit,
      text: `${expression.includes('(95)') ? 'p95' : 'p50'} limit, ${unitAxis('ms').format(limit)}`,
    }));
  return init && { ...init, levels };
}

export function loadLines(view: ReportContext, groups: ReportContext['timeline']['groups']): ChartLine[] {
  const isPlanKnown = groups.every(({ planned }) => planned !== undefined);
  const levels = sumColumns(groups.map(({ planned, owned }) => planned ?? owned));
  const planned = isPlanKnown
    ? view.line('planned', plannedAtPoints(levels, view.timeline.stepMs))
    : view.line('assigned to nodes', levels);
  // The line ends with the load. Joining it to the zero after the end would draw a ramp-down that was never planned.
  const y = planned.y.map((value, index) => ((planned.x[index] ?? 0) < view.summary.run.durationMs ? value : null));
  return [view.line('active', sumColumns(groups.map(({ active }) => active))), { ...planned, y, style: 'dashed', color: 5 }];
}

function throughputChart(view: ReportContext, columns: TimelineColumns, groups: readonly string[]): ChartInit | null {
  const rates = requestRates(columns, groups);
  if (!rates?.requests.some(Boolean)) return null;
  const failed: ChartLine[] = rates.failed.some(Boolean)
    ? [{ ...view.line('failed', rates.failed), style: 'dashed', color: FAILED_COLOR }]
    : [];
  return timeChartInit(view, 'Requests per second', 'count', [view.line('all', rates.requests), ...failed]);
}

/** Has one line for each cause. */
function errorChart(view: ReportContext): ChartInit | null {
  const causes = Map.groupBy(view.timeline.causes ?? [], ({ side, cause }) => (side === 'target' ? cause : `${cause} (generator)`));
  const lines = [...causes].map(([name, columns]) => view.line(name, sumColumns(columns.map(({ perS }) => perS))));
  const init = timeChartInit(view, 'Errors per second', 'count', lines);
  return init && { ...init, lines: init.lines.map((line, index) => ({ ...line, color: FAILED_COLOR + index })) };
}

/** Has one line for each group. */
function groupQualityChart(view: ReportContext, { metric, kind, unit, help }: MetricSummary): ChartInit | null {
  const series = view.quality.filter(({ name }) => name === metric);
  const lines = series.map(({ tags, atMs, values }) => ({ name: tags.group ?? '', x: atMs, y: values }));
  return timeChartInit(view, `${metric}, ${kind === 'rate' ? 'rate' : 'mean'}`, series[0]?.unit ?? unit, lines, help);
}

/** Returns the scores first, and then the rates. */
function mediaMetrics(view: ReportContext): MetricSummary[] {
  const rank = ({ unit, kind }: MetricSummary): number => (unit === 'mos' ? 0 : kind === 'rate' ? 1 : 2);
  return view.metrics
    .filter((metric) => isMediaMetric(metric) && !isConversationMetric(metric))
    .sort((left, right) => rank(left) - rank(right));
}

/** Has the scores of all groups. For media without a score, such as HLS, it has the first media metric. */
function mainQualityChart(view: ReportContext): ChartInit | null {
  const scores = view.quality.filter(({ unit }) => unit === 'mos');
  const lines = scores.map(({ name, tags, atMs, values }) => ({ name: `${tags.group ?? ''}: ${metricLabel(name)}`, x: atMs, y: values }));
  const [first] = mediaMetrics(view);
  return timeChartInit(view, 'Media quality', 'mos', lines, 'mean score') ?? (first === undefined ? null : groupQualityChart(view, first));
}

function rampCharts({ label, knee, loads, perS, p50, p95 }: RampCurve): Html[] {
  const frame = { x: { ...unitAxis('count'), label, min: 0 }, annotations: knee === undefined ? [] : [knee] };
  const line = (name: string, y: ChartLine['y']): ChartLine => ({ name, x: loads, y });
  const latency = chart({ ...frame, title: 'Latency against load', y: unitAxis('ms'), lines: [line('p50', p50), line('p95', p95)] });
  if (perS === null) return [latency];
  return [
    chart({ ...frame, title: 'Throughput against load', y: unitAxis('count'), lines: [line('successful per second', perS)] }),
    latency,
  ];
}

export function overviewCharts(view: ReportContext): HtmlContent {
  const columns = columnsOf(view);
  const groups = view.timeline.groups.map(({ group }) => group);
  const charts = [
    timeChartInit(view, loadTitle(columns, groups), 'count', loadLines(view, view.timeline.groups)),
    throughputChart(view, columns, groups),
    latencyChart(view),
    errorChart(view),
    mainQualityChart(view),
  ].filter((init) => init !== null);
  return [
    charts.length > 0 && stack([charts.map((init) => chart({ ...init, y: { ...init.y, stepsMax: 4 } })), hoverColumns(view, charts)]),
    gallery(rampCurves(columns, view.summary).flatMap(rampCharts), (drawn) => drawn),
  ];
}

export function groupLoadCharts(view: ReportContext): HtmlContent {
  const groups = view.summary.load.groups.length > 1 ? view.timeline.groups : [];
  return gallery(groups, (entry) => timeChart(view, entry.group, 'count', loadLines(view, [entry])), groups.length);
}

export const qualityCharts = (view: ReportContext): HtmlContent =>
  [view.metrics.filter(isConversationMetric), mediaMetrics(view)].map((metrics) =>
    gallery(metrics, (each) => drawChart(groupQualityChart(view, each))),
  );
