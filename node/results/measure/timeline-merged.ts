// Combines the timeline across groups where sums would be wrong: percentiles come from the merged histogram, and rates
// from all samples. It also extracts the error counts by cause. results/measure/sections/timeline-report.ts uses both.

import type { Histogram } from '../../stats/histogram.ts';
import { createHistogram, releaseHistogram } from '../../stats/histogram.ts';
import type { TimelineReport } from '../schemas/summary-types.ts';
import { addTrendCell, cellAt, type Timeline, type TimelinePoint } from './timeline.ts';

/** The group name under which `metrics` holds the combination of all groups. */
export const ALL_GROUPS = '*';

/** Merges one point's histograms for these rollups. Returns null if none has a sample. */
export function mergedTrend(point: TimelinePoint | undefined, rollups: readonly string[]): Histogram | null {
  let merged: Histogram | null = null;
  for (const rollup of rollups) {
    const cell = cellAt(point, rollup);
    if (cell === undefined || cell.kind !== 'trend') continue;
    merged ??= createHistogram();
    addTrendCell(merged, cell);
  }
  return merged;
}

/**
 * Applies `read` to the result of `mergedTrend` and releases the histogram, so `read` must not retain it. A report does
 * this for every metric and second.
 */
export function readTrend<T>(point: TimelinePoint | undefined, rollups: readonly string[], read: (histogram: Histogram) => T): T | null {
  const histogram = mergedTrend(point, rollups);
  if (histogram === null) return null;
  const found = read(histogram);
  releaseHistogram(histogram);
  return found;
}

/** Merges one point's rates for these rollups. Returns null if none has a sample. */
export function mergedRate(point: TimelinePoint | undefined, rollups: readonly string[]): { pass: number; total: number } | null {
  let merged: { pass: number; total: number } | null = null;
  for (const rollup of rollups) {
    const cell = cellAt(point, rollup);
    if (cell === undefined || cell.kind !== 'rate') continue;
    merged ??= { pass: 0, total: 0 };
    merged.pass += cell.pass;
    merged.total += cell.total;
  }
  return merged;
}

/** Returns the metrics that several groups recorded, each with its rollups. */
export function sharedMetrics(rollups: ReadonlySet<string>): Map<string, string[]> {
  const byMetric = Map.groupBy([...rollups].sort(), (rollup) => rollup.slice(0, rollup.indexOf('\u001f')));
  return new Map([...byMetric].filter(([, parts]) => parts.length > 1));
}

/** Returns errors per second by side, group and cause. Causes without errors in these points are omitted. */
export function causeColumns({ causes, stepS }: Timeline, points: readonly (TimelinePoint | undefined)[]): TimelineReport['causes'] {
  return [...causes].sort().flatMap((key) => {
    const counts = points.map((point) => {
      const cell = cellAt(point, key);
      return cell?.kind === 'counter' ? cell.sum : 0;
    });
    if (counts.every((count) => count === 0)) return [];
    const [, side = '', group = '', cause = ''] = key.split('\u001f');
    return [{ side: side === 'generator' ? 'generator' : 'target', group, cause, perS: counts.map((count) => count / stepS) } as const];
  });
}
