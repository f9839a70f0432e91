// A sleep that ends at its deadline or when `wake` is called, whichever comes first. An instance supports one sleep at
// a time. A request follows each sleep, so those that a stall has held up do not end at once.

import type { Clock, TimerEntry } from '../../base/clock.ts';

export class InterruptibleSleep {
  readonly #clock: Clock;
  #entry: TimerEntry | null = null;
  #resolve: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** With Infinity, sleeps until `wake` is called. */
  until(atMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#resolve = resolve;
      if (atMs !== Number.POSITIVE_INFINITY) this.#entry = this.#clock.at(atMs, this.wake, 'load');
    });
  }

  readonly wake = (): void => {
    if (this.#entry !== null) this.#clock.cancel(this.#entry);
    this.#entry = null;
    const resolve = this.#resolve;
    this.#resolve = null;
    resolve?.();
  };
}
