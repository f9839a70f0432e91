// The load section of the report: the rate of responses, the planned and delivered load of each group, and its TLS handshakes.

import { loadTable } from '../view/run.ts';
import { tlsTable } from '../view/tls.ts';
import type { ChartLine } from './chart.ts';
import { collapsible, foldedIfFine, modelTable, note, titled } from './components.ts';
import type { HtmlContent } from './html.ts';
import { gallery, type ReportContext, sumColumns, timeChart } from './report-context.ts';
import { responseLatencies } from './run-latency.ts';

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

export function loadSection(view: ReportContext): HtmlContent {
  const section = loadTable(view.summary);
  const handshakes = tlsTable(view.summary);
  const rates = responseLatencies(view).map(({ metric }) =>
    view.line(metric, sumColumns(view.timeline.metrics.filter((column) => column.metric === metric).map(({ perS }) => perS))),
  );
  const byGroup = view.summary.load.groups.length > 1 ? view.timeline.groups : [];
  const groupCharts = gallery(byGroup, (entry) => timeChart(view, entry.group, 'count', loadLines(view, [entry])), byGroup.length);
  return [
    timeChart(view, 'Responses per second', 'count', rates),
    foldedIfFine(section, undefined, view.topics),
    section.note !== '' && note(section.note),
    collapsible('Virtual users by group', groupCharts),
    titled(handshakes.title, modelTable(handshakes)),
  ];
}
