// The metric tables, and the conversation and media quality sections of the report.

import { isConversationMetric, isMediaMetric } from '../../explain/analysis/quality.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import { conversationProblemTable, conversationTable, conversationVideoTable } from '../view/conversation.ts';
import { browserTable, metricTables, transportTable, worstStreamTable } from '../view/metrics.ts';
import { pictureTable } from '../view/pictures.ts';
import { collapsible, foldedIfFine, modelTable, note, titled } from './components.ts';
import type { Html, HtmlContent } from './html.ts';
import { gallery, type ReportContext, timeChart } from './report-context.ts';

export function metricsContent({ topics }: ReportContext, metrics: readonly MetricSummary[]): HtmlContent {
  const { scores, trends, scalars } = metricTables(metrics);
  return [scores, trends, scalars].map((table) => modelTable(table, undefined, topics));
}

/** Draws one line for each group. */
function qualityChart(view: ReportContext, { metric, kind, unit, help }: MetricSummary): Html | null {
  const series = view.quality.filter(({ name }) => name === metric);
  const lines = series.map(({ tags, atMs, values }) => ({ name: tags.group ?? '', x: atMs, y: values }));
  return timeChart(view, `${metric}, ${kind === 'rate' ? 'rate' : 'mean'}`, series[0]?.unit ?? unit, lines, help);
}

export function conversationSection(view: ReportContext): HtmlContent {
  const [groups, problems] = [conversationTable(view.summary), conversationProblemTable(view.summary)];
  const video = conversationVideoTable(view.summary);
  const explanation = `The members of a meeting take turns to send a short mark, which the others must hear. Results are ${groups.note}.`;
  return (
    groups.rows.length + video.rows.length > 0 && [
      groups.rows.length > 0 && [foldedIfFine(groups, 20, view.topics), note(explanation)],
      video.rows.length > 0 && titled(video.title, [foldedIfFine(video, 20, view.topics), note(`Results are ${video.note}.`)]),
      titled(problems.title, modelTable(problems, 12, view.topics)),
      gallery(view.metrics.filter(isConversationMetric), (metricSummary) => qualityChart(view, metricSummary)),
    ]
  );
}

/** Returns the scores first, and then the rates. */
function mediaMetrics(view: ReportContext): MetricSummary[] {
  const rank = ({ unit, kind }: MetricSummary): number => (unit === 'mos' ? 0 : kind === 'rate' ? 1 : 2);
  return view.metrics
    .filter((metric) => isMediaMetric(metric) && !isConversationMetric(metric))
    .sort((left, right) => rank(left) - rank(right));
}

/** Draws the scores of all groups. For media without a score, such as HLS, it draws the first media metric. */
export function mainQualityChart(view: ReportContext): Html | null {
  const scores = view.quality.filter(({ unit }) => unit === 'mos');
  const lines = scores.map(({ name, tags, atMs, values }) => ({ name: `${tags.group ?? ''} ${name}`, x: atMs, y: values }));
  const [first] = mediaMetrics(view);
  return timeChart(view, 'Media quality', 'mos', lines, 'mean score') ?? (first === undefined ? null : qualityChart(view, first));
}

export function mediaSection(view: ReportContext): HtmlContent {
  const media = mediaMetrics(view);
  const [streams, browsers] = [worstStreamTable(view.summary), browserTable(view.summary)];
  const transports = transportTable(view.summary);
  const pictures = pictureTable(view.summary.pictures);
  return [
    titled(`${pictures.title} ${pictures.note}`, foldedIfFine(pictures, undefined, view.topics)),
    titled(transports.title, modelTable(transports, undefined, view.topics)),
    gallery(media, (metricSummary) => qualityChart(view, metricSummary)),
    metricsContent(view, media),
    collapsible(`${streams.title}: ${streams.note}`, modelTable(streams, undefined, view.topics)),
    titled(`${browsers.title}: ${browsers.note}`, foldedIfFine(browsers)),
  ];
}
