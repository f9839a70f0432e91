// The report's findings, and the details of each incident.

import {
  findingTexts,
  INCIDENT_METHOD,
  incidentChanges,
  incidentErrorTable,
  incidentRequestTable,
  incidentTitle,
} from '../view/incidents.ts';
import { collapsible, list, modelTable, note, titled } from './components.ts';
import type { HtmlContent } from './html.ts';
import type { ReportContext } from './report-context.ts';

export const findingList = ({ summary }: ReportContext): HtmlContent => titled('Findings', list(findingTexts(summary)));

export function incidentsSection({ summary: { incidents = [] }, topics }: ReportContext): HtmlContent {
  const details = incidents.map((incident) =>
    collapsible(incidentTitle(incident), [
      modelTable(incidentRequestTable(incident), undefined, topics),
      modelTable(incidentErrorTable(incident), undefined, topics),
      incidentChanges(incident).map(([title, texts]) => titled(title, list(texts))),
    ]),
  );
  return incidents.length > 0 && [details, note(INCIDENT_METHOD)];
}
