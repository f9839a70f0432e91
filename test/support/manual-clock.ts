// An endpoint clock that a test advances manually. Due timers fire in order, and their continuations run before time
// advances further.

import type { Clock, TimerEntry } from '../../node/base/clock.ts';

/** Maximum length of a promise chain that settles between timers. */
const MICROTASK_TURNS = 30;

export class ManualClock implements Clock {
  #nowMs: number;
  #nextOrder = 0;
  #entries: TimerEntry[] = [];

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  readonly nowMs = (): number => this.#nowMs;

  readonly at = (atMs: number, callback: () => void): TimerEntry => {
    const entry = { atMs, order: this.#nextOrder++, callback };
    this.#entries.push(entry);
    return entry;
  };

  readonly cancel = (entry: TimerEntry): void => {
    entry.callback = null;
  };

  readonly until = (atMs: number): Promise<'due'> => new Promise((resolve) => this.at(atMs, () => resolve('due')));

  async advance(byMs: number): Promise<void> {
    const untilMs = this.#nowMs + byMs;
    for (;;) {
      for (let turn = 0; turn < MICROTASK_TURNS; turn++) await Promise.resolve();
      this.#entries = this.#entries.filter(({ callback }) => callback !== null);
      const [first] = this.#entries
        .filter(({ atMs }) => atMs <= untilMs)
        .sort((one, other) => one.atMs - other.atMs || one.order - other.order);
      if (first === undefined) break;
      this.#nowMs = Math.max(this.#nowMs, first.atMs);
      const { callback } = first;
      first.callback = null;
      callback?.();
    }
    this.#nowMs = untilMs;
  }
}
