// What a fold took for granted while it was made: who won claims, who is a scout, where nodes are, that every window was
// of this run. A coordinator knows these only as far as its log has come. So a kept fold stands in for its windows only
// when the facts at the end give every answer again that it was given.

import { type Aggregate, type AggregateInit, hasStaleClaims } from './aggregate.ts';
import type { Span } from './analysis/types.ts';
import { isHostSeries } from './host-tracks.ts';
import { PLACE_LABELS, type PlaceRules } from './places.ts';
import type { Window } from './stats-types.ts';

/** What the facts of a run say about its windows. */
export interface FoldTerms {
  readonly rules: AggregateInit;
  /** The run's nodes, each with the number of its last window or 0. Empty = not known. */
  readonly members: ReadonlyMap<string, number>;
  /** When there can have been load (swarm time). */
  readonly possible: Span;
}

/** Null = the answer changed on the way. */
type Answers<T> = Map<string, T | null>;

export interface Premises {
  readonly placeByNode: Answers<string>;
  readonly isScoutByNode: Answers<boolean>;
  readonly isKeptByMetric: Answers<boolean>;
  /** Of windows with load. */
  endMsMin: number;
  startMsMax: number;
  /** Set when windows were doubtful or damaged: what came of them holds for these bounds, and without further windows. */
  settledFor: string | null;
}

/** A program may invent metric names. A fold that reached so many cannot be checked. */
const METRICS_MAX = 20_000;

export const createPremises = (): Premises => ({
  placeByNode: new Map(),
  isScoutByNode: new Map(),
  isKeptByMetric: new Map(),
  endMsMin: Number.POSITIVE_INFINITY,
  startMsMax: Number.NEGATIVE_INFINITY,
  settledFor: null,
});

function note<T>(answers: Answers<T>, question: string, answer: T): void {
  const before = answers.get(question);
  if (before !== answer) answers.set(question, before === undefined ? answer : null);
}

const areGivenAgain = <T>(answers: Answers<T>, ask: (question: string) => T): boolean =>
  answers.entries().every(([question, answer]) => ask(question) === answer);

const placeText = (places: PlaceRules, node: string): string => JSON.stringify(PLACE_LABELS.map((label) => places.labelsOf(node)[label]));

export const boundsText = ({ members, possible }: FoldTerms): string => JSON.stringify([[...members], possible]);

export function noteRules(premises: Premises, { places, isScout }: AggregateInit, node: string, { load, series }: Window): void {
  if (load.length === 0 && !series.some(isHostSeries)) note(premises.isScoutByNode, node, isScout?.(node) === true);
  if (places === undefined) return;
  note(premises.placeByNode, node, placeText(places, node));
  if (premises.isKeptByMetric.size >= METRICS_MAX) return;
  for (const { metric } of series) note(premises.isKeptByMetric, metric, places.isKept(metric));
}

export function noteLoadTimes(premises: Premises, { startMs, durationMs }: Window): void {
  premises.endMsMin = Math.min(premises.endMsMin, startMs + durationMs);
  premises.startMsMax = Math.max(premises.startMsMax, startMs);
}

function hasSamePlaces({ placeByNode, isKeptByMetric }: Premises, places: PlaceRules): boolean {
  if (placeByNode.size === 0 || isKeptByMetric.size >= METRICS_MAX) return false;
  return areGivenAgain(placeByNode, (node) => placeText(places, node)) && areGivenAgain(isKeptByMetric, places.isKept);
}

/** Why the windows would come to something else under these terms; null = they would not. `hasTail`: more are to follow. */
export function brokenPremise(premises: Premises, aggregate: Aggregate, terms: FoldTerms, hasTail: boolean): string | null {
  const { rules, members, possible } = terms;
  if (hasStaleClaims(aggregate, rules.isWinner)) return 'it counts other claims than the run does';
  if (!areGivenAgain(premises.isScoutByNode, (node) => rules.isScout?.(node) === true)) return 'it knows other scouts than the run does';
  if (rules.places !== undefined && !hasSamePlaces(premises, rules.places)) return 'it has other places than the run has';
  if (premises.settledFor !== null)
    return !hasTail && premises.settledFor === boundsText(terms) ? null : 'doubtful windows have to be judged again';
  if (members.size > 0 && aggregate.nodes.keys().some((node) => !members.has(node))) return 'it has nodes that the run does not know';
  return premises.endMsMin < possible.fromMs || premises.startMsMax > possible.toMs ? 'it has load at a time when the run had none' : null;
}
