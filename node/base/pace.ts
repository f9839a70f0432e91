// The fixed schedule of one user (P8). An iteration can be late for two reasons. Its backlog is the time for which it would
// also have waited in a generator without any delay, because the target was still serving earlier iterations. That counts as
// latency. The rest is the generator's delay. The user waits for each iteration with a timer of the kind `load`.

/** A user that the generator has delayed by more than this no longer delivers its load. */
const DELAY_MS_MAX = 500;
/** An iteration counts as unsent only if it is at least this late, because the user may still have caught up. */
const UNSENT_MS_MIN = 500;

export interface PaceListener {
  /** The generator, more than the target, keeps the user from its schedule. */
  onLate(lateMs: number): void;
  /** The most that the generator can have added to the next iteration's backlog. */
  onUncertainBacklog(uncertaintyMs: number): void;
}

export class Pace {
  /** The scheduled start of the current iteration. */
  dueMs: number;
  backlogMs = 0;
  /** The part of the backlog that remains if every uncertainty was a delay of the generator. */
  certainBacklogMs = 0;
  readonly everyMs: number;
  readonly #listener: PaceListener;

  constructor(firstDueMs: number, everyMs: number, listener: PaceListener) {
    this.dueMs = firstDueMs;
    this.everyMs = everyMs;
    this.#listener = listener;
  }

  /** It stays in the latency, but must not cause a timeout. */
  get uncertainBacklogMs(): number {
    return this.backlogMs - this.certainBacklogMs;
  }

  /** Moves on to the next iteration. Of the time from `dueMs` to `endMs`, `delayMs` was the generator's, and `uncertaintyMs` may have been. */
  advance(endMs: number, delayMs: number, uncertaintyMs: number): void {
    const inheritedUncertaintyMs = this.uncertainBacklogMs;
    this.dueMs += this.everyMs;
    this.backlogMs = Math.max(0, endMs - delayMs - this.dueMs);
    this.certainBacklogMs = Math.max(0, this.backlogMs - inheritedUncertaintyMs - uncertaintyMs);
    if (this.uncertainBacklogMs > 0) this.#listener.onUncertainBacklog(this.uncertainBacklogMs);
    const lateMs = endMs - this.dueMs - this.certainBacklogMs;
    if (lateMs > Math.max(DELAY_MS_MAX, this.certainBacklogMs)) this.#listener.onLate(lateMs);
  }

  /** Returns how many iterations the target kept from beginning before the user left, and how long the first of them had waited. */
  unsent(leftMs: number, countMax: number): { readonly dueCount: number; readonly lateMs: number } {
    const lateMs = Math.min(leftMs - this.dueMs, this.certainBacklogMs);
    const dueCount = Math.floor((lateMs - UNSENT_MS_MIN) / this.everyMs) + 1;
    return { dueCount: Math.max(0, Math.min(countMax, dueCount)), lateMs };
  }
}
