// Stores the scouts' measurements by host and second, for charts, the table of hosts and the cascade of a fault. It is
// separate from the load timeline, because a scout can run long before any load, and is limited in the same way, by
// doubling the step. Sums are whole thousandths, so the order of windows does not matter.

import { HOST_METRICS, isHostMetric, SCOUT_WINDOWS_TRACK } from '../../stats/metrics/host-metrics.ts';
import type { Series, Tags, Window } from '../../stats/stats-types.ts';
import type { HostMetricInfo } from '../schemas/impact-types.ts';
import { TIMELINE_LIMITS } from './timeline.ts';

/** A host has about 25 tracks. Each takes 60 kB in a run of an hour or more. */
const TRACKS_MAX = 2000;
const UNITS_PER_VALUE = 1000;

/** These metrics are redundant or vary independently of the load. Thresholds and outputs still have them. */
const EXCLUDED_METRICS = /^host_(cpu_core|load|memory_available|disk_read|disk_written|log_skipped)$/;
const TRACKED_METRICS = new Map(
  HOST_METRICS.filter(({ name }) => !EXCLUDED_METRICS.test(name)).map((declaration) => [declaration.name, declaration]),
);
export const SERVICE_TAGS: readonly string[] = ['process', 'log', 'exporter', 'metric', 'proxy'];
/** The tags with which scouts and monitoring sources name a host, in order of preference. */
export const HOST_TAGS: readonly string[] = ['host', 'instance', 'pod'];

export interface HostTrack extends HostMetricInfo {
  /** Index of the track's sum in a point. Its sample count is at the next index. */
  readonly slot: number;
}

export interface HostTracks {
  stepMs: number;
  points: Map<number, number[]>;
  readonly tracks: Map<string, HostTrack>;
  refused: number;
}

export const createHostTracks = (): HostTracks => ({ stepMs: 1000, points: new Map(), tracks: new Map(), refused: 0 });

/** A user's program can have a metric of the same name, but that metric has a group. */
export const isHostSeries = ({ metric, tags }: { readonly metric: string; readonly tags: Tags }): boolean =>
  tags.group === undefined && tags.host !== undefined && isHostMetric(metric);

const keyOf = (host: string, service: string, metric: string): string => `${host}\u001f${service}\u001f${metric}`;

function trackOf(hostTracks: HostTracks, info: HostMetricInfo): HostTrack | undefined {
  const key = keyOf(info.host, info.service, info.metric);
  if (!hostTracks.tracks.has(key)) {
    if (hostTracks.tracks.size < TRACKS_MAX) hostTracks.tracks.set(key, { ...info, slot: hostTracks.tracks.size * 2 });
    else hostTracks.refused += 1;
  }
  return hostTracks.tracks.get(key);
}

function hostMetricOf({ metric, tags }: Series): HostMetricInfo | null {
  const declared = TRACKED_METRICS.get(metric);
  if (declared === undefined) return null;
  const service = (declared.tags ?? []).flatMap((tag) => (SERVICE_TAGS.includes(tag) ? (tags[tag] ?? []) : [])).join(' ');
  return { host: tags.host ?? '', service, metric, unit: declared.unit, kind: declared.kind === 'counter' ? 'counter' : 'level' };
}

function addTo(points: HostTracks['points'], key: number, slot: number, value: number): void {
  const point = points.get(key) ?? [];
  while (point.length <= slot) point.push(0);
  point[slot]! += value;
  points.set(key, point);
}

function addSample({ points, stepMs }: HostTracks, { slot }: HostTrack, atMs: number, value: number): void {
  const key = Math.floor(atMs / stepMs);
  addTo(points, key, slot, Math.round(value * UNITS_PER_VALUE));
  addTo(points, key, slot + 1, 1);
}

/** Adds a level that no scout has measured. */
export function addToTrack(hostTracks: HostTracks, info: HostMetricInfo, atMs: number, value: number): void {
  const track = trackOf(hostTracks, info);
  if (track !== undefined) addSample(hostTracks, track, atMs, value);
}

function doubleStep(hostTracks: HostTracks): void {
  const coarserPoints: HostTracks['points'] = new Map();
  for (const [key, point] of hostTracks.points)
    for (const [slot, value] of point.entries()) addTo(coarserPoints, Math.floor(key / 2), slot, value);
  hostTracks.points = coarserPoints;
  hostTracks.stepMs *= 2;
}

export function addToHostTracks(hostTracks: HostTracks, { startMs, series }: Window): void {
  const values = new Map<HostTrack, number>();
  for (const hostSeries of series.filter(isHostSeries)) {
    const info = hostMetricOf(hostSeries);
    if (info === null) continue;
    const reported = trackOf(hostTracks, { host: info.host, service: '', metric: SCOUT_WINDOWS_TRACK, unit: 'count', kind: 'level' });
    if (reported !== undefined) values.set(reported, 1);
    const track = trackOf(hostTracks, info);
    const { data } = hostSeries;
    if (track === undefined || !('sum' in data)) continue;
    const value = data.kind === 'trend' ? data.sum / Math.max(1, data.count) : data.sum;
    const accumulated = values.get(track) ?? 0;
    values.set(track, track.unit === 'percent' || track.unit === 'ms' ? Math.max(accumulated, value) : accumulated + value);
  }
  for (const [track, value] of values) addSample(hostTracks, track, startMs, value);
  while (hostTracks.points.size > TIMELINE_LIMITS.pointsMax) doubleStep(hostTracks);
}

/** Sorts by host, service and metric. */
export const sortedTracks = ({ tracks }: HostTracks): HostTrack[] => [...tracks.keys()].sort().map((key) => tracks.get(key)!);

function sumAt({ points, stepMs }: HostTracks, slot: number, fromMs: number, toMs: number): number {
  let sum = 0;
  for (let key = Math.floor(fromMs / stepMs); key * stepMs < toMs; key++) sum += points.get(key)?.[slot] ?? 0;
  return sum;
}

/** Returns the number of a host's windows in a span of swarm time. */
export function secondsReported(hostTracks: HostTracks, host: string, fromMs: number, toMs: number): number {
  const reported = hostTracks.tracks.get(keyOf(host, '', SCOUT_WINDOWS_TRACK));
  return reported === undefined ? 0 : sumAt(hostTracks, reported.slot + 1, fromMs, toMs);
}

/** Returns the mean over a span of swarm time, or null if nothing was measured. A counter that a window omits counts as zero. */
export function meanOfTrack(hostTracks: HostTracks, { host, kind, slot }: HostTrack, fromMs: number, toMs: number): number | null {
  const samples = kind === 'counter' ? secondsReported(hostTracks, host, fromMs, toMs) : sumAt(hostTracks, slot + 1, fromMs, toMs);
  return samples === 0 ? null : sumAt(hostTracks, slot, fromMs, toMs) / samples / UNITS_PER_VALUE;
}
