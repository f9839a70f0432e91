// What a comparison needs of a run's windows, small enough to be kept as a baseline: each figure of each metric and
// request, and how far each 24th of the run pulls it. For a percentile that is what it loses when the block is left out
// (the block jackknife: Künsch, Annals of Statistics 17, 1989); for means, rates and shares it is arithmetic.
// A gauge's figure is its level, summed over nodes, on average over the time of the load.

import { countFigure, exactly, type Figure, meanFigure, type Points, percentileFigure, shareFigure } from './compare-chance.ts';
import type { BlockFigure } from './compare-interval.ts';
import { createHistogram, forEachCount, type Histogram, merge, UNITS_PER_VALUE, valueAtPercentile } from './histogram.ts';
import { sum } from './numbers.ts';
import { addSums, createTally, type RequestTally, requestCount, requestName, requestRules } from './request-tally.ts';
import { seriesLabel } from './series.ts';
import type { Series, SeriesData, TypeMetrics, Window } from './stats-types.ts';
import type { RequestSummary, Summary } from './summary-types.ts';
import { addToTimeline, addTrendCell, createTimeline, type Point, rollupKey, type Timeline } from './timeline.ts';

/** Part of the format of baselines. */
export const BLOCKS = 24;
/** At least five points a block; what is beyond the rollups is compared by its counts. */
const BOUNDS = { pointsMax: 10 * BLOCKS, rollupsMax: 1000 };
/** Tags by which a summary has lines of their own. */
const LINE_TAGS = ['group', 'check', 'media'];
const PARTS = ['latency', 'count', 'failed', 'passed'] as const;
const PART_OF_KIND = { trend: 'latency', counter: 'count', rate: 'failed', gauge: 'level' } as const;
const RANKS = [0, 1, 3, 5, 7, 10, 25, 45, 50, 55, 75, 88, 90, 92, 94, 95, 96, 98, 98.7, 99, 99.3, 99.7, 99.9, 100];

/** By `figureKey`. */
export type Profile = Readonly<Record<string, BlockFigure>>;

/** `subject`: a metric as `seriesLabel` writes it, or a request. `statistic`: p95, avg, per s, share. */
export const figureKey = (subject: string, statistic: string): string => `${subject} ${statistic}`;
export const requestSubject = ({ type, name }: Pick<RequestSummary, 'type' | 'name'>): string => `${type}:${name}`;

type Named = readonly [statistic: string, figure: BlockFigure];

const short = (value: number): number => Number(value.toPrecision(4));

function ratioFigure(figure: Figure, parts: readonly number[], wholes: readonly number[]): BlockFigure {
  const whole = sum(wholes);
  const mean = sum(parts) / whole;
  return {
    ...figure,
    pulls: parts.map((part, block) => short((part - mean * wholes[block]!) / whole)),
    curve: parts.map((part, block) => (wholes[block] === 0 ? null : short(part / wholes[block]!))),
  };
}

/** Values in ascending order, with their counts. */
function countsOf(histogram: Histogram): Map<number, number> {
  const counts = new Map<number, number>();
  forEachCount(histogram, (units, count) => void counts.set(units, (counts.get(units) ?? 0) + count));
  return counts;
}

/** Percentiles, ascending, of all values but those of `without`. */
function percentilesWithout(all: ReadonlyMap<number, number>, count: number, without: Histogram, percentiles: readonly number[]): number[] {
  const left = countsOf(without);
  const ranks = percentiles.map((percentile) => (percentile / 100) * (count - without.count));
  const found: number[] = [];
  let seen = 0;
  for (const [units, times] of all) {
    seen += times - (left.get(units) ?? 0);
    while (found.length < ranks.length && seen >= ranks[found.length]!) found.push(units / UNITS_PER_VALUE);
  }
  return found;
}

function trendFigures(tallies: readonly RequestTally[], percentiles: readonly number[]): Named[] {
  const blocks = tallies.map(({ latency }) => latency);
  // What happens at one moment only, as everybody's joining, has no course over time.
  if (blocks.filter(({ count }) => count > 0).length < 2) return [];
  const whole = createHistogram();
  for (const block of blocks) merge(whole, block);
  const points: Points = RANKS.map((rank) => [rank, valueAtPercentile(whole, rank)]);
  const all = countsOf(whole);
  const [full, ...others] = [createHistogram(), ...blocks].map((block) => percentilesWithout(all, whole.count, block, percentiles));
  const sums = blocks.map(({ sumUnits }) => sumUnits / UNITS_PER_VALUE);
  const counts = blocks.map(({ count }) => count);
  const figures = percentiles.map((percentile, index): Named => {
    const pulls = others.map((values, block) => short((full![index]! - values[index]!) * (1 - counts[block]! / whole.count)));
    const curve = blocks.map((block) => (block.count === 0 ? null : short(valueAtPercentile(block, percentile))));
    return [`p${percentile}`, { ...percentileFigure(points, whole.count, percentile), pulls, curve }];
  });
  return [...figures, ['avg', ratioFigure(meanFigure(points, whole.count, sum(sums) / whole.count), sums, counts)]];
}

function shareFigures(tallies: readonly RequestTally[], wholes: readonly number[]): Named[] {
  const parts = tallies.map(({ failed }) => failed);
  const whole = sum(wholes);
  return whole === 0 ? [] : [['share', ratioFigure(shareFigure(Math.min(sum(parts), whole), whole), parts, wholes)]];
}

function tallyOf(points: readonly Point[], subject: string): RequestTally {
  const tally = createTally();
  for (const part of PARTS) {
    for (const { cells } of points) {
      const cell = cells.get(rollupKey(subject, part));
      if (cell?.kind === 'trend') addTrendCell(tally.latency, cell);
      else if (cell !== undefined) addSums(tally, part, cell);
    }
  }
  return tally;
}

function profileOf({ run, categories, requests }: Summary, blocks: readonly Point[][], stepS: number): Profile {
  const profile: Record<string, BlockFigure> = {};
  const seconds = blocks.map(({ length }) => length * stepS);
  const rateFigures = (counts: readonly number[]): Named[] =>
    sum(counts) > 0 ? [['per s', ratioFigure(countFigure(sum(counts), 1000 / run.durationMs), counts, seconds)]] : [];
  const keep = (subject: string, figures: readonly Named[]): void => {
    for (const [statistic, figure] of figures) profile[figureKey(subject, statistic)] = figure;
  };
  for (const { metric, tags, groups, values } of categories.flatMap(({ metrics }) => metrics)) {
    for (const subject of [tags, ...groups.map(({ group }) => ({ group }))].map((each) => seriesLabel(metric, each))) {
      const tallies = blocks.map((points) => tallyOf(points, subject));
      const judged = tallies.map((tally) => tally.judged);
      keep(subject, trendFigures(tallies, 'low' in values ? [5, 50, 90, 95, 99] : [50, 90, 95, 99]));
      keep(subject, [...rateFigures(tallies.map(({ counted }) => counted)), ...shareFigures(tallies, judged)]);
    }
  }
  for (const row of requests?.rows.filter(({ group }) => group === null) ?? []) {
    const subject = requestSubject(row);
    const tallies = blocks.map((points) => tallyOf(points, subject));
    const counts = tallies.map((tally) => requestCount(tally.latency.count, tally));
    const judged = row.judged === undefined ? counts : tallies.map((tally) => tally.judged);
    keep(subject, [...trendFigures(tallies, [50, 95, 99]), ...rateFigures(counts)]);
    // Failures that began after the bound on rollups was reached are in the summary alone.
    if (sum(tallies.map(({ failed }) => failed)) === row.failed) keep(subject, shareFigures(tallies, judged));
  }
  return profile;
}

function levelsOf({ run, categories }: Summary, { points, stepS }: Timeline, t0SwarmMs: number): Profile {
  // Gauges are also reported before the load and after it: only points that lie wholly within it count.
  const first = Math.ceil(t0SwarmMs / 1000 / stepS);
  const count = Math.floor((t0SwarmMs + run.durationMs) / 1000 / stepS) - first;
  const profile: Record<string, BlockFigure> = {};
  for (const { metric, tags } of categories.flatMap(({ metrics }) => metrics).filter(({ kind }) => kind === 'gauge')) {
    const subject = seriesLabel(metric, tags);
    const areas: number[] = Array(BLOCKS).fill(0);
    const seconds: number[] = Array(BLOCKS).fill(0);
    let isReported = false;
    for (let index = 0; index < count; index++) {
      const block = Math.floor(((index + 0.5) * BLOCKS) / count);
      const cell = points.get(first + index)?.cells.get(rollupKey(subject, PART_OF_KIND.gauge));
      seconds[block]! += stepS;
      if (cell?.kind !== 'counter') continue;
      areas[block]! += cell.sum;
      isReported = true;
    }
    if (isReported) profile[figureKey(subject, 'avg')] = ratioFigure(exactly(sum(areas) / sum(seconds)), areas, seconds);
  }
  return profile;
}

export interface Profiler {
  /** What was added: another profiler can go on from it. */
  readonly state: Timeline;
  /** Each counted window once, in any order. */
  add(window: Pick<Window, 'startMs' | 'durationMs' | 'series'>): void;
  /** Null for a run that never began. */
  finish(summary: Summary, t0SwarmMs: number): Profile | null;
}

export function createProfiler(types: readonly TypeMetrics[], timeline = createTimeline(BOUNDS)): Profiler {
  // Types may share a metric, and only the summary knows under which of them its requests stand.
  const rules = types.map((type) => requestRules([type]));
  const addSeries = (startMs: number, durationMs: number, { metric, tags, data }: Series): void => {
    // A level times its seconds adds up over nodes and over time.
    const added: SeriesData = data.kind === 'gauge' ? { kind: 'counter', sum: (data.last * durationMs) / 1000 } : data;
    const lines = LINE_TAGS.flatMap((tag) => (tags[tag] === undefined ? [] : seriesLabel(metric, { [tag]: tags[tag] })));
    for (const subject of [metric, ...lines]) addToTimeline(timeline, startMs, subject, PART_OF_KIND[data.kind], added);
    for (const rule of rules.flatMap((ofType) => ofType.get(metric) ?? [])) {
      const name = requestName(rule, tags);
      if (name !== null) addToTimeline(timeline, startMs, requestSubject({ type: rule.type, name }), rule.part, data);
    }
  };
  return {
    state: timeline,
    add({ startMs, durationMs, series }) {
      for (const one of series) addSeries(startMs, durationMs, one);
    },
    finish(summary, t0SwarmMs) {
      if (summary.run.durationMs <= 0) return null;
      const blocks = Array.from({ length: BLOCKS }, (): Point[] => []);
      for (const [key, point] of timeline.points) {
        const share = ((key + 0.5) * timeline.stepS * 1000 - t0SwarmMs) / summary.run.durationMs;
        blocks[Math.min(BLOCKS - 1, Math.max(0, Math.floor(share * BLOCKS)))]!.push(point);
      }
      return { ...profileOf(summary, blocks, timeline.stepS), ...levelsOf(summary, timeline, t0SwarmMs) };
    },
  };
}
