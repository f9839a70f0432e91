// The charts below the verdict: load, latency, failures and media quality, stacked on one time axis so that a fault lines
// up with its effects.

import { stack } from './components.ts';
import type { HtmlContent } from './html.ts';
import { type ReportContext, timeChart } from './report-context.ts';
import { errorChart } from './run-failures.ts';
import { responseTimeChart } from './run-latency.ts';
import { loadLines } from './run-load.ts';
import { mainQualityChart } from './run-metrics.ts';

export const overviewCharts = (view: ReportContext): HtmlContent =>
  stack([
    timeChart(view, 'Virtual users', 'count', loadLines(view, view.timeline.groups)),
    responseTimeChart(view),
    errorChart(view),
    mainQualityChart(view),
  ]);
