// Carries packets over one direction of an impaired link as TCP would. A lost packet is retransmitted, and the packets
// behind it wait, so loss becomes delay, and so does a bandwidth limit. Nothing is duplicated or reordered. The sender
// limits how many bytes wait. TCP's congestion window is not modeled.

import type { ImpairedDirection } from '../../api/impaired-direction.ts';
import type { Clock } from '../../base/clock.ts';

export interface ImpairedStreamInit {
  readonly clock: Clock;
  /** Returns null while the direction is not impaired. */
  readonly direction: () => ImpairedDirection | null;
  readonly deliver: (packet: Uint8Array, atMs: number) => void;
  /** For a sender that cannot wait: packets are dropped while this many bytes are queued. */
  readonly queuedBytesMax?: number;
  readonly onOverflow?: () => void;
}

interface Segment {
  readonly bytes: Uint8Array;
  /** Infinite until a transmission succeeds. */
  arrivesMs: number;
}

/** A first loss is detected by the acknowledgment of the next packet (RFC 8985), which is one audio packet later. */
const DETECTION_MS = 20;
/** Further losses wait for the retransmission timeout, which doubles (RFC 6298). The minimum is that of Linux. */
const TIMEOUT_MS_MIN = 200;
const TIMEOUT_MS_MAX = 3_200;

export class ImpairedStream {
  readonly #init: ImpairedStreamInit;
  readonly #queue: Segment[] = [];
  #queuedBytes = 0;
  #delayMs = 0;
  #deliveredMs = Number.NEGATIVE_INFINITY;
  #isArmed = false;
  #isClosed = false;

  constructor(init: ImpairedStreamInit) {
    this.#init = init;
  }

  /** While packets wait, later ones must be carried too, even if the impairment has ended. */
  get isBusy(): boolean {
    return this.#queue.length > 0;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  carry(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    if (this.#isClosed) return;
    if (this.#queuedBytes >= (this.#init.queuedBytesMax ?? Number.POSITIVE_INFINITY)) return this.#init.onOverflow?.();
    const segment = { bytes: new Uint8Array(bytes.subarray(start, end)), arrivesMs: Number.POSITIVE_INFINITY };
    this.#queue.push(segment);
    this.#queuedBytes += end - start;
    this.#transmit(segment, atMs, 0);
  }

  /** Packets still in flight are discarded. */
  close(): void {
    this.#isClosed = true;
    this.#queue.length = 0;
  }

  #transmit(segment: Segment, atMs: number, losses: number): void {
    if (this.#isClosed) return;
    const { clock } = this.#init;
    const direction = this.#init.direction();
    if (direction?.pass(atMs, segment.bytes.length, true) === 0) {
      const againMs =
        atMs + 2 * this.#delayMs + (losses === 0 ? DETECTION_MS : Math.min(TIMEOUT_MS_MAX, TIMEOUT_MS_MIN * 2 ** (losses - 1)));
      return void clock.at(againMs, () => this.#transmit(segment, againMs, losses + 1));
    }
    const arrivesMs = direction?.dueMs ?? atMs;
    segment.arrivesMs = arrivesMs;
    this.#delayMs = arrivesMs - atMs;
    this.#arm();
  }

  /** Only the first segment has a timer, because no other can be delivered before it. */
  #arm(): void {
    const { clock } = this.#init;
    const arrivesMs = this.#queue[0]?.arrivesMs ?? Number.POSITIVE_INFINITY;
    if (this.#isArmed || arrivesMs === Number.POSITIVE_INFINITY) return;
    this.#isArmed = true;
    clock.at(arrivesMs, () => {
      try {
        this.#deliverUntil(Math.max(arrivesMs, clock.nowMs()));
      } finally {
        this.#isArmed = false;
        this.#arm();
      }
    });
  }

  #deliverUntil(nowMs: number): void {
    for (let head = this.#queue[0]; head !== undefined && head.arrivesMs <= nowMs; head = this.#queue[0]) {
      this.#queue.shift();
      this.#queuedBytes -= head.bytes.length;
      this.#deliveredMs = Math.max(this.#deliveredMs, head.arrivesMs);
      this.#init.deliver(head.bytes, this.#deliveredMs);
    }
  }
}
