// Notices that one request has stopped working for all users of a worker. A session that makes the request only once or
// twice cannot tell that from chance, and the successes of other requests hide it from the group's outages.

const FAILURES_MIN = 10;
const DURATION_MS_MIN = 5000;
/** A target that fails at random also fails several times in a row. A series that is more probable than this is chance. */
const CHANCE_MAX = 1e-4;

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
    if (this.#successes === 0 || this.#failures < FAILURES_MIN || nowMs - this.#sinceMs < DURATION_MS_MIN) return false;
    const failureRate = this.#earlierFailures / (this.#earlierFailures + this.#successes);
    return failureRate ** this.#failures < CHANCE_MAX;
  }
}
