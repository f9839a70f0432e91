// Computes the start and stop times of a group's endpoint sessions. In the closed model, slot i is active while the
// load curve is above i, so the active slots are always 0..n-1 and form a stack. An active slot may churn: sessions of
// length `stay` separated by `pause`, drawn by key (seed, group, slot, session). In the open model, each arrival has
// one slot and one session.
//
// Each stripe of a group is computed independently, and the union of the sessions is the same for any number of stripes
// (P4).

import { assert } from '../base/assert.ts';
import { hashInts } from '../base/rng.ts';
import { drawDuration, evenPoints, forEachArrival, mixKey, poissonPoints } from './arrivals.ts';
import { curveEndMs, scaleCommandsFor, scaledSegments, wantedSlots } from './load-profile.ts';
import type { ScaleCommand } from './plan-types.ts';
import type { LoadSegment, ValidGroup, ValidScenario } from './scenario-types.ts';

/** Called once per session. Sessions of one slot are visited in order, but slots are not. Times are ms from T0, and startMs < stopMs. */
export type SessionVisitor = (slot: number, session: number, startMs: number, stopMs: number) => void;

/** Stripe `stripe` of `stripes`: the slots i with i % stripes === stripe. */
export interface Stripe {
  readonly stripe: number;
  readonly stripes: number;
}

export const WHOLE_GROUP: Stripe = { stripe: 0, stripes: 1 };

const STAY_KEY = 0x73746179;
const PAUSE_KEY = 0x70617573;

export function forEachSession(
  scenario: ValidScenario,
  group: ValidGroup,
  scales: readonly ScaleCommand[],
  partition: Stripe,
  visit: SessionVisitor,
): void {
  assert(partition.stripe >= 0 && partition.stripe < partition.stripes, 'the stripe index is out of range');
  const commands = group.isSegmented ? [] : scaleCommandsFor(group.name, scales);
  if (group.load.unit === 'rate') return forEachArrivalSession(scenario, group, commands, partition, visit);
  const segments = scaledSegments(group.load.segments, commands);
  forEachActivation(segments, partition, withChurn(scenario.seed, group, partition, visit));
}

/** Returns the number of slots that have a session, without scale commands. They are numbered from 0 without gaps. */
export function slotCountOf(scenario: ValidScenario, group: ValidGroup): number {
  let count = 0;
  forEachSession(scenario, group, [], WHOLE_GROUP, (slot) => {
    count = Math.max(count, slot + 1);
  });
  return count;
}

type Activation = (slot: number, fromMs: number, toMs: number) => void;

/** Walks the curve with a stack of the times at which slots became active, highest slot on top. */
function forEachActivation(segments: readonly LoadSegment[], { stripe, stripes }: Stripe, visit: Activation): void {
  const sinceMs: number[] = [];
  const activateUpTo = (slotCount: number, timeOf: (slot: number) => number): void => {
    for (let slot = stripe + sinceMs.length * stripes; slot < slotCount; slot += stripes) sinceMs.push(timeOf(slot));
  };
  const deactivateDownTo = (slotCount: number, timeOf: (slot: number) => number): void => {
    for (let slot = stripe + (sinceMs.length - 1) * stripes; sinceMs.length > 0 && slot >= slotCount; slot -= stripes) {
      const fromMs = sinceMs.pop()!;
      const toMs = timeOf(slot);
      if (toMs > fromMs) visit(slot, fromMs, toMs);
    }
  };
  for (const { fromMs, toMs, fromLevel, toLevel } of segments) {
    const atStart = (): number => fromMs;
    activateUpTo(wantedSlots(fromLevel), atStart);
    deactivateDownTo(wantedSlots(fromLevel), atStart);
    const slopeMs = (toMs - fromMs) / (toLevel - fromLevel);
    const crossing = (slot: number): number => Math.min(toMs, Math.max(fromMs, fromMs + (slot - fromLevel) * slopeMs));
    if (toLevel > fromLevel) activateUpTo(wantedSlots(toLevel), crossing);
    if (toLevel < fromLevel) deactivateDownTo(wantedSlots(toLevel), crossing);
  }
  const endMs = curveEndMs(segments);
  deactivateDownTo(0, () => endMs);
}

/**
 * Splits an activation into sessions with pauses in between (leave and rejoin), or makes it one session if the group has no
 * `stay`. The last session ends with the activation. Sessions are numbered per slot.
 */
function withChurn(seed: number, group: ValidGroup, partition: Stripe, visit: SessionVisitor): Activation {
  const stay = group.stay;
  const stayKey = hashInts(seed, group.index, STAY_KEY);
  const pauseKey = hashInts(seed, group.index, PAUSE_KEY);
  const sessionCounts: number[] = [];
  return (slot, fromMs, toMs) => {
    const position = (slot - partition.stripe) / partition.stripes;
    let session = sessionCounts[position] ?? 0;
    for (let startMs = fromMs; startMs < toMs;) {
      // A session lasts at least one millisecond, or a zero stay would loop forever.
      const leaveMs = stay === null ? toMs : startMs + Math.max(1, drawDuration(stay, mixKey(mixKey(stayKey, slot), session)));
      visit(slot, session, startMs, Math.min(leaveMs, toMs));
      startMs = leaveMs + (group.pause === null ? 0 : drawDuration(group.pause, mixKey(mixKey(pauseKey, slot), session)));
      session += 1;
    }
    sessionCounts[position] = session;
  };
}

/** Each arrival stays for its drawn duration, even past the end of the curve. */
function forEachArrivalSession(
  scenario: ValidScenario,
  group: ValidGroup,
  commands: readonly ScaleCommand[],
  partition: Stripe,
  visit: SessionVisitor,
): void {
  const { stay } = group;
  assert(stay !== null, 'arrivals require a stay');
  const stayKey = hashInts(scenario.seed, group.index, STAY_KEY);
  const starts = arrivalStarts(scenario, group, commands);
  for (let slot = partition.stripe; slot < starts.length; slot += partition.stripes) {
    const startMs = starts[slot]!;
    visit(slot, 0, startMs, startMs + Math.max(1, drawDuration(stay, mixKey(mixKey(stayKey, slot), 0))));
  }
}

/** Cache of arrival start times, by group and scale commands. A stripe needs only every n-th time, but each depends on all earlier ones. */
const arrivalCache = new WeakMap<ValidScenario, Map<string, Float64Array>>();

/** Cache entries per group. A million arrivals take 8 MB. */
const CACHE_ENTRIES_PER_GROUP = 2;

function arrivalStarts(scenario: ValidScenario, group: ValidGroup, commands: readonly ScaleCommand[]): Float64Array {
  const cache = arrivalCache.getOrInsertComputed(scenario, () => new Map<string, Float64Array>());
  const key = `${group.index}:${commands.map(({ factor, atMs }) => `${factor}@${atMs}`).join()}`;
  const cached = cache.get(key);
  if (cached !== undefined) return cached;
  const points = group.load.arrivals === 'even' ? evenPoints : poissonPoints(scenario.seed, group.index);
  const starts: number[] = [];
  forEachArrival(scaledSegments(group.load.segments, commands), points, (_index, startMs) => starts.push(startMs));
  const startTimes = Float64Array.from(starts);
  if (cache.size >= CACHE_ENTRIES_PER_GROUP * scenario.groups.length) cache.delete(cache.keys().next().value!);
  cache.set(key, startTimes);
  return startTimes;
}
