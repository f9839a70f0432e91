// Detects that a peer's RTCP reports have stopped, which distinguishes an outage from a pause. Most peers report every
// five seconds but some far less often, so no report is expected until two have shown the interval.

import { RTCP_INTERVAL_MS } from './rtcp-session.ts';

/** Multiple of the mean report interval, which is randomized by up to 50% (RFC 3550, 6.3.1). */
const OVERDUE_FACTOR = 1.6;

export class PeerReports {
  #count = 0;
  #firstMs = 0;
  #lastMs = 0;

  record(atMs: number): void {
    if (this.#count === 0) this.#firstMs = atMs;
    // One datagram may contain several reports.
    else if (atMs === this.#lastMs) return;
    this.#count += 1;
    this.#lastMs = atMs;
  }

  reset(): void {
    this.#count = 0;
  }

  /** Returns the time since the last report if the next one is overdue, and 0 otherwise. */
  overdueMs(nowMs: number): number {
    if (this.#count < 2) return 0;
    const intervalMs = Math.max(RTCP_INTERVAL_MS, (this.#lastMs - this.#firstMs) / (this.#count - 1));
    return nowMs - this.#lastMs > OVERDUE_FACTOR * intervalMs ? nowMs - this.#lastMs : 0;
  }
}
