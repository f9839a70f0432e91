// Merges the windows of a large swarm on their way to the voters. Windows of the same location and second form a group.
// The first window of a group, its carrier, holds the sums of all additive series. Every window keeps the data that
// belongs to its node: times, health, taint, load, errors, gauges and machine rows. Each result is a valid window, and
// aggregating a whole group gives the same statistics as aggregating its raw windows, so a group counts completely or
// not at all.

import { createHistogram, encodeHistogram, exactStatsOf, type Histogram, mergeEncoded, releaseHistogram } from '../../stats/histogram.ts';
import { isAdditive, isMerged, mergeMarker } from '../../stats/merged-rows.ts';
import { memoizeKeys, seriesKey } from '../../stats/series.ts';
import { isQuietMeetingRow, mergeQuietMeetingRows } from '../../stats/session-rows.ts';
import type { Series, SeriesData, Tags, Window } from '../../stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../stats/window-codec.ts';
import { isPairSeries, type PairSummary, rankPairSeries, seriesOfPair } from '../../stats/worst-pairs.ts';
import type { NodeId, WindowFrame } from '../messages.ts';

export interface NodeWindow {
  readonly node: NodeId;
  readonly frame: WindowFrame;
}

/** A group counts completely or not at all, and must keep its order. A group of one is an unchanged window. */
export type WindowGroup = readonly NodeWindow[];

export interface MergeRules {
  /**
   * Returns the same key for nodes with the same location labels, and null for nodes whose windows are never merged:
   * scouts and unknown nodes.
   */
  readonly locationOf: (node: NodeId) => string | null;
  /** Returns true if this claim of the node is expected to win (P3), because samples cannot be removed from a sum. */
  readonly isSettled: (claimId: string, node: NodeId) => boolean;
  /** Before T0, a node can still be using its own clock. Null until the start has been decided. */
  readonly t0SwarmMs: number | null;
}

export const MERGE_LIMITS = {
  /** A larger group saves little more, and more windows must be resent if it is rejected. */
  windowsMax: 256,
  /** A group must fit one message. */
  bytesMax: 2 * 1024 * 1024,
  /** The sums get the carrier's time span, so only windows of about one second are merged. */
  durationMsMin: 750,
  durationMsMax: 1250,
} as const;

interface Candidate extends NodeWindow {
  readonly window: Window;
}

type Sum = { readonly metric: string; readonly tags: Tags } & (
  | { readonly kind: 'trend'; readonly histogram: Histogram }
  | { readonly kind: 'counter'; sum: number }
  | { readonly kind: 'rate'; pass: number; total: number }
);

const keysOf = (kind: string) => memoizeKeys((tags: Tags, metric) => `${kind}:${seriesKey(metric, tags)}`);
const sumKeys = { trend: keysOf('trend'), counter: keysOf('counter'), rate: keysOf('rate'), gauge: keysOf('gauge') };

function addToSums(sums: Map<string, Sum>, { metric, tags, data }: Series): void {
  const key = sumKeys[data.kind](tags, metric);
  const sum = sums.get(key);
  if (data.kind === 'trend') {
    const histogram = sum?.kind === 'trend' ? sum.histogram : createHistogram();
    mergeEncoded(histogram, data.histogram, data);
    if (sum === undefined) sums.set(key, { metric, tags, kind: 'trend', histogram });
  } else if (data.kind === 'counter' && sum?.kind === 'counter') sum.sum += data.sum;
  else if (data.kind === 'rate' && sum?.kind === 'rate') {
    sum.pass += data.pass;
    sum.total += data.total;
  } else if (data.kind !== 'gauge') sums.set(key, { metric, tags, ...data });
}

function seriesOfSum({ metric, tags, ...sum }: Sum): Series {
  const data: SeriesData =
    sum.kind === 'trend' ? { kind: 'trend', histogram: encodeHistogram(sum.histogram), ...exactStatsOf(sum.histogram) } : sum;
  if (sum.kind === 'trend') releaseHistogram(sum.histogram);
  return { metric, tags, data };
}

/** Splits the series of the windows into those that each window keeps and those that the carrier holds for all. */
function splitSeries(candidates: readonly Candidate[]): { kept: Series[][]; shared: Series[] } {
  const sums = new Map<string, Sum>();
  const worstPairs: PairSummary[] = [];
  const quietMeetings: Series[] = [];
  const perNode = candidates.map(({ window }) => {
    const nodeSeries: Series[] = [];
    for (const series of window.series) {
      if (isPairSeries(series)) rankPairSeries(worstPairs, series);
      else if (isQuietMeetingRow(series)) quietMeetings.push(series);
      else if (isAdditive(series)) addToSums(sums, series);
      else nodeSeries.push(series);
    }
    return nodeSeries;
  });
  return {
    kept: perNode,
    shared: [...sums.values().map(seriesOfSum), ...worstPairs.map(seriesOfPair), ...mergeQuietMeetingRows(quietMeetings)],
  };
}

function mergeCandidates(candidates: readonly Candidate[]): WindowGroup[] {
  const size = candidates.length;
  if (size === 1) return [candidates.map(({ node, frame }) => ({ node, frame }))];
  if (size <= MERGE_LIMITS.windowsMax) {
    const { kept: perNode, shared } = splitSeries(candidates);
    const group = candidates.map(({ node, frame, window }, position): NodeWindow => {
      const series = [mergeMarker({ position, size }), ...perNode[position]!, ...(position === 0 ? shared : [])];
      return { node, frame: { number: frame.number, payload: encodeWindow({ ...window, series }) } };
    });
    const bytes = group.reduce((sum, { frame }) => sum + frame.payload.length, 0);
    // The sums, or even the marker, can push a window over a limit of the codec, and one unreadable window invalidates
    // its group.
    if (bytes <= MERGE_LIMITS.bytesMax && group.every(({ frame }) => decodeWindow(frame.payload).ok)) return [group];
  }
  const half = Math.ceil(size / 2);
  return [...mergeCandidates(candidates.slice(0, half)), ...mergeCandidates(candidates.slice(half))];
}

function isMergeable(node: NodeId, window: Window, { isSettled, t0SwarmMs }: MergeRules): boolean {
  const { startMs, durationMs, load, series } = window;
  if (t0SwarmMs === null || startMs < t0SwarmMs) return false;
  if (durationMs < MERGE_LIMITS.durationMsMin || durationMs > MERGE_LIMITS.durationMsMax) return false;
  if (load.length === 0 || isMerged(window)) return false;
  return load.every(({ claims }) => claims.every((claimId) => isSettled(claimId, node))) && series.every(isSummable);
}

/** No node reaches this value in one second. Sums of larger values could overflow, which would invalidate the whole group. */
const VALUE_MAX = Number.MAX_SAFE_INTEGER / MERGE_LIMITS.windowsMax;

function isSummable({ data }: Series): boolean {
  if (data.kind === 'gauge') return true;
  if (data.kind === 'rate') return data.total <= VALUE_MAX;
  return Math.abs(data.sum) <= VALUE_MAX && (data.kind === 'counter' || (data.count <= VALUE_MAX && data.max <= VALUE_MAX));
}

const byNodeAndNumber = (left: NodeWindow, right: NodeWindow): number =>
  left.node === right.node ? left.frame.number - right.frame.number : left.node < right.node ? -1 : 1;

/** Windows are merged only if they have the same taints, because comparisons leave out the samples of some. */
const groupKeyOf = ({ window }: Candidate): string => `${Math.floor(window.startMs / 1000)} ${window.health.tainted.toSorted().join()}`;

/** Puts every window into exactly one group. The windows must be distinct. Unreadable ones are returned unchanged. */
export function mergeWindows(windows: readonly NodeWindow[], rules: MergeRules): WindowGroup[] {
  const unchanged: WindowGroup[] = [];
  const merged: WindowGroup[] = [];
  // Processes one location at a time, because long-lived decoded windows are expensive to garbage-collect.
  for (const [location, locationWindows] of Map.groupBy(windows, ({ node }) => rules.locationOf(node))) {
    const candidates: Candidate[] = [];
    for (const { node, frame } of locationWindows) {
      const decoded = location === null ? null : decodeWindow(frame.payload);
      if (decoded?.ok && isMergeable(node, decoded.value, rules)) candidates.push({ node, frame, window: decoded.value });
      else unchanged.push([{ node, frame }]);
    }
    // Sorted, so that the same node carries the sums in each second and their time spans follow one another.
    for (const group of Map.groupBy(candidates, groupKeyOf).values()) merged.push(...mergeCandidates(group.sort(byNodeAndNumber)));
  }
  return [...unchanged, ...merged];
}
