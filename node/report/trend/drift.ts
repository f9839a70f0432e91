// Whether a figure creeps over a row of runs, with no build to blame. Stretches of the row are put to the test of Mann
// (Econometrica 13, 1945) and Kendall, and the slope is the median of all pairs' (Theil; Sen, JASA 63, 1968), so odd runs
// move neither. A step passes that test too, and a drift can be cut into steps: what is told is what fits the runs
// best for the figures it takes (Schwarz's criterion). One drift a figure; runs are taken as independent.

import { median, sum } from '../numbers.ts';
import { NORMAL_DEGREES, studentTails } from '../student.ts';
import { NOISE_MIN, P_MAX, type RunStep, type StepTest, stepsOverRuns } from './steps.ts';

/** Indices of its first and its last value. */
interface Stretch {
  readonly from: number;
  readonly to: number;
}

export interface RunDrift extends Stretch {
  /** At `from`, and where the drift alone has taken it at `to`. */
  readonly before: number;
  readonly after: number;
  /** 95 %, of `after`. */
  readonly interval: readonly [low: number, high: number];
  /** Corrected. */
  readonly p: number;
}

export interface Course {
  readonly drift: RunDrift | null;
  /** Those that the drift does not explain. */
  readonly steps: readonly RunStep[];
}

/** Below it, Kendall's score is not normal. */
const DRIFT_RUNS_MIN = 10;
/** Stretches begin and end at so many parts of the row. With more, each needs a smaller p-value. */
const PARTS = 6;
export const ERRORS_95 = 1.96;

function stretchesOf(length: number): Stretch[] {
  const ends = Array.from({ length: PARTS + 1 }, (_, part) => Math.round((part * (length - 1)) / PARTS));
  return ends.flatMap((from) => ends.map((to) => ({ from, to }))).filter(({ from, to }) => to - from + 1 >= DRIFT_RUNS_MIN);
}

/** Null where chance explains it in one of so many `tests`. Ties are not allowed for, which errs towards null. */
function driftIn(values: readonly number[], { from, to }: Stretch, tests: number): RunDrift | null {
  const part = values.slice(from, to + 1);
  const { length } = part;
  const slopes = new Float64Array((length * (length - 1)) / 2);
  let score = 0;
  for (let late = 1, pair = 0; late < length; late++) {
    for (let early = 0; early < late; early++, pair++) {
      slopes[pair] = (part[late]! - part[early]!) / (late - early);
      score += Math.sign(slopes[pair]!);
    }
  }
  const error = Math.sqrt((slopes.length * (2 * length + 5)) / 9);
  const p = studentTails(Math.max(0, Math.abs(score) - 1) / error, NORMAL_DEGREES) * tests;
  if (p > P_MAX) return null;
  slopes.sort();
  const slopeAt = (errors: number): number => slopes[Math.round((slopes.length - 1 + errors * error) / 2)]!;
  const before = median(part.map((value, index) => value - slopeAt(0) * index));
  const endAt = (errors: number): number => before + slopeAt(errors) * (to - from);
  return { from, to, before, after: endAt(0), interval: [endAt(-ERRORS_95), endAt(ERRORS_95)], p };
}

function risenAt(drift: RunDrift | null, index: number): number {
  if (drift === null) return 0;
  return (drift.after - drift.before) * Math.min(1, Math.max(0, (index - drift.from) / (drift.to - drift.from)));
}

/** The less `cost`, the better. */
function courseWith(drift: RunDrift | null, values: readonly number[], test: StepTest): Course & { cost: number } {
  const { length } = values;
  const rest = values.map((value, index) => value - risenAt(drift, index));
  const steps = stepsOverRuns(rest, test);
  const misses = [0, ...steps.map(({ at }) => at)].flatMap((from, index) => {
    const level = rest.slice(from, steps[index]?.at);
    const middle = median(level);
    return level.map((value) => Math.abs(value - middle));
  });
  // A drift counts as much as a step, and more for each end of its own: in doubt a build is named.
  const figures = 2 * steps.length + (drift === null ? 0 : 2 + Number(drift.from > 0) + Number(drift.to < length - 1));
  return {
    drift,
    steps: steps.map((step) => ({ ...step, before: step.before + risenAt(drift, step.at), after: step.after + risenAt(drift, step.at) })),
    cost: 2 * length * Math.log(Math.max(NOISE_MIN, sum(misses) / length)) + figures * Math.log(length),
  };
}

export function courseOverRuns(values: readonly number[], test: StepTest): Course {
  const stretches = stretchesOf(values.length);
  const drifts = stretches.flatMap((stretch) => driftIn(values, stretch, stretches.length * test.figures) ?? []);
  return [null, ...drifts.filter(({ before, after }) => test.matters(before, after))]
    .map((drift) => courseWith(drift, values, test))
    .reduce((best, course) => (course.cost < best.cost ? course : best));
}
