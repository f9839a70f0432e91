// The sections of the live view that describe the target: totals, the table by request, media quality and thresholds.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { formatMs, formatPercent, formatRate, plural } from '../../../../stats/units.ts';
import type { DashboardTotal } from '../../../measure/recent-requests.ts';
import { sentPartOf } from '../../../measure/request-tally.ts';
import { type DashboardView, RECENT_S } from '../../../schemas/summary-types.ts';
import { qualityText } from '../../view/metrics.ts';
import { thresholdTable } from '../../view/run.ts';
import { buildTable, type Table } from '../../view/table.ts';
import { hangingLines } from '../blocks.ts';
import { tableLines } from '../sections.ts';
import type { Style } from '../style.ts';
import { displayWidth, padLeft, padRight, truncate, withoutColor } from '../text.ts';
import { type DashboardSection, listSection } from './dashboard-layout.ts';
import { type DashboardHistory, SPARK_S, sparkline } from './sparkline.ts';

const EMPTY: DashboardSection = { height: 0, render: () => [] };
/** Narrower terminals have no room for a table. */
const TABLE_COLUMNS_MIN = 40;
const LABEL_WIDTH = 10;
const VALUE_WIDTH = 10;
/** Most rates and latencies fit, so that the columns do not move from one second to the next. */
const CELL_WIDTH = 8;
const RECENT_LABEL = `last ${RECENT_S} s`;

export const failedText = ({ failedPerS, ratePerS }: DashboardTotal): string => formatPercent(Math.min(1, failedPerS / ratePerS));
export const p95Text = ({ p95Ms }: DashboardTotal): string => (p95Ms === null ? '-' : formatMs(p95Ms));

export function totalItems(view: DashboardView): string[] {
  const sent = sentPartOf(view);
  const requestItems =
    sent === undefined ? [] : [`${formatRate(sent.ratePerS)} requests/s`, `${failedText(sent)} failed`, `p95 ${p95Text(sent)}`];
  return [...requestItems, ...receivedItems(view)];
}

const receivedItems = ({ received }: DashboardView): string[] =>
  received === undefined
    ? []
    : [
        `${formatRate(received.ratePerS - received.failedPerS)} received/s`,
        `${failedText(received)} missing`,
        `delivery p95 ${p95Text(received)}`,
      ];

/** Three lines with a chart of one column per second, or one line where rows are scarce. Without requests, they show the deliveries. */
export function totalSection(view: DashboardView, { totals }: DashboardHistory, columns: number, style: Style): DashboardSection {
  const total = view.sent ?? view.total;
  if (total === undefined) return EMPTY;
  const paintFailed = total.failedPerS > 0 ? style.bad : style.bold;
  const seconds = columns - LABEL_WIDTH - VALUE_WIDTH - 4;
  const line = (label: string, value: string, read: (entry: DashboardTotal) => number | null, paint = style.bold): string => {
    const chart = sparkline(
      totals.slice(-seconds).map((entry) => (entry === null ? null : read(entry))),
      SPARK_S,
    );
    return ` ${padRight(label, LABEL_WIDTH)}${padLeft(paint(value), VALUE_WIDTH)}  ${style.dim(chart)}`.trimEnd();
  };
  const renderThreeLines = (): string[] => [
    line(sentPartOf(view) === undefined ? 'messages/s' : 'requests/s', formatRate(total.ratePerS), ({ ratePerS }) => ratePerS),
    line('failed', failedText(total), ({ failedPerS, ratePerS }) => failedPerS / ratePerS, paintFailed),
    line('p95', p95Text(total), ({ p95Ms }) => p95Ms),
  ];
  const singleLine = ` ${paintFailed(truncate(totalItems(view).join(' · '), columns - 1))}`;
  const paintReceived = view.received?.failedPerS ? style.bad : style.dim;
  const receivedLines = view.sent === undefined ? [] : [` ${paintReceived(truncate(receivedItems(view).join(' · '), columns - 1))}`];
  return {
    height: columns < TABLE_COLUMNS_MIN ? 1 : 3 + receivedLines.length,
    render: (rows) => (rows < 3 ? [singleLine] : [...renderThreeLines(), ...receivedLines].slice(0, rows)),
  };
}

/** Drops the colors of a line that is still too wide, because only plain text can be truncated. */
function fittedLines(table: Table, columns: number, style: Style, hasTitles: boolean): string[] {
  const lines = tableLines(table, { width: columns, truncateAt: columns, style }, { width: columns - 1, indent: 1, hasTitles });
  return lines.map((line) => (displayWidth(line) <= columns ? line : truncate(withoutColor(line), columns)));
}

const moreLine = (noun: string, columns: number, style: Style) => (hidden: number) =>
  style.dim(truncate(` … ${plural(hidden, `more ${noun}`)}`, columns));

/** Failing requests come first; the others keep the view's order, which is stable from second to second. */
export function requestSection({ requests = [] }: DashboardView, columns: number, style: Style): DashboardSection {
  if (columns < TABLE_COLUMNS_MIN) return EMPTY;
  const hasTypes = new Set(requests.map(({ type }) => type)).size > 1;
  const sorted = requests.toSorted((left, right) => Number(right.failedPerS > 0) - Number(left.failedPerS > 0));
  const table = buildTable(sorted, [
    { title: `REQUESTS, ${RECENT_LABEL}`, kind: 'text', isFlexible: true, cell: ({ name }) => name },
    { title: '', kind: 'text', optional: 1, tone: 'dim', cell: ({ type }) => (hasTypes ? type : '') },
    { title: 'per s', cell: ({ ratePerS }) => formatRate(ratePerS).padStart(CELL_WIDTH) },
    { title: 'failed', cell: (row) => ({ text: failedText(row).padStart(CELL_WIDTH), tone: row.failedPerS > 0 ? 'bad' : 'dim' }) },
    { title: 'p95', cell: (row) => p95Text(row).padStart(CELL_WIDTH) },
  ]);
  const lines = fittedLines(table, columns, style, true);
  return listSection(lines.slice(0, 1), lines.slice(1), moreLine('request', columns, style));
}

/** Where rows are scarce, each type keeps only its first line, and then the title is dropped. */
export function qualitySection({ quality = [] }: DashboardView, columns: number, style: Style): DashboardSection {
  if (columns < TABLE_COLUMNS_MIN) return EMPTY;
  const typeWidth = Math.max(0, ...quality.map(({ type }) => displayWidth(sanitizeLine(type))));
  const byType = quality.map(({ type, values }) =>
    hangingLines(` ${padRight(style.name(sanitizeLine(type)), typeWidth)}  `, qualityText(values), { truncateAt: columns }),
  );
  const title = style.dim(` QUALITY, ${RECENT_LABEL}`);
  const firstLines = byType.map((lines) => lines[0]!);
  const allLines = [title, ...byType.flat()];
  const height = quality.length === 0 ? 0 : allLines.length;
  const compact = listSection([], firstLines, moreLine('media type', columns, style));
  return { height, render: (rows) => (rows >= height ? allLines : rows > compact.height ? [title, ...firstLines] : compact.render(rows)) };
}

/** Failing thresholds come first. The title counts them, so that a view with one row for the section still shows a failure. */
export function thresholdSection({ thresholds = [] }: DashboardView, columns: number, style: Style): DashboardSection {
  const failing = thresholds.filter(({ state }) => state === 'fail');
  const section = thresholdTable(thresholds, [...failing, ...thresholds.filter(({ state }) => state !== 'fail')], 'dim');
  const title = truncate(` THRESHOLDS, ${section.note} so far${failing.length === 0 ? '' : `, ${failing.length} failing`}`, columns);
  return listSection(
    [failing.length === 0 ? style.dim(title) : style.bad(title)],
    fittedLines(section, columns, style, false),
    moreLine('threshold', columns, style),
  );
}
