// The fixed schedule of one user (P8). An iteration can be late for two reasons. Its backlog is the time for which it would
// also have waited in a generator without any delay, because the target was still serving earlier iterations. That counts as
// latency. The rest is the generator's delay. The user waits for each iteration with a timer of the kind `load`.

/** A user that the generator has delayed by more than this no longer delivers its load. */
const DELAY_MS_MAX = 500;

export class Pace {
  /** The scheduled start of the current iteration. */
  dueMs: number;
  backlogMs = 0;
  readonly everyMs: number;
  readonly #onLate: ((lateMs: number) => void) | undefined;

  /** `onLate` is called when the generator, more than the target, keeps the user from its schedule. */
  constructor(firstDueMs: number, everyMs: number, onLate?: (lateMs: number) => void) {
    this.dueMs = firstDueMs;
    this.everyMs = everyMs;
    this.#onLate = onLate;
  }

  /** Moves on to the next iteration. `delayMs` is the part of the time from `dueMs` to `endMs` that was or may have been the generator's. */
  advance(endMs: number, delayMs: number): void {
    this.dueMs += this.everyMs;
    this.backlogMs = Math.max(0, endMs - delayMs - this.dueMs);
    const lateMs = endMs - this.dueMs - this.backlogMs;
    if (lateMs > Math.max(DELAY_MS_MAX, this.backlogMs)) this.#onLate?.(lateMs);
  }
}
