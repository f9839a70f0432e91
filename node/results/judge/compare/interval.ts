// Computes the confidence interval of a difference between two runs. Each run is split into time blocks, and each
// statistic records the influence of every block (profile.ts). The blocks of the two runs are subtracted, so a
// ramp or warm-up that both have does not count as noise.
//
// The error has two components. Sampling error is known precisely from the samples themselves (sampling-error.ts). Drift
// is the variation of the residuals beyond that (autocorrelation.ts), and has only a few degrees of freedom. Each component
// gets its own critical value, and the margins add in quadrature (Banerjee, Sankhya A 23, 1961). A steady target therefore
// gets a narrow interval even in a short run, and a drifting one gets a wide interval.
//
// The method is deterministic. It cannot detect an effect on a whole run, such as a different machine.

import { median } from '../../../stats/numbers.ts';
import { driftError } from './autocorrelation.ts';
import { STANDARD_ERRORS, type StatisticEstimate } from './sampling-error.ts';
import { criticalT, NORMAL_DEGREES } from './student.ts';

export interface BlockEstimate extends StatisticEstimate {
  /** The influence of each block on the statistic. Absent if only a summary is available. */
  readonly pulls?: readonly number[];
  /** The statistic of each block alone; null for a block without samples. */
  readonly curve?: readonly (number | null)[];
}

/** The interval of second minus first, in the statistic's unit. */
export interface ConfidenceInterval {
  readonly low: number;
  readonly high: number;
}

export interface Confidence {
  readonly components: number;
  /** Critical values: `student` for an error estimated from the cosine components, and `normal` for one estimated from counts. */
  readonly student: number;
  readonly normal: number;
}

/** For gates and rates, the error is capped at this multiple of one run's variability. Anything more is attributed to the other run. */
const VARIABILITY_MAX = 4;
/** Minimum number of blocks for estimating the typical change. */
const TYPICAL_BLOCKS_MIN = 10;
/** The median absolute deviation of a normal distribution, in standard deviations. */
const MEDIAN_DEVIATION = 0.6745;
/** The standard error of a median, relative to that of the mean of normal values. */
const MEDIAN_ERROR_FACTOR = Math.sqrt(Math.PI / 2);
/** A block that is further from the median, in standard deviations, is a stall. */
const WINSORIZED_DEVIATIONS = 2;

/**
 * Uses an even number of cosine components with periods of 36 s or more. Fewer than 4 are uninformative, and more than
 * 16 would need more blocks.
 */
export function confidenceOf(alpha: number, durationMs: number): Confidence {
  const components = Math.min(16, Math.max(4, 2 * Math.floor(durationMs / 36_000)));
  return { components, student: criticalT(alpha, components), normal: criticalT(alpha, NORMAL_DEGREES) };
}

/** Estimates the error of a difference between two such runs from successive blocks, which a ramp hardly affects. */
const variabilityOf = (pulls: readonly number[]): number => Math.hypot(...pulls.slice(1).map((pull, block) => pull - pulls[block]!));

/**
 * Returns the interval of the typical change per block, or null if too few blocks have samples. The median is robust
 * against a stall, and so is its error, which is estimated from the winsorized changes. At worst, all blocks count as a
 * single observation.
 */
function typicalChange(
  first: BlockEstimate,
  second: BlockEstimate,
  { student, components }: Pick<Confidence, 'student' | 'components'>,
  isRatio: boolean,
): ConfidenceInterval | null {
  const scaled = (value: number | null = null): number => (value === null ? Number.NaN : isRatio ? Math.log(value) : value);
  const changes = (first.curve ?? []).map((value, block) => scaled(second.curve?.[block]) - scaled(value)).filter(Number.isFinite);
  if (changes.length < TYPICAL_BLOCKS_MIN) return null;
  const medianChange = median(changes);
  const deviation = median(changes.map((change) => Math.abs(change - medianChange))) / MEDIAN_DEVIATION;
  const bound = WINSORIZED_DEVIATIONS * deviation;
  const influences = changes.map((change) => Math.max(-bound, Math.min(bound, change - medianChange)) / changes.length);
  const margin = student * Math.min(deviation, MEDIAN_ERROR_FACTOR * driftError(influences, components, 0));
  const unscale = (change: number): number => (isRatio ? first.value * Math.expm1(change) : change);
  return { low: unscale(medianChange - margin), high: unscale(medianChange + margin) };
}

export interface IntervalRule extends Confidence {
  /** Rates are compared by their difference, and everything else by its ratio. */
  readonly isRate: boolean;
  /** In a gate, a stall or a burst of failures that only the second run has does not widen the interval. */
  readonly isGate: boolean;
  /** The sampling error of a p99 is large and rests on few samples, so it would hide drift. All variation then counts as drift. */
  readonly isFarTail?: boolean;
  /** A limit on the standard error that drift adds. */
  readonly errorMax?: number;
}

/**
 * The interval is at least as wide as for independent samples, because a few samples can be close together by accident.
 * A gate is the exception: there, one stall in the first run must not excuse a second run that is worse throughout.
 */
export function confidenceIntervalOf(
  first: BlockEstimate,
  second: BlockEstimate,
  { components, student, normal, isRate, isGate, isFarTail = false, errorMax = Number.POSITIVE_INFINITY }: IntervalRule,
): ConfidenceInterval {
  const change = second.value - first.value;
  const below = (Math.hypot(first.above, second.below) * normal) / STANDARD_ERRORS;
  const above = (Math.hypot(first.below, second.above) * normal) / STANDARD_ERRORS;
  if (first.pulls === undefined || second.pulls === undefined) return { low: change - below, high: change + above };
  const isRatio = !isRate && first.value > 0 && second.value > 0;
  const expected = first.pulls.map((pull) => (isRatio ? (pull * second.value) / first.value : pull));
  const residuals = second.pulls.map((pull, block) => pull - expected[block]!);
  const error = driftError(residuals, components, isFarTail ? 0 : ((below + above) / 2 / normal) ** 2);
  // An outage in only one run is a real difference and not noise, so rates use the variability of the steadier run.
  const referenceRuns = isGate ? [expected] : isRate ? [expected, second.pulls] : [];
  const driftAbove = student * Math.min(error, errorMax, ...referenceRuns.map((pulls) => VARIABILITY_MAX * variabilityOf(pulls)));
  // The interval is symmetric on a logarithmic scale: if the value could be twice as high, it could be half as high,
  // but not zero.
  const driftBelow = isRatio ? driftAbove / (1 + driftAbove / second.value) : driftAbove;
  const [low, high] = [change - Math.hypot(below, driftBelow), change + Math.hypot(above, driftAbove)];
  const typical = isGate ? typicalChange(first, second, { student, components }, isRatio) : null;
  if (typical !== null && typical.low > 0) return { low: Math.max(low, Math.min(change, typical.low)), high };
  if (typical !== null && typical.high < 0) return { low, high: Math.min(high, Math.max(change, typical.high)) };
  return { low, high };
}
