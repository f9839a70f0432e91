// Says for each ramp how far the target kept up. Calls and streams have no throughput that could show a knee, so theirs is where
// lasting damage begins.

import type { Incident, Knee, Ramp } from '../schemas/incidents.ts';
import { hasBegunToQueue, hasFollowedLoad, meanOf, OVERSHOOT_MIN, peakLoadOf, SIDE_SAMPLES_MIN, topOf } from './knee.ts';
import { levelOf } from './load.ts';
import { type GroupRamp, isMostlyLimited } from './ramps.ts';

const UNDELIVERED_FRACTION_MAX = 0.05;
/** Fewer responses cannot show that throughput followed the load. */
const RESPONSES_MIN = 50;
const REFUSAL = /(^|-)status-/;
/** Damage is lasting if incidents cover this fraction of the rest of the rise. */
const LASTING_FRACTION_MIN = 0.7;

/** Returns the incidents that no fault or spike explains, and in which a group suffered. */
const incidentsOfGroup = (incidents: readonly Incident[], group: string): Incident[] =>
  incidents.filter(({ faults, spike, requests, damages }) => {
    const hasSuffered = [...requests, ...damages].some((each) => each.group === group);
    return hasSuffered && faults.length === 0 && spike === undefined;
  });

/** Returns the incident with which lasting damage to sessions or media began while the load still rose. */
function lastingDamageOf({ group, unit, rise, hasResponses }: GroupRamp, incidents: readonly Incident[], t0Ms: number) {
  const own = incidentsOfGroup(incidents, group);
  const samples = rise.samples.map((sample) => ({ ...sample, sinceT0Ms: Math.round(sample.atMs - t0Ms) }));
  const isDamagedAt = (timeMs: number): boolean =>
    own.some(({ atMs, untilMs }) => timeMs >= atMs && (untilMs === null || timeMs < untilMs));
  return own.flatMap((incident) => {
    const { below = [], above = [] } = Object.groupBy(samples, ({ sinceT0Ms }) => (sinceT0Ms < incident.atMs ? 'below' : 'above'));
    const kneeLoad = peakLoadOf(below);
    const hasBothSides = Math.min(below.length, above.length) >= SIDE_SAMPLES_MIN && peakLoadOf(above) >= OVERSHOOT_MIN * kneeLoad;
    const isLasting = above.filter(({ sinceT0Ms }) => isDamagedAt(sinceT0Ms)).length >= LASTING_FRACTION_MIN * above.length;
    const hitsMedia = incident.damages.some((damage) => damage.group === group && damage.kind === 'media');
    // A late generator can spoil media and cause timeouts, but it cannot make the target refuse every further session.
    const wasRefused = incident.errors.some((error) => error.group === group && REFUSAL.test(error.cause));
    const isOfTarget = !isMostlyLimited(above) || (wasRefused && !hasResponses);
    const isKnee = hasBothSides && isLasting && (hitsMedia || !hasResponses) && isOfTarget;
    return isKnee ? { incident, knee: { group, ...levelOf(kneeLoad, unit) } } : [];
  })[0];
}

function outcomeOf(
  { group, unit, peakLoad, rise, hasResponses }: GroupRamp,
  knee: Knee | undefined,
  incidents: readonly Incident[],
  t0Ms: number,
): Ramp {
  const { samples } = rise;
  const highestLoad = peakLoadOf(samples);
  const ramp = { group, unit, peakLoad };
  if (knee !== undefined) return { ...ramp, outcome: 'knee', load: knee.load };
  const top = topOf(samples);
  if (isMostlyLimited(top) || isMostlyLimited(samples)) return { ...ramp, outcome: 'generator', load: null };
  const peakMs = samples.find(({ load }) => load === highestLoad)!.atMs - t0Ms;
  const hadIncident = incidentsOfGroup(incidents, group).some(({ atMs, untilMs }) => atMs <= peakMs || untilMs === null);
  const responses = samples.length * meanOf(samples, 'succeeded');
  const hasKeptPace = !hasResponses || (responses >= RESPONSES_MIN && hasFollowedLoad(rise) && !hasBegunToQueue(rise));
  const wasServed = hasKeptPace && meanOf(top, 'undelivered') <= UNDELIVERED_FRACTION_MAX;
  return wasServed && !hadIncident ? { ...ramp, outcome: 'healthy', load: ramp.peakLoad } : { ...ramp, outcome: 'unknown', load: null };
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
