// Computes the plan from a validated scenario: meeting shards and endpoint shards (stripes of groups) with their times,
// peaks and costs, and the hash that all nodes must agree on. assign.ts decides where shards run, and workers expand
// them into sessions with expandShard. Shards are small (about 50 endpoints at most), so that a lost node's load
// spreads over all others, and number at most SHARDS_MAX, so that the claims fit in the log.

import { assert } from '../base/assert.ts';
import { dataRowOf, withOtherRows } from './data-rows.ts';
import { forEachSession, WHOLE_GROUP } from './endpoint-sessions.ts';
import { hashOfPlan } from './plan-hash.ts';
import type { Plan, PlannedSession, ScaleCommand, Shard } from './plan-types.ts';
import type { DataTable } from './scenario-types.ts';
import { hasTeardown, runnerTypeOf, type ValidGroup, type ValidScenario } from './scenario-types.ts';
import { peakConcurrency, sortedTimes, type Times } from './session-times.ts';

/** More shards balance better but need larger claims: 4,096 shards take about 40 KB of claim entries. */
export const SHARDS_MAX = 4096;

/** Default shard sizes. Larger shards mean fewer claims and coarser moves. */
const ENDPOINTS_PER_SHARD = 50;
const MEETINGS_PER_SHARD = 25;
/** A group is split into about this many shards before they reach the default size, so that a small run also uses all nodes. */
const SMALL_GROUP_SHARDS = 12;
/**
 * Minimum shard cost in a large group of very cheap endpoints. It keeps claims few and avoids inflating costs by
 * rounding up. A larger value would give a shard too many connections for a worker with 1,000 file descriptors.
 */
const SHARD_MILLICORES_MIN = 2;
const LARGE_GROUP_ENDPOINTS = 20_000;
/** Half a core, so that every shard fits on a small machine. */
const SHARD_MILLICORES_MAX = 500;

/** Cost of provisioning one meeting, in thousandths of a core: one or two HTTP calls while the swarm waits. */
const MEETING_COST_MILLICORES = 1;

/** A power of two, so that sums of costs are exact whatever their order. */
const COST_STEP_MILLICORES = 1 / 1024;

interface GroupSessions {
  readonly group: ValidGroup;
  readonly slots: readonly number[];
  readonly starts: readonly number[];
  readonly stops: readonly number[];
  readonly sorted: Times;
  readonly activeMax: number;
}

export function makePlan(scenario: ValidScenario): Plan {
  const groups = scenario.groups.map((group) => sessionsOf(scenario, group));
  const [firstGroup] = groups;
  const allTimes = firstGroup !== undefined && groups.length === 1 ? firstGroup.sorted : sortedTimes(groups);
  const durationMs = allTimes.stops.at(-1) ?? 0;
  const meetingCount = scenario.meetings?.provision == null ? 0 : scenario.meetings.count;
  const shardCountsByKind = shardCounts(scenario, meetingCount, groups);
  const shards = meetingShards(meetingCount, shardCountsByKind.meetings, durationMs);
  groups.forEach((sessions, index) => {
    shards.push(...stripesOf(sessions, shardCountsByKind.groups[index]!, shards.length, meetingCount > 0));
  });
  const teardownMsMax = hasTeardown(scenario) ? scenario.setupMsMax : 0;
  const content = {
    meetingCount,
    endpointCount: allTimes.starts.length,
    activeMax: peakConcurrency(allTimes),
    durationMs,
    gracefulStopMs: Math.max(scenario.gracefulStopMs, ...scenario.groups.map((group) => group.gracefulStopMs)),
    restartRatePerS: Math.max(1, peakStartsPerSecond(allTimes.starts)),
    ...((teardownMsMax > 0 || scenario.setup !== undefined) && { setup: { teardownMsMax } }),
  };
  const groupNames = scenario.groups.map(({ name }) => name);
  // The endpoint shards follow from estimated costs, and the manifest has their counts.
  const expansion = {
    ...content,
    meetingShards: shardCountsByKind.meetings,
    groups: groups.map(({ sorted: { starts, stops }, activeMax }) => [starts.length, activeMax, starts[0] ?? 0, stops.at(-1) ?? 0]),
  };
  return { hash: hashOfPlan(scenario, expansion), ...content, groupNames, shards };
}

/** Returns the expected cost of each planned endpoint at the peak. Arrivals that have done their work cost nothing. */
function expectedCostOf({ group: { expectedUse }, starts, stops, activeMax }: GroupSessions): number | undefined {
  if (expectedUse === undefined) return undefined;
  const { millicores, busyMs, startCpuMs } = expectedUse;
  const startMillicores = startCpuMs
    ? (startCpuMs * peakStartsPerSecond(sortedTimes([{ starts, stops }]).starts)) / Math.max(1, activeMax)
    : 0;
  if (busyMs === undefined) return startMillicores + millicores;
  const busyStops = stops.map((stopMs, at) => Math.min(stopMs, starts[at]! + busyMs));
  const busyMax = peakConcurrency(sortedTimes([{ starts, stops: busyStops }]));
  return startMillicores + (millicores * busyMax) / Math.max(1, activeMax);
}

/** Returns the expected cost of a shard. Its declared cost is rounded up, which overstates that of a small one. */
export const unroundedMillicores = (shard: Shard, group: ValidGroup): number =>
  group.expectedUse === undefined ? group.costMillicores * shard.activeMax : shard.costMillicores;

/** Returns the number of endpoint shards of each group, in the order of the groups. */
export function stripeCounts({ shards }: Plan): number[] {
  return shards.filter(({ kind, stripe }) => kind === 'endpoints' && stripe === 0).map(({ stripes }) => stripes);
}

/**
 * Splits the groups of a plan into the given numbers of shards. The endpoints, their times (P4) and the hash stay the
 * same, so runs of one scenario on different numbers of nodes remain comparable.
 */
export function withStripes(scenario: ValidScenario, plan: Plan, counts: readonly number[]): Plan {
  if (stripeCounts(plan).every((count, index) => count === counts[index])) return plan;
  const shards = plan.shards.filter(({ kind }) => kind === 'meetings');
  const groups = scenario.groups.map((group) => sessionsOf(scenario, group));
  for (const [index, sessions] of groups.entries())
    shards.push(...stripesOf(sessions, counts[index]!, shards.length, plan.meetingCount > 0));
  return { ...plan, shards };
}

/** Returns the peak number of concurrent endpoints in a group. */
export const activeMaxOf = (scenario: ValidScenario, group: ValidGroup): number => sessionsOf(scenario, group).activeMax;

/**
 * Drops the rows of data tables but keeps their counts, to save memory on a node once the plan is made. Workers keep
 * the full tables. A plan made from the result has a different hash.
 */
export function withoutRows(scenario: ValidScenario): ValidScenario {
  const emptied = (table: DataTable): DataTable => {
    const { length } = table.rows;
    return { ...table, rows: { length, at: () => undefined, [Symbol.iterator]: () => [].values() } };
  };
  const groups = scenario.groups.map((group): ValidGroup => {
    if (group.data === null) return group;
    const otherTables = group.otherTables?.map((share) => ({ ...share, data: emptied(share.data) }));
    return { ...group, data: emptied(group.data), ...(otherTables && { otherTables }) };
  });
  return { ...scenario, groups };
}

/** Yields the sessions of one shard in start order, with the scale commands applied. */
export function* expandShard(
  scenario: ValidScenario,
  shard: Shard,
  scales: readonly ScaleCommand[] = [],
): Generator<PlannedSession, void, undefined> {
  if (shard.kind === 'meetings') return;
  const group = scenario.groups[shard.groupIndex];
  assert(group !== undefined, 'the shard refers to a group that is not in the scenario');
  const slots: number[] = [];
  const sessions: number[] = [];
  const starts: number[] = [];
  const stops: number[] = [];
  forEachSession(scenario, group, scales, shard, (slot, session, startMs, stopMs) => {
    slots.push(slot);
    sessions.push(session);
    starts.push(startMs);
    stops.push(stopMs);
  });
  const order = Uint32Array.from(starts.keys()).sort((a, b) => starts[a]! - starts[b]! || slots[a]! - slots[b]!);
  for (const at of order) {
    const endpointIndex = slots[at]!;
    const meetingIndex = meetingOf(scenario, group, endpointIndex);
    yield withOtherRows(group, {
      groupIndex: group.index,
      endpointIndex,
      sessionIndex: sessions[at]!,
      meetingIndex,
      dataRow: dataRowOf(group, endpointIndex, meetingIndex),
      startMs: starts[at]!,
      stopMs: stops[at]!,
    });
  }
}

/** Returns the meeting of a slot, or -1. Slots beyond the planned ones, after a `scale` command, wrap around. */
export function meetingOf(scenario: ValidScenario, group: ValidGroup, slot: number): number {
  const count = scenario.meetings?.count ?? 0;
  if (group.meetings === null || count === 0) return -1;
  return group.meetings === 'fill' ? Math.floor(slot / group.perMeeting) % count : slot % count;
}

/** Returns the number of meetings that have a member of the group while `endpoints` of them are active. */
export function occupiedMeetings(scenario: ValidScenario, group: ValidGroup, endpoints: number): number {
  if (group.meetings === null) return 0;
  return Math.min(scenario.meetings?.count ?? 0, group.meetings === 'fill' ? Math.ceil(endpoints / group.perMeeting) : endpoints);
}

function sessionsOf(scenario: ValidScenario, group: ValidGroup): GroupSessions {
  const slots: number[] = [];
  const starts: number[] = [];
  const stops: number[] = [];
  forEachSession(scenario, group, [], WHOLE_GROUP, (slot, _session, startMs, stopMs) => {
    slots.push(slot);
    starts.push(startMs);
    stops.push(stopMs);
  });
  const sorted = sortedTimes([{ starts, stops }]);
  return { group, slots, starts, stops, sorted, activeMax: peakConcurrency(sorted) };
}

/** Returns the plan's steepest ramp, as the most starts within any one second. A step of 500 endpoints counts as 500 per second. */
function peakStartsPerSecond(starts: Float64Array): number {
  let peak = 0;
  let first = 0;
  for (let last = 0; last < starts.length; last++) {
    while (starts[last]! - starts[first]! >= 1000) first += 1;
    peak = Math.max(peak, last + 1 - first);
  }
  return peak;
}

/**
 * Returns the shard counts for meetings and each group. They follow the desired shard size, and are scaled down
 * proportionally if the total is too high.
 */
function shardCounts(
  scenario: ValidScenario,
  meetingCount: number,
  groups: readonly GroupSessions[],
): { meetings: number; groups: number[] } {
  const meetingsPerShard =
    scenario.shardMeetings ?? Math.max(1, Math.min(MEETINGS_PER_SHARD, Math.ceil(meetingCount / SMALL_GROUP_SHARDS)));
  const meetings = Math.ceil(meetingCount / meetingsPerShard);
  const desiredCounts = groups.map(({ group, activeMax }) => {
    const defaultSize = group.isSegmented ? activeMax : shardSizeFor(activeMax, endpointCostOf(group, activeMax));
    const size = scenario.shardEndpoints ?? defaultSize;
    return Math.max(1, Math.ceil(activeMax / size));
  });
  const total = desiredCounts.reduce((sum, count) => sum + count, meetings);
  const factor = Math.min(1, (SHARDS_MAX - groups.length - 1) / total);
  const scaleDown = (count: number): number => (count === 0 ? 0 : Math.max(1, Math.floor(count * factor)));
  return { meetings: scaleDown(meetings), groups: desiredCounts.map(scaleDown) };
}

function endpointCostOf({ costMillicores, connections }: ValidGroup, activeMax: number): number {
  return activeMax < LARGE_GROUP_ENDPOINTS ? costMillicores : (connections?.millicoresOfMany ?? costMillicores);
}

/**
 * Returns the endpoints per shard: at most 50, and few enough that a small group still spreads and a shard of expensive
 * endpoints fits on any node.
 */
function shardSizeFor(activeMax: number, costMillicores: number): number {
  const sizeMaxByCost = Math.floor(SHARD_MILLICORES_MAX / Math.max(costMillicores, Number.MIN_VALUE));
  const defaultSize = Math.max(1, Math.min(ENDPOINTS_PER_SHARD, Math.ceil(activeMax / SMALL_GROUP_SHARDS), sizeMaxByCost));
  return activeMax < LARGE_GROUP_ENDPOINTS
    ? defaultSize
    : Math.max(defaultSize, Math.floor(SHARD_MILLICORES_MIN / Math.max(costMillicores, 1e-3)));
}

function meetingShards(meetingCount: number, shardCount: number, stopMs: number): Shard[] {
  const shards: Shard[] = [];
  for (let id = 0; id < shardCount; id++) {
    const first = Math.floor((meetingCount * id) / shardCount);
    const count = Math.floor((meetingCount * (id + 1)) / shardCount) - first;
    const costMillicores = Math.max(1, Math.ceil(count * MEETING_COST_MILLICORES));
    const position = { meetingFirst: first, meetingCount: count, stripe: 0, stripes: 1, groupIndex: -1, constraints: {} };
    shards.push({
      id,
      kind: 'meetings',
      type: 'http',
      ...position,
      count,
      activeMax: count,
      costMillicores,
      startMs: 0,
      stopMs,
      needsMeetings: false,
    });
  }
  return shards;
}

function stripesOf(sessions: GroupSessions, stripes: number, firstId: number, areMeetingsProvisioned: boolean): Shard[] {
  const { group } = sessions;
  const buckets = Array.from({ length: stripes }, () => ({ starts: [] as number[], stops: [] as number[] }));
  sessions.slots.forEach((slot, at) => {
    const bucket = buckets[slot % stripes]!;
    bucket.starts.push(sessions.starts[at]!);
    bucket.stops.push(sessions.stops[at]!);
  });
  const expectedCost = expectedCostOf(sessions);
  const endpointCost = expectedCost ?? endpointCostOf(group, sessions.activeMax);
  const costOf = (activeMax: number): number =>
    expectedCost === undefined
      ? Math.max(1, Math.ceil(endpointCost * activeMax))
      : Math.max(1, Math.round((endpointCost * activeMax) / COST_STEP_MILLICORES)) * COST_STEP_MILLICORES;
  return buckets.map((bucket, stripe) => {
    const times = sortedTimes([bucket]);
    const activeMax = peakConcurrency(times);
    return {
      id: firstId + stripe,
      kind: 'endpoints',
      type: runnerTypeOf(group),
      groupIndex: group.index,
      stripe,
      stripes,
      meetingFirst: 0,
      meetingCount: 0,
      count: times.starts.length,
      activeMax,
      costMillicores: costOf(activeMax),
      startMs: times.starts[0] ?? 0,
      stopMs: times.stops.at(-1) ?? 0,
      needsMeetings: areMeetingsProvisioned && group.meetings !== null,
      ...(group.isSegmented && { isSegment: true }),
      constraints: group.constraints,
    };
  });
}
