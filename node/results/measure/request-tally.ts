// Maps a series to its row in the per-request table and computes what it adds to that row. Endpoint types define the
// mapping with their metrics (`requests` in a MetricDeclaration). The summary and the live dashboard share this code.

import { createHistogram, type Histogram, mergeHistograms } from '../../stats/histogram.ts';
import type { RequestRows, Tags, TypeMetrics } from '../../stats/stats-types.ts';

/** The role of one metric in one kind of row. */
export interface RequestRule {
  readonly type: string;
  /** The metric that declares the rows. */
  readonly latency: string;
  readonly rows: RequestRows;
  readonly part: 'latency' | 'count' | 'failed' | 'passed';
  /** Failures are a counter, so every counted request that did not fail succeeded. */
  readonly isEachJudged: boolean;
}

/** Rules by metric name. One metric may contribute to several kinds of rows. */
export type RequestRules = ReadonlyMap<string, readonly RequestRule[]>;

/** Stands in place of the endpoint type in the rows of named blocks. */
const BLOCK_TYPE = 'block';

export function requestRules(types: readonly TypeMetrics[], kind: 'requests' | 'blocks' = 'requests'): RequestRules {
  const rules = new Map<string, RequestRule[]>();
  const add = (metric: string | undefined, rule: RequestRule): void => {
    if (metric !== undefined) rules.set(metric, [...(rules.get(metric) ?? []), rule]);
  };
  // Scripts record the metrics of several protocols, whose own types describe a shared row better.
  for (const { type, metrics } of types.toSorted((a, b) => Number(a.type === 'script') - Number(b.type === 'script'))) {
    const latencies = new Map(metrics.flatMap(({ name, [kind]: rows }) => (rows === undefined ? [] : [[name, rows] as const])));
    for (const [metric, rows] of latencies) {
      // Groups and types may share a metric (`viewer` has the metrics of `hls`). Its requests are counted once, for the
      // first type.
      if (rules.get(metric)?.some(({ part }) => part === 'latency')) continue;
      const hasAllOutcomes = metrics.some(({ name, kind }) => name === rows.failed && kind === 'counter');
      const base = { type: kind === 'blocks' ? BLOCK_TYPE : type, latency: metric, rows, isEachJudged: hasAllOutcomes };
      add(metric, { ...base, part: 'latency' });
      add(rows.count, { ...base, part: 'count' });
      add(rows.failed, { ...base, part: 'failed' });
      add(rows.passed, { ...base, part: 'passed' });
    }
  }
  return rules;
}

/** Returns the rules of one metric for requests and for blocks. */
export const rulesWithBlocks = (types: readonly TypeMetrics[], metric: string): RequestRule[] =>
  [requestRules(types), requestRules(types, 'blocks')].flatMap((rules) => rules.get(metric) ?? []);

export const rowsWithBlocks = <Row>(
  requests: { readonly rows: readonly Row[]; readonly blocks?: readonly Row[] | undefined } | undefined,
): Row[] => [...(requests?.rows ?? []), ...(requests?.blocks ?? [])];

const rulesByTypes = new WeakMap<readonly TypeMetrics[], RequestRules>();

/** Like `requestRules`, for callers that ask for each window or series. */
export function cachedRequestRules(types: readonly TypeMetrics[]): RequestRules {
  if (!rulesByTypes.has(types)) rulesByTypes.set(types, requestRules(types));
  return rulesByTypes.get(types)!;
}

/** Returns the name of the row for a series with these tags, or null if the series belongs to no row. */
export function requestName({ rows, part }: RequestRule, tags: Tags): string | null {
  const { by, name = 'other', where = {}, except, only, split } = rows;
  if (only !== undefined && tags[only] === undefined) return null;
  if (except !== undefined && tags[except] !== undefined) return null;
  if (part !== 'latency' && Object.keys(where).some((tag) => tags[tag] !== where[tag])) return null;
  const rowName = (by === undefined ? undefined : tags[by]) ?? name;
  return split === undefined || tags[split] === undefined ? rowName : `${rowName} (${tags[split]})`;
}

export interface RequestSums {
  counted: number;
  /** Number of requests whose outcome is known. */
  judged: number;
  failed: number;
}

export interface RequestTally extends RequestSums {
  readonly latency: Histogram;
}

export const createRequestTally = (): RequestTally => ({ latency: createHistogram(), counted: 0, judged: 0, failed: 0 });

/** A series that is not a latency. */
export type SumSeries =
  { readonly kind: 'counter'; readonly sum: number } | { readonly kind: 'rate'; readonly pass: number; readonly total: number };

export function addSums(sums: RequestSums, part: RequestRule['part'], series: SumSeries): void {
  if (series.kind === 'counter') {
    if (part === 'count') sums.counted += series.sum;
    else if (part === 'failed') sums.failed += series.sum;
    return;
  }
  sums.judged += series.total;
  sums.failed += part === 'passed' ? series.total - series.pass : series.pass;
}

export function mergeRequestTally(into: RequestTally, from: RequestTally): void {
  mergeHistograms(into.latency, from.latency);
  into.counted += from.counted;
  into.judged += from.judged;
  into.failed += from.failed;
}

export const requestCount = (latencies: number, { counted, judged, failed }: RequestSums): number =>
  Math.max(latencies, counted, judged, failed);

/** A total, and its two parts if it includes received messages. */
export interface SplitTotal<Total> {
  readonly total?: Total | undefined;
  readonly sent?: Total | undefined;
  readonly received?: Total | undefined;
}

export function splitTotal<Row extends Pick<RequestRows, 'isReceived'>, Total>(
  rows: readonly Row[],
  totalOf: (rows: readonly Row[]) => Total,
): SplitTotal<Total> {
  const { sent, received } = Object.groupBy(rows, ({ isReceived }) => (isReceived ? 'received' : 'sent'));
  const total = totalOf(rows);
  return received === undefined ? { total } : { total, received: totalOf(received), ...(sent && { sent: totalOf(sent) }) };
}

/** Returns the total of the requests alone, or undefined if there were none. */
export const sentPartOf = <Total>({ total, sent, received }: SplitTotal<Total>): Total | undefined =>
  received === undefined ? total : sent;
