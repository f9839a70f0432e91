// Builds the profile of a run: the data that a comparison needs from its windows, small enough to store as a baseline.
// It holds each statistic of each metric and request, and the influence of each of 24 time blocks on it. For a
// percentile, the influence is the change when the block is left out (block jackknife: Künsch, Annals of Statistics 17,
// 1989); for means and rates it is computed directly. The statistic of a gauge is its sum over nodes, averaged over the
// time of the load. Samples of late windows have cells of their own, so that they can be left out (on-time.ts).

import {
  createHistogram,
  forEachCount,
  type Histogram,
  mergeHistograms,
  UNITS_PER_VALUE,
  valueAtPercentile,
} from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { seriesLabel } from '../../../stats/series.ts';
import type { Series, SeriesData, TypeMetrics, Window } from '../../../stats/stats-types.ts';
import {
  addSums,
  createRequestTally,
  type RequestTally,
  requestCount,
  requestName,
  requestRules,
  rowsWithBlocks,
} from '../../measure/request-tally.ts';
import { measuredMsOf, withoutWarmUp } from '../../measure/sections/warm-up.ts';
import {
  addCell,
  addTrendCell,
  admitRollup,
  cellAt,
  createTimeline,
  pointAt,
  rollupKey,
  type Timeline,
  type TimelinePoint,
} from '../../measure/timeline.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { deliveryEstimate, streamSubject } from './delivery.ts';
import type { BlockEstimate } from './interval.ts';
import { isLateWindow } from './lateness.ts';
import { addOnTimeSamples, createOnTimeSamples, leavesOutLateSeconds, type OnTimeSamples } from './on-time.ts';
import {
  countEstimate,
  exactEstimate,
  histogramPoints,
  meanEstimate,
  percentileEstimate,
  proportionEstimate,
  type StatisticEstimate,
} from './sampling-error.ts';

/** This number is part of the baseline format. */
export const PROFILE_BLOCKS = 24;
/** Allows at least five points per block. Series beyond `rollupsMax` are compared by their counts. */
const LIMITS = { pointsMax: 10 * PROFILE_BLOCKS, rollupsMax: 1000 };
/** Tags for which a summary has separate rows. */
const LINE_TAGS = ['group', 'check', 'media'];
const PARTS = ['latency', 'count', 'failed', 'passed'] as const;
const PART_OF_KIND = { trend: 'latency', counter: 'count', rate: 'failed', gauge: 'level' } as const;
/** One moment can span the boundary between two points. */
const MOMENT_POINTS = 2;

/** The profile key of the generator's lateness: the p99 of a window, averaged over the run. It is stored in baselines. */
export const LATENESS_KEY = 'generator lateness';
/** The statistic of a subject whose latency samples all come from one moment. Its value is the sample count. It is stored in baselines. */
export const SINGLE_MOMENT = 'at once';

/** Keyed by `statisticKey`. */
export type RunProfile = Readonly<Record<string, BlockEstimate>>;

/** `subject` is a request, or a metric as `seriesLabel` formats it. `statistic` is, for example, `p95`, `avg`, `per s` or `share`. */
export const statisticKey = (subject: string, statistic: string): string => `${subject} ${statistic}`;
export const requestSubject = ({ type, name }: Pick<RequestSummary, 'type' | 'name'>): string => `${type}:${name}`;

type Blocks = readonly (readonly (TimelinePoint | undefined)[])[];
type NamedEstimate = readonly [statistic: string, estimate: BlockEstimate];

interface BlockTally extends RequestTally {
  /** The number of latency samples that are left out. Their requests still count. */
  readonly lateCount: number;
}

const lateKey = (key: string): string => rollupKey(key, 'late');

/** Returns the keys of the cells that make up a time series. */
function cellKeys(subject: string, part: string, includesLate: boolean): string[] {
  const key = rollupKey(subject, part);
  return includesLate ? [key, lateKey(key)] : [key];
}

const roundSignificant = (value: number): number => Number(value.toPrecision(4));

function ratioEstimate(estimate: StatisticEstimate, numerators: readonly number[], denominators: readonly number[]): BlockEstimate {
  const overall = sum(denominators);
  const mean = sum(numerators) / overall;
  return {
    ...estimate,
    pulls: numerators.map((part, block) => roundSignificant((part - mean * denominators[block]!) / overall)),
    curve: numerators.map((part, block) => (denominators[block] === 0 ? null : roundSignificant(part / denominators[block]!))),
  };
}

/** Returns the values in ascending order, with their counts. */
function countsOf(histogram: Histogram): Map<number, number> {
  const counts = new Map<number, number>();
  forEachCount(histogram, (units, count) => void counts.set(units, (counts.get(units) ?? 0) + count));
  return counts;
}

/** Returns the given percentiles (in ascending order) of all values except those in `without`. */
function percentilesWithout(
  allCounts: ReadonlyMap<number, number>,
  count: number,
  without: Histogram,
  percentiles: readonly number[],
): number[] {
  const excludedCounts = countsOf(without);
  const ranks = percentiles.map((percentile) => (percentile / 100) * (count - without.count));
  const found: number[] = [];
  let seen = 0;
  for (const [units, occurrences] of allCounts) {
    seen += occurrences - (excludedCounts.get(units) ?? 0);
    while (found.length < ranks.length && seen >= ranks[found.length]!) found.push(units / UNITS_PER_VALUE);
  }
  return found;
}

function trendEstimates(tallies: readonly RequestTally[], percentiles: readonly number[]): NamedEstimate[] {
  const blocks = tallies.map(({ latency }) => latency);
  // An event that happens at only one moment, such as all endpoints joining, has no course over time.
  if (blocks.filter(({ count }) => count > 0).length < 2) return [];
  const overall = createHistogram();
  for (const block of blocks) mergeHistograms(overall, block);
  const points = histogramPoints(overall);
  const allCounts = countsOf(overall);
  const [full, ...leaveOneOut] = [createHistogram(), ...blocks].map((block) =>
    percentilesWithout(allCounts, overall.count, block, percentiles),
  );
  const sums = blocks.map(({ sumUnits }) => sumUnits / UNITS_PER_VALUE);
  const counts = blocks.map(({ count }) => count);
  const estimates = percentiles.map((percentile, index): NamedEstimate => {
    const pulls = leaveOneOut.map((values, block) =>
      roundSignificant((full![index]! - values[index]!) * (1 - counts[block]! / overall.count)),
    );
    const curve = blocks.map((block) => (block.count === 0 ? null : roundSignificant(valueAtPercentile(block, percentile))));
    return [`p${percentile}`, { ...percentileEstimate(points, overall.count, percentile), pulls, curve }];
  });
  return [...estimates, ['avg', ratioEstimate(meanEstimate(points, overall.count, sum(sums) / overall.count), sums, counts)]];
}

function proportionEstimates(tallies: readonly RequestTally[], denominators: readonly number[]): NamedEstimate[] {
  const numerators = tallies.map(({ failed }) => failed);
  const overall = sum(denominators);
  return overall === 0
    ? []
    : [['share', ratioEstimate(proportionEstimate(Math.min(sum(numerators), overall), overall), numerators, denominators)]];
}

function tallyOf(points: Blocks[number], subject: string, includesLate: boolean): BlockTally {
  const tally = createRequestTally();
  const late = includesLate ? tally.latency : createHistogram();
  for (const point of points) {
    const cell = cellAt(point, lateKey(rollupKey(subject, 'latency')));
    if (cell !== undefined) addTrendCell(late, cell);
  }
  for (const part of PARTS) {
    for (const point of points) {
      const cell = cellAt(point, rollupKey(subject, part));
      if (cell?.kind === 'trend') addTrendCell(tally.latency, cell);
      else if (cell !== undefined) addSums(tally, part, cell);
    }
  }
  return { ...tally, lateCount: includesLate ? 0 : late.count };
}

/**
 * Returns the points within the load, including empty ones. Nodes also report before and after the load. Windows start
 * anywhere within a second, so the outermost points, which can be partial, are excluded.
 */
function loadedBlocks({ points, stepS }: Timeline, t0SwarmMs: number, durationMs: number): Blocks {
  const first = Math.ceil(t0SwarmMs / 1000 / stepS) + 1;
  const count = Math.floor((t0SwarmMs + durationMs) / 1000 / stepS) - 1 - first;
  const blocks = Array.from({ length: PROFILE_BLOCKS }, (): (TimelinePoint | undefined)[] => []);
  for (let index = 0; index < count; index++) blocks[Math.floor(((index + 0.5) * PROFILE_BLOCKS) / count)]!.push(points.get(first + index));
  return blocks;
}

function profileOf(summary: Summary, blocks: Blocks, loaded: Blocks, stepS: number, includesLate: boolean): RunProfile {
  const { categories, requests, delivery = [] } = summary;
  const profile: Record<string, BlockEstimate> = {};
  const seconds = loaded.map(({ length }) => length * stepS);
  const talliesOf = (subject: string, ofBlocks = blocks): BlockTally[] => ofBlocks.map((points) => tallyOf(points, subject, includesLate));
  const rateEstimates = (subject: string, tallies: readonly BlockTally[], countOf: (tally: BlockTally) => number): NamedEstimate[] => {
    const total = sum(tallies.map(countOf));
    const counts = total === 0 ? [] : talliesOf(subject, loaded).map(countOf);
    return sum(counts) > 0 ? [['per s', ratioEstimate(countEstimate(total, 1000 / measuredMsOf(summary)), counts, seconds)]] : [];
  };
  const momentEstimates = (subject: string, tallies: readonly RequestTally[]): NamedEstimate[] => {
    const keys = cellKeys(subject, 'latency', includesLate);
    const { length } = blocks.flat().filter((point) => keys.some((key) => cellAt(point, key) !== undefined));
    const curve = tallies.map(({ latency }) => latency.count);
    return length > 0 && length <= MOMENT_POINTS ? [[SINGLE_MOMENT, { ...exactEstimate(sum(curve)), pulls: curve, curve }]] : [];
  };
  const store = (subject: string, estimates: readonly NamedEstimate[]): void => {
    for (const [statistic, estimate] of estimates) profile[statisticKey(subject, statistic)] = estimate;
  };
  for (const { metric, tags, groups, values } of categories.flatMap(({ metrics }) => metrics)) {
    for (const subject of [tags, ...groups.map(({ group }) => ({ group }))].map((lineTags) => seriesLabel(metric, lineTags))) {
      const tallies = talliesOf(subject);
      const judged = tallies.map((tally) => tally.judged);
      store(subject, trendEstimates(tallies, 'low' in values ? [5, 50, 90, 95, 99] : [50, 90, 95, 99]));
      store(subject, [
        ...momentEstimates(subject, tallies),
        ...rateEstimates(subject, tallies, ({ counted }) => counted),
        ...proportionEstimates(tallies, judged),
      ]);
    }
  }
  for (const row of rowsWithBlocks(requests).filter(({ group, count }) => group === null && count > 0)) {
    const subject = requestSubject(row);
    const tallies = talliesOf(subject);
    const countOf = (tally: BlockTally): number => requestCount(tally.latency.count + tally.lateCount, tally);
    const judged = row.judged === undefined ? tallies.map(countOf) : tallies.map((tally) => tally.judged);
    store(subject, [
      ...trendEstimates(tallies, [50, 95, 99]),
      ...momentEstimates(subject, tallies),
      ...rateEstimates(subject, tallies, countOf),
    ]);
    // Failures that began after the rollup limit was reached are only in the summary.
    if (sum(tallies.map(({ failed }) => failed)) === row.failed) store(subject, proportionEstimates(tallies, judged));
  }
  for (const row of delivery) {
    const tallies = talliesOf(streamSubject(row));
    const [deliveredMs, expectedMs] = [tallies.map(({ failed }) => failed), tallies.map(({ judged }) => judged)];
    const estimate = deliveryEstimate([row], requests?.total?.count);
    if (estimate !== null && sum(expectedMs) > 0) store(streamSubject(row), [['share', ratioEstimate(estimate, deliveredMs, expectedMs)]]);
  }
  return profile;
}

function levelsOf({ categories }: Summary, loaded: Blocks, stepS: number, includesLate: boolean): RunProfile {
  const profile: Record<string, BlockEstimate> = {};
  const sumsOf = (subject: string, part: string): number[][] =>
    loaded.map((points) =>
      points
        .flatMap((point) => cellKeys(subject, part, includesLate).map((key) => cellAt(point, key)))
        .flatMap((cell) => (cell?.kind === 'counter' ? cell.sum : [])),
    );
  const store = (key: string, subject: string, denominators: readonly number[]): void => {
    const areas = sumsOf(subject, PART_OF_KIND.gauge);
    if (areas.flat().length > 0)
      profile[key] = ratioEstimate(exactEstimate(sum(areas.flat()) / sum(denominators)), areas.map(sum), denominators);
  };
  const seconds = loaded.map(({ length }) => length * stepS);
  for (const { metric, tags } of categories.flatMap(({ metrics }) => metrics).filter(({ kind }) => kind === 'gauge')) {
    const subject = seriesLabel(metric, tags);
    store(statisticKey(subject, 'avg'), subject, seconds);
  }
  store(LATENESS_KEY, LATENESS_KEY, sumsOf(LATENESS_KEY, PART_OF_KIND.counter).map(sum));
  return profile;
}

export interface Profiler {
  /** The data added so far, from which another profiler can continue. */
  readonly state: { readonly timeline: Timeline; readonly samples: OnTimeSamples };
  /** Add each counted window after the warm-up once, in any order. */
  add(window: Pick<Window, 'startMs' | 'durationMs' | 'series' | 'health'>): void;
  /** Returns null for a run that never started. */
  finish(summary: Summary, t0SwarmMs: number): RunProfile | null;
}

export function createProfiler(
  types: readonly TypeMetrics[],
  state: Profiler['state'] = { timeline: createTimeline(LIMITS), samples: createOnTimeSamples() },
): Profiler {
  const { timeline, samples } = state;
  // Endpoint types can share a metric, and only the summary records which type its requests belong to.
  const rules = [...types.map((type) => requestRules([type])), requestRules(types, 'blocks')];
  const addPart = (startMs: number, subject: string, part: string, data: SeriesData, isLate: boolean): void => {
    const key = rollupKey(subject, part);
    if (data.kind !== 'gauge' && admitRollup(timeline, key)) addCell(pointAt(timeline, startMs), isLate ? lateKey(key) : key, data);
  };
  const addSeries = (startMs: number, durationMs: number, { metric, tags, data }: Series, isInLateWindow: boolean): void => {
    const isLate = isInLateWindow && data.kind === 'trend';
    // A gauge value multiplied by its duration can be summed over nodes and over time.
    const added: SeriesData = data.kind === 'gauge' ? { kind: 'counter', sum: (data.last * durationMs) / 1000 } : data;
    const lines = LINE_TAGS.flatMap((tag) => (tags[tag] === undefined ? [] : seriesLabel(metric, { [tag]: tags[tag] })));
    const subjects =
      metric === METRIC.delivered ? [streamSubject({ group: tags.group ?? '', stream: tags.stream ?? '' })] : [metric, ...lines];
    for (const subject of subjects) addPart(startMs, subject, PART_OF_KIND[data.kind], added, isLate);
    for (const rule of rules.flatMap((typeRules) => typeRules.get(metric) ?? [])) {
      const name = requestName(rule, tags);
      if (name !== null) addPart(startMs, requestSubject({ type: rule.type, name }), rule.part, data, isLate);
    }
  };
  return {
    state,
    add(window) {
      const { startMs, durationMs, series, health } = window;
      const isLate = isLateWindow(health);
      // A node with nothing scheduled, such as a witness, has no lateness.
      if (health.latenessMsP99 > 0) {
        addPart(startMs, LATENESS_KEY, PART_OF_KIND.counter, { kind: 'counter', sum: 1 }, isLate);
        addPart(startMs, LATENESS_KEY, PART_OF_KIND.gauge, { kind: 'counter', sum: health.latenessMsP99 }, isLate);
      }
      for (const entry of series) addSeries(startMs, durationMs, entry, isLate);
      addOnTimeSamples(samples, window);
    },
    finish(whole, t0SwarmMs) {
      const [summary, durationMs] = [withoutWarmUp(whole), measuredMsOf(whole)];
      if (durationMs <= 0) return null;
      const fromMs = t0SwarmMs + whole.run.durationMs - durationMs;
      const blocks = Array.from({ length: PROFILE_BLOCKS }, (): TimelinePoint[] => []);
      for (const [key, point] of timeline.points) {
        const progress = ((key + 0.5) * timeline.stepS * 1000 - fromMs) / durationMs;
        blocks[Math.min(PROFILE_BLOCKS - 1, Math.max(0, Math.floor(progress * PROFILE_BLOCKS)))]!.push(point);
      }
      const loaded = loadedBlocks(timeline, fromMs, durationMs);
      const includesLate = !leavesOutLateSeconds(samples, whole);
      return {
        ...profileOf(summary, blocks, loaded, timeline.stepS, includesLate),
        ...levelsOf(summary, loaded, timeline.stepS, includesLate),
      };
    },
  };
}
