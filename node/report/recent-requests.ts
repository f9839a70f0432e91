// The last seconds by request, for live boards. The timeline knows metrics and groups, not requests: a run that keeps
// each of them for all its seconds would pay for what is looked at once. So a few seconds are kept here, and only from
// when a board first asks. Bounded: ROWS_MAX requests, whatever the targets and programs invent, and SLOTS seconds each;
// further ones are counted together.

import { mergeEncoded, reset, valueAtPercentile } from './histogram.ts';
import { addSums, createTally, mergeTally, type RequestRules, type RequestTally, requestCount, requestName } from './request-tally.ts';
import type { Series } from './stats-types.ts';
import type { BoardView } from './summary-types.ts';

/** A request takes up to 10 kB a second that is kept. */
const ROWS_MAX = 100;
/** More than a board looks back, and a power of two. */
const SLOTS = 16;
const SHOWN = 20;

export type BoardRequest = NonNullable<BoardView['requests']>[number];

interface Slot {
  second: number;
  readonly tally: RequestTally;
}

interface RecentRow {
  readonly type: string;
  readonly name: string;
  readonly slots: (Slot | undefined)[];
  /** Since the board asked: an order that does not change with every second. */
  seen: number;
}

export interface RecentRequests {
  readonly rules: RequestRules;
  readonly rows: Map<string, RecentRow>;
  /** First second of which all is here. */
  readonly fromSecond: number;
}

/** `newestStartMs`: of the newest window that is there already. */
export const followRequests = (rules: RequestRules, newestStartMs: number): RecentRequests => ({
  rules,
  rows: new Map(),
  fromSecond: Math.floor(newestStartMs / 1000) + 1,
});

function rowOf(recent: RecentRequests, type: string, name: string): RecentRow {
  const { rows } = recent;
  const key = `${type}\u001f${name}`;
  const found = rows.get(key);
  if (found !== undefined) return found;
  if (rows.size >= ROWS_MAX && type !== '') return rowOf(recent, '', 'others');
  const made: RecentRow = { type, name, slots: new Array<Slot | undefined>(SLOTS).fill(undefined), seen: 0 };
  rows.set(key, made);
  return made;
}

/** The second's tally; null when the second is too long ago. */
function tallyAt(row: RecentRow, second: number): RequestTally | null {
  const found = row.slots[second % SLOTS];
  if (found === undefined) {
    const made: Slot = { second, tally: createTally() };
    row.slots[second % SLOTS] = made;
    return made.tally;
  }
  if (found.second > second) return null;
  if (found.second < second) {
    found.second = second;
    reset(found.tally.latency);
    Object.assign(found.tally, { counted: 0, judged: 0, failed: 0 });
  }
  return found.tally;
}

/** Adds a series of a window, when it is of requests. */
export function addRecent(recent: RecentRequests, startMs: number, { metric, tags, data }: Series): void {
  for (const rule of recent.rules.get(metric) ?? []) {
    const name = requestName(rule, tags);
    if (name === null || data.kind === 'gauge') continue;
    const row = rowOf(recent, rule.type, name);
    const tally = tallyAt(row, Math.floor(startMs / 1000));
    if (tally === null) continue;
    if (data.kind !== 'trend') addSums(tally, rule.part, data);
    else if (rule.part === 'latency') mergeEncoded(tally.latency, data.histogram, data);
    row.seen += data.kind === 'trend' ? data.count : data.kind === 'counter' ? data.sum : data.total;
  }
}

export interface RecentStretch {
  readonly lastSecond: number;
  readonly spanS: number;
  /** When the load began, mostly within a second; null = not known. */
  readonly beganS: number | null;
}

export type BoardTotal = Omit<BoardRequest, 'name' | 'type'>;

const ratesOf = (tally: RequestTally, count: number, seconds: number): BoardTotal => ({
  ratePerS: count / seconds,
  failedPerS: tally.failed / seconds,
  p95Ms: tally.latency.count === 0 ? null : valueAtPercentile(tally.latency, 95),
});

/**
 * The requests of the `spanS` seconds up to `lastSecond`: the failing and the most frequent ones by name, and the total
 * of all. Null if there were none, or if the load has lasted less than a second, which is too short for a rate.
 */
export function recentRequests(
  { rows, fromSecond }: RecentRequests,
  { lastSecond, spanS, beganS }: RecentStretch,
): { readonly requests: readonly BoardRequest[]; readonly total: BoardTotal } | null {
  const firstSecond = Math.max(lastSecond - spanS + 1, fromSecond);
  const seconds = lastSecond + 1 - Math.max(firstSecond, beganS ?? firstSecond);
  if (seconds < 1) return null;
  const requests: BoardRequest[] = [];
  const all = createTally();
  let allCount = 0;
  const sorted = [...rows].sort(([leftKey, left], [rightKey, right]) => right.seen - left.seen || (leftKey < rightKey ? -1 : 1));
  for (const [, { type, name, slots }] of sorted) {
    const sum = createTally();
    for (const slot of slots)
      if (slot !== undefined && slot.second >= firstSecond && slot.second <= lastSecond) mergeTally(sum, slot.tally);
    const count = requestCount(sum.latency.count, sum);
    if (count === 0) continue;
    mergeTally(all, sum);
    allCount += count;
    requests.push({ name, type, ...ratesOf(sum, count, seconds) });
  }
  const shown = new Set(requests.toSorted((left, right) => Number(right.failedPerS > 0) - Number(left.failedPerS > 0)).slice(0, SHOWN));
  return allCount === 0 ? null : { requests: requests.filter((request) => shown.has(request)), total: ratesOf(all, allCount, seconds) };
}
