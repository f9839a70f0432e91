// The table by request in the HTML report. The columns that readers look for first come first, because a phone shows
// only those without scrolling.

import type { RequestSummary } from '../summary-types.ts';
import { formatCount, formatMs, formatPercent, formatRate } from '../units.ts';
import { type Content, html } from './html.ts';
import { fold, longTable, table } from './parts.ts';
import type { RunView } from './run-view.ts';

const HEADS = ['request', '>per second', '>failed', '>p95', '>count', '>p50', '>p99', '>max'];

const latency = (ms: number | null): string => (ms === null ? '–' : formatMs(ms));

function failures({ count, failed, judged = count }: RequestSummary): Content {
  if (failed === 0) return judged === 0 ? '–' : 0;
  return html`<span class="bad">${formatCount(failed)} (${formatPercent(failed / Math.max(failed, judged))})</span>`;
}

const requestRow = (request: RequestSummary): Content[] => [
  html`${request.name} <small>${request.group ?? request.type}</small>`,
  formatRate(request.ratePerS),
  failures(request),
  latency(request.p95),
  formatCount(request.count),
  ...[request.p50, request.p99, request.max].map(latency),
];

export function requestsSection({ summary }: RunView): Content {
  const rows = summary.requests?.rows ?? [];
  return [
    longTable(HEADS, rows.filter(({ group }) => group === null).map(requestRow)),
    fold('Requests by group', table(HEADS, rows.filter(({ group }) => group !== null).map(requestRow))),
  ];
}
