// Closes one window per second from the workers' deltas and the node's health. Windows are numbered without gaps, and
// are synced to the spool before the core learns of them (P6). A window waits briefly for late workers, so that a gauge
// (active endpoints) is neither missing from one window nor doubled in the next.
//
// A node's `done` entry names the first window that closed after its load stopped. The end of a claim is therefore not
// reported to the core while a window is being closed, because that window took its samples before the end.

import type { EventDraft } from '../../core/events.ts';
import type { WindowFrame } from '../../core/messages.ts';
import { LOST_PART } from '../../results/schemas/lost-parts.ts';
import { LATENESS } from '../../results/schemas/taint-causes.ts';
import { mergeData, seriesKey } from '../../stats/series.ts';
import type { ErrorCount, GroupLoad, Series, Window } from '../../stats/stats-types.ts';
import { encodeWindow } from '../../stats/window-codec.ts';
import { followingSpan } from '../../stats/window-span.ts';
import { levelsOf, mergeWorkerDeltas, type WorkerDelta } from '../../stats/worker-deltas.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { HealthMonitor } from './health.ts';

export interface WindowCloserInit {
  readonly clock: RuntimeClock;
  readonly health: HealthMonitor;
  /** Highest window number that an earlier incarnation left in the spool. */
  readonly numberLast: number;
  /** Converts local time to swarm time. */
  readonly toSwarmMs: (nowMs: number) => number;
  /** Returns the node's own series, which are added to those of its workers. */
  readonly nodeSeries: (durationMs: number) => readonly Series[];
  readonly spool: (frame: WindowFrame, window: Window) => Promise<void>;
  readonly emit: (event: EventDraft) => void;
}

const WINDOW_MS = 1000;
/** Minimum length of a window that is closed early. CPU time over a shorter period is mostly rounding error. */
const WINDOW_MS_MIN = 100;
/** How long a window waits for a late worker. Any longer, and a stalled worker would delay the metrics of all others. */
const LATE_WORKER_WAIT_MS = 400;
/** After a pause of this process, the window stays open for this long to receive the deltas that queued up meanwhile. */
const BACKLOG_WAIT_MS = 300;
/** Limit on pending errors that belong to no worker's delta. They come from worker deaths and are few. */
const ERRORS_MAX = 1_000;

function joinSeries(earlier: readonly Series[], later: readonly Series[]): Series[] {
  const byKey = new Map(earlier.map((series) => [`${series.data.kind}:${seriesKey(series.metric, series.tags)}`, series]));
  for (const series of later) {
    const key = `${series.data.kind}:${seriesKey(series.metric, series.tags)}`;
    const before = byKey.get(key);
    byKey.set(key, before === undefined ? series : { ...series, data: mergeData(before.data, series.data) ?? series.data });
  }
  return [...byKey.values()];
}

function joinLoad(earlier: readonly GroupLoad[], later: readonly GroupLoad[]): GroupLoad[] {
  const byGroup = new Map<string, GroupLoad>(later.map((load) => [load.group, load]));
  for (const before of earlier) {
    const after = byGroup.get(before.group) ?? { ...before, owned: 0, active: 0, started: 0, finished: 0, failed: 0 };
    byGroup.set(before.group, {
      ...after,
      started: before.started + after.started,
      finished: before.finished + after.finished,
      failed: before.failed + after.failed,
      claims: [...new Set([...before.claims, ...after.claims])].sort(),
    });
  }
  return [...byGroup.values()];
}

/** Joins two deltas of one worker: counters are added, and gauges take the later value, whereas those of two workers are added. */
const joinDeltas = (earlier: WorkerDelta, later: WorkerDelta): WorkerDelta => ({
  series: joinSeries(earlier.series, later.series),
  errors: [...earlier.errors, ...later.errors],
  load: joinLoad(earlier.load, later.load),
});

/** Collects the workers' deltas for the open window. */
class PendingDeltas {
  readonly #deltas = new Map<number, WorkerDelta>();
  /**
   * Live workers that have reported, each with its last delta. Every window expects a delta from each. A worker that
   * misses one window keeps its last gauge values in it, and after that they are unknown.
   */
  readonly #lastDeltas = new Map<number, WorkerDelta | null>();

  add(worker: number, delta: WorkerDelta): void {
    this.#lastDeltas.set(worker, delta);
    const before = this.#deltas.get(worker);
    this.#deltas.set(worker, before === undefined ? delta : joinDeltas(before, delta));
  }

  /** Stops expecting deltas from the worker. Returns false if none were expected. */
  forget(worker: number): boolean {
    return this.#lastDeltas.delete(worker);
  }

  isComplete(): boolean {
    return this.#silentWorkers().length === 0;
  }

  /** Returns the window's deltas, followed by the last gauge values of silent workers, and starts the next window. */
  take(): { readonly deltas: readonly WorkerDelta[]; readonly isComplete: boolean } {
    const silentWorkers = this.#silentWorkers();
    const levels = silentWorkers.flatMap((worker) => this.#lastDeltas.get(worker) ?? []).map(levelsOf);
    for (const worker of silentWorkers) this.#lastDeltas.set(worker, null);
    const deltas = [...this.#deltas.values(), ...levels];
    this.#deltas.clear();
    return { deltas, isComplete: silentWorkers.length === 0 };
  }

  #silentWorkers(): number[] {
    return [...this.#lastDeltas.keys()].filter((worker) => !this.#deltas.has(worker));
  }
}

export function createWindowCloser(init: WindowCloserInit) {
  const { clock } = init;
  const workers = new PendingDeltas();
  let errors: ErrorCount[] = [];
  /** Taint reasons for data that is permanently missing from the open window. */
  const lostParts = new Set<string>(init.numberLast > 0 ? [LOST_PART.node] : []);
  const deferredEvents: EventDraft[] = [];
  let number = init.numberLast;
  let openedAtMs = 0;
  /** End of the previous window, in swarm time. */
  let endedMs: number | null = null;
  let dueAtMs = 0;
  let state: 'idle' | 'open' | 'stopped' = 'idle';
  let isClosing = false;
  let backlogReadAtMs: number | null = null;
  let cancelTimer: () => void = () => {};

  const schedule = (atMs: number): void => {
    cancelTimer();
    if (state === 'open') cancelTimer = clock.after(Math.max(0, atMs - clock.nowMs()), onTimer);
  };

  const onTimer = (): void => {
    const lateMs = clock.nowMs() - dueAtMs;
    if (lateMs < 0) schedule(dueAtMs);
    else if (workers.isComplete() && backlogReadAtMs === null) void close();
    // If this process was paused, the workers' messages are read in the next event loop iteration.
    else if (lateMs >= LATE_WORKER_WAIT_MS) void clock.turn().then(close);
    else schedule(dueAtMs + LATE_WORKER_WAIT_MS);
  };

  const buildWindow = (closedAtMs: number): Window => {
    const span = followingSpan(endedMs, init.toSwarmMs(openedAtMs), init.toSwarmMs(closedAtMs));
    endedMs = span.startMs + span.durationMs;
    const { deltas, isComplete } = workers.take();
    const merged = mergeWorkerDeltas([...deltas, { series: init.nodeSeries(closedAtMs - openedAtMs), errors, load: [] }]);
    errors = [];
    openedAtMs = closedAtMs;
    number += 1;
    const health = init.health.take(closedAtMs);
    // A silent worker's samples for this second are missing from the window.
    const tainted = [...health.tainted, ...(isComplete ? [] : [LATENESS.report]), ...lostParts];
    lostParts.clear();
    return { number, ...span, ...merged, health: { ...health, tainted } };
  };

  const close = async (): Promise<void> => {
    if (isClosing || state !== 'open' || clock.nowMs() < dueAtMs) return;
    const nowMs = clock.nowMs();
    if (nowMs - dueAtMs >= WINDOW_MS) backlogReadAtMs ??= nowMs + BACKLOG_WAIT_MS;
    if (backlogReadAtMs !== null && nowMs < backlogReadAtMs) return schedule(backlogReadAtMs);
    // The backlog includes the deltas for a window that is due about now, which would otherwise be empty.
    const nextDueMsMin = backlogReadAtMs === null ? nowMs - LATE_WORKER_WAIT_MS : nowMs + LATE_WORKER_WAIT_MS;
    backlogReadAtMs = null;
    isClosing = true;
    cancelTimer();
    // Seconds missed during a pause are not made up. One longer window covers them.
    dueAtMs += WINDOW_MS * Math.max(1, Math.ceil((nextDueMsMin - dueAtMs) / WINDOW_MS));
    const window = buildWindow(nowMs);
    const frame: WindowFrame = { number: window.number, payload: encodeWindow(window) };
    try {
      await init.spool(frame, window);
      init.emit({ type: 'window-closed', window: frame });
    } catch (error) {
      init.emit({ type: 'storage-failed', message: `window ${frame.number}: ${(error as Error).message}` });
    }
    isClosing = false;
    for (const event of deferredEvents.splice(0)) init.emit(event);
    schedule(dueAtMs);
  };

  return {
    start(): void {
      if (state !== 'idle') return;
      state = 'open';
      openedAtMs = clock.nowMs();
      // Discard the startup CPU time, which is not part of the run.
      init.health.take(openedAtMs);
      dueAtMs = openedAtMs + WINDOW_MS;
      schedule(dueAtMs);
    },
    /** Returns when the open window closes. Later windows follow at one-second intervals. */
    dueAtMs: (): number => dueAtMs,
    /** Closes the open window as soon as it holds a delta from every worker. */
    closeEarly(): void {
      if (!isClosing) dueAtMs = Math.min(dueAtMs, Math.max(clock.nowMs(), openedAtMs + WINDOW_MS_MIN));
      schedule(dueAtMs);
    },
    add(worker: number, delta: WorkerDelta): void {
      workers.add(worker, delta);
      if (backlogReadAtMs === null && workers.isComplete()) void close();
    },
    /** Call when a worker dies. No delta is expected from it until it sends one again. */
    forget(worker: number): void {
      if (workers.forget(worker)) lostParts.add(LOST_PART.worker);
    },
    addError(error: ErrorCount): void {
      if (errors.length < ERRORS_MAX) errors.push(error);
    },
    /** Emits the event when no window is being closed, so that the next window to close holds everything recorded before it. */
    emitBetweenWindows(event: EventDraft): void {
      if (isClosing) deferredEvents.push(event);
      else init.emit(event);
    },
    stop(): void {
      state = 'stopped';
      cancelTimer();
    },
  };
}
