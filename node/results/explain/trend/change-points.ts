// Detects level shifts in a per-second series. Seeded binary segmentation (Kovács, Li, Bühlmann and Munk 2023) proposes
// change points in O(n log n), including short incidents in long runs. The weakest point is then removed until each
// remaining one is significant against the noise on both sides. The noise is modeled as AR(1), which reduces the
// effective sample size; the caller decides whether a shift is large enough to matter.

import { median } from '../../../stats/numbers.ts';

/** A level shift between the index ranges [from, at) and [at, to). */
export interface ChangePoint {
  readonly from: number;
  readonly at: number;
  readonly to: number;
}

export interface LevelShiftOptions {
  /** Minimum number of points in a level. If it is above one, shorter spikes are clipped. */
  readonly lengthMin: number;
  /** Lower bound of the noise. Without it, any deviation in a flat series would be significant. */
  readonly noiseMin: number;
}

/** Minimum score in standard errors. It is high because the best of thousands of positions in hundreds of columns is tested. */
const SCORE_MIN = 6;
const CUTS_MAX = 24;
/** Maximum number of points on each side that are used to score a change point. */
const SIDE_MAX = 120;
const CORRELATION_MAX = 0.95;

/** Estimates the standard deviation from the median difference between neighbors, which is robust against shifts and spikes. */
export const estimateNoise = (values: readonly number[]): number =>
  median(values.slice(1).map((value, index) => Math.abs(value - values[index]!))) / (0.6745 * Math.SQRT2);

/** A Hampel filter over five points, which preserves edges. */
const clipSpikes = (values: readonly number[], deviationMax: number): number[] =>
  values.map((value, index) => {
    const from = Math.max(0, Math.min(index - 2, values.length - 5));
    let closeCount = 0;
    for (let neighbor = from; neighbor < from + 5; neighbor++) if (Math.abs(values[neighbor]! - value) <= deviationMax) closeCount += 1;
    if (closeCount >= 3) return value;
    const windowMedian = median(values.slice(from, from + 5));
    return Math.max(windowMedian - deviationMax, Math.min(windowMedian + deviationMax, value));
  });

/** `gain` is the sum of squares that the change point explains. */
function bestCut(sums: Float64Array, from: number, to: number, lengthMin: number): ChangePoint & { gain: number } {
  const level = (sums[to]! - sums[from]!) / (to - from);
  let best = from;
  let gain = -1;
  for (let at = from + lengthMin; at <= to - lengthMin; at++) {
    const excess = sums[at]! - sums[from]! - level * (at - from);
    const candidateGain = (excess * excess * (to - from)) / ((at - from) * (to - at));
    if (candidateGain <= gain) continue;
    best = at;
    gain = candidateGain;
  }
  return { from, at: best, to, gain };
}

function proposeCuts(sums: Float64Array, noise: number, lengthMin: number): number[] {
  const count = sums.length - 1;
  const found = [];
  for (let half = 2 * lengthMin; half < 2 * count; half *= 2) {
    for (let from = 0; from < count; from += half) {
      const cut = bestCut(sums, from, Math.min(count, from + 2 * half), lengthMin);
      if (cut.gain > (SCORE_MIN * noise) ** 2) found.push(cut);
    }
  }
  const cuts: number[] = [];
  for (const cut of found.sort((left, right) => right.gain - left.gain)) {
    if (cuts.length === CUTS_MAX) break;
    // The remainder of an interval that was already split can contain the other end of a short incident.
    const ends = [cut.from, ...cuts.filter((at) => at > cut.from && at < cut.to), cut.to];
    const [best] = ends
      .slice(1)
      .map((to, index) => bestCut(sums, ends[index]!, to, lengthMin))
      .sort((left, right) => right.gain - left.gain);
    if (best!.gain >= cut.gain / 2) cuts.push(best!.at);
    cuts.sort((left, right) => left - right);
  }
  return cuts;
}

/** Returns the difference between the two levels in standard errors. */
function scoreOf(values: readonly number[], sums: Float64Array, { from, at, to }: ChangePoint, noise: number): number {
  const before = (sums[at]! - sums[from]!) / (at - from);
  const after = (sums[to]! - sums[at]!) / (to - at);
  let squares = 0;
  let products = 0;
  for (let index = from, last = 0; index < to; index++) {
    const residual = values[index]! - (index < at ? before : after);
    squares += residual * residual;
    if (index !== at) products += residual * last;
    last = residual;
  }
  const rawCorrelation = squares < 1e-12 ? 0 : Math.max(0, products / squares);
  // Each fitted level biases the correlation downward by (1 + 3 r) / n (Kendall 1954).
  const correlation = Math.min(CORRELATION_MAX, rawCorrelation + (2 * (1 + 3 * rawCorrelation)) / (to - from));
  const effectiveSize = (length: number): number => Math.max(1, (length * (1 - correlation)) / (1 + correlation));
  const variance = Math.max(noise * noise, squares / Math.max(1, to - from - 2));
  return Math.abs(after - before) / Math.sqrt(variance * (1 / effectiveSize(at - from) + 1 / effectiveSize(to - at)));
}

/** Returns the shifts in order. `series` must be variance-stabilized, so that its noise does not depend on its level. */
export function findLevelShifts(series: readonly number[], { lengthMin, noiseMin }: LevelShiftOptions): ChangePoint[] {
  const noise = Math.max(noiseMin, estimateNoise(series));
  const values = lengthMin > 1 ? clipSpikes(series, 3 * noise) : series;
  const sums = new Float64Array(values.length + 1);
  for (let index = 0; index < values.length; index++) sums[index + 1] = sums[index]! + values[index]!;
  const cuts = proposeCuts(sums, noise, lengthMin);
  const changePointAt = (at: number, index: number): ChangePoint => ({
    from: Math.max(cuts[index - 1] ?? 0, at - SIDE_MAX),
    at,
    to: Math.min(cuts[index + 1] ?? values.length, at + SIDE_MAX),
  });
  while (cuts.length > 0) {
    const scores = cuts.map((at, index) => scoreOf(values, sums, changePointAt(at, index), noise));
    const weakest = scores.indexOf(Math.min(...scores));
    if (scores[weakest]! >= SCORE_MIN) break;
    cuts.splice(weakest, 1);
    for (const index of [weakest - 1, weakest]) {
      if (cuts[index] === undefined) continue;
      const { from, to } = changePointAt(cuts[index], index);
      cuts[index] = bestCut(sums, from, to, lengthMin).at;
    }
  }
  return cuts.map(changePointAt);
}
