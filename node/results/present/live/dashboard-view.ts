// Builds the live view once a second from the aggregate and the current facts. Gauges show the last values that the
// nodes reported. Rates and p95 cover the last ten whole seconds; error rates cover the last two, so that they stop
// soon after their cause. Problems are listed only while they exist.

import type { NodeId } from '../../../core/messages.ts';
import { valueAtPercentile } from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { ITERATIONS_LEFT } from '../../../stats/metrics/journey-metrics.ts';
import { mean } from '../../../stats/numbers.ts';
import type { TypeMetrics } from '../../../stats/stats-types.ts';
import { troubleSentences } from '../../../stats/trouble-sentences.ts';
import { formatCount, plural, truncatedList } from '../../../stats/units.ts';
import { commonFactorsOf, commonFactorText, withoutMeetingErrors } from '../../explain/errors/common-factors.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { LEVEL_STALE_MS, liveLoad, type RecentValues, readRecent, selectMetric } from '../../measure/aggregate-query.ts';
import { withErrorTroubles } from '../../measure/node-errors.ts';
import { recentRequests, trackRecentRequests } from '../../measure/recent-requests.ts';
import { requestRules } from '../../measure/request-tally.ts';
import { type Spending, withProjectedCost } from '../../measure/spending.ts';
import {
  type DashboardAlert,
  type DashboardGroup,
  type DashboardView,
  RECENT_S,
  type ThresholdResult,
} from '../../schemas/summary-types.ts';
import { recentQuality } from './recent-quality.ts';

const CAUSES_SHOWN = 4;
/** Limits the size of the view, which is sent every second. */
const CAUSES_LISTED = 20;
const NODES_SHOWN = 4;
/** A longer span would show errors long after the last one, and too low a rate just after the first. */
const ERRORS_S = 2;
/** The newest seconds are excluded because their windows are still arriving. */
const ARRIVING_S = 2;

/** The view shows these facts as they are. */
type ShownFact = 'scenario' | 'phase' | 'elapsedMs' | 'totalMs' | 'endpointsPeak' | 'nodesLive' | 'nodesExpected' | 'coordinator' | 'term';

export interface DashboardFacts extends Pick<DashboardView, ShownFact | 'targets' | 'load' | 'voters' | 'note'> {
  /** Null until it is known. */
  readonly t0SwarmMs: number | null;
  readonly redundancyWarning?: string | null;
  readonly groups: readonly {
    readonly group: string;
    readonly type: string;
    /** Number of endpoints that are planned to be active now. */
    readonly planned: number;
    /**
     * The lowest planned number in the last two seconds. The nodes' windows differ in age, which must not look like a
     * shortfall on a ramp.
     */
    readonly plannedRecentMin: number;
    readonly peak: number;
  }[];
  readonly types: readonly TypeMetrics[];
  /** Short names of the nodes that are down, other than those that a fault stopped. */
  readonly nodesLost: readonly string[];
  /** A fault has just stopped a node, so its load is expected to be missing. */
  readonly isTakeoverPlanned?: boolean;
  readonly nodeNames: ReadonlyMap<NodeId, string>;
  /** What nodes have reported about themselves, and their crashes. */
  readonly nodeTroubles?: ReadonlyMap<NodeId, readonly string[]>;
  /** The results of the latest evaluation. */
  readonly thresholds: readonly ThresholdResult[];
  /** Time until the plan is complete and the machines are shut down; null if unknown or past. */
  readonly leftMs: number | null;
}

/** Returns null for less than one second of load, which gives no meaningful rate. */
const perSecond = (count: number, seconds: number): number | null => (seconds < 1 ? null : count / seconds);

/**
 * T0 on the scale of the timeline's seconds. A window is filed under the second in which it starts, so a node's samples
 * appear earlier than they were taken by the fraction of a second at which its windows start.
 */
function loadStartSecondOf({ nodes }: Aggregate, t0SwarmMs: number): number {
  const starts = [...nodes.values()].filter(({ started }) => started > 0).map(({ newestStartMs }) => newestStartMs % 1000);
  const earlyMs = mean(starts);
  return (t0SwarmMs - earlyMs) / 1000;
}

/**
 * Returns the samples for a group's p95: the latency metric of its type with the most recent samples. A tie goes to the
 * first one declared, which puts a total before its phases. Request latencies take precedence, because fast connections
 * do not imply fast responses.
 */
function mainLatency(aggregate: Aggregate, types: readonly TypeMetrics[], type: string, group: string): RecentValues | null {
  const latencies = (types.find((candidate) => candidate.type === type)?.metrics ?? []).filter(
    ({ kind, unit }) => kind === 'trend' && unit === 'ms',
  );
  const requestLatencies = latencies.filter(({ requests }) => requests !== undefined);
  let main: RecentValues | null = null;
  for (const { name } of requestLatencies.length > 0 ? requestLatencies : latencies) {
    const samples = readRecent(aggregate, name, group, RECENT_S);
    if (samples.histogram.count > (main?.histogram.count ?? 0)) main = samples;
  }
  return main;
}

/** Returns the number of recent requests, including those without a response, which a latency metric does not count. */
function requestsSent(aggregate: Aggregate, types: readonly TypeMetrics[], type: string, group: string): number {
  const counters = (types.find((candidate) => candidate.type === type)?.metrics ?? []).flatMap(({ requests }) => requests?.count ?? []);
  return Math.max(0, ...counters.map((name) => readRecent(aggregate, name, group, RECENT_S).count));
}

function dashboardGroup(
  aggregate: Aggregate,
  facts: DashboardFacts,
  { group, type, planned, peak }: DashboardFacts['groups'][number],
): DashboardGroup {
  const samples = mainLatency(aggregate, facts.types, type, group);
  const sent = Math.max(samples?.histogram.count ?? 0, requestsSent(aggregate, facts.types, type, group));
  const errors = readRecent(aggregate, METRIC.errors, group, ERRORS_S);
  const { newest, stepS } = aggregate.timeline;
  const endS = (newest - Math.ceil(ARRIVING_S / stepS) + 1) * stepS;
  // In the first seconds, part of the span lies before T0, so the rate is divided by the time since T0.
  const sinceT0S = facts.t0SwarmMs === null ? Number.POSITIVE_INFINITY : endS - loadStartSecondOf(aggregate, facts.t0SwarmMs);
  return {
    group,
    type,
    active: liveLoad(aggregate, new Set([group])).active,
    planned,
    peak,
    ratePerS: sent === 0 ? null : perSecond(sent, Math.min(RECENT_S, sinceT0S)),
    p95Ms: samples === null ? null : valueAtPercentile(samples.histogram, 95),
    errorsPerS: perSecond(errors.count, Math.min(errors.spanS, sinceT0S)) ?? 0,
  };
}

function errorProblems(aggregate: Aggregate, side: 'target' | 'generator'): DashboardAlert[] {
  const byCause = new Map<string, number>();
  for (const error of aggregate.errors.values())
    if (error.side === side) byCause.set(error.cause, (byCause.get(error.cause) ?? 0) + error.count);
  if (byCause.size === 0) return [];
  const sorted = [...byCause].sort(([leftCause, left], [rightCause, right]) => right - left || (leftCause < rightCause ? -1 : 1));
  const total = sorted.reduce((sum, [, count]) => sum + count, 0);
  const causes = sorted.map(([cause, count]) => `${cause} (${formatCount(count)})`);
  const shown = truncatedList(causes, CAUSES_SHOWN, (rest) => `, ${plural(rest, 'more cause')}`);
  const noun = side === 'target' ? 'error' : 'load generator error';
  return [
    { level: 'error', text: `${plural(total, noun)}: ${shown}`, side, causes: sorted.slice(0, CAUSES_LISTED).map(([cause]) => cause) },
  ];
}

/** Returns the alarms that endpoint types declare on their own metrics. */
function alarmProblems(aggregate: Aggregate, { groups, types }: DashboardFacts): DashboardAlert[] {
  return groups.flatMap(({ group, type }) => {
    const watched = types.find((candidate) => candidate.type === type)?.metrics ?? [];
    return watched.flatMap(({ name, alarm }): DashboardAlert[] => {
      const found = alarm === undefined ? null : selectMetric(aggregate, name, { group });
      if (found?.kind !== 'gauge' || found.value <= 0) return [];
      const scope = groups.length > 1 ? `${group}: ` : '';
      return [{ level: 'error', text: `${scope}${formatCount(found.value)} ${alarm}`, causes: [`${name} ${group}`] }];
    });
  });
}

function taintProblems(aggregate: Aggregate, { nodeNames, nodesExpected }: DashboardFacts): DashboardAlert[] {
  const tainted = [...aggregate.nodes].flatMap(([node, { newestStartMs, health }]) =>
    newestStartMs >= aggregate.newestStartMs - LEVEL_STALE_MS && health?.tainted.length ? { node, reasons: health.tainted } : [],
  );
  if (tainted.length === 0) return [];
  const causes = [...new Set(tainted.flatMap(({ reasons }) => reasons))];
  const byNode = tainted.map(({ node, reasons }) => `${nodeNames.get(node) ?? node} (${reasons.join(', ')})`);
  const shown = truncatedList(nodesExpected > 1 ? byNode.sort() : causes, NODES_SHOWN, (rest) => `, ${rest} more`);
  const nodesText = tainted.length > NODES_SHOWN ? ` on ${plural(tainted.length, 'node')}` : '';
  return [{ level: 'warning', text: `load generator overloaded${nodesText}, results tainted: ${shown}`, causes }];
}

/** Returns the problems of nodes, and what else the failures have in common. */
function diagnose(aggregate: Aggregate, { nodeNames, nodeTroubles }: DashboardFacts): Record<'ofNodes' | 'inCommon', DashboardAlert[]> {
  const nodes = [...nodeNames].map(([node, name]) => ({ node, name, labels: {}, troubles: nodeTroubles?.get(node) }));
  // One node or region is always the first to report an outage, and only `withErrorTroubles` waits for the others.
  const factors = commonFactorsOf(aggregate, nodes).filter(({ dimension }) => dimension !== 'node');
  const sentences = troubleSentences(withErrorTroubles(nodes, withoutMeetingErrors(aggregate, factors)));
  return {
    ofNodes: sentences.map((text) => ({ kind: 'node', level: 'error', text })),
    inCommon: factors.map((factor) => ({
      level: 'warning',
      text: commonFactorText(factor),
      causes: [`${factor.dimension} ${factor.group}`],
    })),
  };
}

/** Thresholds are meaningless before the first request is sent. */
const isUnderLoad = ({ phase }: DashboardFacts): boolean => phase === 'running' || phase === 'draining';

function problemsOf(aggregate: Aggregate, facts: DashboardFacts): DashboardAlert[] {
  const problems: DashboardAlert[] = [];
  // The names may be cut off at the edge of the terminal, so a long list begins with its length.
  const lost = facts.nodesLost.length > NODES_SHOWN * 2 ? plural(facts.nodesLost.length, 'node') : 'nodes';
  if (facts.nodesLost.length > 0)
    problems.push({ level: 'error', text: `${lost} lost: ${truncatedList(facts.nodesLost, NODES_SHOWN * 2, (rest) => `, ${rest} more`)}` });
  const { ofNodes, inCommon } = diagnose(aggregate, facts);
  problems.push(...ofNodes, ...alarmProblems(aggregate, facts));
  const planned = facts.groups.reduce((sum, group) => sum + group.plannedRecentMin, 0);
  const { owned } = liveLoad(aggregate);
  const expectsFullLoad = facts.phase === 'running' && facts.elapsedMs > LEVEL_STALE_MS && !facts.isTakeoverPlanned;
  // The tolerance is 2 % or two endpoints, because each node samples a ramp at a slightly different time.
  if (expectsFullLoad && planned - owned > Math.max(2, planned * 0.02)) {
    problems.push({
      level: 'warning',
      text: `${formatCount(planned - owned)} of ${formatCount(planned)} planned users are not running${facts.nodesExpected > 1 ? ' on any node' : ''}`,
      causes: ['load-missing'],
    });
  }
  problems.push(
    ...errorProblems(aggregate, 'target'),
    ...errorProblems(aggregate, 'generator'),
    ...taintProblems(aggregate, facts),
    ...inCommon,
  );
  for (const { selector, expression, state } of liveThresholds(facts)) {
    if (isUnderLoad(facts) && state === 'fail')
      problems.push({ kind: 'threshold', level: 'warning', text: `threshold not met: ${selector} ${expression}` });
  }
  if (aggregate.discarded.windows > 0) {
    problems.push({
      level: 'warning',
      text: `${plural(aggregate.discarded.windows, 'window')} not counted: another node owned the same shard`,
      causes: ['windows-discarded'],
    });
  }
  return problems;
}

/** The aggregate starts tracking recent requests with the first view for which the run's endpoint types are known. */
function requestsOf(aggregate: Aggregate, { types, t0SwarmMs }: DashboardFacts): ReturnType<typeof recentRequests> {
  if (types.length === 0) return null;
  aggregate.requests ??= trackRecentRequests(requestRules(types), aggregate.newestStartMs);
  if (!Number.isFinite(aggregate.newestStartMs)) return null;
  const lastSecond = Math.floor(aggregate.newestStartMs / 1000) - ARRIVING_S;
  return recentRequests(aggregate.requests, {
    lastSecond,
    spanS: RECENT_S,
    loadStartS: t0SwarmMs === null ? null : loadStartSecondOf(aggregate, t0SwarmMs),
  });
}

export function dashboardView(aggregate: Aggregate, facts: DashboardFacts, spending: Spending | null = null): DashboardView {
  const { scenario, phase, elapsedMs, totalMs, endpointsPeak, nodesLive, nodesExpected, coordinator, term, note } = facts;
  const quality = recentQuality(aggregate, facts.types, facts.groups);
  return {
    boardVersion: 1,
    scenario,
    ...(facts.targets === undefined ? {} : { targets: facts.targets }),
    ...(facts.load === undefined ? {} : { load: facts.load }),
    phase,
    elapsedMs,
    totalMs,
    endpointsActive: liveLoad(aggregate).active,
    endpointsPlanned: facts.groups.reduce((sum, group) => sum + group.planned, 0),
    endpointsPeak,
    nodesLive,
    nodesExpected,
    coordinator,
    term,
    ...(facts.voters !== undefined && facts.voters.length > 1 ? { voters: facts.voters } : {}),
    ...(facts.redundancyWarning ? { redundancyWarning: facts.redundancyWarning } : {}),
    groups: facts.groups.map((group) => dashboardGroup(aggregate, facts, group)),
    troubles: problemsOf(aggregate, facts),
    note,
    spending: spending === null || facts.leftMs === null ? spending : withProjectedCost(spending, facts.leftMs),
    ...requestsOf(aggregate, facts),
    ...(quality.length === 0 ? {} : { quality }),
    ...(isUnderLoad(facts) && liveThresholds(facts).length > 0 ? { thresholds: liveThresholds(facts) } : {}),
  };
}

/** Iterations are left until the end of a healthy run, so a threshold on them says nothing before it. */
function liveThresholds({ thresholds }: DashboardFacts): ThresholdResult[] {
  return thresholds.filter(({ selector, state }) => state !== 'fail' || !selector.startsWith(ITERATIONS_LEFT));
}
