// Finds the periods in which a signal left its normal range without an injected fault. Each part of a signal is tested
// against the samples before it, as the time of a fault is (normal-range.ts). Every second of a run is a chance for a
// false alarm, so an episode needs more evidence here than after a fault.

import { mean, sum } from '../../stats/numbers.ts';
import type { TimeSpan } from '../measure/signals/deviations.ts';
import {
  type DamageEpisode,
  episodesOf,
  isOutside,
  type NormalRange,
  type NormalRangeRule,
  normalRangeOf,
  type SignalSample,
} from '../measure/signals/normal-range.ts';
import { FAILURES, isMedianSignal } from '../measure/signals/request-signals.ts';
import { type EndpointSignal, LONGEST_WAIT_FIGURE, type LoadedPoint } from '../measure/signals/signals.ts';

const BLOCK_SAMPLES_MIN = 3;
const BLOCKS_MAX = 100;
const BASELINE_SAMPLES_MIN = 5;
/** An episode that begins in a block has shown itself after this many further samples. */
const LOOKAHEAD_SAMPLES = 20;
const DEVIATIONS_MIN = 4;
const LOG_LIKELIHOOD_MIN = 11;
const DRIFT_BASELINE_SAMPLES = 20;
const DRIFT_DENSITY_MIN = 0.8;
const OUTSIDE_SAMPLES_MIN = 4;
/** A shorter episode counts if most requests of a second waited this much longer, as during a pause of the server. */
const STALL_MS_MIN = 1000;
const UNDELIVERED_FRACTION_MIN = 0.05;
const SPIKE_RATIO_MIN = 1.5;
const PLATEAU_POINTS = 5;
/** A load that varies by less is constant. */
const LOAD_TOLERANCE = 0.1;

export interface Spike extends TimeSpan {
  readonly usualLoad: number;
  readonly peakLoad: number;
}

export const isWithin = ({ fromMs, toMs }: TimeSpan, atMs: number): boolean => atMs >= fromMs && atMs < toMs;

/** A spike leaves a constant load, exceeds it by half, and returns to it. */
export function spikesOf(points: readonly LoadedPoint[]): Spike[] {
  const isPlateau = (from: number, level: number): boolean =>
    from + PLATEAU_POINTS <= points.length &&
    points.slice(from, from + PLATEAU_POINTS).every(({ load }) => Math.abs(load - level) <= LOAD_TOLERANCE * level);
  const spikes: Spike[] = [];
  for (let index = PLATEAU_POINTS; index < points.length; index++) {
    const usualLoad = points[index - PLATEAU_POINTS]!.load;
    if (usualLoad === 0 || points[index]!.load <= (1 + LOAD_TOLERANCE) * usualLoad || !isPlateau(index - PLATEAU_POINTS, usualLoad))
      continue;
    const end = points.findIndex((_, at) => at > index && isPlateau(at, usualLoad));
    const peakLoad = Math.max(...points.slice(index, end).map(({ load }) => load));
    if (end < 0 || peakLoad < SPIKE_RATIO_MIN * usualLoad) continue;
    spikes.push({ fromMs: points[index]!.atMs, toMs: points[end]!.atMs, usualLoad: Math.round(usualLoad), peakLoad: Math.round(peakLoad) });
    index = end;
  }
  return spikes;
}

/** Returns the longest stretch of items whose load stays near that of its first. */
export function longestConstantLoad<Item extends { readonly load: number }>(items: readonly Item[]): readonly Item[] {
  let longest: readonly Item[] = [];
  for (let from = 0; from + longest.length < items.length; from++) {
    const level = items[from]!.load;
    if (level === items[from - 1]?.load) continue;
    let end = from;
    while (end < items.length && Math.abs(items[end]!.load - level) <= LOAD_TOLERANCE * level) end++;
    if (end - from > longest.length) longest = items.slice(from, end);
  }
  return longest;
}

/** The square root of a Poisson count has a standard deviation of 0.5. Other bursts are clipped, so that they excuse nothing. */
function hasMoreEventsThanChance(events: number, inside: number, others: readonly SignalSample[], usual: number): boolean {
  const chanceRate = mean(others.map(({ value }) => Math.min(value, 1 + 2 * usual)));
  return Math.sqrt(events) - Math.sqrt(chanceRate * inside) >= DEVIATIONS_MIN * 0.5;
}

/** A likelihood-ratio test. Where a few responses are always slow, seconds outside the range also cluster by chance. */
function isDenserThanChance(outside: number, inside: number, others: readonly SignalSample[], range: NormalRange): boolean {
  const chance = (others.filter((sample) => isOutside(range, sample)).length + 0.5) / (others.length + 1);
  const density = outside / inside;
  const termOf = (seen: number, expected: number): number => (seen === 0 ? 0 : seen * Math.log(seen / expected));
  return density > chance && inside * (termOf(density, chance) + termOf(1 - density, 1 - chance)) >= LOG_LIKELIHOOD_MIN;
}

/** `attemptsIn` returns the number of requests to which the signal's failures relate. */
type Attempts = (span: TimeSpan) => number;

function isSignificant(signal: EndpointSignal, range: NormalRange, episode: DamageEpisode, attemptsIn: Attempts): boolean {
  const { kind, samples } = signal;
  // Throughput also falls when users finish their work, so only a silence that ends counts.
  if (kind === 'throughput') return episode.worst === 0 && samples.some(({ atMs, value }) => atMs >= episode.toMs && value > 0);
  const { inside = [], others = [] } = Object.groupBy(samples, ({ atMs }) => (isWithin(episode, atMs) ? 'inside' : 'others'));
  if (range.rule.isCount) {
    const events = sum(inside.map(({ value }) => value));
    if (events < FAILURES.countMin || !hasMoreEventsThanChance(events, inside.length, others, range.usual)) return false;
    return kind === 'sessions' || events >= FAILURES.fractionMin * attemptsIn(episode);
  }
  const isStall = ({ value, isSparse }: SignalSample): boolean => !isSparse && value - range.usual >= STALL_MS_MIN;
  if (isMedianSignal(signal) && inside.some(isStall)) return true;
  if (episode.outsideCount < OUTSIDE_SAMPLES_MIN || (kind === 'delivery' && episode.worst < UNDELIVERED_FRACTION_MIN)) return false;
  return isDenserThanChance(episode.outsideCount, inside.length, others, range);
}

/** Returns the failures with which a signal begins, unless they are its normal state. */
function openingOf(signal: EndpointSignal, attemptsIn: Attempts): DamageEpisode | undefined {
  const { samples, rule, stepMs } = signal;
  const range = normalRangeOf([], rule);
  const [episode] = range === null ? [] : episodesOf(range, samples, stepMs);
  if (range === null || episode === undefined || episode.fromMs > (samples[BASELINE_SAMPLES_MIN]?.atMs ?? episode.fromMs)) return undefined;
  const events = sum(samples.flatMap(({ atMs, value }) => (isWithin(episode, atMs) ? value : [])));
  const hasEnded = episode.toMs < (samples.at(-BASELINE_SAMPLES_MIN)?.atMs ?? 0);
  const isOutage = events >= attemptsIn(episode) / 2;
  return (hasEnded || isOutage) && isSignificant(signal, range, episode, attemptsIn) ? episode : undefined;
}

/** A slow rise moves the range along with it, so the end of a constant load is also tested against its start. */
function driftOf({ samples, stepMs }: EndpointSignal, rule: NormalRangeRule): DamageEpisode[] {
  const constant = longestConstantLoad(samples);
  const range = normalRangeOf(constant.slice(0, DRIFT_BASELINE_SAMPLES), rule);
  const later = constant.slice(DRIFT_BASELINE_SAMPLES);
  const last = range === null ? undefined : episodesOf(range, later, stepMs).at(-1);
  const isLasting = last !== undefined && last.outsideCount >= Math.max(DRIFT_BASELINE_SAMPLES, later.length / 4);
  return isLasting && last.outsideCount * stepMs >= DRIFT_DENSITY_MIN * (last.toMs - last.fromMs) ? [last] : [];
}

export function onsetsOf(signal: EndpointSignal, attemptsIn: Attempts): TimeSpan[] {
  const { samples, stepMs, kind, figure } = signal;
  // One slow response fills all the seconds that it has waited.
  if (figure === LONGEST_WAIT_FIGURE) return [];
  const rule = kind === 'latency' ? { ...signal.rule, widthFractionMin: 1 } : signal.rule;
  const blockLength = Math.max(BLOCK_SAMPLES_MIN, Math.ceil(samples.length / BLOCKS_MAX));
  const indexAfter = ({ toMs }: TimeSpan): number => samples.findLastIndex(({ atMs }) => atMs < toMs) + 1;
  const opening = openingOf(signal, attemptsIn);
  const start = opening === undefined ? 0 : indexAfter(opening);
  const baseline = samples.slice(start, start + BASELINE_SAMPLES_MIN);
  const found: TimeSpan[] = opening === undefined ? [] : [opening];
  for (let index = start + BASELINE_SAMPLES_MIN; index < samples.length;) {
    const range = normalRangeOf(baseline, rule)!;
    const block = samples.slice(index, index + blockLength);
    const beginsInBlock = ({ fromMs }: TimeSpan): boolean => fromMs <= block.at(-1)!.atMs;
    const isSuspect = episodesOf(range, samples.slice(index, index + blockLength + LOOKAHEAD_SAMPLES), stepMs).some(beginsInBlock);
    const episodes = isSuspect ? episodesOf(range, samples.slice(index), stepMs).filter(beginsInBlock) : [];
    const episode = episodes.find((each) => isSignificant(signal, range, each, attemptsIn));
    if (episode === undefined) baseline.push(...block);
    else found.push(episode);
    index = episode === undefined ? index + blockLength : indexAfter(episode);
  }
  return kind === 'latency' ? [...found, ...driftOf(signal, rule)] : found;
}
