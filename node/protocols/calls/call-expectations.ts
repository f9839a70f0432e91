// Keeps an endpoint's media streams in the delivery account. The expectations belong to the endpoint and not to a call,
// so that the time between a dropped call and the next one counts as undelivered, and a redial counts as a recovery.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { QUALITY_INTERVAL_MS } from '../media/emodel.ts';
import type { StreamDirection } from '../media/engine/engine-types.ts';
import type { MediaKind } from './media-options.ts';

/** Outgoing streams are measured whenever the peer reports, which it may do rarely. The engine detects an RTCP timeout. */
const PEER_REPORT_INTERVAL_MS = 300_000;

export class CallExpectations {
  readonly #context: Pick<EndpointContext, 'expect'>;
  readonly #firstPacketTimeoutMs: number;
  readonly #open = new Map<string, Expectation>();

  constructor(context: Pick<EndpointContext, 'expect'>, firstPacketTimeoutMs: number) {
    this.#context = context;
    this.#firstPacketTimeoutMs = firstPacketTimeoutMs;
  }

  /** Starts or resumes expecting an incoming stream, or suspends that. */
  setExpecting(kind: MediaKind, isExpecting: boolean): void {
    const name = `${kind}-in`;
    const expectation = this.#open.get(name);
    if (!isExpecting) expectation?.suspend();
    else if (expectation !== undefined) expectation.resume();
    else this.#open.set(name, this.#context.expect(name, { withinMs: this.#firstPacketTimeoutMs, intervalMs: QUALITY_INTERVAL_MS }));
  }

  /** Reports a measurement of the engine. An outgoing stream is expected only once the peer has reported on it. */
  measure(kind: MediaKind, direction: StreamDirection, ratio: number | null): void {
    const name = `${kind}-${direction}`;
    if (direction === 'out' && ratio !== null && !this.#open.has(name))
      this.#open.set(name, this.#context.expect(name, { withinMs: 0, intervalMs: PEER_REPORT_INTERVAL_MS }));
    const expectation = this.#open.get(name);
    if (ratio !== null) return expectation?.measure(ratio);
    expectation?.suspend();
    if (direction === 'in') expectation?.resume();
  }

  /** Counts the time since a dropped call as undelivered. The next call resumes the streams that it has. */
  endOutage(): void {
    for (const [name, expectation] of this.#open) {
      if (name.endsWith('-in')) expectation.measure(0);
      expectation.suspend();
    }
  }

  /** The call was too short for any stream to be missed. */
  suspend(): void {
    for (const expectation of this.#open.values()) expectation.suspend();
  }

  /** The streams have ended as intended. */
  close(): void {
    for (const expectation of this.#open.values()) expectation.close();
    this.#open.clear();
  }
}
