// Finds step changes of a metric across a sequence of runs. As in Apache Otava (Fleming et al., "Hunter", ICPE 2023),
// E-divisive means (Matteson and James, 2014) proposes extra change points, and Student's t-test removes the weakest
// until all are significant. In addition, p-values are Bonferroni-corrected for the number of positions and metrics,
// and a single run that differs from both neighbors is an outlier, not two steps. Runs are assumed to be independent.

import { mean, median } from '../../../stats/numbers.ts';
import { criticalT, twoTailedPValue } from '../../judge/compare/student.ts';

export interface RunStep {
  /** Index of the first value at the new level. */
  readonly at: number;
  readonly before: number;
  readonly after: number;
  /** Half-width of the 95% confidence interval of the difference. */
  readonly margin: number;
  /** Corrected for multiple comparisons. */
  readonly p: number;
}

export interface StepTest {
  readonly metricCount: number;
  readonly isRelevant: (before: number, after: number) => boolean;
}

export const SIGNIFICANCE_LEVEL = 0.05;
/** Fewer runs give no usable noise estimate. */
export const RUNS_MIN = 5;
const CUTS_MAX = 12;
/** Noise floor for the values, which are logarithms. Closer agreement between runs is due to rounding. */
export const NOISE_MIN = 0.002;

/** Estimates the standard deviation from the median difference between neighbors, which is robust against shifts and spikes. */
const estimateNoise = (values: readonly number[]): number =>
  median(values.slice(1).map((value, index) => Math.abs(value - values[index]!))) / (0.6745 * Math.SQRT2);

/** Returns the split of [from, to) with the greatest energy distance between its sides. A side may be a single run. */
function bestCut(values: readonly number[], from: number, to: number): { at: number; energy: number } {
  const distances = (index: number, first: number, end: number): number => {
    let sum = 0;
    for (let other = first; other < end; other++) sum += Math.abs(values[index]! - values[other]!);
    return sum;
  };
  const forwardDistances = Array.from({ length: to - from }, (_, index) => distances(from + index, from + index, to));
  const totalDistance = mean(forwardDistances) * forwardDistances.length;
  let best = { at: from, energy: -1 };
  for (let at = from + 1, left = 0, right = totalDistance; at < to; at++) {
    left += distances(at - 1, from, at);
    right -= forwardDistances[at - 1 - from]!;
    const m = at - from;
    const n = to - at;
    const energy = ((2 * m * n) / (m + n)) * ((totalDistance - left - right) / (m * n) - left / (m * m) - right / (n * n));
    if (energy > best.energy) best = { at, energy };
  }
  return best;
}

/** Returns the candidate change points, including both ends of the sequence. */
function proposeCuts(values: readonly number[]): number[] {
  const cuts = [0, values.length];
  const next = [bestCut(values, 0, values.length)];
  while (cuts.length - 2 < Math.min(CUTS_MAX, values.length / 3)) {
    const energies = next.map(({ energy }) => energy);
    const index = energies.indexOf(Math.max(...energies));
    const { at } = next[index]!;
    next.splice(index, 1, bestCut(values, cuts[index]!, at), bestCut(values, at, cuts[index + 1]!));
    cuts.splice(index + 1, 0, at);
  }
  return cuts;
}

function testedSteps(values: readonly number[], { metricCount, isRelevant }: StepTest): RunStep[] {
  // The splits are chosen to minimize the variance within levels, which alone would therefore underestimate the noise.
  const noiseMin = Math.max(NOISE_MIN, estimateNoise(values));
  for (const cuts = proposeCuts(values); ;) {
    const levels = cuts.slice(1).map((to, index) => values.slice(cuts[index], to));
    const means = levels.map(mean);
    const degreesOfFreedom = values.length - levels.length;
    const squares = levels.flatMap((level, index) => level.map((value) => (value - means[index]!) ** 2));
    const noise = Math.max(noiseMin, Math.sqrt((mean(squares) * values.length) / degreesOfFreedom));
    const steps = means.slice(1).map((after, index) => {
      const before = means[index]!;
      const error = noise * Math.sqrt(1 / levels[index]!.length + 1 / levels[index + 1]!.length);
      return {
        at: cuts[index + 1]!,
        before,
        after,
        error,
        p: twoTailedPValue((after - before) / error, degreesOfFreedom) * (values.length - 1) * metricCount,
      };
    });
    const [weakest] = steps
      .filter(({ p, before, after }) => p > SIGNIFICANCE_LEVEL || !isRelevant(before, after))
      .sort((left, right) => right.p - left.p);
    if (weakest === undefined)
      return steps.map(({ error, ...step }) => ({ ...step, margin: error * criticalT(SIGNIFICANCE_LEVEL, degreesOfFreedom) }));
    cuts.splice(cuts.indexOf(weakest.at), 1);
  }
}

/** Returns the steps in order. The last run alone can be a step, because it is not yet known whether the change persists. */
export function stepsOverRuns(values: readonly number[], test: StepTest): RunStep[] {
  const outlierDistance = 4 * Math.max(NOISE_MIN, estimateNoise(values));
  const isOutlier = (index: number): boolean => {
    if (index === values.length - 1) return false;
    const neighbors = [values[index - 1] ?? values[2]!, values[index + 1]!];
    const excess = Math.max(values[index]! - Math.max(...neighbors), Math.min(...neighbors) - values[index]!);
    return excess > Math.max(outlierDistance, Math.max(...neighbors) - Math.min(...neighbors));
  };
  const kept = [...values.keys()].filter((index) => !isOutlier(index));
  // One outlier among the minimum number of runs must not hide a step.
  if (values.length < RUNS_MIN || kept.length < RUNS_MIN - 1) return [];
  const inliers = kept.map((index) => values[index]!);
  const outliers = values.filter((_, index) => isOutlier(index));
  const isNearNewLevel = (value: number, { before, after }: RunStep): boolean => (value - before) / (after - before) > 0.5;
  // A final run is not a step if similar outliers have occurred twice before.
  const isRecurringOutlier = (step: RunStep): boolean => outliers.filter((value) => isNearNewLevel(value, step)).length >= 2;
  return testedSteps(inliers, test)
    .filter((step) => step.at < kept.length - 1 || !isRecurringOutlier(step))
    .map((step) => {
      const at = kept[step.at]!;
      // If the metric never recovered from an outlier, the step began there, even though the next run partly reverted it.
      return { ...step, at: isOutlier(at - 1) && isNearNewLevel(values[at - 1]!, step) ? at - 1 : at };
    });
}
