// Finds pauses that recur at a regular interval, such as those of a garbage collector or a checkpoint. Each is too short for an
// incident, and together they widen the normal range, so only their rhythm shows them.

import { median, sum } from '../../stats/numbers.ts';
import type { TracedRequest } from '../measure/request-traces.ts';
import type { TimeSpan } from '../measure/signals/deviations.ts';
import { figuresOver } from '../measure/signals/request-signals.ts';
import type { LoadedPoint } from '../measure/signals/signals.ts';

export interface Pause extends TimeSpan {
  /** How much longer than usual the slowest response took. */
  readonly waitMs: number;
}

export interface Pauses {
  readonly pauses: readonly Pause[];
  readonly everyMs: number;
}

const PAUSES_MIN = 3;
/** A few pauses can be regular by chance, unless they also fill the whole run. */
const LATE_PAUSES_MIN = 5;
const WAIT_MS_MIN = 200;
/** A request counts as delayed if it took this many times as long as the slowest one of a usual point. */
const WAIT_RATIO_MIN = 3;
/** A pause delays several requests, whose waits add up to this multiple of the longest. One slow response does not. */
const TOTAL_WAIT_RATIO_MIN = 1.5;
/** Shorter delays beside the pauses are noise. */
const LENGTH_RATIO_MAX = 2;
const INTERVAL_TOLERANCE = 0.15;
const REGULAR_FRACTION_MIN = 0.75;
const INTERVAL_POINTS_MIN = 4;

interface Delay {
  longestMs: number;
  totalMs: number;
}

/** Each request is compared with itself, so one that is always slow is no pause. */
function delaysOf(requests: readonly TracedRequest[], points: readonly LoadedPoint[]): Delay[] {
  const delays = points.map(() => ({ longestMs: 0, totalMs: 0 }));
  for (const request of requests) {
    const latencies = points.map((point) => figuresOver([request], [point]).latency);
    const usualMaxMs = median(latencies.flatMap((latency) => latency?.maxMs ?? []));
    const usualMeanMs = median(latencies.flatMap((latency) => latency?.meanMs ?? []));
    for (const [index, latency] of latencies.entries()) {
      if (latency === null || latency.maxMs < Math.max(WAIT_RATIO_MIN * usualMaxMs, usualMaxMs + WAIT_MS_MIN)) continue;
      const delay = delays[index]!;
      delay.longestMs = Math.max(delay.longestMs, latency.maxMs - usualMeanMs);
      delay.totalMs += latency.count * (latency.meanMs - usualMeanMs);
    }
  }
  return delays;
}

function candidatesOf(requests: readonly TracedRequest[], points: readonly LoadedPoint[], stepMs: number): Pause[] {
  const clusters: (TimeSpan & Delay)[] = [];
  for (const [index, { longestMs, totalMs }] of delaysOf(requests, points).entries()) {
    const { atMs, isOverloaded } = points[index]!;
    if (longestMs === 0 || isOverloaded) continue;
    const previous = clusters.at(-1)?.toMs === atMs ? clusters.pop() : undefined;
    const delay = { longestMs: Math.max(longestMs, previous?.longestMs ?? 0), totalMs: totalMs + (previous?.totalMs ?? 0) };
    clusters.push({ ...delay, fromMs: previous?.fromMs ?? atMs, toMs: atMs + stepMs });
  }
  const shared = clusters.filter(({ longestMs, totalMs }) => totalMs >= TOTAL_WAIT_RATIO_MIN * longestMs);
  const longestWaits = shared.map(({ longestMs }) => longestMs).sort((left, right) => right - left);
  const waitMsMin = (longestWaits[PAUSES_MIN - 1] ?? 0) / LENGTH_RATIO_MAX;
  return shared.flatMap(({ fromMs, toMs, longestMs }) => (longestMs < waitMsMin ? [] : { fromMs, toMs, waitMs: longestMs }));
}

/** Returns undefined unless the pauses are short, keep their interval, and go on until the end of the points. */
export function pausesOf(requests: readonly TracedRequest[], points: readonly LoadedPoint[], stepMs: number): Pauses | undefined {
  const pauses = candidatesOf(requests, points, stepMs);
  if (pauses.length < PAUSES_MIN) return undefined;
  const intervalsMs = pauses.slice(1).map(({ fromMs }, index) => fromMs - pauses[index]!.fromMs);
  const usualIntervalMs = median(intervalsMs);
  const toleranceMs = Math.max(stepMs, INTERVAL_TOLERANCE * usualIntervalMs);
  const regularMs = intervalsMs.filter((intervalMs) => Math.abs(intervalMs - usualIntervalMs) <= toleranceMs);
  const isRegular = regularMs.length >= REGULAR_FRACTION_MIN * intervalsMs.length && usualIntervalMs >= INTERVAL_POINTS_MIN * stepMs;
  const areShort = pauses.every(({ fromMs, toMs }) => toMs - fromMs <= usualIntervalMs / 2);
  const lastsToEnd = points.at(-1)!.atMs - pauses.at(-1)!.fromMs <= usualIntervalMs + toleranceMs;
  const beginsEarly = pauses[0]!.fromMs - points[0]!.atMs <= usualIntervalMs + toleranceMs;
  const isRhythm = isRegular && lastsToEnd && (beginsEarly || pauses.length >= LATE_PAUSES_MIN);
  return isRhythm && areShort ? { pauses, everyMs: sum(regularMs) / regularMs.length } : undefined;
}
