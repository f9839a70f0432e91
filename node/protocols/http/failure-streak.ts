// Measures the gauge `http_req_failure_streak`: for how many attempts one request has stopped working for all users of a
// worker. Only the verdict of older stored runs reads it.

import { EVIDENCE, isUnusualSeries } from '../../stats/outage-evidence.ts';

export class FailureStreak {
  /** The consecutive failures up to now, or 0 while they can be chance. */
  length = 0;
  /** The latest start of a request that succeeded. */
  lastSuccessMs = Number.NEGATIVE_INFINITY;
  readonly #onChange: () => void;
  #successes = 0;
  #earlierFailures = 0;
  #failures = 0;
  #sinceMs = 0;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** `atMs` is the start of the request. */
  record(isOk: boolean, atMs: number): void {
    if (isOk) {
      this.#successes++;
      if (atMs > this.lastSuccessMs) this.lastSuccessMs = atMs;
      if (this.#failures === 0) return;
      this.#earlierFailures += this.#failures;
      this.#failures = 0;
    } else if (atMs < this.lastSuccessMs) this.#earlierFailures++;
    else if (this.#failures++ === 0) this.#sinceMs = atMs;
    const length = this.#isSignificant(atMs) || this.length > 0 ? this.#failures : 0;
    if (length === this.length) return;
    this.length = length;
    this.#onChange();
  }

  #isSignificant(nowMs: number): boolean {
    if (this.#successes === 0 || this.#failures < EVIDENCE.certainSeriesMin || nowMs - this.#sinceMs < EVIDENCE.stoppedMsMin) return false;
    const failureRate = this.#earlierFailures / (this.#earlierFailures + this.#successes);
    return isUnusualSeries(this.#failures, failureRate);
  }
}
