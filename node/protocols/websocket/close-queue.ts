// Paces the closing handshakes of a group in one worker. A close costs about 0.1 ms, so a large audience that leaves at
// one instant would stall the worker for seconds. The connections close in slices instead, and the worker serves its
// timers and sockets in between. Closes that remain at their deadline count as late, and may taint the run.

import type { Clock } from '../../base/clock.ts';

/** This many close without delay, so a small step stays exact. */
const SLICE_SIZE = 64;
const PAUSE_MS = 4;

export interface Closable {
  close(): void;
}

export class CloseQueue {
  readonly #clock: Clock;
  #waiting: Closable[] = [];
  #next = 0;
  /** The earliest deadline since the queue was last empty. */
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** Closes that were requested since the queue was last empty. */
  #requestCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The connection may be closed during the call. */
  add(connection: Closable, deadlineMs: number): void {
    if (this.#requestCount === 0) this.#pause();
    if (this.#requestCount++ < SLICE_SIZE) return connection.close();
    this.#waiting.push(connection);
    this.#deadlineMs = Math.min(this.#deadlineMs, deadlineMs);
  }

  #pause(): void {
    this.#clock.at(Math.min(this.#clock.nowMs() + PAUSE_MS, this.#deadlineMs), () => this.#closeSlice());
  }

  #closeSlice(): void {
    const end = Math.min(this.#next + SLICE_SIZE, this.#waiting.length);
    try {
      while (this.#next < end) this.#waiting[this.#next++]?.close();
    } finally {
      if (this.#next < this.#waiting.length) this.#pause();
      else this.#reset();
    }
  }

  #reset(): void {
    this.#waiting = [];
    this.#next = 0;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    this.#requestCount = 0;
  }
}
