// Builds the sections of a summary that describe the run itself: its identity, its nodes, and the completeness of its data.

import type { NodeId } from '../../../core/messages.ts';
import { BUILTIN_METRICS, METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import type { MetricDeclaration } from '../../../stats/stats-types.ts';
import type { IntegritySummary, NodeSummary, Summary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { counterSum, gapsOf, percentileIn, selectMetric, taintedRatio, type WindowGap } from '../aggregate-query.ts';
import type { NodeFacts, SummaryFacts } from '../summary-facts.ts';
import { countUncertainSamples } from '../uncertainty.ts';

export const durationOf = ({ t0SwarmMs, endSwarmMs }: SummaryFacts): number =>
  t0SwarmMs === null || endSwarmMs === null ? 0 : Math.max(0, endSwarmMs - t0SwarmMs);

export const metricsOf = ({ types }: SummaryFacts): MetricDeclaration[] => [...types.flatMap(({ metrics }) => metrics), ...BUILTIN_METRICS];

export function nodeSummary(aggregate: Aggregate, facts: NodeFacts, isPartial = false): NodeSummary {
  const totals = aggregate.nodes.get(facts.node);
  const { windowLast, lostAtSwarmMs: _lostAtSwarmMs, isPresumedLost: _isPresumedLost, ...publicFacts } = facts;
  // A node announces its last window when it finishes.
  const isRunning = isPartial && facts.state === 'finished' && windowLast === 0;
  return {
    ...publicFacts,
    state: isRunning ? 'running' : facts.state,
    windows: totals?.windows ?? 0,
    windowsTainted: totals?.taintedWindows ?? 0,
    started: totals?.started ?? null,
    cpuCoresMean: totals === undefined || totals.windows === 0 ? 0 : totals.cpuMillicoresSum / 1000 / totals.windows,
    cpuCoresMax: totals?.worst.cpuCores ?? 0,
    memoryMbMax: totals?.worst.memoryMb ?? 0,
    loopDelayMsMax: totals?.worst.loopDelayMs ?? 0,
    latenessMsP99Max: totals?.worst.latenessMs ?? 0,
    socketDrops: totals?.worst.socketDrops ?? 0,
  };
}

/** Counts the windows of all nodes other than scouts. */
export const windowCountOf = ({ nodes }: Aggregate): number =>
  nodes.values().reduce((count, { isScout, windows }) => count + (isScout ? 0 : windows), 0);

export function integritySummary(aggregate: Aggregate, facts: SummaryFacts, gaps: readonly WindowGap[]): IntegritySummary {
  const names = new Map(facts.nodes.map(({ node, name }) => [node, name]));
  const counter = (metric: string): number => counterSum(aggregate, metric, {});
  const generatorDelayMsP99 = percentileIn(selectMetric(aggregate, METRIC.generatorDelay, {}), 99);
  const uncertainSamples = countUncertainSamples(aggregate);
  return {
    windows: windowCountOf(aggregate),
    duplicates: aggregate.duplicates,
    windowsTainted: aggregate.taintedCount,
    taintedShare: taintedRatio(aggregate),
    taintedReasons: Object.fromEntries([...aggregate.taintedReasons].sort(([left], [right]) => (left < right ? -1 : 1))),
    gaps: gaps.map((gap) => ({ ...gap, name: names.get(gap.node) ?? gap.node })),
    discardedWindows: aggregate.discarded.windows,
    discardedStarted: aggregate.discarded.started,
    overflow: {
      series: counter(METRIC.seriesOverflow) + aggregate.seriesOverflowed,
      errors: counter(METRIC.errorOverflow),
      outOfRange: counter(METRIC.outOfRange),
      timeline: aggregate.timeline.rollupsRefused + (aggregate.hosts?.refused ?? 0),
    },
    startSkewMsP99: facts.startSkewMsP99,
    ...(generatorDelayMsP99 !== null && { generatorDelayMsP99 }),
    ...(uncertainSamples > 0 && { uncertainSamples }),
  };
}

export function loadGaps(aggregate: Aggregate, facts: SummaryFacts): WindowGap[] {
  const windowLast = Object.fromEntries(facts.nodes.map(({ node, windowLast }) => [node, windowLast]));
  // A lost node sent nothing after its `down`, or at the latest after the end of the run.
  const lostAtSwarmMs = new Map<NodeId, number>();
  for (const { node, state, lostAtSwarmMs: atMs } of facts.nodes) {
    const latestMs = atMs ?? facts.endSwarmMs;
    if (state === 'lost' && latestMs !== null) lostAtSwarmMs.set(node, latestMs);
  }
  const roles = new Map(facts.nodes.map(({ node, role }) => [node, role]));
  const reported = new Set(facts.missing.map(({ node }) => node));
  // Only nodes with load record measurements. The coordinator does not wait for a node that joined too late to get any.
  const hasLoad = (node: NodeId): boolean => {
    const totals = aggregate.nodes.get(node);
    if (totals?.isScout === true) return false;
    return roles.has(node) ? roles.get(node) !== 'witness' : reported.has(node) || (totals?.loadWindows ?? 0) > 0;
  };
  return gapsOf(aggregate, { windowLast, missing: facts.missing, lostAtSwarmMs, t0SwarmMs: facts.t0SwarmMs }).filter(({ node }) =>
    hasLoad(node),
  );
}

export function runSummary(facts: SummaryFacts): Summary['run'] {
  return {
    runId: facts.runId,
    scenario: facts.scenario,
    ...(facts.targets === undefined ? {} : { targets: facts.targets }),
    ...(facts.isUrl && { source: 'url' as const }),
    ...(facts.isScript && { source: 'script' as const }),
    version: facts.version,
    ...(facts.revision === undefined ? {} : { revision: facts.revision }),
    planHash: facts.planHash,
    tags: facts.tags,
    startedWallMs: facts.startedWallMs,
    durationMs: durationOf(facts),
    plannedDurationMs: facts.plannedDurationMs,
    end: facts.end,
    endMessage: facts.endMessage,
    ...(facts.stopCondition === undefined ? {} : { stopCondition: facts.stopCondition }),
    ...(facts.soleReporter === undefined ? {} : { madeAloneBy: facts.soleReporter }),
  };
}
