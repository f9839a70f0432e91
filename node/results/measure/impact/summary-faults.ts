// Builds the faults section of a summary: every injection with its measured impact, and the result of each search.

import { type Injection, mayBeBroken } from '../../../core/fault-injection.ts';
import type { FaultsSummary, InjectionSummary, SearchFinding, SearchRound } from '../../schemas/impact-types.ts';
import { IMPACT_METHOD } from '../signals/normal-range.ts';
import type { SummaryFacts } from '../summary-facts.ts';
import { missOf, totalHitsOf } from './hits.ts';
import type { MeasuredInjection } from './measure.ts';

function injectionSummary(play: Injection, measured: MeasuredInjection | undefined, t0Ms: number): InjectionSummary {
  const { name, type, text, isByHand, round, skipped } = play;
  const settled = measured?.recovery ?? play.settled;
  const [hits, miss] = [totalHitsOf(play), missOf(play)];
  const atSwarmMs = measured?.span.fromMs ?? play.dueSwarmMs;
  return {
    name,
    type,
    text,
    isByHand,
    round,
    atMs: atSwarmMs === null ? null : Math.round(atSwarmMs - t0Ms),
    forMs: measured === undefined ? play.forMs : Math.round(measured.span.toMs - measured.span.fromMs),
    ...(play.hosts.some(mayBeBroken) ? { isLengthUnknown: true } : {}),
    skipped,
    ...(hits === undefined ? {} : { hits }),
    ...(miss === undefined ? {} : { miss }),
    hosts: play.hosts.map(({ name, state, touched, hits, killed, why, commands }) => ({
      name,
      state,
      touched,
      ...(hits === undefined ? {} : { hits: { unit: hits.unit, count: hits.count } }),
      ...(killed === undefined ? {} : { killed }),
      why,
      commands,
    })),
    settled: settled === null ? null : { isSteady: settled.isSteady, atMs: Math.round(settled.atSwarmMs - t0Ms), why: settled.why },
    impact: measured?.impact ?? null,
  };
}

function roundOf(measured: MeasuredInjection | undefined): SearchRound | null {
  if (measured === undefined) return null;
  const { round, forMs, hosts } = measured.injection;
  return { round: round ?? 1, forMs, hosts: hosts.filter(({ appliedSwarmMs }) => appliedSwarmMs !== null).length };
}

/**
 * Classifies the rounds by the steady state, as the search itself did. A round that the end of the run cut short counts
 * neither as survived nor as broken.
 */
function searchesOf(measured: readonly MeasuredInjection[]): SearchFinding[] {
  const searched = measured.filter(({ injection }) => injection.round !== null);
  return [...Map.groupBy(searched, ({ injection }) => injection.name)].map(([name, rounds]) => ({
    name,
    survived: roundOf(rounds.findLast(({ recovery, impact }) => recovery?.isSteady ?? impact.recoveryMs !== null)),
    broke: roundOf(rounds.find(({ recovery }) => recovery?.isSteady === false)),
  }));
}

/** Returns null for a run without faults. */
export function faultsSummary(
  { injections = [], t0SwarmMs }: SummaryFacts,
  measured: readonly MeasuredInjection[],
  stepMs: number,
): FaultsSummary | null {
  if (injections.length === 0) return null;
  const byInjection = new Map(measured.map((entry) => [entry.injection, entry]));
  const summaries = injections.map((play) => injectionSummary(play, byInjection.get(play), t0SwarmMs ?? 0));
  return { method: IMPACT_METHOD, stepMs, plays: summaries, searches: searchesOf(measured) };
}
