// The metric tables, and the conversation and media quality sections of the report.

import { isConversationMetric } from '../../explain/analysis/quality.ts';
import type { MetricSummary } from '../../schemas/summary-types.ts';
import { conversationProblemTable, conversationTable, conversationVideoTable } from '../view/conversation.ts';
import { browserTable, metricTables, transportTable, worstStreamTable } from '../view/metrics.ts';
import { pictureTable } from '../view/pictures.ts';
import { collapsible, foldedIfFine, modelTable, note, titled } from './components.ts';
import type { HtmlContent } from './html.ts';
import { gallery, type ReportContext } from './report-context.ts';
import { mediaMetrics, qualityChart } from './run-overview.ts';

export function metricsContent({ topics }: ReportContext, metrics: readonly MetricSummary[]): HtmlContent {
  const { scores, trends, scalars } = metricTables(metrics);
  return [scores, trends, scalars].map((table) => modelTable(table, undefined, topics));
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
