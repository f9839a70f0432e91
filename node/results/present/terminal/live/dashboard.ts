// Renders the live view: a headline, the groups, the totals, the per-request table, media quality, thresholds, problems
// and keys. No line is wider than the terminal, and dashboard-layout.ts decides what to omit when rows are scarce.
// Rendering is deterministic.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { formatClock, formatCount, formatUsd, plural } from '../../../../stats/units.ts';
import type { Spending } from '../../../measure/spending.ts';
import type { DashboardView } from '../../../schemas/summary-types.ts';
import type { Style } from '../style.ts';
import { displayWidth, justify, truncate, wrap } from '../text.ts';
import { bar, endpointsNoun, groupLines, hiddenGroupsLine } from './dashboard-groups.ts';
import { type DashboardSection, fitSections, listSection } from './dashboard-layout.ts';
import { qualitySection, requestSection, thresholdSection, totalSection } from './dashboard-results.ts';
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

export const hasStarted = ({ phase }: DashboardView): boolean => phase !== 'forming' && phase !== 'claiming';

/** A run with one node is described without the terms of a swarm. */
const isSwarm = ({ nodesExpected }: DashboardView): boolean => nodesExpected > 1;

export function phaseText(view: DashboardView): string | null {
  if (view.phase === 'running') return null;
  if (view.phase === 'draining') return `waiting for the ${endpointsNoun(view.groups)} to finish`;
  if (view.phase === 'sealed') return 'the run is over';
  if (!isSwarm(view)) return 'waiting for the load generator';
  return view.phase === 'forming' ? 'waiting for the nodes to join' : 'distributing the load to the nodes';
}

/** Before the load starts, the clock does not measure plan time, so no total is shown. */
function clockText(view: DashboardView, isShort: boolean): string {
  const { elapsedMs, totalMs } = view;
  return totalMs === null || isShort || !hasStarted(view) ? formatClock(elapsedMs) : `${formatClock(elapsedMs)}/${formatClock(totalMs)}`;
}

/** More users than planned are active while some finish their requests. A fraction such as 4/3 would look like a mistake. */
function endpointsText({ endpointsActive, endpointsPlanned, phase, groups }: DashboardView): string {
  const [active, planned] = [`${endpointsNoun(groups)} ${formatCount(endpointsActive)}`, formatCount(endpointsPlanned)];
  if (endpointsPlanned === 0 && endpointsActive > 0) return phase === 'draining' ? `${active} finishing` : active;
  return endpointsActive > endpointsPlanned ? `${active} (${planned} planned)` : `${active}/${planned}`;
}

/** Mentions the coordinator only if it is missing or newly elected. */
export function coordinatorText(view: DashboardView): string | null {
  const { coordinator, term, phase } = view;
  if (phase === 'forming' || !isSwarm(view)) return null;
  if (coordinator === null) return 'no coordinator';
  return term > 1 ? `coordinator ${truncate(sanitizeLine(coordinator), 20)} term ${term}` : null;
}

/** Under load, an unplanned loss of a node is also listed as a problem. */
const isShortOfNodes = ({ nodesLive, nodesExpected, phase, troubles }: DashboardView): boolean =>
  nodesLive < nodesExpected && (phase === 'forming' || troubles.length > 0);

function headline(view: DashboardView, columns: number, style: Style): string {
  const parts = [
    { text: hasStarted(view) ? endpointsText(view) : null, paint: style.bold },
    { text: isSwarm(view) ? `nodes ${view.nodesLive}/${view.nodesExpected}` : null, paint: isShortOfNodes(view) ? style.warn : String },
    { text: coordinatorText(view), paint: view.coordinator === null ? style.warn : String },
  ];
  const phase = hasStarted(view) || isSwarm(view) ? view.phase : 'starting';
  const meaning = phase === 'running' ? 'good' : phase === 'draining' ? 'warn' : 'plain';
  let line = `${style.badge(phase.toUpperCase(), meaning)} ${style.bold(clockText(view, columns < 30))}`;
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

function timeLine({ groups, elapsedMs, totalMs }: DashboardView, columns: number, style: Style): string {
  const name = ` ${style.name(truncate(sanitizeLine(groups[0]!.group), Math.floor(columns / 2)))}  `;
  return name + bar(Math.min(elapsedMs, totalMs ?? 0), 0, totalMs ?? 0, columns - displayWidth(name) - 1, style);
}

/** Returns at most `rows` lines of at most `columns` columns. */
export function renderDashboard(view: DashboardView, size: DashboardSize, style: Style, options: DashboardOptions = {}): string[] {
  const { history = NO_HISTORY, hasKeys = false } = options;
  const columns = Math.max(20, size.columns);
  const hint = (text: string | null): DashboardSection =>
    listSection([], text === null ? [] : [style.dim(truncate(` ${text}`, columns))], () => '');
  // The headline and the totals already describe a single group, so its bar shows the time.
  const groupRows =
    view.groups.length === 1 && view.total !== undefined
      ? [timeLine(view, columns, style)]
      : groupLines(view.groups, columns, style, history);
  const groups = listSection([], groupRows, (hidden) => hiddenGroupsLine(view.groups.slice(-hidden), columns, style));
  const phase = hint(phaseText(view));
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
