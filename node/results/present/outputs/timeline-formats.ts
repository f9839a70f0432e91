// Exports a run's timeline line by line: as CSV (RFC 4180) for spreadsheets, and as an HdrHistogram interval log
// (version 1.3) with one tag for each trend and group. The caller supplies the compression function.

import { csvField } from '../../../base/csv-field.ts';
import { encodeHistogram, joinBytes, UNITS_PER_VALUE } from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { AnalyzedRun } from '../../explain/analysis/analyze.ts';
import { timelineKeys } from '../../measure/sections/timeline-report.ts';
import { mergedTrend } from '../../measure/timeline-merged.ts';
import type { Analysis } from '../../schemas/analysis-types.ts';

const STATISTICS = ['perS', 'p50', 'p95', 'p99', 'max', 'share', 'level'] as const;
type Columns = { readonly metric: string; readonly group: string } & Partial<
  Record<(typeof STATISTICS)[number], readonly (number | null)[]>
>;

/** Yields one row for each combination of point, metric and group that has a value. */
export function* csvLines({ timeline, tainted }: Analysis): Generator<string> {
  const allColumns: Columns[] = [
    ...timeline.groups.flatMap(({ group, active, planned = [] }) => [
      { metric: METRIC.planned, group, level: planned },
      { metric: METRIC.active, group, level: active },
    ]),
    ...timeline.metrics,
    ...(timeline.overall ?? []),
    ...(timeline.causes ?? []).map(({ side, cause, group, perS }) => ({
      metric: `${METRIC.errors}{side:${side},cause:${cause}}`,
      group,
      perS,
    })),
  ];
  yield 'at_s,metric,group,per_s,p50,p95,p99,max,share,level,tainted';
  for (const [index, atMs] of timeline.atMs.entries()) {
    const isTainted = tainted.some(({ fromMs, toMs }) => fromMs < atMs + timeline.stepMs && toMs - 1000 >= atMs);
    for (const columns of allColumns) {
      const values = STATISTICS.map((name) => columns[name]?.[index] ?? '');
      if (values.every((value) => value === '')) continue;
      yield [atMs / 1000, csvField(columns.metric), csvField(columns.group), ...values, Number(isTainted)].join(',');
    }
  }
}

const COMPRESSED_COOKIE = 0x1c849314;

function encodeCompressed(deflated: Uint8Array): string {
  const header = new DataView(new ArrayBuffer(8));
  header.setInt32(0, COMPRESSED_COOKIE);
  header.setInt32(4, deflated.length);
  return btoa(Array.from(joinBytes([new Uint8Array(header.buffer), deflated]), (byte) => String.fromCharCode(byte)).join(''));
}

/** `deflate` must produce the zlib format (RFC 1950). */
export function* hlogLines(
  { summary, aggregate, t0SwarmMs, stretch }: AnalyzedRun,
  deflate: (bytes: Uint8Array) => Uint8Array,
): Generator<string> {
  const { points, rollups, stepS } = aggregate.timeline;
  const keys = timelineKeys(aggregate, t0SwarmMs, stretch);
  const [first = 0] = keys;
  const { startedWallMs } = summary.run;
  const startS = (startedWallMs === null ? 0 : (startedWallMs - t0SwarmMs) / 1000 + first * stepS).toFixed(3);
  yield '#[Histogram log format version 1.3]';
  yield "#[Values are thousandths of the metric's unit: microseconds for times]";
  yield `#[StartTime: ${startS} (seconds since epoch)]`;
  yield `#[BaseTime: ${startS} (seconds since epoch)]`;
  yield '"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"';
  for (const key of keys) {
    for (const rollup of [...rollups].sort()) {
      const histogram = mergedTrend(points.get(key), [rollup]);
      if (histogram === null) continue;
      const tag = rollup.replace('\u001f', '/').replaceAll(/[\s,=%]/g, encodeURIComponent);
      const values = [(key - first) * stepS, stepS, histogram.maxUnits / UNITS_PER_VALUE].map((value) => value.toFixed(3));
      // Other tools do not support histogram layers.
      yield [`Tag=${tag}`, ...values, encodeCompressed(deflate(encodeHistogram({ ...histogram, layers: null })))].join(',');
    }
  }
}
