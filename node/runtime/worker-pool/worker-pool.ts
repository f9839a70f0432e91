// Manages a node's pool of workers. It places each claim on the worker with the lowest declared cost that can hold its
// connections, starts more workers if none can, forwards meeting facts, grants, scale commands and stops, and reports
// results to the core.
//
// A worker's death is a generator failure: its endpoints count as failed, and its replacement resumes from the
// latest checkpoints through the ramp limiter. A worker that does not stop in time is killed, because the
// owner must generate no load after its deadline (P3).

import type { EventDraft, StartEffect, StopEffect } from '../../core/events.ts';
import type { Claim } from '../../core/messages.ts';
import { MOVED_STARTS_PER_S } from '../../core/rebalance.ts';
import { UNKNOWN_PROGRESS } from '../../plan/checkpoint.ts';
import { WORKERS_MAX, workersToHold } from '../../plan/held-connections.ts';
import type { Hook, MeetingFacts, ScaleCommand, Shard, ShardId } from '../../plan/plan-types.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { Example } from '../../stats/examples/example-types.ts';
import { sumOf } from '../../stats/numbers.ts';
import type { GroupLoad } from '../../stats/stats-types.ts';
import type { RuntimeClock, SpawnWorker } from '../dependencies.ts';
import type { ClaimId, FromWorker, TimedClientFault, ToWorker, WorkerCheckpoint } from '../worker/protocol.ts';
import { SpareWorkers } from './spare-workers.ts';
import { createWorkerSlot, factMessages, type RunningLoad, type WorkerSlot } from './worker-slot.ts';

export type WorkerDeltaMessage = Extract<FromWorker, { type: 'delta' }>;
type SetupMessage = Extract<ToWorker, { type: 'setup' }>;

export interface WorkerPoolInit {
  /** Initial number of workers. */
  readonly count: number;
  /** See spare-workers.ts. The endpoints of a shard that moves get `graceMs` to leave. */
  readonly spare?: {
    readonly count: number;
    readonly groups: readonly ValidGroup[];
    readonly graceMs: number;
    readonly onSpread: (message: string) => void;
  };
  /** The core sends each grant once, and the current one can be older than the pool. */
  readonly grantUntilMs: number;
  readonly spawn: SpawnWorker;
  readonly clock: RuntimeClock;
  readonly setup: Omit<SetupMessage, 'type' | 'workerIndex'>;
  readonly shardOf: (shard: ShardId) => Shard;
  /** Returns the persistent connections of a shard's endpoints. `connectionsMax` is the limit per worker. */
  readonly connectionsOf: (shard: Shard) => number;
  readonly connectionsMax: number;
  readonly emit: (event: EventDraft) => void;
  readonly onDelta: (workerIndex: number, delta: WorkerDeltaMessage) => void;
  readonly onDeath: (workerIndex: number, description: string, lost: readonly Pick<GroupLoad, 'group' | 'active'>[]) => void;
  readonly onActivity?: (report: Uint8Array) => void;
  readonly onExamples?: (examples: readonly Example[]) => void;
  readonly onExamplesPending?: (workerIndex: number, isPending: boolean) => void;
  readonly onNote: (level: 'info' | 'warn' | 'error', message: string) => void;
}

/** Time after a stop's grace period within which a worker must confirm, or be killed. Below Timing.stopMs, which covers both. */
const STOP_SLACK_MS = 800;

const WATCHDOG_INTERVAL_MS = 1_000;
/** Longer than any garbage collection or burst of starts. It is no longer, because a hung worker generates no load meanwhile. */
const SILENT_MS_MAX = 10_000;

const spreadText = (workers: number): string =>
  `spread its load over ${workers} workers, so some users joined again; --workers ${workers} starts with all of them`;

export const claimIdOf = (claim: Claim): ClaimId => `${claim.shard}.${claim.epoch}`;

function claimOf(id: ClaimId): Claim {
  const [shard = 0, epoch = 0] = id.split('.').map(Number);
  return { shard, epoch };
}

type TaskResult = Extract<FromWorker, { type: 'provisioned' | 'provision-failed' | 'torn-down' }>;

export class WorkerPool {
  readonly #startup = Promise.withResolvers<string | null>();
  /** Resolves with null once the initial workers are ready, or with the problem of the first one that fails to start. */
  readonly started = this.#startup.promise;
  readonly #init: WorkerPoolInit;
  readonly #slots: WorkerSlot[] = [];
  readonly #spareWorkers: SpareWorkers;
  readonly #facts: MeetingFacts[] = [];
  readonly #scales: ScaleCommand[] = [];
  readonly #preparing: (readonly Claim[])[] = [];
  /** When each worker last sent a message. */
  readonly #lastMessageMs = new Map<WorkerSlot, number>();
  /** The worker of each claimed segment, and how far it has prepared it. */
  readonly #segments = new Map<ClaimId, { readonly slot: WorkerSlot; readonly shard: Shard; stage: 'new' | 'requested' | 'prepared' }>();
  #faults: TimedClientFault[] = [];
  #isGsoDisabled = false;
  #hasSentLoad = false;
  /** By fault ID: the sum of the workers' counts, and the workers that have yet to report. */
  readonly #faultHits = new Map<string, { endpoints: number; readonly awaited: Set<WorkerSlot> }>();
  #cancelWatch: () => void = () => {};
  #problem: string | null = null;
  #grantUntilMs: number;
  #hook: { readonly hook: Hook; readonly slot: WorkerSlot } | null = null;
  #setupData: ToWorker[] = [];

  constructor(init: WorkerPoolInit) {
    this.#init = init;
    this.#grantUntilMs = init.grantUntilMs;
    const { count = 0, groups = [], graceMs = 0, onSpread } = init.spare ?? {};
    this.#spareWorkers = new SpareWorkers({
      count,
      groups,
      slots: this.#slots,
      startWorkers: () => this.#startUpTo(init.count + count),
      move(from, loads) {
        for (const load of loads) load.isMoving = true;
        from.send({ type: 'move', ids: loads.map(({ message }) => message.id), graceMs });
      },
      onSpread: () => onSpread?.(spreadText(this.#slots.length)),
    });
    this.#startUpTo(init.count);
    this.#watch();
  }

  #startUpTo(count: number): void {
    const { spawn, clock, setup } = this.#init;
    for (let index = this.#slots.length; index < Math.min(count, WORKERS_MAX); index++) {
      const slot = createWorkerSlot({
        index,
        spawn,
        clock,
        // A warm-up under load would delay the shards that wait for this worker, and take the CPU from the others.
        setup: () => ({ type: 'setup', ...setup, ...(this.#hasSentLoad && { needsWarmUp: false }), workerIndex: index }),
        initialMessages: () => [
          ...this.#setupData,
          ...factMessages(this.#facts),
          ...(this.#isGsoDisabled ? [{ type: 'disable-gso' } as const] : []),
          { type: 'grant', untilMs: this.#grantUntilMs },
          ...this.#activeFaults().map((fault) => ({ type: 'client-fault', fault }) as const),
        ],
        onMessage: (from, message) => this.#onMessage(from, message),
        onDeath: (from, description) => this.#onDeath(from, description),
        onReady: (from) => this.#resume(from),
      });
      this.#slots.push(slot);
    }
  }

  /** Emits 'prepared' once every worker is ready or one has failed its setup. */
  prepare(claims: readonly Claim[]): void {
    const { shardOf, connectionsOf, connectionsMax } = this.#init;
    const connections = claims.map(({ shard }) => connectionsOf(shardOf(shard)));
    // A shard cannot be split, so more workers do not help one that is too large for any.
    const cappedConnections = connections.map((count) => Math.min(count, connectionsMax));
    this.#startUpTo(Math.min(workersToHold(cappedConnections, connectionsMax), claims.length));
    for (const claim of claims) {
      const shard = shardOf(claim.shard);
      const slot = this.#slots[this.#segments.size % this.#slots.length];
      if (shard.isSegment && slot !== undefined) this.#segments.set(claimIdOf(claim), { slot, shard, stage: 'new' });
    }
    this.#preparing.push(claims);
    this.#emitPrepared();
  }

  /** Emits 'hook-finished', also if the worker dies. */
  runHook(hook: Hook): void {
    const slot = this.#slots.find((each) => each.isReady()) ?? this.#leastLoaded();
    this.#hook = { hook, slot };
    slot.send({ type: 'run-hook', hook });
    this.#failUnstartedHook();
  }

  stopSetup(): void {
    this.#hook?.slot.send({ type: 'stop-setup' });
  }

  /** Gives the setup's result to all workers, including those that start later. */
  shareSetup(data: string): void {
    const message = { type: 'setup-data', data } as const;
    this.#setupData = [message];
    this.#broadcast(message);
  }

  /** A worker that could not prepare the scenario never responds. */
  #failUnstartedHook(): void {
    if (this.#problem !== null && this.#hook?.slot.isReady() === false) this.#finishHook('', this.#problem);
  }

  #finishHook(data: string, problem: string | null): void {
    const hook = this.#hook?.hook;
    this.#hook = null;
    if (hook !== undefined) this.#init.emit({ type: 'hook-finished', hook, data, problem });
  }

  provision(claim: Claim, meetings: readonly number[]): void {
    const slot = this.#leastLoaded();
    const id = claimIdOf(claim);
    slot.tasks.set(id, { claim, what: 'provision', meetings: new Set(meetings) });
    slot.send({ type: 'provision', id, shard: this.#init.shardOf(claim.shard), meetings });
  }

  teardown(claim: Claim, meetings: readonly MeetingFacts[]): void {
    const id = claimIdOf(claim);
    // A worker that is still provisioning stops, and also removes the meetings that it has not reported yet.
    const provisioningSlot = this.#slots.find(({ tasks }) => tasks.has(id));
    // Workers that failed their setup created no meetings and would never respond.
    if (meetings.length === 0 && provisioningSlot === undefined)
      return this.#init.emit({ type: 'torn-down', claim, meetings: [], failures: 0 });
    const slot = provisioningSlot ?? this.#leastLoaded();
    slot.tasks.set(id, { claim, what: 'teardown', meetings: new Set(meetings.map(({ meeting }) => meeting)) });
    slot.send({ type: 'teardown', id, shard: this.#init.shardOf(claim.shard), meetings });
  }

  load({ claim, t0Ms, fromMs, restartRatePerS, checkpoint = UNKNOWN_PROGRESS }: Extract<StartEffect, { what: 'load' }>): void {
    const id = claimIdOf(claim);
    const shard = this.#init.shardOf(claim.shard);
    const slot = this.#segments.get(id)?.slot ?? this.#slotWithCapacity(shard);
    // The core's rate is for the whole node, and each worker limits its own restarts.
    const rate = restartRatePerS / this.#slots.length;
    const message = { type: 'load', id, shard, t0Ms, fromMs, restartRatePerS: rate, scales: [...this.#scales] } as const;
    const load = { claim, message, checkpoint, isStopping: false };
    slot.loads.set(id, load);
    // A worker that is not ready receives it from `#resume`.
    if (slot.isReady()) this.#sendLoad(slot, load, fromMs);
  }

  #sendLoad(slot: WorkerSlot, load: RunningLoad, fromMs: number): void {
    const { message, checkpoint } = load;
    load.checkpoint = { ...checkpoint, isFinal: false };
    load.isMoving = false;
    this.#hasSentLoad = true;
    slot.send({ ...message, fromMs, checkpoint, scales: [...this.#scales] });
  }

  /** Continues a load that has stopped in order to move. */
  #continueMoved(stopped: RunningLoad): void {
    const restartRatePerS = Math.max(stopped.message.restartRatePerS, MOVED_STARTS_PER_S);
    const load = { ...stopped, message: { ...stopped.message, restartRatePerS } };
    const slot = this.#slotWithCapacity(load.message.shard);
    slot.loads.set(load.message.id, load);
    if (slot.isReady()) this.#resumeLoad(slot, load);
  }

  #onCheckpoints(slot: WorkerSlot, reported: readonly WorkerCheckpoint[]): void {
    const checkpoints = reported.map(({ id, ...checkpoint }) => {
      const load = slot.loads.get(id);
      if (load !== undefined) load.checkpoint = checkpoint;
      const willContinue = load?.isMoving === true && !load.isStopping;
      return { ...claimOf(id), ...checkpoint, isFinal: checkpoint.isFinal && !willContinue };
    });
    this.#init.emit({ type: 'checkpointed', checkpoints });
  }

  stop({ claims, graceMs, reason, isHandover, isYield }: StopEffect): void {
    const requested = new Set(claims.map(claimIdOf));
    for (const slot of this.#slots) {
      const ids = [...slot.loads.keys()].filter((id) => requested.delete(id));
      if (ids.length === 0) continue;
      for (const id of ids) slot.loads.get(id)!.isStopping = true;
      if (slot.isReady()) {
        slot.send({ type: 'stop', ids, graceMs, reason, ...(isHandover && { isHandover }), ...(isYield && { isYield }) });
        this.#killWhenLate(slot, ids, graceMs);
      } else {
        // No worker has received a checkpoint that is still final.
        const unused = [...slot.loads].flatMap(([id, { checkpoint }]) =>
          checkpoint.isFinal && ids.includes(id) ? { id, ...checkpoint } : [],
        );
        if (unused.length > 0) this.#onCheckpoints(slot, unused);
        this.#onStopped(slot, ids, false);
      }
    }
    const unknownClaims = claims.filter((claim) => requested.has(claimIdOf(claim)));
    if (unknownClaims.length > 0) this.#init.emit({ type: 'load-stopped', claims: unknownClaims, finished: false });
  }

  grant(untilMs: number): void {
    this.#grantUntilMs = untilMs;
    this.#broadcast({ type: 'grant', untilMs });
  }

  scale(scale: ScaleCommand): void {
    this.#scales.push(scale);
    this.#broadcast({ type: 'scale', scale });
    this.#spareWorkers.onScale(this.#scales);
  }

  meetings(added: readonly MeetingFacts[]): void {
    this.#facts.push(...added);
    for (const message of factMessages(added)) this.#broadcast(message);
  }

  shareActivity(reports: readonly Uint8Array[]): void {
    this.#broadcast({ type: 'activity', reports });
  }

  /** Applies a client fault on all workers, including those that start before it ends. */
  injectFault(fault: TimedClientFault): void {
    this.#faults = [...this.#activeFaults(), fault];
    this.#faultHits.set(fault.id, { endpoints: 0, awaited: new Set(this.#slots) });
    this.#broadcast({ type: 'client-fault', fault });
  }

  healFault(id: string): void {
    this.#faults = this.#faults.filter((fault) => fault.id !== id);
    this.#broadcast({ type: 'heal-fault', id });
  }

  /** Returns the endpoints that an ended client fault affected, and whether every worker has reported its count. */
  faultHits(id: string): { endpoints: number; isComplete: boolean } {
    const hits = this.#faultHits.get(id);
    return { endpoints: hits?.endpoints ?? 0, isComplete: hits?.awaited.size === 0 };
  }

  /** Makes all present and future workers send each UDP packet separately. */
  disableGso(): void {
    this.#isGsoDisabled = true;
    this.#broadcast({ type: 'disable-gso' });
  }

  /** Requests an immediate delta from every worker. */
  flush(): void {
    this.#broadcast({ type: 'flush' });
  }

  #activeFaults(): TimedClientFault[] {
    const nowMs = this.#init.clock.nowMs();
    return this.#faults.filter(({ what, atMs, untilMs }) => (what === 'cut' ? atMs : untilMs) > nowMs);
  }

  pids(): number[] {
    return this.#slots.map((slot) => slot.pid()).filter((pid) => pid > 0);
  }

  close(): void {
    this.#cancelWatch();
    this.#spareWorkers.close();
    for (const slot of this.#slots) slot.close();
  }

  /** A worker that is not ready receives facts and grants with its initial messages, so queuing them would duplicate them. */
  #broadcast(message: ToWorker): void {
    for (const slot of this.#slots) if (slot.isReady()) slot.send(message);
  }

  #leastLoaded(candidateSlots: readonly WorkerSlot[] = this.#slots): WorkerSlot {
    return candidateSlots.reduce((best, slot) => (costOf(slot) < costOf(best) ? slot : best));
  }

  /**
   * Returns the least loaded worker that can hold the shard's connections. Starts a new one if necessary, because a
   * lost node's shards arrive unplanned.
   */
  #slotWithCapacity(shard: Shard): WorkerSlot {
    const { connectionsOf, connectionsMax } = this.#init;
    const requested = Math.min(connectionsOf(shard), connectionsMax);
    if (requested === 0) return this.#leastLoaded();
    const connectionsHeldBy = (slot: WorkerSlot): number =>
      [...slot.loads.values()].reduce((sum, { message }) => sum + connectionsOf(message.shard), 0);
    const slotsWithRoom = (): WorkerSlot[] => this.#slots.filter((slot) => connectionsHeldBy(slot) + requested <= connectionsMax);
    if (slotsWithRoom().length === 0) this.#startUpTo(this.#slots.length + 1);
    const candidates = slotsWithRoom();
    return this.#leastLoaded(candidates.length === 0 ? this.#slots : candidates);
  }

  #emitPrepared(): void {
    for (const [id, segment] of this.#segments) {
      if (segment.stage !== 'new' || !segment.slot.isReady()) continue;
      segment.stage = 'requested';
      segment.slot.send({ type: 'prepare-segment', id, shard: segment.shard });
    }
    const isReady = this.#slots.every((slot) => slot.isReady()) && this.#segments.values().every(({ stage }) => stage === 'prepared');
    if (this.#problem === null && !isReady) return;
    this.#startup.resolve(this.#problem);
    for (const claims of this.#preparing.splice(0)) this.#init.emit({ type: 'prepared', claims, problem: this.#problem });
  }

  #isIdleSpare({ index, loads, tasks }: WorkerSlot): boolean {
    const { count, spare } = this.#init;
    return index >= count && index < count + (spare?.count ?? 0) && loads.size + tasks.size === 0;
  }

  /** The load runs on without this worker, so its failure is no problem of the node. */
  #dropSpare(slot: WorkerSlot, reason: string): void {
    slot.close();
    this.#slots.splice(this.#slots.indexOf(slot), 1);
    this.#init.onNote('warn', `a further worker could not start, so the load stays with the others: ${reason}`);
    this.#spareWorkers.onWorkerReady();
    this.#emitPrepared();
  }

  #onMessage(slot: WorkerSlot, message: FromWorker): void {
    this.#lastMessageMs.set(slot, this.#init.clock.nowMs());
    switch (message.type) {
      case 'ready':
        this.#spareWorkers.onWorkerReady();
        return this.#emitPrepared();
      case 'setup-failed':
        if (this.#isIdleSpare(slot)) return this.#dropSpare(slot, message.message);
        this.#problem ??= message.message;
        this.#failUnstartedHook();
        return this.#emitPrepared();
      case 'setup-slow':
        return this.#init.emit({ type: 'incident', message: message.message });
      case 'segment-prepared': {
        const segment = this.#segments.get(message.id);
        if (segment !== undefined) segment.stage = 'prepared';
        this.#problem ??= message.message ?? null;
        return this.#emitPrepared();
      }
      case 'hook-finished':
        return this.#finishHook(message.data, message.message ?? null);
      case 'provisioned':
      case 'provision-failed':
      case 'torn-down':
        return this.#onTaskResult(slot, message);
      case 'checkpoints':
        return this.#onCheckpoints(slot, message.checkpoints);
      case 'stopped':
        return this.#onStopped(slot, message.ids, message.finished, message.isComplete);
      case 'delta':
        slot.lastLoad = message.load;
        this.#spareWorkers.onCpuUse(slot, message.health);
        return this.#init.onDelta(slot.index, message);
      case 'fault-ended': {
        const hits = this.#faultHits.get(message.id);
        if (hits === undefined) return;
        hits.endpoints += message.endpoints;
        hits.awaited.delete(slot);
        return;
      }
      case 'activity':
        return this.#init.onActivity?.(message.report);
      case 'examples':
        return this.#init.onExamples?.(message.examples);
      case 'examples-pending':
        return this.#init.onExamplesPending?.(slot.index, message.isPending);
      case 'note':
        return this.#init.onNote(message.level, message.message);
    }
  }

  #onTaskResult(slot: WorkerSlot, message: TaskResult): void {
    const { emit } = this.#init;
    const task = slot.tasks.get(message.id);
    if (task === undefined) return;
    const { claim } = task;
    if (message.type === 'provisioned') {
      for (const { meeting } of message.facts) task.meetings[task.what === 'provision' ? 'delete' : 'add'](meeting);
      if (task.what === 'provision' && task.meetings.size === 0) slot.tasks.delete(message.id);
      emit({ type: 'meetings-provisioned', claim, facts: message.facts });
      return;
    }
    if (message.type === 'torn-down' || task.what === 'provision') slot.tasks.delete(message.id);
    if (message.type === 'torn-down') emit({ type: 'torn-down', claim, meetings: message.meetings, failures: message.failures });
    else emit({ type: 'provision-failed', claim, message: message.message, ...(message.incomplete && { incomplete: message.incomplete }) });
  }

  #onStopped(slot: WorkerSlot, ids: readonly ClaimId[], finished: boolean, isComplete = false): void {
    const claims: Claim[] = [];
    for (const id of ids) {
      const running = slot.loads.get(id);
      if (running === undefined) continue;
      slot.loads.delete(id);
      this.#segments.delete(id);
      const hasGrant = this.#init.clock.nowMs() < this.#grantUntilMs;
      if (running.isMoving && !running.isStopping && !finished && hasGrant) this.#continueMoved(running);
      else claims.push(running.claim);
    }
    if (claims.length > 0) this.#init.emit({ type: 'load-stopped', claims, finished, ...(isComplete && { isComplete }) });
  }

  #onDeath(slot: WorkerSlot, description: string): void {
    const { emit, onDeath } = this.#init;
    // A worker may die in its first endpoint, before it has reported any.
    const hasUnreportedLoad = slot.loads.size > 0 && slot.lastLoad.every(({ active }) => active === 0);
    const lost = hasUnreportedLoad ? [{ group: '', active: 1 }] : slot.lastLoad;
    onDeath(slot.index, description, lost);
    for (const [id, segment] of this.#segments) if (segment.slot === slot && !slot.loads.has(id)) segment.stage = 'new';
    const stopping = [...slot.loads].filter(([, load]) => load.isStopping).map(([id]) => id);
    this.#onStopped(slot, stopping, false);
    if (this.#hook?.slot === slot) this.#finishHook('', `the worker that ran the ${this.#hook.hook} died (${description})`);
    for (const [id, task] of slot.tasks) {
      slot.tasks.delete(id);
      const message = `the worker that was handling it died (${description})`;
      if (task.what === 'provision') emit({ type: 'provision-failed', claim: task.claim, message });
      else emit({ type: 'torn-down', claim: task.claim, meetings: [], failures: task.meetings.size });
    }
  }

  /** Gives a restarted worker what its predecessor was running. */
  #resume(slot: WorkerSlot): void {
    for (const load of slot.loads.values()) this.#resumeLoad(slot, load);
  }

  #resumeLoad(slot: WorkerSlot, load: RunningLoad): void {
    const { fromMs, t0Ms } = load.message;
    this.#sendLoad(slot, load, Math.max(fromMs, this.#init.clock.nowMs() - t0Ms));
  }

  /** A worker reports every second. One that hangs no longer serves its endpoints, and is replaced as if it had died. */
  #watch(): void {
    const { clock, onNote } = this.#init;
    const scheduledAtMs = clock.nowMs();
    this.#cancelWatch = clock.after(WATCHDOG_INTERVAL_MS, () => {
      const nowMs = clock.nowMs();
      // After a pause of this process, the workers' messages are still unread, so their silence does not count.
      const hasPaused = nowMs - scheduledAtMs > WATCHDOG_INTERVAL_MS * 2;
      for (const slot of this.#slots) {
        if (hasPaused || !slot.isReady() || !this.#lastMessageMs.has(slot)) this.#lastMessageMs.set(slot, nowMs);
        if (nowMs - (this.#lastMessageMs.get(slot) ?? nowMs) <= SILENT_MS_MAX) continue;
        onNote('error', `worker ${slot.index} has been silent for ${SILENT_MS_MAX / 1000} s and is being killed`);
        slot.kill(`it did not respond for ${SILENT_MS_MAX / 1000} s`);
      }
      this.#watch();
    });
  }

  #killWhenLate(slot: WorkerSlot, ids: readonly ClaimId[], graceMs: number): void {
    this.#init.clock.after(graceMs + STOP_SLACK_MS, () => {
      if (!ids.some((id) => slot.loads.get(id)?.isStopping)) return;
      this.#init.onNote('error', `worker ${slot.index} did not stop its endpoints in time and is being killed`);
      slot.kill('it did not stop its endpoints in time');
    });
  }
}

/** Returns the declared cost of a worker's loads. A task counts as the smallest possible load. */
const costOf = ({ tasks, loads }: WorkerSlot): number =>
  tasks.size + sumOf([...loads.values()], ({ message }) => message.shard.costMillicores);
