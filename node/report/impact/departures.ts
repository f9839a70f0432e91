// Which damage belongs to a fault: what begins while it is on, or soon after it or after other damage of it. Nothing here
// can know a cause; it knows only that figures left their bands then.

import { type Band, bandOf, type Episode, episodesOf, worstOf } from './band.ts';
import type { Signal } from './signals.ts';
import type { Departure } from './types.ts';

/** Media are judged every five seconds, and those who come back all at once make a second wave. */
const LATE_MS = 10_000;
/** Failures are told when their timeouts are over: SIP's is 32 s. */
const FAILURES_LATE_MS = 35_000;
/** What happens is in the window that began up to so long before. */
export const WINDOW_MS = 1000;

/** In swarm time. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** From applied to healed, and what is looked at around that. */
export interface Watch extends Span {
  readonly untilMs: number;
  /** Of earlier faults, until they were got over: no band is made of these. */
  readonly troubled: readonly Span[];
}

export interface Finding<S extends Signal> {
  readonly signal: S;
  readonly band: Band;
  /** At least one. */
  readonly episodes: readonly Episode[];
}

const isBefore = (atMs: number, stepMs: number, momentMs: number): boolean => atMs + stepMs + WINDOW_MS <= momentMs;

/** Whether a point may have something of a span. */
export const touches = (atMs: number, stepMs: number, { fromMs, toMs }: Span): boolean => !isBefore(atMs, stepMs, fromMs) && atMs < toMs;

export const isCalm = (atMs: number, stepMs: number, { fromMs, troubled }: Watch): boolean =>
  isBefore(atMs, stepMs, fromMs) && !troubled.some((span) => touches(atMs, stepMs, span));

/** What is not yet of the next fault. */
export const isWatched = (atMs: number, stepMs: number, { fromMs, untilMs }: Watch): boolean =>
  !isBefore(atMs, stepMs, fromMs) && isBefore(atMs, stepMs, untilMs);

/** By their beginnings, and else in the order of `signals`. */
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
