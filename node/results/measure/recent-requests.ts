// Keeps per-request statistics of the last few seconds for the live dashboard. The timeline has no per-request data,
// because storing it for a whole run would be expensive. Tracking starts when a dashboard first needs it, and is
// limited to ROWS_MAX requests of SLOTS seconds each; further requests are combined.

import { mergeEncoded, percentileOrNull, resetHistogram } from '../../stats/histogram.ts';
import type { Series } from '../../stats/stats-types.ts';
import type { DashboardView } from '../schemas/summary-types.ts';
import {
  addSums,
  createRequestTally,
  mergeRequestTally,
  type RequestRules,
  type RequestTally,
  requestCount,
  requestName,
  type SplitTotal,
  splitTotal,
} from './request-tally.ts';

/** Each request takes up to 10 kB per stored second. */
const ROWS_MAX = 100;
/** A power of two that exceeds the number of seconds that the dashboard covers. */
const SLOTS = 16;
const SHOWN_MAX = 20;

export type DashboardRequest = NonNullable<DashboardView['requests']>[number];

interface Slot {
  second: number;
  readonly tally: RequestTally;
}

interface RecentRow {
  readonly type: string;
  readonly name: string;
  readonly isReceived: boolean;
  readonly slots: (Slot | undefined)[];
  /** Samples since tracking began. Sorting by this count keeps the row order stable. */
  seen: number;
}

export interface RecentRequests {
  readonly rules: RequestRules;
  readonly rows: Map<string, RecentRow>;
  /** The first second with complete data. */
  readonly fromSecond: number;
}

/** Starts tracking after the newest window received so far, which began at `newestStartMs`. */
export const trackRecentRequests = (rules: RequestRules, newestStartMs: number): RecentRequests => ({
  rules,
  rows: new Map(),
  fromSecond: Math.floor(newestStartMs / 1000) + 1,
});

function rowOf(recent: RecentRequests, type: string, name: string, isReceived = false): RecentRow {
  const { rows } = recent;
  const key = `${type}\u001f${name}`;
  const found = rows.get(key);
  if (found !== undefined) return found;
  if (rows.size >= ROWS_MAX && type !== '') return rowOf(recent, '', isReceived ? 'other deliveries' : 'others', isReceived);
  const created: RecentRow = { type, name, isReceived, slots: new Array<Slot | undefined>(SLOTS).fill(undefined), seen: 0 };
  rows.set(key, created);
  return created;
}

/** Returns the tally of a second, or null if its slot already holds a later second. */
function tallyAt(row: RecentRow, second: number): RequestTally | null {
  const found = row.slots[second % SLOTS];
  if (found === undefined) {
    const created: Slot = { second, tally: createRequestTally() };
    row.slots[second % SLOTS] = created;
    return created.tally;
  }
  if (found.second > second) return null;
  if (found.second < second) {
    found.second = second;
    resetHistogram(found.tally.latency);
    Object.assign(found.tally, { counted: 0, judged: 0, failed: 0 });
  }
  return found.tally;
}

/** Adds a series of a window if it belongs to a request metric. */
export function addRecent(recent: RecentRequests, startMs: number, { metric, tags, data }: Series): void {
  for (const rule of recent.rules.get(metric) ?? []) {
    const name = requestName(rule, tags);
    if (name === null || data.kind === 'gauge') continue;
    const row = rowOf(recent, rule.type, name, rule.rows.isReceived);
    const tally = tallyAt(row, Math.floor(startMs / 1000));
    if (tally === null) continue;
    if (data.kind !== 'trend') addSums(tally, rule.part, data);
    else if (rule.part === 'latency') mergeEncoded(tally.latency, data.histogram, data);
    row.seen += data.kind === 'trend' ? data.count : data.kind === 'counter' ? data.sum : data.total;
  }
}

export interface RecentInterval {
  readonly lastSecond: number;
  readonly spanS: number;
  /** Start of the load, usually within a second. Null if unknown. */
  readonly loadStartS: number | null;
}

export type DashboardTotal = Omit<DashboardRequest, 'name' | 'type'>;

const ratesOf = (tally: RequestTally, count: number, seconds: number): DashboardTotal => ({
  ratePerS: count / seconds,
  failedPerS: tally.failed / seconds,
  p95Ms: percentileOrNull(tally.latency, 95),
});

interface RowSum {
  readonly sum: RequestTally;
  readonly count: number;
  readonly isReceived: boolean;
}

function totalOf(rows: readonly RowSum[], seconds: number): DashboardTotal {
  const tally = createRequestTally();
  for (const { sum } of rows) mergeRequestTally(tally, sum);
  const totalCount = rows.reduce((total, { count }) => total + count, 0);
  return ratesOf(tally, totalCount, seconds);
}

/**
 * The requests of the `spanS` seconds up to `lastSecond`: the failing and the most frequent ones by name, and the total
 * of all. Null if there were none, or if the load has lasted less than a second, which is too short for a rate.
 */
export function recentRequests(
  { rows, fromSecond }: RecentRequests,
  { lastSecond, spanS, loadStartS }: RecentInterval,
): ({ readonly requests: readonly DashboardRequest[] } & SplitTotal<DashboardTotal>) | null {
  const firstSecond = Math.max(lastSecond - spanS + 1, fromSecond);
  const seconds = lastSecond + 1 - Math.max(firstSecond, loadStartS ?? firstSecond);
  if (seconds < 1) return null;
  const requests: DashboardRequest[] = [];
  const sums: RowSum[] = [];
  const sorted = [...rows].sort(([leftKey, left], [rightKey, right]) => right.seen - left.seen || (leftKey < rightKey ? -1 : 1));
  for (const [, { type, name, isReceived, slots }] of sorted) {
    const sum = createRequestTally();
    for (const slot of slots)
      if (slot !== undefined && slot.second >= firstSecond && slot.second <= lastSecond) mergeRequestTally(sum, slot.tally);
    const count = requestCount(sum.latency.count, sum);
    if (count === 0) continue;
    sums.push({ sum, count, isReceived });
    requests.push({ name, type, ...ratesOf(sum, count, seconds) });
  }
  const shown = new Set(requests.toSorted((left, right) => Number(right.failedPerS > 0) - Number(left.failedPerS > 0)).slice(0, SHOWN_MAX));
  return sums.length === 0
    ? null
    : { requests: requests.filter((request) => shown.has(request)), ...splitTotal(sums, (part) => totalOf(part, seconds)) };
}
