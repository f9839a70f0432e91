// The confidence interval of a difference between two runs. Each run is cut into blocks of time, and a figure knows how
// far each block pulls it (compare-profile.ts). Blocks of the two runs are taken from each other, so that what both
// have, a ramp or a warm-up, is no noise. The rest tells the error (compare-wander.ts), with Student's t. Nothing is drawn
// by lot. What sets a whole run off, as another machine does, cannot be seen from within two runs.

import { ERRORS, type Figure } from './compare-chance.ts';
import { standardError } from './compare-wander.ts';
import { median } from './numbers.ts';
import { NORMAL_DEGREES, studentT } from './student.ts';

export interface BlockFigure extends Figure {
  /** By how much each block raises the figure; absent where only a summary is at hand. */
  readonly pulls?: readonly number[];
  /** The figure of each block alone; null = no samples. */
  readonly curve?: readonly (number | null)[];
}

/** Of second minus first, in the figure's unit. */
export interface Interval {
  readonly low: number;
  readonly high: number;
}

export interface Confidence {
  readonly waves: number;
  /** Standard errors to each side: of one that the waves tell, and of one that counts tell. */
  readonly student: number;
  readonly normal: number;
}

/** For gates and shares: so many times one run's unrest may be chance. More is the other run's own doing. */
const UNREST_MAX = 4;
/** Fewer blocks do not say what is usual. */
const USUAL_BLOCKS_MIN = 10;
/** The median distance of normal values from their middle, in standard deviations. */
const MEDIAN_DEVIATION = 0.6745;

/** Waves of 36 s and longer, in an even number; but fewer than 4 tell nothing, and more than 16 need more blocks. */
export function confidenceOf(risk: number, durationMs: number): Confidence {
  const waves = Math.min(16, Math.max(4, 2 * Math.floor(durationMs / 36_000)));
  return { waves, student: studentT(risk, waves), normal: studentT(risk, NORMAL_DEGREES) };
}

/** The error of a difference of two such runs, from each block to the next, where a ramp adds little. */
const unrestOf = (pulls: readonly number[]): number => Math.hypot(...pulls.slice(1).map((pull, block) => pull - pulls[block]!));

/**
 * The change that block after block shows; null = too few have samples. Medians are not moved by a stall, and all blocks
 * count as a single reading, which allows for their being alike.
 */
function usualChange(first: BlockFigure, second: BlockFigure, student: number, isFactor: boolean): Interval | null {
  const scaled = (value: number | null = null): number => (value === null ? Number.NaN : isFactor ? Math.log(value) : value);
  const changes = (first.curve ?? []).map((value, block) => scaled(second.curve?.[block]) - scaled(value)).filter(Number.isFinite);
  if (changes.length < USUAL_BLOCKS_MIN) return null;
  const middle = median(changes);
  const margin = (student * median(changes.map((change) => Math.abs(change - middle)))) / MEDIAN_DEVIATION;
  const plain = (change: number): number => (isFactor ? first.value * Math.expm1(change) : change);
  return { low: plain(middle - margin), high: plain(middle + margin) };
}

export interface IntervalRule extends Confidence {
  /** Shares differ by points, all else by a factor. */
  readonly isShare: boolean;
  /** A stall or a burst of failures that only the second run has does not widen the interval that judges it. */
  readonly isGate: boolean;
}

/**
 * No narrower than if all samples were independent: few of them may lie close together by luck. Only at a gate it may be,
 * where one stall of the first run would else excuse a second one that is worse from start to end.
 */
export function intervalOf(first: BlockFigure, second: BlockFigure, { waves, student, normal, isShare, isGate }: IntervalRule): Interval {
  const change = second.value - first.value;
  const below = (Math.hypot(first.above, second.below) * normal) / ERRORS;
  const above = (Math.hypot(first.below, second.above) * normal) / ERRORS;
  if (first.pulls === undefined || second.pulls === undefined) return { low: change - below, high: change + above };
  const isFactor = !isShare && first.value > 0 && second.value > 0;
  const expected = first.pulls.map((pull) => (isFactor ? (pull * second.value) / first.value : pull));
  const unexpected = second.pulls.map((pull, block) => pull - expected[block]!);
  const error = standardError(unexpected, waves);
  // An outage that only one run has is what the runs differ by, and no noise: shares go by the quieter run.
  const measures = isGate ? [expected] : isShare ? [expected, second.pulls] : [];
  const up = student * Math.min(error, ...measures.map((pulls) => UNREST_MAX * unrestOf(pulls)));
  // What may be twice as much may be half as much, not nothing.
  const down = isFactor ? up / (1 + up / second.value) : up;
  const [low, high] = [change - Math.max(below, down), change + Math.max(above, up)];
  const usual = isGate ? usualChange(first, second, student, isFactor) : null;
  if (usual !== null && usual.low > 0) return { low: Math.max(low, Math.min(change, usual.low)), high };
  if (usual !== null && usual.high < 0) return { low, high: Math.min(high, Math.max(change, usual.high)) };
  return { low, high };
}
