// Synthetic timelines and noise, for benchmarking and testing step detection.

import type { Rng } from '../../../node/base/rng.ts';
import type { ChangeDetectionInput } from '../../../node/results/explain/trend/change-series.ts';
import { changesOf, markersOf } from '../../../node/results/explain/analysis/changes.ts';
import type { LevelShift } from '../../../node/results/schemas/analysis-types.ts';
import type { EventSummary, MetricSummary, TimelineReport } from '../../../node/results/schemas/summary-types.ts';

/** Returns factors around one whose logarithms follow an AR(1) process with this standard deviation. */
export function noiseOf({ float }: Rng, length: number, deviation: number, correlation: number): number[] {
  const normal = (): number => Math.sqrt(-2 * Math.log(1 - float())) * Math.cos(2 * Math.PI * float());
  let level = normal();
  return Array.from({ length }, () => {
    level = correlation * level + Math.sqrt(1 - correlation ** 2) * normal();
    return Math.exp(deviation * level);
  });
}

export type GroupColumns = Readonly<Record<'planned' | 'perS' | 'p50' | 'p95' | 'errors', readonly number[]>>;

const DURATION: MetricSummary = {
  metric: 'http_req_duration',
  tags: {},
  kind: 'trend',
  unit: 'ms',
  help: '',
  values: { kind: 'trend', count: 0, ratePerS: 0, avg: 0, min: 0, p50: 0, p90: 0, p95: 0, p99: 0, max: 0 },
  groups: [],
};

/** Returns the detected changes for per-second request data of groups g0, g1 and so on. */
export function detectSyntheticChanges(columns: readonly GroupColumns[], events: readonly EventSummary[] = []): LevelShift[] {
  const atMs = columns[0]!.planned.map((_, second) => second * 1000);
  const zeros = atMs.map(() => 0);
  const groups = columns.map((each, index) => ({ ...each, group: `g${index}` }));
  const timeline: TimelineReport = {
    timelineVersion: 1,
    stepMs: 1000,
    atMs,
    groups: groups.map(({ group, planned }) => ({ group, planned, owned: planned, active: planned, started: zeros, failed: zeros })),
    metrics: groups.map(({ group, perS, p50, p95 }) => ({ metric: DURATION.metric, group, kind: 'trend', perS, p50, p95 })),
    causes: groups.map(({ group, errors }) => ({ side: 'target', group, cause: 'reset', perS: errors })),
  };
  const run: ChangeDetectionInput = {
    run: { durationMs: atMs.length * 1000 },
    events,
    categories: [{ category: 'http', metrics: [DURATION] }],
  };
  return changesOf(run, timeline, markersOf(run, timeline));
}
