// Records the assumptions under which an aggregate was built: which claims won, which nodes are scouts, where the nodes
// are, and that every window belongs to this run. A coordinator knows these only up to its position in the log. A
// checkpointed aggregate can therefore replace its windows only if the run's final facts confirm every assumption.

import type { Window } from '../../../stats/stats-types.ts';
import { type Aggregate, type AggregateInit, hasStaleClaims } from '../../measure/aggregate.ts';
import { isHostSeries } from '../../measure/host-tracks.ts';
import { LOCATION_LABELS, type LocationRules } from '../../measure/locations.ts';
import type { AnalysisPeriod } from '../../schemas/analysis-types.ts';

/** The facts of a run that determine how its windows are aggregated. */
export interface AggregationFacts {
  readonly rules: AggregateInit;
  /** The run's nodes, each with the number of its last window or 0. Empty if unknown. */
  readonly members: ReadonlyMap<string, number>;
  /** The span of swarm time in which there can have been load. */
  readonly possible: AnalysisPeriod;
  /** Applied to each stored window as it is read. */
  readonly upgradeWindow?: ((window: Window) => Window) | undefined;
}

/** Null means that the result changed while the aggregate was built. */
type RecordedResults<T> = Map<string, T | null>;

export interface AggregatePreconditions {
  readonly placeByNode: RecordedResults<string>;
  readonly isScoutByNode: RecordedResults<boolean>;
  readonly isKeptByMetric: RecordedResults<boolean>;
  /** The earliest end and the latest start of any window with load. */
  endMsMin: number;
  startMsMax: number;
  /** Set if windows were suspect or corrupt. The aggregate is then valid only for these limits, and without further windows. */
  settledFor: string | null;
}

/** A program can create any number of metric names. An aggregate that reached this many cannot be verified. */
const METRICS_MAX = 20_000;

export const createPreconditions = (): AggregatePreconditions => ({
  placeByNode: new Map(),
  isScoutByNode: new Map(),
  isKeptByMetric: new Map(),
  endMsMin: Number.POSITIVE_INFINITY,
  startMsMax: Number.NEGATIVE_INFINITY,
  settledFor: null,
});

function recordResult<T>(results: RecordedResults<T>, key: string, result: T): void {
  const previous = results.get(key);
  if (previous !== result) results.set(key, previous === undefined ? result : null);
}

const stillHold = <T>(results: RecordedResults<T>, lookUp: (key: string) => T): boolean =>
  results.entries().every(([key, result]) => lookUp(key) === result);

const locationText = (locationRules: LocationRules, node: string): string =>
  JSON.stringify(LOCATION_LABELS.map((label) => locationRules.labelsOf(node)[label]));

export const limitsText = ({ members, possible }: AggregationFacts): string => JSON.stringify([[...members], possible]);

export function recordRules(
  preconditions: AggregatePreconditions,
  { places: locationRules, isScout }: AggregateInit,
  node: string,
  { load, series }: Window,
): void {
  if (load.length === 0 && !series.some(isHostSeries)) recordResult(preconditions.isScoutByNode, node, isScout?.(node) === true);
  if (locationRules === undefined) return;
  recordResult(preconditions.placeByNode, node, locationText(locationRules, node));
  if (preconditions.isKeptByMetric.size >= METRICS_MAX) return;
  for (const { metric } of series) recordResult(preconditions.isKeptByMetric, metric, locationRules.isKept(metric));
}

export function recordLoadTimes(preconditions: AggregatePreconditions, { startMs, durationMs }: Window): void {
  preconditions.endMsMin = Math.min(preconditions.endMsMin, startMs + durationMs);
  preconditions.startMsMax = Math.max(preconditions.startMsMax, startMs);
}

function hasSameLocations({ placeByNode, isKeptByMetric }: AggregatePreconditions, locationRules: LocationRules): boolean {
  if (placeByNode.size === 0 || isKeptByMetric.size >= METRICS_MAX) return false;
  return stillHold(placeByNode, (node) => locationText(locationRules, node)) && stillHold(isKeptByMetric, locationRules.isKept);
}

/**
 * Returns why the windows would give a different aggregate under these facts, or null if they would not. `hasTail`
 * means that more windows follow.
 */
export function violatedPrecondition(
  preconditions: AggregatePreconditions,
  aggregate: Aggregate,
  facts: AggregationFacts,
  hasTail: boolean,
): string | null {
  const { rules, members, possible } = facts;
  if (hasStaleClaims(aggregate, rules.isWinner)) return 'it counts different claims than the run';
  if (!stillHold(preconditions.isScoutByNode, (node) => rules.isScout?.(node) === true)) return 'it has different scouts than the run';
  if (rules.places !== undefined && !hasSameLocations(preconditions, rules.places)) return 'it has different locations than the run';
  if (preconditions.settledFor !== null)
    return !hasTail && preconditions.settledFor === limitsText(facts) ? null : 'suspect windows must be evaluated again';
  if (members.size > 0 && aggregate.nodes.keys().some((node) => !members.has(node))) return 'it has nodes that are not part of the run';
  return preconditions.endMsMin < possible.fromMs || preconditions.startMsMax > possible.toMs
    ? 'it has load at a time when the run had none'
    : null;
}
