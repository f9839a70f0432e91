// The logic of a worker: handles the node's messages, runs endpoints, and reports once per second. Process concerns
// (IPC channel, exit, signals) are in worker.ts, and the clock and channel are injected, so tests can run a worker
// in-process. The worker enforces the grant itself, because a paused or dead node cannot (P3). When the grant expires,
// all load stops and is reported as unfinished.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EndpointPartition, LeaveReason } from '../../api/endpoint.ts';
import { unreachable } from '../../base/assert.ts';
import { createRedactor } from '../../base/redactor.ts';
import { UNKNOWN_PROGRESS } from '../../plan/checkpoint.ts';
import { scaleCommandsFor } from '../../plan/load-profile.ts';
import { stagesOfGroups } from '../../plan/named-stages.ts';
import { expandShard } from '../../plan/plan.ts';
import type { Hook, MeetingFacts, ScaleCommand, Shard } from '../../plan/plan-types.ts';
import { valuesFor } from '../../plan/substitute.ts';
import { setGsoEnabled } from '../../protocols/media/udp/gso.ts';
import type { WorkerMeetings } from '../../protocols/meetings/worker-meetings.ts';
import { TAINT_CAUSES } from '../../results/schemas/taint-causes.ts';
import { createStatistics } from '../../stats/stats.ts';
import type { EndpointRegistry } from '../registry/endpoint-registry.ts';
import { ClaimLoad } from './claim-load.ts';
import { type ClientFaults, createClientFaults } from './client-faults.ts';
import { createDeltaReporter } from './deltas.ts';
import { growDescriptorTable } from './descriptor-table.ts';
import { type SessionScope, startSession } from './endpoint-session.ts';
import { ExampleQueue } from './examples/example-queue.ts';
import { createGrantGuard } from './grant-guard.ts';
import { claimError, closeParts, type WorkerGroup } from './group.ts';
import { createHealthMeter } from './health.ts';
import { HookRun } from './hooks.ts';
import { createMeetingRegistry, type MeetingRegistry } from './meeting-registry.ts';
import { prepareMeetings } from './prepare-meetings.ts';
import { CheckpointReporter } from './progress/checkpoint-reporter.ts';
import { resumeClaim } from './progress/claim-progress.ts';
import type { ClaimId, FromWorker, LoadMessage, ToWorker } from './protocol.ts';
import { createRestartLimiter } from './restart-limiter.ts';
import { setUpWorker, type WorkerSetup } from './setup.ts';
import { createStartSlicer } from './start-slices.ts';
import { createTimers } from './timers.ts';
import { prepareSetup, warmUp } from './warm-up.ts';

export interface WorkerHostInit {
  readonly nowMs: () => number;
  readonly wallNowMs: () => number;
  readonly send: (message: FromWorker) => void;
  readonly loadTypes: (names?: readonly string[]) => Promise<EndpointRegistry>;
  /** Called after the node requested an exit and everything has been closed. */
  readonly onExit: () => void;
}

/** A shard whose move takes longer misses a whole window of its load. */
const MOVE_MS_MAX = 1_000;

/** The state after a successful setup. */
interface ReadyState extends WorkerSetup {
  readonly types: EndpointRegistry;
  readonly meetingRegistry: MeetingRegistry;
  readonly clientFaults: ClientFaults;
  readonly meetings: WorkerMeetings | undefined;
}

export class WorkerHost {
  readonly #init: WorkerHostInit;
  readonly #statistics = createStatistics();
  readonly #redactor = createRedactor();
  readonly #health: ReturnType<typeof createHealthMeter>;
  readonly #timers: ReturnType<typeof createTimers>;
  readonly #takeRestartMs: ReturnType<typeof createRestartLimiter>;
  readonly #sliceDelayMs = createStartSlicer();
  readonly #grant: ReturnType<typeof createGrantGuard>;
  readonly #deltas: ReturnType<typeof createDeltaReporter>;
  readonly #checkpoints: CheckpointReporter;
  readonly #examples: ExampleQueue;
  readonly #claims = new Map<ClaimId, { readonly message: LoadMessage; readonly load: ClaimLoad }>();
  /** Whether each claim has finished. */
  readonly #endedIds = new Map<ClaimId, boolean>();
  /** Claims whose sessions finished early. Their planned load was delivered, so it is still reported as owned. */
  #finishedEarly: ClaimLoad[] = [];
  /** Claims that ended since the last delta. The next delta holds their final samples. */
  #justEnded: ClaimLoad[] = [];
  #scales: ScaleCommand[] = [];
  #ready: ReadyState | null = null;
  #hookRun: HookRun | null = null;

  constructor(init: WorkerHostInit) {
    this.#init = { ...init, send: (message) => init.send(this.#redacted(message)) };
    this.#health = createHealthMeter(init.nowMs());
    this.#timers = createTimers({
      nowMs: init.nowMs,
      onFired: this.#health.noteLateMs,
      onError: (error) => this.fault(error),
      monitorsStalls: true,
      onLoopDelay: (delayMs, nowMs) => {
        this.#health.noteLoopDelay(delayMs, nowMs);
        this.#ready?.meetings?.noteLoopDelay(delayMs);
      },
    });
    this.#takeRestartMs = createRestartLimiter(init.nowMs);
    this.#checkpoints = new CheckpointReporter(this.#timers, init.send);
    this.#examples = new ExampleQueue(this.#timers, this.#init.send);
    this.#grant = createGrantGuard(this.#timers, () => this.#onGrantExpired());
    this.#deltas = createDeltaReporter({
      timers: this.#timers,
      statistics: this.#statistics,
      health: this.#health,
      send: init.send,
      groups: () => this.#ready?.groups ?? [],
      claims: () => [...[...this.#claims.values()].map(({ load }) => load), ...this.#takeFinishedEarly()],
      takeEnded: () => this.#justEnded.splice(0),
    });
  }

  handle(message: ToWorker): void {
    switch (message.type) {
      case 'preload':
        // The setup loads them again, and reports a failure.
        this.#init
          .loadTypes(message.types)
          .then(prepareSetup)
          .catch(() => {});
        break;
      case 'setup':
        this.#setUp(message).catch((error) =>
          this.#init.send({ type: 'setup-failed', message: String((error as Error).message ?? error) }),
        );
        break;
      case 'prepare-segment':
        void this.#prepareSegment(message.id, message.shard);
        break;
      case 'load':
        this.#load(message);
        break;
      case 'stop':
        if (message.isHandover) this.#checkpoints.handOver(message.isYield ? message.ids : 'all');
        // After a yield, the worker's other shards continue, and so does the planned stay of their endpoints that gave up.
        if (!message.isYield) this.#cancelAbandoned();
        this.#stop(message.ids, message.graceMs > 0 ? 'drain' : 'now', message.graceMs, message.isHandover);
        break;
      case 'move':
        this.#move(message.ids, message.graceMs);
        break;
      case 'grant':
        this.#grant.renew(message.untilMs);
        break;
      case 'scale':
        this.#scale(message.scale);
        break;
      case 'meetings':
        this.#learnMeetings(message.facts);
        break;
      case 'activity':
        for (const report of message.reports) this.#ready?.meetings?.receive(report);
        break;
      case 'run-hook':
        void this.#runHook(message.hook);
        break;
      case 'stop-setup':
        this.#hookRun?.stop();
        break;
      case 'setup-data':
        this.#ready?.setupData.learn(message.data);
        break;
      case 'provision':
        this.#ready?.meetingRegistry.provision(message.id, message.meetings);
        break;
      case 'teardown':
        this.#ready?.meetingRegistry.teardown(message.id, message.meetings);
        break;
      case 'client-fault':
        this.#ready?.clientFaults.add(message.fault);
        break;
      case 'heal-fault':
        this.#ready?.clientFaults.end(message.id);
        break;
      case 'disable-gso':
        setGsoEnabled(false);
        break;
      case 'flush':
        this.#deltas.flush();
        break;
      case 'exit':
        this.close().finally(this.#init.onExit);
        break;
      default:
        unreachable(message);
    }
  }

  /** Handles an uncaught exception from endpoint code. */
  fault(error: unknown): void {
    if (claimError(this.#ready?.groups ?? [], error)) return;
    const example = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#statistics.error('generator', '', 'contract-broken', example);
    this.#init.send({ type: 'note', level: 'error', message: `uncaught in a worker: ${this.#redactor.text(example).slice(0, 500)}` });
  }

  async close(): Promise<void> {
    for (const { load } of [...this.#claims.values()]) load.stop('now', 0);
    this.#deltas.flush();
    this.#deltas.close();
    this.#timers.close();
    const examplesSent = this.#examples.close();
    await this.#ready?.meetingRegistry.close();
    await closeParts((this.#ready?.groups ?? []).flatMap(({ parts }) => parts));
    await examplesSent;
  }

  #redacted(message: FromWorker): FromWorker {
    return 'message' in message && message.message !== undefined ? { ...message, message: this.#redactor.text(message.message) } : message;
  }

  async #setUp(message: Extract<ToWorker, { type: 'setup' }>): Promise<void> {
    const types = await this.#init.loadTypes(message.types);
    if (message.needsWarmUp) {
      const createHost = (send: WorkerHostInit['send']): WorkerHost => new WorkerHost({ ...this.#init, send });
      await warmUp({ setup: message, types, nowMs: this.#init.nowMs, createHost });
    }
    const result = await setUpWorker(message, {
      types,
      statistics: this.#statistics,
      redactor: this.#redactor,
      clock: this.#timers,
      wallNowMs: this.#init.wallNowMs,
      health: { taint: this.#health.taint, lateness: this.#health.noteLateMs, socketDrops: (count) => this.#onSocketDrops(count) },
      examples: this.#examples,
      scalesNow: () => this.#scales,
      log: (text) => this.#init.send({ type: 'note', level: 'info', message: text }),
      warn: (text) => this.#init.send({ type: 'note', level: 'warn', message: text }),
      onSlowGroup: (text) => this.#init.send({ type: 'setup-slow', message: text }),
      onGeneratorError: (cause) => {
        if (cause === 'sockets-exhausted') this.#health.taint(TAINT_CAUSES.sockets.reason);
      },
    });
    if (!result.ok) {
      this.#init.send({ type: 'setup-failed', message: result.problems.map((problem) => problem.message).join('\n') });
      return;
    }
    const { scenario, groups } = result.value;
    const readFile = (path: string): Buffer => readFileSync(join(message.scenarioFolder, path));
    const meetingRegistry = createMeetingRegistry({
      ...result.value,
      redactor: this.#redactor,
      clock: this.#timers,
      send: this.#init.send,
      readFile,
    });
    const clientFaults = createClientFaults({
      clock: this.#timers,
      groupNames: groups.map(({ name }) => name),
      running: () => [...this.#claims.values()].flatMap(({ load }) => load.running()),
      onEnd: (id, endpoints) => this.#init.send({ type: 'fault-ended', id, endpoints }),
    });
    const publish = (report: Uint8Array): void => this.#init.send({ type: 'activity', report });
    const { taint } = this.#health;
    const meetings = await prepareMeetings({ scenario, clock: this.#timers, batchMs: message.activityBatchMs ?? 0, publish, taint });
    this.#ready = { ...result.value, types, meetingRegistry, clientFaults, meetings };
    if (message.connections) growDescriptorTable(message.connections);
    // Discard the startup work (loading, parsing), which is not part of the run.
    this.#health.reset(this.#timers.nowMs());
    this.#deltas.start(message.windowDueAtMs);
    this.#init.send({ type: 'ready' });
  }

  #onSocketDrops(count: number): void {
    this.#health.noteSocketDrops(count);
    if (count > 0) this.#ready?.meetings?.noteDroppedPackets();
  }

  async #prepareSegment(id: ClaimId, shard: Shard): Promise<void> {
    const group = this.#ready?.groups[shard.groupIndex];
    try {
      await group?.parts[0]?.factory.prepareSegment?.(partitionOf(shard));
      this.#init.send({ type: 'segment-prepared', id });
    } catch (error) {
      this.#init.send({ type: 'segment-prepared', id, message: `group ${group?.name}: ${(error as Error).message}` });
    }
  }

  async #runHook(hook: Hook): Promise<void> {
    if (this.#ready === null) return;
    this.#hookRun = new HookRun(hook, { worker: this.#ready, types: this.#ready.types, timers: this.#timers });
    const { data, message } = await this.#hookRun.run();
    this.#hookRun = null;
    // The node's last window must hold the samples of a measured teardown.
    if (this.#ready.scenario.groups.some(({ isSegmented }) => isSegmented)) this.#deltas.flush();
    this.#init.send({ type: 'hook-finished', data, ...(message !== null && { message }) });
  }

  #load(message: LoadMessage): void {
    const ready = this.#ready;
    const group = ready?.groups[message.shard.groupIndex];
    if (ready === null || group === undefined || this.#claims.has(message.id)) return;
    this.#scales = [...message.scales];
    const scope = this.#scopeOf(ready, group, message);
    const { id, t0Ms, checkpoint = UNKNOWN_PROGRESS } = message;
    const stages = stagesOfGroups(ready.scenario.groups).find((each) => each.group === group.name)?.stages;
    if (stages !== undefined) this.#statistics.followStages(group.name, { stages, sinceT0Ms: () => this.#timers.nowMs() - t0Ms });
    const sessions = [...expandShard(ready.scenario, message.shard, this.#scales)];
    const isScaled = scaleCommandsFor(group.name, this.#scales).length > 0;
    const { deviation, ...progress } = resumeClaim({ shard: scope.iterations, checkpoint, sessions, isScaled }, group);
    this.#checkpoints.track({ id, shard: scope.iterations, t0Ms, deviation });
    const load = new ClaimLoad({
      ...progress,
      id,
      shard: message.shard,
      isReduced: isReduced(ready, message.shard, this.#scales),
      t0Ms,
      fromMs: message.fromMs,
      timers: this.#timers,
      takeRestart: () => this.#takeRestartMs(message.restartRatePerS),
      sliceDelayMs: this.#sliceDelayMs,
      isMeetingKnown: (meeting) => ready.meetingRegistry.factsOf(meeting) !== null,
      gracefulStopMs: group.gracefulStopMs,
      start(session, dueMs, onSessionEnd) {
        scope.iterations.startSession(session);
        return startSession(scope, session, dueMs, onSessionEnd);
      },
      onEnd: (finished) => this.#onClaimEnded(message.id, finished),
    });
    this.#claims.set(message.id, { message, load });
    this.#grant.arm();
    load.begin();
  }

  #scopeOf(
    { scenario, setupData, meetingRegistry, clientFaults, meetings }: ReadyState,
    group: WorkerGroup,
    { t0Ms, shard, fromMs }: LoadMessage,
  ): SessionScope {
    return {
      group,
      timers: this.#timers,
      iterations: group.iterations.startShard(shard, fromMs),
      partition: { ...partitionOf(shard), ...(fromMs > 0 && { isResumed: true }) },
      seed: scenario.seed,
      runStartMs: t0Ms,
      meetings,
      impairmentsOf: clientFaults.impairmentsOf,
      valuesOf: (session) =>
        Object.assign(
          valuesFor(session, scenario, session.meetingIndex < 0 ? null : meetingRegistry.factsOf(session.meetingIndex)),
          setupData.values,
        ),
    };
  }

  #cancelAbandoned(): void {
    for (const { parts } of this.#ready?.groups ?? []) for (const { account } of parts) account.cancelAbandoned();
  }

  #stop(ids: readonly ClaimId[], reason: LeaveReason, graceMs: number, isHandover = false): void {
    for (const id of ids) {
      const claim = this.#claims.get(id);
      this.#checkpoints.moving.delete(id);
      // The node needs a response for every claim that it stops, even one that this worker never had.
      if (claim === undefined) this.#onClaimEnded(id, false);
      else if (isHandover && graceMs > 0) claim.load.handOver(graceMs);
      else claim.load.stop(reason, graceMs);
    }
  }

  #move(ids: readonly ClaimId[], graceMs: number): void {
    const { moving } = this.#checkpoints;
    for (const id of ids.filter((each) => this.#claims.has(each))) {
      moving.add(id);
      this.#claims.get(id)?.load.handOver(graceMs);
    }
    this.#taintWhileMoving();
  }

  /** A moving shard starts nothing until its slowest session has ended, and no latency shows that pause (P8). */
  #taintWhileMoving(): void {
    this.#timers.at(this.#timers.nowMs() + MOVE_MS_MAX, () => {
      if (this.#checkpoints.moving.size === 0) return;
      this.#health.taint('a shard paused while it moved');
      this.#taintWhileMoving();
    });
  }

  /** Claims often end together, so their ends are reported in one message, after a delta with their final samples. */
  #onClaimEnded(id: ClaimId, finished: boolean): void {
    const claim = this.#claims.get(id);
    if (claim !== undefined) this.#justEnded.push(claim.load);
    if (finished && claim !== undefined) this.#finishedEarly.push(claim.load);
    this.#claims.delete(id);
    this.#checkpoints.end(id, finished);
    if (this.#endedIds.size === 0) setImmediate(() => this.#reportEnded());
    this.#endedIds.set(id, finished);
    if (this.#claims.size === 0) this.#grant.disarm();
  }

  /** Each claim is included up to the delta that contains its planned end. */
  #takeFinishedEarly(): readonly ClaimLoad[] {
    const finishedEarly = this.#finishedEarly;
    const nowMs = this.#timers.nowMs();
    this.#finishedEarly = finishedEarly.filter((load) => !load.isOver(nowMs));
    return finishedEarly;
  }

  #reportEnded(): void {
    this.#checkpoints.sendFinal();
    this.#deltas.flush();
    // The run may end with the last claim, so the node first learns whether examples will follow.
    this.#examples.drain(() => this.#claims.size === 0);
    // The planned stay of an endpoint that gave up counts as undelivered only while the run lasts.
    const hasGivenUp = this.#ready?.groups.some(({ parts }) => parts.some(({ account }) => account.hasAbandoned));
    const ended = [...this.#endedIds];
    this.#endedIds.clear();
    for (const finished of [true, false]) {
      const ids = ended.filter(([, isFinished]) => isFinished === finished).map(([id]) => id);
      if (ids.length > 0) this.#init.send({ type: 'stopped', ids, finished, ...(finished && !hasGivenUp && { isComplete: true }) });
    }
  }

  #onGrantExpired(): void {
    if (this.#claims.size === 0) return;
    this.#init.send({ type: 'note', level: 'warn', message: `the grant expired: stopping ${this.#claims.size} claims` });
    this.#cancelAbandoned();
    this.#stop([...this.#claims.keys()], 'now', 0);
  }

  #scale(scale: ScaleCommand): void {
    if (this.#ready === null) return;
    this.#scales = [...this.#scales, scale];
    for (const { message, load } of this.#claims.values()) {
      const { shard } = message;
      if (!isScaledBy(this.#ready, shard, scale)) continue;
      load.replan([...expandShard(this.#ready.scenario, shard, this.#scales)], isReduced(this.#ready, shard, this.#scales));
    }
  }

  #learnMeetings(facts: readonly MeetingFacts[]): void {
    this.#ready?.meetingRegistry.learn(facts);
    const known = new Set(facts.map(({ meeting }) => meeting));
    for (const { load } of this.#claims.values()) load.meetingsKnown(known);
  }
}

const partitionOf = ({ stripe, stripes, activeMax }: Shard): EndpointPartition => ({ stripe, stripes, endpointsMax: activeMax });

const isReduced = ({ scenario }: ReadyState, { groupIndex }: Shard, scales: readonly ScaleCommand[]): boolean =>
  (scaleCommandsFor(scenario.groups[groupIndex]?.name ?? '', scales).at(-1)?.factor ?? 1) < 1;

const isScaledBy = ({ scenario }: ReadyState, shard: Shard, scale: ScaleCommand): boolean =>
  scale.group === '*' || scenario.groups[shard.groupIndex]?.name === scale.group;
