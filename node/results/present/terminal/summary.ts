// Renders the full summary of a run: verdict and reasons, thresholds, requests, delivered and planned load, all metrics,
// errors, nodes, events, files, and the verdict again. Empty sections are left out. The values are computed in
// results/summarize.ts, and the default, short form is summary-compact.ts.

import type { Summary } from '../../schemas/summary-types.ts';
import { backendTable } from '../view/backends.ts';
import { conversationTable, conversationVideoTable } from '../view/conversation.ts';
import { defaultThresholdTable } from '../view/default-thresholds.ts';
import { deliveryTable } from '../view/delivery.ts';
import { gateTable } from '../view/gate.ts';
import { browserTable, transportTable, worstStreamTable } from '../view/metrics.ts';
import { pictureTable } from '../view/pictures.ts';
import { costText, fileTable } from '../view/run.ts';
import { distinctStages, stageTable } from '../view/stages.ts';
import { tlsTable } from '../view/tls.ts';
import { createPage, heading, joinSections, type TerminalFormat, type TerminalPage } from './page.ts';
import { sectionLines } from './sections.ts';
import { artifactLines } from './summary-artifacts.ts';
import { hostLines, impactLines, unhealedFaultLines } from './summary-faults.ts';
import { findingLines } from './summary-findings.ts';
import { errorLines, eventLines, locationLines, nodeLines } from './summary-health.ts';
import { loadLines } from './summary-load.ts';
import { categoryLines, thresholdLines } from './summary-metrics.ts';
import { requestLines } from './summary-requests.ts';
import { declarationLines, headline, mainReasonLines, reasonLines, reportPath } from './summary-verdict.ts';

const COLUMNS_MAX = 140;

function costLines(summary: Summary, page: TerminalPage): string[] {
  const cost = costText(summary);
  return cost === null ? [] : [heading('COST', cost, page)];
}

/** Returns the lines without line endings. */
export function renderSummary(summary: Summary, format: TerminalFormat): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const path = reportPath(summary);
  return joinSections([
    unhealedFaultLines(summary, page),
    [
      headline(summary, page),
      ...summary.verdict.reasons.flatMap((reason) => reasonLines(reason, page)),
      ...declarationLines(summary, page),
    ],
    findingLines(summary, page),
    thresholdLines(summary, page),
    sectionLines(defaultThresholdTable(summary.defaultThresholds), page),
    sectionLines(gateTable(summary), page),
    impactLines(summary, page),
    requestLines(summary, page),
    sectionLines(stageTable(summary, distinctStages(summary)), page),
    sectionLines(backendTable(summary.backends), page),
    sectionLines(deliveryTable(summary.delivery), page),
    sectionLines(conversationTable(summary), page),
    sectionLines(conversationVideoTable(summary), page),
    sectionLines(pictureTable(summary.pictures), page),
    loadLines(summary, page),
    ...categoryLines(summary, page),
    sectionLines(transportTable(summary), page),
    sectionLines(tlsTable(summary), page),
    sectionLines(browserTable(summary), page),
    sectionLines(worstStreamTable(summary), page),
    locationLines(summary, page),
    hostLines(summary, page),
    errorLines(summary, page),
    nodeLines(summary, page),
    costLines(summary, page),
    eventLines(summary, page),
    artifactLines(summary, page),
    // A truncated path cannot be pasted, so these lines may be wider than the page.
    sectionLines(fileTable(summary), page, { width: Number.POSITIVE_INFINITY }),
    [headline(summary, page), ...mainReasonLines(summary, page), ...(path === null ? [] : [`    ${page.style.dim('report')}  ${path}`])],
  ]);
}
