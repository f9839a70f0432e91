// Finds the knee of a ramp: the load above which the successful responses no longer follow the load. Below it, throughput is
// proportional to the load, and above it, throughput is constant. The knee is where these two asymptotes meet (Lazowska et al.,
// "Quantitative System Performance", 1984, chapter 5).

import { mean, median, sum } from '../../stats/numbers.ts';
import { NORMAL_RANGE_RULES } from '../measure/signals/signals.ts';

/** One point of a ramp. */
export interface RampSample {
  readonly atMs: number;
  /** The planned users, or the planned arrivals per second. */
  readonly load: number;
  readonly succeeded: number;
  readonly failed: number;
  /** The number of latencies, and their sum. */
  readonly timed: number;
  readonly waitedMs: number;
  /** The fraction of the expected service that the endpoints did not get. It includes requests that still hang. */
  readonly undelivered: number;
  /** The generator was at one of its own limits. */
  readonly isLimited: boolean;
}

export interface Rise {
  readonly samples: readonly RampSample[];
  readonly stepMs: number;
  /** Arrivals come whatever the target does, while users wait for their responses. */
  readonly isOpen: boolean;
}

/** The load at which throughput stopped following, whether the target or the generator caused that. */
export interface Bend {
  readonly load: number;
  /** Throughput was already constant when the ramp began. */
  readonly isUpperBound: boolean;
  /** The responses per point at that load. */
  readonly capacity: number;
  readonly below: readonly RampSample[];
  readonly above: readonly RampSample[];
  /** The samples at the highest load. */
  readonly top: readonly RampSample[];
}

/** A knee needs this many samples on each side, and a ramp that goes this far beyond it. */
export const SIDE_SAMPLES_MIN = 4;
export const OVERSHOOT_MIN = 1.15;
const TOP_LOAD_FRACTION = 0.9;
/** With fewer responses, an empty point beside a full one is chance. */
const DOUBLED = { countMin: 10, ratioMin: 1.4 } as const;
/** Each candidate for the knee is this much above the one before. */
const CANDIDATE_RATIO = 1.01;
/** The shortfall of throughput must be this many standard errors. */
const DEVIATIONS_MIN = 3.5;
/** With a larger relative error of the slope, the knee would be a guess. */
const SLOPE_ERROR_MAX = 0.1;
/** Throughput follows the load if it grows by at least this fraction of what the slope predicts. */
const FOLLOWING_GROWTH_MIN = 0.4;
const FOLLOWING_RATIO_MIN = 0.8;
/** Waiting and failures must explain this fraction of the missing throughput. */
const EXPLAINED_FRACTION_MIN = 1 / 3;
const FULLY_EXPLAINED_FRACTION = 0.9;
/** Requests queue if their latency rose by these fractions of itself, and of the time from one request of a user to the next. */
const QUEUING = { latencyFractionMin: 0.25, cycleFractionMin: 0.05 } as const;

const totalOf = (samples: readonly RampSample[], field: Exclude<keyof RampSample, 'isLimited'>): number =>
  sum(samples.map((sample) => sample[field]));
export const meanOf = (samples: readonly RampSample[], field: 'load' | 'succeeded' | 'undelivered'): number =>
  totalOf(samples, field) / Math.max(1, samples.length);
const latencyMsOf = (samples: readonly RampSample[]): number => totalOf(samples, 'waitedMs') / Math.max(1, totalOf(samples, 'timed'));
export const peakLoadOf = (samples: readonly RampSample[]): number => Math.max(...samples.map(({ load }) => load));

export function topOf(samples: readonly RampSample[]): RampSample[] {
  const topLoad = TOP_LOAD_FRACTION * peakLoadOf(samples);
  return samples.filter(({ load }) => load >= topLoad);
}

/**
 * A window that begins at the edge of a second can fall into the neighboring point, which leaves one point empty and doubles the
 * other. Returns the samples with the responses of each such pair divided evenly.
 */
export function withoutWindowJitter(recorded: readonly RampSample[]): RampSample[] {
  const samples = [...recorded];
  for (const [index, empty] of recorded.entries()) {
    if (empty.succeeded + empty.failed > 0) continue;
    const usual = meanOf(samples.slice(Math.max(0, index - 2), index + 3), 'succeeded');
    const isDoubled = (at: number): boolean => (samples[at]?.succeeded ?? 0) >= Math.max(DOUBLED.countMin, DOUBLED.ratioMin * usual);
    const doubled = [index - 1, index + 1].find(isDoubled);
    if (doubled === undefined) continue;
    const { succeeded, isLimited } = samples[doubled]!;
    for (const at of [index, doubled]) samples[at] = { ...samples[at]!, succeeded: succeeded / 2, isLimited };
  }
  return samples;
}

/** A collapse after the highest throughput would lower the constant level, so the fit ends there. */
function untilHighestThroughput(samples: readonly RampSample[]): readonly RampSample[] {
  const risingCount = samples.length - topOf(samples).length;
  const span = Math.max(SIDE_SAMPLES_MIN, Math.round(risingCount / 10));
  const sustained = samples.slice(span - 1).map((_, from) => totalOf(samples.slice(from, from + span), 'succeeded'));
  return samples.slice(0, sustained.lastIndexOf(Math.max(...sustained)) + span);
}

/** Fits `slope * min(load, knee)` by least squares. */
function fitAsymptotes(samples: readonly RampSample[]): { readonly knee: number; readonly slope: number } {
  const peakLoad = peakLoadOf(samples);
  let best = { knee: peakLoad, slope: 0, explained: 0 };
  for (let knee = peakLoad; knee >= samples[0]!.load; knee /= CANDIDATE_RATIO) {
    const covariance = sum(samples.map(({ load, succeeded }) => Math.min(load, knee) * succeeded));
    const variance = sum(samples.map(({ load }) => Math.min(load, knee) ** 2));
    const explained = covariance ** 2 / variance;
    if (explained > best.explained) best = { knee, slope: covariance / variance, explained };
  }
  return best;
}

/** Returns the standard error of the mean of `values`. Successive differences keep a trend from counting as noise. */
function standardErrorOf(values: readonly number[]): number {
  const squaredSteps = values.slice(1).map((value, index) => (value - values[index]!) ** 2);
  return Math.sqrt(mean(squaredSteps) / 2 / values.length);
}

function isShortfallCertain({ below, above }: Bend, slope: number): boolean {
  const errorOf = (samples: readonly RampSample[]): number =>
    standardErrorOf(samples.map(({ load, succeeded }) => succeeded - slope * load));
  const slopeError = errorOf(below) / meanOf(below, 'succeeded');
  const expected = slope * meanOf(above, 'load');
  const shortfallError = Math.hypot(slopeError * expected, errorOf(above));
  return slopeError <= SLOPE_ERROR_MAX && expected - meanOf(above, 'succeeded') > DEVIATIONS_MIN * shortfallError;
}

function keepsGrowing({ above }: Bend, slope: number): boolean {
  const middleLoad = (above[0]!.load + peakLoadOf(above)) / 2;
  const { lower = [], upper = [] } = Object.groupBy(above, ({ load }) => (load <= middleLoad ? 'lower' : 'upper'));
  const predictedGrowth = slope * (meanOf(upper, 'load') - meanOf(lower, 'load'));
  const growth = meanOf(upper, 'succeeded') - meanOf(lower, 'succeeded');
  const isMeasurable = Math.min(lower.length, upper.length) >= SIDE_SAMPLES_MIN;
  return isMeasurable && growth >= FOLLOWING_GROWTH_MIN * predictedGrowth;
}

/** Returns undefined if throughput followed the load, or if the samples are too few or too noisy to tell. */
export function bendOf({ samples }: Rise): Bend | undefined {
  const { knee, slope } = fitAsymptotes(untilHighestThroughput(samples));
  const lowestKnee = samples[SIDE_SAMPLES_MIN - 1]!.load;
  const load = Math.max(knee, lowestKnee);
  const { below = [], above = [] } = Object.groupBy(samples, (sample) => (sample.load <= load ? 'below' : 'above'));
  if (slope === 0 || above.length < SIDE_SAMPLES_MIN || peakLoadOf(samples) < OVERSHOOT_MIN * load) return undefined;
  const bend = { load, isUpperBound: knee < lowestKnee, capacity: slope * knee, below, above, top: topOf(above) };
  const lowestSlope = bend.capacity / load;
  return isShortfallCertain(bend, lowestSlope) && !keepsGrowing(bend, lowestSlope) ? bend : undefined;
}

function hasBacklog(lighter: readonly RampSample[], heavier: readonly RampSample[]): boolean {
  const usualMs = latencyMsOf(lighter);
  return latencyMsOf(heavier) - usualMs >= Math.max(usualMs, NORMAL_RANGE_RULES.latency.widthMin);
}

/**
 * Throughput also stops following when users finish their work, or when the generator cannot keep up. It is the target's
 * doing only if its failures or its latency account for the missing responses.
 */
export function isCausedByTarget({ load, isUpperBound, capacity, below, top }: Bend, { stepMs, isOpen }: Rise): boolean {
  const missingFraction = 1 - meanOf(top, 'succeeded') / ((capacity / load) * meanOf(top, 'load'));
  const lostFractionOf = (samples: readonly RampSample[]): number => {
    const failed = totalOf(samples, 'failed');
    return Math.max(failed / Math.max(1, failed + totalOf(samples, 'succeeded')), meanOf(samples, 'undelivered'));
  };
  const lostFraction = Math.max(0, lostFractionOf(top) - lostFractionOf(below));
  if (isOpen) return hasBacklog(below, top) || lostFraction >= EXPLAINED_FRACTION_MIN * missingFraction;
  const addedMs = Math.max(0, latencyMsOf(top) - latencyMsOf(below));
  // By Little's law, this is the time from one request of a user to the next.
  const cycleMs = (stepMs * load) / capacity;
  const waitingFraction = addedMs / (cycleMs + addedMs);
  // Logins and connections are also constant on a ramp, however the target does.
  if (isUpperBound) return waitingFraction >= FULLY_EXPLAINED_FRACTION * missingFraction;
  return waitingFraction + lostFraction >= EXPLAINED_FRACTION_MIN * missingFraction;
}

function lowerHalfOf(samples: readonly RampSample[]): RampSample[] {
  const halfLoad = (samples[0]!.load + peakLoadOf(samples)) / 2;
  return samples.filter(({ load }) => load <= halfLoad);
}

export function hasFollowedLoad({ samples }: Rise): boolean {
  const lower = lowerHalfOf(samples);
  const lowerSlope = totalOf(lower, 'succeeded') / totalOf(lower, 'load');
  // The median ignores the seconds in which the generator stalled.
  const topSlope = median(topOf(samples).map(({ succeeded, load }) => succeeded / load));
  return lowerSlope > 0 && topSlope >= FOLLOWING_RATIO_MIN * lowerSlope;
}

/** Just above its knee, a target queues requests, although throughput has not yet fallen behind by more than its noise. */
export function hasBegunToQueue({ samples, stepMs, isOpen }: Rise): boolean {
  const [lower, top] = [lowerHalfOf(samples), topOf(samples)];
  if (isOpen) return hasBacklog(lower, top);
  const addedMs = latencyMsOf(top) - latencyMsOf(lower);
  const cycleMs = (stepMs * totalOf(lower, 'load')) / totalOf(lower, 'succeeded');
  return addedMs >= Math.max(QUEUING.latencyFractionMin * latencyMsOf(lower), QUEUING.cycleFractionMin * cycleMs);
}
