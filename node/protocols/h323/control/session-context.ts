// State shared by the procedures of one H.245 session: the path to the peer, the pending responses, and the events for
// the call. Events are queued until `flush`, so that a listener that calls back never finds a procedure half finished.

import type { ControlMessage } from '../codec/h245.ts';
import { encodeControl, type LocalCapabilities, localCapabilities } from './local-capabilities.ts';
import type { H245Event, H245Request, H245SessionInit, H245SessionOwner } from './types.ts';

/** The responses that can be pending, at most one of each, and the request name under which each result is reported. */
const REQUEST_BY_WAIT = {
  MSD: 'MSD',
  TCS: 'TCS',
  'peer-TCS': null,
  audio: 'OLC',
  video: 'OLC',
  content: 'OLC',
  presentation: 'content',
  hold: 'hold',
  'round-trip': 'round-trip',
} as const satisfies Record<string, H245Request | null>;
export type H245Wait = keyof typeof REQUEST_BY_WAIT;

const CHANNELS_EVENT: H245Event = { kind: 'channels' };

/** A constant PDU, encoded on first use. */
export function constantPdu(message: ControlMessage): () => Uint8Array {
  let pdu: Uint8Array | undefined;
  return () => (pdu ??= encodeControl(message));
}

export class H245Context {
  readonly owner: H245SessionOwner;
  readonly init: H245SessionInit;
  readonly localCapabilities: LocalCapabilities;
  isOver = false;
  /** Assigned by an MCU. */
  terminalLabel = { mcuNumber: 0, terminalNumber: 0 };
  /** Oldest first. */
  readonly #waits: { readonly wait: H245Wait; readonly sinceMs: number }[] = [];
  readonly #events: H245Event[] = [];
  #timersStartMs = Infinity;
  #pendingEnd: { readonly cause: string; readonly detail: string } | null = null;

  constructor(owner: H245SessionOwner, init: H245SessionInit) {
    this.owner = owner;
    this.init = init;
    this.localCapabilities = localCapabilities(init);
  }

  send(message: ControlMessage | Uint8Array): void {
    if (!this.isOver) this.owner.sendControl(message instanceof Uint8Array ? message : encodeControl(message));
  }

  /** A wait that is already pending keeps its deadline. */
  expect(wait: H245Wait): void {
    if (!this.isExpecting(wait)) this.#waits.push({ wait, sinceMs: this.owner.core.nowMs() });
  }

  isExpecting(wait: H245Wait): boolean {
    return this.#waits.some((pending) => pending.wait === wait);
  }

  /** Cancels a wait without reporting it, and returns its start time. */
  cancelWait(wait: H245Wait): number | undefined {
    const index = this.#waits.findIndex((pending) => pending.wait === wait);
    return index < 0 ? undefined : this.#waits.splice(index, 1)[0]!.sinceMs;
  }

  /** Completes a wait and reports the result. Does nothing unless it is pending. */
  settle(wait: H245Wait, rejection: string | null = null): void {
    const sinceMs = this.cancelWait(wait);
    const request = REQUEST_BY_WAIT[wait];
    if (sinceMs !== undefined && request !== null)
      this.emit({ kind: 'response', request, responseMs: this.owner.core.nowMs() - sinceMs, rejection });
  }

  startTimers(): void {
    this.#timersStartMs = Math.min(this.#timersStartMs, this.owner.core.nowMs());
  }

  dueMs(): number {
    const oldest = this.#waits[0];
    return oldest === undefined || this.isOver ? Infinity : Math.max(oldest.sinceMs, this.#timersStartMs) + this.init.timeoutMs;
  }

  overdue(): H245Wait | undefined {
    return this.dueMs() <= this.owner.core.nowMs() ? this.#waits[0]?.wait : undefined;
  }

  emit(event: H245Event): void {
    if (!this.isOver) this.#events.push(event);
  }

  emitChannels(): void {
    if (!this.#events.includes(CHANNELS_EVENT)) this.emit(CHANNELS_EVENT);
  }

  endWith(cause: string, detail: string): void {
    if (!this.isOver) this.#pendingEnd = { cause, detail };
    this.isOver = true;
  }

  /** Stops all further messages and events. */
  close(): void {
    this.isOver = true;
    this.#pendingEnd = null;
    this.#events.length = 0;
  }

  flush(): void {
    for (let event = this.#events.shift(); event !== undefined; event = this.#events.shift()) this.owner.onControl(event);
    const end = this.#pendingEnd;
    this.#pendingEnd = null;
    if (end !== null) this.owner.onControlEnd(end.cause, end.detail);
  }
}
