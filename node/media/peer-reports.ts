// Whether a peer's RTCP reports have stopped, which tells an outage from a pause. Most peers report every five seconds,
// some far more rarely, so none is awaited before two have shown the pace.

import { RTCP_INTERVAL_MS } from './rtcp-session.ts';

/** Of the mean time between reports, which varies by a half (RFC 3550, 6.3.1). */
const OVERDUE = 1.6;

export class PeerReports {
  #count = 0;
  #firstMs = 0;
  #lastMs = 0;

  take(atMs: number): void {
    if (this.#count === 0) this.#firstMs = atMs;
    // One datagram may hold several.
    else if (atMs === this.#lastMs) return;
    this.#count += 1;
    this.#lastMs = atMs;
  }

  forget(): void {
    this.#count = 0;
  }

  /** Since the last report, once the next is overdue; else 0. */
  goneMs(nowMs: number): number {
    if (this.#count < 2) return 0;
    const usualMs = Math.max(RTCP_INTERVAL_MS, (this.#lastMs - this.#firstMs) / (this.#count - 1));
    return nowMs - this.#lastMs > OVERDUE * usualMs ? nowMs - this.#lastMs : 0;
  }
}
