// Renders the live view: a headline, the groups, the totals, the per-request table, media quality, thresholds, problems
// and keys. No line is wider than the terminal, and dashboard-layout.ts decides what to omit when rows are scarce.
// Rendering is deterministic.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { formatClock, formatCount, formatUsd, plural } from '../../../../stats/units.ts';
import type { Spending } from '../../../measure/spending.ts';
import type { DashboardView } from '../../../schemas/summary-types.ts';
import type { Style } from '../style.ts';
import { displayWidth, justify, truncate, wrap } from '../text.ts';
import { groupCells, groupLines, hiddenGroupsLine } from './dashboard-groups.ts';
import { type DashboardSection, fitSections, listSection } from './dashboard-layout.ts';
import { qualitySection, requestSection, thresholdSection, totalItems, totalSection } from './dashboard-results.ts';
import { KEYS_HELP } from './keys.ts';
import { type DashboardHistory, NO_HISTORY } from './sparkline.ts';

export interface DashboardSize {
  readonly columns: number;
  readonly rows: number;
}

export interface DashboardOptions {
  readonly history?: DashboardHistory;
  /** The program reads keys from the terminal, so the view lists them. */
  readonly hasKeys?: boolean;
}

const PLAIN_GROUPS_SHOWN = 8;
/** The viewers of CI logs wrap longer lines. */
const PLAIN_COLUMNS_MAX = 140;
const PLAIN_INDENT = '  ';

const PHASES = {
  forming: { meaning: 'plain', text: 'waiting for the nodes to join' },
  claiming: { meaning: 'plain', text: 'distributing the load to the nodes' },
  running: { meaning: 'good', text: null },
  draining: { meaning: 'warn', text: 'waiting for the endpoints to finish' },
  sealed: { meaning: 'plain', text: 'the run is over' },
} as const;

/** Before the load starts, the clock does not measure plan time, so no total is shown. */
function clockText({ phase, elapsedMs, totalMs }: DashboardView, isShort = false): string {
  const isPlanTime = phase !== 'forming' && phase !== 'claiming';
  return totalMs === null || isShort || !isPlanTime ? formatClock(elapsedMs) : `${formatClock(elapsedMs)}/${formatClock(totalMs)}`;
}

/** More users than planned are active while some finish their requests. A fraction such as 4/3 would look like a mistake. */
function endpointsText({ endpointsActive, endpointsPlanned, phase }: DashboardView): string {
  const [active, planned] = [formatCount(endpointsActive), formatCount(endpointsPlanned)];
  if (endpointsPlanned === 0 && endpointsActive > 0) return phase === 'draining' ? `users ${active} finishing` : `users ${active}`;
  return endpointsActive > endpointsPlanned ? `users ${active} (${planned} planned)` : `users ${active}/${planned}`;
}

/** Mentions the coordinator only if it is missing or newly elected. */
function coordinatorText({ coordinator, term, phase }: DashboardView): string | null {
  if (coordinator === null) return phase === 'forming' ? null : 'no coordinator';
  return term > 1 ? `coordinator ${truncate(sanitizeLine(coordinator), 20)} term ${term}` : null;
}

/** Under load, an unplanned loss of a node is also listed as a problem. */
const isShortOfNodes = ({ nodesLive, nodesExpected, phase, troubles }: DashboardView): boolean =>
  nodesLive < nodesExpected && (phase === 'forming' || troubles.length > 0);

function headline(view: DashboardView, columns: number, style: Style): string {
  const parts = [
    { text: endpointsText(view), paint: style.bold },
    { text: `nodes ${view.nodesLive}/${view.nodesExpected}`, paint: isShortOfNodes(view) ? style.warn : String },
    { text: coordinatorText(view), paint: view.coordinator === null ? style.warn : String },
  ];
  let line = `${style.badge(view.phase.toUpperCase(), PHASES[view.phase].meaning)} ${style.bold(clockText(view, columns < 30))}`;
  for (const { text, paint } of parts) {
    const room = columns - displayWidth(line) - 3;
    if (text !== null && room >= 8) line += `   ${paint(truncate(text, room))}`;
  }
  return justify(line, `${style.dim(truncate(sanitizeLine(view.scenario), 24))} `, columns);
}

function committeeSection({ coordinator, voters, redundancyWarning }: DashboardView, columns: number, style: Style): DashboardSection {
  if (redundancyWarning !== undefined) {
    const wrapped = wrap(sanitizeLine(redundancyWarning), columns - 3);
    const lines = wrapped.map((line, index) => style.warn(truncate(` ${index === 0 ? '!' : ' '} ${line}`, columns)));
    return { height: lines.length, render: (rows) => lines.slice(0, rows) };
  }
  if (voters === undefined) return listSection([], [], () => '');
  const live = voters.filter(({ isLive }) => isLive).length;
  const others = voters.filter(({ name }) => name !== coordinator).map(({ name, isLive }) => (isLive ? name : `${name} (lost)`));
  const names = [...(coordinator === null ? [] : [`${coordinator} (coordinator)`]), ...others].join(', ');
  const paint = live < voters.length ? style.warn : style.dim;
  return listSection([], [paint(truncate(sanitizeLine(` voters ${live}/${voters.length}: ${names}`), columns))], () => '');
}

export function spendingText({ usd, usdPerHour, limitUsd, usdAtEnd }: Spending): string {
  const limit = limitUsd === null ? '' : ` of ${formatUsd(limitUsd)}`;
  const end = usdAtEnd === undefined ? '' : `, ${formatUsd(usdAtEnd)} at the end`;
  return `spent ${formatUsd(usd)}${limit}, ${formatUsd(usdPerHour)} per hour${end}`;
}

/** The operator's changes, the cost and all problems. The cost comes before the problems because it cannot be undone. */
function noticeSection({ note, spending, troubles, thresholds }: DashboardView, columns: number, style: Style): DashboardSection {
  const lines = [
    ...(note === null ? [] : [` ${style.warn(`» ${truncate(sanitizeLine(note), columns - 3)}`)}`]),
    ...(spending === null ? [] : [style.dim(truncate(` ${spendingText(spending)}`, columns))]),
    ...troubles
      .filter(({ kind }) => kind !== 'threshold' || thresholds === undefined)
      .map(({ level, text }) => ` ${(level === 'error' ? style.bad : style.warn)(`! ${truncate(sanitizeLine(text), columns - 3)}`)}`),
  ];
  return listSection([], lines, (hidden) => style.warn(truncate(` ! ${plural(hidden, 'more problem')}`, columns)));
}

const isOneGroupWithTotal = ({ groups, total }: DashboardView): boolean => groups.length === 1 && total !== undefined;

/** Returns at most `rows` lines of at most `columns` columns. */
export function renderDashboard(view: DashboardView, size: DashboardSize, style: Style, options: DashboardOptions = {}): string[] {
  const { history = NO_HISTORY, hasKeys = false } = options;
  const columns = Math.max(20, size.columns);
  const hint = (text: string | null): DashboardSection =>
    listSection([], text === null ? [] : [style.dim(truncate(` ${text}`, columns))], () => '');
  // The totals already show the rate and the latency of a single group.
  const groupRows = isOneGroupWithTotal(view)
    ? groupLines([{ ...view.groups[0]!, ratePerS: null, p95Ms: null }], columns, style, NO_HISTORY)
    : groupLines(view.groups, columns, style, history);
  const groups = listSection([], groupRows, (hidden) => hiddenGroupsLine(view.groups.slice(-hidden), columns, style));
  const phase = hint(PHASES[view.phase].text);
  const totals = totalSection(view, history, columns, style);
  const requests = requestSection(view, columns, style);
  const quality = qualitySection(view, columns, style);
  const thresholds = thresholdSection(view, columns, style);
  const notices = noticeSection(view, columns, style);
  const committee = committeeSection(view, columns, style);
  const keys = hint(hasKeys ? `keys: ${KEYS_HELP}` : null);
  const failing = view.thresholds?.filter(({ state }) => state === 'fail').length ?? 0;
  const lines = fitSections([groups, totals, requests, quality, thresholds, committee, notices, phase, keys], size.rows - 1, [
    [notices, Math.ceil(size.rows / 3)],
    [totals, 1],
    [groups, 1],
    [thresholds, failing === 0 ? 1 : failing + 2],
    [keys, 1],
    [groups, 3],
    [requests, 4],
    [quality, 3],
    [committee, 4],
    [groups, 6],
    [phase, 1],
    [requests, 6],
    [thresholds, 4],
  ]);
  return [headline(view, columns, style), ...lines];
}

function plainGroups(view: DashboardView): string[] {
  const groups = isOneGroupWithTotal(view) ? [] : view.groups;
  return groups
    .filter(({ active, planned, ratePerS }) => active + planned > 0 || ratePerS !== null)
    .slice(0, PLAIN_GROUPS_SHOWN)
    .map((group) => {
      const { count, rate, latency } = groupCells(group);
      return [`${sanitizeLine(group.group)} ${count}`, rate, latency].filter((part) => part !== '').join(' ');
    });
}

/** Joins the parts into as few lines as possible. A part is only split if it is longer than a line. */
function packParts(parts: readonly string[]): string[] {
  const columns = PLAIN_COLUMNS_MAX - PLAIN_INDENT.length;
  const lines: string[] = [];
  for (const part of parts) {
    const extended = `${lines.at(-1)} | ${part}`;
    if (lines.length > 0 && displayWidth(extended) <= columns) lines[lines.length - 1] = extended;
    else lines.push(...wrap(part, columns));
  }
  return lines.map((line, index) => (index === 0 ? line : `${PLAIN_INDENT}${line}`));
}

/** Renders the view for logs. Groups and notices that do not fit into the first line continue on indented lines. */
export function renderPlain(view: DashboardView): string[] {
  const total = view.total === undefined ? null : totalItems(view).join(', ');
  const status = [
    `${view.phase} ${clockText(view)}`,
    total ?? PHASES[view.phase].text,
    endpointsText(view),
    `nodes ${view.nodesLive}/${view.nodesExpected}`,
    coordinatorText(view),
  ].filter((part) => part !== null);
  const notices = [
    ...(view.note === null ? [] : [sanitizeLine(view.note)]),
    ...(view.spending === null ? [] : [spendingText(view.spending)]),
    ...view.troubles.map(({ text }) => `! ${sanitizeLine(text)}`),
  ];
  return packParts([...status, ...plainGroups(view), ...notices]);
}
