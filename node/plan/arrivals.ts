// Computes arrival times for the open model, in which the arrival rate is independent of the target's responses. The
// i-th arrival starts when the cumulative rate passes i ('even') or the i-th point of a unit-rate Poisson process
// ('poisson': an inhomogeneous process by inversion, Cinlar 1975). Every node therefore computes the same times from
// the seed alone. Rates are per second, and times are in milliseconds.

import { unreachable } from '../base/assert.ts';
import { hashInts, mix32 } from '../base/rng.ts';
import { clamp, sumOf } from '../stats/numbers.ts';
import type { DurationDistribution } from './option-schemas.ts';
import type { LoadSegment } from './scenario-types.ts';

/** Mixes one integer into a key. The same step as hashInts but without rest arguments, because a large plan makes millions of draws. */
export const mixKey = (key: number, value: number): number => mix32((Math.imul(key, 0x01000193) ^ value) | 0);

/** Returns a uniform number in (0, 1) that depends only on the key, so it is the same on every node and in any order. */
export const uniformOf = (key: number): number => (mix32(key) + 0.5) / 4294967296;

/** Returns the expected number of arrivals over the whole curve, which is the integral of the rate. */
export const cumulativeTotal = (segments: readonly LoadSegment[]): number => sumOf(segments, areaOf);

const areaOf = ({ fromMs, toMs, fromLevel, toLevel }: LoadSegment): number => ((fromLevel + toLevel) / 2) * ((toMs - fromMs) / 1000);

/**
 * Calls `visit(index, startMs)` for each arrival in order. `points` returns the operational time of arrival i, and must
 * be non-decreasing.
 */
export function forEachArrival(
  segments: readonly LoadSegment[],
  points: (index: number) => number,
  visit: (index: number, startMs: number) => void,
): void {
  let index = 0;
  let areaBefore = 0;
  let point = points(0);
  for (const segment of segments) {
    const area = areaOf(segment);
    const areaAfter = areaBefore + area;
    while (point < areaAfter) {
      visit(index, segment.fromMs + timeOfArea(segment, point - areaBefore));
      index += 1;
      point = points(index);
    }
    areaBefore = areaAfter;
  }
}

/**
 * Returns the milliseconds into the segment at which its area reaches `area`. Solves a t + (b - a) t^2 / 2T in the form
 * that avoids catastrophic cancellation.
 */
function timeOfArea({ fromMs, toMs, fromLevel, toLevel }: LoadSegment, area: number): number {
  const lengthS = (toMs - fromMs) / 1000;
  const slope = (toLevel - fromLevel) / lengthS;
  const root = Math.sqrt(Math.max(0, fromLevel * fromLevel + 2 * slope * area));
  const divisor = fromLevel + root;
  return divisor <= 0 ? 0 : Math.min(lengthS, (2 * area) / divisor) * 1000;
}

/** Operational times of even arrivals: 0, 1, 2, ... */
export const evenPoints = (index: number): number => index;

/** Operational times of a Poisson process: sums of Exp(1) gaps, each keyed by its index and generated on demand. */
export function poissonPoints(seed: number, groupIndex: number): (index: number) => number {
  const key = hashInts(seed, groupIndex, 0x706f6973);
  const points: number[] = [];
  let last = 0;
  return (index) => {
    while (points.length <= index) {
      last -= Math.log(uniformOf(mixKey(key, points.length)));
      points.push(last);
    }
    return points[index]!;
  };
}

/** Draws a duration in milliseconds from a distribution, using one or two uniform numbers derived from the key. Never negative. */
export function drawDuration(distribution: DurationDistribution, key: number): number {
  const uniform = distribution.distribution === 'fixed' ? 0 : uniformOf(mixKey(key, 1));
  switch (distribution.distribution) {
    case 'fixed':
      return distribution.ms;
    case 'uniform':
      return distribution.minMs + uniform * (distribution.maxMs - distribution.minMs);
    case 'exponential':
      return clamp(-Math.log(uniform) * distribution.meanMs, distribution.minMs, distribution.maxMs);
    case 'normal':
      return clamp(distribution.meanMs + distribution.deviationMs * standardNormal(uniform, key), 0, distribution.maxMs);
    case 'lognormal':
      return clamp(
        distribution.medianMs * Math.exp(distribution.sigma * standardNormal(uniform, key)),
        distribution.minMs,
        distribution.maxMs,
      );
    default:
      return unreachable(distribution);
  }
}

/** The Box-Muller transform (1958). Returns one value of the pair. */
const standardNormal = (uniform: number, key: number): number =>
  Math.sqrt(-2 * Math.log(uniform)) * Math.cos(2 * Math.PI * uniformOf(mixKey(key, 2)));

/** Returns the mean duration in milliseconds before clamping, for estimates shown to the user. */
export function meanDurationOf(distribution: DurationDistribution): number {
  switch (distribution.distribution) {
    case 'fixed':
      return distribution.ms;
    case 'uniform':
      return (distribution.minMs + distribution.maxMs) / 2;
    case 'exponential':
    case 'normal':
      return distribution.meanMs;
    case 'lognormal':
      return distribution.medianMs * Math.exp(distribution.sigma ** 2 / 2);
    default:
      return unreachable(distribution);
  }
}
