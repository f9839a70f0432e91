// Distinguishes damage from noise in one signal. The normal range comes from the samples before a fault, using the
// median and the median absolute deviation so that an outlier does not widen it. A single sample outside the range is
// not damage unless it is far outside; several close together are. Seconds without a sample count neither way, so
// sparse traffic takes longer to evaluate.

import { mean } from '../../../stats/numbers.ts';

export const IMPACT_METHOD =
  'The normal range of a metric is its median before the fault, plus or minus at least five robust standard deviations, ' +
  'adjusted for the load. Three samples outside that range, or one far outside it, count as damage. ' +
  'The damage ends with the last such sample if 3 s of normal values follow.';

export const BASELINE_SAMPLES_MAX = 60;
export const BASELINE_SAMPLES_MIN = 3;
const DEVIATIONS = 5;
/** Converts a median absolute deviation to the standard deviation of a normal distribution. */
const MAD_TO_SIGMA = 1.4826;
const OUTSIDE_MIN = 3;
const INSIDE_TO_END = 5;
/** Samples that are further apart belong to separate episodes, even if there is no sample between them. */
const GAP_MS_MAX = 35_000;
/** The probability that none of this many expected events occurs is six in a million. */
const SILENCE_EVENTS_MIN = 12;

export interface SignalSample {
  /** Swarm time at which the sample's timeline point begins. */
  readonly atMs: number;
  readonly value: number;
  /** Total number of planned endpoints. A value that rises in proportion to it is not damage. */
  readonly load: number;
  /** Endpoint counts to which the value is proportional. A value that falls in proportion to them is not damage. */
  readonly sources?: readonly number[];
  /** The value is based on too few measurements to be conclusive alone. */
  readonly isSparse?: boolean;
}

export interface NormalRangeRule {
  readonly worse: 'more' | 'less';
  /** The minimum width is the greater of `widthMin` and the fraction `widthFractionMin` of the usual value. */
  readonly widthMin: number;
  readonly widthFractionMin: number;
  /** A single sample counts as damage at this many widths from the usual value. */
  readonly outlierWidths: number;
  /** The values are event counts, whose variance is at least that of a Poisson distribution. */
  readonly isCount?: true;
}

export interface NormalRange {
  readonly rule: NormalRangeRule;
  readonly usual: number;
  readonly width: number;
  readonly load: number;
  readonly sources: readonly number[];
  /** Length of the longest run of zero samples. */
  readonly pause: number;
}

export interface DamageEpisode {
  readonly fromMs: number;
  readonly toMs: number;
  readonly worst: number;
  /** The number of its samples that are outside the range. */
  readonly outsideCount: number;
  /** The longest time between two samples of the episode. A shorter normal period after it does not prove recovery. */
  readonly gapMs: number;
}

/** A typed array sorts several times faster, which matters for thousands of signals. */
const ascending = (values: readonly number[]): Float64Array => new Float64Array(values).sort();
/** For an even count, returns the upper middle value, so the result is always an actual sample. */
const medianOf = (values: readonly number[]): number => ascending(values)[Math.floor(values.length / 2)] ?? 0;

/** Returns the runs of consecutive zero samples. */
function pausesOf(samples: readonly SignalSample[]): SignalSample[][] {
  const pauses: SignalSample[][] = [];
  for (const [index, sample] of samples.entries()) {
    if (sample.value !== 0) continue;
    if (samples[index - 1]?.value !== 0) pauses.push([]);
    pauses.at(-1)?.push(sample);
  }
  return pauses;
}

/** Returns null if there are too few samples. For failure counts, it assumes in that case that zero is normal. */
export function normalRangeOf(baseline: readonly SignalSample[], rule: NormalRangeRule): NormalRange | null {
  const before = baseline.slice(-BASELINE_SAMPLES_MAX);
  if (before.length < BASELINE_SAMPLES_MIN && !(rule.isCount && rule.worse === 'more')) return null;
  const values = Array.from(ascending(before.map(({ value }) => value)));
  const trimmed = values.length < 10 ? values : values.slice(1, -1);
  const median = medianOf(values);
  // The median of rare events is zero, so the trimmed mean is used.
  const usual = rule.isCount && median < DEVIATIONS ? mean(trimmed) : median;
  // A ramp is not noise. For a signal where less is worse, the spread is estimated from successive differences.
  const steps = before.slice(1).map(({ value }, index) => Math.abs(value - before[index]!.value) / Math.SQRT2);
  const spread = MAD_TO_SIGMA * medianOf(rule.worse === 'less' ? steps : values.map((value) => Math.abs(value - median)));
  const load = medianOf(before.map((sample) => sample.load));
  const sources = (before[0]?.sources ?? []).map((_, index) => medianOf(before.map((sample) => sample.sources?.[index] ?? 0)));
  const reference = { rule, usual, load, sources };
  const observedExcess = ascending(before.map((sample) => excessOf(reference, sample))).at(values.length < 10 ? -1 : -2) ?? 0;
  const poisson = rule.isCount && values.some((value) => value > 0) ? 1 + 4 * Math.sqrt(usual) : 0;
  const width = Math.max(DEVIATIONS * spread, 1.5 * observedExcess, poisson, rule.widthMin, rule.widthFractionMin * usual);
  return { ...reference, width, pause: Math.max(0, ...pausesOf(before).map(({ length }) => length)) };
}

type RangeReference = Omit<NormalRange, 'width' | 'pause'>;

/** Returns the factor by which a sample's load scales the usual value. It only ever makes the range more lenient. */
function factorOf({ rule, load, sources }: RangeReference, sample: SignalSample): number {
  if (rule.worse === 'more') return load > 0 ? Math.max(1, sample.load / load) : 1;
  return sources.reduce((factor, usual, index) => (usual > 0 ? factor * Math.min(1, (sample.sources?.[index] ?? 0) / usual) : factor), 1);
}

function excessOf(reference: RangeReference, sample: SignalSample): number {
  const factor = factorOf(reference, sample);
  if (reference.rule.worse === 'less') return reference.usual * factor - sample.value;
  // If nothing failed before, a higher load does not excuse a failure.
  return reference.usual === 0 ? sample.value : sample.value / factor - reference.usual;
}

export const isOutside = (range: NormalRange, sample: SignalSample): boolean => excessOf(range, sample) > range.width;

/** With few events, the normal range includes zero, so only the length of a gap can indicate damage. */
function findSilentSamples(range: NormalRange, samples: readonly SignalSample[]): ReadonlySet<SignalSample> {
  if (range.rule.worse !== 'less' || !range.rule.isCount) return new Set();
  const pauses = pausesOf(samples).map((pause) => pause.filter((sample) => factorOf(range, sample) >= 0.5));
  return new Set(pauses.filter(({ length }) => length > 2 * range.pause + 1 && length * range.usual >= SILENCE_EVENTS_MIN).flat());
}

/** Returns the episodes in time order. `samples` must be in time order. */
export function episodesOf(range: NormalRange, samples: readonly SignalSample[], stepMs: number): DamageEpisode[] {
  const { rule, width } = range;
  const silent = findSilentSamples(range, samples);
  const runs: SignalSample[][] = [];
  let insideCount = 0;
  for (const sample of samples) {
    if (!isOutside(range, sample) && !silent.has(sample)) {
      insideCount += 1;
      continue;
    }
    const last = runs.at(-1)?.at(-1);
    if (last === undefined || insideCount >= INSIDE_TO_END || sample.atMs - last.atMs > GAP_MS_MAX + stepMs) runs.push([]);
    runs.at(-1)?.push(sample);
    insideCount = 0;
  }
  // A gap has at least two samples, and was already tested for significance.
  const isFar = (sample: SignalSample): boolean =>
    silent.has(sample) || (sample.isSparse !== true && excessOf(range, sample) >= rule.outlierWidths * width);
  return runs
    .filter((run) => run.length >= OUTSIDE_MIN || run.some(isFar))
    .map((run) => ({
      fromMs: run[0]!.atMs,
      toMs: run.at(-1)!.atMs + stepMs,
      worst: worstOf(
        rule,
        run.map(({ value }) => value),
      ),
      outsideCount: run.length,
      gapMs: Math.max(0, ...run.slice(1).map(({ atMs }, index) => atMs - run[index]!.atMs)),
    }));
}

export const worstOf = ({ worse }: NormalRangeRule, values: readonly number[]): number =>
  worse === 'more' ? Math.max(...values) : Math.min(...values);
