// Divides the trouble of a run into incidents. An incident is the damage of injected faults, or a period in which a signal left
// its normal range (onsets.ts), or the failures that a request had all along.

import type { CauseExample } from '../../stats/examples/cause-examples.ts';
import { sum } from '../../stats/numbers.ts';
import type { Aggregate } from '../measure/aggregate.ts';
import type { HostTracks } from '../measure/host-tracks.ts';
import { isRequestNamed, type TracedRequest, tracedRequests } from '../measure/request-traces.ts';
import { damageFindingsOf, deviationOf, LATE_MS, overlapsSpan, type TimeSpan } from '../measure/signals/deviations.ts';
import { affectedRequests, FAILURES, figuresOver, hasRecovered, requestSignals } from '../measure/signals/request-signals.ts';
import { countOfAll, type EndpointSignal, errorKeys, groupSignals, type LoadedPoint } from '../measure/signals/signals.ts';
import type { SummaryFacts } from '../measure/summary-facts.ts';
import { rollupKey } from '../measure/timeline.ts';
import type { InjectionSummary } from '../schemas/impact-types.ts';
import type { Incident } from '../schemas/incidents.ts';
import type { Summary } from '../schemas/summary-types.ts';
import { isWithin, onsetsOf, type Spike, spikesOf } from './onsets.ts';
import { SERVER_LEAD_MS, serverChangesOf } from './server-changes.ts';

const INCIDENTS_MAX = 20;
const ROWS_MAX = 10;
const BASELINE_POINTS = 60;
/** The service counts as normal again if it stays so for this long. Periods that are closer are one incident. */
const NORMAL_MS_MIN = 3000;
/** Failures that last all along have no normal range to stand out from, so they must be more frequent. */
const STANDING_FRACTION_MIN = 0.02;
/** A node's window counts in the nearest point, so an error can be this far outside the point that has it. */
const WINDOW_SHIFT_MS = 500;

export interface IncidentContext {
  readonly aggregate: Aggregate;
  readonly facts: SummaryFacts;
  readonly summary: Pick<Summary, 'faults' | 'backends' | 'errors'>;
  readonly serverTracks: readonly HostTracks[];
  readonly t0Ms: number;
  readonly stepMs: number;
  /** The whole seconds under load. */
  readonly points: readonly LoadedPoint[];
}

interface Period extends TimeSpan {
  readonly faults: readonly InjectionSummary[];
  /** The group whose latency began it. */
  readonly slowGroup?: string | undefined;
}

function faultPeriods({ summary, t0Ms, points, stepMs }: IncidentContext): Period[] {
  return (summary.faults?.plays ?? []).flatMap((fault) => {
    const { impact, atMs } = fault;
    if (impact === null || atMs === null || impact.damages.length === 0) return [];
    // The impact allows for the longest timeouts. Trouble that begins that late is an incident of its own.
    if ((impact.firstEffectMs ?? 0) > fault.forMs + LATE_MS) return [];
    const damageEndMs = t0Ms + atMs + Math.max(...impact.damages.map(({ afterMs, forMs }) => afterMs + forMs));
    const toMs = impact.outcome === 'not-recovered' ? points.at(-1)!.atMs + stepMs : damageEndMs;
    return { fromMs: Math.floor((t0Ms + atMs + (impact.firstEffectMs ?? 0)) / stepMs) * stepMs, toMs, faults: [fault] };
  });
}

/** Trouble that begins in the middle of an older one is an incident of its own, unless a fault explains both or a slowdown spreads. */
function belongsTo(earlier: Period, { fromMs, faults, slowGroup }: Period): boolean {
  if (fromMs >= earlier.toMs + NORMAL_MS_MIN) return false;
  if (earlier.faults.length > 0 || (slowGroup !== undefined && slowGroup === earlier.slowGroup)) return true;
  return faults.length > 0 ? fromMs < earlier.fromMs + NORMAL_MS_MIN : fromMs < earlier.fromMs + LATE_MS || fromMs >= earlier.toMs;
}

function mergePeriods(periods: readonly Period[]): Period[] {
  const merged: Period[] = [];
  for (const period of periods.toSorted((left, right) => left.fromMs - right.fromMs)) {
    const index = merged.findLastIndex((earlier) => belongsTo(earlier, period));
    const earlier = merged[index];
    if (earlier === undefined) merged.push(period);
    else merged[index] = { ...earlier, toMs: Math.max(earlier.toMs, period.toMs), faults: [...earlier.faults, ...period.faults] };
  }
  return merged;
}

const outside = (points: readonly LoadedPoint[], spans: readonly TimeSpan[], stepMs: number): LoadedPoint[] =>
  points.filter(({ atMs }) => !spans.some((span) => overlapsSpan(atMs, stepMs, span)));

const signalsOfGroups = ({ aggregate, facts }: IncidentContext, points: readonly LoadedPoint[]): EndpointSignal[] =>
  [...aggregate.groups.keys()].sort().flatMap((group) => groupSignals(aggregate, facts, points, group));

function unexplainedPeriods(run: IncidentContext, known: readonly Period[], spikes: readonly Spike[]): Period[] {
  const { timeline } = run.aggregate;
  // A spike is a test of its own, so its load excuses nothing.
  const points = outside(run.points, known, run.stepMs).map((point) => ({
    ...point,
    load: spikes.find((spike) => isWithin(spike, point.atMs))?.usualLoad ?? point.load,
  }));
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

function incidentOf(
  run: IncidentContext,
  period: Period,
  spikes: readonly Spike[],
  { before, during, requests }: IncidentPoints,
): Incident {
  const { t0Ms, stepMs, points, summary } = run;
  const { fromMs, toMs, faults } = period;
  const spike = faults.length > 0 ? undefined : spikes.find((each) => isWithin(each, fromMs));
  const causeEndMs = Math.max(fromMs, spike?.toMs ?? 0, ...faults.map(({ atMs, forMs }) => t0Ms + atMs! + forMs));
  const observed = { ...period, untilMs: Number.POSITIVE_INFINITY, earlierFaults: [] };
  const flatLoad = (point: LoadedPoint): LoadedPoint => ({ ...point, load: spike?.usualLoad ?? point.load });
  const damages = damageFindingsOf(signalsOfGroups(run, [...before, ...during].map(flatLoad)), observed).map((finding) => ({
    group: finding.signal.of,
    kind: finding.signal.kind,
    ...deviationOf(finding, period),
  }));
  const affected = affectedRequests(run.aggregate.timeline, requests, before, during);
  const after = points.filter(({ atMs }) => atMs >= toMs);
  const isBack = (each: Incident['requests'][number]): boolean =>
    requests.some(
      (request) => request.group === each.group && request.name === each.name && hasRecovered(run.aggregate.timeline, request, each, after),
    );
  const isOver = after.length * stepMs >= NORMAL_MS_MIN || (affected.length > 0 && affected.every(isBack));
  const nearby = points.filter(({ atMs }) => atMs >= fromMs - SERVER_LEAD_MS && atMs < toMs + SERVER_LEAD_MS);
  const serverPoints = [...before.filter(({ atMs }) => atMs < fromMs - SERVER_LEAD_MS), ...nearby];
  const suspects = (summary.backends ?? []).flatMap(({ backend, hasMostFailures, slow }) => (hasMostFailures || slow ? backend : []));
  return {
    atMs: Math.round(fromMs - t0Ms),
    untilMs: isOver ? Math.round(toMs - t0Ms) : null,
    faults: [...new Set(faults.map(({ name }) => name))],
    ...(spike && { spike: { usualLoad: spike.usualLoad, peakLoad: spike.peakLoad } }),
    recoveryMs: isOver ? Math.round(Math.max(0, toMs - causeEndMs) / 1000) * 1000 : null,
    requests: affected,
    errors: errorsOf(run, during, affected),
    damages: damages.slice(0, ROWS_MAX),
    servers: serverChangesOf(run.serverTracks, { fromMs, toMs, points: serverPoints, stepMs }, suspects),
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
  return [incidentOf(run, period, [], { before: [], during, requests })];
}

/** Returns nothing for a period that shows no trouble beyond that of the older periods around it. */
function incidentsIn(run: IncidentContext, period: Period, periods: readonly Period[], spikes: readonly Spike[]): Incident[] {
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
  const before = earlier.slice(-BASELINE_POINTS);
  const during = points.filter(({ atMs }) => isWithin(period, atMs));
  const all = tracedRequests(timeline);
  const affected = affectedRequests(timeline, all, before, outside(during, newer, stepMs));
  const requests = all.filter(({ group, name }) => affected.some((each) => each.group === group && each.name === name));
  const incident = incidentOf(run, period, spikes, { before, during, requests });
  const isNested = ongoing.length > 0 && period.faults.length === 0;
  const hasDamage = incident.damages.some(({ kind }) => (isNested ? kind === 'sessions' : kind !== 'throughput'));
  return incident.requests.length > 0 || hasDamage ? [incident] : [];
}

/** Returns the incidents in time order. Of too many, it keeps the longest. */
export function incidentsOf(run: IncidentContext): Incident[] {
  const spikes = spikesOf(run.points);
  const known = faultPeriods(run);
  const periods = mergePeriods([...known, ...unexplainedPeriods(run, known, spikes)]);
  const longest = periods.toSorted((left, right) => right.toMs - right.fromMs - (left.toMs - left.fromMs)).slice(0, INCIDENTS_MAX);
  const incidents = longest.flatMap((period) => incidentsIn(run, period, periods, spikes));
  const standing = standingIncident(run, outside(run.points, periods, run.stepMs));
  return [...incidents, ...standing].sort((left, right) => left.atMs - right.atMs);
}
