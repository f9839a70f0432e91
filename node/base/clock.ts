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

/**
 * `load`: the timer starts load. After a stall, such timers keep a distance instead of firing at once. `timeout`: the timer
 * fires only after the sockets have been read up to its time, so that it cannot overtake a response that arrived in time.
 */
export type TimerKind = 'load' | 'timeout';

/** What a worker knows about the times in which it did not serve its sockets. */
export interface Stalls {
  totalMs(nowMs: number): number;
  /** Returns the earliest time at which bytes that are read at `nowMs` can have arrived. Without a stall, that is `nowMs`. */
  unreadSinceMs(nowMs: number): number;
  /** Returns the most that a stall can have added to a round trip, even if both of its times are exact. */
  indirectDelayMs?(sentMs: number, arrivedMs: number, nowMs: number): number;
  /** Reports that a reader leaves bytes waiting that have arrived since then, or with null that it no longer does. */
  setUnread(reader: object, sinceMs: number | null): void;
}

export interface Clock {
  /** Monotonic time in fractional milliseconds. */
  readonly nowMs: () => number;
  /** Calls `callback` at or as soon as possible after `atMs`, never earlier and never synchronously. Costs one heap entry. */
  readonly at: (atMs: number, callback: () => void, kind?: TimerKind) => TimerEntry;
  readonly cancel: (entry: TimerEntry) => void;
  /** Resolves to 'due' at `atMs` (immediately if it has passed), or to 'aborted' when the signal aborts. Never rejects. */
  readonly until: (atMs: number, signal?: AbortSignal, kind?: TimerKind) => Promise<'due' | 'aborted'>;
  /** Only the clock of a worker has it. */
  readonly stalls?: Stalls | undefined;
}

/** An operation that makes no progress during stalls gets their time back, up to this limit, so that a saturated worker still times it out. */
export const STALL_EXTENSION_MS_MAX = 10_000;

type StallClock = Pick<Clock, 'nowMs' | 'stalls'>;

/** Returns the most by which a late read can have prolonged the time from `sentMs` to `atMs`. Call it while handling that read. */
export function lateReadMs({ nowMs, stalls }: StallClock, sentMs: number, atMs: number): number {
  return stalls === undefined ? 0 : Math.max(0, atMs - Math.max(sentMs, stalls.unreadSinceMs(nowMs())));
}

export function indirectDelayMs({ nowMs, stalls }: StallClock, sentMs: number, atMs: number): number {
  return Math.max(0, Math.min(atMs - sentMs, stalls?.indirectDelayMs?.(sentMs, atMs, nowMs()) ?? 0));
}

/** Returns the time for which the worker has been stalled so far. */
export const stalledMs = ({ nowMs, stalls }: StallClock): number => stalls?.totalMs(nowMs()) ?? 0;

/**
 * Node's timers count whole milliseconds, and both their start and their length are rounded. Even in an idle process,
 * they therefore fire up to 2 ms late, plus the time that the kernel needs to wake the process.
 */
export const TIMER_GRANULARITY_MS = 2.5;

/**
 * Returns the time from which to measure an action that has waited for a timer, if its protocol cannot separate the generator's
 * delay from the target's. An action that starts within the timer's granularity is on time. A longer delay counts in full (P8).
 */
export const startAfterTimerMs = (dueMs: number, nowMs: number): number => (nowMs - dueMs <= TIMER_GRANULARITY_MS ? nowMs : dueMs);
