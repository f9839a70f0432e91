// The heart of a node process: one event at a time through the pure core, and its effects handed over before the next
// event. Events of this node's own parts go first and are never dropped, because nobody repeats them, and there are only
// as many of them as the core asked for. What other nodes sent waits in the inbox (inbox.ts) and is decoded when its
// turn comes. It may be dropped, because anti-entropy repairs it.
// An event is stamped when it is stepped, not when it arrived: leases must be
// judged by the time it is, also after a long queue or a pause. Any exception on the way is a fault of this program:
// the loop stops for good and tells its owner.

import type { Effects, NodeEvent } from '../core/events.ts';
import type { NodeId } from '../core/messages.ts';
import type { RuntimeClock } from './components.ts';
import { Inbox } from './inbox.ts';

type WithoutTime<E> = E extends NodeEvent ? Omit<E, 'nowMs'> : never;
/** An event before the loop has stamped it. */
export type EventDraft = WithoutTime<NodeEvent>;

/** Decodes and verifies a received message; null when it is refused. */
export type Decode = () => EventDraft | null;

export interface LoopInit {
  readonly clock: RuntimeClock;
  readonly step: (event: NodeEvent) => Effects;
  /** When the core wants to be called next, in the node's clock. */
  readonly wakeAtMs: () => number;
  /** Resolves when every effect is handed over (own entries synced, messages queued). */
  readonly perform: (effects: Effects) => Promise<void>;
  /** Messages of voters are stepped before those of other peers. */
  readonly isVoter: (peer: NodeId) => boolean;
  /** While this is true, the loop ticks only when the core asks for it, and at least every RELAXED_TICK_MS_MAX. */
  readonly isRelaxed?: () => boolean;
  readonly onFault: (error: unknown) => void;
}

export interface Loop {
  /** An event of this node's own parts. False when the loop has stopped. */
  readonly push: (event: EventDraft) => boolean;
  /** A message of another node. False when it was dropped. */
  readonly receive: (from: NodeId, sizeBytes: number, decode: Decode) => boolean;
  readonly dropped: () => number;
  /** Steps nothing for so long, and hears nobody: as if the process stood still. */
  readonly standStill: (forMs: number) => void;
  readonly stop: () => void;
}

/** The core is promised a tick at least this often. */
const TICK_MS_MAX = 50;
const RELAXED_TICK_MS_MAX = 250;
/** Never tighter than this, so that a wake-up time in the past cannot become a busy loop. */
const TICK_MS_MIN = 2;
/** After stepping for this long, the loop lets the process read its sockets, where a heartbeat may be waiting. */
const TURN_MS = 10;
/** If the other work of the process takes longer than that, the loop steps for as long, up to this, so it is not starved. */
const TURN_MS_MAX = 250;
/** What a peer is charged for each entry and each element of a version vector that it makes this node send. */
const ENTRY_BYTES = 128;
const VECTOR_ELEMENT_BYTES = 32;
/** A wall clock that moved this far against the monotonic one was set by somebody. */
const JUMP_MS_MIN = 500;

/** A request of a few bytes can ask for hundreds of entries or for the whole version vector. */
function answerBytes({ send }: Effects): number {
  let bytes = 0;
  for (const { message } of send) {
    if (message.type === 'entries') bytes += message.entries.length * ENTRY_BYTES;
    if (message.type === 'have') bytes += Object.keys(message.have).length * VECTOR_ELEMENT_BYTES;
  }
  return bytes;
}

/** The returned function reports when the wall clock was set since its last call. */
function watchWallClock(clock: RuntimeClock): () => EventDraft[] {
  let wallStepMs = clock.wallMs() - clock.nowMs();
  return () => {
    const beforeMs = clock.nowMs();
    const stepNow = clock.wallMs() - beforeMs;
    // A process that was stopped between the two readings would take its pause for a jump.
    if (clock.nowMs() - beforeMs > JUMP_MS_MIN / 2) return [];
    const byMs = Math.round(stepNow - wallStepMs);
    if (Math.abs(byMs) < JUMP_MS_MIN) return [];
    wallStepMs = stepNow;
    return [{ type: 'clock-jumped', byMs }];
  };
}

export function createLoop(init: LoopInit): Loop {
  const { clock, isRelaxed } = init;
  const tickMsMax = (): number => (isRelaxed?.() === true ? RELAXED_TICK_MS_MAX : TICK_MS_MAX);
  const inbox = new Inbox<Decode>(init.isVoter);
  const own: EventDraft[] = [];
  let isTurnAwaited = false;
  let isPumping = false;
  let isStopped = false;
  let isStill = false;
  let tickedAtMs = clock.nowMs();
  let cancelTick: () => void = () => {};
  const clockJump = watchWallClock(clock);

  const fault = (error: unknown): void => {
    if (isStopped) return;
    stop();
    init.onFault(error);
  };

  const stop = (): void => {
    isStopped = true;
    cancelTick();
  };

  const scheduleTick = (): void => {
    cancelTick();
    const waitMs = Math.min(tickMsMax(), Math.max(TICK_MS_MIN, init.wakeAtMs() - clock.nowMs()));
    cancelTick = clock.after(waitMs, () => {
      own.push(...clockJump(), { type: 'tick' });
      pump();
    });
  };

  const stepOne = async (draft: EventDraft): Promise<void> => {
    const event = { ...draft, nowMs: clock.nowMs() } as NodeEvent;
    if (event.type === 'tick') tickedAtMs = event.nowMs;
    const effects = init.step(event);
    if (event.type === 'message') inbox.charge(event.from, answerBytes(effects));
    await init.perform(effects);
  };

  /** Under a flood the timer's tick would wait behind the flood, and leases with it. */
  const isTickOverdue = (): boolean => clock.nowMs() - tickedAtMs > tickMsMax();

  const drain = async (): Promise<void> => {
    let yieldAtMs = clock.nowMs() + TURN_MS;
    while (!isStopped && !isStill) {
      const next = own.shift() ?? inbox.take(clock.nowMs());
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
    if (isPumping || isStopped || isStill) return;
    isPumping = true;
    drain()
      .catch(fault)
      .finally(() => {
        isPumping = false;
        if (own.length > 0) pump();
        if (!isStopped) scheduleTick();
      });
  };

  /** All readable sockets are read first. Stepping each message as it is read would leave the order to the kernel. */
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
    push(event) {
      if (isStopped) return false;
      own.push(event);
      pump();
      return true;
    },
    receive(from, sizeBytes, decode) {
      if (isStopped || isStill || !inbox.add(from, sizeBytes, decode, clock.nowMs())) return false;
      pumpAfterTurn();
      return true;
    },
    dropped: () => inbox.dropped,
    standStill(forMs) {
      isStill = true;
      clock.after(forMs, () => {
        isStill = false;
        pump();
      });
    },
    stop,
  };
}
