// Counts sessions, errors and meetings over the time of a fault and its damage. The counts include everything that
// happened in that time; the normal background rate is not subtracted.

import { createHistogram, type Histogram, valueAtPercentile } from '../../../stats/histogram.ts';
import { mergeMeetingBits, SESSION_ROW } from '../../../stats/session-rows.ts';
import type { Impact, SessionImpact } from '../../schemas/impact-types.ts';
import { countOfAll, errorKeys, type LoadedPoint } from '../signals/signals.ts';
import { addTrendCell, cellAt, rollupKey, type Timeline } from '../timeline.ts';

const MEETINGS_NAMED_MAX = 50;

export interface ImpactPeriod {
  readonly timeline: Timeline;
  readonly groups: readonly string[];
  /** The last point before the fault. */
  readonly before: LoadedPoint | undefined;
  readonly during: readonly LoadedPoint[];
  /** The points up to the end of the observation, so that a reconnect shortly after the last drop still counts. */
  readonly watched: readonly LoadedPoint[];
  readonly healedMs: number;
}

const sumOf = (points: readonly LoadedPoint[], keys: readonly string[]): number =>
  points.reduce((sum, { point }) => sum + countOfAll(point, keys), 0);

export const countErrors = ({ timeline, groups, during }: ImpactPeriod): number =>
  groups.reduce((sum, group) => sum + sumOf(during, errorKeys(timeline, group)), 0);

export function sessionImpactOf(period: ImpactPeriod): { sessions: SessionImpact; reconnects: Histogram } {
  const { timeline, groups, before, during, watched, healedMs } = period;
  const keysOf = (row: string): string[] => groups.map((group) => rollupKey(row, group));
  const dropped = sumOf(during, keysOf(SESSION_ROW.dropped));
  const reconnects = createHistogram();
  for (const { point } of watched) {
    if (reconnects.count >= dropped) break;
    for (const cell of keysOf(SESSION_ROW.reconnect).flatMap((key) => cellAt(point, key) ?? [])) addTrendCell(reconnects, cell);
  }
  const reconnected = Math.min(dropped, reconnects.count);
  const upBefore = before === undefined ? 0 : Math.round(countOfAll(before.point, keysOf(SESSION_ROW.up)) / (timeline.stepS * 1000));
  const whileActive = during.filter(({ atMs }) => atMs < healedMs);
  const failedStarts = sumOf(during, keysOf(SESSION_ROW.refused));
  const at = (percentile: number): number => valueAtPercentile(reconnects, percentile);
  const sessions = {
    // An endpoint that reconnects can be dropped again.
    up: Math.max(dropped, upBefore + sumOf(whileActive, keysOf(SESSION_ROW.begun))),
    dropped,
    attempts: failedStarts + reconnected + sumOf(during, keysOf(SESSION_ROW.begun)),
    failedStarts,
    reconnected,
    reconnectMs: reconnected === 0 ? null : { p50: at(50), p95: at(95), max: at(100) },
  };
  return { sessions, reconnects };
}

const meetingNumbersOf = (bits: bigint): string[] => [...bits.toString(2)].reverse().flatMap((bit, at) => (bit === '1' ? String(at) : []));

/** `hasFailures` means that errors or drops left their normal range. Otherwise, the errors in meetings are normal ones. */
export function meetingImpactOf({ during }: ImpactPeriod, hasFailures: boolean): Impact['meetings'] {
  const { held, hit } = during.reduce((merged, { point }) => mergeMeetingBits(point.meetings, merged), { held: 0n, hit: 0n, poor: 0n });
  const affected = meetingNumbersOf(hasFailures ? hit : 0n);
  const unaffected = meetingNumbersOf(hasFailures ? held & ~hit : held);
  return {
    felt: affected.slice(0, MEETINGS_NAMED_MAX),
    spared: unaffected.slice(0, MEETINGS_NAMED_MAX),
    feltCount: affected.length,
    sparedCount: unaffected.length,
  };
}
