// Tracks the longest recent response time, which is the reference for deciding that a request is overdue. Only recent
// responses count, so that a slow start does not excuse a target that is dead now. Each period includes a minimum
// number of responses, because a slow target produces few.

import type { LeaveReason } from '../../api/endpoint.ts';

const PERIOD_MS = 2_000;
const RESPONSES_MIN = 20;
/**
 * A request that is interrupted because its endpoint leaves has no response time, but a target that has stopped
 * responding must not look healthy. An interrupted request therefore fails if it had waited this many times the longest
 * recent response time.
 */
const OVERDUE_FACTOR = 2;
/** A request sent shortly before the interruption may still be in flight. */
export const IN_FLIGHT_MS = 500;
/** Minimum time before a pending request counts as overdue, however fast the others were. */
export const OVERDUE_MS_MIN = 5000;
/**
 * Against a slow target, no endpoint may stay for twice the longest response time. A few requests that clearly outlast
 * every response of the run can be the tail of the distribution, but further ones show that some are never answered.
 */
const OUTLIERS = { factor: 1.25, toleratedCount: 2 } as const;

export class RecentMaxLatency {
  #currentMaxMs = 0;
  #previousMaxMs = 0;
  #responses = 0;
  #overallMaxMs = 0;
  /** Interrupted requests that have outlasted `#overallMaxMs`. */
  #outliers = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;
  readonly #allowedMs: number;

  /** `allowedMs` is a wait that the scenario declares to be normal, such as that of a long poll. */
  constructor(allowedMs = 0) {
    this.#allowedMs = allowedMs;
  }

  /** The maximum over the current and the previous period, or 0 before the first response. */
  get ms(): number {
    return Math.max(this.#currentMaxMs, this.#previousMaxMs);
  }

  /** Returns how long a request may wait before it counts as unanswered, but at least `minMs`. */
  overdueAfterMs(minMs = IN_FLIGHT_MS): number {
    return Math.max(minMs, this.#allowedMs, OVERDUE_FACTOR * this.ms);
  }

  /**
   * Judges a request whose endpoint left before its response and its timeout. A wait of `allowedMs` is normal for it.
   * A stop with the reason `now`, as after an expired lease, gave the target no grace period, so only a long wait counts.
   */
  recordInterruption(waitedMs: number, leaving: LeaveReason | null = null, allowedMs = 0): 'pending' | 'unanswered' {
    const excusedMs = Math.max(allowedMs, this.#allowedMs, leaving === 'now' ? OVERDUE_MS_MIN : 0);
    if (waitedMs <= excusedMs) return 'pending';
    const isOutlier = waitedMs > Math.max(OVERDUE_MS_MIN, OUTLIERS.factor * this.#overallMaxMs);
    if (isOutlier && ++this.#outliers > OUTLIERS.toleratedCount) return 'unanswered';
    return waitedMs > this.overdueAfterMs() ? 'unanswered' : 'pending';
  }

  record(durationMs: number, atMs: number): void {
    if (++this.#responses > RESPONSES_MIN && atMs - this.#sinceMs > PERIOD_MS) {
      this.#previousMaxMs = this.#currentMaxMs;
      this.#currentMaxMs = 0;
      this.#responses = 1;
      this.#sinceMs = atMs;
    }
    if (durationMs <= this.#currentMaxMs) return;
    this.#currentMaxMs = durationMs;
    if (durationMs > OUTLIERS.factor * this.#overallMaxMs) this.#outliers = 0;
    this.#overallMaxMs = Math.max(this.#overallMaxMs, durationMs);
  }
}
