// The cell of one request in one timeline point. It keeps latencies in wide buckets, because a full histogram for each
// request and second would be larger than all other data. Percentiles are within 2.2 %, and the other values are exact.

import { addToBuckets, toUnits, UNITS_PER_VALUE } from '../../stats/histogram.ts';
import type { SeriesData } from '../../stats/stats-types.ts';
import type { RequestSums } from './request-tally.ts';

const BUCKETS_PER_OCTAVE = 16;
/** Upper limits from 16 µs to 72 minutes. They limit an encoded cell to about 2 kB, and a busy one takes about 300 bytes. */
const BOUNDS_UNITS = Array.from({ length: 28 * BUCKETS_PER_OCTAVE + 1 }, (_, index) => 2 ** (4 + index / BUCKETS_PER_OCTAVE));

/** One row of the per-request table in one group. */
export interface TracedRequest {
  /** The key of its cells in the timeline. */
  readonly key: string;
  readonly group: string;
  readonly name: string;
  readonly type: string;
  /** The metric of its latency. */
  readonly metric: string;
  readonly isReceived: boolean;
}

/** The target's errors with one cause that named one request. */
export interface TracedCause {
  readonly key: string;
  readonly group: string;
  readonly request: string;
  readonly cause: string;
  /** In the whole run. */
  count: number;
}

/** In the order of their encoding. */
export const REQUEST_NUMBERS = ['counted', 'judged', 'failed', 'timed', 'sumUnits', 'minUnits', 'maxUnits'] as const;

export interface RequestCell extends RequestSums {
  readonly kind: 'request';
  /** The number of latencies. */
  timed: number;
  sumUnits: number;
  minUnits: number;
  maxUnits: number;
  /** Counts by bucket. An empty bucket is a hole. */
  readonly buckets: number[];
}

export const createRequestCell = (): RequestCell => ({
  kind: 'request',
  counted: 0,
  judged: 0,
  failed: 0,
  timed: 0,
  sumUnits: 0,
  minUnits: Number.POSITIVE_INFINITY,
  maxUnits: 0,
  buckets: [],
});

export function addLatencies(cell: RequestCell, { histogram, count, sum, min, max }: Extract<SeriesData, { kind: 'trend' }>): void {
  addToBuckets(histogram, BOUNDS_UNITS, cell.buckets);
  cell.timed += count;
  cell.sumUnits += toUnits(sum);
  cell.minUnits = Math.min(cell.minUnits, toUnits(min));
  cell.maxUnits = Math.max(cell.maxUnits, toUnits(max));
}

export function mergeRequestCells(into: RequestCell, from: RequestCell): void {
  for (const field of ['counted', 'judged', 'failed', 'timed', 'sumUnits'] as const) into[field] += from[field];
  into.minUnits = Math.min(into.minUnits, from.minUnits);
  into.maxUnits = Math.max(into.maxUnits, from.maxUnits);
  from.buckets.forEach((count, bucket) => {
    into.buckets[bucket] = (into.buckets[bucket] ?? 0) + count;
  });
}

/** Returns the middle of the bucket that holds the percentile, in ms. The cell must have a latency. */
export function latencyAt({ buckets, timed, minUnits, maxUnits }: RequestCell, percentile: number): number {
  const rank = Math.ceil((percentile * timed) / 100);
  if (rank <= 1 || rank >= timed) return (rank <= 1 ? minUnits : maxUnits) / UNITS_PER_VALUE;
  let seen = 0;
  const bucket = buckets.findIndex((count = 0) => {
    seen += count;
    return seen >= rank;
  });
  const middleUnits = Math.round((BOUNDS_UNITS[bucket] ?? maxUnits) / 2 ** (0.5 / BUCKETS_PER_OCTAVE));
  return Math.max(minUnits, Math.min(middleUnits, maxUnits)) / UNITS_PER_VALUE;
}

/** Writes the distance from the previous bucket and the count of each bucket, as LEB128. */
export function encodeBuckets(buckets: readonly number[]): Uint8Array {
  const bytes: number[] = [];
  const write = (number: number): void => {
    let rest = number;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) + 0x80);
    bytes.push(rest);
  };
  let previous = 0;
  buckets.forEach((count, bucket) => {
    write(bucket - previous);
    write(count);
    previous = bucket;
  });
  return Uint8Array.from(bytes);
}

export function decodeBuckets(bytes: Uint8Array): number[] {
  let at = 0;
  const read = (): number => {
    let number = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = bytes[at++]!;
      number += (byte % 0x80) * scale;
      if (byte < 0x80) return number;
    }
  };
  const buckets: number[] = [];
  for (let bucket = 0; at < bytes.length;) {
    bucket += read();
    buckets[bucket] = read();
  }
  return buckets;
}
