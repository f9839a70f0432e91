// Records the assumptions under which an aggregate was built: which claims won, which nodes are scouts, where the nodes
// are, and that every window belongs to this run. A coordinator knows these only up to its position in the log. A
// checkpointed aggregate can therefore replace its windows only if the run's final facts confirm every assumption.

import { type Aggregate, type AggregateInit, hasStaleClaims } from './aggregate.ts';
import type { Span } from './analysis/types.ts';
import { isHostSeries } from './host-tracks.ts';
import { PLACE_LABELS, type PlaceRules } from './places.ts';
import type { Window } from './stats-types.ts';

/** The facts of a run that determine how its windows are aggregated. */
export interface FoldTerms {
  readonly rules: AggregateInit;
  /** The run's nodes, each with the number of its last window or 0. Empty if unknown. */
  readonly members: ReadonlyMap<string, number>;
  /** The span of swarm time in which there can have been load. */
  readonly possible: Span;
}

/** Null means that the result changed while the aggregate was built. */
type Answers<T> = Map<string, T | null>;

export interface Premises {
  readonly placeByNode: Answers<string>;
  readonly isScoutByNode: Answers<boolean>;
  readonly isKeptByMetric: Answers<boolean>;
  /** The earliest end and the latest start of any window with load. */
  endMsMin: number;
  startMsMax: number;
  /** Set if windows were suspect or corrupt. The aggregate is then valid only for these limits, and without further windows. */
  settledFor: string | null;
}

/** A program can create any number of metric names. An aggregate that reached this many cannot be verified. */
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

/**
 * Returns why the windows would give a different aggregate under these facts, or null if they would not. `hasTail`
 * means that more windows follow.
 */
export function brokenPremise(premises: Premises, aggregate: Aggregate, terms: FoldTerms, hasTail: boolean): string | null {
  const { rules, members, possible } = terms;
  if (hasStaleClaims(aggregate, rules.isWinner)) return 'it counts different claims than the run';
  if (!areGivenAgain(premises.isScoutByNode, (node) => rules.isScout?.(node) === true)) return 'it has different scouts than the run';
  if (rules.places !== undefined && !hasSamePlaces(premises, rules.places)) return 'it has different locations than the run';
  if (premises.settledFor !== null)
    return !hasTail && premises.settledFor === boundsText(terms) ? null : 'suspect windows must be evaluated again';
  if (members.size > 0 && aggregate.nodes.keys().some((node) => !members.has(node))) return 'it has nodes that are not part of the run';
  return premises.endMsMin < possible.fromMs || premises.startMsMax > possible.toMs ? 'it has load at a time when the run had none' : null;
}
