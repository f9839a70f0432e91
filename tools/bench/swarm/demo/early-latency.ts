// Reads the HTTP latency at the start of a run from its windows, because the timeline's percentiles cannot be merged.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { aggregateInterval } from '../../../../node/results/explain/capacity/seconds.ts';
import { selectMetric } from '../../../../node/results/measure/aggregate-query.ts';
import { metricValuesOf } from '../../../../node/results/measure/sections/metrics.ts';
import { readWindows } from '../../../../node/runtime/run-folder.ts';
import { decodeWindow } from '../../../../node/stats/window-codec.ts';

/** Returns the p95 of the requests of all groups that ended in this period, or Infinity if none did. */
export function earlyP95Ms(runFolder: string, periodMs: number): number {
  const { t0SwarmMs } = JSON.parse(readFileSync(join(runFolder, 'facts.json'), 'utf8')).facts;
  const windows = [...readWindows(runFolder)].flatMap(({ node, frame }) => {
    const decoded = decodeWindow(frame.payload);
    return decoded.ok ? [{ node, window: decoded.value }] : [];
  });
  // The window that contains T0 counts even if most of it lies before T0.
  const aggregate = aggregateInterval(windows, { thresholds: [], metrics: [] }, Number.NEGATIVE_INFINITY, t0SwarmMs + periodMs);
  const values = metricValuesOf(selectMetric(aggregate, 'http_req_duration', {}), periodMs);
  return values?.kind === 'trend' ? values.p95 : Number.POSITIVE_INFINITY;
}
