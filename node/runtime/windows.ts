// Closes one window a second: what the workers handed over since the last one, and the node's own health, numbered
// without gaps and in the spool (synced) before the core hears of it (P6). A window waits a little for workers whose
// delta is due, so that a level (active endpoints) is neither missing from one window nor twice in the next. A node's
// `done` entry names the first window that closed after its load had stopped, so the end of a claim is not told to the
// core while a window is being closed: that window took its samples before the end.

import type { WindowFrame } from '../core/messages.ts';
import { LOST_PART } from '../report/lost-parts.ts';
import type { ErrorCount, Series, Window } from '../report/stats-types.ts';
import { encodeWindow } from '../report/window-codec.ts';
import { followingSpan } from '../report/window-span.ts';
import { levelsOf, mergeWorkerDeltas, type WorkerDelta } from '../report/worker-deltas.ts';
import type { RuntimeClock } from './components.ts';
import type { HealthMonitor } from './health.ts';
import { joinDeltas } from './join-deltas.ts';
import type { EventDraft } from './loop.ts';

export interface WindowCloserInit {
  readonly clock: RuntimeClock;
  readonly health: HealthMonitor;
  /** Highest number in the spool from an earlier life of this node. */
  readonly numberLast: number;
  /** Swarm time of a moment of the node's own clock. */
  readonly toSwarmMs: (nowMs: number) => number;
  /** Series of the node itself, beside those of its workers. */
  readonly own: (durationMs: number) => readonly Series[];
  readonly spool: (frame: WindowFrame, window: Window) => Promise<void>;
  readonly emit: (event: EventDraft) => void;
}

export interface WindowCloser {
  start(): void;
  /** When the open window closes; the others follow a second apart. */
  dueAtMs(): number;
  /** Closes the open window as soon as it holds a delta of every worker. */
  closeEarly(): void;
  add(worker: number, delta: WorkerDelta): void;
  /** A worker died: nothing more is due from it until it speaks again. */
  forget(worker: number): void;
  addError(error: ErrorCount): void;
  /**
   * Passes the event on when no window is being closed, so that the next one to close holds everything recorded before
   * it.
   */
  emitBetweenWindows(event: EventDraft): void;
  stop(): void;
}

const WINDOW_MS = 1000;
/** A window that is closed early lasts at least this long: CPU time over less is mostly rounding. */
const WINDOW_MS_MIN = 100;
/** How long a window waits for a worker that is late: longer, and a stalled worker would delay everybody's figures. */
const PATIENCE_MS = 400;
/** Errors without a worker waiting for a window: deaths of workers, a handful. */
const ERRORS_MAX = 1_000;

export function createWindowCloser(init: WindowCloserInit): WindowCloser {
  const { clock } = init;
  const deltas = new Map<number, WorkerDelta>();
  /**
   * Workers that have spoken and did not die, and their last word: a delta of each is due in every window. Who misses one
   * keeps its last levels in it; of who stays silent nobody knows them.
   */
  const speaking = new Map<number, WorkerDelta | null>();
  let errors: ErrorCount[] = [];
  /** What is missing for ever from the window that is open. */
  const lostParts = new Set<string>(init.numberLast > 0 ? [LOST_PART.node] : []);
  const waiting: EventDraft[] = [];
  let number = init.numberLast;
  let openedAtMs = 0;
  /** Swarm time. */
  let endedMs: number | null = null;
  let dueAtMs = 0;
  let state: 'idle' | 'open' | 'stopped' = 'idle';
  let isClosing = false;
  let cancelTimer: () => void = () => {};

  const silent = (): number[] => [...speaking.keys()].filter((worker) => !deltas.has(worker));

  const schedule = (atMs: number): void => {
    cancelTimer();
    if (state === 'open') cancelTimer = clock.after(Math.max(0, atMs - clock.nowMs()), onTimer);
  };

  const onTimer = (): void => {
    const lateMs = clock.nowMs() - dueAtMs;
    if (lateMs < 0) schedule(dueAtMs);
    else if (silent().length === 0) void close();
    // When this process itself stood still, what the workers said is read in the next turn.
    else if (lateMs >= PATIENCE_MS) void clock.turn().then(close);
    else schedule(dueAtMs + PATIENCE_MS);
  };

  const take = (closedAtMs: number): Window => {
    const span = followingSpan(endedMs, init.toSwarmMs(openedAtMs), init.toSwarmMs(closedAtMs));
    endedMs = span.startMs + span.durationMs;
    const missed = silent();
    const levels = missed.flatMap((worker) => speaking.get(worker) ?? []).map(levelsOf);
    for (const worker of missed) speaking.set(worker, null);
    const merged = mergeWorkerDeltas([...deltas.values(), ...levels, { series: init.own(closedAtMs - openedAtMs), errors, load: [] }]);
    deltas.clear();
    errors = [];
    openedAtMs = closedAtMs;
    number += 1;
    const health = init.health.take(closedAtMs);
    // What a silent worker did in this second is not in it.
    const tainted = [...health.tainted, ...(missed.length === 0 ? [] : ['worker silent']), ...lostParts];
    lostParts.clear();
    return { number, ...span, ...merged, health: { ...health, tainted } };
  };

  const close = async (): Promise<void> => {
    if (isClosing || state !== 'open') return;
    isClosing = true;
    cancelTimer();
    const nowMs = clock.nowMs();
    // Seconds missed in a pause are not made up: one longer window says what happened.
    dueAtMs += WINDOW_MS * Math.max(1, Math.ceil((nowMs - PATIENCE_MS - dueAtMs) / WINDOW_MS));
    const window = take(nowMs);
    const frame: WindowFrame = { number: window.number, payload: encodeWindow(window) };
    try {
      await init.spool(frame, window);
      init.emit({ type: 'window-closed', window: frame });
    } catch (error) {
      init.emit({ type: 'storage-failed', message: `window ${frame.number}: ${(error as Error).message}` });
    }
    isClosing = false;
    for (const event of waiting.splice(0)) init.emit(event);
    schedule(dueAtMs);
  };

  return {
    start() {
      if (state !== 'idle') return;
      state = 'open';
      openedAtMs = clock.nowMs();
      // What the process did to get up is no second of the run.
      init.health.take(openedAtMs);
      dueAtMs = openedAtMs + WINDOW_MS;
      schedule(dueAtMs);
    },
    dueAtMs: () => dueAtMs,
    closeEarly() {
      if (!isClosing) dueAtMs = Math.min(dueAtMs, Math.max(clock.nowMs(), openedAtMs + WINDOW_MS_MIN));
      schedule(dueAtMs);
    },
    add(worker, delta) {
      speaking.set(worker, delta);
      const before = deltas.get(worker);
      deltas.set(worker, before === undefined ? delta : joinDeltas(before, delta));
      if (!isClosing && clock.nowMs() >= dueAtMs && silent().length === 0) void close();
    },
    forget(worker) {
      if (speaking.delete(worker)) lostParts.add(LOST_PART.worker);
    },
    addError(error) {
      if (errors.length < ERRORS_MAX) errors.push(error);
    },
    emitBetweenWindows(event) {
      if (isClosing) waiting.push(event);
      else init.emit(event);
    },
    stop() {
      state = 'stopped';
      cancelTimer();
    },
  };
}
