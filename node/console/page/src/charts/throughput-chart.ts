// The charts of throughput: requests or received messages per second, and the throughput and latency of a ramp against its load.

import { type RequestRates, rampCurves, requestRates, type TimelineColumns } from '../../../../results/present/view/chart-data.ts';
import type { Summary } from '../../../../results/schemas/summary-types.ts';
import { ALL_GROUPS_KEY, loadKey, metricKey, requestKey, type TimelineStore } from '../state/history.ts';
import { displayCount, displayMs } from '../state/text.ts';
import type { ChartSeries, ChartSpec } from './chart-spec.ts';

export const columnsOf = (history: TimelineStore, untilMs = Number.POSITIVE_INFINITY): TimelineColumns => ({
  atMs: history.times,
  stepMs: history.stepMs,
  untilMs,
  requests: history.requests,
  load: (group, column) => history.column(loadKey(group, column)),
  metric: (metric, group, column) => history.column(metricKey(metric, group, column)),
  request: (type, name, column) => history.column(requestKey({ type, name }, column)),
});

/** Returns no chart if the group records nothing of this kind. `untilMs` is the end of the load of a finished run. */
export function rateChart(history: TimelineStore, group: string, isReceived: boolean, untilMs?: number): ChartSpec | undefined {
  const groups = group === ALL_GROUPS_KEY ? [...new Set(history.metrics.map((series) => series.group))] : [group];
  let cached: { readonly version: number; readonly rates: RequestRates | null } | undefined;
  const read = (column: keyof RequestRates) => (): Float32Array | null => {
    if (cached?.version !== history.version)
      cached = { version: history.version, rates: requestRates(columnsOf(history, untilMs), groups, isReceived) };
    return cached.rates?.[column] ?? null;
  };
  if (read('requests')() === null) return undefined;
  return {
    title: isReceived ? 'Messages received per second' : 'Requests per second',
    format: displayCount,
    lines: [
      { label: 'all', tone: 'series-1', isFilled: true, read: read('requests') },
      { label: 'failed', tone: 'bad', isFilled: true, read: read('failed') },
    ].filter((line) => untilMs === undefined || line.label === 'all' || line.read()?.some(Boolean)),
  };
}

export function rampCharts(history: TimelineStore, summary: Summary): ChartSpec[] {
  const line = (label: string, tone: string, values: readonly (number | null)[]): ChartSeries => ({
    label,
    tone,
    read: () => Float32Array.from(values, (value) => value ?? Number.NaN),
  });
  return rampCurves(columnsOf(history, summary.run.durationMs), summary).flatMap((ramp) => {
    const percentiles = [line('p95', 'latency-2', ramp.p95), line('p50', 'latency-1', ramp.p50)];
    const latency = { ramp, title: 'Latency against load', format: displayMs, lines: percentiles };
    if (ramp.perS === null) return [latency];
    const lines = [line('successful per second', 'series-1', ramp.perS)];
    return [{ ramp, title: 'Throughput against load', format: displayCount, lines }, latency];
  });
}
