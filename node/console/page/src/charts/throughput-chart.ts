// The throughput chart: requests per second and failed requests per second, summed over all kinds of requests.
// Received messages have a chart of their own.

import type { RequestSeries } from '../../../../results/measure/request-series.ts';
import { ALL_GROUPS_KEY, type MetricColumn, metricKey, type TimelineStore } from '../state/history.ts';
import { displayCount } from '../state/text.ts';
import type { ChartSpec } from './chart-spec.ts';

interface Throughput {
  readonly requests: Float32Array;
  readonly failed: Float32Array;
}

/** A second without samples is stored as NaN and counts as zero here. */
const valueAt = (column: Float32Array | null, index: number): number => column?.[index] || 0;

function addSeries(sum: Throughput, history: TimelineStore, series: RequestSeries, group: string): void {
  const column = (metric: string | undefined, name: MetricColumn): Float32Array | null =>
    metric === undefined ? null : history.column(metricKey(metric, group, name));
  const outcome = series.failed ?? series.passed;
  const responses = column(series.latency, 'perS');
  const attempts = column(column(series.sharedWith, 'perS') === null ? series.attempts : outcome, 'perS');
  const outcomes = column(outcome, 'perS');
  const fraction = column(outcome, 'share');
  if (responses === null && attempts === null && outcomes === null) return;
  for (let index = 0; index < history.length; index++) {
    const trueFraction = fraction === null ? 1 : valueAt(fraction, index);
    const failed = valueAt(outcomes, index) * (series.passed === undefined ? trueFraction : 1 - trueFraction);
    sum.failed[index] = valueAt(sum.failed, index) + failed;
    sum.requests[index] = valueAt(sum.requests, index) + Math.max(valueAt(responses, index), valueAt(attempts, index), failed);
  }
}

export const throughputCharts = (history: TimelineStore, group: string): ChartSpec[] =>
  [false, true].flatMap((isReceived) => rateChart(history, group, isReceived));

/** Returns no chart if the group records nothing of this kind. */
function rateChart(history: TimelineStore, group: string, isReceived: boolean): ChartSpec[] {
  const recorded = history.metrics.filter(
    (series) => series.group !== ALL_GROUPS_KEY && (group === ALL_GROUPS_KEY || series.group === group),
  );
  const kinds = history.requests.filter(
    (series) => (series.isReceived ?? false) === isReceived && recorded.some(({ metric }) => Object.values(series).includes(metric)),
  );
  if (kinds.length === 0) return [];
  const groups = new Set(recorded.map((series) => series.group));
  let cached: (Throughput & { readonly version: number }) | null = null;
  const current = (): Throughput => {
    if (cached?.version === history.version) return cached;
    cached = { version: history.version, requests: new Float32Array(history.length), failed: new Float32Array(history.length) };
    for (const series of kinds) for (const name of groups) addSeries(cached, history, series, name);
    return cached;
  };
  return [
    {
      title: isReceived ? 'Received per second' : 'Requests per second',
      format: displayCount,
      lines: [
        { label: isReceived ? 'messages' : 'requests', tone: 'series-1', isFilled: true, read: () => current().requests },
        { label: 'failed', tone: 'bad', isFilled: true, read: () => current().failed },
      ],
    },
  ];
}
