// Builds windows for statistics tests the way a worker does, by recording samples and taking a snapshot.

import { createStatistics } from '../../../node/stats/stats.ts';
import type { ErrorCount, GroupLoad, Window } from '../../../node/stats/stats-types.ts';

export const CLEAN_HEALTH = { cpuCores: 0.5, memoryMb: 80, loopDelayMsMax: 3, latenessMsP99: 1, socketDrops: 0, tainted: [] };

export interface WindowSpec {
  readonly number: number;
  readonly startMs?: number;
  readonly durationMs?: number;
  /** http_req_duration values in ms, by group. */
  readonly durations?: Readonly<Record<string, readonly number[]>>;
  readonly counters?: Readonly<Record<string, number>>;
  readonly checks?: readonly boolean[];
  readonly gauge?: number;
  readonly errors?: readonly ErrorCount[];
  readonly load?: readonly Partial<GroupLoad>[];
  readonly tainted?: readonly string[];
}

export function makeWindow(spec: WindowSpec): Window {
  const statistics = createStatistics();
  for (const [group, values] of Object.entries(spec.durations ?? {})) {
    const trend = statistics.tagged({ group }).trend('http_req_duration', { status: '200' });
    for (const value of values) trend.record(value);
  }
  for (const [metric, sum] of Object.entries(spec.counters ?? {})) statistics.counter(metric, { group: 'viewers' }).add(sum);
  for (const pass of spec.checks ?? []) statistics.rate('checks', { group: 'viewers', check: 'status is 200' }).add(pass);
  if (spec.gauge !== undefined) statistics.gauge('rooms_open', { group: 'viewers' }).set(spec.gauge);
  const { series } = statistics.snapshot();
  const load = (spec.load ?? []).map((part) => ({
    group: 'viewers',
    owned: 0,
    active: 0,
    started: 0,
    finished: 0,
    failed: 0,
    claims: [],
    ...part,
  }));
  return {
    number: spec.number,
    startMs: spec.startMs ?? spec.number * 1000,
    durationMs: spec.durationMs ?? 1000,
    series,
    errors: spec.errors ?? [],
    health: { ...CLEAN_HEALTH, tainted: spec.tainted ?? [] },
    load,
  };
}
