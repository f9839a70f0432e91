// Estimates a link's bandwidth from packet arrivals, following Google Congestion Control (draft-ietf-rmcat-gcc-02). The
// estimate drops to 85% of the throughput when a queue builds, drops by half the loss ratio above 10% loss, and
// otherwise grows by 8% per second. Queueing delay is an interval's minimum delay minus the minimum of the last 10 to
// 20 seconds, so stalls of a busy generator, which delay only some packets, do not trigger it. The estimate starts at
// the maximum, which a browser's probing reaches within seconds.

import { FLOAT_ZERO } from '../media/float-zero.ts';

const INTERVAL_MS = 250;
const BASE_DELAY_WINDOW_MS = 10_000;
const QUEUE_DELAY_MS_MAX = 30;
/** Fewer packets give no meaningful loss ratio. */
const LOSS_PACKETS_MIN = 20;
const RATE_BPS_MIN = 50_000;
const NONE = Number.POSITIVE_INFINITY;

export class GccEstimator {
  rateBps: number;
  #rateBpsMax: number;
  // Times are on the receiver's clock.
  #spanStartMs = Number.NaN;
  #spanBytes = 0;
  #spanDelayMs = NONE;
  #baseStartMs = 0;
  #baseMs = NONE;
  #previousBaseMs = NONE;
  #queueMs = FLOAT_ZERO;
  #throughputBps = 0;
  #arrivedCount = 0;
  #lostCount = 0;
  #lossRatio = FLOAT_ZERO;

  constructor(rateBpsMax: number) {
    this.rateBps = rateBpsMax;
    this.#rateBpsMax = rateBpsMax;
  }

  /** A sender has added or removed media. Added media starts at its full rate, as it does on a new connection. */
  setMax(rateBpsMax: number): void {
    this.rateBps = Math.min(rateBpsMax, this.rateBps + Math.max(0, rateBpsMax - this.#rateBpsMax));
    this.#rateBpsMax = rateBpsMax;
  }

  /** The two times may come from different clocks. `sentMs` is -Infinity if unknown. */
  arrived(sentMs: number, atMs: number, bytes: number): void {
    const spanMs = atMs - this.#spanStartMs;
    if (spanMs >= INTERVAL_MS) this.#endSpan(spanMs, atMs);
    if (!(Math.abs(spanMs) < INTERVAL_MS)) {
      this.#spanStartMs = atMs;
      this.#spanBytes = 0;
      this.#spanDelayMs = NONE;
    }
    this.#arrivedCount++;
    this.#spanBytes += bytes;
    this.#spanDelayMs = Math.min(this.#spanDelayMs, atMs - sentMs);
  }

  /**
   * Called when the sender wants a higher rate. Unless the link is congested, the estimate returns to the maximum, as a
   * browser's probing would achieve.
   */
  probe(): void {
    if (this.#queueMs <= QUEUE_DELAY_MS_MAX && this.#lossRatio < 0.02) this.rateBps = this.#rateBpsMax;
  }

  /** A negative count corrects for packets that arrived late. */
  missed(count: number): void {
    this.#lostCount += count;
  }

  /** Updates the estimate if the peer reports only the loss of an interval. */
  onLossReport(lossRatio: number, spanMs: number): void {
    if (lossRatio > 0.1) this.#lower(this.rateBps * (1 - lossRatio / 2));
    else if (lossRatio < 0.02) this.#raise(spanMs);
  }

  #endSpan(spanMs: number, atMs: number): void {
    if (Math.abs(atMs - this.#baseStartMs) > BASE_DELAY_WINDOW_MS) {
      this.#baseStartMs = atMs;
      this.#previousBaseMs = this.#baseMs;
      this.#baseMs = NONE;
    }
    this.#baseMs = Math.min(this.#baseMs, this.#spanDelayMs);
    const queueMs = this.#spanDelayMs === NONE ? 0 : this.#spanDelayMs - Math.min(this.#baseMs, this.#previousBaseMs);
    const spanBps = (this.#spanBytes * 8_000) / spanMs;
    // Uses the higher of two intervals, so that a pause of the sender is not mistaken for the link's capacity.
    const throughputBps = Math.max(spanBps, this.#throughputBps);
    this.#throughputBps = spanBps;
    if (this.#arrivedCount + this.#lostCount >= LOSS_PACKETS_MIN) {
      this.#lossRatio = this.#lostCount / (this.#arrivedCount + this.#lostCount);
      this.#arrivedCount = 0;
      this.#lostCount = 0;
      if (this.#lossRatio > 0.1) this.#lower((throughputBps / (1 - this.#lossRatio)) * (1 - this.#lossRatio / 2));
    }
    if (queueMs <= QUEUE_DELAY_MS_MAX) {
      if (this.#lossRatio < 0.02) this.#raise(spanMs);
    }
    // A constant extra delay without loss is a longer route, not a queue.
    else if (queueMs > this.#queueMs + 2 || this.#lossRatio >= 0.02) this.#lower(0.85 * throughputBps);
    this.#queueMs = queueMs;
  }

  #lower(rateBps: number): void {
    this.rateBps = Math.min(this.rateBps, Math.max(RATE_BPS_MIN, rateBps));
  }

  #raise(spanMs: number): void {
    this.rateBps = Math.min(this.#rateBpsMax, this.rateBps * 1.08 ** Math.min(5, spanMs / 1000));
  }
}
