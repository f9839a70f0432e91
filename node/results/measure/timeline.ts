// The run's time series: each group's load, and a histogram, sum or ratio per metric and group. Beyond `pointsMax`
// points, neighbors are merged and the step doubles (1 s, 2 s, 4 s and so on), so a long run has no more points than a
// one-hour run. Merging loses only time resolution, so a longer point has fuller histograms, and the result does not
// depend on the order in which windows arrive. Older points are kept encoded, and a late window decodes its point again.

import {
  createHistogram,
  encodeHistogram,
  exactStatsOf,
  type Histogram,
  mergeEncoded,
  mergeHistograms,
  releaseHistogram,
} from '../../stats/histogram.ts';
import { memoizeKeys } from '../../stats/series.ts';
import { type MeetingBits, mergeMeetingBits } from '../../stats/session-rows.ts';
import type { ErrorCount, GroupLoad, SeriesData } from '../../stats/stats-types.ts';
import { mergeRequestCells, type TracedCause, type TracedRequest } from './request-cell.ts';
import { decodeCell, encodeCells, type PointCell, type StoredCell } from './timeline-cells.ts';

export const TIMELINE_LIMITS = {
  /** One hour at 1 s. Each metric and group costs about 0.1 kB per point, so 20 of them take 7 MB, or more with busy histograms. */
  pointsMax: 3600,
  /** Maximum number of metric and group pairs with a time series. Others have only run totals, and are counted. */
  rollupsMax: 400,
  /** Maximum number of error causes with a time series. Further causes are recorded as "other" for their side and group. */
  causesMax: 60,
} as const;

/** Points this much older than the newest are encoded. An open point can take 1 MB, and more as the step grows. */
const OPEN_SECONDS = 32;
/**
 * When the step doubles, neighboring encoded points are only listed together, and this many points are merged with
 * each new point. Merging all at once would block a large swarm's coordinator for longer than its lease.
 */
const MERGES_PER_POINT = 4;

/** Levels are integrals (level * ms over the point's span), so that a window that straddles two seconds counts proportionally in both. */
export interface PointLoad {
  ownedMs: number;
  activeMs: number;
  started: number;
  failed: number;
}

/** Use `cellAt` to read a cell, which is either open or encoded. */
export interface TimelinePoint {
  /** Shared by all points of a timeline. */
  readonly columns: Map<string, number>;
  /** Null while the point is encoded. */
  open: Map<string, StoredCell> | null;
  /** Empty while the point is open. It has several parts from a doubling of the step until they are merged. */
  encoded: readonly Uint8Array[];
  readonly load: Map<string, PointLoad>;
  meetings?: MeetingBits;
}

export interface Timeline {
  readonly pointsMax: number;
  readonly rollupsMax: number;
  /** Duration of a point, in seconds. */
  stepS: number;
  /** Keyed by floor(swarm second / stepS). */
  points: Map<number, TimelinePoint>;
  newest: number;
  /** The position of each cell in an encoded point, by key. */
  readonly columns: Map<string, number>;
  /** Points that may still have several encoded parts. */
  unjoined: TimelinePoint[];
  readonly rollups: Set<string>;
  rollupsRefused: number;
  /** Keys of the cells that count errors by cause. */
  readonly causes: Set<string>;
  /** Keys of the cells that only the account and the fault impact analysis read (traces.ts). */
  readonly traces: Set<string>;
  /** The number of series whose outcomes have cells (outcome-traces.ts), by group. */
  readonly outcomeTraces: Map<string, number>;
  /** The requests, and the causes of their errors, that have cells (request-traces.ts), by the key of those cells. */
  readonly requests: Map<string, TracedRequest>;
  readonly requestCauses: Map<string, TracedCause>;
}

export const createTimeline = (limits: Partial<{ pointsMax: number; rollupsMax: number }> = {}): Timeline => ({
  pointsMax: limits.pointsMax ?? TIMELINE_LIMITS.pointsMax,
  rollupsMax: limits.rollupsMax ?? TIMELINE_LIMITS.rollupsMax,
  stepS: 1,
  points: new Map(),
  newest: Number.NEGATIVE_INFINITY,
  columns: new Map(),
  unjoined: [],
  rollups: new Set(),
  rollupsRefused: 0,
  causes: new Set(),
  traces: new Set(),
  outcomeTraces: new Map(),
  requests: new Map(),
  requestCauses: new Map(),
});

export const rollupKey = memoizeKeys((metric: string, group) => `${metric}\u001f${group}`);

function openHistogram(cell: Extract<PointCell, { kind: 'trend' }>): Histogram {
  if (cell.open === null) {
    cell.open = createHistogram();
    for (const { bytes, extremes } of cell.packed) mergeEncoded(cell.open, bytes, extremes);
    cell.packed = [];
  }
  return cell.open;
}

function mergeCells(into: StoredCell, from: StoredCell): void {
  if (from.kind === 'trend' && into.kind === 'trend') into.packed = [...into.packed, ...from.packed];
  else if (from.kind === 'request' && into.kind === 'request') mergeRequestCells(into, from);
  else if (from.kind === 'counter' && into.kind === 'counter') into.sum += from.sum;
  else if (from.kind === 'rate' && into.kind === 'rate') {
    into.pass += from.pass;
    into.total += from.total;
  }
}

export function storedCellAt(point: TimelinePoint | undefined, key: string): StoredCell | undefined {
  if (point?.open !== null) return point?.open.get(key);
  const column = point.columns.get(key);
  if (column === undefined) return undefined;
  let cell: StoredCell | undefined;
  for (const part of point.encoded) {
    const decoded = decodeCell(part, column);
    if (cell === undefined) cell = decoded;
    else if (decoded !== undefined) mergeCells(cell, decoded);
  }
  return cell;
}

export function cellAt(point: TimelinePoint | undefined, key: string): PointCell | undefined {
  const cell = storedCellAt(point, key);
  return cell?.kind === 'request' ? undefined : cell;
}

export function openCells(point: TimelinePoint): Map<string, StoredCell> {
  if (point.open !== null) return point.open;
  const cells = new Map<string, StoredCell>();
  for (const key of point.columns.keys()) {
    const cell = storedCellAt(point, key);
    if (cell !== undefined) cells.set(key, cell);
  }
  point.encoded = [];
  point.open = cells;
  return cells;
}

function encodePoint(point: TimelinePoint): void {
  if (point.encoded.length === 1) return;
  const { columns } = point;
  const cells = openCells(point);
  for (const [key, cell] of cells) {
    if (!columns.has(key)) columns.set(key, columns.size);
    if (cell.kind !== 'trend' || cell.packed.length === 1) continue;
    const histogram = openHistogram(cell);
    cell.packed = [{ bytes: encodeHistogram(histogram), extremes: exactStatsOf(histogram) }];
    cell.open = null;
    releaseHistogram(histogram);
  }
  point.encoded = [encodeCells(Array.from(columns.keys(), (key) => cells.get(key)))];
  point.open = null;
}

export function deleteCells({ points }: Timeline, keys: readonly string[]): void {
  if (keys.length === 0) return;
  for (const point of points.values()) {
    for (const key of keys) openCells(point).delete(key);
    encodePoint(point);
  }
}

/** Adds a trend cell's content to `into`. */
export function addTrendCell(into: Histogram, cell: PointCell): void {
  if (cell.kind !== 'trend') return;
  if (cell.open !== null) mergeHistograms(into, cell.open);
  else for (const { bytes, extremes } of cell.packed) mergeEncoded(into, bytes, extremes);
}

export function addCell(point: TimelinePoint, key: string, data: SeriesData): void {
  const cells = openCells(point);
  const found = cells.get(key);
  if (data.kind === 'trend') {
    const cell: StoredCell = found ?? { kind: 'trend', open: null, packed: [] };
    if (cell.kind === 'trend') mergeEncoded(openHistogram(cell), data.histogram, data);
    if (found === undefined) cells.set(key, cell);
  } else if (data.kind !== 'gauge') {
    if (found === undefined) cells.set(key, { ...data });
    else mergeCells(found, data);
  }
}

function loadCell(point: TimelinePoint, group: string): PointLoad {
  const found = point.load.get(group);
  if (found !== undefined) return found;
  const created: PointLoad = { ownedMs: 0, activeMs: 0, started: 0, failed: 0 };
  point.load.set(group, created);
  return created;
}

/** Both points must be encoded. */
function mergePoints(into: TimelinePoint, from: TimelinePoint): void {
  if (from.meetings !== undefined) into.meetings = mergeMeetingBits(into.meetings, from.meetings);
  into.encoded = [...into.encoded, ...from.encoded];
  for (const [group, load] of from.load) {
    const target = loadCell(into, group);
    target.ownedMs += load.ownedMs;
    target.activeMs += load.activeMs;
    target.started += load.started;
    target.failed += load.failed;
  }
}

/** Encodes all points, which only reduces their memory use. */
export function compactTimeline({ points }: Timeline): void {
  for (const point of points.values()) if (point.open !== null) encodePoint(point);
}

function doubleStep(timeline: Timeline): void {
  compactTimeline(timeline);
  const points = new Map<number, TimelinePoint>();
  for (const [key, point] of timeline.points) {
    const coarserKey = Math.floor(key / 2);
    const target = points.get(coarserKey);
    if (target === undefined) points.set(coarserKey, point);
    else mergePoints(target, point);
  }
  timeline.points = points;
  timeline.unjoined = [...points.values()];
  timeline.stepS *= 2;
  timeline.newest = Math.floor(timeline.newest / 2);
}

export function pointAt(timeline: Timeline, atMs: number): TimelinePoint {
  const key = Math.floor(atMs / (1000 * timeline.stepS));
  const found = timeline.points.get(key);
  if (found !== undefined) return found;
  const created: TimelinePoint = { columns: timeline.columns, open: new Map(), encoded: [], load: new Map() };
  timeline.points.set(key, created);
  for (const point of timeline.unjoined.splice(0, MERGES_PER_POINT)) encodePoint(point);
  if (key > timeline.newest) {
    timeline.newest = key;
    const oldestOpenKey = key - Math.ceil(OPEN_SECONDS / timeline.stepS);
    for (const [otherKey, point] of timeline.points) if (point.open !== null && otherKey < oldestOpenKey) encodePoint(point);
  }
  if (timeline.points.size <= timeline.pointsMax) return created;
  while (timeline.points.size > timeline.pointsMax) doubleStep(timeline);
  return pointAt(timeline, atMs);
}

/** Returns false, and counts the refusal, if the key is new and the timeline has no room for another time series. */
export function admitRollup(timeline: Timeline, key: string): boolean {
  if (timeline.rollups.has(key)) return true;
  const hasRoom = timeline.rollups.size < timeline.rollupsMax;
  if (hasRoom) timeline.rollups.add(key);
  else timeline.rollupsRefused += 1;
  return hasRoom;
}

/** Adds one window's data for a metric and group. */
export function addToTimeline(timeline: Timeline, startMs: number, metric: string, group: string, data: SeriesData): void {
  if (data.kind === 'gauge') return;
  const key = rollupKey(metric, group);
  if (admitRollup(timeline, key)) addCell(pointAt(timeline, startMs), key, data);
}

/** Adds the errors of one cause, in addition to the total that `addToTimeline` counts. */
export function addCauseToTimeline(timeline: Timeline, startMs: number, { side, group, cause, count }: Omit<ErrorCount, 'example'>): void {
  const keyOf = (name: string): string => `\u001f${side}\u001f${group}\u001f${name}`;
  const isFull = !timeline.causes.has(keyOf(cause)) && timeline.causes.size >= TIMELINE_LIMITS.causesMax;
  const key = keyOf(isFull ? 'other' : cause);
  timeline.causes.add(key);
  addCell(pointAt(timeline, startMs), key, { kind: 'counter', sum: count });
}

/**
 * Adds a window's load. Events count at the window's start, and levels over its duration. Times are rounded to whole
 * milliseconds, so that sums are exact.
 */
export function addLoadToTimeline(timeline: Timeline, startMs: number, durationMs: number, load: GroupLoad): void {
  const from = Math.round(startMs);
  const to = from + Math.min(Math.round(durationMs), 60_000);
  const events = loadCell(pointAt(timeline, from), load.group);
  events.started += load.started;
  events.failed += load.failed;
  for (let at = from; at < to;) {
    const cell = loadCell(pointAt(timeline, at), load.group);
    const stepMs = 1000 * timeline.stepS;
    const next = Math.min(to, (Math.floor(at / stepMs) + 1) * stepMs);
    cell.ownedMs += load.owned * (next - at);
    cell.activeMs += load.active * (next - at);
    at = next;
  }
}
