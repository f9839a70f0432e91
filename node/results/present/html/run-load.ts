// The load section of the report: the planned and delivered load of each group, and its TLS handshakes.

import { loadTable } from '../view/run.ts';
import { tlsTable } from '../view/tls.ts';
import { collapsible, foldedIfFine, modelTable, note, titled } from './components.ts';
import type { HtmlContent } from './html.ts';
import { gallery, type ReportContext, timeChart } from './report-context.ts';
import { loadLines } from './run-overview.ts';

export function loadSection(view: ReportContext): HtmlContent {
  const section = loadTable(view.summary);
  const handshakes = tlsTable(view.summary);
  const byGroup = view.summary.load.groups.length > 1 ? view.timeline.groups : [];
  const groupCharts = gallery(byGroup, (entry) => timeChart(view, entry.group, 'count', loadLines(view, [entry])), byGroup.length);
  return [
    foldedIfFine(section, undefined, view.topics),
    section.note !== '' && note(section.note),
    collapsible('Virtual users by group', groupCharts),
    titled(handshakes.title, modelTable(handshakes)),
  ];
}
