// Holds one participant's entries in the delivery account, one per track. An entry outlives a lost connection and is
// reused by the next one, so that the time in between counts as undelivered.

import type { EndpointContext } from '../../api/endpoint.ts';
import { allowsSilence, type Expectation } from '../../stats/delivery-account.ts';

export type RtcStream = `${'audio' | 'video'}-${'in' | 'out'}` | 'data';

/** How often a track's delivery is measured. */
export const DELIVERY_INTERVAL_MS = 1_000;

export class TrackExpectations {
  readonly #context: Pick<EndpointContext, 'expect' | 'streamPolicy'>;
  readonly #intervalMs: number;
  readonly #inUse = new Map<Expectation, RtcStream>();
  readonly #orphans = new Map<Expectation, RtcStream>();

  constructor(context: Pick<EndpointContext, 'expect' | 'streamPolicy'>, intervalMs = DELIVERY_INTERVAL_MS) {
    this.#context = context;
    this.#intervalMs = intervalMs;
  }

  get hasOrphans(): boolean {
    return this.#orphans.size > 0;
  }

  /** Whether the scenario declares that the stream may be missing. */
  allowsSilence(stream: RtcStream, hasBegun: boolean): boolean {
    return allowsSilence(this.#context.streamPolicy?.(stream), hasBegun);
  }

  open(stream: RtcStream, withinMs: number): Expectation {
    const [orphan] = [...this.#orphans].find(([, name]) => name === stream) ?? [];
    const expectation = orphan ?? this.#context.expect(stream, { withinMs: Math.max(0, withinMs), intervalMs: this.#intervalMs });
    this.#orphans.delete(expectation);
    this.#inUse.set(expectation, stream);
    return expectation;
  }

  /** The stream has ended as intended. */
  close(expectation: Expectation): void {
    if (this.#inUse.delete(expectation)) expectation.close();
  }

  /** The connection was lost. Its streams remain expected. */
  orphanAll(): void {
    for (const [expectation, stream] of this.#inUse) {
      expectation.resume();
      this.#orphans.set(expectation, stream);
    }
    this.#inUse.clear();
  }

  /** Ends the streams that the server no longer offers after a reconnection. */
  closeOrphans(): void {
    for (const expectation of this.#orphans.keys()) expectation.close();
    this.#orphans.clear();
  }
}
