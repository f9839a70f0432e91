// Schedules the passes of a network's loop. The next pass runs immediately while packets are left over, and on a timer
// while packets arrive faster than one per millisecond or a task is due soon, so that one pass serves many. Otherwise
// the kernel wakes the loop for a packet, and a timer for the next task. A busy process runs about 1,000 passes per
// second (half that if it only receives), and an idle one runs none.

import type { NetworkTask } from './packet-batch.ts';

/** Passes closer together than this mean that packets arrive fast enough to be worth batching. */
const CLOSE_PASSES_MS = 1;
/** How long to stay on the timer before trying wake-ups again. Starting and stopping the watch costs 3 µs. */
const POLLING_MS = 20;
/**
 * At this many packets per pass, the next pass waits an extra millisecond unless a task is due, because a wake-up costs
 * 60 µs, as much as these packets. Kernel timestamps keep the arrival times accurate.
 */
const BUSY_PACKETS = 32;
const BUSY_WAIT_MS = 2;
/** Maximum sleep, after which distant due times are checked again. */
const SLEEP_MS_MAX = 1_000;

export interface NetworkLoopInit {
  readonly nowMs: () => number;
  /** Receives available packets and sends queued ones. Returns true if more remain. */
  readonly work: () => boolean;
  /** Packets sent and received so far. */
  readonly packets: () => number;
  /** Starts or stops the kernel's wake-ups for incoming packets. Null if the sockets deliver packets themselves. */
  readonly watch: ((isWatching: boolean) => void) | null;
}

export interface NetworkLoop {
  readonly addTask: (task: NetworkTask) => () => void;
  readonly wake: () => void;
  readonly runPass: () => void;
  /** Sets the number of open sockets. With none open and no tasks, the loop lets the process exit. */
  readonly setOpen: (count: number) => void;
}

export function createNetworkLoop({ nowMs, work, packets, watch }: NetworkLoopInit): NetworkLoop {
  let tasks: readonly NetworkTask[] = [];
  let timer: NodeJS.Timeout | null = null;
  let immediate: NodeJS.Immediate | null = null;
  let isWatching = false;
  let isInPass = false;
  let isWoken = false;
  let openCount = 0;
  let lastPassMs = Number.NEGATIVE_INFINITY;
  let pollUntilMs = Number.NEGATIVE_INFINITY;

  function setWatching(shouldWatch: boolean): void {
    if (watch === null || shouldWatch === isWatching) return;
    isWatching = shouldWatch;
    watch(shouldWatch);
  }

  function cancel(): void {
    if (timer !== null) clearTimeout(timer);
    if (immediate !== null) clearImmediate(immediate);
    timer = null;
    immediate = null;
  }

  function schedule(hasMore: boolean, nextMs: number, passPackets: number): void {
    if (hasMore || isWoken) {
      immediate = setImmediate(runPass);
      return;
    }
    const nowAfterMs = nowMs();
    let waitMs = nextMs - nowAfterMs;
    if (openCount > 0 && watch !== null) {
      const isPolling = nowAfterMs < pollUntilMs || waitMs <= 1;
      setWatching(!isPolling);
      if (isPolling) waitMs = passPackets < BUSY_PACKETS ? 1 : Math.min(waitMs, BUSY_WAIT_MS);
    } else setWatching(false);
    if (waitMs < Number.POSITIVE_INFINITY) timer = setTimeout(runPass, Math.min(SLEEP_MS_MAX, Math.max(1, Math.ceil(waitMs))));
  }

  function runPass(): void {
    if (isInPass) return;
    cancel();
    isInPass = true;
    isWoken = false;
    let nextMs = Number.POSITIVE_INFINITY;
    let hasMore = false;
    const packetsBefore = packets();
    try {
      const startMs = nowMs();
      if (startMs - lastPassMs < CLOSE_PASSES_MS) pollUntilMs = startMs + POLLING_MS;
      lastPassMs = startMs;
      for (const task of tasks) nextMs = Math.min(nextMs, task(startMs));
      hasMore = work();
    } finally {
      isInPass = false;
      schedule(hasMore, nextMs, packets() - packetsBefore);
    }
  }

  function wake(): void {
    if (isInPass) isWoken = true;
    else if (immediate === null) immediate = setImmediate(runPass);
  }

  return {
    runPass,
    wake,
    addTask(task) {
      tasks = [...tasks, task];
      wake();
      return () => {
        tasks = tasks.filter((each) => each !== task);
        if (openCount === 0 && tasks.length === 0) cancel();
      };
    },
    setOpen(count) {
      openCount = count;
      if (count > 0) return wake();
      setWatching(false);
      if (tasks.length === 0) cancel();
    },
  };
}
