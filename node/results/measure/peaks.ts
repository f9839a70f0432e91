// Tracks the peak number of planned and active endpoints. A window samples each group's level once a second and misses
// endpoints that start and end between two samples. Workers therefore also report the highest level within their
// second, as the minimum and maximum of a gauge. These values are summed over the nodes
// for each second. Sums only grow, so the peak does not depend on the order of the windows.

import type { NodeId } from '../../core/messages.ts';
import { memoizeKeys } from '../../stats/series.ts';

/** The key for the level of all groups together. No group has this name. */
export const PEAK_OF_ALL_GROUPS = '';

export const PEAK_LIMITS = {
  /** Number of seconds kept for each level (one day). A longer run drops the oldest, and a window that late is not added. */
  secondsMax: 86_400,
  /** Number of recent reports kept for each node, because two of its windows can begin in the same second. */
  reportsMax: 500,
} as const;

/** Sums are stored in pages, because a map entry for each second takes five times as much memory. */
const PAGE_SECONDS = 256;
const PAGES_MAX = Math.ceil(PEAK_LIMITS.secondsMax / PAGE_SECONDS) + 1;

export interface Peaks {
  /** For each level, its sum in each second, keyed by floor(second / PAGE_SECONDS). */
  readonly pages: Map<string, Map<number, Float64Array>>;
  readonly told: Map<NodeId, Map<string, number>>;
  readonly highest: Map<string, number>;
  readonly highestByNode: Map<string, Map<NodeId, number>>;
}

export const createPeaks = (): Peaks => ({ pages: new Map(), told: new Map(), highest: new Map(), highestByNode: new Map() });

const levelKey = memoizeKeys((metric: string, group) => `${metric}\u001f${group}`);
/** The key strings are cached, because all nodes use the same ones and each keeps `reportsMax` of them. */
const reportKeyOf = memoizeKeys((second: number, key) => `${key}\u001f${second}`);

function evictOldest(map: Map<unknown, unknown>, sizeMax: number): void {
  if (map.size > sizeMax) map.delete(map.keys().next().value);
}

export function addPeak(peaks: Peaks, node: NodeId, startMs: number, metric: string, group: string, level: number): void {
  const key = levelKey(metric, group);
  const second = Math.floor(startMs / 1000);
  const reported = peaks.told.getOrInsertComputed(node, () => new Map<string, number>());
  const reportKey = reportKeyOf(second, key);
  const previous = reported.get(reportKey) ?? 0;
  if (level <= previous) return;
  reported.set(reportKey, level);
  const byNode = peaks.highestByNode.getOrInsertComputed(key, () => new Map<NodeId, number>());
  if (level > (byNode.get(node) ?? 0)) byNode.set(node, level);
  evictOldest(reported, PEAK_LIMITS.reportsMax);
  const pages = peaks.pages.getOrInsertComputed(key, () => new Map<number, Float64Array>());
  const pageNumber = Math.floor(second / PAGE_SECONDS);
  const page = pages.getOrInsertComputed(pageNumber, () => new Float64Array(PAGE_SECONDS));
  const slot = second - pageNumber * PAGE_SECONDS;
  const sum = page[slot]! + level - previous;
  page[slot] = sum;
  evictOldest(pages, PAGES_MAX);
  peaks.highest.set(key, Math.max(peaks.highest.get(key) ?? 0, sum));
}

/**
 * `sampledMax` is the highest mean level of a second. It is too high where a clock correction makes a node's windows
 * overlap, so the sum of the nodes' own peaks limits it.
 */
export function peakLevelOf(peaks: Peaks, metric: string, group: string, sampledMax = 0): number {
  const key = levelKey(metric, group);
  const byNode = peaks.highestByNode.get(key);
  if (byNode === undefined) return sampledMax;
  const possibleMax = byNode.values().reduce((total, level) => total + level, 0);
  return Math.max(peaks.highest.get(key) ?? 0, Math.min(sampledMax, possibleMax));
}
