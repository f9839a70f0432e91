// The errors, locations, nodes and events in a terminal summary. Long lists keep their most important items and count
// the others.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount, formatMs, formatPercent, plural, truncatedList } from '../../../stats/units.ts';
import type { ErrorsSummary, EventSummary, NodeSummary, Summary } from '../../schemas/summary-types.ts';
import { searchText } from '../view/identifiers.ts';
import { byTrouble, locationTable, nodeTable } from '../view/nodes.ts';
import { errorTable, eventTable, generatorDelayText, isSharedCause, requestCountsText, traceText } from '../view/run.ts';
import { omittedLines, type TerminalPage } from './page.ts';
import { sectionHeading, sectionLines, tableLines } from './sections.ts';
import { displayWidth, truncate, wrap } from './text.ts';

const CAUSES_SHOWN = 12;
const COMPACT_CAUSES_SHOWN = 4;
const GROUPS_SHOWN = 3;
/** Of one cause, with an example each. */
const REQUESTS_SHOWN = { compact: 3, full: 10 } as const;
const NODES_SHOWN = 12;
const LOCATIONS_SHOWN = 16;
const EVENTS_SHOWN = 16;

type RequestErrors = NonNullable<ErrorsSummary['causes'][number]['requests']>[number];

interface Cause {
  readonly side: 'target' | 'generator';
  readonly cause: string;
  readonly example: string;
  readonly identifier: string;
  readonly groups: string[];
  count: number;
  /** The most frequent is first. */
  requests: RequestErrors[];
}

/** Returns a message and what to search for in the target's logs, both of the same occurrence. The latter may be empty. */
function occurrenceOf(
  error: Omit<RequestErrors, 'request'> & Pick<ErrorsSummary['causes'][number], 'example' | 'fields'>,
): Pick<Cause, 'example' | 'identifier'> {
  const { example, fields, identifier, culprit, exampleId, exampleMessage = example } = error;
  const trace = traceText(fields);
  if (trace !== '') return { example, identifier: `trace ID ${trace}` };
  if (identifier === undefined) return { example, identifier: '' };
  return { example: exampleMessage, identifier: sanitizeLine(`${searchText(identifier, culprit)} (example ${exampleId})`) };
}

/** Returns an occurrence for each request of a cause that several share, if it has an identifier. */
const requestOccurrencesOf = (cause: Cause, countMax: number) =>
  cause.requests
    .slice(0, isSharedCause(cause) ? countMax : 0)
    .flatMap((each) => (each.identifier === undefined ? [] : { request: each.request, ...occurrenceOf({ ...each, example: '' }) }));

const sumByRequest = (all: readonly RequestErrors[]): RequestErrors[] =>
  [...Map.groupBy(all, ({ request }) => request).values()]
    .map((same) => ({ ...same[0]!, count: same.reduce((sum, { count }) => sum + count, 0) }))
    .sort((left, right) => right.count - left.count);

/** Sums each cause over all groups, and sorts by count in descending order. The example and its identifier are of the first group. */
function causesOverGroups({ causes }: ErrorsSummary): Cause[] {
  const merged = new Map<string, Cause>();
  for (const error of causes) {
    const { side, group, cause, count } = error;
    const found = merged.get(`${side} ${cause}`) ?? { side, cause, ...occurrenceOf(error), groups: [], count: 0, requests: [] };
    merged.set(`${side} ${cause}`, found);
    found.count += count;
    found.groups.push(group);
    found.requests = sumByRequest([...found.requests, ...(error.requests ?? [])]);
  }
  return [...merged.values()].sort((left, right) => right.count - left.count);
}

/** Prints one line for each cause, with the example below it so that it fits a narrow terminal. */
export function compactErrorLines({ errors, load }: Summary, page: TerminalPage): string[] {
  if (errors.targetTotal + errors.generatorTotal === 0) return [];
  const { style, truncateAt } = page;
  const causes = causesOverGroups(errors);
  const shown = causes.slice(0, COMPACT_CAUSES_SHOWN);
  const countWidth = formatCount(shown[0]?.count ?? 0).length;
  const room = truncateAt - countWidth - 8;
  const lines = shown.flatMap((merged) => {
    const { side, cause, groups, count } = merged;
    const name = truncate(sanitizeLine(cause), room);
    const inGroups =
      load.groups.length > 1 ? ` in ${truncatedList(groups, GROUPS_SHOWN, (rest) => ` and ${plural(rest, 'more group')}`)}` : '';
    const locations = truncate(sanitizeLine(`${side === 'generator' ? ' (load generator)' : ''}${inGroups}`), room - displayWidth(name));
    const requestLines = isSharedCause(merged) ? wrap(sanitizeLine(`of ${requestCountsText(merged)}`), room).slice(0, 2) : [];
    const byRequest = requestOccurrencesOf(merged, REQUESTS_SHOWN.compact);
    const exampleLines = (byRequest.length > 0 ? byRequest : [merged]).flatMap(({ example, identifier }) => {
      const [first = '', ...rest] = wrap(sanitizeLine(example), room);
      return [first, truncate(rest.join(' '), room), identifier].filter((line) => line !== '');
    });
    return [
      `    ${style.bold(formatCount(count).padStart(countWidth))}  ${style.bad(name)}${locations}`,
      ...[...requestLines, ...exampleLines.map(style.dim)].map((line) => `    ${' '.repeat(countWidth)}  ${line}`),
    ];
  });
  // summary.json lists a limited number of causes by group; the totals count all errors.
  const hidden = errors.targetTotal + errors.generatorTotal - shown.reduce((sum, { count }) => sum + count, 0);
  return [sectionHeading(errorTable(errors), page), ...lines, ...omittedLines(hidden, 'error', page)];
}

export function errorLines({ errors }: Summary, page: TerminalPage): string[] {
  if (errors.targetTotal + errors.generatorTotal === 0) return [];
  const section = errorTable({ ...errors, causes: errors.causes.slice(0, CAUSES_SHOWN) });
  // The table has a column for trace IDs.
  const untraced = errors.causes.slice(0, CAUSES_SHOWN).filter(({ identifier, fields }) => identifier && traceText(fields) === '');
  const identifierLines = causesOverGroups({ ...errors, causes: untraced }).flatMap((merged) => {
    const line = (subject: string, identifier: string): string => page.style.dim(`    ${sanitizeLine(subject)}: ${identifier}`);
    const byRequest = requestOccurrencesOf(merged, REQUESTS_SHOWN.full);
    if (byRequest.length === 0) return line(merged.cause, merged.identifier);
    return byRequest.map(({ request, identifier }) => line(`${merged.cause} of ${request}`, identifier));
  });
  return [
    sectionHeading(section, page),
    ...tableLines(section, page),
    ...omittedLines(errors.causes.length - CAUSES_SHOWN, 'cause', page),
    ...identifierLines,
  ];
}

export function locationLines(summary: Summary, page: TerminalPage): string[] {
  const section = locationTable(summary);
  return [
    ...sectionLines({ ...section, rows: section.rows.slice(0, LOCATIONS_SHOWN) }, page),
    ...omittedLines(section.rows.length - LOCATIONS_SHOWN, 'location', page),
  ];
}

/**
 * Selects the nodes to show. The committee is always included. Lost nodes can fill only part of the table, so that the
 * most tainted or latest nodes also appear.
 */
function chooseNodes(nodes: readonly NodeSummary[]): readonly NodeSummary[] {
  if (nodes.length <= NODES_SHOWN) return nodes;
  const committee = nodes.filter(({ isCoordinator, isVoter }) => isCoordinator || isVoter);
  const others = nodes
    .filter((node) => !committee.includes(node))
    .sort(
      (left, right) =>
        byTrouble(left, right) || right.windowsTainted - left.windowsTainted || right.latenessMsP99Max - left.latenessMsP99Max,
    );
  const rows = Math.max(NODES_SHOWN - committee.length, NODES_SHOWN / 2);
  const survivors = others.filter(({ state }) => state !== 'lost');
  const reservedRows = Math.min(Math.floor(rows / 2), survivors.filter(({ windowsTainted }) => windowsTainted > 0).length);
  const lost = others.filter(({ state }) => state === 'lost').slice(0, rows - reservedRows);
  return [...committee, ...lost, ...survivors.slice(0, rows - lost.length)];
}

/** Counts the lost and tainted nodes if the table is truncated. */
function problemCountsText(nodes: readonly NodeSummary[]): string {
  if (nodes.length <= NODES_SHOWN) return '';
  const lost = nodes.filter(({ state }) => state === 'lost').length;
  const tainted = nodes.filter(({ windowsTainted }) => windowsTainted > 0).length;
  return `${lost === 0 ? '' : ` · ${formatCount(lost)} lost`}${tainted === 0 ? '' : ` · ${formatCount(tainted)} tainted`}`;
}

/** Sorts witnesses first, and then by name in numeric order (node-2 before node-10). */
const byRoleAndName = (left: NodeSummary, right: NodeSummary): number =>
  Number(left.role === 'load') - Number(right.role === 'load') || left.name.localeCompare(right.name, 'en', { numeric: true });

function integrityNotes({ integrity }: Summary, { style, truncateAt }: TerminalPage): string[] {
  const notes: string[] = [];
  const locations = integrity.gaps.slice(0, 4).map(({ name, from, to, seconds }) => {
    const length = seconds === null ? 'unknown length' : `${to === null ? 'at most ' : ''}${formatCount(seconds)} s`;
    return `${name} ${to === null ? `from ${from} on` : from === to ? from : `${from} to ${to}`} (${length})`;
  });
  if (locations.length > 0)
    notes.push(
      `windows missing: ${locations.join(', ')}${integrity.gaps.length > 4 ? `, ${plural(integrity.gaps.length - 4, 'more gap')}` : ''}`,
    );
  const reasons = Object.entries(integrity.taintedReasons);
  if (reasons.length > 0)
    notes.push(
      `${formatPercent(integrity.taintedShare)} of the windows with load are tainted: ${reasons.map(([reason, count]) => `${reason} (${count})`).join(', ')}`,
    );
  if (integrity.discardedWindows > 0)
    notes.push(`${plural(integrity.discardedWindows, 'window')} not counted: another node owned the same shard`);
  const { series, errors, outOfRange } = integrity.overflow;
  if (series > 0) notes.push(`${formatCount(series)} samples are counted under {overflow:true}: too many distinct tags`);
  if (errors > 0) notes.push(`${formatCount(errors)} errors are counted under "other": too many causes`);
  if (outOfRange > 0) notes.push(`${formatCount(outOfRange)} values were negative or not numbers and are counted as 0`);
  return notes.flatMap((note) =>
    wrap(sanitizeLine(note), truncateAt - 8).map((line, index) => `    ${index === 0 ? style.warn('!') : ' '} ${line}`),
  );
}

export function nodeLines(summary: Summary, page: TerminalPage): string[] {
  const { nodes, integrity } = summary;
  if (nodes.length === 0) return [];
  const shown = chooseNodes(nodes).toSorted(byRoleAndName);
  const delay = generatorDelayText(summary);
  const delayLines = delay === '' ? [] : wrap(delay, page.truncateAt - 8);
  const skew = integrity.startSkewMsP99 === null ? '' : ` · start skew p99 ${formatMs(integrity.startSkewMsP99)}`;
  const note = `${plural(nodes.filter(({ role }) => role === 'load').length, 'load node')}${problemCountsText(nodes)}${skew}`;
  return [
    ...sectionLines({ ...nodeTable(shown), note }, page),
    ...omittedLines(nodes.length - shown.length, 'node', page),
    ...delayLines.map((line) => `    ${page.style.dim(line)}`),
    ...integrityNotes(summary, page),
  ];
}

/** Selects the latest warnings and errors, fills up with the latest informational events, and keeps the time order. */
function chooseEvents(events: readonly EventSummary[]): EventSummary[] {
  const important = events.filter(({ level }) => level !== 'info').slice(-EVENTS_SHOWN);
  const informational = events.filter(({ level }) => level === 'info').slice(-(EVENTS_SHOWN - important.length) || events.length);
  const chosen = new Set(important.length >= EVENTS_SHOWN ? important : [...important, ...informational]);
  return events.filter((event) => chosen.has(event));
}

export function eventLines({ events }: Summary, page: TerminalPage): string[] {
  const shown = chooseEvents(events);
  return [...sectionLines(eventTable(shown), page), ...omittedLines(events.length - shown.length, 'event', page)];
}
