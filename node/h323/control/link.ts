// State shared by the procedures of one H.245 session: the path to the peer, the pending responses, and the events for
// the call. Events are queued until `flush`, so that a listener that calls back never finds a procedure half finished.

import type { ControlMessage } from '../../wire/h323/h245.ts';
import { encodeControl, type OwnCapabilities, ownCapabilities } from './own-capabilities.ts';
import type { ControlEvent, ControlInit, ControlOwner, ControlRequest } from './types.ts';

/** The responses that can be pending, at most one of each, and the request name under which each result is reported. */
const WAITS = {
  MSD: 'MSD',
  TCS: 'TCS',
  'peer-TCS': null,
  audio: 'OLC',
  video: 'OLC',
  content: 'OLC',
  presentation: 'content',
  hold: 'hold',
  'round-trip': 'round-trip',
} as const satisfies Record<string, ControlRequest | null>;
export type Wait = keyof typeof WAITS;

const CHANNELS: ControlEvent = { kind: 'channels' };

/** A constant PDU, encoded on first use. */
export function constantPdu(message: ControlMessage): () => Uint8Array {
  let pdu: Uint8Array | undefined;
  return () => (pdu ??= encodeControl(message));
}

export class Link {
  readonly owner: ControlOwner;
  readonly init: ControlInit;
  readonly own: OwnCapabilities;
  isOver = false;
  /** Oldest first. */
  readonly #waits: { readonly wait: Wait; readonly sinceMs: number }[] = [];
  readonly #events: ControlEvent[] = [];
  #timedFromMs = Infinity;
  #untoldEnd: { readonly cause: string; readonly detail: string } | null = null;

  constructor(owner: ControlOwner, init: ControlInit) {
    this.owner = owner;
    this.init = init;
    this.own = ownCapabilities(init);
  }

  send(message: ControlMessage | Uint8Array): void {
    if (!this.isOver) this.owner.sendControl(message instanceof Uint8Array ? message : encodeControl(message));
  }

  /** A wait that is already pending keeps its deadline. */
  expect(wait: Wait): void {
    if (!this.isExpecting(wait)) this.#waits.push({ wait, sinceMs: this.owner.nowMs() });
  }

  isExpecting(wait: Wait): boolean {
    return this.#waits.some((one) => one.wait === wait);
  }

  /** Cancels a wait without reporting it, and returns its start time. */
  forget(wait: Wait): number | undefined {
    const index = this.#waits.findIndex((one) => one.wait === wait);
    return index < 0 ? undefined : this.#waits.splice(index, 1)[0]!.sinceMs;
  }

  /** Completes a wait and reports the result. Does nothing unless it is pending. */
  settle(wait: Wait, refusal: string | null = null): void {
    const sinceMs = this.forget(wait);
    const request = WAITS[wait];
    if (sinceMs !== undefined && request !== null)
      this.tell({ kind: 'response', request, responseMs: this.owner.nowMs() - sinceMs, refusal });
  }

  startTimers(): void {
    this.#timedFromMs = Math.min(this.#timedFromMs, this.owner.nowMs());
  }

  dueMs(): number {
    const oldest = this.#waits[0];
    return oldest === undefined || this.isOver ? Infinity : Math.max(oldest.sinceMs, this.#timedFromMs) + this.init.timeoutMs;
  }

  overdue(): Wait | undefined {
    return this.dueMs() <= this.owner.nowMs() ? this.#waits[0]?.wait : undefined;
  }

  tell(event: ControlEvent): void {
    if (!this.isOver) this.#events.push(event);
  }

  tellChannels(): void {
    if (!this.#events.includes(CHANNELS)) this.tell(CHANNELS);
  }

  endWith(cause: string, detail: string): void {
    if (!this.isOver) this.#untoldEnd = { cause, detail };
    this.isOver = true;
  }

  /** Stops all further messages and events. */
  close(): void {
    this.isOver = true;
    this.#untoldEnd = null;
    this.#events.length = 0;
  }

  flush(): void {
    for (let event = this.#events.shift(); event !== undefined; event = this.#events.shift()) this.owner.onControl(event);
    const end = this.#untoldEnd;
    this.#untoldEnd = null;
    if (end !== null) this.owner.onControlEnd(end.cause, end.detail);
  }
}
