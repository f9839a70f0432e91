// The coordinator's aggregate of all windows from all nodes. Adding a window is idempotent by node and window number,
// and all operations commute, so late, repeated and reordered windows give the same result. Percentiles come only from
// merged histograms. Load that a node produced under a losing claim (P3) is counted as discarded, together with
// everything else its group recorded in that window.
//
// Queries are in aggregate-query.ts, and the per-second data is in timeline.ts.

import { addNumber, createNumberSet, hasNumber, highestNumber, type NumberSet } from '../../base/number-set.ts';
import type { NodeId } from '../../core/messages.ts';
import { isAttemptRow } from '../../stats/attempt-rows.ts';
import { withoutDueStages } from '../../stats/due-stage.ts';
import { keptSample } from '../../stats/error-sample.ts';
import { createHistogram, type Histogram, mergeEncoded } from '../../stats/histogram.ts';
import { isMachineRow } from '../../stats/machine-rows.ts';
import { isMerged, isMergeMarker } from '../../stats/merged-rows.ts';
import { isLoadLevel, METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { isAccountMetric, overflowCause, selectedTags, UNSORTED_TAGS } from '../../stats/overflow.ts';
import { matchesTags, memoizeKeys, OVERFLOW_TAGS, seriesKey } from '../../stats/series.ts';
import { isSessionRow, SESSION_ROW } from '../../stats/session-rows.ts';
import type {
  ErrorCount,
  GeneratorHealth,
  GroupLoad,
  MetricDeclaration,
  Series,
  Tags,
  TypeMetrics,
  Window,
} from '../../stats/stats-types.ts';
import type { MetricSelector } from '../../stats/threshold-syntax.ts';
import { isPairSeries, type PairSummary, rankPairSeries } from '../../stats/worst-pairs.ts';
import { type Attempts, addAttemptRow } from './attempts.ts';
import { addToHostTracks, createHostTracks, type HostTracks, isHostSeries } from './host-tracks.ts';
import { type GeneratorIncident, recordIncidents, STALL_MS_MIN } from './incidents.ts';
import { addToLocations, type LocationAggregates, type LocationRules } from './locations.ts';
import { addNodeErrors, type NodeErrors } from './node-errors.ts';
import { beginOutcomeTrace, type OutcomeTrace, traceErrorResponse, traceOutcome } from './outcome-traces.ts';
import { addPeak, createPeaks, PEAK_OF_ALL_GROUPS, type Peaks } from './peaks.ts';
import { addRecent, type RecentRequests } from './recent-requests.ts';
import { cachedRequestRules } from './request-tally.ts';
import { beginRequestTrace, type RequestTrace, traceRequest, traceRequestErrors } from './request-traces.ts';
import { addToStages, type StageLookup, type StageSchedule, type StageTallies, stagesIn } from './stages.ts';
import { addSwarmLevel, createSwarmLevels, type SwarmLevels } from './swarm-levels.ts';
import { addCauseToTimeline, addLoadToTimeline, addToTimeline, createTimeline, TIMELINE_LIMITS, type Timeline } from './timeline.ts';
import { traceDelivery, traceRegion, traceSession } from './traces.ts';

export const AGGREGATE_LIMITS = {
  /** Maximum number of distinct series in a run. A trend takes 5 to 50 kB. */
  seriesMax: 20_000,
  /** Maximum number of metric names that get an {overflow:true} series beyond that limit. */
  overflowSeriesMax: 500,
  /** Room beyond that limit for the delivery account, which has a few series per group. */
  reservedMax: 50_000,
  /** Maximum number of distinct combinations of side, group and cause. */
  errorsMax: 2_000,
  /** Maximum number of tainted windows that are kept individually. Further ones are only counted. */
  taintedMax: 20_000,
} as const;

export interface AggregateInit {
  /**
   * Returns true if the samples of `node` count for this claim (`shard.epoch`). Called once for each claim and node;
   * see `hasStaleClaims`.
   */
  readonly isWinner: (claimId: string, node: NodeId) => boolean;
  /** If omitted, the results are not broken down by location. */
  readonly places?: LocationRules;
  /** A node whose windows contain host series counts as a scout regardless of this function. */
  readonly isScout?: (node: NodeId) => boolean;
  /** What thresholds select. If omitted, a threshold whose samples a limit may have affected is unknown. */
  readonly selectors?: () => readonly MetricSelector[] | undefined;
  /** The declarations that say which gauges are swarm-wide, and which series are the outcomes of requests. If omitted, none is. */
  readonly metrics?: () => readonly MetricDeclaration[];
  /** The run's endpoint types, which define its requests. If omitted, no request is traced over time. */
  readonly types?: () => readonly TypeMetrics[] | undefined;
  /** Returns the swarm time at which the warm-up ends, or null if the run has none or has not started. */
  readonly warmUpEndMs?: () => number | null;
  /** Returns undefined until the run has started. If omitted, nothing is recorded by stage. */
  readonly stages?: () => StageSchedule | undefined;
  readonly pointsMax?: number;
  readonly seriesMax?: number;
}

export interface GaugeReading {
  readonly windowNumber: number;
  readonly startMs: number;
  readonly last: number;
}

export type SeriesTotals = { readonly metric: string; readonly tags: Tags } & OutcomeTrace &
  RequestTrace &
  (
    | { readonly kind: 'trend'; readonly histogram: Histogram }
    /** Only TLS handshakes are also summed by node. */
    | { readonly kind: 'counter'; sum: number; sumsByNode?: Map<NodeId, number> }
    | { readonly kind: 'rate'; pass: number; total: number }
    /** The value of a gauge is the sum of the last value from each node. `min` and `max` are those of single nodes. */
    | { readonly kind: 'gauge'; readonly byNode: Map<NodeId, GaugeReading>; min: number; max: number; swarm?: SwarmLevels }
  );

export interface GroupTotals {
  started: number;
  finished: number;
  failed: number;
}

export interface LoadReading {
  readonly startMs: number;
  readonly owned: number;
  readonly active: number;
}

export interface NodeTotals {
  readonly numbers: NumberSet;
  isScout: boolean;
  windows: number;
  /** Number of endpoint sessions that the node started under winning claims. */
  started: number;
  failed: number;
  errorsTarget: number;
  /** The number of windows with load, and how many of them are tainted. Their ratio decides whether the run's results are valid. */
  loadWindows: number;
  taintedLoadWindows: number;
  taintedWindows: number;
  newestStartMs: number;
  /** The start of the latest window with load, which is always in swarm time. Older checkpoints lack it. */
  newestLoadStartMs?: number;
  /** The load and health from the window with the highest number. */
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
  readonly durationMs: number;
  /** The longest stall or lateness in the window. */
  readonly delayMs: number;
  readonly hasLoad: boolean;
}

export interface Aggregate {
  readonly init: AggregateInit;
  readonly nodes: Map<NodeId, NodeTotals>;
  readonly series: Map<string, SeriesTotals>;
  readonly groups: Map<string, GroupTotals>;
  readonly errors: Map<string, ErrorCount>;
  readonly nodeErrors: NodeErrors;
  /** Absent until a window has counted attempts. */
  attempts?: Attempts;
  readonly timeline: Timeline;
  readonly places: LocationAggregates;
  /**
   * The samples of thresholds that select nodes by label or a stage, keyed by selector. The value is null until those nodes record
   * a sample. A selector is absent until a node with its labels has had load.
   */
  byLabels?: Map<string, SeriesTotals | null>;
  stages?: StageTallies;
  /** A second aggregate of only the windows after the warm-up, and when each node's load begins in it. See warm-up.ts. */
  afterWarmUp?: { state: Omit<Aggregate, 'init'>; readonly firstStartsMs: Map<NodeId, number> };
  /** Null until a scout has reported. */
  hosts: HostTracks | null;
  readonly peaks: Peaks;
  readonly worstPairs: PairSummary[];
  /** Null until the live view requests it. */
  requests: RecentRequests | null;
  readonly tainted: TaintedWindow[];
  readonly taintedReasons: Map<string, number>;
  taintedCount: number;
  readonly mishaps: GeneratorIncident[];
  /** Cached decisions on claims, keyed by `claimId node`. */
  readonly claimsJudged: Map<string, { readonly claimId: string; readonly node: NodeId; readonly isWinner: boolean }>;
  /** `merged` counts the discarded windows whose samples were already summed with those of other nodes. It is omitted while zero. */
  readonly discarded: { windows: number; started: number; merged?: number };
  duplicates: number;
  /** Number of window series that were added to {overflow:true}. */
  seriesOverflowed: number;
  /** Causes were replaced with `other` without regard to the selectors. */
  hasUnsortedCauses?: true;
  newestStartMs: number;
  oldestStartMs: number;
}

export const createAggregate = (init: AggregateInit): Aggregate => ({
  init,
  nodes: new Map(),
  series: new Map(),
  groups: new Map(),
  errors: new Map(),
  nodeErrors: new Map(),
  timeline: createTimeline({ pointsMax: init.pointsMax ?? TIMELINE_LIMITS.pointsMax }),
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

function nodeOf(aggregate: Aggregate, node: NodeId): NodeTotals {
  const found = aggregate.nodes.get(node);
  if (found !== undefined) return found;
  const created: NodeTotals = {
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
  aggregate.nodes.set(node, created);
  return created;
}

/** Returns the key of a node's claim in facts.json. */
export const claimOwnerKey = (claimId: string, node: NodeId): string => `${claimId} ${node}`;

export function isWinner(aggregate: Aggregate, claimId: string, node: NodeId): boolean {
  const key = claimOwnerKey(claimId, node);
  const decision = aggregate.claimsJudged.get(key);
  if (decision !== undefined) return decision.isWinner;
  const hasWonClaim = aggregate.init.isWinner(claimId, node);
  aggregate.claimsJudged.set(key, { claimId, node, isWinner: hasWonClaim });
  return hasWonClaim;
}

/** For each node and group, the most recent list of claims that all won. Most windows repeat the same list. */
const wonClaims = new WeakMap<NodeTotals, Map<string, readonly string[]>>();

/** Returns true if the node won every claim of this load. */
function hasWon(aggregate: Aggregate, node: NodeId, { group, claims }: GroupLoad): boolean {
  const totals = aggregate.nodes.get(node);
  const won = totals && wonClaims.get(totals);
  const previous = won?.get(group);
  if (previous?.length === claims.length && previous.every((claimId, index) => claimId === claims[index])) return true;
  if (!claims.every((claimId) => isWinner(aggregate, claimId, node))) return false;
  if (totals !== undefined && claims.length > 0) wonClaims.set(totals, (won ?? new Map()).set(group, claims));
  return true;
}

const losersOf = (aggregate: Aggregate, node: NodeId, window: Window): GroupLoad[] =>
  window.load.filter((load) => !hasWon(aggregate, node, load));

export const withoutLosingClaims = (aggregate: Aggregate, node: NodeId, window: Window): Window =>
  withoutGroups(window, losersOf(aggregate, node, window));

function withoutGroups(window: Window, losers: readonly GroupLoad[]): Window {
  if (losers.length === 0) return window;
  const isCounted = ({ group }: { readonly group?: string }): boolean => losers.every((loser) => loser.group !== group);
  const series = window.series.filter(({ tags }) => isCounted(tags));
  return { ...window, series, errors: window.errors.filter(isCounted), load: window.load.filter(isCounted) };
}

/** Returns true if an earlier decision on a claim no longer holds. The caller must then rebuild the aggregate from the stored windows. */
export function hasStaleClaims(aggregate: Aggregate, isWinnerNow: AggregateInit['isWinner']): boolean {
  for (const decision of aggregate.claimsJudged.values())
    if (isWinnerNow(decision.claimId, decision.node) !== decision.isWinner) return true;
  return false;
}

const kindKey = memoizeKeys((kind: string, key) => `${kind}:${key}`);
/** Cached by the identity of the tags object, which decoded windows share. */
const knownSeriesKey = memoizeKeys((tags: Tags, metric) => seriesKey(metric, tags));

/** The tags that no threshold needs are dropped first. If a node keeps creating new metric names, the name is dropped too. */
function overflowIdentity({ init, series }: Aggregate, { metric, tags, data }: Series, excess: number): Pick<Series, 'metric' | 'tags'> {
  const selectors = init.selectors?.();
  const selected = selectors === undefined ? null : selectedTags(selectors, metric, tags);
  const marks = selectors === undefined || tags.unsorted !== undefined ? UNSORTED_TAGS : OVERFLOW_TAGS;
  const hasRoom = excess < AGGREGATE_LIMITS.overflowSeriesMax || series.has(kindKey(data.kind, seriesKey(metric, marks)));
  return { metric: selected !== null || hasRoom ? metric : 'overflow', tags: { ...selected, ...marks } };
}

function totalsOf(aggregate: Aggregate, { metric, tags, data }: Series): SeriesTotals {
  const seriesMax = aggregate.init.seriesMax ?? AGGREGATE_LIMITS.seriesMax;
  let identity = { metric, tags };
  let key = kindKey(data.kind, knownSeriesKey(tags, metric));
  const { size } = aggregate.series;
  if (size >= seriesMax && !aggregate.series.has(key) && !(isAccountMetric(metric) && size < seriesMax + AGGREGATE_LIMITS.reservedMax)) {
    identity = overflowIdentity(aggregate, { metric, tags, data }, size - seriesMax);
    key = kindKey(data.kind, seriesKey(identity.metric, identity.tags));
    aggregate.seriesOverflowed += 1;
  }
  const found = aggregate.series.get(key);
  if (found !== undefined) return found;
  const declared = aggregate.init.metrics?.() ?? [];
  const created = Object.assign(
    createTotals(identity.metric, identity.tags, data.kind),
    beginOutcomeTrace(aggregate.timeline, identity, declared),
    beginRequestTrace(aggregate.timeline, identity, aggregate.init.types?.()),
  );
  if (created.kind === 'gauge' && declared.some(({ name, isSwarmWide }) => isSwarmWide && name === created.metric))
    created.swarm = createSwarmLevels();
  aggregate.series.set(key, created);
  return created;
}

function createTotals(metric: string, tags: Tags, kind: Series['data']['kind']): SeriesTotals {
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

function addSeries(aggregate: Aggregate, node: NodeId, window: Window, series: Series): void {
  if (isMachineRow(series) || isMergeMarker(series)) return;
  if (isPairSeries(series)) return rankPairSeries(aggregate.worstPairs, series);
  if (isAttemptRow(series)) {
    aggregate.attempts ??= new Map();
    return addAttemptRow(aggregate.attempts, node, window.startMs, series);
  }
  if (series.metric === SESSION_ROW.requestErrors) return traceRequestErrors(aggregate.timeline, window, series);
  if (isSessionRow(series)) return traceSession(aggregate.timeline, window, series);
  if (isLoadLevel(series))
    return addPeak(aggregate.peaks, node, window.startMs, series.metric, series.tags.group ?? PEAK_OF_ALL_GROUPS, series.data.max);
  const totals = totalsOf(aggregate, series);
  addToTotals(totals, node, window, series);
  traceOutcome(aggregate.timeline, totals, window, series.data);
  traceRequest(aggregate.timeline, totals, window, series.data);
  addToTimeline(aggregate.timeline, window.startMs, series.metric, series.tags.group ?? '', series.data);
  if (series.metric === METRIC.delivered) traceDelivery(aggregate.timeline, window, series);
  if (aggregate.requests !== null) addRecent(aggregate.requests, window.startMs, series);
}

function addToTotals(totals: SeriesTotals, node: NodeId, window: Window, { data }: Series): void {
  if (totals.kind === 'trend' && data.kind === 'trend') mergeEncoded(totals.histogram, data.histogram, data);
  else if (totals.kind === 'counter' && data.kind === 'counter') {
    totals.sum += data.sum;
    if (totals.metric !== METRIC.handshakes) return;
    totals.sumsByNode ??= new Map();
    totals.sumsByNode.set(node, (totals.sumsByNode.get(node) ?? 0) + data.sum);
  } else if (totals.kind === 'rate' && data.kind === 'rate') {
    totals.pass += data.pass;
    totals.total += data.total;
  } else if (totals.kind === 'gauge' && data.kind === 'gauge') {
    totals.min = Math.min(totals.min, data.min);
    totals.max = Math.max(totals.max, data.max);
    if (totals.swarm !== undefined) addSwarmLevel(totals.swarm, node, window, data);
    const previous = totals.byNode.get(node);
    if (previous === undefined || previous.windowNumber < window.number) {
      totals.byNode.set(node, { windowNumber: window.number, startMs: window.startMs, last: data.last });
    }
  }
}

function addError(aggregate: Aggregate, window: Window, error: ErrorCount): void {
  addToTimeline(aggregate.timeline, window.startMs, METRIC.errors, error.group, { kind: 'counter', sum: error.count });
  addCauseToTimeline(aggregate.timeline, window.startMs, error);
  traceErrorResponse(aggregate.timeline, window, error);
  let key = `${error.side}\u001f${error.group}\u001f${error.cause}`;
  let cause = error.cause;
  if (!aggregate.errors.has(key) && aggregate.errors.size >= AGGREGATE_LIMITS.errorsMax) {
    const selectors = aggregate.init.selectors?.();
    if (selectors === undefined) aggregate.hasUnsortedCauses = true;
    cause = overflowCause(selectors ?? [], error.side, error.group, cause);
    key = `${error.side}\u001f${error.group}\u001f${cause}`;
  }
  const found = aggregate.errors.get(key);
  const sample = keptSample(found ?? error, error);
  aggregate.errors.set(key, { side: error.side, group: error.group, cause, count: (found?.count ?? 0) + error.count, ...sample });
}

/** A stalled node ran nothing during the stall, so its levels apply only to the rest of the window. */
const runningMs = ({ durationMs, health }: Window): number =>
  durationMs < STALL_MS_MIN ? durationMs : Math.max(0, durationMs - health.loopDelayMsMax);

function addLoad(aggregate: Aggregate, window: Window, load: GroupLoad): void {
  const group = aggregate.groups.get(load.group) ?? { started: 0, finished: 0, failed: 0 };
  group.started += load.started;
  group.finished += load.finished;
  group.failed += load.failed;
  aggregate.groups.set(load.group, group);
  addLoadToTimeline(aggregate.timeline, window.startMs, runningMs(window), load);
}

function addUsage(totals: NodeTotals, health: GeneratorHealth): void {
  const { worst } = totals;
  worst.cpuCores = Math.max(worst.cpuCores, health.cpuCores);
  worst.memoryMb = Math.max(worst.memoryMb, health.memoryMb);
  worst.loopDelayMs = Math.max(worst.loopDelayMs, health.loopDelayMsMax);
  worst.latenessMs = Math.max(worst.latenessMs, health.latenessMsP99);
  worst.socketDrops += health.socketDrops;
  totals.cpuMillicoresSum += Math.round(health.cpuCores * 1000);
}

function addHealth(aggregate: Aggregate, node: NodeId, totals: NodeTotals, window: Window): void {
  const { health } = window;
  recordIncidents(aggregate.mishaps, node, window);
  addUsage(totals, health);
  const hasLoad = window.load.some((load) => load.active > 0 || load.started > 0);
  if (hasLoad) {
    totals.loadWindows += 1;
    totals.newestLoadStartMs = Math.max(totals.newestLoadStartMs ?? window.startMs, window.startMs);
  }
  if (health.tainted.length === 0) return;
  if (hasLoad) totals.taintedLoadWindows += 1;
  totals.taintedWindows += 1;
  aggregate.taintedCount += 1;
  for (const reason of health.tainted) aggregate.taintedReasons.set(reason, (aggregate.taintedReasons.get(reason) ?? 0) + 1);
  if (aggregate.tainted.length < AGGREGATE_LIMITS.taintedMax) {
    const { number, startMs, durationMs } = window;
    const delayMs = Math.max(health.loopDelayMsMax, health.latenessMsP99);
    aggregate.tainted.push({ node, number, startMs, reasons: health.tainted, durationMs, delayMs, hasLoad });
  }
}

/** Returns the start of a node's last window. A node that has just restarted uses its own clock, which can be far behind. */
export const lastWindowStartMs = (totals: NodeTotals | undefined): number =>
  totals === undefined ? Number.NEGATIVE_INFINITY : Math.max(totals.newestStartMs, totals.newestLoadStartMs ?? totals.newestStartMs);

/**
 * The newest window is the one with the highest number, not the latest start. Until a node has contacted a coordinator,
 * its windows use its own clock, which can be days ahead.
 */
function updateNewestStart(aggregate: Aggregate, totals: NodeTotals, startMs: number): void {
  const wasNewest = totals.newestStartMs === aggregate.newestStartMs;
  totals.newestStartMs = startMs;
  if (startMs >= aggregate.newestStartMs) aggregate.newestStartMs = startMs;
  else if (wasNewest)
    aggregate.newestStartMs = Math.max(
      ...[...aggregate.nodes.values()].filter(({ isScout }) => !isScout).map((node) => node.newestStartMs),
    );
}

/**
 * A scout is affected by the faults on its host, so its windows indicate neither the health of the generator nor the
 * progress of the load.
 */
function addScoutWindow(aggregate: Aggregate, node: NodeId, totals: NodeTotals, window: Window, isNewest: boolean): void {
  totals.isScout = true;
  if (isNewest) {
    totals.newestStartMs = window.startMs;
    totals.health = { ...window.health, tainted: [] };
  }
  addUsage(totals, window.health);
  for (const series of window.series) if (isHostSeries(series)) addToTotals(totalsOf(aggregate, series), node, window, series);
  aggregate.hosts ??= createHostTracks();
  addToHostTracks(aggregate.hosts, window);
}

function addToRegion({ init, timeline }: Aggregate, node: NodeId, window: Window): void {
  const region = init.places?.labelsOf(node).region;
  if (region === undefined) return;
  const series = window.series.filter(
    ({ metric }) => metric === SESSION_ROW.dropped || metric === METRIC.delivered || init.places?.isKept(metric),
  );
  traceRegion(timeline, region, { ...window, series });
}

function addByStage(aggregate: Aggregate, window: Window): StageLookup | undefined {
  const [schedule, types] = [aggregate.init.stages?.(), aggregate.init.types?.()];
  if (schedule === undefined || types === undefined || window.series.length === 0) return undefined;
  const stageOf = stagesIn(schedule, window);
  aggregate.stages ??= new Map();
  addToStages(aggregate.stages, cachedRequestRules(types), stageOf, window);
  return stageOf;
}

function addByLabels(aggregate: Aggregate, node: NodeId, window: Window, stageOf: StageLookup | undefined): void {
  const { places } = aggregate.init;
  if (places?.selectors === undefined) return;
  for (const { selectorText, nodeLabels, stage, metrics, tags } of places.selectors()) {
    if (!matchesTags(places.labelsOf(node), nodeLabels)) continue;
    let totals = aggregate.byLabels?.get(selectorText) ?? null;
    for (const series of window.series) {
      if (!metrics.includes(series.metric) || !matchesTags(series.tags, tags)) continue;
      if (stage !== undefined && stageOf?.(series.tags)?.name !== stage) continue;
      totals ??= createTotals(series.metric, tags, series.data.kind);
      addToTotals(totals, node, window, series);
    }
    if (totals === null && window.load.length === 0) continue;
    aggregate.byLabels ??= new Map();
    aggregate.byLabels.set(selectorText, totals);
  }
}

/** A window in which the warm-up ends still belongs to it. */
export const isAfterWarmUp = (init: AggregateInit | undefined, { startMs }: Pick<Window, 'startMs'>): boolean =>
  startMs >= (init?.warmUpEndMs?.() ?? Number.NEGATIVE_INFINITY);

/** The second aggregate's own timeline is never read, so it is kept as small as possible. */
const AFTER_WARM_UP_RULES = { warmUpEndMs: () => null, types: () => undefined, pointsMax: 4 } as const;

function addAfterWarmUp(aggregate: Aggregate, node: NodeId, window: Window): void {
  if ((aggregate.init.warmUpEndMs?.() ?? null) === null || !isAfterWarmUp(aggregate.init, window)) return;
  const init = { ...aggregate.init, ...AFTER_WARM_UP_RULES };
  const { state = createAggregate(init), firstStartsMs = new Map<NodeId, number>() } = aggregate.afterWarmUp ?? {};
  const part = { ...state, init };
  addWindowToAggregate(part, node, window);
  if (window.load.length > 0) firstStartsMs.set(node, Math.min(firstStartsMs.get(node) ?? window.startMs, window.startMs));
  // A checkpoint cannot store the functions in the rules.
  const { init: _, ...updated } = part;
  aggregate.afterWarmUp = { state: updated, firstStartsMs };
}

/** Adds one window. If its node and number were already added, it is only counted as a duplicate. */
export function addWindowToAggregate(aggregate: Aggregate, node: NodeId, recorded: Window): 'absorbed' | 'duplicate' {
  const window = withoutDueStages(recorded);
  const totals = nodeOf(aggregate, node);
  const isNewest = window.number > highestNumber(totals.numbers);
  if (!addNumber(totals.numbers, window.number)) {
    aggregate.duplicates += 1;
    return 'duplicate';
  }
  totals.windows += 1;
  addAfterWarmUp(aggregate, node, window);
  if (window.load.length === 0 && (aggregate.init.isScout?.(node) === true || window.series.some(isHostSeries))) {
    addScoutWindow(aggregate, node, totals, window, isNewest);
    return 'absorbed';
  }
  if (isNewest) updateNewestStart(aggregate, totals, window.startMs);
  aggregate.oldestStartMs = Math.min(aggregate.oldestStartMs, window.startMs);

  const losers = losersOf(aggregate, node, window);
  for (const { started } of losers) aggregate.discarded.started += started;
  if (losers.length > 0) aggregate.discarded.windows += 1;
  if (losers.length > 0 && isMerged(window)) aggregate.discarded.merged = (aggregate.discarded.merged ?? 0) + 1;
  const counted = withoutGroups(window, losers);
  for (const series of counted.series) {
    // The level over all groups includes the load of losing claims.
    if (losers.length === 0 || series.tags.group !== undefined || !isLoadLevel(series)) addSeries(aggregate, node, window, series);
  }
  for (const error of counted.errors) {
    addError(aggregate, window, error);
    if (error.side === 'target') totals.errorsTarget += error.count;
  }
  for (const part of counted.load) {
    addLoad(aggregate, window, part);
    totals.started += part.started;
    totals.failed += part.failed;
  }
  if (aggregate.init.places !== undefined) addToLocations(aggregate.places, aggregate.init.places, node, counted);
  addNodeErrors(aggregate.nodeErrors, node, counted);
  addToRegion(aggregate, node, counted);
  const withDueStages = { ...recorded, series: withoutGroups(recorded, losers).series };
  addByLabels(aggregate, node, withDueStages, addByStage(aggregate, withDueStages));
  if (isNewest) {
    totals.health = window.health;
    totals.load = new Map(counted.load.map(({ group, owned, active }) => [group, { startMs: window.startMs, owned, active }]));
  }
  addHealth(aggregate, node, totals, window);
  return 'absorbed';
}

export const hasWindow = (aggregate: Aggregate, node: NodeId, number: number): boolean => {
  const totals = aggregate.nodes.get(node);
  return totals !== undefined && hasNumber(totals.numbers, number);
};
