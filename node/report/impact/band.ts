// Damage told from noise, for one figure. Its band is made of the calm readings before a fault, by median and median
// deviation, so that an outlier among them does not blind it. A reading outside is nothing yet: damage is several close
// together, or one far outside. Seconds without a reading say nothing either way, so sparse traffic takes longer to tell.

import { mean } from '../numbers.ts';

export const METHOD =
  'The normal range of a metric is its median before the fault, plus or minus at least five robust standard deviations, ' +
  'adjusted for the load. Three samples outside that range, or one far outside it, count as damage. ' +
  'The damage ends with the last such sample if 3 s of normal values follow.';

const BEFORE_MAX = 60;
export const BEFORE_MIN = 3;
const DEVIATIONS = 5;
/** Makes a median deviation the standard deviation of a normal distribution. */
const MAD_TO_SIGMA = 1.4826;
const OUTSIDE_MIN = 3;
const INSIDE_TO_END = 5;
/** Readings further apart are not one damage, although none lies between. */
const GAP_MS_MAX = 35_000;
/** That none of so many expected events comes has a chance of six in a million. */
const SILENCE_EVENTS_MIN = 12;

export interface Reading {
  /** Swarm time at which its point begins. */
  readonly atMs: number;
  readonly value: number;
  /** Endpoints planned in all: with more of them, more is no damage. */
  readonly load: number;
  /** Numbers of endpoints that the value is proportional to: with fewer of them, less is no damage. */
  readonly sources?: readonly number[];
  /** Of so few samples that it proves nothing alone. */
  readonly isThin?: boolean;
}

export interface BandRule {
  readonly worse: 'more' | 'less';
  /** The least width: the greater of this amount and this share of the usual. */
  readonly least: number;
  readonly leastShare: number;
  /** So many widths from the usual, one reading is enough. */
  readonly far: number;
  /** Values are numbers of events, which scatter at least as Poisson's do. */
  readonly isCount?: true;
}

export interface Band {
  readonly rule: BandRule;
  readonly usual: number;
  readonly width: number;
  readonly load: number;
  readonly sources: readonly number[];
  /** Most readings of zero in a row. */
  readonly pause: number;
}

export interface Episode {
  readonly fromMs: number;
  readonly toMs: number;
  readonly worst: number;
  /** The longest time between two of its readings: no shorter calm after it means anything. */
  readonly gapMs: number;
}

const ascending = (values: readonly number[]): number[] => values.toSorted((left, right) => left - right);
/** Of an even number the upper one: always a value that was read. */
const medianOf = (values: readonly number[]): number => ascending(values)[Math.floor(values.length / 2)] ?? 0;

/** Runs of readings that are zero. */
function pausesOf(readings: readonly Reading[]): Reading[][] {
  const pauses: Reading[][] = [];
  for (const [at, reading] of readings.entries()) {
    if (reading.value !== 0) continue;
    if (readings[at - 1]?.value !== 0) pauses.push([]);
    pauses.at(-1)?.push(reading);
  }
  return pauses;
}

/** Null: too little is known. Of failures none are usual then. */
export function bandOf(calm: readonly Reading[], rule: BandRule): Band | null {
  const before = calm.slice(-BEFORE_MAX);
  if (before.length < BEFORE_MIN && !(rule.isCount && rule.worse === 'more')) return null;
  const values = ascending(before.map(({ value }) => value));
  const trimmed = values.length < 10 ? values : values.slice(1, -1);
  const median = medianOf(values);
  // The median of rare events is zero.
  const usual = rule.isCount && median < DEVIATIONS ? mean(trimmed) : median;
  // What a ramp explains is no scatter: a figure that falls is held to how it moves from one reading to the next.
  const steps = before.slice(1).map(({ value }, at) => Math.abs(value - before[at]!.value) / Math.SQRT2);
  const scatter = MAD_TO_SIGMA * medianOf(rule.worse === 'less' ? steps : values.map((value) => Math.abs(value - median)));
  const load = medianOf(before.map((reading) => reading.load));
  const sources = (before[0]?.sources ?? []).map((_, at) => medianOf(before.map((reading) => reading.sources?.[at] ?? 0)));
  const frame = { rule, usual, load, sources };
  const seen = ascending(before.map((reading) => excessOf(frame, reading))).at(values.length < 10 ? -1 : -2) ?? 0;
  const poisson = rule.isCount && values.some((value) => value > 0) ? 1 + 4 * Math.sqrt(usual) : 0;
  const width = Math.max(DEVIATIONS * scatter, 1.5 * seen, poisson, rule.least, rule.leastShare * usual);
  return { ...frame, width, pause: Math.max(0, ...pausesOf(before).map(({ length }) => length)) };
}

type Frame = Omit<Band, 'width' | 'pause'>;

/** What the load of a reading makes of the usual. It only ever excuses. */
function factorOf({ rule, load, sources }: Frame, reading: Reading): number {
  if (rule.worse === 'more') return load > 0 ? Math.max(1, reading.load / load) : 1;
  return sources.reduce((factor, usual, at) => (usual > 0 ? factor * Math.min(1, (reading.sources?.[at] ?? 0) / usual) : factor), 1);
}

function excessOf(frame: Frame, reading: Reading): number {
  const factor = factorOf(frame, reading);
  if (frame.rule.worse === 'less') return frame.usual * factor - reading.value;
  // Where nothing failed before, more load excuses no failure.
  return frame.usual === 0 ? reading.value : reading.value / factor - frame.usual;
}

/** Where events are few, the band reaches down to none: then only the length of a silence tells. */
function silentOf(band: Band, readings: readonly Reading[]): ReadonlySet<Reading> {
  if (band.rule.worse !== 'less' || !band.rule.isCount) return new Set();
  const pauses = pausesOf(readings).map((pause) => pause.filter((reading) => factorOf(band, reading) >= 0.5));
  return new Set(pauses.filter(({ length }) => length > 2 * band.pause + 1 && length * band.usual >= SILENCE_EVENTS_MIN).flat());
}

/** In order, as `readings` must be. */
export function episodesOf(band: Band, readings: readonly Reading[], stepMs: number): Episode[] {
  const { rule, width } = band;
  const silent = silentOf(band, readings);
  const runs: Reading[][] = [];
  let inside = 0;
  for (const reading of readings) {
    if (excessOf(band, reading) <= width && !silent.has(reading)) {
      inside += 1;
      continue;
    }
    const last = runs.at(-1)?.at(-1);
    if (last === undefined || inside >= INSIDE_TO_END || reading.atMs - last.atMs > GAP_MS_MAX + stepMs) runs.push([]);
    runs.at(-1)?.push(reading);
    inside = 0;
  }
  // A silence is two readings at least, and has been weighed against chance already.
  const isFar = (reading: Reading): boolean =>
    silent.has(reading) || (reading.isThin !== true && excessOf(band, reading) >= rule.far * width);
  return runs
    .filter((run) => run.length >= OUTSIDE_MIN || run.some(isFar))
    .map((run) => ({
      fromMs: run[0]!.atMs,
      toMs: run.at(-1)!.atMs + stepMs,
      worst: worstOf(
        rule,
        run.map(({ value }) => value),
      ),
      gapMs: Math.max(0, ...run.slice(1).map(({ atMs }, at) => atMs - run[at]!.atMs)),
    }));
}

export const worstOf = ({ worse }: BandRule, values: readonly number[]): number =>
  worse === 'more' ? Math.max(...values) : Math.min(...values);
