// Derives from a SIPp process's totals which fraction of its calls the target currently serves. Calls are not tied to
// endpoints, so all endpoints of the process report this one value to the delivery account.

import type { SippOptions } from './options.ts';

/** The fewest recent calls that the fraction averages. With this many, it takes three failures in a row to be unusable. */
const RECENT_CALLS_MIN = 6;
/** SIPp writes statistics once a second, and a call's requests may be retransmitted. */
const OVERDUE_MARGIN_MS = 3_000;

export interface SippTotals {
  readonly answered: number;
  readonly failed: number;
  /** The longest mean length of completed calls in one row, or null if no call has completed. */
  readonly callMsMax: number | null;
}

export class CallOutcomes {
  readonly #callIntervalMs: number;
  #answered = 0;
  #failed = 0;
  #ratio: number | null = null;
  #lastOutcomeMs = 0;

  constructor({ rate }: SippOptions['calls']) {
    this.#callIntervalMs = rate === undefined ? 0 : 1000 / rate;
  }

  /** Returns the fraction of recent calls that were answered and did not fail, or null before the first outcome. */
  update({ answered, failed, callMsMax }: SippTotals, slots: number, nowMs: number): number | null {
    const newlyAnswered = answered - this.#answered;
    const count = newlyAnswered + failed - this.#failed;
    this.#answered = answered;
    this.#failed = failed;
    if (count > 0) {
      const weight = Math.min(1, count / Math.min(answered + failed, Math.max(RECENT_CALLS_MIN, slots)));
      this.#ratio = (this.#ratio ?? 0) * (1 - weight) + (newlyAnswered / count) * weight;
      this.#lastOutcomeMs = nowMs;
    }
    // Calls that hang fail only after 32 s over UDP, and never over TCP.
    const overdueMs = 2 * Math.max(callMsMax ?? Number.POSITIVE_INFINITY, this.#callIntervalMs) + OVERDUE_MARGIN_MS;
    return this.#ratio !== null && nowMs - this.#lastOutcomeMs > overdueMs ? 0 : this.#ratio;
  }
}
