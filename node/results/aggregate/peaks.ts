// Tracks the peak number of planned and active endpoints. A window samples each group's level once a second and misses
// endpoints that start and end between two samples. Workers therefore also report the highest level within their
// second, as the minimum and maximum of a gauge, which nodes of 0.1.0 ignore. These values are summed over the nodes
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

export interface Peaks {
  readonly seconds: Map<string, Map<number, number>>;
  readonly told: Map<NodeId, Map<string, number>>;
  readonly highest: Map<string, number>;
}

export const createPeaks = (): Peaks => ({ seconds: new Map(), told: new Map(), highest: new Map() });

const levelKey = memoizeKeys((metric: string, group) => `${metric}\u001f${group}`);
/** The key strings are cached, because all nodes use the same ones and each keeps `reportsMax` of them. */
const reportKeyOf = memoizeKeys((second: number, key) => `${key}\u001f${second}`);

function getOrCreate<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  const found = map.get(key);
  if (found !== undefined) return found;
  const created = create();
  map.set(key, created);
  return created;
}

function evictOldest(map: Map<unknown, unknown>, sizeMax: number): void {
  if (map.size > sizeMax) map.delete(map.keys().next().value);
}

export function addPeak(peaks: Peaks, node: NodeId, startMs: number, metric: string, group: string, level: number): void {
  const key = levelKey(metric, group);
  const second = Math.floor(startMs / 1000);
  const reported = getOrCreate(peaks.told, node, () => new Map<string, number>());
  const reportKey = reportKeyOf(second, key);
  const previous = reported.get(reportKey) ?? 0;
  if (level <= previous) return;
  reported.set(reportKey, level);
  evictOldest(reported, PEAK_LIMITS.reportsMax);
  const seconds = getOrCreate(peaks.seconds, key, () => new Map<number, number>());
  const sum = (seconds.get(second) ?? 0) + level - previous;
  seconds.set(second, sum);
  evictOldest(seconds, PEAK_LIMITS.secondsMax);
  peaks.highest.set(key, Math.max(peaks.highest.get(key) ?? 0, sum));
}

/** Returns 0 if no window reported a level. */
export const peakLevelOf = (peaks: Peaks, metric: string, group: string): number => peaks.highest.get(levelKey(metric, group)) ?? 0;
