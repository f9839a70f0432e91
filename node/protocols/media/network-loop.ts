// Schedules the passes of a network's loop. A wake-up costs as much as dozens of packets, so one pass should serve many.
// Each group of sockets says how long its packets may wait. While they arrive faster than that, they are read on a
// timer, together with the tasks where possible. Otherwise the kernel wakes the loop for a packet, and the timer for the
// next task, so an idle process runs no passes. Kernel timestamps keep the arrival times accurate in both cases.

import type { NetworkTask } from './packet-batch.ts';

/** The timer fires at most this often, and a read is postponed by at most this long to share the pass of a task. */
const TICK_MS = 1;
/** At this many packets per pass, the next read waits for two ticks, because a wake-up costs as much as these packets. */
const BUSY_PACKETS = 32;
/** Maximum sleep, after which distant due times are checked again. */
const SLEEP_MS_MAX = 1_000;

/** Sockets that are read together. */
export interface SocketGroup {
  /** How long a packet may wait to be read while others keep arriving. */
  readonly delayMs: number;
  /** The packets that the last pass received. */
  readonly passPackets: number;
  /** Starts or stops the kernel's wake-ups for incoming packets. Repeated calls have no effect. */
  watch(isWatching: boolean): void;
}

export interface NetworkLoopInit {
  readonly nowMs: () => number;
  /** Receives available packets and sends queued ones. Returns true if more remain. */
  readonly work: () => boolean;
  /** Empty if the sockets deliver packets themselves. */
  readonly groups: readonly SocketGroup[];
}

/** A timer that calls `NetworkLoop.onTimer` once. Starting it again replaces the previous time. */
export interface LoopTimer {
  start(waitMs: number): void;
  stop(): void;
}

export class NetworkLoop {
  readonly #nowMs: () => number;
  readonly #work: () => boolean;
  readonly #readers: { readonly group: SocketGroup; lastReadMs: number; isPolling: boolean; expectsBurst: boolean }[];
  readonly #nodeTimer = createNodeTimer(() => this.onTimer());
  #timer = this.#nodeTimer;
  /** When the timer will fire (Infinity if it is stopped), and when it was last due. */
  #timerMs = Number.POSITIVE_INFINITY;
  #firedMs = Number.NEGATIVE_INFINITY;
  #tasks: readonly NetworkTask[] = [];
  #immediate: NodeJS.Immediate | null = null;
  #isInPass = false;
  #isWoken = false;
  #openCount = 0;

  constructor({ nowMs, work, groups }: NetworkLoopInit) {
    this.#nowMs = nowMs;
    this.#work = work;
    this.#readers = groups.map((group) => ({ group, lastReadMs: Number.NEGATIVE_INFINITY, isPolling: false, expectsBurst: false }));
  }

  get isInPass(): boolean {
    return this.#isInPass;
  }

  addTask(task: NetworkTask): () => void {
    this.#tasks = [...this.#tasks, task];
    this.wake();
    return () => {
      this.#tasks = this.#tasks.filter((each) => each !== task);
      this.#stopIfUnused();
    };
  }

  /** Sets the number of open sockets. With none open and no tasks, the loop lets the process exit. */
  setOpen(count: number): void {
    this.#openCount = count;
    this.wake();
    this.#stopIfUnused();
  }

  /** Replaces the timer, or returns to Node's if `timer` is null. The next pass starts it. */
  setTimer(timer: LoopTimer | null): void {
    this.#startTimer(Number.POSITIVE_INFINITY);
    this.#timer = timer ?? this.#nodeTimer;
  }

  wake(): void {
    if (this.#isInPass) this.#isWoken = true;
    else this.#immediate ??= setImmediate(this.runPass);
  }

  /** Starts reading a group on the timer, because a burst of packets is about to arrive. It never postpones a pass. */
  expectBurst(group: SocketGroup): void {
    const reader = this.#readers.find((each) => each.group === group);
    if (reader === undefined || this.#isInPass || this.#openCount === 0) return;
    reader.expectsBurst = true;
    if (reader.isPolling) return;
    const nowMs = this.#nowMs();
    reader.isPolling = true;
    reader.lastReadMs = nowMs;
    group.watch(false);
    this.#startTimer(Math.min(this.#timerMs, nowMs + group.delayMs), nowMs);
  }

  readonly onTimer = (): void => {
    this.#firedMs = this.#timerMs;
    // The timer has to be started or stopped again, whatever the next time is.
    this.#timerMs = Number.NaN;
    this.runPass();
  };

  readonly runPass = (): void => {
    if (this.#isInPass) return;
    this.#cancelImmediate();
    this.#isInPass = true;
    this.#isWoken = false;
    let taskMs = Number.POSITIVE_INFINITY;
    let hasMore = false;
    try {
      const startMs = this.#nowMs();
      for (const task of this.#tasks) taskMs = Math.min(taskMs, task(startMs));
      hasMore = this.#work();
    } finally {
      this.#isInPass = false;
      if (hasMore || this.#isWoken) this.wake();
      this.#schedule(taskMs);
    }
  };

  #schedule(taskMs: number): void {
    const nowMs = this.#nowMs();
    let readMs = Number.POSITIVE_INFINITY;
    for (const reader of this.#readers) {
      const { delayMs, passPackets } = reader.group;
      const isFrequent = passPackets * delayMs > nowMs - reader.lastReadMs;
      if (passPackets > 0) reader.lastReadMs = nowMs;
      // An expected burst is no sign that more packets follow, and a read that finds none would waste a wake-up.
      const isBurstRead = reader.expectsBurst && passPackets > 0;
      reader.isPolling = (reader.isPolling || isFrequent) && !isBurstRead && nowMs - reader.lastReadMs < delayMs && this.#openCount > 0;
      reader.expectsBurst &&= reader.isPolling;
      reader.group.watch(!reader.isPolling);
      if (reader.isPolling) readMs = Math.min(readMs, nowMs + Math.max(delayMs, passPackets < BUSY_PACKETS ? 0 : 2 * TICK_MS));
    }
    // The timer may have fired before its time, after the longest sleep.
    const tickMs = this.#firedMs <= nowMs ? this.#firedMs + TICK_MS : nowMs + TICK_MS;
    this.#startTimer(taskMs <= readMs + TICK_MS ? Math.max(taskMs, tickMs) : readMs, nowMs);
  }

  #startTimer(atMs: number, nowMs = 0): void {
    if (atMs === this.#timerMs) return;
    this.#timerMs = atMs;
    if (atMs === Number.POSITIVE_INFINITY) this.#timer.stop();
    else this.#timer.start(Math.min(SLEEP_MS_MAX, atMs - nowMs));
  }

  #cancelImmediate(): void {
    if (this.#immediate !== null) clearImmediate(this.#immediate);
    this.#immediate = null;
  }

  #stopIfUnused(): void {
    if (this.#openCount > 0 || this.#tasks.length > 0) return;
    this.#cancelImmediate();
    this.#startTimer(Number.POSITIVE_INFINITY);
  }
}

function createNodeTimer(onFired: () => void): LoopTimer {
  let timeout: NodeJS.Timeout | undefined;
  return {
    start(waitMs) {
      clearTimeout(timeout);
      timeout = setTimeout(onFired, Math.max(1, Math.ceil(waitMs)));
    },
    stop: () => clearTimeout(timeout),
  };
}
