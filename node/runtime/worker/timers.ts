// Schedules all of a worker's timers by absolute due time, with a binary heap and a single setTimeout for the earliest
// entry. A session's start, stop and think times each cost one small object instead of a native timer. All scheduled
// work passes through here, so this is also where the generator's lateness is measured (P8).

import type { Clock, TimerEntry, TimerKind } from '../../base/clock.ts';
import { CatchUp, ON_TIME_MS } from './catch-up.ts';
import { HEARTBEAT_MS, StallMonitor } from './stall-monitor.ts';
import { TimerHeap } from './timer-heap.ts';

export interface Timers extends Clock {
  /** Returns whether load that is due at this time may start, or must wait for a timer of the kind `load`. */
  readonly mayStart: (dueMs: number) => boolean;
  readonly waiting: () => number;
  readonly close: () => void;
}

export interface TimersInit {
  readonly nowMs: () => number;
  /** Receives each entry's lateness in milliseconds. */
  readonly onFired: (lateMs: number) => void;
  /** Receives exceptions from callbacks. The other timers continue. */
  readonly onError: (error: unknown) => void;
  readonly monitorsStalls?: boolean;
  /** Receives the lateness of each beat of the stall monitor. */
  readonly onLoopDelay?: (delayMs: number, nowMs: number) => void;
}

interface Entry extends TimerEntry {
  kind: TimerKind | undefined;
  /** Set once the entry has been put back on purpose, which does not count as lateness. */
  isPostponed: boolean;
}

/**
 * Sockets are served after this many entries or this much time. Most of an entry's work runs in promise callbacks, so
 * one event loop iteration takes a few times as long.
 */
const BATCH_MAX = 500;
const BATCH_MS_MAX = 3;
/** Sending is cheaper than serving, so a longer run of requests would queue in the target. Reading the responses spaces them out. */
const LOAD_BATCH_MAX = 8;
const SPACED_LATENESS_MS_MAX = 100;
/** setTimeout overflows beyond 24.8 days, and an idle wakeup once per hour is harmless. */
const SLEEP_MS_MAX = 3_600_000;
/** A target that sends without a pause must not hold up every timeout. */
const TIMEOUT_WAIT_MS_MAX = 1000;

export const createTimers = (init: TimersInit): Timers => new HeapTimers(init);

/**
 * Calls back when no promise job is pending. A timer cannot ensure that, because sockets are also read in a batch of timers
 * and in native callbacks, after which Node runs no such jobs. It always runs them between two immediates.
 */
export function afterPromiseJobs(callback: () => void): void {
  setImmediate(() => {});
  setImmediate(callback);
}

/** Its public functions are fields, because callers pass them on. */
class HeapTimers implements Timers {
  readonly nowMs: () => number;
  readonly until: Clock['until'];
  readonly stalls: StallMonitor | undefined;
  readonly #init: TimersInit;
  readonly #heap = new TimerHeap<Entry>();
  readonly #catchUp = new CatchUp();
  readonly #heartbeat: NodeJS.Timeout | undefined;
  #nextOrder = 0;
  /** The entries with a lower order were set before the latest stall. */
  #orderAfterStall = 0;
  #canceledCount = 0;
  #timeout: NodeJS.Timeout | undefined;
  #immediate: NodeJS.Immediate | undefined;
  #armedForMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(init: TimersInit) {
    const stalls = init.monitorsStalls ? new StallMonitor(init.nowMs()) : undefined;
    this.#init = init;
    this.nowMs = init.nowMs;
    this.until = createUntil(this, (dueMs) => this.#mayResume(dueMs));
    this.stalls = stalls;
    this.#heartbeat = stalls && setInterval(() => this.#beat(stalls), HEARTBEAT_MS).unref();
  }

  readonly at = (atMs: number, callback: () => void, kind?: TimerKind): TimerEntry => {
    const entry: Entry = { atMs, order: this.#nextOrder++, callback, kind, isPostponed: false };
    // A time that has already passed is no sign of a stall, because the target may have held the load back.
    this.#heap.push(entry, kind === 'load' ? Math.max(atMs, this.nowMs()) : atMs);
    this.#arm();
    return entry;
  };

  readonly cancel = (entry: TimerEntry): void => {
    if (entry.callback === null) return;
    entry.callback = null;
    this.#canceledCount++;
    // Canceled entries stay in the heap until they reach the top. Once they are the majority, the heap is rebuilt
    // without them.
    if (this.#canceledCount > 1000 && this.#canceledCount > this.#heap.size / 2) {
      this.#canceledCount = 0;
      this.#heap.retain(({ callback }) => callback !== null);
    }
  };

  readonly mayStart = (dueMs: number): boolean => {
    const nowMs = this.nowMs();
    return this.#releaseMs(dueMs, this.#nextOrder, nowMs) <= nowMs;
  };

  /** A think time can end during a stall although its response is read only afterwards, so no timer has noticed the stall. */
  #mayResume(dueMs: number): boolean {
    const nowMs = this.nowMs();
    if (dueMs > nowMs) return false;
    if (this.stalls !== undefined && this.stalls.unreadSinceMs(nowMs) < dueMs) this.#noteLateLoad(nowMs - dueMs, nowMs);
    return this.mayStart(dueMs);
  }

  readonly waiting = (): number => this.#heap.size - this.#canceledCount;

  readonly close = (): void => {
    this.#isClosed = true;
    clearInterval(this.#heartbeat);
    this.#disarm();
    this.#heap.retain(() => false);
  };

  #beat(stalls: StallMonitor): void {
    const nowMs = this.nowMs();
    const lateMs = stalls.beat(nowMs);
    this.#init.onLoopDelay?.(lateMs, nowMs);
  }

  #disarm(): void {
    clearTimeout(this.#timeout);
    clearImmediate(this.#immediate);
    this.#armedForMs = Number.POSITIVE_INFINITY;
  }

  #arm(): void {
    const { firstMs } = this.#heap;
    if (firstMs >= this.#armedForMs) return;
    this.#disarm();
    this.#armedForMs = firstMs;
    const sleepMs = firstMs - this.nowMs();
    if (sleepMs <= 0) this.#immediate = setImmediate(this.#fire);
    else this.#timeout = setTimeout(this.#fire, Math.min(SLEEP_MS_MAX, Math.ceil(sleepMs)));
  }

  readonly #fire = (): void => {
    this.#timeout = undefined;
    this.#immediate = undefined;
    // Callbacks that add entries must not arm a timer for an entry that this batch is about to fire.
    this.#armedForMs = Number.NEGATIVE_INFINITY;
    try {
      this.#fireBatch();
    } finally {
      this.#armedForMs = Number.POSITIVE_INFINITY;
      this.#arm();
    }
  };

  #fireBatch(): void {
    const heap = this.#heap;
    const untilMs = this.nowMs() + BATCH_MS_MAX;
    // A worker that is far behind, for example because its sockets keep it busy, must not fall behind further.
    const loadMax = untilMs - heap.firstMs > SPACED_LATENESS_MS_MAX ? BATCH_MAX : LOAD_BATCH_MAX;
    let loadCount = 0;
    for (let fired = 0; fired < BATCH_MAX && loadCount < loadMax; fired++) {
      const first = heap.first();
      if (first === undefined) return;
      if (first.callback === null) {
        this.#canceledCount--;
        heap.pop();
        continue;
      }
      const nowMs = this.nowMs();
      const lateMs = nowMs - heap.firstMs;
      if (lateMs < 0 || (fired > 0 && nowMs > untilMs)) break;
      if (!first.isPostponed) this.#init.onFired(lateMs);
      heap.pop();
      if (first.kind === 'load') this.#startLoad(first, lateMs, nowMs);
      else if (first.kind === 'timeout') this.#awaitReads(first, nowMs + TIMEOUT_WAIT_MS_MAX);
      else this.#call(first);
      // Load that is scheduled for the same instant stays together.
      if (first.kind === 'load' && first.callback === null && heap.firstMs !== first.atMs) loadCount++;
    }
  }

  #call(entry: Entry): void {
    const { callback } = entry;
    entry.callback = null;
    try {
      callback?.();
    } catch (error) {
      this.#init.onError(error);
    }
  }

  #noteLateLoad(lateMs: number, nowMs: number): void {
    if (lateMs > ON_TIME_MS && this.#catchUp.noteStall(lateMs, nowMs)) this.#orderAfterStall = this.#nextOrder;
  }

  #startLoad(entry: Entry, lateMs: number, nowMs: number): void {
    this.#noteLateLoad(lateMs, nowMs);
    const releaseMs = this.#releaseMs(entry.atMs, entry.order, nowMs);
    if (releaseMs <= nowMs) return this.#call(entry);
    // Load that is late as a whole, such as a single request, does not queue behind itself.
    this.stalls?.noteCatchUp(this.#catchUp.stallMs, this.#catchUp.startMs);
    this.#postpone(entry, releaseMs);
  }

  /** Load that was scheduled after the stall and is on time is not part of the backlog. */
  #releaseMs(dueMs: number, order: number, nowMs: number): number {
    return order < this.#orderAfterStall || nowMs - dueMs > ON_TIME_MS ? this.#catchUp.releaseMs(dueMs) : dueMs;
  }

  /** The event loop polls the sockets between a timer and the immediate that it sets. */
  #awaitReads(entry: Entry, latestMs: number): void {
    const afterPoll = (): void => {
      if (this.#isClosed) return;
      const nowMs = this.nowMs();
      const mayBeUnread = this.stalls !== undefined && this.stalls.unreadSinceMs(nowMs) < entry.atMs;
      if (mayBeUnread && entry.callback !== null && nowMs < latestMs) return this.#awaitReads(entry, latestMs);
      entry.kind = undefined;
      this.#postpone(entry, nowMs);
    };
    setTimeout(() => setImmediate(afterPoll));
  }

  #postpone(entry: Entry, untilMs: number): void {
    entry.isPostponed = true;
    this.#heap.push(entry, untilMs);
    this.#arm();
  }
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
function createUntil({ nowMs, at, cancel }: Pick<Timers, 'nowMs' | 'at' | 'cancel'>, mayStart: Timers['mayStart']): Clock['until'] {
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
  return (atMs, signal, kind) => {
    if (signal?.aborted) return Promise.resolve('aborted');
    if (kind === 'load' ? mayStart(atMs) : kind === undefined && atMs <= nowMs()) return Promise.resolve('due');
    const wait = new Wait();
    wait.entry = at(atMs, wait.end.bind(wait), kind);
    if (signal !== undefined) wait.insertBefore(ringOf(signal));
    return new Promise((resolve) => {
      wait.resolve = resolve;
    });
  };
}
