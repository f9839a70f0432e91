// Reads the rise of each group's load from the timeline, and finds the overload above the knee of its throughput (knee.ts).

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { type TracedRequest, tracedRequests } from '../measure/request-traces.ts';
import type { TimeSpan } from '../measure/signals/deviations.ts';
import { figuresOver } from '../measure/signals/request-signals.ts';
import { countOfAll, errorKeys, type LoadedPoint } from '../measure/signals/signals.ts';
import { rollupKey } from '../measure/timeline.ts';
import { mergedRate } from '../measure/timeline-merged.ts';
import type { Knee, LoadLevel } from '../schemas/incidents.ts';
import { bendOf, hasFollowedLoad, isCausedByTarget, meanOf, type RampSample, type Rise, topOf, withoutWindowJitter } from './knee.ts';
import { type GroupLoad, groupLoadOf, levelOf, type RunLoad } from './load.ts';

/** A shorter or flatter rise only starts a test. A ramp of 10 s has this many points below its top. */
const RISING_POINTS_MIN = 8;
const RISE_RATIO_MIN = 1.5;
/** A load this close to the highest one so far still belongs to the rise. */
const HELD_LOAD_FRACTION = 0.9;
/** This many of the busiest requests are also tested alone, because the others can go on while one has reached its limit. */
const SINGLE_REQUESTS_MAX = 10;
const QUEUED_FRACTION_MAX = 0.1;

/** A knee, and the time during which the load was above it. */
export interface Overload extends TimeSpan {
  readonly knee: Knee;
}

export interface GroupRamp {
  readonly group: string;
  readonly unit: LoadLevel['unit'];
  readonly peakLoad: number;
  /** The samples count all requests of the group. */
  readonly rise: Rise;
  readonly hasResponses: boolean;
  /** Present if the target's throughput stopped following the load. */
  readonly overload: Overload | undefined;
}

interface RisingGroup extends RunLoad {
  readonly group: string;
  readonly load: GroupLoad;
  readonly points: readonly LoadedPoint[];
  readonly rising: readonly LoadedPoint[];
}

/** Returns the points of the rise and of the hold after it, without those at which the load has fallen again. */
function risingPointsOf(points: readonly LoadedPoint[], load: GroupLoad): LoadedPoint[] {
  let highest = 0;
  return points.filter((point) => {
    highest = Math.max(highest, load.at(point));
    return highest > 0 && load.at(point) >= HELD_LOAD_FRACTION * highest;
  });
}

/** Returns a test for the generator's own limits: its CPU, its sockets and its shared connections. */
function limitTestOf({ aggregate: { timeline }, facts }: RunLoad, group: string): (point: LoadedPoint, requestCount: number) => boolean {
  const queues = facts.types.flatMap(({ metrics }) => metrics.flatMap(({ name, queue }) => (queue ? rollupKey(name, group) : [])));
  const [ownErrors, targetErrors] = [errorKeys(timeline, group, 'generator'), errorKeys(timeline, group)];
  return ({ point, isOverloaded }, requestCount) => {
    const hasQueued = countOfAll(point, [...new Set(queues)]) > QUEUED_FRACTION_MAX * requestCount;
    return isOverloaded || hasQueued || countOfAll(point, ownErrors) > countOfAll(point, targetErrors);
  };
}

export const isMostlyLimited = (samples: readonly RampSample[]): boolean =>
  samples.filter(({ isLimited }) => isLimited).length > samples.length / 2;

function riseOf(run: RisingGroup, requests: readonly TracedRequest[]): Rise {
  const { group, load, rising, stepMs } = run;
  const isLimitedAt = limitTestOf(run, group);
  const samples = rising.map((point): RampSample => {
    const { count, failed, latency } = figuresOver(requests, [point]);
    const { pass = 0, total = 0 } = mergedRate(point.point, [rollupKey(METRIC.delivered, group)]) ?? {};
    const timed = latency?.count ?? 0;
    const responses = { succeeded: count - failed, failed, timed, waitedMs: timed * (latency?.meanMs ?? 0) };
    const undelivered = total === 0 ? 0 : 1 - pass / total;
    return { ...responses, atMs: point.atMs, load: load.at(point), undelivered, isLimited: isLimitedAt(point, count) };
  });
  return { samples: withoutWindowJitter(samples), stepMs, isOpen: load.unit === 'arrivals' };
}

/** `request` is the name of the only request, if the group has others. */
function overloadOf(run: RisingGroup, requests: readonly TracedRequest[], request?: string): Overload | undefined {
  const { group, load, points, rising, stepMs } = run;
  const rise = riseOf(run, requests);
  const bend = bendOf(rise);
  if (bend === undefined || isMostlyLimited(bend.above) || !isCausedByTarget(bend, rise)) return undefined;
  const p50MsOf = (samples: readonly RampSample[]): number | null => {
    const times = new Set(samples.map(({ atMs }) => atMs));
    const selected = rising.filter(({ atMs }) => times.has(atMs));
    return figuresOver(requests, selected).latency?.p50Ms ?? null;
  };
  const perS = (count: number): number => Number((count / (stepMs / 1000)).toPrecision(3));
  const throughput = {
    ...(request !== undefined && { request }),
    kneePerS: perS(bend.capacity),
    peakLoadPerS: perS(meanOf(bend.top, 'succeeded')),
    beforeP50Ms: p50MsOf(bend.below),
    peakLoadP50Ms: p50MsOf(bend.top),
  };
  const knee = { group, ...levelOf(bend.load, load.unit), ...(bend.isUpperBound && { isUpperBound: true }), throughput };
  const relieved = points.find((point) => point.atMs > bend.above.at(-1)!.atMs && load.at(point) <= bend.load);
  return { knee, fromMs: bend.above[0]!.atMs, toMs: relieved?.atMs ?? points.at(-1)!.atMs + stepMs };
}

function singleRequestOverload(run: RisingGroup, requests: readonly TracedRequest[]): Overload | undefined {
  if (requests.length < 2) return undefined;
  const counted = requests.map((request) => ({ request, count: figuresOver([request], run.rising).count }));
  const busiest = counted.sort((left, right) => right.count - left.count).slice(0, SINGLE_REQUESTS_MAX);
  return busiest.map(({ request }) => overloadOf(run, [request], request.name)).find((overload) => overload !== undefined);
}

function rampOf(run: RisingGroup): GroupRamp[] {
  const { aggregate, facts, group, load, rising } = run;
  const loads = rising.map(load.at);
  const peakLoad = Math.max(...loads);
  const risingCount = loads.findIndex((level) => level >= HELD_LOAD_FRACTION * peakLoad);
  if (risingCount < RISING_POINTS_MIN || peakLoad < RISE_RATIO_MIN * loads[0]!) return [];
  const requests = tracedRequests(aggregate.timeline).filter((request) => request.group === group && !request.isReceived);
  const responses = facts.types.flatMap(({ metrics }) => metrics).filter(({ measures }) => measures === 'responses');
  const hasResponses = requests.some(({ metric }) => responses.some(({ name }) => name === metric));
  // The requests of a call set it up, so their rate follows the slope of the ramp instead of its level.
  const overload = load.unit === 'calls' ? undefined : (overloadOf(run, requests) ?? singleRequestOverload(run, requests));
  // A point has the mean of its second, which is just below the planned peak of a ramp.
  const hasReachedPlan = load.plannedPeak >= peakLoad && HELD_LOAD_FRACTION * load.plannedPeak <= peakLoad;
  const peak = levelOf(hasReachedPlan ? load.plannedPeak : peakLoad, load.unit);
  return [{ group, unit: load.unit, peakLoad: peak.load, rise: riseOf(run, requests), hasResponses, overload }];
}

/** `points` are those without faults and spikes. */
export const rampsOf = (run: RunLoad, points: readonly LoadedPoint[]): GroupRamp[] =>
  [...run.aggregate.groups.keys()].sort().flatMap((group) => {
    const load = groupLoadOf(run, group);
    return rampOf({ ...run, group, load, points, rising: risingPointsOf(points, load) });
  });

/** Returns the time in which throughput did not follow the load, even if the ramp was too noisy to show where that began. */
export function unfollowedSpansOf({ overload, hasResponses, rise }: GroupRamp): TimeSpan[] {
  if (overload !== undefined) return [overload];
  if (!hasResponses || hasFollowedLoad(rise) || isMostlyLimited(topOf(rise.samples))) return [];
  return [{ fromMs: rise.samples[0]!.atMs, toMs: rise.samples.at(-1)!.atMs + rise.stepMs }];
}
