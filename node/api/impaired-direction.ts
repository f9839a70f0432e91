// Models one direction of an endpoint's impaired link. For each packet it decides loss, arrival time and duplication.
// All streams of the endpoint share it, and thus its loss bursts, bandwidth and ordering. It is deterministic for a
// given seed and packet sequence; protocols/media/delay-line.ts holds the packets until they are due.

import { mix32 } from '../base/rng.ts';
import type { LinkConditions } from '../plan/impairment.ts';

/** Header overhead of a datagram on the wire: 20 bytes for IPv4 and 8 for UDP. */
export const IP_UDP_BYTES = 28;
/** Enough to arrive after the next audio packet. */
const REORDER_MS = 30;
/**
 * A sampled delay applies for just under one audio packet time. If it were sampled per video packet with order
 * preserved, it would stay near its maximum.
 */
const JITTER_STEP_MS = 19;
/** A delayed packet may leave this late, and no packet may overtake it meanwhile. */
const DRAIN_MARGIN_MS = 200;
/** After this many burst periods without a packet, the burst state is sampled afresh. */
const BURST_RESET_PERIODS = 10;

export class ImpairedDirection {
  /** Due time of the last packet passed. As a return value, it would be boxed on the heap for every packet. */
  dueMs = Number.NaN;
  /** False if the last packet can be delivered immediately. */
  mustWait = false;
  #conditions: LinkConditions;
  /** State of an inline splitmix32. A separate generator object would cost three more cache lines per packet. */
  #random: number;
  #isInBurst = false;
  #nextTransitionMs = Number.NEGATIVE_INFINITY;
  #delayMs = Number.NaN;
  #nextJitterSampleMs = Number.NEGATIVE_INFINITY;
  /** When the rate-limited link is idle again. */
  #idleAtMs = Number.NEGATIVE_INFINITY;
  #lastDueMs = Number.NEGATIVE_INFINITY;

  constructor(conditions: LinkConditions, seed: number) {
    this.#conditions = conditions;
    this.#random = seed | 0;
  }

  /** The time after which no packet passed so far is still in flight. */
  get drainedAtMs(): number {
    return this.#lastDueMs + DRAIN_MARGIN_MS;
  }

  /** The bytes that the link and its queue hold when they are full. Infinite without a bandwidth limit. */
  get capacityBytes(): number {
    const { rateBps, delayMs, jitterMs, queueMs } = this.#conditions;
    return rateBps === null ? Number.POSITIVE_INFINITY : (rateBps * (delayMs + jitterMs + queueMs)) / 8000;
  }

  change(conditions: LinkConditions): void {
    if (conditions.bursts !== this.#conditions.bursts) this.#nextTransitionMs = Number.NEGATIVE_INFINITY;
    this.#conditions = conditions;
    this.#nextJitterSampleMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns how many copies of a datagram sent at `atMs` arrive: 0, 1 or 2. A TCP sender waits for a full link instead of overrunning it. */
  pass(atMs: number, bytes: number, isTcp = false): number {
    const { loss, bursts, delayMs, jitterMs, reorder, duplicate, rateBps, queueMs } = this.#conditions;
    if (loss > 0 && this.#occursWithProbability(loss)) return 0;
    if (bursts !== null) {
      if (atMs >= this.#nextTransitionMs) this.#advanceBurstState(bursts, atMs);
      if (this.#isInBurst && this.#occursWithProbability(bursts.loss)) return 0;
    }
    let dueMs = atMs;
    if (rateBps !== null) {
      if (this.#idleAtMs - atMs > queueMs && !isTcp) return 0;
      dueMs = Math.max(atMs, this.#idleAtMs) + ((bytes + IP_UDP_BYTES) * 8000) / rateBps;
      this.#idleAtMs = dueMs;
    }
    if (atMs >= this.#nextJitterSampleMs) {
      this.#delayMs = delayMs + jitterMs * (2 * this.#nextRandom() - 1);
      this.#nextJitterSampleMs = atMs + JITTER_STEP_MS;
    }
    dueMs = Math.max(dueMs + this.#delayMs, this.#lastDueMs);
    if (reorder > 0 && this.#occursWithProbability(reorder)) dueMs += REORDER_MS;
    else if (dueMs > atMs) this.#lastDueMs = dueMs;
    this.dueMs = dueMs;
    this.mustWait = dueMs > atMs || atMs <= this.drainedAtMs;
    return duplicate > 0 && this.#occursWithProbability(duplicate) ? 2 : 1;
  }

  /** The two-state Gilbert-Elliott model, with exponentially distributed durations. */
  #advanceBurstState({ everyMs, lengthMs }: NonNullable<LinkConditions['bursts']>, atMs: number): void {
    if (atMs - this.#nextTransitionMs > everyMs * BURST_RESET_PERIODS) {
      this.#isInBurst = !this.#occursWithProbability(lengthMs / everyMs);
      this.#nextTransitionMs = atMs;
    }
    while (this.#nextTransitionMs <= atMs) {
      this.#isInBurst = !this.#isInBurst;
      this.#nextTransitionMs -= (this.#isInBurst ? lengthMs : everyMs - lengthMs) * Math.log(1 - this.#nextRandom());
    }
  }

  #occursWithProbability(probability: number): boolean {
    return this.#nextRandom() < probability;
  }

  #nextRandom(): number {
    this.#random = (this.#random + 0x9e3779b9) | 0;
    return mix32(this.#random) / 2 ** 32;
  }
}
