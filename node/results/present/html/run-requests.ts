// The panels with the charts of each request, which its name in the table of requests opens.

import type { RequestSummary } from '../../schemas/summary-types.ts';
import { EXAMPLE_STYLE } from '../examples/style.ts';
import { overallRequests } from '../view/requests.ts';
import type { RequestPanelIds } from '../view/sections.ts';
import { note } from './components.ts';
import { type HtmlContent, html } from './html.ts';
import { type ReportContext, timeChart } from './report-context.ts';

/** Orange. */
const FAILED_COLOR = 3;

function requestCharts(view: ReportContext, { name, type }: RequestSummary): HtmlContent {
  const columns = view.timeline.byRequest?.find((each) => each.name === name && each.type === type);
  if (columns === undefined) return null;
  return [
    timeChart(view, 'Per second', 'count', [
      view.line('all', columns.perS),
      { ...view.line('failed', columns.failedPerS), color: FAILED_COLOR },
    ]),
    timeChart(view, 'Latency', 'ms', [view.line('p50', columns.p50), view.line('p95', columns.p95)]),
  ];
}

const panel = (id: string, name: string, charts: HtmlContent): HtmlContent =>
  html`<div id="${id}" class="ex-panel" popover="auto" role="dialog" aria-label="Charts: ${name}"><div class="ex-title"><h3>${name}</h3>
<button type="button" popovertarget="${id}" popovertargetaction="hide" autofocus>Close</button></div>${charts}</div>`;

export function requestPanels(view: ReportContext): { readonly ids: RequestPanelIds; readonly panels: HtmlContent } {
  const { summary, topics, timeline } = view;
  const overall = overallRequests(summary);
  const charts = overall.map((request) => requestCharts(view, request));
  const panelIds = new Map(overall.flatMap((request, index) => (charts[index] === null ? [] : [[request, `request-${index}`] as const])));
  const untracedCount = overall.filter((request) => request.type !== '' && request.count > 0 && !panelIds.has(request)).length;
  const panels = [
    // The section on examples has the same style sheet.
    panelIds.size > 0 && topics.length === 0 && html`<style>${EXAMPLE_STYLE}</style>`,
    timeline.byRequest !== undefined &&
      untracedCount > 0 &&
      note(`Requests without charts, because the run had too many: ${untracedCount}.`),
    [...panelIds].map(([request, id]) => panel(id, request.name, charts[overall.indexOf(request)])),
  ];
  return { ids: panelIds, panels };
}
