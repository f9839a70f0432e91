// Renders the full summary of a run: verdict and reasons, thresholds, requests, delivered and planned load, all metrics,
// errors, nodes, events, files, and the verdict again. Empty sections are left out. The values are computed in
// report/summary.ts, and the default, short form is summary-compact.ts.

import { clean } from '../../node/base/clean-text.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { createPage, heading, joinSections, type Page, type PageFormat } from './page.ts';
import { artifactLines } from './summary-artifacts.ts';
import { hostLines, impactLines, stuckLines } from './summary-faults.ts';
import { errorLines, eventLines, nodeLines } from './summary-health.ts';
import { costText, loadLines } from './summary-load.ts';
import { placeLines } from './summary-places.ts';
import { requestLines } from './summary-requests.ts';
import { categoryLines } from './summary-results.ts';
import { thresholdLines } from './summary-thresholds.ts';
import { headline, mainReasonLines, reasonLines, reportPath } from './summary-verdict.ts';
import { browserLines, pairLines } from './summary-webrtc.ts';
import { renderTable } from './table.ts';

const COLUMNS_MAX = 140;

function costLines(summary: Summary, page: Page): string[] {
  const cost = costText(summary);
  return cost === null ? [] : [heading('COST', cost, page)];
}

function fileLines({ files }: Summary, page: Page): string[] {
  if (files.length === 0) return [];
  const rows = files.map(({ what, path }) => [{ text: clean(what), paint: page.style.dim }, { text: clean(path) }]);
  const columns = [
    { title: '', align: 'left' as const },
    { title: '', align: 'left' as const },
  ];
  // A truncated path cannot be pasted, so these lines may be wider than the page.
  return [
    heading('FILES', '', page),
    ...renderTable({ columns, width: Number.POSITIVE_INFINITY, indent: 4, paintTitle: page.style.dim, hasTitles: false }, rows),
  ];
}

/** Returns the lines without line endings. */
export function renderSummary(summary: Summary, format: PageFormat): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const path = reportPath(summary);
  return joinSections([
    stuckLines(summary, page),
    [headline(summary, page), ...summary.verdict.reasons.flatMap((reason) => reasonLines(reason, page))],
    thresholdLines(summary, page),
    impactLines(summary, page),
    requestLines(summary, page),
    loadLines(summary, page),
    ...categoryLines(summary, page),
    browserLines(summary, page),
    pairLines(summary, page),
    placeLines(summary, page),
    hostLines(summary, page),
    errorLines(summary, page),
    nodeLines(summary, page),
    costLines(summary, page),
    eventLines(summary, page),
    artifactLines(summary, page),
    fileLines(summary, page),
    [headline(summary, page), ...mainReasonLines(summary, page), ...(path === null ? [] : [`    ${page.style.dim('report')}  ${path}`])],
  ]);
}
