// Enters the tracks of a session's peer connections in the delivery account. A track is expected for as long as its
// connection lists it in the statistics.

import type { EndpointContext } from '../../api/endpoint.ts';
import { type RtcStream, TrackExpectations } from '../../protocols/webrtc/expectations.ts';
import type { Expectation } from '../../stats/delivery-account.ts';

/** The page sends statistics every five seconds, and later on a busy machine. */
const INTERVAL_MS = 6_000;
/** Two intervals, because the first may end before a track has started. */
const WITHIN_MS = 12_000;
const CONNECTIONS_MAX = 100;

export interface TrackMeasurement {
  readonly stream: RtcStream;
  readonly mid: string;
  /** The usable fraction of the interval. `unknown`: the interval was too short to tell. */
  readonly ratio: number | 'paused' | 'unknown';
}

export class TrackDelivery {
  readonly #expectations: TrackExpectations;
  /** By connection, and then by stream and MID. */
  readonly #open = new Map<string, Map<string, Expectation>>();
  /** The tab that holds each open connection. */
  readonly #pages = new Map<string, object>();

  constructor(context: Pick<EndpointContext, 'expect'>) {
    this.#expectations = new TrackExpectations(context, INTERVAL_MS);
  }

  record(connection: string, tracks: readonly TrackMeasurement[], page?: object): void {
    if (!this.#open.has(connection) && this.#open.size >= CONNECTIONS_MAX) return;
    if (page !== undefined) this.#pages.set(connection, page);
    const earlier = this.#open.get(connection);
    const current = new Map<string, Expectation>();
    for (const { stream, mid, ratio } of tracks) {
      const key = `${stream} ${mid}`;
      const expectation = current.getOrInsertComputed(key, () => earlier?.get(key) ?? this.#expectations.open(stream, WITHIN_MS));
      if (ratio === 'paused') expectation.suspend();
      else if (ratio !== 'unknown') expectation.measure(ratio);
    }
    for (const [key, expectation] of earlier ?? []) if (!current.has(key)) this.#expectations.close(expectation);
    this.#open.set(connection, current);
  }

  /** Ends the tracks of one connection, or of all. */
  close(connection?: string): void {
    for (const each of connection === undefined ? [...this.#open.keys()] : [connection]) {
      this.record(each, []);
      this.#open.delete(each);
      this.#pages.delete(each);
    }
  }

  /** A tab has left the document that held its connections. */
  closePage(page: object): void {
    for (const [connection, holder] of this.#pages) if (holder === page) this.close(connection);
  }

  /** A connection has failed. The tracks remain expected, of it or of its replacement. */
  lose(): void {
    this.#expectations.orphanAll();
    this.#open.clear();
    this.#pages.clear();
  }
}
