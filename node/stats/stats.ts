// A worker's metric recorder. Endpoints record into it, and once per second the worker takes the delta since the last
// snapshot. A series is resolved once, and recording through its handle costs 12 to 25 ns. The numbers of series and
// error causes and the length of examples are limited; overflow is still counted, under {overflow:true} or the cause
// "other", and reported. What thresholds select is never affected (overflow.ts). Secrets are redacted here, when a
// series is resolved and when an example is kept, so recording a sample does no such work.

import { boundedFields, type ErrorFields, exampleText, hasSampledTrace } from '../base/error-fields.ts';
import { NO_REDACTION, type Redactor } from '../base/redactor.ts';
import { DUE_STAGE_TAG, StageFinder, type StagePlan } from './due-stage.ts';
import {
  createHistogram,
  encodeHistogram,
  exactStatsOf,
  type Histogram,
  recordHighPrecision,
  recordInHistogram,
  resetHistogram,
} from './histogram.ts';
import { METRIC } from './metrics/builtin-metrics.ts';
import { isAccountMetric, overflowCause, selectedTags } from './overflow.ts';
import { redactTags, type TagRedactor } from './redact-tags.ts';
import { OVERFLOW_TAGS, seriesKey } from './series.ts';
import { SESSION_ROW } from './session-rows.ts';
import type { ErrorCount, MetricDeclaration, MetricKind, Recorder, Series, SeriesData, Tags } from './stats-types.ts';
import type { MetricSelector } from './threshold-syntax.ts';

export const STATISTICS_LIMITS = {
  /**
   * Maximum number of series per worker. A trend takes 2 to 10 kB here and a few hundred bytes in each window, so more
   * would flood the coordinator.
   */
  seriesMax: 2000,
  /** Maximum number of {overflow:true} series that keep their group. Beyond that, the groups of a metric share one. */
  overflowSeriesMax: 256,
  /** Maximum number of distinct causes per group and second. */
  causesMax: 50,
  exampleLengthMax: 200,
} as const;

/** Maximum number of pairs of a cause and a request per second. Further errors are counted without their request. */
const REQUEST_ERRORS_MAX = 200;

/** Maximum number of series with the tag of a stage per second. Further samples count as overflow, in the stage of their window. */
const STAGE_CELLS_MAX = 8000;

/** Only this much of an example is searched for secrets. */
const EXAMPLE_SOURCE_LENGTH_MAX = 2048;

export type StatisticsLimits = Readonly<Record<keyof typeof STATISTICS_LIMITS, number>>;

export type Statistics = ReturnType<typeof createStatistics>;

/** The mutable state of one series, private to this file. */
type Cell =
  | { readonly kind: 'trend'; readonly metric: string; readonly tags: Tags; readonly histogram: Histogram; outOfRange: number }
  | { readonly kind: 'counter'; readonly metric: string; readonly tags: Tags; sum: number }
  | { readonly kind: 'rate'; readonly metric: string; readonly tags: Tags; pass: number; total: number }
  | { readonly kind: 'gauge'; readonly metric: string; readonly tags: Tags; isSet: boolean; last: number; min: number; max: number };
type CellOf<K extends MetricKind> = Extract<Cell, { kind: K }>;

interface ErrorTally {
  readonly error: { -readonly [K in keyof ErrorCount]: ErrorCount[K] };
  /** Counts by the name of the request, which is not yet redacted. */
  readonly byRequest: Map<string, number>;
}

type Store = ReturnType<typeof createStore>;

const createStore = (limits: StatisticsLimits) => ({
  limits,
  cells: new Map<string, Cell>(),
  overflowCells: new Map<string, Cell>(),
  /** Trends that are not durations, such as ratios and sizes. */
  nonDurationTrends: new Set<string>(),
  /** Trends whose value is the age of their request. */
  requestLatencies: new Set<string>(),
  /** By group. */
  stageFinders: new Map<string, StageFinder>(),
  /** The parts of a cell that name their stage, by the stage's position. They last until the next snapshot. */
  stageCells: new Map<Cell, Map<number, Cell>>(),
  stageCellCount: 0,
  errors: new Map<string, Map<string, ErrorTally>>(),
  selectors: [] as readonly MetricSelector[],
  redactor: NO_REDACTION,
  redactTag: (_tag: string, value: string) => value,
  overflowed: 0,
  errorsOverflowed: 0,
  requestErrorRows: 0,
});

function createCell(kind: MetricKind, metric: string, tags: Tags): Cell {
  switch (kind) {
    case 'trend':
      return { kind, metric, tags, histogram: createHistogram(), outOfRange: 0 };
    case 'counter':
      return { kind, metric, tags, sum: 0 };
    case 'rate':
      return { kind, metric, tags, pass: 0, total: 0 };
    case 'gauge':
      return { kind, metric, tags, isSet: false, last: 0, min: 0, max: 0 };
  }
}

/**
 * Returns the cell of a series, creating it on first use. `isOverflow` means that the limit redirected it to
 * {overflow:true}. The scenario declares every metric name, so those cells are bounded too.
 */
function resolve(store: Store, kind: MetricKind, metric: string, rawTags: Tags): { cell: Cell; isOverflow: boolean } {
  const { cells, overflowCells, limits } = store;
  const tags = redactTags(rawTags, store.redactTag);
  const keyOf = (cellTags: Tags): string => `${kind}:${seriesKey(metric, cellTags)}`;
  const cellIn = (table: Map<string, Cell>, cellTags: Tags): Cell => {
    const key = keyOf(cellTags);
    const cell = table.get(key) ?? createCell(kind, metric, { ...cellTags });
    table.set(key, cell);
    return cell;
  };
  if (cells.size < limits.seriesMax || cells.has(keyOf(tags)) || isAccountMetric(metric))
    return { cell: cellIn(cells, tags), isOverflow: false };
  const { group, unsorted } = tags;
  const shared = { ...selectedTags(store.selectors, metric, tags), ...OVERFLOW_TAGS, ...(unsorted !== undefined && { unsorted }) };
  const grouped = group === undefined ? shared : { group, ...shared };
  const keepsGroup = overflowCells.size < limits.overflowSeriesMax || overflowCells.has(keyOf(grouped));
  return { cell: cellIn(overflowCells, keepsGroup ? grouped : shared), isOverflow: true };
}

function stageFinderOf({ stageFinders }: Store, group = ''): StageFinder {
  const finder = stageFinders.get(group) ?? new StageFinder();
  stageFinders.set(group, finder);
  return finder;
}

/** Returns the part of a cell for the stage at this position, or the cell itself if there is no such stage. */
function stageCellOf<Kind extends Cell>(store: Store, cell: Kind, stageIndex: number): Kind {
  if (stageIndex < 0) return cell;
  const found = store.stageCells.get(cell)?.get(stageIndex);
  if (found !== undefined) return found as Kind;
  if (store.stageCellCount >= STAGE_CELLS_MAX) {
    store.overflowed += 1;
    return cell;
  }
  const created = createCell(cell.kind, cell.metric, { ...cell.tags, [DUE_STAGE_TAG]: String(stageIndex) });
  store.stageCells.set(cell, (store.stageCells.get(cell) ?? new Map()).set(stageIndex, created));
  store.stageCellCount += 1;
  return created as Kind;
}

const cellForAge = <Kind extends Cell>(store: Store, cell: Kind, finder: StageFinder, ageMs: number | undefined): Kind =>
  ageMs === undefined || ageMs <= finder.untaggedAgeMsMax ? cell : stageCellOf(store, cell, finder.indexAt(ageMs));

function trendOf(store: Store, metric: string, tags: Tags): ReturnType<Recorder['trend']> {
  const { cell, isOverflow } = resolve(store, 'trend', metric, tags) as { cell: CellOf<'trend'>; isOverflow: boolean };
  const recordValue = store.nonDurationTrends.has(metric) ? recordHighPrecision : recordInHistogram;
  const finder = stageFinderOf(store, cell.tags.group);
  const isRequestLatency = store.requestLatencies.has(metric);
  const record = (value: number, ageMs = isRequestLatency ? value : undefined): void => {
    if (isOverflow) store.overflowed += 1;
    if (!recordValue(cellForAge(store, cell, finder, ageMs).histogram, value)) cell.outOfRange += 1;
  };
  return { record };
}

function counterOf(store: Store, metric: string, tags: Tags): ReturnType<Recorder['counter']> {
  const { cell, isOverflow } = resolve(store, 'counter', metric, tags) as { cell: CellOf<'counter'>; isOverflow: boolean };
  const finder = stageFinderOf(store, cell.tags.group);
  const add = (n: number, ageMs?: number): void => {
    if (isOverflow) store.overflowed += 1;
    if (Number.isFinite(n)) cellForAge(store, cell, finder, ageMs).sum += n;
  };
  return { add };
}

function rateOf(store: Store, metric: string, tags: Tags): ReturnType<Recorder['rate']> {
  const { cell, isOverflow } = resolve(store, 'rate', metric, tags) as { cell: CellOf<'rate'>; isOverflow: boolean };
  const finder = stageFinderOf(store, cell.tags.group);
  const add = (pass: boolean, count = 1, ageMs?: number): void => {
    if (isOverflow) store.overflowed += count;
    const part = cellForAge(store, cell, finder, ageMs);
    part.total += count;
    if (pass) part.pass += count;
  };
  return { add };
}

function gaugeOf(store: Store, metric: string, tags: Tags): { set(value: number): void; add(delta: number): void } {
  const { cell, isOverflow } = resolve(store, 'gauge', metric, tags) as { cell: CellOf<'gauge'>; isOverflow: boolean };
  const set = (value: number): void => {
    if (isOverflow) store.overflowed += 1;
    if (!Number.isFinite(value)) return;
    cell.last = value;
    cell.min = cell.isSet ? Math.min(cell.min, value) : value;
    cell.max = cell.isSet ? Math.max(cell.max, value) : value;
    cell.isSet = true;
  };
  const add = (delta: number): void => set(cell.last + delta);
  return { set, add };
}

/** Returns the cell's data since the last call, or null if there is none, and resets the cell. */
function drainCell(cell: Cell): SeriesData | null {
  switch (cell.kind) {
    case 'trend': {
      if (cell.histogram.count === 0) return null;
      const data: SeriesData = { kind: 'trend', histogram: encodeHistogram(cell.histogram), ...exactStatsOf(cell.histogram) };
      resetHistogram(cell.histogram);
      return data;
    }
    case 'counter': {
      if (cell.sum === 0) return null;
      const data: SeriesData = { kind: 'counter', sum: cell.sum };
      cell.sum = 0;
      return data;
    }
    case 'rate': {
      if (cell.total === 0) return null;
      const data: SeriesData = { kind: 'rate', pass: cell.pass, total: cell.total };
      cell.pass = 0;
      cell.total = 0;
      return data;
    }
    case 'gauge': {
      if (!cell.isSet) return null;
      const data: SeriesData = { kind: 'gauge', last: cell.last, min: cell.min, max: cell.max };
      cell.min = cell.last;
      cell.max = cell.last;
      return data;
    }
  }
}

function countError(store: Store, side: ErrorCount['side'], group: string, rawCause: string, example: string, fields?: ErrorFields): void {
  const cause = store.redactTag('cause', rawCause);
  let causes = store.errors.get(group);
  if (causes === undefined) {
    causes = new Map();
    store.errors.set(group, causes);
  }
  let key = `${side}:${cause}`;
  let recordedCause = cause;
  if (!causes.has(key) && causes.size >= store.limits.causesMax) {
    recordedCause = overflowCause(store.selectors, side, group, cause);
    if (recordedCause !== cause) store.errorsOverflowed += 1;
    key = `${side}:${recordedCause}`;
  }
  let tally = causes.get(key);
  if (tally === undefined) {
    tally = { error: { side, group, cause: recordedCause, count: 0, ...sampleOf(store, example, fields) }, byRequest: new Map() };
    causes.set(key, tally);
  }
  const { error, byRequest } = tally;
  error.count += 1;
  // Only a sampled trace can be found in the user's tracing system.
  if (hasSampledTrace(fields) && !hasSampledTrace(error.fields)) Object.assign(error, sampleOf(store, example, fields));
  if (side === 'target' && fields?.request) countRequestError(store, byRequest, fields.request);
}

function countRequestError(store: Store, byRequest: Map<string, number>, request: string): void {
  const count = byRequest.get(request) ?? 0;
  if (count === 0 && store.requestErrorRows >= REQUEST_ERRORS_MAX) return;
  if (count === 0) store.requestErrorRows += 1;
  byRequest.set(request, count + 1);
}

const requestErrorRows = ({ redactTag }: Store, { error: { group, cause }, byRequest }: ErrorTally): Series[] =>
  Array.from(byRequest, ([request, sum]) => ({
    metric: SESSION_ROW.requestErrors,
    tags: { group, cause, request: redactTag('name', request) },
    data: { kind: 'counter', sum },
  }));

/** Redacts before it truncates, so that no part of a secret remains. */
function sampleOf({ redactor, redactTag, limits }: Store, reported: string, fields?: ErrorFields): Pick<ErrorCount, 'example' | 'fields'> {
  const text = exampleText(reported, fields);
  const { request } = fields ?? {};
  // The request keeps the name that it has in the metrics, which may be numbered.
  const name = request && [' ', ':'].some((next) => text.startsWith(request + next)) ? request : '';
  const rest = redactor.text(text.slice(name.length, name.length + EXAMPLE_SOURCE_LENGTH_MAX));
  const example = ((name && redactTag('name', name)) + rest).slice(0, limits.exampleLengthMax);
  if (fields === undefined) return { example };
  const redacted = Object.entries(fields).map(([name, value]) => [name, value && name !== 'stage' ? redactTag(name, value) : value]);
  return { example, fields: boundedFields(Object.fromEntries(redacted)) };
}

function drainAll(store: Store): { series: Series[]; errors: ErrorCount[] } {
  const series: Series[] = [];
  let outOfRange = 0;
  for (const cells of [store.cells, store.overflowCells, ...store.stageCells.values()]) {
    for (const cell of cells.values()) {
      if (cell.kind === 'trend') {
        outOfRange += cell.outOfRange;
        cell.outOfRange = 0;
      }
      const data = drainCell(cell);
      if (data !== null) series.push({ metric: cell.metric, tags: cell.tags, data });
    }
  }
  store.stageCells.clear();
  store.stageCellCount = 0;
  for (const finder of store.stageFinders.values()) finder.beginWindow();
  // The recorder's overflow counters bypass the limits, because they report that a limit was reached.
  const overflowCounters: [string, number][] = [
    [METRIC.outOfRange, outOfRange],
    [METRIC.seriesOverflow, store.overflowed],
    [METRIC.errorOverflow, store.errorsOverflowed],
  ];
  for (const [metric, sum] of overflowCounters) if (sum > 0) series.push({ metric, tags: {}, data: { kind: 'counter', sum } });
  store.overflowed = 0;
  store.errorsOverflowed = 0;
  const tallies = [...store.errors.values()].flatMap((causes) => [...causes.values()]);
  store.errors.clear();
  store.requestErrorRows = 0;
  series.push(...tallies.flatMap((tally) => requestErrorRows(store, tally)));
  return { series, errors: tallies.map(({ error }) => error) };
}

function recorderOf(store: Store, base: Tags): Recorder {
  return {
    trend: (metric, tags) => trendOf(store, metric, { ...base, ...tags }),
    counter: (metric, tags) => counterOf(store, metric, { ...base, ...tags }),
    rate: (metric, tags) => rateOf(store, metric, { ...base, ...tags }),
    gauge: (metric, tags) => gaugeOf(store, metric, { ...base, ...tags }),
  };
}

/** Creates a worker's recorder. Series handles remain valid across snapshots. */
export function createStatistics(limits: Partial<StatisticsLimits> = {}) {
  const store = createStore({ ...STATISTICS_LIMITS, ...limits });
  return {
    ...recorderOf(store, {}),
    /** Declares the metrics' units, before anything is recorded. An undeclared trend is assumed to hold durations. */
    declare(metrics: readonly MetricDeclaration[]): void {
      for (const { name, kind, unit } of metrics) if (kind === 'trend' && unit !== 'ms') store.nonDurationTrends.add(name);
      for (const { name, requests } of metrics) if (requests !== undefined) store.requestLatencies.add(name);
    },
    /** Makes the requests of a group count in the stage in which they were due. */
    followStages: (group: string, plan: StagePlan): void => stageFinderOf(store, group).follow(plan),
    /** Names what thresholds select, before any series is resolved. */
    protect(selectors: readonly MetricSelector[]): void {
      store.selectors = selectors;
    },
    /** Sets how tags, causes and examples are redacted, before any series is resolved. */
    redactWith: (redactor: Redactor, redactTag: TagRedactor): void => void Object.assign(store, { redactor, redactTag }),
    /** Redacts a series that was not recorded here. */
    redacted: (series: Series): Series => ({ ...series, tags: redactTags(series.tags, store.redactTag) }),
    /** Returns a recorder that adds these tags to every series, e.g. { group: 'viewers' }. Tags given later take precedence. */
    tagged: (tags: Tags): Recorder => recorderOf(store, tags),
    /** Counts an error under its group, side and short stable cause. */
    error: (side: ErrorCount['side'], group: string, cause: string, example: string, fields?: ErrorFields): void =>
      countError(store, side, group, cause, example, fields),
    /** Returns everything since the last snapshot. Trends, counters, rates and errors are reset, and gauges keep their value. */
    snapshot: () => drainAll(store),
    seriesCount: (): number => store.cells.size + store.overflowCells.size,
  };
}
