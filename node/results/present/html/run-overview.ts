// The charts below the verdict: load, throughput, latency, failures and media quality, stacked on one time axis so that a fault
// lines up with its effects.

import { isConversationMetric, isMediaMetric } from '../../explain/analysis/quality.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import type { ChartLine } from './chart.ts';
import { stack } from './components.ts';
import type { Html, HtmlContent } from './html.ts';
import { type ReportContext, sumColumns, timeChart } from './report-context.ts';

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

function responseTimeChart(view: ReportContext): Html | null {
  const lines = responseLatencies(view).map(({ metric }) => view.line(metric, combinedColumns(view, metric)?.p95 ?? []));
  return timeChart(view, 'Latency, p95', 'ms', lines);
}

export function loadLines(view: ReportContext, groups: ReportContext['timeline']['groups']): ChartLine[] {
  const isPlanKnown = groups.every(({ planned }) => planned !== undefined);
  const planned = view.line(
    isPlanKnown ? 'planned' : 'assigned to nodes',
    sumColumns(groups.map(({ planned, owned }) => planned ?? owned)),
    'level',
  );
  // The line ends with the load. Joining it to the zero after the end would draw a ramp-down that was never planned.
  const y = planned.y.map((value, index) => ((planned.x[index] ?? 0) < view.summary.run.durationMs ? value : null));
  return [view.line('active', sumColumns(groups.map(({ active }) => active)), 'level'), { ...planned, y, style: 'dashed', color: 5 }];
}

/** Draws one line for each cause. A run without errors has a line at zero, with gaps where nothing was measured. */
function errorChart(view: ReportContext): HtmlContent {
  const { targetTotal, generatorTotal } = view.summary.errors;
  const causes = Map.groupBy(view.timeline.causes ?? [], ({ side, cause }) => (side === 'target' ? cause : `${cause} (generator)`));
  const lines = [...causes].map(([name, columns]) => view.line(name, sumColumns(columns.map(({ perS }) => perS))));
  const zeros = view.timeline.atMs.map(() => 0);
  return timeChart(view, 'Errors per second', 'count', targetTotal + generatorTotal === 0 ? [view.line('no errors', zeros)] : lines);
}

/** Draws one line for each group. */
export function qualityChart(view: ReportContext, { metric, kind, unit, help }: MetricSummary): Html | null {
  const series = view.quality.filter(({ name }) => name === metric);
  const lines = series.map(({ tags, atMs, values }) => ({ name: tags.group ?? '', x: atMs, y: values }));
  return timeChart(view, `${metric}, ${kind === 'rate' ? 'rate' : 'mean'}`, series[0]?.unit ?? unit, lines, help);
}

/** Returns the scores first, and then the rates. */
export function mediaMetrics(view: ReportContext): MetricSummary[] {
  const rank = ({ unit, kind }: MetricSummary): number => (unit === 'mos' ? 0 : kind === 'rate' ? 1 : 2);
  return view.metrics
    .filter((metric) => isMediaMetric(metric) && !isConversationMetric(metric))
    .sort((left, right) => rank(left) - rank(right));
}

/** Draws the scores of all groups. For media without a score, such as HLS, it draws the first media metric. */
function mainQualityChart(view: ReportContext): Html | null {
  const scores = view.quality.filter(({ unit }) => unit === 'mos');
  const lines = scores.map(({ name, tags, atMs, values }) => ({ name: `${tags.group ?? ''} ${name}`, x: atMs, y: values }));
  const [first] = mediaMetrics(view);
  return timeChart(view, 'Media quality', 'mos', lines, 'mean score') ?? (first === undefined ? null : qualityChart(view, first));
}

export function overviewCharts(view: ReportContext): HtmlContent {
  const rates = responseLatencies(view).map(({ metric }) =>
    view.line(metric, sumColumns(view.timeline.metrics.filter((column) => column.metric === metric).map(({ perS }) => perS))),
  );
  return stack([
    timeChart(view, 'Virtual users', 'count', loadLines(view, view.timeline.groups)),
    timeChart(view, 'Responses per second', 'count', rates),
    responseTimeChart(view),
    errorChart(view),
    mainQualityChart(view),
  ]);
}
