// Supervises one worker: starts its process, queues messages until it is ready, and restarts it when it dies. The slot
// keeps the worker's claims and tasks, so that the pool (worker-pool.ts) can give them to the replacement. Restarts use
// exponential backoff, so that a scenario that kills its workers immediately does not become a fork bomb.

import { exponentialBackoff } from '../../base/backoff.ts';
import type { Claim } from '../../core/messages.ts';
import type { Checkpoint } from '../../plan/checkpoint.ts';
import type { MeetingFacts } from '../../plan/plan-types.ts';
import type { GroupLoad } from '../../stats/stats-types.ts';
import { batchesOf } from '../batches.ts';
import { OUT_OF_MEMORY, type RuntimeClock, type SpawnWorker, type WorkerLink } from '../dependencies.ts';
import type { ClaimId, FromWorker, LoadMessage, ToWorker } from '../worker/protocol.ts';

export interface RunningLoad {
  readonly claim: Claim;
  readonly message: LoadMessage;
  /** Where a replacement of the worker resumes. */
  checkpoint: Checkpoint;
  /** Set once a stop was requested. If the worker then crashes, the load is not restarted. */
  isStopping: boolean;
  /** Set while the load stops in order to continue on another worker. */
  isMoving?: boolean;
}
export interface RunningTask {
  readonly claim: Claim;
  readonly what: 'provision' | 'teardown';
  /** Meetings that have no result yet. */
  readonly meetings: Set<number>;
}

export interface WorkerSlot {
  readonly index: number;
  readonly loads: Map<ClaimId, RunningLoad>;
  readonly tasks: Map<ClaimId, RunningTask>;
  /** The load that it reported last, which is lost if it dies. */
  lastLoad: readonly GroupLoad[];
  readonly isReady: () => boolean;
  readonly pid: () => number;
  readonly send: (message: ToWorker) => void;
  /** Ends the process without a restart. */
  readonly close: () => void;
  /** Kills the process, which is then restarted. The reason describes its death, unless the worker gave a better one. */
  readonly kill: (reason: string) => void;
}

export interface WorkerSlotInit {
  readonly index: number;
  readonly spawn: SpawnWorker;
  readonly clock: RuntimeClock;
  /** Returns the first message of each process that the slot starts. */
  readonly setup: () => ToWorker;
  /** Returns the state that every started or restarted worker needs after its setup: meeting facts and the grant. */
  readonly initialMessages: () => readonly ToWorker[];
  readonly onMessage: (slot: WorkerSlot, message: FromWorker) => void;
  /** Called when the process dies unexpectedly, before the replacement starts. */
  readonly onDeath: (slot: WorkerSlot, description: string) => void;
  readonly onReady: (slot: WorkerSlot) => void;
}

const restartDelayMs = exponentialBackoff({ firstMs: 200, maxMs: 10_000 });
/** Grace period between the 'exit' message and SIGKILL. */
const EXIT_MS_MAX = 1_000;

export function createWorkerSlot(init: WorkerSlotInit): WorkerSlot {
  let link: WorkerLink | null = null;
  let isReady = false;
  let isClosed = false;
  let hasStarted = false;
  let deaths = 0;
  /** Why the process is about to end. */
  let cause: string | null = null;
  let queued: ToWorker[] = [];
  let cancelTimer: () => void = () => {};

  const start = (): void => {
    isReady = false;
    link = init.spawn(init.index, { message: onMessage, exit: onExit });
    link.send(init.setup());
  };

  const onMessage = (message: FromWorker): void => {
    if (message.type === 'failing') {
      cause = message.message;
      return;
    }
    if (message.type === 'delta') cause = null;
    if (message.type === 'ready' && link !== null) {
      isReady = true;
      hasStarted = true;
      for (const pending of [...init.initialMessages(), ...queued]) link.send(pending);
      queued = [];
      init.onReady(slot);
    }
    init.onMessage(slot, message);
  };

  const onExit = (ending: string, output = ''): void => {
    const description = ending === OUT_OF_MEMORY ? ending : (cause ?? ending);
    cause = null;
    link = null;
    isReady = false;
    cancelTimer();
    if (isClosed) return;
    // A worker that never became ready fails the setup, unless it already has load, in which case it is restarted like
    // any other.
    if (!hasStarted && slot.loads.size === 0) {
      const message = `a worker process exited at startup (${description})${output === '' ? '' : `: ${output}`}`;
      init.onMessage(slot, { type: 'setup-failed', message });
      if (isClosed) return;
    }
    init.onDeath(slot, description);
    // Discard queued messages: tasks have already failed, and the pool resends loads to the replacement.
    queued = [];
    slot.lastLoad = [];
    deaths += 1;
    cancelTimer = init.clock.after(restartDelayMs(deaths, 1), start);
  };

  const slot: WorkerSlot = {
    index: init.index,
    loads: new Map(),
    tasks: new Map(),
    lastLoad: [],
    isReady: () => isReady,
    pid: () => link?.pid ?? -1,
    send(message) {
      if (isReady && link !== null) link.send(message);
      else queued.push(message);
    },
    close() {
      isClosed = true;
      cancelTimer();
      link?.send({ type: 'exit' });
      cancelTimer = init.clock.after(EXIT_MS_MAX, () => link?.kill());
    },
    kill(reason) {
      if (link !== null) cause ??= reason;
      link?.kill();
    },
  };
  start();
  return slot;
}

/** Meeting facts per message. A run with tens of thousands of meetings would otherwise need one huge message. */
const FACTS_PER_MESSAGE = 500;

export function factMessages(facts: readonly MeetingFacts[]): ToWorker[] {
  return Array.from(batchesOf(facts, FACTS_PER_MESSAGE), (batch) => ({ type: 'meetings', facts: batch }));
}
