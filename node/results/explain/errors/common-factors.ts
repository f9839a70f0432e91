// Finds what the failures of a group have in common: a server, a backend, a transport, a node, a region or a meeting. Each value's
// failures are compared with those expected if all values of its scope failed at the same rate. Failures of one user or
// connection are not independent, so the counts are first reduced to Kish's effective sample size.

import {
  type AttemptTally,
  type AttemptUnit,
  addToTallies,
  DIMENSIONS,
  type Dimension,
  type ScopedTallies,
} from '../../../stats/attempt-rows.ts';
import { type ConcentrationCriteria, concentrationOf, type ExposedCount } from '../../../stats/concentration.ts';
import { formatCount, formatPercent, truncatedList } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { GroupAttempts } from '../../measure/attempts.ts';
import { type NodeErrors, nodesWithOwnErrors } from '../../measure/node-errors.ts';
import type { NodeFacts } from '../../measure/summary-facts.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { areMostlyConsecutive, isMostlyOutside, periodsOfAlternatives } from './coincidences.ts';

type CommonFactor = NonNullable<Summary['errors']['commonFactors']>[number];
type Nodes = readonly Pick<NodeFacts, 'node' | 'name' | 'labels'>[];

/** For each dimension of each group. */
const CRITERIA: ConcentrationCriteria = { significance: 1e-3, countFractionMin: 0.5, rateRatioMin: 3 };
/** Of all failures of the group, including those whose value is unknown. */
const EXPLAINED_FRACTION_MIN = 0.5;
/** These are assigned in rotation, as data rows are, so all users of a bad row may share one value. */
const ASSIGNED_DIMENSIONS: ReadonlySet<Dimension> = new Set(['node', 'region']);
/** A cause with less than this fraction of a bad meeting's failures may have nothing to do with the meeting. */
const MEETING_CAUSE_FRACTION_MIN = 0.25;
const VALUES_SHOWN = 3;
/** Evidence that differs by less is equal, apart from rounding. */
const EVIDENCE_MARGIN = 1e-6;

const sumOf = (tallies: readonly AttemptTally[]): AttemptTally => ({
  attempts: tallies.reduce((sum, { attempts }) => sum + attempts, 0),
  failures: tallies.reduce((sum, { failures }) => sum + failures, 0),
});

function talliesOf({ dimensions }: GroupAttempts, dimension: Dimension, nodes: Nodes): ScopedTallies {
  if (dimension !== 'node' && dimension !== 'region') return dimensions.get(dimension)?.scopes ?? new Map();
  const byNode = dimensions.get('node')?.scopes.get('');
  const scopes: ScopedTallies = new Map();
  for (const { node, name, labels } of nodes) {
    const tally = byNode?.get(node);
    const value = dimension === 'node' ? name : labels.region;
    if (tally !== undefined && value !== undefined) addToTallies(scopes, '', value, tally);
  }
  return scopes;
}

/**
 * A backend may identify itself differently when it rejects a call, for example by its private address. About half of
 * the values then never succeed, although the backends are alike.
 */
function isComparable(unit: AttemptUnit, dimension: Dimension, tallies: readonly AttemptTally[]): boolean {
  if (tallies.length < 2) return false;
  if (unit !== 'call' || (dimension !== 'backend' && dimension !== 'backend-name')) return true;
  const withoutSuccess = tallies.filter(({ attempts, failures }) => failures === attempts);
  return withoutSuccess.length <= tallies.length / 3;
}

/**
 * If a load balancer moves users between its backends, the failures of a user or connection are dependent only during one
 * visit. The result is Kish's design effect for visits of geometrically distributed length.
 */
const visitDesignEffect = ({ attempts, backends }: GroupAttempts, dimension: Dimension): number =>
  dimension === 'backend-name' && backends !== undefined ? (2 * attempts) / backends.moves - 1 : Number.POSITIVE_INFINITY;

function candidateOf(
  totals: GroupAttempts,
  dimension: Dimension,
  nodes: Nodes,
  squares: number,
): { factor: CommonFactor; evidence: number } | null {
  const scopes = [...talliesOf(totals, dimension, nodes).values()];
  const rowSquares = ASSIGNED_DIMENSIONS.has(dimension) ? totals.rowSquares : 0;
  const designEffect = Math.max(1, Math.min(Math.max(squares, rowSquares) / totals.failures, visitDesignEffect(totals, dimension)));
  const counts = new Map<string, ExposedCount>();
  for (const scope of scopes) {
    const tallies = [...scope.values()];
    if (!isComparable(totals.unit, dimension, tallies)) continue;
    const ofScope = sumOf(tallies);
    for (const [value, { attempts, failures }] of scope) {
      const { count = 0, exposure = 0 } = counts.get(value) ?? {};
      const expectedFailures = (attempts * ofScope.failures) / ofScope.attempts;
      counts.set(value, { count: count + failures / designEffect, exposure: exposure + expectedFailures });
    }
  }
  const { keys, evidence } = concentrationOf(counts, CRITERIA);
  const named = sumOf(scopes.flatMap((scope) => keys.flatMap((value) => scope.get(value) ?? [])));
  if (named.failures < totals.failures * EXPLAINED_FRACTION_MIN) return null;
  const { group, unit, attempts: attemptsTotal, failures: failuresTotal } = totals;
  const values = keys.sort((left, right) => left.localeCompare(right, 'en', { numeric: true }));
  return { evidence, factor: { group, unit, dimension, values, ...named, attemptsTotal, failuresTotal } };
}

function isCoincidence({ dimension, values }: CommonFactor, totals: GroupAttempts, nodes: Nodes, nodeErrors: NodeErrors): boolean {
  if (dimension === 'meeting') return areMostlyConsecutive(values);
  const loads = nodeErrors.get(totals.group)?.endpointMs;
  if (loads === undefined) return false;
  if (dimension === 'node' || dimension === 'region') {
    const others = nodes.filter(({ name, labels }) => !values.includes(dimension === 'node' ? name : (labels.region ?? '')));
    const periods = others.flatMap(({ node }) => loads.get(node) ?? []);
    return isMostlyOutside(totals, periods);
  }
  const endpointMs = loads.values().reduce((total, { sum }) => total + sum, 0);
  return isMostlyOutside(totals, periodsOfAlternatives(totals, dimension, values, endpointMs));
}

/** Returns the factor that chance explains least. `squares` is the sum of the squared sizes of the clusters of failures. */
function strongestFactor(totals: GroupAttempts, dimensions: readonly Dimension[], nodes: Nodes, squares: number): CommonFactor | undefined {
  const candidates = dimensions.flatMap((dimension) => candidateOf(totals, dimension, nodes, squares) ?? []);
  const evidenceMax = Math.max(...candidates.map(({ evidence }) => evidence));
  return candidates.find(({ evidence }) => evidence >= evidenceMax - EVIDENCE_MARGIN)?.factor;
}

/** Returns what the failed meetings have in common, such as the server that hosts them. Each meeting is one cluster. */
function factorOfMeetings(totals: GroupAttempts, nodes: Nodes): CommonFactor | undefined {
  const meetings = [...talliesOf(totals, 'meeting', nodes).values()].flatMap((scope) => [...scope.values()]);
  const squares = meetings.reduce((sum, { failures }) => sum + failures ** 2, 0);
  const dimensions = DIMENSIONS.filter((dimension) => dimension !== 'meeting');
  return strongestFactor(totals, dimensions, nodes, Math.max(squares, totals.squares));
}

/** Returns at most one factor for each group and unit. */
export function commonFactorsOf({ attempts, nodeErrors }: Aggregate, nodes: Nodes): CommonFactor[] {
  const failing = [...(attempts ?? [])].filter(([, { failures }]) => failures > 0).sort(([left], [right]) => (left < right ? -1 : 1));
  return failing.flatMap(([, totals]) => {
    const strongest = strongestFactor(totals, DIMENSIONS, nodes, totals.squares);
    const factor = strongest?.dimension === 'meeting' ? (factorOfMeetings(totals, nodes) ?? strongest) : strongest;
    return factor === undefined || isCoincidence(factor, totals, nodes, nodeErrors) ? [] : factor;
  });
}

/** Omits the causes that a bad meeting explains, so that the few nodes that ran its participants are not blamed for them. */
export function withoutMeetingErrors({ nodeErrors, errors }: Aggregate, factors: readonly CommonFactor[]): NodeErrors {
  const remaining = new Map(nodeErrors);
  for (const { group, dimension, failures, failuresTotal } of factors) {
    const ofGroup = remaining.get(group);
    if (dimension !== 'meeting' || ofGroup === undefined) continue;
    const unrelatedCountMax = Math.max(failuresTotal - failures, failures * MEETING_CAUSE_FRACTION_MIN);
    const byCause = new Map(ofGroup.byCause);
    for (const error of errors.values())
      if (error.group === group && error.side === 'target' && error.count > unrelatedCountMax) byCause.delete(error.cause);
    remaining.set(group, { ...ofGroup, byCause });
  }
  return remaining;
}

/** Whether the `node-trouble` note already names the nodes of this factor. */
export function isNodeTrouble({ group, dimension, values }: CommonFactor, nodeErrors: NodeErrors, nodes: Nodes): boolean {
  if (dimension !== 'node') return false;
  const troubled = nodesWithOwnErrors(nodeErrors, group);
  return nodes.every(({ node, name }) => troubled.has(node) || !values.includes(name));
}

const PHRASES: Readonly<Record<Dimension, readonly [relation: string, verb: string]>> = {
  server: ['went to server', 'received'],
  backend: ['went to backend', 'received'],
  'backend-name': ['went to backend', 'received'],
  transport: ['were assigned to transport', 'had'],
  node: ['came from node', 'made'],
  region: ['came from region', 'made'],
  meeting: ['were in meeting', 'had'],
};

export function commonFactorText({
  group,
  unit,
  dimension,
  values,
  attempts,
  failures,
  attemptsTotal,
  failuresTotal,
}: CommonFactor): string {
  const [relation, verb] = PHRASES[dimension];
  const failureShare = failures === failuresTotal ? 'all' : `${formatPercent(failures / failuresTotal)} of the`;
  const subject = `${failureShare} ${formatCount(failuresTotal)} failed ${unit}s`;
  const names = truncatedList(values, VALUES_SHOWN);
  const comparison = `which ${verb} ${formatPercent(attempts / attemptsTotal)} of the ${unit}s`;
  // A proxy that rejects attempts under its private address or its own name looks like a backend that accepts none.
  const mayBeProxy = dimension === (unit === 'call' ? 'backend' : 'backend-name') && failures === attempts;
  const identity = unit === 'call' ? 'an address' : 'a name';
  const caveat = mayBeProxy ? `; no ${unit} succeeded there, so it may also be ${identity} of the proxy` : '';
  return `${subject} ${relation}${values.length > 1 ? 's' : ''} ${names}, ${comparison}${caveat} (${group})`;
}
