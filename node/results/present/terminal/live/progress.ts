// Renders the progress of a run for a pipe or a log: a line that states the load, and then a table with a row every ten
// seconds. A warning is printed once for each cause, because the summary has the details.

import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { sum } from '../../../../stats/numbers.ts';
import { formatClock, formatCount, formatRate, truncatedList } from '../../../../stats/units.ts';
import { endpointNoun } from '../../../measure/endpoint-noun.ts';
import { sentPartOf } from '../../../measure/request-tally.ts';
import type { DashboardView } from '../../../schemas/summary-types.ts';
import { displayWidth, wrap } from '../text.ts';
import { coordinatorText, hasStarted, phaseText, spendingText } from './dashboard.ts';
import { failedText, p95Text } from './dashboard-results.ts';

/** It is measured in run time, because views may arrive late. */
const ROW_EVERY_MS = 10_000;
/** A start that takes no longer than this needs no explanation. */
const QUIET_START_MS = 5000;
const COLUMNS_MAX = 80;
const CAUSES_SHOWN = 4;

const slotOf = ({ elapsedMs }: DashboardView): number => Math.floor(elapsedMs / ROW_EVERY_MS);

type Cell = readonly [title: string, width: number, text: string | undefined];

/** A column appears once it has a text. Together, they fill `COLUMNS_MAX`. */
function cellsOf(view: DashboardView): Cell[] {
  const { groups, received, spending, nodesLive, nodesExpected } = view;
  const sent = sentPartOf(view);
  const activeText = (noun: string): string | undefined => {
    const members = groups.filter((group) => endpointNoun(group) === noun);
    return members.length === 0 ? undefined : formatCount(sum(members.map(({ active }) => active)));
  };
  return [
    ['time', 4, formatClock(view.elapsedMs)],
    ['users', 6, activeText('user')],
    ['calls', 6, activeText('call')],
    ['req/s', 6, sent ? formatRate(sent.ratePerS) : '-'],
    ['failed', 7, sent ? failedText(sent) : '-'],
    ['p95', 8, sent ? p95Text(sent) : '-'],
    ['recv/s', 6, received && formatRate(received.ratePerS - received.failedPerS)],
    ['missing', 7, received && failedText(received)],
    ['delivery', 8, received && p95Text(received)],
    ['nodes', Math.max(5, `${nodesExpected}/${nodesExpected}`.length), nodesExpected > 1 ? `${nodesLive}/${nodesExpected}` : undefined],
    ['USD', 6, spending?.usd.toFixed(2)],
  ];
}

/** Appends the first notice to the row if it fits. The others get lines of their own. */
function withNotices(row: string, notices: readonly string[]): string[] {
  const [first, ...rest] = notices.map(sanitizeLine);
  if (first === undefined) return [row];
  const lines = (texts: string[]): string[] => texts.flatMap((text) => wrap(text, COLUMNS_MAX));
  return displayWidth(`${row}  ${first}`) <= COLUMNS_MAX ? [`${row}  ${first}`, ...lines(rest)] : [row, ...lines([first, ...rest])];
}

/** Returns a function that takes each view of one run, and returns the lines to print for it. */
export function createProgress(): (view: DashboardView) => string[] {
  const seen = new Set<string>();
  const isNew = (key: string): boolean => !seen.has(key) && Boolean(seen.add(key));
  const titles = new Set<string>();
  let lastNotes: readonly string[] = [];

  // The caller prints the troubles of nodes, also in a terminal.
  const newWarnings = ({ troubles }: DashboardView): string[] =>
    troubles.flatMap(({ kind, side, text, causes = [text] }) => {
      const added = causes.filter((cause) => kind !== 'node' && isNew(`warning ${side} ${cause}`));
      if (added.length === 0) return [];
      return side ? `! ${side === 'generator' ? 'load generator ' : ''}errors: ${truncatedList(added, CAUSES_SHOWN)}` : `! ${text}`;
    });

  const newNotes = (view: DashboardView): string[] => {
    const notes = [...(view.note?.split('; ') ?? []), coordinatorText(view)].filter((note) => note !== null);
    const added = notes.filter((note) => !lastNotes.includes(note));
    lastNotes = notes;
    return added;
  };

  const tableLines = (view: DashboardView, notices: readonly string[]): string[] => {
    const cells = cellsOf(view).filter(([title, , text]) => text !== undefined || titles.has(title));
    const hasNewColumn = cells.length > titles.size;
    for (const [title] of cells) titles.add(title);
    const row = cells.map(([, width, text = '-']) => text.padStart(width)).join(' ');
    const heading = cells.map(([title, width]) => ` ${title.padStart(width)}`).join('');
    return [...(hasNewColumn ? [heading] : []), ...withNotices(row, notices)];
  };

  const updateLines = (view: DashboardView): string[] => {
    const { phase, elapsedMs, nodesLive, nodesExpected } = view;
    const slot = slotOf(view);
    if (!hasStarted(view)) {
      if (elapsedMs < QUIET_START_MS || !isNew(`waiting ${slot}`)) return [];
      const waiting = `${phaseText(view)}${nodesExpected > 1 ? ` (${nodesLive} of ${nodesExpected} have joined)` : ''}`;
      return withNotices(waiting, [...newWarnings(view), ...newNotes(view)]);
    }
    // The first errors are known a little earlier than the rates that their row shows.
    if (view.total === undefined && elapsedMs < QUIET_START_MS) return [];
    const warnings = newWarnings(view);
    // The first results are printed at once, so that a failing target is visible without a wait.
    const isFirstResult = view.total !== undefined && isNew('results');
    const isDue = slot > 0 && (phase === 'running' || view.endpointsActive > 0 || view.note !== null) && isNew(`row ${slot}`);
    return isDue || isFirstResult || warnings.length > 0 ? tableLines(view, [...warnings, ...newNotes(view)]) : [];
  };

  return (view) => [
    ...(view.load !== undefined && isNew('load') ? [sanitizeLine(view.load)] : []),
    // Once the load has started, the table has a column for the cost.
    ...(view.spending !== null && isNew(`cost ${hasStarted(view) || slotOf(view)}`) ? [spendingText(view.spending)] : []),
    ...updateLines(view),
  ];
}
