// The timeline data that only the account and the fault impact need: sessions and delivery by group, meetings, and a few sums by region. These
// cells are not listed in the rollups, so charts and summaries do not see them. All sums are integers, so the order of
// windows does not matter.

import { CONNECTION_CUT } from '../../base/network-cause.ts';
import { UNITS_PER_VALUE } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { meetingsOfRow, mergeMeetingBits, SESSION_ROW } from '../../stats/session-rows.ts';
import type { Series, SeriesData, Window } from '../../stats/stats-types.ts';
import { addCell, pointAt, rollupKey, type Timeline } from './timeline.ts';

/** A group with sessions needs six traces, and a region about as many. */
const TRACES_MAX = 1000;
/** The traces that the verdict reads have room beyond that limit, for about 1,000 groups. Each takes up to 75 kB. */
export const ACCOUNT_TRACES_MAX = TRACES_MAX + 3000;

/** Takes the place of a group name in a key. */
export const regionScope = (region: string): string => `\u001e${region}`;

/** The key for a region's errors with the cause `cut`. No metric can have this name. */
export const CUT_ERRORS_KEY = '\u001ecuts';

export function addTrace(timeline: Timeline, startMs: number, key: string, data: SeriesData, tracesMax = TRACES_MAX): void {
  if (timeline.traces.size < tracesMax) timeline.traces.add(key);
  if (timeline.traces.has(key)) addCell(pointAt(timeline, startMs), key, data);
  else timeline.rollupsRefused += 1;
}

export const deliveryKey = (stream: string, group: string): string => rollupKey(`${METRIC.delivered}\u001d${stream}`, group);

/** The rollup of the account combines a group's streams, which would hide one that fails among several. */
export function traceDelivery(timeline: Timeline, { startMs }: Window, { tags, data }: Series): void {
  addTrace(timeline, startMs, deliveryKey(tags.stream ?? '', tags.group ?? ''), data, ACCOUNT_TRACES_MAX);
}

/** A gauge is stored as its value multiplied by milliseconds. */
export function traceSession(timeline: Timeline, { startMs, durationMs }: Window, series: Series): void {
  const { metric, tags, data } = series;
  const key = rollupKey(metric, tags.group ?? '');
  if (metric === SESSION_ROW.meetings) {
    const point = pointAt(timeline, startMs);
    point.meetings = mergeMeetingBits(point.meetings, meetingsOfRow(series));
  } else if (data.kind !== 'gauge') addTrace(timeline, startMs, key, data);
  else if (data.last > 0) traceLevel(timeline, key, data.last, Math.round(startMs), Math.round(startMs + Math.min(durationMs, 60_000)));
}

function traceLevel(timeline: Timeline, key: string, level: number, fromMs: number, toMs: number): void {
  for (let atMs = fromMs; atMs < toMs;) {
    const nextMs = Math.min(toMs, (Math.floor(atMs / 1000) + 1) * 1000);
    addTrace(timeline, atMs, key, { kind: 'counter', sum: level * (nextMs - atMs) });
    atMs = nextMs;
  }
}

/**
 * Keeps only the mean of a trend, as a rate of thousandths, because histograms by region and second would be larger
 * than all other data.
 */
export function traceRegion(timeline: Timeline, region: string, window: Window): void {
  const add = (metric: string, data: SeriesData): void => addTrace(timeline, window.startMs, rollupKey(metric, regionScope(region)), data);
  for (const { active } of window.load) add(METRIC.active, { kind: 'counter', sum: active });
  for (const { side, cause, count } of window.errors) {
    if (side !== 'target') continue;
    add(METRIC.errors, { kind: 'counter', sum: count });
    if (cause === CONNECTION_CUT.cause) add(CUT_ERRORS_KEY, { kind: 'counter', sum: count });
  }
  for (const { metric, data } of window.series) {
    add(metric, data.kind === 'trend' ? { kind: 'rate', pass: Math.round(data.sum * UNITS_PER_VALUE), total: data.count } : data);
  }
}
