// Detects a gradual drift of a metric across a sequence of runs, which no single build explains. Ranges of runs are
// checked with the Mann-Kendall test (Mann, Econometrica 13, 1945), and the slope is the Theil-Sen estimate (Sen, JASA
// 63, 1968), so both are robust to outliers. A step also passes that test and a drift can be split into steps, so the
// model is chosen by the Schwarz criterion (BIC). At most one drift is reported per metric, and runs are assumed to be
// independent.

import { median, sum } from '../../../stats/numbers.ts';
import { NORMAL_DEGREES, twoTailedPValue } from '../../judge/compare/student.ts';
import { NOISE_MIN, type RunStep, SIGNIFICANCE_LEVEL, type StepTest, stepsOverRuns } from './steps.ts';

/** Indexes of the first and last value. */
interface RunRange {
  readonly from: number;
  readonly to: number;
}

export interface RunDrift extends RunRange {
  /** The fitted values at `from` and at `to`, due to the drift alone. */
  readonly before: number;
  readonly after: number;
  /** 95% confidence interval of `after`. */
  readonly interval: readonly [low: number, high: number];
  /** Corrected for multiple comparisons. */
  readonly p: number;
}

export interface TrendModel {
  readonly drift: RunDrift | null;
  /** The steps that the drift does not explain. */
  readonly steps: readonly RunStep[];
}

/** With fewer runs, Kendall's score is not normally distributed. */
const DRIFT_RUNS_MIN = 10;
/** Candidate ranges start and end at the boundaries of this many equal parts. More parts would require a smaller p-value for each range. */
const PARTS = 6;
export const Z_95 = 1.96;

function candidateRanges(length: number): RunRange[] {
  const ends = Array.from({ length: PARTS + 1 }, (_, part) => Math.round((part * (length - 1)) / PARTS));
  return ends.flatMap((from) => ends.map((to) => ({ from, to }))).filter(({ from, to }) => to - from + 1 >= DRIFT_RUNS_MIN);
}

/** Returns null unless the drift is significant after correcting for `tests` tests. Ties are not corrected for, which is conservative. */
function testDrift(values: readonly number[], { from, to }: RunRange, tests: number): RunDrift | null {
  const part = values.slice(from, to + 1);
  const { length } = part;
  const slopes = new Float64Array((length * (length - 1)) / 2);
  let score = 0;
  for (let later = 1, pair = 0; later < length; later++) {
    for (let earlier = 0; earlier < later; earlier++, pair++) {
      slopes[pair] = (part[later]! - part[earlier]!) / (later - earlier);
      score += Math.sign(slopes[pair]!);
    }
  }
  const error = Math.sqrt((slopes.length * (2 * length + 5)) / 9);
  const p = twoTailedPValue(Math.max(0, Math.abs(score) - 1) / error, NORMAL_DEGREES) * tests;
  if (p > SIGNIFICANCE_LEVEL) return null;
  slopes.sort();
  const slopeAt = (standardErrors: number): number => slopes[Math.round((slopes.length - 1 + standardErrors * error) / 2)]!;
  const before = median(part.map((value, index) => value - slopeAt(0) * index));
  const endAt = (standardErrors: number): number => before + slopeAt(standardErrors) * (to - from);
  return { from, to, before, after: endAt(0), interval: [endAt(-Z_95), endAt(Z_95)], p };
}

function driftOffsetAt(drift: RunDrift | null, index: number): number {
  if (drift === null) return 0;
  return (drift.after - drift.before) * Math.min(1, Math.max(0, (index - drift.from) / (drift.to - drift.from)));
}

/** Fits the steps given a drift. A lower `cost` is better. */
function fitWithDrift(drift: RunDrift | null, values: readonly number[], test: StepTest): TrendModel & { cost: number } {
  const { length } = values;
  const detrended = values.map((value, index) => value - driftOffsetAt(drift, index));
  const steps = stepsOverRuns(detrended, test);
  const residuals = [0, ...steps.map(({ at }) => at)].flatMap((from, index) => {
    const level = detrended.slice(from, steps[index]?.at);
    const levelMedian = median(level);
    return level.map((value) => Math.abs(value - levelMedian));
  });
  // A drift costs as many parameters as a step, plus one per end inside the sequence, so a tie favors attributing the
  // change to a build.
  const parameterCount = 2 * steps.length + (drift === null ? 0 : 2 + Number(drift.from > 0) + Number(drift.to < length - 1));
  return {
    drift,
    steps: steps.map((step) => ({
      ...step,
      before: step.before + driftOffsetAt(drift, step.at),
      after: step.after + driftOffsetAt(drift, step.at),
    })),
    cost: 2 * length * Math.log(Math.max(NOISE_MIN, sum(residuals) / length)) + parameterCount * Math.log(length),
  };
}

export function fitTrendModel(values: readonly number[], test: StepTest): TrendModel {
  const ranges = candidateRanges(values.length);
  const drifts = ranges.flatMap((range) => testDrift(values, range, ranges.length * test.metricCount) ?? []);
  return [null, ...drifts.filter(({ before, after }) => test.isRelevant(before, after))]
    .map((drift) => fitWithDrift(drift, values, test))
    .reduce((best, model) => (model.cost < best.cost ? model : best));
}
