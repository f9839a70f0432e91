// Finds the periods of a run's trouble: the damage of injected faults, the overload above a knee, and the times at which a signal
// left its normal range (onsets.ts). Periods that belong together are merged.

import { sum } from '../../stats/numbers.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import type { MeasuredInjection } from '../measure/impact/measure.ts';
import { tracedRequests } from '../measure/request-traces.ts';
import { LATE_MS, NORMAL_MS_MIN, overlapsSpan, type TimeSpan, WINDOW_MS } from '../measure/signals/deviations.ts';
import { figuresOver, requestSignals } from '../measure/signals/request-signals.ts';
import { countOfAll, type EndpointSignal, groupSignals, type LoadedPoint } from '../measure/signals/signals.ts';
import { rollupKey } from '../measure/timeline.ts';
import type { Knee } from '../schemas/incidents.ts';
import type { BackendSummary } from '../schemas/summary-types.ts';
import type { RunLoad } from './load.ts';
import { isWithin, onsetsOf, type Spike } from './onsets.ts';
import type { Overload } from './ramps.ts';

/** Trouble after `LATE_MS` of health is no longer that of a fault. The windows on both sides can each hide a second of it. */
const HEALTHY_MS_MIN = LATE_MS - 2 * WINDOW_MS;

export interface IncidentContext extends RunLoad {
  readonly backends: readonly BackendSummary[];
  readonly injections: readonly MeasuredInjection[];
  readonly serverTracks: readonly HostTracks[];
  /** The whole seconds under load. */
  readonly points: readonly LoadedPoint[];
  readonly spikes: readonly Spike[];
}

export interface Period extends TimeSpan {
  readonly faults: readonly MeasuredInjection[];
  readonly knee?: Knee | undefined;
  /** The group whose latency began it. */
  readonly slowGroup?: string | undefined;
}

export const outside = (points: readonly LoadedPoint[], spans: readonly TimeSpan[], stepMs: number): LoadedPoint[] =>
  points.filter(({ atMs }) => !spans.some((span) => overlapsSpan(atMs, stepMs, span)));

export const signalsOfGroups = ({ aggregate, facts }: IncidentContext, points: readonly LoadedPoint[]): EndpointSignal[] =>
  [...aggregate.groups.keys()].sort().flatMap((group) => groupSignals(aggregate, facts, points, group));

/** The impact of a fault allows for the longest timeouts. Its period ends sooner, once the service has been healthy for a while. */
export function faultPeriods({ injections, points, stepMs }: IncidentContext): Period[] {
  return injections.flatMap((fault) => {
    const { span, impact } = fault;
    const inOrder = fault.episodes.toSorted((left, right) => left.fromMs - right.fromMs);
    const attached: TimeSpan[] = [];
    const damageEndMs = (): number => Math.max(...attached.map(({ toMs }) => toMs));
    for (const episode of inOrder) if (episode.fromMs < Math.max(span.toMs, damageEndMs()) + HEALTHY_MS_MIN) attached.push(episode);
    if (attached.length === 0) return [];
    const lastsToEnd = impact.outcome === 'not-recovered' && attached.length === inOrder.length;
    const fromMs = Math.floor(Math.max(span.fromMs, attached[0]!.fromMs) / stepMs) * stepMs;
    return { fromMs, toMs: lastsToEnd ? points.at(-1)!.atMs + stepMs : damageEndMs(), faults: [fault] };
  });
}

export const overloadPeriod = (overload: Overload): Period => ({ ...overload, faults: [], slowGroup: overload.knee.group });

/**
 * Returns the points with the load that excuses a rise of latency and errors. A load excuses only as much as throughput follows
 * it, so nothing above a knee. A spike is a test of its own, so its load excuses nothing either.
 */
export function withExcusingLoad(run: IncidentContext, points: readonly LoadedPoint[], overloads: readonly TimeSpan[]): LoadedPoint[] {
  const caps = [
    ...run.spikes.map(({ usualLoad, ...span }) => ({ span, load: usualLoad })),
    ...overloads.map((span) => ({ span, load: run.points.find(({ atMs }) => atMs >= span.fromMs)?.load ?? 0 })),
  ];
  return points.map((point) => {
    const limits = caps.flatMap(({ span, load }) => (isWithin(span, point.atMs) ? load : []));
    return { ...point, load: Math.min(point.load, ...limits) };
  });
}

export function unexplainedPeriods(run: IncidentContext, points: readonly LoadedPoint[]): Period[] {
  const { timeline } = run.aggregate;
  // An overloaded generator may have caused any slowness itself.
  const lateTimes = new Set(points.flatMap(({ atMs, isOverloaded }) => (isOverloaded ? atMs : [])));
  const periodsOf = (signal: EndpointSignal, countOver: (some: readonly LoadedPoint[]) => number): Period[] => {
    const samples = signal.rule.isCount ? signal.samples : signal.samples.filter(({ atMs }) => !lateTimes.has(atMs));
    const attemptsIn = (span: TimeSpan): number => countOver(points.filter(({ atMs }) => isWithin(span, atMs)));
    const slowGroup = signal.kind === 'latency' ? signal.of : undefined;
    return onsetsOf({ ...signal, samples }, attemptsIn).map(({ fromMs, toMs }) => ({ fromMs, toMs, faults: [], slowGroup }));
  };
  const latencies = new Set(run.facts.types.flatMap(({ metrics }) => metrics.flatMap(({ name, requests }) => (requests ? name : []))));
  const responsesOf = (group: string) => {
    const keys = [...latencies].map((name) => rollupKey(name, group));
    return (some: readonly LoadedPoint[]): number => sum(some.map(({ point }) => countOfAll(point, keys)));
  };
  return [
    ...signalsOfGroups(run, points).flatMap((signal) => periodsOf(signal, responsesOf(signal.of))),
    ...tracedRequests(timeline).flatMap((request) =>
      requestSignals(timeline, request, points).flatMap((signal) => periodsOf(signal, (some) => figuresOver([request], some).count)),
    ),
  ];
}

/** Trouble that begins in the middle of an older one is an incident of its own, unless a fault explains both or a slowdown spreads. */
function belongsTo(earlier: Period, later: Period): boolean {
  const hasRecoveredBetween = later.fromMs >= earlier.toMs + NORMAL_MS_MIN;
  const hasFault = earlier.faults.length + later.faults.length > 0;
  const hasKnee = earlier.knee !== undefined || later.knee !== undefined;
  if (hasRecoveredBetween || (hasFault && hasKnee)) return false;
  const isSpreadingSlowdown = later.slowGroup !== undefined && later.slowGroup === earlier.slowGroup;
  if (earlier.faults.length > 0 || isSpreadingSlowdown) return true;
  const delayMs = later.fromMs - earlier.fromMs;
  if (later.faults.length > 0) return delayMs < NORMAL_MS_MIN;
  const isRelapse = later.fromMs >= earlier.toMs;
  return delayMs < LATE_MS || isRelapse;
}

export function mergePeriods(periods: readonly Period[]): Period[] {
  const merged: Period[] = [];
  for (const period of periods.toSorted((left, right) => left.fromMs - right.fromMs)) {
    const index = merged.findLastIndex((earlier) => belongsTo(earlier, period));
    const earlier = merged[index];
    if (earlier === undefined) merged.push(period);
    else {
      const explanations = { faults: [...earlier.faults, ...period.faults], knee: earlier.knee ?? period.knee };
      merged[index] = {
        ...earlier,
        ...explanations,
        toMs: Math.max(earlier.toMs, period.toMs),
        slowGroup: earlier.slowGroup ?? period.knee?.group,
      };
    }
  }
  return merged;
}
