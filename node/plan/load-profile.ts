// Converts the stages of a load profile into a piecewise linear curve, evaluates it, and applies the operator's scale
// commands. Levels are either concurrent endpoints or arrivals per second. Nothing here depends on the number of nodes,
// which is why the union of all stripes equals the plan (P4).

import { assert } from '../base/assert.ts';
import type { ScaleCommand } from './plan-types.ts';
import type { LoadSegment } from './scenario-types.ts';

/** One stage, with levels resolved to numbers and durations to milliseconds. */
export type LoadStage =
  /** Ramps linearly from the previous level to `to`. */
  | { readonly kind: 'ramp'; readonly to: number; readonly overMs: number }
  | { readonly kind: 'hold'; readonly forMs: number }
  /** Jumps to `to` and holds it. */
  | { readonly kind: 'step'; readonly to: number; readonly forMs: number }
  /** Ramps to `to` within overMs, holds it, and ramps back to the previous level within overMs. */
  | { readonly kind: 'spike'; readonly to: number; readonly overMs: number; readonly forMs: number }
  /** Ramps linearly from `low` to `high` over the period and drops back to `low`, repeated `times` times. */
  | { readonly kind: 'sawtooth'; readonly low: number; readonly high: number; readonly periodMs: number; readonly times: number };

/** Tolerance for floating-point error, so that a level marginally above 200 does not start 201 endpoints. */
const LEVEL_EPSILON = 1e-9;

/** Returns the number of active slots at a level. Slot i is active while level > i, so a level of 0.5 activates one. */
export function wantedSlots(level: number): number {
  return level <= LEVEL_EPSILON ? 0 : Math.ceil(level - LEVEL_EPSILON);
}

/** Returns the curve of these stages, starting at time 0 and `startLevel`. Zero-length stages only change the level. */
export function segmentsOf(stages: readonly LoadStage[], startLevel = 0): LoadSegment[] {
  const segments: LoadSegment[] = [];
  let level = startLevel;
  let atMs = 0;
  const addSegment = (fromLevel: number, toLevel: number, forMs: number): void => {
    if (forMs > 0) segments.push({ fromMs: atMs, toMs: atMs + forMs, fromLevel, toLevel });
    atMs += Math.max(0, forMs);
    level = toLevel;
  };
  for (const stage of stages) {
    if (stage.kind === 'ramp') addSegment(level, stage.to, stage.overMs);
    else if (stage.kind === 'hold') addSegment(level, level, stage.forMs);
    else if (stage.kind === 'step') addSegment(stage.to, stage.to, stage.forMs);
    else if (stage.kind === 'spike') {
      const previousLevel = level;
      addSegment(previousLevel, stage.to, stage.overMs);
      addSegment(stage.to, stage.to, stage.forMs);
      addSegment(stage.to, previousLevel, stage.overMs);
    } else {
      for (let tooth = 0; tooth < stage.times; tooth++) addSegment(stage.low, stage.high, stage.periodMs);
      level = stage.low;
    }
  }
  return segments;
}

/** Returns the end time of the curve in milliseconds. */
export const curveEndMs = (segments: readonly LoadSegment[]): number => segments.at(-1)?.toMs ?? 0;

/** Returns the highest level of the curve. */
export function curvePeak(segments: readonly LoadSegment[]): number {
  let peak = 0;
  for (const { fromLevel, toLevel } of segments) peak = Math.max(peak, fromLevel, toLevel);
  return peak;
}

/**
 * Returns the level at a given time, by binary search. It is 0 before the curve and from its end onward. At a jump, it
 * is the level after the jump.
 */
export function levelAt(segments: readonly LoadSegment[], atMs: number): number {
  let low = 0;
  let high = segments.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const { fromMs, toMs, fromLevel, toLevel } = segments[middle]!;
    if (atMs < fromMs) high = middle - 1;
    else if (atMs >= toMs) low = middle + 1;
    else return fromLevel + ((toLevel - fromLevel) * (atMs - fromMs)) / (toMs - fromMs);
  }
  return 0;
}

/** Returns the scale commands for a group, sorted by time. Of two with the same time, the later one takes effect. */
export function scaleCommandsFor(group: string, scales: readonly ScaleCommand[]): ScaleCommand[] {
  const groupCommands = scales.filter((command) => command.group === group || command.group === '*');
  return groupCommands.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Returns the curve with scale commands applied. From its time onward, each command's factor multiplies the planned
 * curve; factors do not compound.
 */
export function scaledSegments(segments: readonly LoadSegment[], commands: readonly ScaleCommand[]): readonly LoadSegment[] {
  if (commands.length === 0) return segments;
  const scaled: LoadSegment[] = [];
  for (const segment of segments) {
    const cuts = commands.map((command) => command.atMs).filter((atMs) => atMs > segment.fromMs && atMs < segment.toMs);
    const times = [segment.fromMs, ...new Set(cuts), segment.toMs];
    for (let index = 0; index + 1 < times.length; index++) {
      const fromMs = times[index]!;
      const toMs = times[index + 1]!;
      const factor = factorAt(commands, fromMs);
      scaled.push({ fromMs, toMs, fromLevel: levelWithin(segment, fromMs) * factor, toLevel: levelWithin(segment, toMs) * factor });
    }
  }
  return scaled;
}

function factorAt(commands: readonly ScaleCommand[], atMs: number): number {
  let factor = 1;
  for (const command of commands) if (command.atMs <= atMs) factor = command.factor;
  assert(factor >= 0 && Number.isFinite(factor), 'a scale factor must be finite and not negative');
  return factor;
}

/** Returns the level of one segment at a time within it, including its end. */
function levelWithin({ fromMs, toMs, fromLevel, toLevel }: LoadSegment, atMs: number): number {
  return atMs === toMs ? toLevel : fromLevel + ((toLevel - fromLevel) * (atMs - fromMs)) / (toMs - fromMs);
}
