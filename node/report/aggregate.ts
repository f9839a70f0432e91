// The coordinator's fold of all windows of all nodes into the run's statistics. Idempotent by (node, window number),
// and every operation in it commutes, so late, repeated and reordered windows give the same result as tidy ones;
// percentiles come from merged histograms only. Load that a node produced under a claim which lost (P3) is left out,
// with everything else its group recorded in that window, and counted as discarded. Reading it (thresholds, boards,
// summaries) is aggregate-read.ts; the run by the second is timeline.ts.

import { addNumber, createNumberSet, hasNumber, highestNumber, type NumberSet } from '../base/number-set.ts';
import type { NodeId } from '../core/messages.ts';
import { isLoadLevel, METRIC } from './builtin-metrics.ts';
import { keptSample } from './error-sample.ts';
import { createHistogram, type Histogram, mergeEncoded } from './histogram.ts';
import { addToHostTracks, createHostTracks, type HostTracks, isHostSeries } from './host-tracks.ts';
import { traceRegion, traceSession } from './impact/traces.ts';
import { isMachineRow } from './machine-rows.ts';
import { isMerged, isMergeMarker } from './merged-rows.ts';
import { type Mishap, noteMishaps, STILL_MS_MIN } from './mishaps.ts';
import { absorbPair, isPair, type PairSummary } from './pairs.ts';
import { ALL_GROUPS, addPeak, createPeaks, type Peaks } from './peaks.ts';
import { addToPlaces, type PlaceRules, type Places } from './places.ts';
import { addRecent, type RecentRequests } from './recent-requests.ts';
import { matchesTags, OVERFLOW_TAGS, rememberedKeys, seriesKey } from './series.ts';
import { isSessionRow, SESSION_ROW } from './session-rows.ts';
import type { ErrorCount, GeneratorHealth, GroupLoad, Series, Tags, Window } from './stats-types.ts';
import { addCauseToTimeline, addLoadToTimeline, addToTimeline, createTimeline, TIMELINE_BOUNDS, type Timeline } from './timeline.ts';

export const AGGREGATE_BOUNDS = {
  /** Distinct series of the whole run: a trend takes 5 to 50 kB here. */
  seriesMax: 20_000,
  /** Metric names that may have a series {overflow:true} beyond that. */
  overflowSeriesMax: 500,
  /** Distinct (side, group, cause). */
  errorsMax: 2_000,
  /** Tainted windows kept one by one; beyond it they are only counted. */
  taintedMax: 20_000,
} as const;

export interface AggregateInit {
  /**
   * Whether `node` is the one whose samples count for this claim (`shard.epoch`). Asked once a claim and node; see
   * `hasStaleClaims`.
   */
  readonly isWinner: (claimId: string, node: NodeId) => boolean;
  /** Left out: the run is not broken down by place. */
  readonly places?: PlaceRules;
  /** A node whose windows have series of hosts is a scout in any case. */
  readonly isScout?: (node: NodeId) => boolean;
  readonly pointsMax?: number;
  readonly seriesMax?: number;
}

export interface GaugeReading {
  readonly windowNumber: number;
  readonly startMs: number;
  readonly last: number;
}

export type SeriesFold = { readonly metric: string; readonly tags: Tags } & (
  | { readonly kind: 'trend'; readonly histogram: Histogram }
  | { readonly kind: 'counter'; sum: number }
  | { readonly kind: 'rate'; pass: number; total: number }
  /** A level is the sum over nodes of the last value each reported; min and max are of single nodes. */
  | { readonly kind: 'gauge'; readonly byNode: Map<NodeId, GaugeReading>; min: number; max: number }
);

export interface GroupFold {
  started: number;
  finished: number;
  failed: number;
}

export interface LoadReading {
  readonly startMs: number;
  readonly owned: number;
  readonly active: number;
}

export interface NodeFold {
  readonly numbers: NumberSet;
  isScout: boolean;
  windows: number;
  /** Endpoint lives it started under winning claims. */
  started: number;
  failed: number;
  errorsTarget: number;
  /**
   * Windows with load in them, and how many of these are tainted: the share that decides whether a run's figures hold.
   */
  loadWindows: number;
  taintedLoadWindows: number;
  taintedWindows: number;
  newestStartMs: number;
  /** Of the window with the highest number. */
  load: Map<string, LoadReading>;
  health: GeneratorHealth | null;
  readonly worst: { cpuCores: number; memoryMb: number; loopDelayMs: number; latenessMs: number; socketDrops: number };
  /** Sum in thousandths of a core, so that it is exact. */
  cpuMillicoresSum: number;
}

export interface TaintedWindow {
  readonly node: NodeId;
  readonly number: number;
  readonly startMs: number;
  readonly reasons: readonly string[];
}

export interface Aggregate {
  readonly init: AggregateInit;
  readonly nodes: Map<NodeId, NodeFold>;
  readonly series: Map<string, SeriesFold>;
  readonly groups: Map<string, GroupFold>;
  readonly errors: Map<string, ErrorCount>;
  readonly timeline: Timeline;
  readonly places: Places;
  /**
   * By selector, the samples of thresholds that choose nodes by label; null while those nodes have recorded none. A selector
   * is missing until a node with its labels has had load.
   */
  byLabels?: Map<string, SeriesFold | null>;
  /** Null until a scout has told something. */
  hosts: HostTracks | null;
  readonly peaks: Peaks;
  readonly worstPairs: PairSummary[];
  /** Null until a board asks for it. */
  requests: RecentRequests | null;
  readonly tainted: TaintedWindow[];
  readonly taintedReasons: Map<string, number>;
  taintedCount: number;
  readonly mishaps: Mishap[];
  /** Verdicts given on claims, by `claimId node`. */
  readonly claimsJudged: Map<string, { readonly claimId: string; readonly node: NodeId; readonly isWinner: boolean }>;
  /** `merged`: windows among these whose samples were already summed with those of other nodes. Left out while 0. */
  readonly discarded: { windows: number; started: number; merged?: number };
  duplicates: number;
  /** Series of windows that went to {overflow:true}. */
  seriesOverflowed: number;
  newestStartMs: number;
  oldestStartMs: number;
}

export const createAggregate = (init: AggregateInit): Aggregate => ({
  init,
  nodes: new Map(),
  series: new Map(),
  groups: new Map(),
  errors: new Map(),
  timeline: createTimeline({ pointsMax: init.pointsMax ?? TIMELINE_BOUNDS.pointsMax }),
  places: new Map(),
  hosts: null,
  peaks: createPeaks(),
  worstPairs: [],
  requests: null,
  tainted: [],
  taintedReasons: new Map(),
  taintedCount: 0,
  mishaps: [],
  claimsJudged: new Map(),
  discarded: { windows: 0, started: 0 },
  duplicates: 0,
  seriesOverflowed: 0,
  newestStartMs: Number.NEGATIVE_INFINITY,
  oldestStartMs: Number.POSITIVE_INFINITY,
});

function nodeOf(aggregate: Aggregate, node: NodeId): NodeFold {
  const found = aggregate.nodes.get(node);
  if (found !== undefined) return found;
  const made: NodeFold = {
    numbers: createNumberSet(),
    isScout: false,
    windows: 0,
    started: 0,
    failed: 0,
    errorsTarget: 0,
    loadWindows: 0,
    taintedLoadWindows: 0,
    taintedWindows: 0,
    newestStartMs: Number.NEGATIVE_INFINITY,
    load: new Map(),
    health: null,
    worst: { cpuCores: 0, memoryMb: 0, loopDelayMs: 0, latenessMs: 0, socketDrops: 0 },
    cpuMillicoresSum: 0,
  };
  aggregate.nodes.set(node, made);
  return made;
}

/** How a claim of a node is named in facts.json. */
export const claimKey = (claimId: string, node: NodeId): string => `${claimId} ${node}`;

export function isWinner(aggregate: Aggregate, claimId: string, node: NodeId): boolean {
  const key = claimKey(claimId, node);
  const judged = aggregate.claimsJudged.get(key);
  if (judged !== undefined) return judged.isWinner;
  const verdict = aggregate.init.isWinner(claimId, node);
  aggregate.claimsJudged.set(key, { claimId, node, isWinner: verdict });
  return verdict;
}

/** Of each node, the last claims of each group that all won. Most windows repeat them. */
const wonClaims = new WeakMap<NodeFold, Map<string, readonly string[]>>();

/** Whether the node won every claim of this load. */
export function hasWon(aggregate: Aggregate, node: NodeId, { group, claims }: GroupLoad): boolean {
  const fold = aggregate.nodes.get(node);
  const won = fold && wonClaims.get(fold);
  const known = won?.get(group);
  if (known?.length === claims.length && known.every((claimId, index) => claimId === claims[index])) return true;
  if (!claims.every((claimId) => isWinner(aggregate, claimId, node))) return false;
  if (fold !== undefined && claims.length > 0) wonClaims.set(fold, (won ?? new Map()).set(group, claims));
  return true;
}

/**
 * True when a claim judged earlier would be judged differently now: the caller folds the stored windows again into a
 * new aggregate.
 */
export function hasStaleClaims(aggregate: Aggregate, isWinnerNow: AggregateInit['isWinner']): boolean {
  for (const judged of aggregate.claimsJudged.values()) if (isWinnerNow(judged.claimId, judged.node) !== judged.isWinner) return true;
  return false;
}

const kindKey = rememberedKeys((kind: string, key) => `${kind}:${key}`);
/** By the tags as an object, which decoded windows share. */
const knownSeriesKey = rememberedKeys((tags: Tags, metric) => seriesKey(metric, tags));

function foldOf(aggregate: Aggregate, { metric, tags, data }: Series): SeriesFold {
  const seriesMax = aggregate.init.seriesMax ?? AGGREGATE_BOUNDS.seriesMax;
  let kept = { metric, tags };
  let key = kindKey(data.kind, knownSeriesKey(tags, metric));
  if (!aggregate.series.has(key) && aggregate.series.size >= seriesMax) {
    // First the tags go, then (a program that invents metric names) the name too.
    kept = { metric: aggregate.series.size < seriesMax + AGGREGATE_BOUNDS.overflowSeriesMax ? metric : 'overflow', tags: OVERFLOW_TAGS };
    key = kindKey(data.kind, seriesKey(kept.metric, kept.tags));
    aggregate.seriesOverflowed += 1;
  }
  const found = aggregate.series.get(key);
  if (found !== undefined) return found;
  const made = createFold(kept.metric, kept.tags, data.kind);
  aggregate.series.set(key, made);
  return made;
}

function createFold(metric: string, tags: Tags, kind: Series['data']['kind']): SeriesFold {
  switch (kind) {
    case 'trend':
      return { metric, tags, kind, histogram: createHistogram() };
    case 'counter':
      return { metric, tags, kind, sum: 0 };
    case 'rate':
      return { metric, tags, kind, pass: 0, total: 0 };
    case 'gauge':
      return { metric, tags, kind, byNode: new Map(), min: Number.POSITIVE_INFINITY, max: Number.NEGATIVE_INFINITY };
  }
}

function absorbSeries(aggregate: Aggregate, node: NodeId, window: Window, series: Series): void {
  if (isMachineRow(series) || isMergeMarker(series)) return;
  if (isPair(series)) return absorbPair(aggregate.worstPairs, series);
  if (isSessionRow(series)) return traceSession(aggregate.timeline, window, series);
  if (isLoadLevel(series))
    return addPeak(aggregate.peaks, node, window.startMs, series.metric, series.tags.group ?? ALL_GROUPS, series.data.max);
  addToFold(foldOf(aggregate, series), node, window, series);
  addToTimeline(aggregate.timeline, window.startMs, series.metric, series.tags.group ?? '', series.data);
  if (aggregate.requests !== null) addRecent(aggregate.requests, window.startMs, series);
}

function addToFold(fold: SeriesFold, node: NodeId, window: Window, { data }: Series): void {
  if (fold.kind === 'trend' && data.kind === 'trend') mergeEncoded(fold.histogram, data.histogram, data);
  else if (fold.kind === 'counter' && data.kind === 'counter') fold.sum += data.sum;
  else if (fold.kind === 'rate' && data.kind === 'rate') {
    fold.pass += data.pass;
    fold.total += data.total;
  } else if (fold.kind === 'gauge' && data.kind === 'gauge') {
    fold.min = Math.min(fold.min, data.min);
    fold.max = Math.max(fold.max, data.max);
    const known = fold.byNode.get(node);
    if (known === undefined || known.windowNumber < window.number) {
      fold.byNode.set(node, { windowNumber: window.number, startMs: window.startMs, last: data.last });
    }
  }
}

function absorbError(aggregate: Aggregate, window: Window, error: ErrorCount): void {
  addToTimeline(aggregate.timeline, window.startMs, METRIC.errors, error.group, { kind: 'counter', sum: error.count });
  addCauseToTimeline(aggregate.timeline, window.startMs, error);
  let key = `${error.side}\u001f${error.group}\u001f${error.cause}`;
  let cause = error.cause;
  if (!aggregate.errors.has(key) && aggregate.errors.size >= AGGREGATE_BOUNDS.errorsMax) {
    cause = 'other';
    key = `${error.side}\u001f${error.group}\u001fother`;
  }
  const found = aggregate.errors.get(key);
  const sample = keptSample(found ?? error, error);
  aggregate.errors.set(key, { side: error.side, group: error.group, cause, count: (found?.count ?? 0) + error.count, ...sample });
}

/** A node that stood still ran nothing meanwhile: its levels hold for the rest of the window. */
const workedMs = ({ durationMs, health }: Window): number =>
  durationMs < STILL_MS_MIN ? durationMs : Math.max(0, durationMs - health.loopDelayMsMax);

function absorbLoad(aggregate: Aggregate, window: Window, load: GroupLoad): void {
  const group = aggregate.groups.get(load.group) ?? { started: 0, finished: 0, failed: 0 };
  group.started += load.started;
  group.finished += load.finished;
  group.failed += load.failed;
  aggregate.groups.set(load.group, group);
  addLoadToTimeline(aggregate.timeline, window.startMs, workedMs(window), load);
}

function absorbUsage(fold: NodeFold, health: GeneratorHealth): void {
  const { worst } = fold;
  worst.cpuCores = Math.max(worst.cpuCores, health.cpuCores);
  worst.memoryMb = Math.max(worst.memoryMb, health.memoryMb);
  worst.loopDelayMs = Math.max(worst.loopDelayMs, health.loopDelayMsMax);
  worst.latenessMs = Math.max(worst.latenessMs, health.latenessMsP99);
  worst.socketDrops += health.socketDrops;
  fold.cpuMillicoresSum += Math.round(health.cpuCores * 1000);
}

function absorbHealth(aggregate: Aggregate, node: NodeId, fold: NodeFold, window: Window): void {
  const { health } = window;
  noteMishaps(aggregate.mishaps, node, window);
  absorbUsage(fold, health);
  const hasLoad = window.load.some((load) => load.active > 0 || load.started > 0);
  if (hasLoad) fold.loadWindows += 1;
  if (health.tainted.length === 0) return;
  if (hasLoad) fold.taintedLoadWindows += 1;
  fold.taintedWindows += 1;
  aggregate.taintedCount += 1;
  for (const reason of health.tainted) aggregate.taintedReasons.set(reason, (aggregate.taintedReasons.get(reason) ?? 0) + 1);
  if (aggregate.tainted.length < AGGREGATE_BOUNDS.taintedMax) {
    aggregate.tainted.push({ node, number: window.number, startMs: window.startMs, reasons: health.tainted });
  }
}

/**
 * The newest window is the one with the highest number, not the latest start: before a node has heard a coordinator its
 * windows begin on its own clock, which may be days ahead.
 */
function noteNewest(aggregate: Aggregate, fold: NodeFold, startMs: number): void {
  const wasNewest = fold.newestStartMs === aggregate.newestStartMs;
  fold.newestStartMs = startMs;
  if (startMs >= aggregate.newestStartMs) aggregate.newestStartMs = startMs;
  else if (wasNewest)
    aggregate.newestStartMs = Math.max(
      ...[...aggregate.nodes.values()].filter(({ isScout }) => !isScout).map((node) => node.newestStartMs),
    );
}

/** A scout shares the fate of its host: however it fares, that says nothing of the generator or of how far the load is. */
function absorbScout(aggregate: Aggregate, node: NodeId, fold: NodeFold, window: Window, isNewest: boolean): void {
  fold.isScout = true;
  if (isNewest) {
    fold.newestStartMs = window.startMs;
    fold.health = { ...window.health, tainted: [] };
  }
  absorbUsage(fold, window.health);
  for (const series of window.series) if (isHostSeries(series)) addToFold(foldOf(aggregate, series), node, window, series);
  aggregate.hosts ??= createHostTracks();
  addToHostTracks(aggregate.hosts, window);
}

function absorbRegion({ init, timeline }: Aggregate, node: NodeId, window: Window, counts: (group: string | undefined) => boolean): void {
  const region = init.places?.labelsOf(node).region;
  if (region === undefined) return;
  const series = window.series.filter(({ metric }) => metric === SESSION_ROW.dropped || init.places?.isKept(metric));
  traceRegion(timeline, region, { ...window, series }, counts);
}

function absorbByLabels(aggregate: Aggregate, node: NodeId, window: Window, counts: (group: string | undefined) => boolean): void {
  const { places } = aggregate.init;
  if (places?.selectors === undefined) return;
  for (const { selectorText, nodeLabels, metrics, tags } of places.selectors()) {
    if (!matchesTags(places.labelsOf(node), nodeLabels)) continue;
    let fold = aggregate.byLabels?.get(selectorText) ?? null;
    for (const series of window.series) {
      if (!metrics.includes(series.metric) || !counts(series.tags.group) || !matchesTags(series.tags, tags)) continue;
      fold ??= createFold(series.metric, tags, series.data.kind);
      addToFold(fold, node, window, series);
    }
    if (fold === null && window.load.length === 0) continue;
    aggregate.byLabels ??= new Map();
    aggregate.byLabels.set(selectorText, fold);
  }
}

/** Folds one window in. `duplicate` when this (node, number) was there already; then nothing changes but a count. */
export function absorb(aggregate: Aggregate, node: NodeId, window: Window): 'absorbed' | 'duplicate' {
  const fold = nodeOf(aggregate, node);
  const isNewest = window.number > highestNumber(fold.numbers);
  if (!addNumber(fold.numbers, window.number)) {
    aggregate.duplicates += 1;
    return 'duplicate';
  }
  fold.windows += 1;
  if (window.load.length === 0 && (aggregate.init.isScout?.(node) === true || window.series.some(isHostSeries))) {
    absorbScout(aggregate, node, fold, window, isNewest);
    return 'absorbed';
  }
  if (isNewest) noteNewest(aggregate, fold, window.startMs);
  aggregate.oldestStartMs = Math.min(aggregate.oldestStartMs, window.startMs);

  const losers = new Set<string>();
  for (const load of window.load) {
    if (hasWon(aggregate, node, load)) continue;
    losers.add(load.group);
    aggregate.discarded.started += load.started;
  }
  if (losers.size > 0) aggregate.discarded.windows += 1;
  if (losers.size > 0 && isMerged(window)) aggregate.discarded.merged = (aggregate.discarded.merged ?? 0) + 1;

  const counts = (group: string | undefined): boolean => group === undefined || !losers.has(group);
  for (const series of window.series) {
    // The level of all groups holds the losers' as well.
    const isCounted = counts(series.tags.group) && (losers.size === 0 || series.tags.group !== undefined || !isLoadLevel(series));
    if (isCounted) absorbSeries(aggregate, node, window, series);
  }
  for (const error of window.errors) {
    if (!counts(error.group)) continue;
    absorbError(aggregate, window, error);
    if (error.side === 'target') fold.errorsTarget += error.count;
  }
  const load = window.load.filter(({ group }) => counts(group));
  for (const part of load) {
    absorbLoad(aggregate, window, part);
    fold.started += part.started;
    fold.failed += part.failed;
  }
  if (aggregate.init.places !== undefined) addToPlaces(aggregate.places, aggregate.init.places, node, window, load, counts);
  absorbRegion(aggregate, node, window, counts);
  absorbByLabels(aggregate, node, window, counts);
  if (isNewest) {
    fold.health = window.health;
    fold.load = new Map(load.map(({ group, owned, active }) => [group, { startMs: window.startMs, owned, active }]));
  }
  absorbHealth(aggregate, node, fold, window);
  return 'absorbed';
}

export const hasWindow = (aggregate: Aggregate, node: NodeId, number: number): boolean => {
  const fold = aggregate.nodes.get(node);
  return fold !== undefined && hasNumber(fold.numbers, number);
};
