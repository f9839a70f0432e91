// Builds the per-request table: count, failures and latency by request name. The endpoint types define which metrics
// make up the rows (results/measure/request-tally.ts). The number of rows is limited because names may come from the target. The
// remaining requests are combined into one row, whose percentiles also come from merged histograms.

import { createHistogram, type Histogram, mergeHistograms, percentileOrNull, UNITS_PER_VALUE } from '../../../stats/histogram.ts';
import type { TypeMetrics } from '../../../stats/stats-types.ts';
import { plural } from '../../../stats/units.ts';
import type { RequestSummary, RequestsSummary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { mergeSeriesTotals } from '../aggregate-query.ts';
import {
  addSums,
  type RequestRule,
  type RequestRules,
  type RequestSums,
  requestCount,
  requestName,
  requestRules,
  splitTotal,
} from '../request-tally.ts';
import type { GroupFacts } from '../summary-facts.ts';

/** Maximum number of rows in each part of the table, excluding the combined row. */
export const REQUESTS_MAX = 50;

/** One request of one group, or a combination of several in which `count` and `failed` are summed. */
interface RequestTotals {
  readonly name: string;
  readonly type: string;
  readonly group: string | null;
  readonly count: number;
  readonly judged: number;
  readonly failed: number;
  readonly redirects: number;
  readonly isReceived?: boolean;
  readonly latencies: readonly Histogram[];
}

interface RowAccumulator extends RequestSums {
  readonly rule: RequestRule;
  readonly name: string;
  readonly group: string;
  readonly latencies: Histogram[];
  /** It holds samples that lost their name to a cardinality limit. */
  hasOverflow?: true;
}

const latencyCount = ({ latencies }: RowAccumulator): number => latencies.reduce((sum, { count }) => sum + count, 0);

/**
 * Returns the number of requests of each row. Beyond a cardinality limit, one request can have its outcome in its own
 * row and its latency in the row without a name, which therefore gives up what is counted twice.
 */
function countsOf(rows: readonly RowAccumulator[]): Map<RowAccumulator, number> {
  const counts = new Map(rows.map((row) => [row, requestCount(latencyCount(row), row)]));
  for (const kind of Map.groupBy(rows, ({ rule }) => rule.rows).values()) {
    const sum = (read: (row: RowAccumulator) => number): number => kind.reduce((total, row) => total + read(row), 0);
    const sums = { counted: sum((row) => row.counted), judged: sum((row) => row.judged), failed: sum((row) => row.failed) };
    let excess = sum((row) => counts.get(row)!) - requestCount(sum(latencyCount), sums);
    for (const row of kind.filter(({ hasOverflow }) => hasOverflow)) {
      const removed = Math.min(excess, counts.get(row)! - Math.max(1, row.judged, row.failed));
      counts.set(row, counts.get(row)! - Math.max(0, removed));
      excess -= Math.max(0, removed);
    }
  }
  return counts;
}

function collectRows(aggregate: Aggregate, rules: RequestRules): RequestTotals[] {
  const found = new Map<string, RowAccumulator>();
  for (const series of aggregate.series.values()) {
    for (const rule of rules.get(series.metric) ?? []) {
      const name = requestName(rule, series.tags);
      if (name === null || series.kind === 'gauge') continue;
      const group = series.tags.group ?? '';
      const key = `${rule.type}\u001f${name}\u001f${group}`;
      const row = found.getOrInsertComputed(key, () => ({ rule, name, group, latencies: [], counted: 0, judged: 0, failed: 0 }));
      if (series.tags.overflow !== undefined && name === requestName(rule, rule.rows.where ?? {})) row.hasOverflow = true;
      if (series.kind !== 'trend') addSums(row, rule.part, series);
      else if (rule.part === 'latency') row.latencies.push(series.histogram);
    }
  }
  const hops = [...aggregate.series.values()].filter(({ metric, tags }) => metric === 'http_reqs' && tags.redirect !== undefined);
  const hopsByRow = Map.groupBy(hops, ({ tags }) => `${tags.name}\u001f${tags.group}`);
  const counts = countsOf([...found.values()]);
  return [...found.values()].map((row) => {
    const { name, group, failed, latencies } = row;
    const { type, isEachJudged } = row.rule;
    const { isReceived } = row.rule.rows;
    const count = counts.get(row) ?? 0;
    const followed = mergeSeriesTotals(aggregate, hopsByRow.get(`${name}\u001f${group}`) ?? []);
    const redirects = followed?.kind === 'counter' ? followed.sum : 0;
    return { name, type, group, count, redirects, judged: isEachJudged ? count : row.judged, failed, latencies, isReceived };
  });
}

const combineRows = (rows: readonly RequestTotals[], identity: Pick<RequestTotals, 'name' | 'type' | 'group'>): RequestTotals => ({
  ...identity,
  count: rows.reduce((sum, { count }) => sum + count, 0),
  judged: rows.reduce((sum, { judged }) => sum + judged, 0),
  failed: rows.reduce((sum, { failed }) => sum + failed, 0),
  redirects: rows.reduce((sum, { redirects }) => sum + redirects, 0),
  latencies: rows.flatMap(({ latencies }) => latencies),
});

const keyOf = ({ type, name, group }: RequestTotals): string => `${type}\u001f${name}\u001f${group}`;
const compareRows = (left: RequestTotals, right: RequestTotals): number =>
  right.failed - left.failed || right.count - left.count || (keyOf(left) < keyOf(right) ? -1 : 1);

/** Keeps the first rows and combines all others into one. */
function limitRows(rows: readonly RequestTotals[], group: string | null): RequestTotals[] {
  const sorted = [...rows].sort(compareRows);
  const others = sorted.slice(REQUESTS_MAX);
  if (others.length === 0) return sorted;
  return [...sorted.slice(0, REQUESTS_MAX), combineRows(others, { name: plural(others.length, 'other'), type: '', group })];
}

function summaryOf({ name, type, group, count, judged, failed, redirects, latencies }: RequestTotals, durationMs: number): RequestSummary {
  const histogram = createHistogram();
  for (const latency of latencies) mergeHistograms(histogram, latency);
  return {
    name,
    type,
    group,
    count,
    ratePerS: count / Math.max(durationMs / 1000, 0.001),
    failed,
    ...(judged === count ? {} : { judged }),
    ...(redirects === 0 ? {} : { redirects }),
    p50: percentileOrNull(histogram, 50),
    p95: percentileOrNull(histogram, 95),
    p99: percentileOrNull(histogram, 99),
    max: histogram.count === 0 ? null : histogram.maxUnits / UNITS_PER_VALUE,
  };
}

/** Returns an empty row for each request of the scenario that was never reached. */
function unreachedRows(
  aggregate: Aggregate,
  reached: readonly RequestTotals[],
  groups: readonly GroupFacts[],
  type: string,
): RequestTotals[] {
  // Beyond a cardinality limit, a request that was made may have lost its name.
  const overflowed = new Set([...aggregate.series.values()].flatMap(({ tags }) => (tags.overflow === undefined ? [] : tags.group)));
  return groups.flatMap(({ group, requestNames = [] }) => {
    if (overflowed.has(group)) return [];
    const reachedNames = new Set(reached.flatMap((row) => (row.group === group ? row.name : [])));
    const unreached = requestNames.filter((name) => !reachedNames.has(name));
    return unreached.map((name) => ({ name, type, group, count: 0, judged: 0, failed: 0, redirects: 0, latencies: [] }));
  });
}

const byRequest = (rows: readonly RequestTotals[]): RequestTotals[][] => [
  ...Map.groupBy(rows, ({ type, name }) => `${type}\u001f${name}`).values(),
];

/** `rows` are those of one request. */
const overAllGroups = (rows: readonly RequestTotals[]): RequestTotals =>
  combineRows(rows, { name: rows[0]!.name, type: rows[0]!.type, group: null });

/** Returns null if there were no requests. */
export function summarizeRequests(
  aggregate: Aggregate,
  types: readonly TypeMetrics[],
  durationMs: number,
  groups: readonly GroupFacts[] = [],
): RequestsSummary | null {
  const reached = collectRows(aggregate, requestRules(types)).filter(({ count }) => count > 0);
  if (reached.length === 0) return null;
  const httpType = requestRules(types).get('http_req_duration')?.[0]?.type ?? 'http';
  const requests = byRequest([...reached, ...unreachedRows(aggregate, reached, groups, httpType)]);
  const overall = requests.map(overAllGroups);
  const byGroup = requests.flatMap((rows) => (rows.length > 1 ? rows : []));
  const blockRows = byRequest(collectRows(aggregate, requestRules(types, 'blocks'))).map(overAllGroups);
  const blocks = limitRows(blockRows, null).map((row) => summaryOf(row, durationMs));
  return {
    ...(blocks.length > 0 && { blocks }),
    rows: [...limitRows(overall, null), ...limitRows(byGroup, 'others')].map((row) => summaryOf(row, durationMs)),
    leftOut: Math.max(0, overall.length - REQUESTS_MAX),
    ...splitTotal(requests.flat(), (rows) => summaryOf(combineRows(rows, { name: 'all', type: '', group: null }), durationMs)),
  };
}
