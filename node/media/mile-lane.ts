// One direction of one caller's last mile: it decides of each packet whether it is lost, when it arrives, and whether it
// comes twice. All streams of the caller share it, and so its bursts, its bandwidth and its order. Pure: time comes in,
// and the same seed and packets give the same fates. Who holds a packet until its time is delay-line.ts.

import { mix32 } from '../base/rng.ts';
import type { Conditions } from '../plan/impairment.ts';

/** IPv4 20, UDP 8: what a datagram has on the wire beside its own bytes. */
export const IP_UDP_BYTES = 28;
/** Behind the next packet of a voice. */
const REORDER_MS = 30;
/**
 * A delay holds for just under a packet time of voice. Drawn for each packet of a video and kept in order, it would always
 * be near its largest.
 */
const JITTER_STEP_MS = 19;
/** So late a packet that was held may leave, and nothing may pass it meanwhile. */
const CLEARING_MS = 200;
/** After a silence of so many bursts, the past says nothing of the next one. */
const BURSTS_REMEMBERED = 10;

export class Lane {
  /** Of the packet that passed last. A time that was returned would be an object on the heap for each packet. */
  dueMs = Number.NaN;
  /** False: it goes on at once. */
  mustWait = false;
  #conditions: Conditions;
  /** Of splitmix32: a generator of its own would be three more cache lines for each packet. */
  #random: number;
  #isInBurst = false;
  #flipMs = Number.NEGATIVE_INFINITY;
  #delayMs = Number.NaN;
  #redrawMs = Number.NEGATIVE_INFINITY;
  /** When the bandwidth is free again. */
  #freeMs = Number.NEGATIVE_INFINITY;
  #lastDueMs = Number.NEGATIVE_INFINITY;

  constructor(conditions: Conditions, seed: number) {
    this.#conditions = conditions;
    this.#random = seed | 0;
  }

  /** From then on nothing that has passed so far is on its way. */
  get emptyMs(): number {
    return this.#lastDueMs + CLEARING_MS;
  }

  change(conditions: Conditions): void {
    if (conditions.bursts !== this.#conditions.bursts) this.#flipMs = Number.NEGATIVE_INFINITY;
    this.#conditions = conditions;
    this.#redrawMs = Number.NEGATIVE_INFINITY;
  }

  /** How often a datagram of so many bytes that sets out at `atMs` arrives: 0, 1 or 2 times. */
  pass(atMs: number, bytes: number): number {
    const { loss, bursts, delayMs, jitterMs, reorder, duplicate, rateBps, queueMs } = this.#conditions;
    if (loss > 0 && this.#happens(loss)) return 0;
    if (bursts !== null) {
      if (atMs >= this.#flipMs) this.#flip(bursts, atMs);
      if (this.#isInBurst && this.#happens(bursts.loss)) return 0;
    }
    let dueMs = atMs;
    if (rateBps !== null) {
      if (this.#freeMs - atMs > queueMs) return 0;
      dueMs = Math.max(atMs, this.#freeMs) + ((bytes + IP_UDP_BYTES) * 8000) / rateBps;
      this.#freeMs = dueMs;
    }
    if (atMs >= this.#redrawMs) {
      this.#delayMs = delayMs + jitterMs * (2 * this.#draw() - 1);
      this.#redrawMs = atMs + JITTER_STEP_MS;
    }
    dueMs = Math.max(dueMs + this.#delayMs, this.#lastDueMs);
    if (reorder > 0 && this.#happens(reorder)) dueMs += REORDER_MS;
    else if (dueMs > atMs) this.#lastDueMs = dueMs;
    this.dueMs = dueMs;
    this.mustWait = dueMs > atMs || atMs <= this.emptyMs;
    return duplicate > 0 && this.#happens(duplicate) ? 2 : 1;
  }

  /** Gilbert and Elliott's two states, each for a time without memory. */
  #flip({ everyMs, lengthMs }: NonNullable<Conditions['bursts']>, atMs: number): void {
    if (atMs - this.#flipMs > everyMs * BURSTS_REMEMBERED) {
      this.#isInBurst = !this.#happens(lengthMs / everyMs);
      this.#flipMs = atMs;
    }
    while (this.#flipMs <= atMs) {
      this.#isInBurst = !this.#isInBurst;
      this.#flipMs -= (this.#isInBurst ? lengthMs : everyMs - lengthMs) * Math.log(1 - this.#draw());
    }
  }

  #happens(share: number): boolean {
    return this.#draw() < share;
  }

  #draw(): number {
    this.#random = (this.#random + 0x9e3779b9) | 0;
    return mix32(this.#random) / 2 ** 32;
  }
}
