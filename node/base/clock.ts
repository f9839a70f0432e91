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
