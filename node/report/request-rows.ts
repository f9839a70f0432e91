// Builds the per-request table: count, failures and latency by request name. The endpoint types define which metrics
// make up the rows (request-tally.ts). The number of rows is limited because names may come from the target. The
// remaining requests are combined into one row, whose percentiles also come from merged histograms.

import type { Aggregate } from './aggregate.ts';
import { createHistogram, type Histogram, merge, UNITS_PER_VALUE, valueAtPercentile } from './histogram.ts';
import { addSums, type RequestRule, type RequestSums, requestCount, requestName, requestRules } from './request-tally.ts';
import type { TypeMetrics } from './stats-types.ts';
import type { RequestSummary, RequestsSummary } from './summary-types.ts';
import { plural } from './units.ts';

/** Maximum number of rows in each part of the table, excluding the combined row. */
export const REQUESTS_MAX = 50;

/** One request of one group, or a combination of several in which `count` and `failed` are summed. */
interface Found {
  readonly name: string;
  readonly type: string;
  readonly group: string | null;
  readonly count: number;
  readonly judged: number;
  readonly failed: number;
  readonly latencies: readonly Histogram[];
}

interface Gathering extends RequestSums {
  readonly rule: RequestRule;
  readonly name: string;
  readonly group: string;
  readonly latencies: Histogram[];
}

function gather(aggregate: Aggregate, types: readonly TypeMetrics[]): Found[] {
  const rules = requestRules(types);
  const found = new Map<string, Gathering>();
  for (const fold of aggregate.series.values()) {
    for (const rule of rules.get(fold.metric) ?? []) {
      const name = requestName(rule, fold.tags);
      if (name === null || fold.kind === 'gauge') continue;
      const group = fold.tags.group ?? '';
      const key = `${rule.type}\u001f${name}\u001f${group}`;
      const row = found.get(key) ?? { rule, name, group, latencies: [], counted: 0, judged: 0, failed: 0 };
      found.set(key, row);
      if (fold.kind !== 'trend') addSums(row, rule.part, fold);
      else if (rule.part === 'latency') row.latencies.push(fold.histogram);
    }
  }
  return [...found.values()].map((row) => {
    const answered = row.latencies.reduce((sum, { count }) => sum + count, 0);
    const { name, group, failed, latencies } = row;
    const { type, isEachJudged } = row.rule;
    const count = requestCount(answered, row);
    return { name, type, group, count, judged: isEachJudged ? count : row.judged, failed, latencies };
  });
}

const together = (rows: readonly Found[], as: Pick<Found, 'name' | 'type' | 'group'>): Found => ({
  ...as,
  count: rows.reduce((sum, { count }) => sum + count, 0),
  judged: rows.reduce((sum, { judged }) => sum + judged, 0),
  failed: rows.reduce((sum, { failed }) => sum + failed, 0),
  latencies: rows.flatMap(({ latencies }) => latencies),
});

const keyOf = ({ type, name, group }: Found): string => `${type}\u001f${name}\u001f${group}`;
const inOrder = (left: Found, right: Found): number =>
  right.failed - left.failed || right.count - left.count || (keyOf(left) < keyOf(right) ? -1 : 1);

/** Keeps the first rows and combines all others into one. */
function bounded(rows: readonly Found[], group: string | null): Found[] {
  const sorted = [...rows].sort(inOrder);
  const others = sorted.slice(REQUESTS_MAX);
  if (others.length === 0) return sorted;
  return [...sorted.slice(0, REQUESTS_MAX), together(others, { name: plural(others.length, 'other'), type: '', group })];
}

function summaryOf({ name, type, group, count, judged, failed, latencies }: Found, durationMs: number): RequestSummary {
  const histogram = createHistogram();
  for (const latency of latencies) merge(histogram, latency);
  const at = (percentile: number): number | null => (histogram.count === 0 ? null : valueAtPercentile(histogram, percentile));
  return {
    name,
    type,
    group,
    count,
    ratePerS: count / Math.max(durationMs / 1000, 0.001),
    failed,
    ...(judged === count ? {} : { judged }),
    p50: at(50),
    p95: at(95),
    p99: at(99),
    max: histogram.count === 0 ? null : histogram.maxUnits / UNITS_PER_VALUE,
  };
}

/** Returns null if there were no requests. */
export function requestsOf(aggregate: Aggregate, types: readonly TypeMetrics[], durationMs: number): RequestsSummary | null {
  const requests = new Map<string, Found[]>();
  for (const row of gather(aggregate, types)) {
    if (row.count === 0) continue;
    const key = `${row.type}\u001f${row.name}`;
    const known = requests.get(key);
    if (known === undefined) requests.set(key, [row]);
    else known.push(row);
  }
  if (requests.size === 0) return null;
  const whole = [...requests.values()].map((rows) => together(rows, { name: rows[0]!.name, type: rows[0]!.type, group: null }));
  const byGroup = [...requests.values()].flatMap((rows) => (rows.length > 1 ? rows : []));
  return {
    rows: [...bounded(whole, null), ...bounded(byGroup, 'others')].map((row) => summaryOf(row, durationMs)),
    leftOut: Math.max(0, whole.length - REQUESTS_MAX),
    total: summaryOf(together(whole, { name: 'all', type: '', group: null }), durationMs),
  };
}
