// Evaluates a scenario's stop conditions (the term of AWS Fault Injection Service): thresholds over a sliding window,
// whose first breach heals all faults and ends the load. The window advances in whole seconds of swarm time, which is
// how a large swarm merges its measurements. The result depends only on the windows and the plan, so a new coordinator
// finds a breach that its predecessor missed.

import type { StopBreach } from '../../core/fault-injection.ts';
import type { StopConditions } from '../../plan/fault-types.ts';
import { curvePeak, levelAt, scaleCommandsFor, scaledSegments } from '../../plan/load-profile.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { evaluateThresholds } from '../../results/judge/threshold-eval.ts';
import type { Aggregate } from '../../results/measure/aggregate.ts';
import { selectMetric } from '../../results/measure/aggregate-query.ts';
import { metricsNamed } from '../../stats/call-metric-aliases.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { HOST_METRICS } from '../../stats/metrics/host-metrics.ts';
import type { MetricDeclaration, TypeMetrics } from '../../stats/stats-types.ts';
import type { Threshold } from '../../stats/threshold-syntax.ts';
import { createRecentWindows, type RecentWindows, type SwarmInterval } from './recent-windows.ts';

const SECOND_MS = 1000;
/** Seconds for which late windows are awaited. Each one delays a stop when a node has just been lost. */
const WAIT_S = 4;
/** A new coordinator evaluates this much of the past, which covers an election. */
const CATCH_UP_MS = 20_000;
/** Below this fraction of the planned peak, a low throughput is what the scenario asks for. */
const FULL_LOAD_FRACTION = 0.9;
/** Below this delivered fraction of a stream, most endpoints are waiting or failing. */
const SERVED_FRACTION_MIN = 0.5;

export interface MonitoredRun {
  readonly groups: readonly Pick<ValidGroup, 'name' | 'type' | 'tags' | 'load'>[];
  readonly types: readonly TypeMetrics[];
  readonly metrics: readonly MetricDeclaration[];
  readonly t0SwarmMs: () => number | null;
  readonly scales: () => readonly ScaleCommand[];
}

type Groups = MonitoredRun['groups'];

interface Evaluation extends SwarmInterval {
  readonly run: MonitoredRun;
  readonly t0Ms: number;
  readonly aggregate: Aggregate;
  readonly lastSecond: Aggregate;
  readonly windows: RecentWindows;
}

/** Returns the groups whose samples a condition can select. */
function groupsOf({ groups, types }: MonitoredRun, { metric, tags }: Threshold): Groups {
  const emitters = types.filter(({ metrics }) => metricsNamed(metric, metrics).length > 0).map(({ type }) => type);
  const candidates = groups.filter(({ type }) => emitters.length === 0 || emitters.includes(type));
  const tagsOf = (group: Groups[number]): Readonly<Record<string, string>> => ({ ...group.tags, group: group.name });
  const groupTags = Object.entries(tags).filter(([name]) => candidates.some((group) => name in tagsOf(group)));
  return candidates.filter((group) => groupTags.every(([name, value]) => tagsOf(group)[name] === value));
}

/**
 * Endpoints that finish early leave the delivery account, while those that gave up stay in it and can come to dominate it.
 * That is no outage if they are a minority of the planned endpoints, the active ones are served, and nothing fails any more.
 */
function isPastMinorityLoss({ aggregate, lastSecond }: Evaluation, group: string, deliveredMs: number, expectedMs: number): boolean {
  const endpointMs = (level: 'owned' | 'active'): number =>
    lastSecond.nodes.values().reduce((sum, { load }) => sum + (load.get(group)?.[level] ?? 0) * SECOND_MS, 0);
  return (
    expectedMs - deliveredMs < endpointMs('owned') * (1 - SERVED_FRACTION_MIN) &&
    deliveredMs >= endpointMs('active') * SERVED_FRACTION_MIN &&
    !aggregate.errors.values().some((error) => error.group === group)
  );
}

/** The delivery account counts time and not samples, so it tells a target that hangs from endpoints that are idle. */
function unservedGroupOf(evaluation: Evaluation, groups: Groups): string | undefined {
  const { lastSecond } = evaluation;
  const accounts = [...lastSecond.series.values()].filter(({ metric }) => metric === METRIC.delivered);
  const isUnserved = (group: string, stream = ''): boolean => {
    const account = selectMetric(lastSecond, METRIC.delivered, { group, stream });
    if (account?.kind !== 'rate' || account.pass >= account.total * SERVED_FRACTION_MIN) return false;
    return !isPastMinorityLoss(evaluation, group, account.pass, account.total);
  };
  return groups.find(({ name }) => accounts.some(({ tags }) => tags.group === name && isUnserved(name, tags.stream)))?.name;
}

/** Includes the second before the interval, because the endpoints of a step take that long to start. */
function isAtFullLoad({ run, t0Ms, fromMs, untilMs }: Evaluation, groups: Groups): boolean {
  const levelOf = (atMs: number, scales: readonly ScaleCommand[]): number =>
    groups.reduce((sum, { name, load: { segments } }) => {
      const level = levelAt(scaledSegments(segments, scaleCommandsFor(name, scales)), atMs);
      return sum + (level > 0 ? level / curvePeak(segments) : 0);
    }, 0);
  const corners = groups.flatMap(({ load }) => load.segments.flatMap((segment) => [segment.fromMs, segment.toMs - 1]));
  const levelMin = FULL_LOAD_FRACTION * Math.max(...corners.map((atMs) => levelOf(atMs, [])));
  const scales = run.scales();
  for (let atMs = fromMs - SECOND_MS - t0Ms; atMs <= untilMs + SECOND_MS - t0Ms; atMs += SECOND_MS)
    if (atMs < 0 || levelOf(atMs, scales) < levelMin) return false;
  return true;
}

function breachOf(evaluation: Evaluation, condition: Threshold): StopBreach | null {
  const { run, aggregate, t0Ms, fromMs, untilMs } = evaluation;
  const { metric, tags, aggregation } = condition;
  const windowMs = untilMs - fromMs;
  const { selector, expression, unit, observed, limit, state, isUncertain, why } = evaluateThresholds(aggregate, [condition], {
    elapsedMs: windowMs,
    metrics: run.metrics,
  })[0]!;
  const breach = {
    selector,
    expression,
    unit,
    observed,
    limit,
    windowMs,
    atMs: Math.round(untilMs - t0Ms),
    ...(isUncertain && { isUncertain }),
    ...(isUncertain && why !== undefined && { why }),
  };
  const withoutSamples = (why: string): StopBreach => ({ ...breach, observed: null, why });
  if (HOST_METRICS.some(({ name }) => name === metric)) {
    if (selectMetric(aggregate, metric, tags) === null) return withoutSamples('no scout reported this metric');
    if (state === 'fail') return breach;
    // The host that is worst off is the one most likely to fall silent, which would improve the value of the others.
    const silent = evaluation.windows.silentHost(condition, fromMs);
    const isSilent = silent !== undefined && selectMetric(aggregate, metric, { ...tags, host: silent }) === null;
    return isSilent ? withoutSamples(`the scout on ${silent} had stopped reporting`) : null;
  }
  if (aggregate.nodes.values().every(({ isScout }) => isScout)) return withoutSamples('no load node reported measurements');

  const groups = groupsOf(run, condition);
  const kind = metricsNamed(metric, run.metrics)[0]?.kind;
  const growsWithLoad = kind === 'counter' || kind === 'gauge' || aggregation.name === 'count';
  if (state === 'fail') {
    const isTooLow = growsWithLoad && observed !== null && observed <= limit && !condition.operator.startsWith('<');
    return !isTooLow || isAtFullLoad(evaluation, groups) || unservedGroupOf(evaluation, groups) !== undefined ? breach : null;
  }
  if (observed !== null && !(kind === 'counter' && observed === 0)) return null;
  const unserved = unservedGroupOf(evaluation, groups);
  // If the target fails with errors, a count that stays at zero is a measurement: the errors are of another kind.
  const isCountKnown = growsWithLoad && aggregate.errors.values().some(({ group }) => group === unserved);
  return unserved === undefined || isCountKnown ? null : withoutSamples(`most endpoints of the group ${unserved} were not being served`);
}

export function createStopMonitor({ thresholds, windowMs }: StopConditions, run: MonitoredRun) {
  const selectors = [...thresholds, { metric: METRIC.delivered, tags: {} }, { metric: METRIC.latencyUncertainty, tags: {} }];
  const windows = createRecentWindows(selectors, run.metrics, windowMs + CATCH_UP_MS + SECOND_MS);
  const roundUp = (ms: number): number => Math.ceil(ms / SECOND_MS) * SECOND_MS;
  /** The seconds in which `check` was last called. Waiting is counted in these, so a pause of this process does not count. */
  let checkedMs: number[] = [];
  let untilMs = Number.NEGATIVE_INFINITY;
  let breach: StopBreach | null = null;
  return {
    add: windows.add,
    /** Evaluates the seconds that have become complete, and returns the first breach of the run. Call it at least once per second. */
    check(nowMs: number): StopBreach | null {
      const t0Ms = run.t0SwarmMs();
      if (t0Ms === null) return null;
      checkedMs = [...new Set([...checkedMs, roundUp(nowMs)])].slice(-WAIT_S - 1);
      const awaitedFromMs = checkedMs.length > WAIT_S ? checkedMs[0]! : Number.NEGATIVE_INFINITY;
      untilMs = Math.max(untilMs, roundUp(t0Ms + windowMs), roundUp(nowMs - CATCH_UP_MS));
      for (; breach === null && untilMs <= nowMs && (untilMs < awaitedFromMs || windows.hasArrived(untilMs)); untilMs += SECOND_MS) {
        const interval = { fromMs: untilMs - windowMs, untilMs };
        const lastSecond = windows.aggregate({ fromMs: untilMs - SECOND_MS, untilMs });
        const evaluation = { ...interval, run, t0Ms, aggregate: windows.aggregate(interval), lastSecond, windows };
        const breaches = thresholds.flatMap((condition) => breachOf(evaluation, condition) ?? []);
        breach = breaches.find(({ isUncertain }) => !isUncertain) ?? breaches[0] ?? null;
      }
      return breach;
    },
  };
}
