// The page's store of the run's time series. Each column is a Float32Array, whose precision is enough for charts; times
// use Float64Array. All columns have the same capacity, which grows by half when full, so appending a point copies
// nothing. NaN means that nothing was recorded. Points may arrive late or repeatedly, and replace those with the same
// `atMs`.

import type { RequestSeries } from '../../../../results/measure/request-series.ts';
import type { HostMetricInfo } from '../../../../results/schemas/impact-types.ts';
import { lowerBound } from '../../../../stats/numbers.ts';
import type { HeatMap, TimelineMessage } from '../../../protocol.ts';

const SEPARATOR = '\u001f';
const INITIAL_CAPACITY = 1024;
const GROWTH = 1.5;
const HEADROOM = 1.1;

export type LoadColumn = (typeof loadColumns)[number];
export type MetricColumn = (typeof metricColumns)[number];
const loadColumns = ['planned', 'owned', 'active', 'started', 'failed'] as const;
const metricColumns = ['perS', 'p50', 'p95', 'p99', 'max', 'share'] as const;

export const loadKey = (group: string, column: LoadColumn): string => ['load', group, column].join(SEPARATOR);
export const metricKey = (metric: string, group: string, column: MetricColumn): string => ['metric', metric, group, column].join(SEPARATOR);

const requestColumns = ['perS', 'failedPerS', 'p50', 'p95'] as const;
export type RequestColumn = (typeof requestColumns)[number];
export const requestKey = ({ type, name }: { readonly type: string; readonly name: string }, column: RequestColumn): string =>
  ['request', type, name, column].join(SEPARATOR);

/** The pseudo-group that holds the percentiles, ratios and heat maps of all groups. */
export const ALL_GROUPS_KEY = '*';

export interface CauseSeries {
  readonly side: 'target' | 'generator';
  readonly group: string;
  readonly cause: string;
}

export const causeKey = ({ side, group, cause }: CauseSeries): string => ['cause', side, group, cause].join(SEPARATOR);

export const hostKey = ({ host, service, metric }: HostMetricInfo): string => ['host', host, service, metric].join(SEPARATOR);

export interface MetricSeries {
  readonly metric: string;
  readonly group: string;
  readonly kind: 'trend' | 'counter' | 'rate';
}

interface Heat {
  readonly boundsMs: readonly number[];
  /** Bucket counts in row-major order, one row per point. */
  counts: Float32Array;
}

export class TimelineStore {
  length = 0;
  stepMs = 1000;
  /** Incremented on every change, so that callers can skip redundant redraws. */
  version = 0;
  requests: readonly RequestSeries[] = [];
  #times = new Float64Array(INITIAL_CAPACITY);
  readonly #columns = new Map<string, Float32Array>();
  readonly #heats = new Map<string, Heat>();
  readonly #metrics = new Map<string, MetricSeries>();
  readonly #groups = new Set<string>();
  readonly #causes = new Map<string, CauseSeries>();
  readonly #hosts = new Map<string, HostMetricInfo>();

  get times(): Float64Array {
    return this.#times.subarray(0, this.length);
  }

  get groups(): string[] {
    return [...this.#groups];
  }

  get metrics(): MetricSeries[] {
    return [...this.#metrics.values()];
  }

  get heatMetrics(): string[] {
    return [...new Set([...this.#heats.keys()].map((key) => key.slice(0, key.indexOf(SEPARATOR))))];
  }

  get causes(): CauseSeries[] {
    return [...this.#causes.values()];
  }

  get hosts(): HostMetricInfo[] {
    return [...this.#hosts.values()];
  }

  /** Returns the groups that have a heat map of this metric. */
  heatGroups(metric: string): string[] {
    const all = [...this.#heats.keys()].filter((key) => key.startsWith(metric + SEPARATOR));
    return all.map((key) => key.slice(metric.length + 1)).filter((group) => group !== ALL_GROUPS_KEY);
  }

  get bytes(): number {
    let bytes = this.#times.byteLength;
    for (const column of this.#columns.values()) bytes += column.byteLength;
    for (const { counts } of this.#heats.values()) bytes += counts.byteLength;
    return bytes;
  }

  /** Returns a view that is valid until the next change. */
  column(key: string): Float32Array | null {
    return this.#columns.get(key)?.subarray(0, this.length) ?? null;
  }

  /** Returns `bands` counts per point, as a view that is valid until the next change. */
  heat(metric: string, group = ALL_GROUPS_KEY): { boundsMs: readonly number[]; bands: number; counts: Float32Array } | null {
    const heat = this.#heats.get(metric + SEPARATOR + group) ?? (group === ALL_GROUPS_KEY ? this.#onlyHeat(metric) : undefined);
    if (heat === undefined) return null;
    const bands = heat.boundsMs.length + 1;
    return { boundsMs: heat.boundsMs, bands, counts: heat.counts.subarray(0, this.length * bands) };
  }

  clear(): void {
    this.length = 0;
    this.#times = new Float64Array(INITIAL_CAPACITY);
    for (const map of [this.#columns, this.#heats, this.#metrics, this.#causes, this.#hosts]) map.clear();
    this.#groups.clear();
    this.requests = [];
    this.version += 1;
  }

  apply({ isWhole, timeline, heat }: TimelineMessage): void {
    if (isWhole) this.clear();
    this.#write(timeline, heat);
    this.version += 1;
  }

  /** Returns the index of the last point at or before `atMs`, or -1 if there is none. */
  indexAt(atMs: number): number {
    const { times } = this;
    const index = lowerBound(times, atMs);
    return times[index] === atMs ? index : index - 1;
  }

  #write(timeline: TimelineMessage['timeline'], heats: readonly HeatMap[]): void {
    this.stepMs = timeline.stepMs;
    this.requests = timeline.requests ?? this.requests;
    // Allocate once for the initial timeline of a long run, instead of growing repeatedly.
    if (this.length === 0 && timeline.atMs.length > this.#times.length) this.#grow(Math.ceil(timeline.atMs.length * HEADROOM));
    const indexes = timeline.atMs.map((atMs) => this.#indexFor(atMs));
    const put = (key: string, values: readonly (number | null)[] | undefined): void => {
      if (values === undefined) return;
      const column = this.#columnOf(key);
      for (let row = 0; row < indexes.length; row++) column[indexes[row] as number] = values[row] ?? Number.NaN;
    };
    for (const group of timeline.groups) {
      this.#groups.add(group.group);
      for (const name of loadColumns) put(loadKey(group.group, name), group[name]);
    }
    for (const series of timeline.metrics) {
      const { metric, group, kind } = series;
      const key = metric + SEPARATOR + group;
      // A part of the timeline in which a metric has no samples lists it as a counter.
      if (kind !== 'counter' || !this.#metrics.has(key)) this.#metrics.set(key, { metric, group, kind });
      for (const name of metricColumns) put(metricKey(metric, group, name), series[name]);
    }
    for (const series of timeline.overall ?? [])
      for (const name of metricColumns) put(metricKey(series.metric, ALL_GROUPS_KEY, name), series[name]);
    for (const series of timeline.byRequest ?? []) for (const name of requestColumns) put(requestKey(series, name), series[name]);
    for (const { values, ...series } of timeline.hosts ?? []) {
      this.#hosts.set(hostKey(series), series);
      put(hostKey(series), values);
    }
    this.#writeCauses(timeline.causes ?? [], indexes);
    this.#writeHeats(heats, indexes);
  }

  /** A cause that is absent from a message had no errors, so its values are zero rather than NaN. */
  #writeCauses(causes: NonNullable<TimelineMessage['timeline']['causes']>, indexes: readonly number[]): void {
    for (const { side, group, cause } of causes) {
      const key = causeKey({ side, group, cause });
      if (this.#causes.has(key)) continue;
      this.#causes.set(key, { side, group, cause });
      this.#columnOf(key).fill(0, 0, this.length);
    }
    for (const key of this.#causes.keys()) {
      const column = this.#columnOf(key);
      for (const index of indexes) column[index] = 0;
    }
    for (const { perS, ...series } of causes) {
      const column = this.#columnOf(causeKey(series));
      for (let row = 0; row < indexes.length; row++) column[indexes[row] as number] = perS[row] ?? 0;
    }
  }

  #writeHeats(heats: readonly HeatMap[], indexes: readonly number[]): void {
    for (const { metric, group, boundsMs, rows } of heats) {
      const bands = boundsMs.length + 1;
      const { counts } = this.#heatOf(metric + SEPARATOR + group, boundsMs);
      rows.forEach(([first = 0, ...row], offset) => {
        const start = (indexes[offset] as number) * bands;
        counts.fill(0, start, start + bands);
        counts.set(row, start + first);
      });
    }
    for (const metric of new Set(heats.map((heat) => heat.metric))) this.#sumHeats(metric, indexes);
  }

  /** Precomputes the sum over all groups, because that heat map is drawn most often. */
  #sumHeats(metric: string, indexes: readonly number[]): void {
    const parts = this.heatGroups(metric).flatMap((group) => this.#heats.get(metric + SEPARATOR + group) ?? []);
    const [first] = parts;
    if (first === undefined || parts.length < 2) return;
    const key = metric + SEPARATOR + ALL_GROUPS_KEY;
    const isNew = !this.#heats.has(key);
    const { boundsMs, counts } = this.#heatOf(key, first.boundsMs);
    const bands = boundsMs.length + 1;
    const points = isNew ? Array.from({ length: this.length }, (_, index) => index) : indexes;
    for (const index of points) {
      for (let offset = index * bands; offset < (index + 1) * bands; offset++)
        counts[offset] = parts.reduce((sum, part) => sum + (part.counts[offset] as number), 0);
    }
  }

  #onlyHeat(metric: string): Heat | undefined {
    const [onlyGroup] = this.heatGroups(metric);
    return onlyGroup === undefined ? undefined : this.#heats.get(metric + SEPARATOR + onlyGroup);
  }

  /** Returns the index of the point at this time, inserting it if necessary. */
  #indexFor(atMs: number): number {
    const before = this.indexAt(atMs);
    if (before >= 0 && this.#times[before] === atMs) return before;
    if (this.length === this.#times.length) this.#grow(Math.ceil(this.#times.length * GROWTH));
    const index = before + 1;
    if (index < this.length) this.#shift(index);
    this.#times[index] = atMs;
    this.length += 1;
    return index;
  }

  /** Makes room for a point in the middle, which is needed only when a window arrives late. */
  #shift(index: number): void {
    this.#times.copyWithin(index + 1, index, this.length);
    for (const column of this.#columns.values()) {
      column.copyWithin(index + 1, index, this.length);
      column[index] = Number.NaN;
    }
    for (const { boundsMs, counts } of this.#heats.values()) {
      const bands = boundsMs.length + 1;
      counts.copyWithin((index + 1) * bands, index * bands, this.length * bands);
      counts.fill(0, index * bands, (index + 1) * bands);
    }
  }

  /** Grows all columns to this capacity. The new points are empty. */
  #grow(capacity: number): void {
    const times = new Float64Array(capacity).fill(Number.NaN);
    times.set(this.#times);
    this.#times = times;
    for (const [key, previous] of this.#columns) {
      const column = new Float32Array(capacity).fill(Number.NaN);
      column.set(previous);
      this.#columns.set(key, column);
    }
    for (const heat of this.#heats.values()) {
      const counts = new Float32Array(capacity * (heat.boundsMs.length + 1));
      counts.set(heat.counts);
      heat.counts = counts;
    }
  }

  #columnOf(key: string): Float32Array {
    let column = this.#columns.get(key);
    if (column === undefined) {
      column = new Float32Array(this.#times.length).fill(Number.NaN);
      this.#columns.set(key, column);
    }
    return column;
  }

  #heatOf(key: string, boundsMs: readonly number[]): Heat {
    let heat = this.#heats.get(key);
    if (heat === undefined || heat.boundsMs.length !== boundsMs.length) {
      heat = { boundsMs, counts: new Float32Array(this.#times.length * (boundsMs.length + 1)) };
      this.#heats.set(key, heat);
    }
    return heat;
  }
}
