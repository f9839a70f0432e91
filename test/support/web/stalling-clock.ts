// A manual clock that can stall as a worker does. Each timer fires in its own turn of the event loop.

import { setImmediate } from 'node:timers/promises';
import type { Clock, Stalls, TimerEntry } from '../../../node/base/clock.ts';

export class StallingClock implements Clock {
  #nowMs = 0;
  #stalledMs = 0;
  #latestStallMs = 0;
  #stallEndMs = Number.NaN;
  readonly #entries: TimerEntry[] = [];
  readonly stalls: Stalls = {
    totalMs: () => this.#stalledMs,
    unreadSinceMs: (nowMs) => (nowMs === this.#stallEndMs ? nowMs - this.#latestStallMs : nowMs),
    setUnread: () => {},
  };
  readonly nowMs = (): number => this.#nowMs;
  readonly until = (atMs: number): Promise<'due'> => new Promise((resolve) => this.at(atMs, () => resolve('due')));

  readonly at = (atMs: number, callback: () => void): TimerEntry => {
    const entry = { atMs, order: this.#entries.length, callback };
    this.#entries.push(entry);
    return entry;
  };

  readonly cancel = (entry: TimerEntry): void => {
    entry.callback = null;
  };

  /** Lets time pass without firing a timer. */
  stall(forMs: number): void {
    this.#nowMs += forMs;
    this.#stalledMs += forMs;
    this.#latestStallMs = forMs;
    this.#stallEndMs = this.#nowMs;
  }

  async advance(byMs: number): Promise<void> {
    const end = this.at(this.#nowMs + byMs, () => {});
    while (end.callback !== null) {
      await setImmediate();
      const [first = end] = this.#entries.filter(({ callback }) => callback !== null).sort((one, other) => one.atMs - other.atMs);
      const { callback } = first;
      first.callback = null;
      this.#nowMs = Math.max(this.#nowMs, first.atMs);
      callback?.();
    }
  }
}
