// Tracks the longest recent response time, which is the reference for deciding that a request is overdue. Only recent
// responses count, so that a slow start does not excuse a target that is dead now. Each period includes a minimum
// number of responses, because a slow target produces few.

const SPAN_MS = 2_000;
const ANSWERS_MIN = 20;
/**
 * A request that is interrupted because its endpoint leaves has no response time, but a target that has stopped
 * responding must not look healthy. An interrupted request therefore fails if it had waited this many times the longest
 * recent response time.
 */
const PATIENCE_FACTOR = 2;
/** A request sent shortly before the interruption may still be in flight. */
const PATIENCE_MS_MIN = 500;

export class LongestAnswer {
  #now = 0;
  #before = 0;
  #answers = 0;
  #sinceMs = Number.NEGATIVE_INFINITY;

  /** The maximum over the current and the previous period, or 0 before the first response. */
  get ms(): number {
    return Math.max(this.#now, this.#before);
  }

  /** Returns how long a request may wait before it counts as unanswered, but at least `minMs`. */
  patienceMs(minMs = PATIENCE_MS_MIN): number {
    return Math.max(minMs, PATIENCE_FACTOR * this.ms);
  }

  note(tookMs: number, atMs: number): void {
    if (++this.#answers > ANSWERS_MIN && atMs - this.#sinceMs > SPAN_MS) {
      this.#before = this.#now;
      this.#now = 0;
      this.#answers = 1;
      this.#sinceMs = atMs;
    }
    if (tookMs > this.#now) this.#now = tookMs;
  }
}
