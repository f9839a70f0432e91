// Selects the rows for the table of requests in a terminal summary. A request that several groups made is followed by
// one row for each group. Requests that do not fit are summed in one row without percentiles, because percentiles
// cannot be merged.

import { plural } from '../../../stats/units.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { overallRequests, requestTable } from '../view/requests.ts';
import { filterColumns } from '../view/table.ts';
import type { TerminalPage } from './page.ts';
import { sectionLines } from './sections.ts';

const ROWS_SHOWN = 20;
const COMPACT_ROWS_MIN = 5;
/** The heading and the column titles. */
const TITLE_LINES = 2;

/** A narrow terminal drops these columns of the compact summary, starting with the last. It always keeps the request rate. */
const COMPACT_OPTIONAL: readonly string[] = ['failure rate', 'p50', 'type', 'p99', 'max'];

/** Sums the hidden rows. One of them can be the summary's "others" row, which already covers `leftOut` requests. */
function othersRow(hidden: readonly RequestSummary[], leftOut: number): RequestSummary {
  const sum = (read: (row: RequestSummary) => number): number => hidden.reduce((total, row) => total + read(row), 0);
  const longest = Math.max(...hidden.map(({ max }) => max ?? 0));
  return {
    name: `${plural(hidden.length + Math.max(0, leftOut - 1), 'other')}, in summary.json`,
    type: '',
    group: null,
    count: sum(({ count }) => count),
    ratePerS: sum(({ ratePerS }) => ratePerS),
    failed: sum(({ failed }) => failed),
    judged: sum(({ count, judged }) => judged ?? count),
    p50: null,
    p95: null,
    p99: null,
    max: longest === 0 ? null : longest,
  };
}

/** A request without any response is slower than all others, unless it was never reached. */
const slowness = ({ p95, count }: RequestSummary): number => p95 ?? (count === 0 ? -1 : Number.MAX_VALUE);

/**
 * One row per request over all groups: failing requests first, then the slowest, and the rest added up in one row. The
 * section exceeds `linesMax` only to show COMPACT_ROWS_MIN rows.
 */
export function compactRequestLines({ requests }: Summary, page: TerminalPage, linesMax: number): string[] {
  if (requests === undefined || requests.rows.length === 0) return [];
  const overall = overallRequests({ requests });
  const named = overall
    .filter(({ type }) => type !== '')
    .sort((left, right) => right.failed - left.failed || slowness(right) - slowness(left));
  const rowsMax = Math.max(COMPACT_ROWS_MIN, Math.min(ROWS_SHOWN, linesMax - TITLE_LINES));
  const shown = overall.length > rowsMax ? named.slice(0, rowsMax - 1) : named;
  const hidden = overall.filter((request) => !shown.includes(request));
  const hasTypes = new Set(named.map(({ type }) => type)).size > 1;
  const rows = hidden.length === 0 ? shown : [...shown, othersRow(hidden, requests.leftOut)];
  const table = filterColumns(requestTable(rows), ({ title }) => hasTypes || title !== 'type');
  const columns = table.columns.map((column) => {
    const rank = COMPACT_OPTIONAL.indexOf(column.title);
    return { ...column, optional: rank < 0 ? undefined : rank };
  });
  return sectionLines({ ...table, columns, note: overall.length > 1 ? 'most failures first, then the slowest' : '' }, page);
}

export function requestLines({ requests }: Summary, page: TerminalPage): string[] {
  // Summaries of older versions lack the field.
  if (requests === undefined || requests.rows.length === 0) return [];
  const overall = overallRequests({ requests });
  const isTruncated = overall.length > ROWS_SHOWN;
  const shown = isTruncated ? overall.slice(0, ROWS_SHOWN - 1) : overall;
  let room = ROWS_SHOWN - shown.length - (isTruncated ? 1 : 0);
  let hiddenGroups = 0;
  const rows: RequestSummary[] = [];
  for (const request of shown) {
    rows.push(request);
    const groups = requests.rows.filter(({ group, name, type }) => group !== null && name === request.name && type === request.type);
    // Either all groups of a request are shown or none, because a missing group would appear not to have made the request.
    const isComplete = groups.reduce((sum, { count }) => sum + count, 0) === request.count;
    if (groups.length > room || !isComplete) hiddenGroups += groups.length;
    else {
      room -= groups.length;
      rows.push(...groups);
    }
  }
  if (isTruncated) rows.push(othersRow(overall.slice(shown.length), requests.leftOut));
  return [
    ...sectionLines({ ...requestTable(rows), note: overall.length > 1 ? 'most failures first, then the most frequent' : '' }, page),
    ...(hiddenGroups === 0 ? [] : [page.style.dim(`    … ${plural(hiddenGroups, 'more line')} by group in summary.json`)]),
  ];
}
