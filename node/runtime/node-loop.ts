// The node's event loop: passes one event at a time through the core, and performs its effects before the next. Local
// events go first and are never dropped, because they are not retried and the core's own requests limit their number.
// Messages from peers wait in the inbox (inbox.ts), are decoded when their turn comes, and may be dropped, because
// anti-entropy repairs the loss.
//
// Events are timestamped when they are processed, not when they arrive, so that leases are checked against the current
// time even after a backlog or a pause. Any exception is a bug: the loop stops permanently and calls `onInternalError`.

import type { Effects, EventDraft, NodeEvent } from '../core/events.ts';
import type { NodeId } from '../core/messages.ts';
import type { RuntimeClock } from './dependencies.ts';
import { Inbox } from './inbox.ts';

/** Decodes and verifies a received message. Returns null if it is rejected. */
export type DecodeMessage = () => EventDraft | null;

export interface NodeLoopInit {
  readonly clock: RuntimeClock;
  readonly step: (event: NodeEvent) => Effects;
  /** Returns the local time of the core's next wakeup. */
  readonly wakeAtMs: () => number;
  /** Resolves once every effect is initiated: local entries are synced and messages are queued. */
  readonly perform: (effects: Effects) => Promise<void>;
  /** Messages from voters are processed before those from other peers. */
  readonly isVoter: (peer: NodeId) => boolean;
  /** While this is true, the loop ticks only at the core's wakeup times, and at least every RELAXED_TICK_MS_MAX. */
  readonly isRelaxed?: () => boolean;
  readonly onInternalError: (error: unknown) => void;
}

/** The core gets a tick at least this often. */
const TICK_MS_MAX = 50;
const RELAXED_TICK_MS_MAX = 250;
/** Minimum tick interval, so that a wakeup time in the past cannot cause a busy loop. */
const TICK_MS_MIN = 2;
/** After processing for this long, the loop yields so that sockets are read, because a heartbeat may be waiting. */
const TURN_MS = 10;
/** If other work takes longer than TURN_MS, the loop gets an equal time slice, up to this limit, so that it is not starved. */
const TURN_MS_MAX = 250;
/** Bytes charged to a peer for each entry and each version vector element that it makes this node send. */
const ENTRY_BYTES = 128;
const VECTOR_ELEMENT_BYTES = 32;
/** A change this large relative to the monotonic clock means that the wall clock was stepped. */
const JUMP_MS_MIN = 500;

/** Estimates the size of the responses. A request of a few bytes can ask for hundreds of entries or the whole version vector. */
function responseBytes({ send }: Effects): number {
  let bytes = 0;
  for (const { message } of send) {
    if (message.type === 'entries') bytes += message.entries.length * ENTRY_BYTES;
    if (message.type === 'have') bytes += Object.keys(message.have).length * VECTOR_ELEMENT_BYTES;
  }
  return bytes;
}

/** Returns a function that reports whether the wall clock was stepped since its last call. */
function watchWallClock(clock: RuntimeClock): () => EventDraft[] {
  let wallOffsetMs = clock.wallMs() - clock.nowMs();
  return () => {
    const beforeMs = clock.nowMs();
    const currentOffsetMs = clock.wallMs() - beforeMs;
    // A pause between the two readings would otherwise look like a clock step.
    if (clock.nowMs() - beforeMs > JUMP_MS_MIN / 2) return [];
    const byMs = Math.round(currentOffsetMs - wallOffsetMs);
    if (Math.abs(byMs) < JUMP_MS_MIN) return [];
    wallOffsetMs = currentOffsetMs;
    return [{ type: 'clock-jumped', byMs }];
  };
}

export function createNodeLoop(init: NodeLoopInit) {
  const { clock, isRelaxed } = init;
  const tickMsMax = (): number => (isRelaxed?.() === true ? RELAXED_TICK_MS_MAX : TICK_MS_MAX);
  const inbox = new Inbox<DecodeMessage>(init.isVoter);
  const localEvents: EventDraft[] = [];
  let isTurnAwaited = false;
  let isPumping = false;
  let isStopped = false;
  let isPaused = false;
  let tickedAtMs = clock.nowMs();
  let cancelTick: () => void = () => {};
  const detectClockJump = watchWallClock(clock);

  const failLoop = (error: unknown): void => {
    if (isStopped) return;
    stop();
    init.onInternalError(error);
  };

  const stop = (): void => {
    isStopped = true;
    cancelTick();
  };

  const scheduleTick = (): void => {
    cancelTick();
    const waitMs = Math.min(tickMsMax(), Math.max(TICK_MS_MIN, init.wakeAtMs() - clock.nowMs()));
    cancelTick = clock.after(waitMs, () => {
      localEvents.push(...detectClockJump(), { type: 'tick' });
      pump();
    });
  };

  const stepOne = async (draft: EventDraft): Promise<void> => {
    const event = { ...draft, nowMs: clock.nowMs() };
    if (event.type === 'tick') tickedAtMs = event.nowMs;
    const effects = init.step(event);
    if (event.type === 'message') inbox.charge(event.from, responseBytes(effects));
    await init.perform(effects);
  };

  /** During a flood, the timer's tick would wait behind the backlog, which would delay lease handling. */
  const isTickOverdue = (): boolean => clock.nowMs() - tickedAtMs > tickMsMax();

  const drain = async (): Promise<void> => {
    let yieldAtMs = clock.nowMs() + TURN_MS;
    while (!isStopped && !isPaused) {
      const next = localEvents.shift() ?? inbox.take(clock.nowMs());
      if (next === null) return;
      const event = typeof next === 'function' ? next() : next;
      if (event?.type !== 'tick' && isTickOverdue()) await stepOne({ type: 'tick' });
      if (event !== null && !isStopped) await stepOne(event);
      const yieldedAtMs = clock.nowMs();
      if (yieldedAtMs < yieldAtMs) continue;
      await clock.turn();
      yieldAtMs = clock.nowMs() + Math.min(TURN_MS_MAX, Math.max(TURN_MS, clock.nowMs() - yieldedAtMs));
    }
  };

  const pump = (): void => {
    if (isPumping || isStopped || isPaused) return;
    isPumping = true;
    drain()
      .catch(failLoop)
      .finally(() => {
        isPumping = false;
        if (localEvents.length > 0) pump();
        if (!isStopped) scheduleTick();
      });
  };

  /** Read all sockets first. Processing each message as it is read would let the kernel decide the order. */
  const pumpAfterTurn = (): void => {
    if (isTurnAwaited) return;
    isTurnAwaited = true;
    void clock.turn().then(() => {
      isTurnAwaited = false;
      pump();
    });
  };

  scheduleTick();
  return {
    /** Enqueues a local event. Returns false if the loop has stopped. */
    push(event: EventDraft): boolean {
      if (isStopped) return false;
      localEvents.push(event);
      pump();
      return true;
    },
    /** Enqueues a message from a peer. Returns false if it was dropped. */
    receive(from: NodeId, sizeBytes: number, decode: DecodeMessage): boolean {
      if (isStopped || isPaused || !inbox.add(from, sizeBytes, decode, clock.nowMs())) return false;
      pumpAfterTurn();
      return true;
    },
    dropped: (): number => inbox.dropped,
    /** Simulates a paused process: for `forMs`, processes no events and drops incoming messages. */
    pause(forMs: number): void {
      isPaused = true;
      clock.after(forMs, () => {
        isPaused = false;
        pump();
      });
    },
    stop,
  };
}

export type NodeLoop = ReturnType<typeof createNodeLoop>;
