// Describes each incident of a run: who suffered, at which load, and what changed on the servers. An incident is a period of
// trouble (periods.ts), a series of pauses (pauses.ts), or the failures that a request had all along.

import type { CauseExample } from '../../stats/examples/cause-examples.ts';
import { median, sum } from '../../stats/numbers.ts';
import { isRequestNamed, type TracedRequest, tracedRequests } from '../measure/request-traces.ts';
import { damageFindingsOf, damageOf, NORMAL_MS_MIN } from '../measure/signals/deviations.ts';
import { BASELINE_SAMPLES_MAX } from '../measure/signals/normal-range.ts';
import { affectedRequests, FAILURES, figuresOver, hasRecovered } from '../measure/signals/request-signals.ts';
import { countOfAll, errorKeys, type LoadedPoint } from '../measure/signals/signals.ts';
import type { Incident, Ramp } from '../schemas/incidents.ts';
import { totalLoadAt } from './load.ts';
import { isWithin } from './onsets.ts';
import { type Pauses, pausesOf } from './pauses.ts';
import {
  faultPeriods,
  type IncidentContext,
  mergePeriods,
  outside,
  overloadPeriod,
  type Period,
  signalsOfGroups,
  unexplainedPeriods,
  withExcusingLoad,
} from './periods.ts';
import { concludeRamps } from './ramp-outcomes.ts';
import { rampsOf, unfollowedSpansOf } from './ramps.ts';
import { pulsesOf, SERVER_LEAD_MS, serverChangesOf } from './server-changes.ts';

const INCIDENTS_MAX = 20;
const ROWS_MAX = 10;
/** Failures that last all along have no normal range to stand out from, so they must be more frequent. */
const STANDING_FRACTION_MIN = 0.02;
/** A node's window counts in the nearest point, so an error can be this far outside the point that has it. */
const WINDOW_SHIFT_MS = 500;

/** Returns the examples of the target's errors in these points. */
function examplesDuring({ facts, t0Ms, stepMs }: IncidentContext, during: readonly LoadedPoint[]): CauseExample[] {
  const { startedWallMs, causeExamples = [] } = facts;
  return causeExamples.filter(({ side, atUnixMs }) => {
    if (side !== 'target' || atUnixMs === undefined || startedWallMs === null) return false;
    const swarmMs = t0Ms + atUnixMs - startedWallMs;
    return during.some(({ atMs }) => swarmMs >= atMs - WINDOW_SHIFT_MS && swarmMs < atMs + stepMs + WINDOW_SHIFT_MS);
  });
}

/** If affected requests had the cause, an example of any other request belongs to an incident that overlaps this one, or to chance. */
function exampleOfCause(
  examples: readonly CauseExample[],
  { group, cause }: Pick<CauseExample, 'group' | 'cause'>,
  requests: Incident['requests'],
): CauseExample | undefined {
  const ofCause = examples.filter((example) => example.group === group && example.cause === cause);
  const failing = requests.filter((request) => request.group === group && request.causes.some((each) => each.cause === cause));
  if (failing.length === 0) return ofCause[0];
  return failing.flatMap(({ name }) => ofCause.filter(({ request = '' }) => isRequestNamed(name, request)))[0];
}

function errorsOf(run: IncidentContext, during: readonly LoadedPoint[], requests: Incident['requests']): Incident['errors'] {
  const { aggregate } = run;
  const examples = examplesDuring(run, during);
  const causes = [...aggregate.groups.keys()].sort().flatMap((group) =>
    errorKeys(aggregate.timeline, group).map((key) => {
      const cause = key.split('\u001f').at(-1)!;
      const example = exampleOfCause(examples, { group, cause }, requests);
      const count = sum(during.map(({ point }) => countOfAll(point, [key])));
      return { group, cause, count, ...(example && { exampleId: example.exampleId, identifier: example.identifier }) };
    }),
  );
  return causes
    .filter(({ count }) => count > 0)
    .sort((left, right) => right.count - left.count)
    .slice(0, ROWS_MAX);
}

interface IncidentPoints {
  readonly before: readonly LoadedPoint[];
  readonly during: readonly LoadedPoint[];
  readonly requests: readonly TracedRequest[];
}

function incidentOf(run: IncidentContext, period: Period, { before, during, requests }: IncidentPoints): Incident {
  const { t0Ms, stepMs, points, backends } = run;
  const { fromMs, toMs, faults, knee } = period;
  const spike = faults.length > 0 ? undefined : run.spikes.find((each) => isWithin(each, fromMs));
  const causeEndMs = Math.max(fromMs, spike?.toMs ?? 0, ...faults.map(({ span }) => span.toMs));
  // The first point of a fault's damage can begin before the fault.
  const startMs = faults.map(({ span }) => span.fromMs).find((atMs) => atMs > fromMs && atMs < fromMs + stepMs) ?? fromMs;
  const observed = { ...period, untilMs: Number.POSITIVE_INFINITY, earlierFaults: [] };
  const signals = signalsOfGroups(run, withExcusingLoad(run, [...before, ...during], knee === undefined ? [] : [period]));
  const damages = damageFindingsOf(signals, observed).map((finding) => damageOf(finding, period));
  const affected = affectedRequests(run.aggregate.timeline, requests, before, during);
  const after = points.filter(({ atMs }) => atMs >= toMs);
  const isBack = (each: Incident['requests'][number]): boolean =>
    requests.some(
      (request) => request.group === each.group && request.name === each.name && hasRecovered(run.aggregate.timeline, request, each, after),
    );
  const isOver = after.length * stepMs >= NORMAL_MS_MIN || (affected.length > 0 && affected.every(isBack));
  const nearby = points.filter(({ atMs }) => atMs >= fromMs - SERVER_LEAD_MS && atMs < toMs + SERVER_LEAD_MS);
  const serverPoints = [...before.filter(({ atMs }) => atMs < fromMs - SERVER_LEAD_MS), ...nearby];
  const suspects = backends.flatMap(({ backend, hasMostFailures, slow }) => (hasMostFailures || slow ? backend : []));
  return {
    atMs: Math.round(startMs - t0Ms),
    untilMs: isOver ? Math.round(toMs - t0Ms) : null,
    ...totalLoadAt(run, points.find(({ atMs }) => atMs >= fromMs) ?? points.at(-1)!),
    ...(knee && { knee }),
    faults: [...new Set(faults.map(({ injection }) => injection.name))],
    ...(spike && { spike: { usualLoad: spike.usualLoad, peakLoad: spike.peakLoad } }),
    recoveryMs: isOver ? Math.round(Math.max(0, toMs - causeEndMs) / 1000) * 1000 : null,
    requests: affected,
    errors: errorsOf(run, during, affected),
    damages: damages.slice(0, ROWS_MAX),
    servers: serverChangesOf(run.serverTracks, { fromMs, toMs, points: serverPoints, stepMs, isOverload: knee !== undefined }, suspects),
  };
}

/** Returns the failures that began too early to stand out, as one incident. `normal` are the points outside other incidents. */
function standingIncident(run: IncidentContext, normal: readonly LoadedPoint[]): Incident[] {
  const requests = tracedRequests(run.aggregate.timeline).filter((request) => {
    const { count, failed } = figuresOver([request], normal);
    return failed >= Math.max(FAILURES.countMin, STANDING_FRACTION_MIN * count);
  });
  const failing = normal.filter((point) => figuresOver(requests, [point]).failed > 0);
  if (failing.length === 0) return [];
  const period = { fromMs: failing[0]!.atMs, toMs: failing.at(-1)!.atMs + run.stepMs, faults: [] };
  const during = normal.filter(({ atMs }) => isWithin(period, atMs));
  return [incidentOf(run, period, { before: [], during, requests })];
}

/** Returns nothing for a period that shows no trouble beyond that of the older periods around it. */
function incidentsIn(run: IncidentContext, period: Period, periods: readonly Period[]): Incident[] {
  const { points, stepMs } = run;
  const { timeline } = run.aggregate;
  const { older = [], newer = [] } = Object.groupBy(
    periods.filter((other) => other !== period),
    ({ fromMs }) => (fromMs < period.fromMs ? 'older' : 'newer'),
  );
  // Trouble that is still going on is the state from which this incident starts.
  const { ongoing = [], ended = [] } = Object.groupBy(older, ({ toMs }) => (toMs > period.fromMs ? 'ongoing' : 'ended'));
  const sinceMs = Math.max(...ongoing.map(({ fromMs }) => fromMs));
  const earlier = outside(points, [...ended, period], stepMs).filter(({ atMs }) => atMs >= sinceMs && atMs < period.fromMs);
  const before = earlier.slice(-BASELINE_SAMPLES_MAX);
  const during = points.filter(({ atMs }) => isWithin(period, atMs));
  const all = tracedRequests(timeline);
  const affected = affectedRequests(timeline, all, before, outside(during, newer, stepMs));
  const requests = all.filter(({ group, name }) => affected.some((each) => each.group === group && each.name === name));
  const incident = incidentOf(run, period, { before, during, requests });
  const isNested = ongoing.length > 0 && period.faults.length === 0;
  const hasDamage = incident.damages.some(({ kind }) => (isNested ? kind === 'sessions' : kind !== 'throughput'));
  return incident.requests.length > 0 || hasDamage || period.knee !== undefined ? [incident] : [];
}

/** `points` are those in which the pauses were found. */
function pausesIncident(run: IncidentContext, { pauses, everyMs }: Pauses, points: readonly LoadedPoint[]): Incident {
  const { stepMs, serverTracks } = run;
  const period = { fromMs: pauses[0]!.fromMs, toMs: run.points.at(-1)!.atMs + stepMs, faults: [] };
  const during = points.filter(({ atMs }) => pauses.some((pause) => isWithin(pause, atMs)));
  const requests = tracedRequests(run.aggregate.timeline);
  const incident = incidentOf({ ...run, serverTracks: [] }, period, { before: outside(points, pauses, stepMs), during, requests });
  const forMs = Math.round(median(pauses.map(({ waitMs }) => waitMs)));
  const servers = pulsesOf(serverTracks, pauses, points, stepMs);
  return { ...incident, pauses: { count: pauses.length, everyMs: Math.round(everyMs), forMs }, damages: [], servers };
}

/** Returns the incidents in time order, and the outcomes of the ramps. Of too many incidents, it keeps the longest. */
export function incidentsOf(run: IncidentContext): { readonly incidents: readonly Incident[]; readonly ramps: readonly Ramp[] } {
  const { stepMs } = run;
  const ofFaults = faultPeriods(run);
  const withoutFaults = outside(run.points, ofFaults, stepMs);
  const ramps = rampsOf(run, outside(withoutFaults, run.spikes, stepMs));
  const overloads = ramps.flatMap(({ overload }) => overload ?? []);
  const belowKnees = outside(withoutFaults, overloads, stepMs);
  const recurring = pausesOf(tracedRequests(run.aggregate.timeline), belowKnees, stepMs);
  const pauses = recurring?.pauses ?? [];
  const watched = withExcusingLoad(run, outside(withoutFaults, pauses, stepMs), ramps.flatMap(unfollowedSpansOf));
  const unexplained = unexplainedPeriods(run, watched);
  const periods = mergePeriods([...ofFaults, ...overloads.map(overloadPeriod), ...unexplained]);
  const weightOf = ({ fromMs, toMs, knee }: Period): number => (knee === undefined ? toMs - fromMs : Number.MAX_SAFE_INTEGER);
  const longest = periods.toSorted((left, right) => weightOf(right) - weightOf(left)).slice(0, INCIDENTS_MAX);
  const incidents = [
    ...longest.flatMap((period) => incidentsIn(run, period, periods)),
    ...(recurring === undefined ? [] : [pausesIncident(run, recurring, belowKnees)]),
    ...standingIncident(run, outside(run.points, [...periods, ...pauses], stepMs)),
  ];
  return concludeRamps(
    ramps,
    incidents.sort((left, right) => left.atMs - right.atMs),
    run.t0Ms,
  );
}
