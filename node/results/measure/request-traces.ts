// Keeps the count, failures, latency and error causes of each request over time, and reads them. The rollups of the timeline
// combine all requests of a group, which hides a rare one that fails or becomes slow. Within the limits, the order of the
// windows does not matter. Beyond them, the first requests and causes that appear are the ones traced.

import { UNITS_PER_VALUE } from '../../stats/histogram.ts';
import type { Series, SeriesData, TypeMetrics, Window } from '../../stats/stats-types.ts';
import { addLatencies, createRequestCell, latencyAt, mergeRequestCells, type RequestCell, type TracedRequest } from './request-cell.ts';
import { addSums, cachedRequestRules, type RequestRule, requestCount, requestName } from './request-tally.ts';
import { addCell, cellAt, openCells, pointAt, storedCellAt, type Timeline, type TimelinePoint } from './timeline.ts';

/** A request takes 0.25 to 1 MB in a run of an hour or more, and a cause up to 50 kB. Others have only run totals. */
export const REQUEST_TRACES_MAX = { requests: 200, causes: 500 } as const;

export type { TracedRequest };

type Points = readonly (TimelinePoint | undefined)[];

export interface RequestTrace {
  /** The cells to which a series adds. */
  requestParts?: readonly { readonly key: string; readonly part: RequestRule['part'] }[];
}

/** Returns the fields with which a new series is traced. */
export function beginRequestTrace(
  { requests }: Timeline,
  { metric, tags }: Pick<Series, 'metric' | 'tags'>,
  types: readonly TypeMetrics[] | undefined,
): RequestTrace {
  if (types === undefined) return {};
  const group = tags.group ?? '';
  const requestParts = (cachedRequestRules(types).get(metric) ?? []).flatMap((rule) => {
    const name = requestName(rule, tags);
    const key = `\u001d${name}\u001f${group}\u001f${rule.latency}`;
    if (name === null || (!requests.has(key) && requests.size >= REQUEST_TRACES_MAX.requests)) return [];
    requests.set(key, { key, group, name, type: rule.type, metric: rule.latency, isReceived: rule.rows.isReceived === true });
    return { key, part: rule.part };
  });
  return requestParts.length === 0 ? {} : { requestParts };
}

export function traceRequest(timeline: Timeline, { requestParts }: RequestTrace, { startMs }: Window, data: SeriesData): void {
  if (requestParts === undefined || data.kind === 'gauge') return;
  const cells = openCells(pointAt(timeline, startMs));
  for (const { key, part } of requestParts) {
    const found = cells.get(key);
    const cell = found?.kind === 'request' ? found : createRequestCell();
    if (cell !== found) cells.set(key, cell);
    if (data.kind !== 'trend') addSums(cell, part, data);
    else if (part === 'latency') addLatencies(cell, data);
  }
}

/** Adds a row of the kind `SESSION_ROW.requestErrors`. */
export function traceRequestErrors(timeline: Timeline, { startMs }: Window, { tags, data }: Series): void {
  const { group = '', request = '', cause = '' } = tags;
  const { requestCauses } = timeline;
  const key = `\u001d\u001d${cause}\u001f${request}\u001f${group}`;
  if (data.kind !== 'counter' || (!requestCauses.has(key) && requestCauses.size >= REQUEST_TRACES_MAX.causes)) return;
  const traced = requestCauses.get(key) ?? { key, group, request, cause, count: 0 };
  traced.count += data.sum;
  requestCauses.set(key, traced);
  addCell(pointAt(timeline, startMs), key, data);
}

const byKey = (left: { key: string }, right: { key: string }): number => (left.key < right.key ? -1 : 1);

/** Sorted by name and group. */
export const tracedRequests = ({ requests }: Timeline): TracedRequest[] => [...requests.values()].sort(byKey);

export interface RequestFigures {
  readonly count: number;
  readonly failed: number;
  /** Null if no request got a response. `count` is the number of latencies. */
  readonly latency: Readonly<Record<'count' | 'meanMs' | 'p50Ms' | 'p95Ms' | 'maxMs', number>> | null;
}

function latencyOf(cell: RequestCell): RequestFigures['latency'] {
  if (cell.timed === 0) return null;
  const meanMs = cell.sumUnits / cell.timed / UNITS_PER_VALUE;
  return { count: cell.timed, meanMs, p50Ms: latencyAt(cell, 50), p95Ms: latencyAt(cell, 95), maxMs: latencyAt(cell, 100) };
}

/** Returns the figures of one or more requests together, over one or more points. */
export function requestFigures(requests: readonly TracedRequest[], points: Points): RequestFigures {
  const total = createRequestCell();
  let count = 0;
  for (const { key } of requests) {
    const merged = createRequestCell();
    for (const point of points) {
      const cell = storedCellAt(point, key);
      if (cell?.kind === 'request') mergeRequestCells(merged, cell);
    }
    count += requestCount(merged.timed, merged);
    mergeRequestCells(total, merged);
  }
  return { count, failed: total.failed, latency: latencyOf(total) };
}

/** The errors of a request that is split by transport name it without the transport. */
export const isRequestNamed = (rowName: string, request: string): boolean => rowName === request || rowName.startsWith(`${request} (`);

/**
 * Returns the causes of a request's errors in these points, the most frequent first. An error need not fail its request, as with a
 * failed check. Errors that name no request are missing.
 */
export function requestCauses(timeline: Timeline, { group, name }: TracedRequest, points: Points): { cause: string; count: number }[] {
  const traced = [...timeline.requestCauses.values()].filter((each) => each.group === group && isRequestNamed(name, each.request));
  const counts = traced.sort(byKey).map(({ key, cause }) => {
    const cells = points.map((point) => cellAt(point, key));
    return { cause, count: cells.reduce((sum, cell) => sum + (cell?.kind === 'counter' ? cell.sum : 0), 0) };
  });
  return counts.filter(({ count }) => count > 0).sort((left, right) => right.count - left.count);
}
