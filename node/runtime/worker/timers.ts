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
  const heap = new TimerHeap();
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
    const first = heap.first();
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
      const first = heap.first();
      if (first === undefined) return;
      if (first.callback !== null) {
        const firedMs = nowMs();
        const lateMs = firedMs - first.atMs;
        if (lateMs < 0 || (fired > 0 && firedMs > untilMs)) break;
        onFired(lateMs);
      } else cancelled--;
      heap.pop();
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
    heap.push(entry);
    arm();
    return entry;
  };
  const cancel = (entry: TimerEntry): void => {
    if (entry.callback === null) return;
    entry.callback = null;
    cancelled++;
    // Canceled entries stay in the heap until they reach the top. Once they are the majority, the heap is rebuilt
    // without them.
    if (cancelled > 1000 && cancelled > heap.size / 2) {
      cancelled = 0;
      heap.retain(({ callback }) => callback !== null);
    }
  };
  return {
    nowMs,
    at,
    cancel,
    until: createUntil(nowMs, at, cancel),
    waiting: () => heap.size - cancelled,
    close() {
      disarm();
      heap.retain(() => false);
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

/** A binary heap of entries. It compares copies of their due times, because reading each entry's own is a cache miss. */
class TimerHeap {
  #entries: TimerEntry[] = [];
  #timesMs: number[] = [];

  get size(): number {
    return this.#entries.length;
  }

  first(): TimerEntry | undefined {
    return this.#entries[0];
  }

  push(entry: TimerEntry): void {
    const { atMs } = entry;
    let index = this.#entries.length;
    this.#entries.push(entry);
    this.#timesMs.push(atMs);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!this.#isBefore(index, parent)) break;
      this.#swap(index, parent);
      index = parent;
    }
  }

  pop(): void {
    const entries = this.#entries;
    const timesMs = this.#timesMs;
    const last = entries.length - 1;
    let index = 0;
    for (let child = 1; child < last; child = 2 * index + 1) {
      if (child + 1 < last && this.#isBefore(child + 1, child)) child++;
      if (!this.#isBefore(child, last)) break;
      this.#move(child, index);
      index = child;
    }
    this.#move(last, index);
    entries.pop();
    timesMs.pop();
  }

  #isBefore(left: number, right: number): boolean {
    const leftMs = this.#timesMs[left] as number;
    const rightMs = this.#timesMs[right] as number;
    return leftMs === rightMs ? (this.#entries[left] as TimerEntry).order < (this.#entries[right] as TimerEntry).order : leftMs < rightMs;
  }

  #move(from: number, to: number): void {
    this.#entries[to] = this.#entries[from] as TimerEntry;
    this.#timesMs[to] = this.#timesMs[from] as number;
  }

  #swap(one: number, other: number): void {
    const entry = this.#entries[one] as TimerEntry;
    const atMs = this.#timesMs[one] as number;
    this.#move(other, one);
    this.#entries[other] = entry;
    this.#timesMs[other] = atMs;
  }

  retain(isKept: (entry: TimerEntry) => boolean): void {
    const kept = this.#entries.filter(isKept);
    this.#entries = [];
    this.#timesMs = [];
    for (const entry of kept) this.push(entry);
  }
}
