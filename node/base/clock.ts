// The clock interface that is injected into code that waits: the worker's timer heap in a run (runtime/worker/timers.ts), and a
// manual clock in tests. Deadlines are absolute times, so delays do not accumulate.

/** A scheduled callback. */
export interface TimerEntry {
  readonly atMs: number;
  /** Insertion order. Entries with the same time fire first in, first out. */
  readonly order: number;
  /** Null once canceled or fired. */
  callback: (() => void) | null;
}

export interface Clock {
  /** Monotonic time in fractional milliseconds. */
  readonly nowMs: () => number;
  /** Calls `callback` at or as soon as possible after `atMs`, never earlier and never synchronously. Costs one heap entry. */
  readonly at: (atMs: number, callback: () => void) => TimerEntry;
  readonly cancel: (entry: TimerEntry) => void;
  /** Resolves to 'due' at `atMs` (immediately if it has passed), or to 'aborted' when the signal aborts. Never rejects. */
  readonly until: (atMs: number, signal?: AbortSignal) => Promise<'due' | 'aborted'>;
}

/**
 * Node's timers count whole milliseconds, and both their start and their length are rounded. Even in an idle process,
 * they therefore fire up to 2 ms late, plus the time that the kernel needs to wake the process.
 */
export const TIMER_GRANULARITY_MS = 2.5;

/**
 * Returns the time from which to measure the latency of an action that has waited for a timer. An action that starts
 * within the timer's granularity is on time. A longer delay is a backlog, and all of it counts (P8).
 */
export const startAfterTimerMs = (dueMs: number, nowMs: number): number => (nowMs - dueMs <= TIMER_GRANULARITY_MS ? nowMs : dueMs);
