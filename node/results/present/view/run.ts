// The tables and totals that describe a run as a whole: thresholds, load, errors, events, files, artifacts and cost.

import { type ErrorFields, hasSampledTrace, traceIdOf } from '../../../base/error-fields.ts';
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
import type { KeyMetric } from '../../measure/sections/key-metrics.ts';
import type { ArtifactsSummary, ErrorsSummary, EventSummary, GroupSummary, Summary, ThresholdResult } from '../../schemas/summary-types.ts';
import { latencyText } from './requests.ts';
import { buildTable, type CellTone, failureCountCell, type TableCell, type TableSection } from './table.ts';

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
export function loadTable({ load: { groups, total, meetingsPlanned, meetingsProvisioned } }: Summary): TableSection {
  // The sessions of a lost node restart on other nodes, so more can start than were planned.
  const restarted = total.livesDue === 0 ? 0 : total.started - total.livesDue;
  const notes = [
    ...(restarted > 0 ? [`${formatCount(restarted)} restarted`] : []),
    ...(meetingsPlanned > 0 ? [`${formatCount(meetingsProvisioned)} of ${formatCount(meetingsPlanned)} meetings created`] : []),
  ];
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
      { title: 'peak assigned', short: 'assigned', optional: 2, cell: ({ ownedPeak }) => formatCount(ownedPeak) },
      { title: 'peak active', short: 'active', cell: (group) => countCell(group.activePeak, hasLowPeak(group)) },
    ]),
  };
}

/** Names the trace of an error's example. It is empty if there is none. */
export function traceText(fields: ErrorFields | undefined): string {
  const traceId = traceIdOf(fields);
  return traceId === undefined ? '' : `${traceId}${hasSampledTrace(fields) ? '' : ' (not sampled)'}`;
}

type CauseSummary = ErrorsSummary['causes'][number];

const REQUESTS_NAMED = 3;

/** Names the most frequent requests of a cause with their counts, and counts the cause's other errors. */
export function requestCountsText({ count, requests = [] }: Pick<CauseSummary, 'count' | 'requests'>): string {
  const named = requests.slice(0, REQUESTS_NAMED);
  const otherCount = named.reduce((rest, each) => rest - each.count, count);
  const texts = named.map((each) => `${each.request} (${formatCount(each.count)})`);
  return named.length === 0 ? '' : [...texts, ...(otherCount > 0 ? [`others (${formatCount(otherCount)})`] : [])].join(', ');
}

/** Whether the message of one occurrence would blame one request for the errors of others. */
export const isSharedCause = ({ count, requests = [] }: Pick<CauseSummary, 'count' | 'requests'>): boolean =>
  requests.some((each) => each.count < count);

/** A trace ID belongs to `example`, whereas the example session is of the most frequent request. */
const messageOf = (error: CauseSummary): string =>
  isSharedCause(error) && traceText(error.fields) === '' ? (error.exampleMessage ?? error.example) : error.example;

const REQUESTS_COLUMN = { title: 'requests', short: '', kind: 'prose', widthMax: 50, cell: requestCountsText } as const;

const TRACE_COLUMN = {
  title: 'trace ID',
  short: '',
  kind: 'text',
  cell: ({ fields }: CauseSummary) => traceText(fields),
} as const;

export function errorTable({ targetTotal, generatorTotal, causes }: ErrorsSummary): TableSection {
  const totals = [
    ...(targetTotal > 0 ? [`${formatCount(targetTotal)} from the target`] : []),
    ...(generatorTotal > 0 ? [`${formatCount(generatorTotal)} from the load generator`] : []),
  ];
  const sideCell = (side: string): TableCell => (side === 'generator' ? { text: side, tone: 'warn' } : { text: side, short: '' });
  return {
    title: 'Errors',
    note: totals.join(', '),
    ...buildTable(causes, [
      { title: 'count', short: '', isBold: true, cell: ({ count }) => formatCount(count) },
      {
        title: 'cause',
        short: '',
        kind: 'text',
        tone: 'bad',
        cell: ({ cause, side, group }) => ({ text: cause, examples: { kind: 'error', cause, side, group } }),
      },
      { title: 'side', short: '', kind: 'text', cell: ({ side }) => sideCell(side) },
      { title: 'group', short: '', kind: 'text', tone: 'name', cell: ({ group }) => group },
      ...(causes.some(isSharedCause) ? [REQUESTS_COLUMN] : []),
      { title: 'example', short: '', kind: 'prose', isFlexible: true, tone: 'dim', cell: messageOf },
      ...(causes.some(({ fields }) => traceIdOf(fields)) ? [TRACE_COLUMN] : []),
    ]),
  };
}

const EVENT_TONES = { info: undefined, warning: 'warn', error: 'bad' } as const;

export function eventTable(events: readonly (Pick<EventSummary, 'atMs' | 'level' | 'text'> & { readonly kind?: string })[]): TableSection {
  const seconds = (atMs: number): string => `${atMs < 0 ? '-' : '+'}${(Math.abs(atMs) / 1000).toFixed(1)} s`;
  return {
    title: 'Events',
    ...buildTable(events, [
      { title: 'time', short: '', tone: 'dim', cell: ({ atMs }) => ({ text: formatOffset(atMs), short: seconds(atMs) }) },
      { title: 'level', kind: 'status', only: 'document', cell: ({ level }) => ({ text: level, tone: EVENT_TONES[level] }) },
      { title: 'kind', kind: 'text', only: 'document', cell: ({ kind = '' }) => kind },
      { title: 'event', short: '', kind: 'prose', isFlexible: true, cell: ({ level, text }) => ({ text, tone: EVENT_TONES[level] }) },
    ]),
  };
}

export const fileTable = ({ files }: Summary): TableSection => ({
  title: 'Files',
  ...buildTable(files, [
    { title: 'content', short: '', kind: 'text', tone: 'dim', cell: ({ what }) => what },
    { title: 'path', short: '', kind: 'text', cell: ({ path }) => path },
  ]),
});

export function artifactStateText({ files, bytes, gaps, gapsLeftOut, problem }: ArtifactsSummary): string {
  const missing = gaps.length + gapsLeftOut;
  const state = missing === 0 ? 'nothing is missing' : `${formatCount(missing)} missing`;
  return problem === null ? `${formatCount(files)} files, ${formatBytes(bytes)} · ${state}` : 'unknown';
}

/** Returns null if no machine has a price. Summaries of the first release lack the field. */
export function costText({ spending }: Summary): string | null {
  if (spending === null || spending === undefined) return null;
  const limit = spending.limitUsd === null ? '' : ` of at most ${formatUsd(spending.limitUsd)}`;
  return `${formatUsd(spending.usd)}${limit} · ${plural(spending.machines, 'machine')} · estimated from price tables`;
}

/** The smaller tiles below the key metrics, in the HTML report and the console. */
export function secondaryMetrics({ load: { total }, thresholds, errors, spending }: Summary): KeyMetric[] {
  const met = thresholds.length === 0 ? 'none set' : `${thresholds.filter(isMet).length} of ${thresholds.length}`;
  const peakDetail = hasFinishedEarly(total) ? 'all users finished' : `of ${formatCount(total.activePeakPlanned)} planned`;
  return [
    { label: 'Peak virtual users', value: formatCount(total.activePeak), detail: peakDetail },
    { label: 'Users started', value: formatCount(total.started), detail: `${formatCount(total.failed)} failed` },
    { label: 'Thresholds met', value: met, detail: '' },
    { label: 'Target errors', value: formatCount(errors.targetTotal), detail: `${formatCount(errors.generatorTotal)} generator errors` },
    ...(spending ? [{ label: 'Cost', value: formatUsd(spending.usd), detail: '' }] : []),
  ];
}

/** These describe the load generator, so they are shown with its nodes. The verdict says when they matter. */
export const generatorMetrics = ({ integrity }: Summary): KeyMetric[] => [
  { label: 'Tainted windows', value: formatPercent(integrity.taintedShare), detail: '' },
  { label: 'Start skew', value: latencyText(integrity.startSkewMsP99), detail: 'p99' },
  ...(integrity.generatorDelayMsP99 === undefined
    ? []
    : [{ label: 'Generator delay', value: latencyText(integrity.generatorDelayMsP99), detail: 'p99' }]),
];

/** Returns an empty text if the run did not measure the generator's delay. */
export function generatorDelayText({ integrity: { generatorDelayMsP99, uncertainSamples } }: Summary): string {
  if (generatorDelayMsP99 === undefined) return '';
  const uncertain = uncertainSamples === undefined ? '' : `; ${plural(uncertainSamples, 'sample')} could not be timed exactly`;
  return `generator delay p99 ${latencyText(generatorDelayMsP99)}, not counted as latency${uncertain}`;
}
