// Measures the impact of each fault from the injections and the aggregate. A fault is observed until the next one
// begins. If the target has not recovered by then, the observation continues, and the two faults are reported as
// overlapping.

import type { Injection } from '../../core/fault-injection.ts';
import type { Histogram } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import type { SummaryFacts } from '../aggregate/summary-facts.ts';
import { rollupKey } from '../aggregate/timeline.ts';
import { regionScope } from '../aggregate/traces.ts';
import type { AffectedSet, Impact } from '../schemas/impact-types.ts';
import { cascadeOf, hostSignals } from './cascade.ts';
import { countErrors, meetingImpactOf, sessionImpactOf } from './counts.ts';
import {
  type DamageFinding,
  deviationOf,
  endOfFinding,
  findingsOf,
  isBaselinePoint,
  isObserved,
  type ObservationPeriod,
  type TimeSpan,
  WINDOW_MS,
} from './deviations.ts';
import { BEFORE_MIN } from './normal-range.ts';
import {
  activityKeysOf,
  countAt,
  countOfAll,
  type EndpointSignal,
  groupSignals,
  type LoadedPoint,
  loadedPointsOf,
  regionSignals,
} from './signals.ts';

const NORMAL_MS_MIN = 3000;
/** Number of later faults at whose start a recovery is checked, before falling back to the end of the load. */
const OBSERVATIONS_MAX = 3;
const DAMAGES_MAX = 40;
const OVERLAPS_MAX = 10;
/** Host metrics are examined for this many normal points before a fault, and for this long after its damage. */
const HOSTS_BEFORE = 60;
const HOSTS_AFTER_MS = 30_000;

export interface MeasuredInjection {
  readonly play: Injection;
  /** From injection to healing. */
  readonly span: TimeSpan;
  readonly impact: Impact;
  readonly reconnects: Histogram;
}

interface Run {
  readonly aggregate: Aggregate;
  readonly facts: SummaryFacts;
  readonly stepMs: number;
  readonly moments: readonly LoadedPoint[];
  readonly groups: readonly string[];
  readonly regions: readonly string[];
  readonly ofGroups: readonly EndpointSignal[];
  readonly ofRegions: readonly EndpointSignal[];
}

type Findings = readonly DamageFinding<EndpointSignal>[];

/**
 * Returns null if no host applied the fault. A host that stopped reporting is healed on time by its watchdog; a stuck
 * host is never healed.
 */
function spanOf({ hosts, forMs }: Injection, endMs: number): TimeSpan | null {
  const spans = hosts.flatMap(({ state, appliedSwarmMs: fromMs, healedSwarmMs }) =>
    fromMs === null ? [] : [{ fromMs, toMs: Math.max(fromMs, healedSwarmMs ?? (state === 'stuck' ? endMs : fromMs + forMs)) }],
  );
  if (spans.length === 0) return null;
  return { fromMs: Math.min(...spans.map(({ fromMs }) => fromMs)), toMs: Math.max(...spans.map(({ toMs }) => toMs)) };
}

/** Errors also stop when no endpoints are left, so a group that is still planned must have received responses again. */
function hasRecovered({ aggregate, facts, stepMs }: Run, finding: Findings[number], watched: readonly LoadedPoint[]): boolean {
  const group = finding.signal.of;
  const after = watched.filter(({ atMs }) => atMs >= endOfFinding(finding));
  if (after.length * stepMs < Math.max(NORMAL_MS_MIN, finding.episodes.at(-1)!.gapMs)) return false;
  const signs = activityKeysOf(aggregate.timeline, facts, group);
  // The first point can still have the level from before the last drop.
  const later = after.length > 1 ? after.slice(1) : after;
  const isPlanned = later.every(({ point }) => (point.load.get(group)?.ownedMs ?? 0) > 0);
  const hasOthers = later.some(({ point }) => [...point.load].some(([name, { activeMs }]) => name !== group && activeMs > 0));
  return later.some(({ point }) => countOfAll(point, signs) > 0) || (!isPlanned && hasOthers);
}

interface Observation {
  readonly watch: ObservationPeriod;
  readonly watched: readonly LoadedPoint[];
  readonly findings: Findings;
  readonly outcome: Impact['outcome'];
}

function observe(run: Run, watch: ObservationPeriod): Observation {
  const { moments, stepMs } = run;
  const watched = moments.filter(({ atMs }) => isObserved(atMs, stepMs, watch));
  const findings = findingsOf(run.ofGroups, watch);
  if (findings.length > 0) {
    const isBack = findings.every((finding) => hasRecovered(run, finding, watched));
    // If the end of the load cut the fault short, normal values may only be a pause in its effect.
    const back = watch.toMs < watch.untilMs ? 'recovered' : 'unknown';
    return { watch, watched, findings, outcome: isBack ? back : 'not-recovered' };
  }
  const signs = run.groups.flatMap((group) => activityKeysOf(run.aggregate.timeline, run.facts, group));
  const hasActivity = ({ point }: LoadedPoint): boolean => countOfAll(point, signs) > 0;
  const before = moments.filter((moment) => isBaselinePoint(moment.atMs, stepMs, watch) && hasActivity(moment));
  const isKnown = before.length >= BEFORE_MIN && watched.some((moment) => moment.atMs >= watch.fromMs && hasActivity(moment));
  return { watch, watched, findings, outcome: isKnown ? 'unfelt' : 'unknown' };
}

function affectedOf(all: readonly string[], findings: Findings, hadLoad: (name: string) => boolean): AffectedSet {
  const felt = new Set(findings.map(({ signal }) => signal.of));
  return { felt: all.filter((name) => felt.has(name)), spared: all.filter((name) => !felt.has(name) && hadLoad(name)) };
}

function cascadeIn({ aggregate, moments, stepMs }: Run, { watch, watched }: Observation, overMs: number): Impact['cascade'] {
  if (aggregate.hosts === null) return [];
  const baseline = moments.filter(({ atMs }) => isBaselinePoint(atMs, stepMs, watch)).slice(-HOSTS_BEFORE);
  const near = watched.filter(({ atMs }) => atMs < overMs + HOSTS_AFTER_MS);
  return cascadeOf(hostSignals(aggregate.hosts, [...baseline, ...near], stepMs), watch);
}

/** Windows have a resolution of one second. */
const wholeSeconds = (ms: number): number => Math.round(ms / 1000) * 1000;

/** `recoveredMs` is the time at which the fault was healed and the target had recovered. */
function impactOf(run: Run, seen: Observation, overMs: number): { impact: Omit<Impact, 'overlaps'>; reconnects: Histogram } {
  const { watch, watched, findings, outcome } = seen;
  const { groups, regions, moments } = run;
  const during = watched.filter(({ atMs }) => atMs < overMs + WINDOW_MS);
  const before = moments.findLast(({ atMs }) => atMs < (during[0]?.atMs ?? watch.fromMs));
  const counted = { timeline: run.aggregate.timeline, groups, before, during, watched, healedMs: watch.toMs };
  const { sessions, reconnects } = sessionImpactOf(counted);
  const damages = findings.map((finding) => ({ group: finding.signal.of, kind: finding.signal.kind, ...deviationOf(finding, watch) }));
  const firstEffectMs = damages[0]?.afterMs ?? null;
  const evaluated = outcome === 'unknown' ? [] : during;
  const hasFailures = damages.some(({ kind }) => kind === 'errors' || kind === 'sessions');
  const impact = {
    outcome,
    firstEffectMs,
    damageMs: wholeSeconds(Math.max(0, ...damages.map(({ afterMs, forMs }) => afterMs + forMs)) - (firstEffectMs ?? 0)),
    recoveryMs: outcome === 'recovered' || outcome === 'unfelt' ? wholeSeconds(overMs - watch.toMs) : null,
    sessions,
    errors: countErrors(counted),
    damages: damages.slice(0, DAMAGES_MAX),
    groups: affectedOf(groups, findings, (group) => evaluated.some(({ point }) => (point.load.get(group)?.activeMs ?? 0) > 0)),
    regions: affectedOf(regions, findingsOf(run.ofRegions, watch), (region) =>
      evaluated.some(({ point }) => countAt(point, rollupKey(METRIC.active, regionScope(region))) > 0),
    ),
    meetings: meetingImpactOf(counted, hasFailures),
    cascade: cascadeIn(run, seen, overMs),
  };
  return { impact, reconnects };
}

function runOf(aggregate: Aggregate, facts: SummaryFacts, t0Ms: number, endMs: number): Run {
  const moments = loadedPointsOf(aggregate, t0Ms, endMs);
  const groups = [...aggregate.groups.keys()].sort();
  const regions = [...new Set(facts.nodes.flatMap(({ role, labels }) => (role === 'load' ? (labels.region ?? []) : [])))].sort();
  const ofGroups = groups.flatMap((group) => groupSignals(aggregate, facts, moments, group));
  const ofRegions = regions.flatMap((region) => regionSignals(aggregate, facts, moments, region));
  return { aggregate, facts, stepMs: aggregate.timeline.stepS * 1000, moments, groups, regions, ofGroups, ofRegions };
}

/** Measures the injections that were applied, in the order in which they started. */
export function measureInjections(aggregate: Aggregate, facts: SummaryFacts): MeasuredInjection[] {
  const { t0SwarmMs, endSwarmMs, plays = [] } = facts;
  if (t0SwarmMs === null || endSwarmMs === null) return [];
  const applied = plays.flatMap((play) => {
    const span = spanOf(play, endSwarmMs);
    return span === null ? [] : [{ play, span }];
  });
  if (applied.length === 0) return [];
  applied.sort((left, right) => left.span.fromMs - right.span.fromMs);
  const run = runOf(aggregate, facts, t0SwarmMs, endSwarmMs);
  const earlierFaults: TimeSpan[] = [];
  const measured = applied.map(({ play, span }) => {
    // Faults with the same `at` start moments apart. That must not end the observation of a fault without a duration.
    const soonestMs = Math.max(span.toMs, span.fromMs + NORMAL_MS_MIN);
    const starts = applied.map((other) => other.span.fromMs).filter((atMs) => atMs > soonestMs && atMs < endSwarmMs);
    const observeUntil = (untilMs: number): Observation => observe(run, { ...span, untilMs, earlierFaults });
    const observations = starts.values().take(OBSERVATIONS_MAX).map(observeUntil);
    const seen = observations.find(({ outcome }) => outcome !== 'not-recovered') ?? observeUntil(endSwarmMs);
    const overMs = Math.max(span.toMs, ...seen.findings.map(endOfFinding));
    const found = { play, span, overMs, ...impactOf(run, seen, overMs) };
    earlierFaults.push({ fromMs: span.fromMs, toMs: overMs });
    return found;
  });
  return measured.map(({ overMs, impact, ...own }) => {
    const others = measured.filter((other) => other.play !== own.play && other.span.fromMs <= overMs && own.span.fromMs <= other.overMs);
    return { ...own, impact: { ...impact, overlaps: [...new Set(others.map(({ play }) => play.name))].slice(0, OVERLAPS_MAX) } };
  });
}
