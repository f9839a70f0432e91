// The tables and totals that describe a run as a whole: thresholds, load, events, files, artifacts and cost.

import {
  formatBytes,
  formatCount,
  formatMeasured,
  formatOffset,
  formatPercent,
  formatUsd,
  formatValue,
  plural,
} from '../../../stats/units.ts';
import type { EventSummary, GroupSummary, Summary, ThresholdResult } from '../../schemas/summary-types.ts';
import { omittedText, type SectionContent, tableBlocks, textBlocks } from './blocks.ts';
import { outcomeOf } from './outcome.ts';
import { buildTable, type CellTone, failureCountCell, type Table, type TableCell, type TableSection } from './table.ts';

export const THRESHOLD_STATES = {
  pass: { text: 'met', short: '✓' },
  fail: { text: 'not met', short: '✗' },
  'no-samples': { text: 'no samples', short: '?' },
} as const;

export const thresholdStateOf = ({ state, isUncertain }: ThresholdResult): { text: string; short: string } =>
  isUncertain ? { text: 'inconclusive', short: '?' } : THRESHOLD_STATES[state];

export const isMet = ({ state }: ThresholdResult): boolean => state === 'pass';

export const observedText = ({ observed, limit, unit, why = 'no samples' }: ThresholdResult): string =>
  observed === null ? why : formatMeasured(observed, limit, unit);

/** Explains why the observed value differs from the one in the tables, or returns an empty text. */
function methodText({ observed, nearestRank, swarmValue, unit }: ThresholdResult): string {
  if (swarmValue !== undefined) return `per node and group; ${formatValue(swarmValue, unit)} in the swarm`;
  if (observed === null || nearestRank === undefined) return '';
  return formatValue(observed, unit) === formatValue(nearestRank, unit) ? '' : 'interpolated as in k6';
}

/** A threshold without samples fails a finished run. During a run it is only undecided, which `noSamplesTone` can show. */
export function thresholdTable(thresholds: readonly ThresholdResult[], shown = thresholds, noSamplesTone: CellTone = 'bad'): TableSection {
  const toneOf = ({ state, isUncertain }: ThresholdResult): CellTone =>
    isUncertain ? 'warn' : ({ pass: 'good', fail: 'bad', 'no-samples': noSamplesTone } as const)[state];
  return {
    title: 'Thresholds',
    note: `${thresholds.filter(isMet).length} of ${thresholds.length} met`,
    ...buildTable(shown, [
      { title: 'result', short: '', kind: 'status', cell: (result) => ({ ...thresholdStateOf(result), tone: toneOf(result) }) },
      { title: 'threshold', short: '', kind: 'text', isFlexible: true, cell: ({ selector }) => selector },
      { title: 'condition', short: '', kind: 'text', tone: 'dim', cell: ({ expression }) => expression },
      { title: 'measured', short: '', isBold: true, cell: (result) => ({ text: observedText(result), tone: toneOf(result) }) },
      ...(shown.some((result) => methodText(result) !== '')
        ? [{ title: 'method', short: '', kind: 'text', optional: 1, tone: 'dim', cell: methodText } as const]
        : []),
    ]),
  };
}

export function thresholdSection({ thresholds, verdict }: Summary): SectionContent {
  const table = thresholdTable(thresholds.toSorted((left, right) => Number(isMet(left)) - Number(isMet(right))));
  const note = outcomeOf(verdict) === 'tainted' ? `${table.note}, but not reliable` : table.note;
  return { title: table.title, note, blocks: tableBlocks(table, { overflow: 'wrap' }) };
}

const hasMissedStarts = ({ livesDue, started }: GroupSummary): boolean => livesDue - started > livesDue * 0.02;
const isFarBelow = (peak: number, planned: number): boolean => planned - peak > Math.max(1, planned * 0.05);

/**
 * The planned peak assumes that every user stays for as long as it may. If all sessions were assigned, started once and
 * finished, a lower peak only means that they were done sooner, as is usual with an arrival rate.
 */
export function hasFinishedEarly({ livesDue, started, finished, activePeakPlanned, ownedPeak, activePeak }: GroupSummary): boolean {
  const isComplete = started === livesDue && finished === livesDue && !isFarBelow(ownedPeak, activePeakPlanned);
  return isComplete && isFarBelow(activePeak, activePeakPlanned);
}

const hasLowPeak = (group: GroupSummary): boolean => isFarBelow(group.activePeak, group.activePeakPlanned) && !hasFinishedEarly(group);
const countCell = (count: number, isWarning: boolean): TableCell => ({ text: formatCount(count), tone: isWarning ? 'warn' : undefined });

const startedRatio = (group: GroupSummary): TableCell => ({
  text: group.livesDue === 0 ? '' : formatPercent(Math.min(1, group.started / group.livesDue)),
  tone: hasMissedStarts(group) ? 'warn' : 'dim',
});

/**
 * The three peaks show where a shortfall arose. Load that was planned but not assigned had no node. Load that was
 * assigned but not active was not started by its node, or was rejected by the target.
 */
export function loadTable(summary: Summary): TableSection {
  const { groups, total, meetingsPlanned, meetingsProvisioned } = summary.load;
  // The sessions of a lost node restart on other nodes, so more can start than were planned.
  const restarted = total.livesDue === 0 ? 0 : total.started - total.livesDue;
  const notes = [
    ...(restarted > 0 ? [`${formatCount(restarted)} restarted`] : []),
    ...(meetingsPlanned > 0 ? [`${formatCount(meetingsProvisioned)} of ${formatCount(meetingsPlanned)} meetings created`] : []),
  ];
  // One node is assigned all the load.
  const onlyInSwarm = isOneNode(summary) ? ({ only: 'terminal' } as const) : {};
  const nameCell = (row: GroupSummary): TableCell => (row === total ? { text: 'all', isBold: true } : { text: row.group, tone: 'name' });
  return {
    title: 'Load',
    note: notes.join(' · '),
    ...buildTable(groups.length > 1 ? [...groups, total] : groups, [
      { title: 'group', short: 'endpoints', kind: 'text', isFlexible: true, cell: nameCell },
      { title: 'type', kind: 'text', isNote: true, optional: 3, tone: 'dim', cell: ({ type }) => type },
      { title: 'planned', cell: ({ livesDue }) => formatCount(livesDue) },
      { title: 'started', cell: (group) => countCell(group.started, hasMissedStarts(group)) },
      { title: 'of planned', isNote: true, optional: 4, cell: startedRatio },
      { title: 'finished', only: 'document', cell: ({ finished }) => formatCount(finished) },
      { title: 'failed', cell: (row) => failureCountCell(row.failed, row === total ? {} : { group: row.group }) },
      { title: 'peak planned', optional: 1, cell: ({ activePeakPlanned }) => formatCount(activePeakPlanned) },
      { title: 'peak assigned', short: 'assigned', optional: 2, ...onlyInSwarm, cell: ({ ownedPeak }) => formatCount(ownedPeak) },
      { title: 'peak active', short: 'active', cell: (group) => countCell(group.activePeak, hasLowPeak(group)) },
    ]),
  };
}

const EVENT_TONES = { info: undefined, warning: 'warn', error: 'bad' } as const;

export function eventTable(events: readonly (Pick<EventSummary, 'atMs' | 'level' | 'text'> & { readonly kind?: string })[]): Table {
  const seconds = (atMs: number): string => `${atMs < 0 ? '-' : '+'}${(Math.abs(atMs) / 1000).toFixed(1)} s`;
  return buildTable(events, [
    { title: 'time', short: '', tone: 'dim', cell: ({ atMs }) => ({ text: formatOffset(atMs), short: seconds(atMs) }) },
    { title: 'level', kind: 'status', only: 'document', cell: ({ level }) => ({ text: level, tone: EVENT_TONES[level] }) },
    { title: 'kind', kind: 'text', only: 'document', cell: ({ kind = '' }) => kind },
    { title: 'event', short: '', kind: 'prose', isFlexible: true, cell: ({ level, text }) => ({ text, tone: EVENT_TONES[level] }) },
  ]);
}

const EVENTS_SHOWN = 16;

/** Selects the latest warnings and errors, fills up with the latest informational events, and keeps the time order. */
function chooseEvents(events: readonly EventSummary[]): EventSummary[] {
  const important = events.filter(({ level }) => level !== 'info').slice(-EVENTS_SHOWN);
  const informational = events.filter(({ level }) => level === 'info').slice(-(EVENTS_SHOWN - important.length) || events.length);
  const chosen = new Set(important.length >= EVENTS_SHOWN ? important : [...important, ...informational]);
  return events.filter((event) => chosen.has(event));
}

const isOneNode = ({ nodes }: Summary): boolean => nodes.filter(({ role }) => role === 'load').length <= 1;

/** Removes routine election and shard events, which are irrelevant for a run on one machine. */
export const withoutRoutineSwarmEvents = <Row extends Pick<EventSummary, 'kind' | 'level'>>(rows: readonly Row[]): readonly Row[] =>
  rows.filter(({ kind, level }) => level !== 'info' || (kind !== 'election' && kind !== 'move'));

export const relevantEventsOf = (summary: Summary): readonly EventSummary[] =>
  isOneNode(summary) ? withoutRoutineSwarmEvents(summary.events) : summary.events;

export function eventSection(summary: Summary): SectionContent {
  const shown = chooseEvents(summary.events);
  const excerpt = { table: eventTable(shown), omitted: omittedText(summary.events.length - shown.length, 'event') };
  return { title: 'Events', blocks: tableBlocks(eventTable(relevantEventsOf(summary)), { excerpt }) };
}

export const fileTable = ({ files }: Summary): Table =>
  buildTable(files, [
    { title: 'content', short: '', kind: 'text', tone: 'dim', cell: ({ what }) => what },
    { title: 'path', short: '', kind: 'text', cell: ({ path }) => path },
  ]);

const GAPS_SHOWN = 6;

export function artifactSection({ artifacts }: Summary): SectionContent {
  if (artifacts === undefined) return { title: 'Artifacts', blocks: [] };
  const { store, files, bytes, gaps, gapsLeftOut, problem } = artifacts;
  const missing = gaps.length + gapsLeftOut;
  const state = missing === 0 ? 'nothing is missing' : `${formatCount(missing)} missing`;
  const shown = gaps.slice(0, GAPS_SHOWN).map(({ node, name, what, detail }) => `${name}: ${what === node ? '' : `${what}: `}${detail}`);
  return {
    title: 'Artifacts',
    note: problem === null ? `${formatCount(files)} files, ${formatBytes(bytes)} · ${state}` : 'unknown',
    blocks: [
      { kind: 'code', lines: [store] },
      ...textBlocks([problem, ...shown], 'warn'),
      ...textBlocks([missing > shown.length && `${formatCount(missing - shown.length)} more are in the store's artifacts.json`], 'dim'),
    ],
  };
}

/** It is empty if no machine has a price. A stored summary may lack the field. */
export function costSection({ spending }: Summary): SectionContent {
  if (!spending) return { title: 'Cost', note: '', blocks: [] };
  const limit = spending.limitUsd === null ? '' : ` of at most ${formatUsd(spending.limitUsd)}`;
  const text = `${formatUsd(spending.usd)}${limit} · ${plural(spending.machines, 'machine')} · estimated from price tables`;
  return { title: 'Cost', note: `${formatUsd(spending.usdPerHour)} per hour at the end`, blocks: textBlocks([text]) };
}
