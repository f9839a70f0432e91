// Attributes damage to a fault if it begins during the fault, soon after it, or soon after other damage from it. This
// is correlation in time only; it cannot establish a cause.

import { type Band, bandOf, type Episode, episodesOf, worstOf } from './band.ts';
import type { Signal } from './signals.ts';
import type { Departure } from './types.ts';

/** Media quality is scored every five seconds, and endpoints that reconnect at the same time cause a second wave. */
const LATE_MS = 10_000;
/** Failures are recorded when their timeouts expire, which takes 32 s in SIP. */
const FAILURES_LATE_MS = 35_000;
/** An event is recorded in a window that began up to this long before it. */
export const WINDOW_MS = 1000;

/** A span of swarm time. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The span from injection to healing, and the period around it that is observed. */
export interface Watch extends Span {
  readonly untilMs: number;
  /** The spans from earlier faults until their recovery. They are excluded from the normal range. */
  readonly troubled: readonly Span[];
}

export interface Finding<S extends Signal> {
  readonly signal: S;
  readonly band: Band;
  /** At least one episode. */
  readonly episodes: readonly Episode[];
}

const isBefore = (atMs: number, stepMs: number, momentMs: number): boolean => atMs + stepMs + WINDOW_MS <= momentMs;

/** Returns true if a timeline point can overlap a span. */
export const touches = (atMs: number, stepMs: number, { fromMs, toMs }: Span): boolean => !isBefore(atMs, stepMs, fromMs) && atMs < toMs;

export const isCalm = (atMs: number, stepMs: number, { fromMs, troubled }: Watch): boolean =>
  isBefore(atMs, stepMs, fromMs) && !troubled.some((span) => touches(atMs, stepMs, span));

/** Returns true for a point between the start of this fault and the start of the next one. */
export const isWatched = (atMs: number, stepMs: number, { fromMs, untilMs }: Watch): boolean =>
  !isBefore(atMs, stepMs, fromMs) && isBefore(atMs, stepMs, untilMs);

/** Sorts the findings by start time, and otherwise in the order of `signals`. */
export function findingsOf<S extends Signal>(signals: readonly S[], watch: Watch): Finding<S>[] {
  const all = signals.flatMap((signal) => {
    const { readings, rule, stepMs } = signal;
    const calm = readings.filter(({ atMs }) => isCalm(atMs, stepMs, watch));
    const band = bandOf(calm, rule);
    const watched = readings.filter(({ atMs }) => isWatched(atMs, stepMs, watch));
    return band === null ? [] : episodesOf(band, watched, stepMs).map((episode) => ({ signal, band, episode }));
  });
  const findings = new Map<S, Finding<S>>();
  let reachMs = watch.toMs;
  for (const { signal, band, episode } of all.sort((left, right) => left.episode.fromMs - right.episode.fromMs)) {
    const isFailure = signal.rule.isCount && signal.rule.worse === 'more';
    if (episode.fromMs > reachMs + (isFailure ? FAILURES_LATE_MS : LATE_MS)) continue;
    reachMs = Math.max(reachMs, episode.toMs);
    findings.set(signal, { signal, band, episodes: [...(findings.get(signal)?.episodes ?? []), episode] });
  }
  return [...findings.values()];
}

export const endOfFinding = ({ episodes }: Finding<Signal>): number => episodes.at(-1)!.toMs;

export function departureOf(finding: Finding<Signal>, { fromMs }: Span): Departure {
  const { signal, band, episodes } = finding;
  const { figure, unit, rule, stepMs } = signal;
  const per = rule.isCount ? stepMs / 1000 : 1;
  const beganMs = Math.max(fromMs, episodes[0]!.fromMs);
  const depths = episodes.map(({ worst }) => worst / per);
  const forMs = Math.round(Math.max(stepMs, endOfFinding(finding) - beganMs));
  return { figure, unit, before: band.usual / per, worst: worstOf(rule, depths), afterMs: Math.round(beganMs - fromMs), forMs };
}
