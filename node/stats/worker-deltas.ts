// Merges the one-second deltas of a node's workers into one window. Gauges describe different endpoints on each worker,
// so they are summed; all other metrics merge as they do over time. The order of the deltas does not matter.

import { keptSample } from './error-sample.ts';
import { mergeData, mergeTrends, seriesKey } from './series.ts';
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

function addData(left: SeriesData, right: SeriesData): SeriesData {
  if (left.kind === 'gauge' && right.kind === 'gauge') {
    return { kind: 'gauge', last: left.last + right.last, min: left.min + right.min, max: left.max + right.max };
  }
  return mergeData(left, right) ?? left;
}

export function mergeSeries(entries: readonly Series[]): Series[] {
  const byKey = Map.groupBy(entries, ({ metric, tags, data }) => `${data.kind}:${seriesKey(metric, tags)}`);
  return [...byKey.values()].map((parts) => {
    const first = parts[0]!;
    if (parts.length === 1) return first;
    const all = parts.map(({ data }) => data);
    return { metric: first.metric, tags: first.tags, data: first.data.kind === 'trend' ? mergeTrends(all) : all.reduce(addData) };
  });
}

function addErrors(left: ErrorCount, right: ErrorCount): ErrorCount {
  const { side, group, cause } = left;
  return { side, group, cause, count: left.count + right.count, ...keptSample(left, right) };
}

export function mergeErrors(entries: readonly ErrorCount[]): ErrorCount[] {
  const byKey = Map.groupBy(entries, ({ side, group, cause }) => `${side}\u001f${group}\u001f${cause}`);
  return [...byKey.values()].map((same) => same.reduce(addErrors));
}

const addLoad = (left: GroupLoad, right: GroupLoad): GroupLoad => ({
  group: left.group,
  owned: left.owned + right.owned,
  active: left.active + right.active,
  started: left.started + right.started,
  finished: left.finished + right.finished,
  failed: left.failed + right.failed,
  claims: [...new Set([...left.claims, ...right.claims])].sort(),
});

const mergeLoad = (entries: readonly GroupLoad[]): GroupLoad[] =>
  [...Map.groupBy(entries, ({ group }) => group).values()].map((same) => same.reduce(addLoad));

/** Merges the deltas of all of a node's workers into the content of one window. */
export function mergeWorkerDeltas(deltas: readonly WorkerDelta[]): WorkerDelta {
  return {
    series: mergeSeries(deltas.flatMap((delta) => delta.series)),
    errors: mergeErrors(deltas.flatMap((delta) => delta.errors)),
    load: mergeLoad(deltas.flatMap((delta) => delta.load)),
  };
}
