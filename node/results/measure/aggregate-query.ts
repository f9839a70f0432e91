// Read-only queries on the coordinator's aggregate: a metric filtered by tags, the current load, the last seconds for
// the live view, and the missing windows. Metrics that are derived from load and errors (stats/metrics/builtin-metrics.ts) are
// queried like recorded ones.

import { highestNumber, holesUpTo } from '../../base/number-set.ts';
import type { MissingWindows } from '../../core/events.ts';
import type { NodeId } from '../../core/messages.ts';
import { createHistogram, type Histogram, mergeHistograms, percentileOrNull } from '../../stats/histogram.ts';
import { METRIC, TEST_ABORTED } from '../../stats/metrics/builtin-metrics.ts';
import { sumOf } from '../../stats/numbers.ts';
import { mayHideSamples } from '../../stats/overflow.ts';
import { matchesTags, SOURCE_TAG } from '../../stats/series.ts';
import type { Tags } from '../../stats/stats-types.ts';
import type { Aggregation } from '../../stats/threshold-syntax.ts';
import { hasLostPart, LOST_PART } from '../schemas/lost-parts.ts';
import type { Aggregate, SeriesTotals } from './aggregate.ts';
import { PEAK_OF_ALL_GROUPS, peakLevelOf } from './peaks.ts';
import { type Extremes, type SwarmLevels, swarmExtremesOf } from './swarm-levels.ts';
import { addTrendCell, cellAt, rollupKey } from './timeline.ts';

/**
 * A gauge value expires if its node has not repeated it for this long (swarm time). This is longer than one missed
 * status report and shorter than the `down` timeout.
 */
export const LEVEL_STALE_MS = 5000;

/** The merged values that match a selector, over all nodes and the whole run. */
export type SelectedValues =
  | { readonly kind: 'trend'; readonly histogram: Histogram }
  | { readonly kind: 'counter'; readonly sum: number }
  | { readonly kind: 'rate'; readonly pass: number; readonly total: number }
  /** `min` and `max` are those of one group on one node. For a swarm-wide gauge, they are of the sum, and `perNode` has the former. */
  | { readonly kind: 'gauge'; readonly value: number; readonly min: number; readonly max: number; readonly perNode?: Extremes };

export function mergeSeriesTotals(aggregate: Aggregate, allTotals: readonly SeriesTotals[]): SelectedValues | null {
  const first = allTotals[0];
  if (first === undefined) return null;
  switch (first.kind) {
    case 'trend': {
      if (allTotals.length === 1) return { kind: 'trend', histogram: first.histogram };
      const histogram = createHistogram();
      for (const totals of allTotals) if (totals.kind === 'trend') mergeHistograms(histogram, totals.histogram);
      return { kind: 'trend', histogram };
    }
    case 'counter':
      return { kind: 'counter', sum: allTotals.reduce((sum, totals) => sum + (totals.kind === 'counter' ? totals.sum : 0), 0) };
    case 'rate': {
      const rates = allTotals.filter((totals) => totals.kind === 'rate');
      return { kind: 'rate', pass: sumOf(rates, ({ pass }) => pass), total: sumOf(rates, ({ total }) => total) };
    }
    case 'gauge': {
      let value = 0;
      let min = Number.POSITIVE_INFINITY;
      let max = Number.NEGATIVE_INFINITY;
      let latestMs = Number.NEGATIVE_INFINITY;
      const swarmLevels: SwarmLevels[] = [];
      for (const totals of allTotals) {
        if (totals.kind !== 'gauge') continue;
        min = Math.min(min, totals.min);
        max = Math.max(max, totals.max);
        if (totals.swarm !== undefined) swarmLevels.push(totals.swarm);
        // A gauge value expires with its node, except for the cost, which has already been incurred.
        const fromMs = totals.metric === METRIC.cost ? Number.NEGATIVE_INFINITY : aggregate.newestStartMs - LEVEL_STALE_MS;
        for (const { startMs, last } of totals.byNode.values()) {
          if (totals.tags[SOURCE_TAG] === undefined) value += startMs >= fromMs ? last : 0;
          else if (startMs > latestMs) [value, latestMs] = [last, startMs];
        }
      }
      const perNode = { min, max };
      if (swarmLevels.length === 0) return { kind: 'gauge', value, ...perNode };
      return { kind: 'gauge', value, ...swarmExtremesOf(swarmLevels, value, perNode), perNode };
    }
  }
}

/** Returns the reason that a script gave for aborting the run, if one did. */
export const abortReasonOf = ({ errors }: Aggregate): string | undefined =>
  errors.values().find(({ side, cause }) => side === 'generator' && cause === TEST_ABORTED)?.example;

/** Returns the groups that a selector matches: one, all, or none if it has other tags. */
function groupsOf(aggregate: Aggregate, tags: Tags): string[] {
  const hasOtherTags = Object.keys(tags).some((name) => name !== 'group');
  return hasOtherTags ? [] : [...aggregate.groups.keys()].filter((group) => tags.group === undefined || tags.group === group);
}

function selectLevel(aggregate: Aggregate, field: 'owned' | 'active', tags: Tags): SelectedValues | null {
  const groups = new Set(groupsOf(aggregate, tags));
  if (groups.size === 0) return null;
  const { points, stepS } = aggregate.timeline;
  const levelAt = (key: number, levelField: 'owned' | 'active'): number => {
    let levelMs = 0;
    for (const [group, load] of points.get(key)?.load ?? [])
      if (groups.has(group)) levelMs += levelField === 'owned' ? load.ownedMs : load.activeMs;
    return Math.round(levelMs / (1000 * stepS));
  };
  const keys = [...points.keys()].sort((left, right) => left - right);
  // The level is always zero before and after the load, and the adjacent seconds are incomplete, so the minimum ignores
  // them. If there are no other seconds, the most complete one stands for them.
  const completeKeys = keys.filter((key) => [key - 1, key, key + 1].every((neighbor) => levelAt(neighbor, 'owned') > 0));
  const levels = completeKeys.map((key) => levelAt(key, field));
  const levelMax = keys.reduce((highest, key) => Math.max(highest, levelAt(key, field)), 0);
  const current = liveLoad(aggregate, groups);
  const metric = field === 'owned' ? METRIC.planned : METRIC.active;
  return {
    kind: 'gauge',
    value: current[field],
    min: levels.reduce((lowest, level) => Math.min(lowest, level), levelMax),
    max: peakLevelOf(aggregate.peaks, metric, tags.group ?? PEAK_OF_ALL_GROUPS, levelMax),
  };
}

function selectDerived(aggregate: Aggregate, metric: string, tags: Tags): SelectedValues | null | undefined {
  switch (metric) {
    case METRIC.active:
      return selectLevel(aggregate, 'active', tags);
    case METRIC.planned:
      return selectLevel(aggregate, 'owned', tags);
    case METRIC.started:
    case METRIC.finished:
    case METRIC.failed: {
      const field = metric === METRIC.started ? 'started' : metric === METRIC.finished ? 'finished' : 'failed';
      const groups = groupsOf(aggregate, tags);
      return groups.length === 0
        ? null
        : { kind: 'counter', sum: groups.reduce((sum, group) => sum + (aggregate.groups.get(group)?.[field] ?? 0), 0) };
    }
    case METRIC.errors: {
      let sum = 0;
      for (const { group, side, cause, count } of aggregate.errors.values()) if (matchesTags({ group, side, cause }, tags)) sum += count;
      return { kind: 'counter', sum };
    }
    default:
      return undefined;
  }
}

/** Returns the series of the whole run, whatever stage or nodes a threshold selects. */
export function seriesOf({ series }: Aggregate, names: readonly string[], tags: Tags): SeriesTotals[] {
  const selected: SeriesTotals[] = [];
  for (const totals of series.values()) if (names.includes(totals.metric) && matchesTags(totals.tags, tags)) selected.push(totals);
  return selected;
}

/** Merges all series of `metric` that have every one of `tags`. Returns null if there are no samples. */
export function selectMetric(
  aggregate: Aggregate,
  metric: string,
  tags: Tags,
  recordedAs: readonly string[] = [metric],
): SelectedValues | null {
  const derived = selectDerived(aggregate, metric, tags);
  if (derived !== undefined) return derived;
  return mergeSeriesTotals(aggregate, seriesOf(aggregate, recordedAs, tags));
}

/** Returns undefined for an aggregation that is not a percentile. */
export const percentileOf = (aggregation: Aggregation): number | undefined =>
  aggregation.name === 'p' ? aggregation.percentile : aggregation.name === 'med' ? 50 : undefined;

/** Returns null unless the selection is a trend with samples. */
export const percentileIn = (selected: SelectedValues | null, percentile: number): number | null =>
  selected?.kind === 'trend' ? percentileOrNull(selected.histogram, percentile) : null;

/** Returns null unless the selection is a rate with samples. */
export const ratioIn = (selected: SelectedValues | null): number | null =>
  selected?.kind === 'rate' && selected.total > 0 ? selected.pass / selected.total : null;

/** Returns 0 if the counter has no samples. */
export function counterSum(aggregate: Aggregate, metric: string, tags: Tags): number {
  const found = selectMetric(aggregate, metric, tags);
  return found?.kind === 'counter' ? found.sum : 0;
}

/** Whether samples that the selector would have matched may have lost their tags or their name to a cardinality limit. */
export function mayLackSamples(aggregate: Aggregate, names: readonly string[], tags: Tags): boolean {
  if (names.includes(METRIC.errors)) return aggregate.hasUnsortedCauses === true && tags.cause !== undefined;
  for (const series of aggregate.series.values()) {
    if (series.tags.unsorted === undefined) continue;
    if (series.metric === 'overflow' || (names.includes(series.metric) && mayHideSamples(series.tags, tags))) return true;
  }
  return false;
}

/** Returns the current number of assigned and active endpoints on all nodes that reported recently, for the given groups or for all. */
export function liveLoad(aggregate: Aggregate, groups?: ReadonlySet<string>): { owned: number; active: number } {
  let owned = 0;
  let active = 0;
  for (const { load } of aggregate.nodes.values()) {
    for (const [group, reading] of load) {
      if (reading.startMs < aggregate.newestStartMs - LEVEL_STALE_MS || (groups !== undefined && !groups.has(group))) continue;
      owned += reading.owned;
      active += reading.active;
    }
  }
  return { owned, active };
}

export interface RecentValues {
  readonly spanS: number;
  readonly histogram: Histogram;
  /** Sum of counters and number of trend and rate samples. */
  readonly count: number;
  readonly pass: number;
}

/**
 * Returns one metric of one group over the last `spanS` seconds. The newest two seconds are excluded because their
 * windows are still arriving.
 */
export function readRecent(aggregate: Aggregate, metric: string, group: string, spanS: number): RecentValues {
  const { timeline } = aggregate;
  const histogram = createHistogram();
  let count = 0;
  let pass = 0;
  // Before the first window the newest point is -Infinity, and a loop from there would never end.
  if (!Number.isFinite(timeline.newest)) return { spanS, histogram, count, pass };
  const last = timeline.newest - Math.ceil(2 / timeline.stepS);
  const points = Math.max(1, Math.round(spanS / timeline.stepS));
  for (let key = last - points + 1; key <= last; key++) {
    const cell = cellAt(timeline.points.get(key), rollupKey(metric, group));
    if (cell === undefined) continue;
    if (cell.kind === 'trend') addTrendCell(histogram, cell);
    else if (cell.kind === 'counter') count += cell.sum;
    else {
      count += cell.total;
      pass += cell.pass;
    }
  }
  return { spanS: points * timeline.stepS, histogram, count: count + histogram.count, pass };
}

/**
 * A range of windows that are missing from the report. `seconds` is its length, or an upper bound if the node was lost
 * and `to` is open; null if unknown.
 */
export interface WindowGap {
  readonly node: NodeId;
  readonly from: number;
  readonly to: number | null;
  readonly seconds: number | null;
  /** The window exists, but lacks the samples of a worker or of an earlier process of the node that crashed. */
  readonly isPart?: true;
}

export interface WindowGapFacts {
  /** The last window number of each node, from its `done` entry. */
  readonly windowLast: Readonly<Record<NodeId, number>>;
  readonly missing: readonly MissingWindows[];
  /** Swarm time at which each lost node was declared down. It recorded nothing after that. */
  readonly lostAtSwarmMs: ReadonlyMap<NodeId, number>;
  readonly t0SwarmMs: number | null;
}

/**
 * Returns the seconds between a lost node's last window and its `down` entry. Windows from before the load can be
 * stamped with the node's own clock, and no relevant data is lost before the load, so the count starts at T0 at the
 * earliest.
 */
function openSeconds(aggregate: Aggregate, node: NodeId, { lostAtSwarmMs, t0SwarmMs }: WindowGapFacts): number | null {
  const lostAtMs = lostAtSwarmMs.get(node);
  const totals = aggregate.nodes.get(node);
  if (lostAtMs === undefined || totals === undefined) return null;
  const lastMs = totals.newestStartMs;
  let fromMs = t0SwarmMs !== null && (lastMs < t0SwarmMs || lastMs >= lostAtMs) ? t0SwarmMs : lastMs + 1000;
  // A restarted node also uses its own clock until it has a lease. Only its windows with load prove that time has passed.
  const hasRestarted = aggregate.tainted.some((window) => window.node === node && window.reasons.includes(LOST_PART.node));
  if (t0SwarmMs !== null && hasRestarted && totals.load.size === 0)
    fromMs = Math.min(fromMs, t0SwarmMs + Math.max(0, totals.loadWindows - 1) * 1000);
  return Math.max(0, Math.ceil((lostAtMs - fromMs) / 1000));
}

/** Returns the incomplete windows of nodes that had load. */
function partialWindowGaps({ tainted, nodes }: Aggregate): WindowGap[] {
  const partialWindows = tainted.filter(({ node, reasons }) => hasLostPart(reasons) && (nodes.get(node)?.started ?? 0) > 0);
  return partialWindows.map(({ node, number }) => ({ node, from: number, to: number, seconds: 1, isPart: true }));
}

/**
 * Returns the gaps between the received windows, and those after the last one according to the `done` entries and
 * `missing`. The result is sorted by node and window number.
 */
export function gapsOf(aggregate: Aggregate, facts: WindowGapFacts): WindowGap[] {
  const { windowLast, missing } = facts;
  const gaps: WindowGap[] = [];
  const nodes = new Set([...aggregate.nodes.keys(), ...Object.keys(windowLast), ...missing.map(({ node }) => node)]);
  for (const node of [...nodes].sort()) {
    const numbers = aggregate.nodes.get(node)?.numbers ?? { intervals: [] };
    const reported = missing.filter((part) => part.node === node);
    const upTo = Math.max(highestNumber(numbers), windowLast[node] ?? 0, ...reported.map(({ to }) => to ?? 0));
    for (const { first, last } of holesUpTo(numbers, upTo)) gaps.push({ node, from: first, to: last, seconds: last - first + 1 });
    if (reported.some(({ to }) => to === null)) gaps.push({ node, from: upTo + 1, to: null, seconds: openSeconds(aggregate, node, facts) });
  }
  gaps.push(...partialWindowGaps(aggregate));
  return gaps.sort((a, b) => (a.node === b.node ? a.from - b.from : a.node < b.node ? -1 : 1));
}

/** Returns the fraction of windows with load that are tainted. */
export function taintedRatio(aggregate: Aggregate): number {
  const nodes = [...aggregate.nodes.values()];
  const loadWindows = sumOf(nodes, (node) => node.loadWindows);
  const tainted = sumOf(nodes, (node) => node.taintedLoadWindows);
  return loadWindows === 0 ? 0 : tainted / loadWindows;
}

export const tagValuesOf = (aggregate: Aggregate, metric: string, tag: string, filter: Tags): string[] => [
  ...new Set(seriesOf(aggregate, [metric], filter).flatMap(({ tags }) => tags[tag] ?? [])),
];

/** Returns the sum of a counter for each value of a tag, sorted by that value. */
export const counterSumsBy = (aggregate: Aggregate, metric: string, tag: string, filter: Tags): [value: string, sum: number][] =>
  tagValuesOf(aggregate, metric, tag, filter)
    .sort()
    .map((value) => [value, counterSum(aggregate, metric, { ...filter, [tag]: value })]);
