// Schedules all of a worker's timers by absolute due time, with a binary heap and a single setTimeout for the earliest
// entry. A session's start, stop and think times each cost one small object instead of a native timer. All scheduled
// work passes through here, so this is also where the generator's lateness is measured (P8).

import type { Clock, TimerEntry } from '../../base/clock.ts';

export interface Timers extends Clock {
  readonly waiting: () => number;
  readonly close: () => void;
}

export interface TimersInit {
  readonly nowMs: () => number;
  /** Receives each entry's lateness in milliseconds. */
  readonly onFired: (lateMs: number) => void;
  /** Receives exceptions from callbacks. The other timers continue. */
  readonly onError: (error: unknown) => void;
}

/**
 * Sockets are served after this many entries or this much time. Most of an entry's work runs in promise callbacks, so
 * one event loop iteration takes a few times as long.
 */
const BATCH_MAX = 500;
const BATCH_MS_MAX = 3;
/** setTimeout overflows beyond 24.8 days, and an idle wakeup once per hour is harmless. */
const SLEEP_MS_MAX = 3_600_000;

export function createTimers({ nowMs, onFired, onError }: TimersInit): Timers {
  const heap: TimerEntry[] = [];
  let nextSequence = 0;
  let cancelled = 0;
  let timeout: NodeJS.Timeout | null = null;
  let immediate: NodeJS.Immediate | null = null;
  let armedForMs = Number.POSITIVE_INFINITY;

  const disarm = (): void => {
    if (timeout !== null) clearTimeout(timeout);
    if (immediate !== null) clearImmediate(immediate);
    timeout = null;
    immediate = null;
    armedForMs = Number.POSITIVE_INFINITY;
  };
  const arm = (): void => {
    const first = heap[0];
    if (first === undefined || first.atMs >= armedForMs) return;
    disarm();
    armedForMs = first.atMs;
    const sleepMs = first.atMs - nowMs();
    if (sleepMs <= 0) immediate = setImmediate(fire);
    else timeout = setTimeout(fire, Math.min(SLEEP_MS_MAX, Math.ceil(sleepMs)));
  };
  const fire = (): void => {
    timeout = null;
    immediate = null;
    // Callbacks that add entries must not arm a timer for an entry that this batch is about to fire.
    armedForMs = Number.NEGATIVE_INFINITY;
    try {
      fireBatch();
    } finally {
      armedForMs = Number.POSITIVE_INFINITY;
      arm();
    }
  };
  const fireBatch = (): void => {
    const untilMs = nowMs() + BATCH_MS_MAX;
    for (let fired = 0; fired < BATCH_MAX; fired++) {
      const first = heap[0];
      if (first === undefined) return;
      if (first.callback !== null) {
        const firedMs = nowMs();
        const lateMs = firedMs - first.atMs;
        if (lateMs < 0 || (fired > 0 && firedMs > untilMs)) break;
        onFired(lateMs);
      } else cancelled--;
      pop(heap);
      const { callback } = first;
      first.callback = null;
      try {
        callback?.();
      } catch (error) {
        onError(error);
      }
    }
  };
  const at = (atMs: number, callback: () => void): TimerEntry => {
    const entry: TimerEntry = { atMs, order: nextSequence++, callback };
    push(heap, entry);
    arm();
    return entry;
  };
  const cancel = (entry: TimerEntry): void => {
    if (entry.callback === null) return;
    entry.callback = null;
    cancelled++;
    // Canceled entries stay in the heap until they reach the top. Once they are the majority, the heap is rebuilt
    // without them.
    if (cancelled > 1000 && cancelled > heap.length / 2) {
      cancelled = 0;
      rebuild(heap);
    }
  };
  return {
    nowMs,
    at,
    cancel,
    until: createUntil(nowMs, at, cancel),
    waiting: () => heap.length - cancelled,
    close() {
      disarm();
      heap.length = 0;
    },
  };
}

/** A pending `until`. The waits of one signal form a ring, because a Set would allocate a new table in the old generation after every wait. */
class Wait {
  previous: Wait = this;
  next: Wait = this;
  entry: TimerEntry | null = null;
  resolve: ((outcome: 'due' | 'aborted') => void) | null = null;

  insertBefore(other: Wait): void {
    this.previous = other.previous;
    this.next = other;
    other.previous.next = this;
    other.previous = this;
  }

  end(outcome: 'due' | 'aborted' = 'due'): void {
    this.previous.next = this.next;
    this.next.previous = this.previous;
    this.resolve?.(outcome);
  }
}

/** Implements Clock.until on the heap, with one abort listener per signal, however often its endpoint waits. */
function createUntil(nowMs: () => number, at: Timers['at'], cancel: Timers['cancel']): Clock['until'] {
  /** Each ring starts with an empty element. */
  const rings = new WeakMap<AbortSignal, Wait>();
  const onAbort = (event: Event): void => {
    const ring = rings.get(event.target as AbortSignal) as Wait;
    for (let wait = ring.next; wait.entry !== null; wait = ring.next) {
      cancel(wait.entry);
      wait.end('aborted');
    }
  };
  const ringOf = (signal: AbortSignal): Wait => {
    let ring = rings.get(signal);
    if (ring === undefined) {
      ring = new Wait();
      rings.set(signal, ring);
      signal.addEventListener('abort', onAbort, { once: true });
    }
    return ring;
  };
  return (atMs, signal) => {
    if (signal?.aborted) return Promise.resolve('aborted');
    if (atMs <= nowMs()) return Promise.resolve('due');
    const wait = new Wait();
    wait.entry = at(atMs, wait.end.bind(wait));
    if (signal !== undefined) wait.insertBefore(ringOf(signal));
    return new Promise((resolve) => {
      wait.resolve = resolve;
    });
  };
}

const isBefore = (left: TimerEntry, right: TimerEntry): boolean =>
  left.atMs < right.atMs || (left.atMs === right.atMs && left.order < right.order);

function push(heap: TimerEntry[], entry: TimerEntry): void {
  let index = heap.length;
  heap.push(entry);
  while (index > 0) {
    const parent = (index - 1) >> 1;
    const parentEntry = heap[parent] as TimerEntry;
    if (!isBefore(entry, parentEntry)) break;
    heap[index] = parentEntry;
    index = parent;
  }
  heap[index] = entry;
}

function pop(heap: TimerEntry[]): void {
  const last = heap.pop() as TimerEntry;
  if (heap.length > 0) siftDown(heap, 0, last);
}

/** Sifts `entry` down from position `from`. */
function siftDown(heap: TimerEntry[], from: number, entry: TimerEntry): void {
  let index = from;
  for (;;) {
    let child = 2 * index + 1;
    if (child >= heap.length) break;
    if (child + 1 < heap.length && isBefore(heap[child + 1] as TimerEntry, heap[child] as TimerEntry)) child++;
    if (!isBefore(heap[child] as TimerEntry, entry)) break;
    heap[index] = heap[child] as TimerEntry;
    index = child;
  }
  heap[index] = entry;
}

function rebuild(heap: TimerEntry[]): void {
  const kept = heap.filter((entry) => entry.callback !== null);
  heap.length = 0;
  for (const entry of kept) push(heap, entry);
}
