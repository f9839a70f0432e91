// Schedules the passes of a network's loop. The next pass runs immediately while packets are left over, and on a timer
// while packets arrive faster than one per millisecond or a task is due soon, so that one pass serves many. Otherwise
// the kernel wakes the loop for a packet, and a timer for the next task. A busy process runs about 1,000 passes per
// second (half that if it only receives), and an idle one runs none.

import type { TurnPart } from './packet-batch.ts';

/** Passes closer together than this mean that packets arrive fast enough to be worth batching. */
const CLOSE_TURNS_MS = 1;
/** How long to stay on the timer before trying wake-ups again. Starting and stopping the watch costs 3 µs. */
const TIMED_MS = 20;
/**
 * At this many packets per pass, the next pass waits an extra millisecond unless a task is due, because a wake-up costs
 * 60 µs, as much as these packets. Kernel timestamps keep the arrival times accurate.
 */
const BUSY_PACKETS = 32;
const BUSY_WAIT_MS = 2;
/** Maximum sleep, after which distant due times are checked again. */
const SLEEP_MS_MAX = 1_000;

export interface TurnsInit {
  readonly nowMs: () => number;
  /** Receives available packets and sends queued ones. Returns true if more remain. */
  readonly work: () => boolean;
  /** Packets sent and received so far. */
  readonly packets: () => number;
  /** Starts or stops the kernel's wake-ups for incoming packets. Null if the sockets deliver packets themselves. */
  readonly watch: ((isWatching: boolean) => void) | null;
}

export interface Turns {
  readonly join: (part: TurnPart) => () => void;
  readonly wake: () => void;
  readonly turn: () => void;
  /** Sets the number of open sockets. With none open and no tasks, the loop lets the process exit. */
  readonly setOpen: (count: number) => void;
}

export function createTurns({ nowMs, work, packets, watch }: TurnsInit): Turns {
  let parts: readonly TurnPart[] = [];
  let timer: NodeJS.Timeout | null = null;
  let immediate: NodeJS.Immediate | null = null;
  let isWatching = false;
  let isInTurn = false;
  let isWoken = false;
  let openCount = 0;
  let lastTurnMs = Number.NEGATIVE_INFINITY;
  let timedUntilMs = Number.NEGATIVE_INFINITY;

  function setWatching(wanted: boolean): void {
    if (watch === null || wanted === isWatching) return;
    isWatching = wanted;
    watch(wanted);
  }

  function cancel(): void {
    if (timer !== null) clearTimeout(timer);
    if (immediate !== null) clearImmediate(immediate);
    timer = null;
    immediate = null;
  }

  function schedule(hasMore: boolean, nextMs: number, turnPackets: number): void {
    if (hasMore || isWoken) {
      immediate = setImmediate(turn);
      return;
    }
    const nowAfterMs = nowMs();
    let waitMs = nextMs - nowAfterMs;
    if (openCount > 0 && watch !== null) {
      const isTimed = nowAfterMs < timedUntilMs || waitMs <= 1;
      setWatching(!isTimed);
      if (isTimed) waitMs = turnPackets < BUSY_PACKETS ? 1 : Math.min(waitMs, BUSY_WAIT_MS);
    } else setWatching(false);
    if (waitMs < Number.POSITIVE_INFINITY) timer = setTimeout(turn, Math.min(SLEEP_MS_MAX, Math.max(1, Math.ceil(waitMs))));
  }

  function turn(): void {
    if (isInTurn) return;
    cancel();
    isInTurn = true;
    isWoken = false;
    let nextMs = Number.POSITIVE_INFINITY;
    let hasMore = false;
    const packetsBefore = packets();
    try {
      const startMs = nowMs();
      if (startMs - lastTurnMs < CLOSE_TURNS_MS) timedUntilMs = startMs + TIMED_MS;
      lastTurnMs = startMs;
      for (const part of parts) nextMs = Math.min(nextMs, part(startMs));
      hasMore = work();
    } finally {
      isInTurn = false;
      schedule(hasMore, nextMs, packets() - packetsBefore);
    }
  }

  function wake(): void {
    if (isInTurn) isWoken = true;
    else if (immediate === null) immediate = setImmediate(turn);
  }

  return {
    turn,
    wake,
    join(part) {
      parts = [...parts, part];
      wake();
      return () => {
        parts = parts.filter((each) => each !== part);
        if (openCount === 0 && parts.length === 0) cancel();
      };
    },
    setOpen(count) {
      openCount = count;
      if (count > 0) return wake();
      setWatching(false);
      if (parts.length === 0) cancel();
    },
  };
}
