// Computes the planned load at a given time, for the Scoreboard and for comparing delivered with planned load. For
// closed-model groups without pauses, this is a lookup in the curve. For groups with pauses or arrivals, the sessions
// are enumerated once and cached per group and scale commands, so that each lookup is a binary search even with a
// million endpoints.

import { levelAt, scaleCommandsFor, scaledSegments, wantedSlots } from './load-profile.ts';
import type { ScaleCommand } from './plan-types.ts';
import type { ValidGroup, ValidScenario } from './scenario-types.ts';
import { type Times, timesOfSessions } from './session-times.ts';

/**
 * Returns the planned number of active endpoints in a group at `atMs` from T0, with the scale commands applied. Returns
 * 0 for an unknown group.
 */
export function plannedActive(scenario: ValidScenario, groupName: string, atMs: number, scales: readonly ScaleCommand[] = []): number {
  const group = scenario.groups.find(({ name }) => name === groupName);
  if (group === undefined || atMs < 0) return 0;
  const commands = group.isSegmented ? [] : scaleCommandsFor(group.name, scales);
  if (group.load.unit === 'endpoints' && group.pause === null)
    return wantedSlots(levelAt(scaledSegments(group.load.segments, commands), atMs));
  const { starts, stops } = timelineOf(scenario, group, commands);
  return countUpTo(starts, atMs) - countUpTo(stops, atMs);
}

/** Samples the planned active endpoints, by group and in total, at `samples` evenly spaced times in [0, durationMs]. */
export function plannedCurve(
  scenario: ValidScenario,
  durationMs: number,
  samples: number,
  scales: readonly ScaleCommand[] = [],
): PlannedCurve {
  const stepMs = durationMs / Math.max(1, samples - 1);
  const groups = scenario.groups.map(({ name }) => ({
    name,
    active: Array.from({ length: samples }, (_, at) => plannedActive(scenario, name, at * stepMs, scales)),
  }));
  const total = Array.from({ length: samples }, (_, at) => groups.reduce((sum, { active }) => sum + active[at]!, 0));
  return { stepMs, groups, total };
}

export interface PlannedCurve {
  readonly stepMs: number;
  readonly groups: readonly { readonly name: string; readonly active: readonly number[] }[];
  readonly total: readonly number[];
}

/**
 * The last sample of a curve is taken at the end of the plan, when every endpoint has already stopped. The level just
 * before it follows from the previous slope: a ramp-down continues, and a constant load stays constant.
 */
function levelBeforeEnd(active: readonly number[]): number {
  const last = active.at(-1) ?? 0;
  const previous = active.at(-2) ?? last;
  const decline = Math.max(0, (active.at(-3) ?? previous) - previous);
  return Math.max(last, previous - decline);
}

/** Returns a function like plannedActive that interpolates linearly in a stored curve, or null if the curve has no groups. */
export function plannedFromCurve(
  { stepMs, groups = [] }: Pick<PlannedCurve, 'stepMs'> & Partial<PlannedCurve>,
  endMs: number,
): ((group: string, atMs: number) => number) | null {
  if (stepMs <= 0 || groups.length === 0) return null;
  const byName = new Map(groups.map(({ name, active }) => [name, active]));
  return (group: string, atMs: number): number => {
    const active = byName.get(group);
    if (active === undefined || atMs < 0 || atMs >= endMs) return 0;
    const at = Math.min(atMs / stepMs, active.length - 1);
    const left = active[Math.floor(at)] ?? 0;
    const right = at > active.length - 2 ? levelBeforeEnd(active) : (active[Math.ceil(at)] ?? 0);
    return left + (right - left) * (at - Math.floor(at));
  };
}

/** Cache size per group. Operators issue only a few scale commands per run, and evicted timelines are recomputed on demand. */
const TIMELINES_MAX = 16;
const timelineCache = new WeakMap<ValidGroup, Map<string, Times>>();

function timelineOf(scenario: ValidScenario, group: ValidGroup, commands: readonly ScaleCommand[]): Times {
  const cache = timelineCache.getOrInsertComputed(group, () => new Map<string, Times>());
  const key = commands.map(({ factor, atMs }) => `${factor}@${atMs}`).join();
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const timeline = timesOfSessions(scenario, group, commands);
  if (cache.size >= TIMELINES_MAX) cache.delete(cache.keys().next().value!);
  cache.set(key, timeline);
  return timeline;
}

/** Returns how many of the sorted times are at or before `atMs`. */
function countUpTo(times: Float64Array, atMs: number): number {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (times[middle]! <= atMs) low = middle + 1;
    else high = middle;
  }
  return low;
}
