// Says for each group with a rising load how far the target kept up. The knee of requests is where their throughput stops
// following (knee.ts). Calls and streams have no such throughput, so their knee is where lasting damage begins.

import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { type TracedRequest, tracedRequests } from '../measure/request-traces.ts';
import type { TimeSpan } from '../measure/signals/deviations.ts';
import { figuresOver } from '../measure/signals/request-signals.ts';
import { countOfAll, errorKeys, type LoadedPoint } from '../measure/signals/signals.ts';
import { rollupKey } from '../measure/timeline.ts';
import { mergedRate } from '../measure/timeline-merged.ts';
import type { Incident, Knee, Ramp } from '../schemas/incidents.ts';
import {
  type Bend,
  bendOf,
  hasFollowedLoad,
  isCausedByTarget,
  meanOf,
  OVERSHOOT_MIN,
  peakLoadOf,
  type RampSample,
  type Rise,
  SIDE_SAMPLES_MIN,
  topOf,
} from './knee.ts';
import { type GroupLoad, groupLoadOf, levelOf, type RunLoad } from './load.ts';
import { isWithin } from './onsets.ts';

/** A shorter or flatter rise only starts a test. */
const RISING_POINTS_MIN = 10;
const RISE_RATIO_MIN = 1.5;
/** A load this close to the highest one so far still belongs to the rise. */
const HELD_LOAD_FRACTION = 0.9;
/** This many of the busiest requests are also tested alone, because the others can go on while one has reached its limit. */
const SINGLE_REQUESTS_MAX = 10;
const QUEUED_FRACTION_MAX = 0.1;
const UNDELIVERED_FRACTION_MAX = 0.05;
/** Damage is lasting if incidents cover this fraction of the rest of the rise. */
const LASTING_FRACTION_MIN = 0.7;

/** A knee, and the time during which the load was above it. */
export interface Overload extends TimeSpan {
  readonly knee: Knee;
}

export interface GroupRamp {
  readonly group: string;
  readonly load: GroupLoad;
  /** The samples count all requests of the group. */
  readonly rise: Rise;
  readonly hasResponses: boolean;
  /** Present if the target's throughput stopped following the load. */
  readonly overload: Overload | undefined;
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

const isMostlyLimited = (samples: readonly RampSample[]): boolean =>
  samples.filter(({ isLimited }) => isLimited).length > samples.length / 2;

function rampOf(run: RunLoad, group: string, points: readonly LoadedPoint[]): GroupRamp[] {
  const { stepMs, facts } = run;
  const { timeline } = run.aggregate;
  const load = groupLoadOf(run, group);
  const rising = risingPointsOf(points, load);
  const loads = rising.map(load.at);
  const peakLoad = Math.max(...loads);
  if (loads.indexOf(peakLoad) < RISING_POINTS_MIN - 1 || peakLoad < RISE_RATIO_MIN * loads[0]!) return [];

  const isLimited = limitTestOf(run, group);
  const riseOf = (requests: readonly TracedRequest[]): Rise => {
    const samples = rising.map((point, index): RampSample => {
      const { count, failed, latency } = figuresOver(requests, [point]);
      const { pass = 1, total = 1 } = mergedRate(point.point, [rollupKey(METRIC.delivered, group)]) ?? {};
      const timed = latency?.count ?? 0;
      const figures = { succeeded: count - failed, failed, timed, waitedMs: timed * (latency?.meanMs ?? 0) };
      return {
        ...figures,
        atMs: point.atMs,
        load: loads[index]!,
        undelivered: 1 - pass / (total || 1),
        isLimited: isLimited(point, count),
      };
    });
    return { samples, stepMs, isOpen: load.unit === 'arrivals' };
  };
  const overloadOf = (bend: Bend, requests: readonly TracedRequest[], request: string | undefined): Overload => {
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
    const fromMs = bend.above[0]!.atMs;
    const relieved = points.find((point) => point.atMs > bend.above.at(-1)!.atMs && load.at(point) <= bend.load);
    const knee = { group, ...levelOf(bend.load, load.unit), ...(bend.isUpperBound && { isUpperBound: true }), throughput };
    return { knee, fromMs, toMs: relieved?.atMs ?? points.at(-1)!.atMs + stepMs };
  };

  const all = tracedRequests(timeline).filter((request) => request.group === group && !request.isReceived);
  const rise = riseOf(all);
  const findOverload = (requests: readonly TracedRequest[]): Overload[] => {
    const own = requests === all ? rise : riseOf(requests);
    // The requests of a call set it up, so their rate follows the slope of the ramp instead of its level.
    const bend = load.unit === 'calls' ? undefined : bendOf(own);
    if (bend === undefined || isMostlyLimited(bend.above) || !isCausedByTarget(bend, own)) return [];
    return [overloadOf(bend, requests, requests === all ? undefined : requests[0]?.name)];
  };
  const counted = all.map((request) => ({ request, count: figuresOver([request], rising).count }));
  const busiest = all.length > 1 ? counted.sort((left, right) => right.count - left.count).slice(0, SINGLE_REQUESTS_MAX) : [];
  const [overload] = [all, ...busiest.map(({ request }) => [request])].values().flatMap(findOverload);
  const responses = facts.types.flatMap(({ metrics }) => metrics).filter(({ measures }) => measures === 'responses');
  const hasResponses = all.some(({ metric }) => responses.some(({ name }) => name === metric));
  return [{ group, load, rise, hasResponses, overload }];
}

/** `points` are those without faults and spikes. */
export const rampsOf = (run: RunLoad, points: readonly LoadedPoint[]): GroupRamp[] =>
  [...run.aggregate.groups.keys()].sort().flatMap((group) => rampOf(run, group, points));

const spanOf = ({ atMs, untilMs }: Incident, t0Ms: number): TimeSpan => ({
  fromMs: t0Ms + atMs - 1,
  toMs: t0Ms + (untilMs ?? Number.POSITIVE_INFINITY) - 1,
});

/** Returns the incidents that no fault or spike explains, and in which a group suffered. */
const incidentsOfGroup = (incidents: readonly Incident[], group: string): Incident[] =>
  incidents.filter(({ faults, spike, requests, damages }) => {
    const hasSuffered = [...requests, ...damages].some((each) => each.group === group);
    return hasSuffered && faults.length === 0 && spike === undefined;
  });

/** Returns the incident with which lasting damage to sessions or media began while the load still rose. */
function lastingDamageOf({ group, load, rise, hasResponses }: GroupRamp, incidents: readonly Incident[], t0Ms: number) {
  const { samples } = rise;
  const own = incidentsOfGroup(incidents, group);
  const spans = own.map((incident) => spanOf(incident, t0Ms));
  return own.flatMap((incident) => {
    const { below = [], above = [] } = Object.groupBy(samples, ({ atMs }) => (atMs < spanOf(incident, t0Ms).fromMs ? 'below' : 'above'));
    const kneeLoad = peakLoadOf(below);
    const hasBothSides = Math.min(below.length, above.length) >= SIDE_SAMPLES_MIN && peakLoadOf(above) >= OVERSHOOT_MIN * kneeLoad;
    const damaged = above.filter(({ atMs }) => spans.some((span) => isWithin(span, atMs)));
    const isLasting = damaged.length >= LASTING_FRACTION_MIN * above.length;
    const hitsMedia = incident.damages.some((damage) => damage.group === group && damage.kind === 'media');
    const isKnee = hasBothSides && isLasting && (hitsMedia || !hasResponses) && !isMostlyLimited(above);
    return isKnee ? { incident, knee: { group, ...levelOf(kneeLoad, load.unit) } } : [];
  })[0];
}

function outcomeOf(ramp: GroupRamp, knee: Knee | undefined, incidents: readonly Incident[], t0Ms: number): Ramp {
  const { group, load, rise, hasResponses } = ramp;
  const { samples } = rise;
  const peak = levelOf(peakLoadOf(samples), load.unit);
  const outcome = (name: Ramp['outcome'], level: number | null): Ramp => ({
    group,
    unit: load.unit,
    peakLoad: peak.load,
    outcome: name,
    load: level,
  });
  if (knee !== undefined) return outcome('knee', knee.load);
  const top = topOf(samples);
  if (isMostlyLimited(top)) return outcome('generator', null);
  const peakMs = samples.find((sample) => sample.load === peakLoadOf(samples))!.atMs;
  const hadIncident = incidentsOfGroup(incidents, group).some((incident) => t0Ms + incident.atMs <= peakMs || incident.untilMs === null);
  const wasServed = meanOf(top, 'undelivered') <= UNDELIVERED_FRACTION_MAX && (!hasResponses || hasFollowedLoad(rise));
  return wasServed && !hadIncident ? outcome('healthy', peak.load) : outcome('unknown', null);
}

/** Returns the outcome of each ramp, and the incidents with the knees that only their damage shows. */
export function concludeRamps(ramps: readonly GroupRamp[], incidents: readonly Incident[], t0Ms: number) {
  const lasting = ramps.map((ramp) => (ramp.overload === undefined ? lastingDamageOf(ramp, incidents, t0Ms) : undefined));
  const withKnee = (incident: Incident): Incident => {
    const knee = incident.knee ?? lasting.find((each) => each?.incident === incident)?.knee;
    return knee === undefined ? incident : { ...incident, knee };
  };
  return {
    incidents: incidents.map(withKnee),
    ramps: ramps.map((ramp, index) => outcomeOf(ramp, ramp.overload?.knee ?? lasting[index]?.knee, incidents, t0Ms)),
  };
}
