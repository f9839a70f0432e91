// The report's charts of the load by group, of the conversation and of media quality.

import { isConversationMetric } from '../../explain/analysis/quality.ts';
import type { HtmlContent } from './html.ts';
import { gallery, type ReportContext, timeChart } from './report-context.ts';
import { loadLines, mediaMetrics, qualityChart } from './run-overview.ts';

export function groupLoadCharts(view: ReportContext): HtmlContent {
  const groups = view.summary.load.groups.length > 1 ? view.timeline.groups : [];
  return gallery(groups, (entry) => timeChart(view, entry.group, 'count', loadLines(view, [entry])), groups.length);
}

export const qualityCharts = (view: ReportContext): HtmlContent =>
  [view.metrics.filter(isConversationMetric), mediaMetrics(view)].map((metrics) => gallery(metrics, (each) => qualityChart(view, each)));
