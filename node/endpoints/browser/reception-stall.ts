// Detects that a peer continues to send receiver reports about a stream that it no longer receives. Such reports show no
// loss, and browsers hide the highest sequence number, on which the media timeout of RFC 8083, 4.2 relies. However, every
// packet that arrives updates the interarrival jitter (RFC 3550, 6.4.1), so the jitter stalls together with that number.
//
// The bandwidth estimate is no evidence, because it also collapses in a healthy audio call with Janus.

import type { PageReceiverReport } from './messages.ts';

/** The jitter is a moving average, which each frame moves by about this fraction of its value. */
const JITTER_GAIN = 1 / 16;
/**
 * A repeat counts once new frames should have replaced this much of the jitter, in RTP timestamp units. Less often leaves
 * it unchanged by chance, or because the peer divides integers.
 */
const RENEWED_TICKS_MIN = 16;
/** At that limit, a single repeat can still be chance. */
const REPEATS_MIN = 5;

export class ReceptionStall {
  #previous: PageReceiverReport | null = null;
  #repeats = 0;
  /** False for a peer that reports a constant, or that rounds to milliseconds. */
  #isJitterPrecise = false;

  get isStalled(): boolean {
    return this.#repeats >= REPEATS_MIN;
  }

  add(report: PageReceiverReport, clockRateHz: number): void {
    const previous = this.#previous;
    const jitterTicks = Math.round(report.jitter * clockRateHz);
    if (report.jitter !== previous?.jitter) {
      const isWholeMilliseconds = jitterTicks % (clockRateHz / 1000) === 0;
      this.#isJitterPrecise ||= previous !== null && !isWholeMilliseconds;
      this.#previous = report;
      this.#repeats = 0;
      return;
    }
    const renewedRatio = Math.min(1, JITTER_GAIN * (report.framesSent - previous.framesSent));
    if (!this.#isJitterPrecise || renewedRatio * jitterTicks < RENEWED_TICKS_MIN) return;
    this.#previous = report;
    this.#repeats++;
  }
}
