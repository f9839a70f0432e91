// Computes what a plan needs: cores, memory and bandwidth at the peak, and the bytes that it sends. The peaks of all groups are taken
// to coincide. Every decision on instances and every estimate of their cost starts from this calculation.

import { meanDurationOf } from '../../plan/arrivals.ts';
import type { AssumptionName, Assumptions } from '../../plan/assumptions.ts';
import { curvePeak } from '../../plan/load-profile.ts';
import type { Plan, Shard } from '../../plan/plan-types.ts';
import { plannedCurve } from '../../plan/planned-load.ts';
import { UPLINK_BPS_DEFAULT, type ValidGroup, type ValidScenario } from '../../plan/scenario-types.ts';
import { type PeakGroup, type Traffic, type TrafficContext, totalTraffic } from '../../plan/traffic.ts';
import { loadedEndpointType } from '../../runtime/registry/endpoint-registry.ts';
import { sum } from '../../stats/numbers.ts';

export interface LaunchedPlan {
  readonly scenario: ValidScenario;
  readonly plan: Plan;
  /** By group, if the plan's shards have been scaled beyond the scenario's load. */
  readonly loadFactors?: readonly number[];
}

export const RESOURCES = ['cores', 'memoryBytes', 'sentBps', 'receivedBps'] as const;
export type Resource = (typeof RESOURCES)[number];
export type Resources = Readonly<Record<Resource, number>>;

export interface GroupDemand extends Resources {
  readonly group: string;
  /** The mean over the whole plan. Null if the group's type has no estimate and the user has stated none. */
  readonly meanSentBps: number | null;
  /** The values that the calculation used, and the names of those that are defaults. */
  readonly assumptions: Assumptions;
  readonly defaults: readonly AssumptionName[];
  /** The names of the stated values that the calculation did not use. */
  readonly unused: readonly AssumptionName[];
}

const CURVE_SAMPLES = 241;
/** A session with its buffers and TLS state. Some types run a program or a virtual machine for each endpoint. */
const MEMORY_BYTES_DEFAULT = 100e3;
const MEMORY_BYTES_BY_TYPE: Readonly<Record<string, number>> = { browser: 500e6, exec: 30e6, k6: 3e6, webrtc: 500e3 };
/** A page that plays 720p video. */
const BROWSER_RECEIVED_BPS = 2_000_000;

/** Returns the mean number of active endpoints at the peak of the load, and the mean duration of their sessions. */
function peakOf(
  { load, stay, pause }: ValidGroup,
  level: number,
  activeMax: number,
  meanSessionS: number,
): { endpoints: number; sessionS: number } {
  const stayS = stay === null ? meanSessionS : meanDurationOf(stay) / 1000;
  if (load.unit === 'rate') {
    // Little's law. The load may end before the first arrivals leave.
    const endpoints = Math.min(activeMax, level * stayS);
    return { endpoints, sessionS: endpoints / level || stayS };
  }
  const pauseS = pause === null ? 0 : meanDurationOf(pause) / 1000;
  return { endpoints: pauseS === 0 ? level : (level * stayS) / (stayS + pauseS), sessionS: meanSessionS };
}

function meetingSizeOf({ groups, meetings }: ValidScenario, group: ValidGroup): number | null {
  if (group.meetings === null || meetings === null) return null;
  const members = groups.filter((each) => each.type === group.type && each.meetings !== null);
  const endpointsOf = ({ load, stay }: ValidGroup): number =>
    curvePeak(load.segments) * (load.unit === 'rate' && stay !== null ? meanDurationOf(stay) / 1000 : 1);
  return Math.max(1, sum(members.map(endpointsOf)) / meetings.count);
}

/** Returns the estimates of the group's type and of its clients. Stated rates make them unnecessary. */
function estimatorsOf(group: ValidGroup): ((context: TrafficContext) => Traffic)[] {
  if (group.assume?.sent !== undefined && group.assume.received !== undefined) return [];
  return [...(group.isPlugin ? [] : [group]), ...(group.clients ?? [])].flatMap(({ type, behavior }) => {
    const { traffic } = loadedEndpointType(type);
    return traffic === undefined ? [] : (context: TrafficContext) => traffic(behavior, context);
  });
}

interface GroupLoad extends PeakGroup {
  readonly cores: number;
  readonly sessions: number;
  readonly peakSessionS: number;
  readonly meanEndpoints: number;
  readonly meanSessionS: number;
}

function groupLoadOf({ plan, loadFactors }: LaunchedPlan, group: ValidGroup, active: readonly number[]): GroupLoad {
  const factor = loadFactors?.[group.index] ?? 1;
  const meanEndpoints = (factor * sum(active)) / active.length;
  const shards = plan.shards.filter(({ groupIndex }) => groupIndex === group.index);
  const sumOf = (key: 'count' | 'activeMax' | 'costMillicores'): number => sum(shards.map((shard) => shard[key]));
  const sessions = sumOf('count');
  const meanSessionS = (meanEndpoints * plan.durationMs) / 1000 / sessions || 1;
  const { endpoints, sessionS: peakSessionS } = peakOf(group, factor * curvePeak(group.load.segments), sumOf('activeMax'), meanSessionS);
  const { type, behavior } = group;
  return { type, behavior, endpoints, cores: sumOf('costMillicores') / 1000, sessions, peakSessionS, meanEndpoints, meanSessionS };
}

function groupDemandOf(scenario: ValidScenario, group: ValidGroup, groups: readonly GroupLoad[]): GroupDemand {
  const { endpoints, cores, sessions, peakSessionS, meanEndpoints, meanSessionS } = groups[group.index]!;
  const estimators = estimatorsOf(group);
  const assumptions: Assumptions = {};
  const assume = (name: AssumptionName, defaultValue: number): number => (assumptions[name] ??= group.assume?.[name] ?? defaultValue);
  const rateOf = (name: 'sent' | 'received', estimateBps: number | undefined, defaultBps: number): number =>
    estimateBps === undefined || group.assume?.[name] !== undefined ? assume(name, defaultBps) : estimateBps;
  const trafficOf = (period: Pick<TrafficContext, 'sessionS' | 'sessions'>): Traffic => {
    const context: TrafficContext = {
      ...period,
      stayMs: group.stay === null ? null : meanDurationOf(group.stay),
      endpoints,
      groups,
      uploads: group.uploads ?? [],
      isArrival: group.load.unit === 'rate',
      meetingSize: meetingSizeOf(scenario, group),
      assume,
    };
    const estimate = estimators.length === 0 ? undefined : totalTraffic(...estimators.map((estimator) => estimator(context)));
    return {
      sentBps: rateOf('sent', estimate?.sentBps, UPLINK_BPS_DEFAULT),
      receivedBps: rateOf('received', estimate?.receivedBps, group.type === 'browser' ? BROWSER_RECEIVED_BPS : UPLINK_BPS_DEFAULT),
    };
  };
  const { sentBps, receivedBps } = trafficOf({ sessionS: peakSessionS, sessions: null });
  const listenerKb = group.connections?.listenerKb;
  const memoryBytes = assume('memory', listenerKb ? 1000 * listenerKb : (MEMORY_BYTES_BY_TYPE[group.type] ?? MEMORY_BYTES_DEFAULT));
  const isSentKnown = estimators.length > 0 || group.assume?.sent !== undefined;
  return {
    group: group.name,
    cores,
    memoryBytes: endpoints * memoryBytes,
    sentBps: endpoints * sentBps,
    receivedBps: endpoints * receivedBps,
    meanSentBps: isSentKnown ? meanEndpoints * trafficOf({ sessionS: meanSessionS, sessions }).sentBps : null,
    assumptions,
    defaults: (Object.keys(assumptions) as AssumptionName[]).filter((name) => group.assume?.[name] === undefined),
    unused: (Object.keys(group.assume ?? {}) as AssumptionName[]).filter((name) => assumptions[name] === undefined),
  };
}

/** Returns the demand of each group, in the scenario's order. */
export function groupDemandsOf(planned: LaunchedPlan): GroupDemand[] {
  const { groups } = plannedCurve(planned.scenario, planned.plan.durationMs, CURVE_SAMPLES);
  const loads = planned.scenario.groups.map((group, index) => groupLoadOf(planned, group, groups[index]!.active));
  return planned.scenario.groups.map((group) => groupDemandOf(planned.scenario, group, loads));
}

/** Returns a function that sums the demand of some of the plan's shards. A shard has the share of its group that it has of its endpoints. */
export function shardDemands({ shards: all }: Plan, groups: readonly GroupDemand[]): (shards: readonly Shard[]) => Resources {
  const byGroup = Map.groupBy(all, ({ groupIndex }) => groupIndex);
  const endpoints = groups.map((_, index) => sum(byGroup.get(index)?.map(({ activeMax }) => activeMax) ?? []) || 1);
  return (shards) => {
    const totalOf = (resource: Resource): number =>
      sum(shards.map(({ groupIndex: at, activeMax }) => (at < 0 ? 0 : (groups[at]![resource] * activeMax) / endpoints[at]!)));
    const cores = sum(shards.map(({ costMillicores }) => costMillicores)) / 1000;
    return { cores, memoryBytes: totalOf('memoryBytes'), sentBps: totalOf('sentBps'), receivedBps: totalOf('receivedBps') };
  };
}
