// Which row of the table by request a series belongs to, and what it adds there. Endpoint types say it beside their
// metrics (`requests` of a MetricDeclaration); here is only arithmetic, shared by the summary and the live board.

import { createHistogram, type Histogram, merge } from './histogram.ts';
import type { RequestRows, Tags, TypeMetrics } from './stats-types.ts';

/** What one metric means to one kind of rows. */
export interface RequestRule {
  readonly type: string;
  readonly rows: RequestRows;
  readonly part: 'latency' | 'count' | 'failed' | 'passed';
  /** Failures are a counter: what was counted and did not fail went well. */
  readonly isEachJudged: boolean;
}

/** By metric. One may count for several kinds of rows. */
export type RequestRules = ReadonlyMap<string, readonly RequestRule[]>;

export function requestRules(types: readonly TypeMetrics[]): RequestRules {
  const rules = new Map<string, RequestRule[]>();
  const add = (metric: string | undefined, rule: RequestRule): void => {
    if (metric !== undefined) rules.set(metric, [...(rules.get(metric) ?? []), rule]);
  };
  for (const { type, metrics } of types) {
    const latencies = new Map(metrics.flatMap(({ name, requests }) => (requests === undefined ? [] : [[name, requests] as const])));
    for (const [metric, rows] of latencies) {
      // Groups and types may share a metric, as `viewer` has those of `hls`: its requests are counted once, as the first one's.
      if (rules.get(metric)?.some(({ part }) => part === 'latency')) continue;
      const isEachJudged = metrics.some(({ name, kind }) => name === rows.failed && kind === 'counter');
      const all = { type, rows, isEachJudged };
      add(metric, { ...all, part: 'latency' });
      add(rows.count, { ...all, part: 'count' });
      add(rows.failed, { ...all, part: 'failed' });
      add(rows.passed, { ...all, part: 'passed' });
    }
  }
  return rules;
}

/** Name of the row that a series with these tags belongs to; null = to none. */
export function requestName({ rows, part }: RequestRule, tags: Tags): string | null {
  const { by, name = 'other', where = {} } = rows;
  if (part !== 'latency' && Object.keys(where).some((tag) => tags[tag] !== where[tag])) return null;
  return (by === undefined ? undefined : tags[by]) ?? name;
}

export interface RequestSums {
  counted: number;
  /** Of how many it is known whether they failed. */
  judged: number;
  failed: number;
}

export interface RequestTally extends RequestSums {
  readonly latency: Histogram;
}

export const createTally = (): RequestTally => ({ latency: createHistogram(), counted: 0, judged: 0, failed: 0 });

/** A series that is no latency. */
export type SumSeries =
  | { readonly kind: 'counter'; readonly sum: number }
  | { readonly kind: 'rate'; readonly pass: number; readonly total: number };

export function addSums(sums: RequestSums, part: RequestRule['part'], series: SumSeries): void {
  if (series.kind === 'counter') {
    if (part === 'count') sums.counted += series.sum;
    else if (part === 'failed') sums.failed += series.sum;
    return;
  }
  sums.judged += series.total;
  sums.failed += part === 'passed' ? series.total - series.pass : series.pass;
}

export function mergeTally(into: RequestTally, from: RequestTally): void {
  merge(into.latency, from.latency);
  into.counted += from.counted;
  into.judged += from.judged;
  into.failed += from.failed;
}

export const requestCount = (latencies: number, { counted, judged, failed }: RequestSums): number =>
  Math.max(latencies, counted, judged, failed);
