// A deadline for the target (P8). Handshakes, polling and compression make no progress while the worker is stalled, so the
// deadline is extended by that time.

import { type Clock, STALL_EXTENSION_MS_MAX, stalledMs, type TimerEntry } from './clock.ts';

export class TargetTimeout {
  readonly #clock: Clock;
  readonly #onTimeout: () => void;
  readonly #stalledBeforeMs: number;
  #grantedMs = 0;
  #timer: TimerEntry;

  constructor(clock: Clock, atMs: number, onTimeout: () => void, stalledBeforeMs = stalledMs(clock)) {
    this.#clock = clock;
    this.#onTimeout = onTimeout;
    this.#stalledBeforeMs = stalledBeforeMs;
    this.#timer = clock.at(atMs, this.#onDue.bind(this), 'timeout');
  }

  get atMs(): number {
    return this.#timer.atMs;
  }

  cancel(): void {
    this.#clock.cancel(this.#timer);
  }

  #onDue(): void {
    const extensionMs = stalledMs(this.#clock) - this.#stalledBeforeMs - this.#grantedMs;
    if (extensionMs < 1 || this.#grantedMs >= STALL_EXTENSION_MS_MAX) return this.#onTimeout();
    this.#grantedMs += extensionMs;
    this.#timer = this.#clock.at(this.atMs + extensionMs, this.#onDue.bind(this), 'timeout');
  }
}
