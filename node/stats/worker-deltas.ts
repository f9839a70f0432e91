// Merges the one-second deltas of a node's workers into one window. Gauges describe different endpoints on each worker,
// so they are summed; all other metrics merge as they do over time. The order of the deltas does not matter.

import { keptSample } from './error-sample.ts';
import { createHistogram, encodeHistogram, exactStatsOf, mergeEncoded } from './histogram.ts';
import { mergeData, seriesKey } from './series.ts';
import type { ErrorCount, GroupLoad, Series, SeriesData } from './stats-types.ts';

export interface WorkerDelta {
  readonly series: readonly Series[];
  readonly errors: readonly ErrorCount[];
  readonly load: readonly GroupLoad[];
}

/** Returns the values to carry over for a worker that has not reported this second yet: its last gauge levels and load. */
export const levelsOf = ({ series, load }: WorkerDelta): WorkerDelta => ({
  series: series.flatMap((entry) => {
    if (entry.data.kind !== 'gauge') return [];
    const { last } = entry.data;
    return [{ ...entry, data: { kind: 'gauge', last, min: last, max: last } }];
  }),
  errors: [],
  load: load.map((entry) => ({ ...entry, started: 0, finished: 0, failed: 0 })),
});

function mergeTrends(parts: readonly Series[]): SeriesData {
  const histogram = createHistogram();
  for (const { data } of parts) if (data.kind === 'trend') mergeEncoded(histogram, data.histogram, data);
  return { kind: 'trend', histogram: encodeHistogram(histogram), ...exactStatsOf(histogram) };
}

function addData(left: SeriesData, right: SeriesData): SeriesData {
  if (left.kind === 'gauge' && right.kind === 'gauge') {
    return { kind: 'gauge', last: left.last + right.last, min: left.min + right.min, max: left.max + right.max };
  }
  return mergeData(left, right) ?? left;
}

export function mergeSeries(entries: readonly Series[]): Series[] {
  const byKey = new Map<string, Series[]>();
  for (const series of entries) {
    const key = `${series.data.kind}:${seriesKey(series.metric, series.tags)}`;
    const parts = byKey.get(key);
    if (parts === undefined) byKey.set(key, [series]);
    else parts.push(series);
  }
  return [...byKey.values()].map((parts) => {
    const first = parts[0]!;
    if (parts.length === 1) return first;
    const data =
      first.data.kind === 'trend'
        ? mergeTrends(parts)
        : parts.slice(1).reduce<SeriesData>((sum, part) => addData(sum, part.data), first.data);
    return { metric: first.metric, tags: first.tags, data };
  });
}

export function mergeErrors(entries: readonly ErrorCount[]): ErrorCount[] {
  const byKey = new Map<string, ErrorCount>();
  for (const error of entries) {
    const key = `${error.side}\u001f${error.group}\u001f${error.cause}`;
    const found = byKey.get(key);
    byKey.set(
      key,
      found === undefined
        ? error
        : { side: error.side, group: error.group, cause: error.cause, count: found.count + error.count, ...keptSample(found, error) },
    );
  }
  return [...byKey.values()];
}

function mergeLoad(entries: readonly GroupLoad[]): GroupLoad[] {
  const byGroup = new Map<string, GroupLoad>();
  for (const load of entries) {
    const found = byGroup.get(load.group);
    if (found === undefined) {
      byGroup.set(load.group, load);
      continue;
    }
    byGroup.set(load.group, {
      group: load.group,
      owned: found.owned + load.owned,
      active: found.active + load.active,
      started: found.started + load.started,
      finished: found.finished + load.finished,
      failed: found.failed + load.failed,
      claims: [...new Set([...found.claims, ...load.claims])].sort(),
    });
  }
  return [...byGroup.values()];
}

/** Merges the deltas of all of a node's workers into the content of one window. */
export function mergeWorkerDeltas(deltas: readonly WorkerDelta[]): WorkerDelta {
  return {
    series: mergeSeries(deltas.flatMap((delta) => delta.series)),
    errors: mergeErrors(deltas.flatMap((delta) => delta.errors)),
    load: mergeLoad(deltas.flatMap((delta) => delta.load)),
  };
}
