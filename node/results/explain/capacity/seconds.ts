// Converts the windows of one capacity search step into per-second values for the whole swarm, and evaluates thresholds
// on them with the same code as a run. Windows of different nodes need not be aligned, so each contributes to a second
// in proportion to its overlap.

import type { NodeId } from '../../../core/messages.ts';
import { metricsNamed, recordedNames } from '../../../stats/call-metric-aliases.ts';
import type { DefaultThreshold } from '../../../stats/default-thresholds.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { FAULT_METRICS } from '../../../stats/metrics/fault-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { MetricDeclaration, RequestRows, Window } from '../../../stats/stats-types.ts';
import { satisfiesThreshold, type Threshold } from '../../../stats/threshold-syntax.ts';
import type { DeclaredGroup } from '../../judge/account/judge.ts';
import { evaluateThresholds } from '../../judge/threshold-eval.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../measure/aggregate.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';
import { addSums, type RequestRules, type RequestSums, requestCount, requestName } from '../../measure/request-tally.ts';
import { streamSamplesOf } from './delivery.ts';
import type { EvaluatedThreshold, SwarmSecond } from './types.ts';

export interface DecodedNodeWindow {
  readonly node: NodeId;
  readonly window: Window;
}

/** Fraction of one node's second that may be missing. */
const MISSING_FRACTION_MAX = 0.25;
const PLAN_METRICS = new Set([METRIC.active, METRIC.planned, METRIC.cost, METRIC.costPerHour, ...FAULT_METRICS.map(({ name }) => name)]);

/** Excludes thresholds on faults, cost or the size of the load. Also excludes minimum counts, which fail when the load is too low. */
export function isCapacityThreshold({ metric, aggregation, operator, limit }: Threshold, metrics: readonly MetricDeclaration[]): boolean {
  const isAmount = aggregation.name === 'count' || metricsNamed(metric, metrics)[0]?.kind === 'counter';
  return !PLAN_METRICS.has(metric) && (!isAmount || satisfiesThreshold(operator, 0, limit));
}

function countRequests({ series }: Window, rules: RequestRules): { successful: number; answered: number; sumMs: number } {
  const kinds = new Map<RequestRows, RequestSums & { answered: number }>();
  let sumMs = 0;
  for (const { metric, tags, data } of series) {
    for (const rule of rules.get(metric) ?? []) {
      if (data.kind === 'gauge' || requestName(rule, tags) === null) continue;
      const sums = kinds.getOrInsertComputed(rule.rows, () => ({ answered: 0, counted: 0, judged: 0, failed: 0 }));
      if (data.kind === 'trend') {
        sums.answered += data.count;
        sumMs += data.sum;
      } else addSums(sums, rule.part, data);
    }
  }
  const kindSums = [...kinds.values()];
  const successful = sum(kindSums.map((sums) => requestCount(sums.answered, sums) - sums.failed));
  return { successful, answered: sum(kindSums.map(({ answered }) => answered)), sumMs };
}

export interface SecondAggregationConfig {
  readonly rules: RequestRules;
  /** Groups without an arrival rate. In the other groups, an endpoint is expected to leave when it finishes. */
  readonly userGroups: ReadonlySet<string>;
}

/** Aggregates the second that starts at `fromMs` (swarm time) over the nodes that generate load. */
export function aggregateSecond(
  windows: readonly DecodedNodeWindow[],
  nodes: ReadonlySet<NodeId>,
  fromMs: number,
  config: SecondAggregationConfig,
): SwarmSecond {
  const { rules, userGroups } = config;
  const parts = windows.flatMap(({ node, window }) => {
    const overlapMs = Math.min(fromMs + 1000, window.startMs + window.durationMs) - Math.max(fromMs, window.startMs);
    return overlapMs > 0 && nodes.has(node) ? [{ ...window, ...countRequests(window, rules), overlapMs }] : [];
  });
  type Read = (part: (typeof parts)[number]) => number;
  const amount = (read: Read): number => sum(parts.map((part) => (read(part) * part.overlapMs) / part.durationMs));
  const level = (read: Read): number => sum(parts.map((part) => (read(part) * part.overlapMs) / 1000));
  const answered = amount((part) => part.answered);
  const tainted = parts.flatMap(({ health, errors }) => [
    ...health.tainted,
    ...errors.filter(({ side }) => side === 'generator').map(({ cause }) => cause),
  ]);
  if (level(() => 1) < nodes.size - MISSING_FRACTION_MAX) tainted.push('measurements are missing');
  const isOnlyLag = tainted.length === sum(parts.map(({ health }) => health.tainted.length));
  return {
    throughputPerS: amount(({ successful }) => successful),
    latencyMs: answered === 0 ? null : amount(({ sumMs }) => sumMs) / answered,
    active: level(({ load }) => sum(load.map(({ active }) => active))),
    started: amount(({ load }) => sum(load.map(({ started }) => started))),
    failed: amount(({ load }) => sum(load.map(({ group, failed }) => (userGroups.has(group) ? failed : 0)))),
    absent: level(({ load }) => sum(load.map(({ group, owned, active }) => (userGroups.has(group) ? Math.max(0, owned - active) : 0)))),
    cpuCores: level(({ health }) => health.cpuCores),
    streams: parts.flatMap((part) => streamSamplesOf(part, part.overlapMs / part.durationMs)),
    tainted,
    taintedFraction: isOnlyLag ? level(({ health }) => Math.sign(health.tainted.length)) / nodes.size : 1,
  };
}

export interface CapacityCriteria {
  readonly thresholds: readonly Threshold[];
  readonly metrics: readonly MetricDeclaration[];
  readonly groups?: readonly DeclaredGroup[];
  readonly defaultThresholds?: readonly DefaultThreshold[] | undefined;
}

/** Adds the sample count to the result for a rate. A call that has started and not failed counts as successful. */
function withSamples(
  result: EvaluatedThreshold,
  { metric, tags, operator }: Threshold,
  aggregate: Aggregate,
  { metrics }: CapacityCriteria,
): EvaluatedThreshold {
  const declared = metricsNamed(metric, metrics);
  if (declared[0]?.kind !== 'rate') return result;
  const countsOf = (name: string): { pass: number; total: number } => {
    const found = selectMetric(aggregate, name, tags, recordedNames(name, metrics));
    return found?.kind === 'rate' ? found : { pass: 0, total: found?.kind === 'counter' ? found.sum : 0 };
  };
  const { pass, total } = countsOf(metric);
  const starts = new Set(declared.flatMap(({ startedBy }) => startedBy ?? []));
  const samples = Math.max(total, sum([...starts].map((name) => countsOf(name).total)));
  if (samples === 0) return result;
  return {
    ...result,
    samples,
    observed: pass / samples,
    state: satisfiesThreshold(operator, pass / samples, result.limit) ? 'pass' : 'fail',
  };
}

/** Aggregates the windows whose midpoint lies in this range of swarm time. */
export function aggregateInterval(
  windows: readonly DecodedNodeWindow[],
  criteria: CapacityCriteria,
  fromMs: number,
  untilMs: number,
): Aggregate {
  const aggregate = createAggregate({ isWinner: () => true, selectors: () => criteria.thresholds, metrics: () => criteria.metrics });
  for (const { node, window } of windows) {
    const middleMs = window.startMs + window.durationMs / 2;
    if (middleMs >= fromMs && middleMs < untilMs) addWindowToAggregate(aggregate, node, window);
  }
  return aggregate;
}

export function evaluateInterval(
  windows: readonly DecodedNodeWindow[],
  criteria: CapacityCriteria,
  fromMs: number,
  untilMs: number,
): EvaluatedThreshold[] {
  const aggregate = aggregateInterval(windows, criteria, fromMs, untilMs);
  const results = evaluateThresholds(aggregate, criteria.thresholds, { elapsedMs: untilMs - fromMs, metrics: criteria.metrics });
  return results.map((result, index) => withSamples(result, criteria.thresholds[index]!, aggregate, criteria));
}
