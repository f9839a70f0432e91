// Attributes damage to a fault if it begins during the fault, soon after it, or soon after other damage from it. This
// is correlation in time only; it cannot establish a cause.

import type { Deviation, EndpointDeviation } from '../../schemas/impact-types.ts';
import { type DamageEpisode, episodesOf, type NormalRange, normalRangeOf, worstOf } from './normal-range.ts';
import type { EndpointSignal, ImpactSignal } from './signals.ts';

/** Media quality is scored every five seconds, and endpoints that reconnect at the same time cause a second wave. */
export const LATE_MS = 10_000;
/** Failures are recorded when their timeouts expire, which takes 32 s in SIP. */
export const FAILURES_LATE_MS = 35_000;
/** The service counts as normal again if it stays so for this long. */
export const NORMAL_MS_MIN = 3000;
/** An event is recorded in a window that began up to this long before it. */
export const WINDOW_MS = 1000;

/** A span of swarm time, unless its user names another clock. */
export interface TimeSpan {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The span from injection to healing, and the period around it that is observed. */
export interface ObservationPeriod extends TimeSpan {
  readonly untilMs: number;
  /** The spans from earlier faults until their recovery. They are excluded from the normal range. */
  readonly earlierFaults: readonly TimeSpan[];
}

export interface DamageFinding<S extends ImpactSignal> {
  readonly signal: S;
  readonly band: NormalRange;
  /** At least one episode. */
  readonly episodes: readonly DamageEpisode[];
}

const isBefore = (atMs: number, stepMs: number, momentMs: number): boolean => atMs + stepMs + WINDOW_MS <= momentMs;

/** Returns true if a timeline point can overlap a span. */
export const overlapsSpan = (atMs: number, stepMs: number, { fromMs, toMs }: TimeSpan): boolean =>
  !isBefore(atMs, stepMs, fromMs) && atMs < toMs;

export const isBaselinePoint = (atMs: number, stepMs: number, { fromMs, earlierFaults }: ObservationPeriod): boolean =>
  isBefore(atMs, stepMs, fromMs) && !earlierFaults.some((span) => overlapsSpan(atMs, stepMs, span));

/** Returns true for a point between the start of this fault and the start of the next one. */
export const isObserved = (atMs: number, stepMs: number, { fromMs, untilMs }: ObservationPeriod): boolean =>
  !isBefore(atMs, stepMs, fromMs) && isBefore(atMs, stepMs, untilMs);

/** Sorts the findings by start time, and otherwise in the order of `signals`. */
export function damageFindingsOf<S extends ImpactSignal>(signals: readonly S[], period: ObservationPeriod): DamageFinding<S>[] {
  const candidates = signals.flatMap((signal) => {
    const { samples, rule, stepMs } = signal;
    const baseline = samples.filter(({ atMs }) => isBaselinePoint(atMs, stepMs, period));
    const range = normalRangeOf(baseline, rule);
    const observed = samples.filter(({ atMs }) => isObserved(atMs, stepMs, period));
    return range === null ? [] : episodesOf(range, observed, stepMs).map((episode) => ({ signal, band: range, episode }));
  });
  const findings = new Map<S, DamageFinding<S>>();
  let damageEndMs = period.toMs;
  for (const { signal, band: range, episode } of candidates.sort((left, right) => left.episode.fromMs - right.episode.fromMs)) {
    const isFailure = signal.rule.isCount && signal.rule.worse === 'more';
    if (episode.fromMs > damageEndMs + (isFailure ? FAILURES_LATE_MS : LATE_MS)) continue;
    damageEndMs = Math.max(damageEndMs, episode.toMs);
    findings.set(signal, { signal, band: range, episodes: [...(findings.get(signal)?.episodes ?? []), episode] });
  }
  return [...findings.values()];
}

export const endOfFinding = ({ episodes }: DamageFinding<ImpactSignal>): number => episodes.at(-1)!.toMs;

export function deviationOf(finding: DamageFinding<ImpactSignal>, { fromMs }: TimeSpan): Deviation {
  const { signal, band: range, episodes } = finding;
  const { figure, unit, rule, stepMs } = signal;
  const divisor = rule.isCount ? stepMs / 1000 : 1;
  const beganMs = Math.max(fromMs, episodes[0]!.fromMs);
  const worstValues = episodes.map(({ worst }) => worst / divisor);
  const forMs = Math.round(Math.max(stepMs, endOfFinding(finding) - beganMs));
  return { figure, unit, before: range.usual / divisor, worst: worstOf(rule, worstValues), afterMs: Math.round(beganMs - fromMs), forMs };
}

export function damageOf(finding: DamageFinding<EndpointSignal>, span: TimeSpan): EndpointDeviation {
  const { of: group, kind, request } = finding.signal;
  return { group, kind, ...(request !== undefined && { request }), ...deviationOf(finding, span) };
}
