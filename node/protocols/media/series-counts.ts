// Accumulates a group's per-packet counts in plain fields until the next flush, because updating a series costs a call
// through the recorder. It also has the histogram of send lateness across all streams, which shows whether the
// generator kept up.

import type { MediaSeries } from './engine/engine-types.ts';

export class SeriesCounts {
  readonly series: MediaSeries;
  packetsSent = 0;
  bytesSent = 0;
  packetsReceived = 0;
  bytesReceived = 0;
  reordered = 0;
  duplicates = 0;
  readonly #rejected = new Map<string, number>();

  constructor(series: MediaSeries) {
    this.series = series;
  }

  reject(kind: string): void {
    this.#rejected.set(kind, (this.#rejected.get(kind) ?? 0) + 1);
  }

  flush(): void {
    const { series } = this;
    series.packetsSent.add(this.packetsSent);
    series.bytesSent.add(this.bytesSent);
    series.packetsReceived.add(this.packetsReceived);
    series.bytesReceived.add(this.bytesReceived);
    series.reordered.add(this.reordered);
    series.duplicates.add(this.duplicates);
    for (const [kind, count] of this.#rejected) series.rejected(kind, count);
    this.#rejected.clear();
    this.packetsSent = 0;
    this.bytesSent = 0;
    this.packetsReceived = 0;
    this.bytesReceived = 0;
    this.reordered = 0;
    this.duplicates = 0;
  }
}

/** Buckets of 0.25 ms up to 100 ms. The last one holds everything later. */
const BUCKETS_PER_MS = 4;
const BUCKETS = 401;
/**
 * One second of one audio stream. A window with fewer packets, as when the first call starts just before its end, counts the
 * rest as on time. Otherwise a single late packet would be its 95th percentile.
 */
const PACKETS_MIN = 50;

export class LatenessMeter {
  readonly #buckets = new Uint32Array(BUCKETS);
  #count = 0;

  add(lateMs: number): void {
    const bucket = Math.min(BUCKETS - 1, (lateMs * BUCKETS_PER_MS) | 0);
    this.#buckets[bucket] = (this.#buckets[bucket] as number) + 1;
    this.#count += 1;
  }

  /** Returns the upper edge in ms of the bucket that contains the percentile (0 to 100), or 0 without samples, and resets the histogram. */
  takePercentile(percentile: number): number {
    const count = Math.max(this.#count, PACKETS_MIN);
    const rank = (count * percentile) / 100;
    let cumulative = count - this.#count;
    let bucket = 0;
    while (this.#count > 0 && bucket < BUCKETS) {
      cumulative += this.#buckets[bucket++] as number;
      if (cumulative >= rank) break;
    }
    this.#buckets.fill(0);
    this.#count = 0;
    return bucket / BUCKETS_PER_MS;
  }
}
