// The table by request, the first that people look for: one line for each named request, those that several groups made
// again by group below it. What a terminal has no room for is one line; its percentiles cannot be made from those of
// others, so they stay empty, and summary.json has them.

import { clean } from '../../node/base/clean-text.ts';
import type { RequestSummary, Summary } from '../../node/report/summary-types.ts';
import { formatCount, formatMs, formatPercent, formatRate, plural } from '../../node/report/units.ts';
import { heading, type Page } from './page.ts';
import { type Cell, type Column, type Row, renderTable } from './table.ts';
import { failedShare } from './two-runs.ts';

const ROWS_SHOWN = 20;
const COMPACT_ROWS_MIN = 5;
/** The heading and the column titles. */
const TITLE_LINES = 2;

const COLUMNS: readonly Column[] = [
  { title: '', align: 'left', isFlexible: true },
  { title: '', align: 'left', optional: 5 },
  { title: 'count', align: 'right' },
  { title: 'per s', align: 'right', optional: 3 },
  { title: 'failed', align: 'right' },
  { title: '', align: 'right', optional: 4 },
  { title: 'p50', align: 'right' },
  { title: 'p95', align: 'right' },
  { title: 'p99', align: 'right', optional: 1 },
  { title: 'max', align: 'right', optional: 2 },
];

/** The same cells; a narrow terminal drops the maximum and p99 first, and always keeps the request rate. */
const COMPACT_COLUMNS: readonly Column[] = [
  { title: '', align: 'left', isFlexible: true },
  { title: '', align: 'left', optional: 3 },
  { title: 'count', align: 'right' },
  { title: 'per s', align: 'right' },
  { title: 'failed', align: 'right' },
  { title: '', align: 'right', optional: 1 },
  { title: 'p50', align: 'right', optional: 2 },
  { title: 'p95', align: 'right' },
  { title: 'p99', align: 'right', optional: 4 },
  { title: 'max', align: 'right', optional: 5 },
];

function requestRow(request: RequestSummary, name: Cell, { style }: Page): Row {
  const { type, count, ratePerS, failed, p50, p95, p99, max } = request;
  const time = (ms: number | null): string => (ms === null ? '-' : formatMs(ms));
  const paintFailed = failed > 0 ? style.bad : style.dim;
  const share = failedShare(request);
  return [
    name,
    { text: clean(type), paint: style.dim },
    { text: formatCount(count) },
    { text: formatRate(ratePerS), paint: style.dim },
    { text: share === null ? '-' : formatCount(failed), paint: paintFailed },
    { text: share === null ? '' : formatPercent(share), paint: paintFailed },
    { text: time(p50) },
    { text: time(p95), paint: style.bold },
    { text: time(p99) },
    { text: time(max), paint: style.dim },
  ];
}

/** Rows that are not shown, as one. `others` among them stands for several already. */
function foldedRow(hidden: readonly RequestSummary[], leftOut: number): RequestSummary {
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

const tableLines = (rows: readonly Row[], { edge, style }: Page, columns: readonly Column[]): string[] =>
  renderTable({ columns, width: edge - 2, indent: 4, paintTitle: style.dim, hasTitles: true }, rows);

/** A request without any response is slower than all others. */
const slowness = ({ p95 }: RequestSummary): number => p95 ?? Number.MAX_VALUE;

/**
 * One row per request over all groups: failing requests first, then the slowest, and the rest added up in one row. The
 * section exceeds `linesMax` only to show COMPACT_ROWS_MIN rows.
 */
export function compactRequestLines({ requests }: Summary, page: Page, linesMax: number): string[] {
  if (requests === undefined || requests.rows.length === 0) return [];
  const whole = requests.rows.filter(({ group }) => group === null);
  const named = whole
    .filter(({ type }) => type !== '')
    .sort((left, right) => right.failed - left.failed || slowness(right) - slowness(left));
  const rowsMax = Math.max(COMPACT_ROWS_MIN, Math.min(ROWS_SHOWN, linesMax - TITLE_LINES));
  const shown = whole.length > rowsMax ? named.slice(0, rowsMax - 1) : named;
  const hidden = whole.filter((request) => !shown.includes(request));
  const hasTypes = new Set(named.map(({ type }) => type)).size > 1;
  const rows = shown.map((request) => requestRow(hasTypes ? request : { ...request, type: '' }, { text: clean(request.name) }, page));
  if (hidden.length > 0) {
    const others = foldedRow(hidden, requests.leftOut);
    rows.push(requestRow(others, { text: others.name, paint: page.style.dim }, page));
  }
  return [
    heading('REQUESTS', whole.length > 1 ? 'most failures first, then the slowest' : '', page),
    ...tableLines(rows, page, COMPACT_COLUMNS),
  ];
}

export function requestLines({ requests }: Summary, page: Page): string[] {
  // Runs of earlier versions have no such field.
  if (requests === undefined || requests.rows.length === 0) return [];
  const { style } = page;
  const whole = requests.rows.filter(({ group }) => group === null);
  const isCut = whole.length > ROWS_SHOWN;
  const shown = isCut ? whole.slice(0, ROWS_SHOWN - 1) : whole;
  let room = ROWS_SHOWN - shown.length - (isCut ? 1 : 0);
  let hiddenGroups = 0;
  const rows: Row[] = [];
  for (const request of shown) {
    rows.push(requestRow(request, { text: clean(request.name) }, page));
    const groups = requests.rows.filter(({ group, name, type }) => group !== null && name === request.name && type === request.type);
    // All groups of a request or none: the missing ones would look like groups that did not ask for it.
    const isWhole = groups.reduce((sum, { count }) => sum + count, 0) === request.count;
    if (groups.length > room || !isWhole) hiddenGroups += groups.length;
    else {
      room -= groups.length;
      for (const each of groups) rows.push(requestRow(each, { text: `  ${clean(each.group!)}`, paint: style.name }, page));
    }
  }
  if (isCut) {
    const others = foldedRow(whole.slice(shown.length), requests.leftOut);
    rows.push(requestRow(others, { text: others.name, paint: style.dim }, page));
  }
  return [
    heading('REQUESTS', whole.length > 1 ? 'most failures first, then the most frequent' : '', page),
    ...tableLines(rows, page, COLUMNS),
    ...(hiddenGroups === 0 ? [] : [style.dim(`    … ${plural(hiddenGroups, 'more line')} by group in summary.json`)]),
  ];
}
