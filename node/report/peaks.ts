// The most endpoints at one time, planned and active. A window says of each group a level, taken once a second, and what
// comes and goes between two of them is in none; so workers also tell the highest within their second (as the minimum
// and maximum of a gauge, which nodes of 0.1.0 pass over). Here these are summed over the nodes, second by second. As
// sums only grow, the highest of them does not depend on the order in which windows arrive.

import type { NodeId } from '../core/messages.ts';
import { rememberedKeys } from './series.ts';

/** Of the levels of all groups together: no group has this name. */
export const ALL_GROUPS = '';

export const PEAK_BOUNDS = {
  /** Seconds kept of each level: a day. Of a longer run the first ones go, and a window that late is not added. */
  secondsMax: 86_400,
  /** What a node told last, of all levels: two of its windows may begin in the same second. */
  toldMax: 500,
} as const;

export interface Peaks {
  readonly seconds: Map<string, Map<number, number>>;
  readonly told: Map<NodeId, Map<string, number>>;
  readonly highest: Map<string, number>;
}

export const createPeaks = (): Peaks => ({ seconds: new Map(), told: new Map(), highest: new Map() });

const levelKey = rememberedKeys((metric: string, group) => `${metric}\u001f${group}`);
/** All nodes share these strings, of which each keeps `toldMax`. */
const toldKeyOf = rememberedKeys((second: number, key) => `${key}\u001f${second}`);

function entryOf<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  const found = map.get(key);
  if (found !== undefined) return found;
  const made = make();
  map.set(key, made);
  return made;
}

function keepNewest(map: Map<unknown, unknown>, sizeMax: number): void {
  if (map.size > sizeMax) map.delete(map.keys().next().value);
}

export function addPeak(peaks: Peaks, node: NodeId, startMs: number, metric: string, group: string, level: number): void {
  const key = levelKey(metric, group);
  const second = Math.floor(startMs / 1000);
  const told = entryOf(peaks.told, node, () => new Map<string, number>());
  const toldKey = toldKeyOf(second, key);
  const before = told.get(toldKey) ?? 0;
  if (level <= before) return;
  told.set(toldKey, level);
  keepNewest(told, PEAK_BOUNDS.toldMax);
  const seconds = entryOf(peaks.seconds, key, () => new Map<number, number>());
  const sum = (seconds.get(second) ?? 0) + level - before;
  seconds.set(second, sum);
  keepNewest(seconds, PEAK_BOUNDS.secondsMax);
  peaks.highest.set(key, Math.max(peaks.highest.get(key) ?? 0, sum));
}

/** 0 when no window told of one. */
export const highestOf = (peaks: Peaks, metric: string, group: string): number => peaks.highest.get(levelKey(metric, group)) ?? 0;
