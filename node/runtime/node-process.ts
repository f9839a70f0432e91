// Wires the core of one node to its mesh, store, workers and windows: each effect goes to the component that owns it,
// and each component's results become events. It makes no decisions about the run, except for two local limits that
// guard against runaway cost (P5). It ends the process at the run's time limit even if the core does not, and when
// shutdown itself takes too long.

import { isDiskFull, messageOf, type Result } from '../base/errors.ts';
import { bootId } from '../base/programs/boot-id.ts';
import { createRedactor } from '../base/redactor.ts';
import { createProver, ed25519Keys } from '../core/codec/delivery-proofs.ts';
import { isLargeSwarm, isObserver } from '../core/config.ts';
import type { Departure, EventDraft, NodeReportEvent, SignalMode, StartEffect } from '../core/events.ts';
import type { Entry, Manifest, NodeId } from '../core/messages.ts';
import { createNode, exitOfSignal, step } from '../core/node.ts';
import type { RequestProtocol, RuntimeLogFields } from '../core/ports.ts';
import { setupProgress } from '../core/provisioning.ts';
import type { NodeState } from '../core/state.ts';
import { canSwarmSurvive } from '../faults/scheduler/host-selection.ts';
import { connectionsOf, connectionsPerWorker } from '../plan/held-connections.ts';
import type { Note } from '../results/measure/notes.ts';
import type { Series } from '../stats/stats-types.ts';
import { ActivityRelay, activityBatchMs } from './activity-relay.ts';
import { blobsFolderOf, createBlobStore } from './blobs.ts';
import { type ControlRequest, type ControlResponse, parseControlRequest, requestOverMesh } from './control.ts';
import { buildNodeStatus, handleControlRequest, type StatusView } from './control-handler.ts';
import { noteInContext } from './event-notes.ts';
import { NodeExamples } from './examples/node-examples.ts';
import { createClientFaultExecutor } from './faults/client-fault-executor.ts';
import { NodeFaultScheduler } from './faults/node-fault-scheduler.ts';
import { createSwarmFaultExecutor } from './faults/swarm-fault-executor.ts';
import { createInbound } from './inbound.ts';
import { Leftovers } from './leftovers.ts';
import { type LoadedRun, loadRun } from './load-run.ts';
import { writeLocalReport } from './local-report.ts';
import { MemberDirectory } from './members/member-directory.ts';
import { ReportCopier } from './members/report-copier.ts';
import { createNodeArtifacts, type NodeArtifacts, surveyRunArtifacts, UPLOAD_MS_MAX } from './node-artifacts.ts';
import type { NodeExit, NodeProcess, NodeProcessInit } from './node-contract.ts';
import { createNodeLoop, type NodeLoop } from './node-loop.ts';
import { createNoteList, type NoteList } from './note-list.ts';
import { createPerformer } from './perform-effects.ts';
import { encryptedEvent, ProvisioningRelay } from './provisioning-relay.ts';
import { bundlesFolderOf, removeBundles } from './remove-bundles.ts';
import { encodeFilePart, parseFileRequest, ReportServer } from './run-files.ts';
import { NodeServerLogs } from './server-logs/node-server-logs.ts';
import { runShutdownSteps } from './shutdown-steps.ts';
import { hasNothingToReplay, removeSpools } from './spool-removal.ts';
import { NodeDelivery } from './statistics/node-delivery.ts';
import { NodeStatistics } from './statistics/statistics.ts';
import { reportHandoverOf, reportKeepers } from './surviving-report.ts';
import { createGeneratorMeters } from './telemetry/generator-meters.ts';
import { NodeOutputs, OUTPUTS_MS_MAX } from './telemetry/node-outputs.ts';
import { createWindowCloser } from './telemetry/window-closer.ts';
import { TroubleReporter } from './trouble/trouble-reporter.ts';
import { createValueCipher, type ValueCipher } from './value-cipher.ts';
import { WorkerPool } from './worker-pool/worker-pool.ts';
import { workerSetupOf } from './worker-setup.ts';

/** Slack beyond the core's last deadline (drain, flush, grace), after which the process exits regardless of the core. */
const TIME_LIMIT_SLACK_MS = 120_000;
/** An immediate stop takes at most this long, even if the disk or the mesh hangs. */
const LEAVE_MS_MAX = 5_000;
/** Time allowed for a voter's checkpoint, or for its report if it ends alone. Either may cover hours of a large swarm. */
const REPORT_MS_MAX = 60_000;

/** A scout has no load to start or stop on time, and neither does a large swarm while it forms. Every tick costs CPU time. */
const needsFewTicks = ({ config, chain: { phase } }: NodeState): boolean =>
  config.role === 'scout' || (isLargeSwarm(config) && (phase === 'forming' || phase === 'claiming'));

export function startNode(init: NodeProcessInit): NodeProcess {
  return new RunningNode(init).handle();
}

/** Owns the components, which are created during the run (workers with the plan) and shut down together. */
class RunningNode {
  readonly #init: NodeProcessInit;
  readonly #state: NodeState;
  /** What most components are built from. */
  readonly #shared;
  readonly #loop: NodeLoop;
  readonly #statistics: NodeStatistics;
  readonly #delivery: NodeDelivery;
  readonly #faultScheduler: NodeFaultScheduler;
  readonly #examples: NodeExamples;
  readonly #serverLogs: NodeServerLogs;
  readonly #health;
  readonly #windows;
  readonly #inbound;
  readonly #blobs;
  readonly #artifacts: NodeArtifacts | null;
  readonly #outputs: NodeOutputs | null;
  readonly #notes: NoteList;
  readonly #troubles: TroubleReporter;
  readonly #reportListeners: ((report: NodeReportEvent) => void)[] = [];
  readonly #lostAtMs = new Map<NodeId, number>();
  readonly #counts = new Map<string, number>();
  readonly #cipher: ValueCipher;
  readonly #leftovers: Leftovers;
  readonly #exited = Promise.withResolvers<NodeExit>();
  #pool: WorkerPool | null = null;
  #relay: ProvisioningRelay | null = null;
  #activity: ActivityRelay | null = null;
  #run: LoadedRun | null = null;
  readonly #reportCopier: ReportCopier;
  readonly #reportServer: ReportServer;
  readonly #directory: MemberDirectory;
  #isEnding = false;
  #hasExited = false;
  #isSignaled = false;
  #isTimeLimitArmed = false;
  #resolveExit: () => void = () => {};

  constructor(init: NodeProcessInit) {
    this.#init = init;
    const { clock, store, mesh, codec, config } = init;
    this.#state = createNode(config, clock.nowMs(), init.restored);
    this.#shared = {
      ...init,
      state: this.#state,
      emit: (event: EventDraft) => this.#push(event),
      count: (name: string) => this.#count(name),
    };
    this.#cipher = createValueCipher(init.swarmKey);
    this.#reportServer = new ReportServer(clock);
    this.#directory = new MemberDirectory(init, this.#state);
    this.#notes = createNoteList(this.#state, () => clock.nowMs());
    this.#troubles = new TroubleReporter(this.#shared);
    const perform = createPerformer({
      mesh,
      store,
      codec,
      onEntries: (entries) => this.#onEntries(entries),
      onStart: (start) => this.#onStart(start),
      onStop: (stop) => this.#pool?.stop(stop),
      onReport: (report) => this.#onReport(report),
      onExit: (exit) => this.#end(exit),
      onStorageFailed: (message) => this.#push({ type: 'storage-failed', message }),
      count: (name) => this.#count(name),
    });
    this.#loop = createNodeLoop({
      clock,
      step: (event) => step(this.#state, event),
      wakeAtMs: () => this.#state.wakeAtMs,
      perform: (effects) => perform(effects).then(() => this.#delivery.update()),
      isVoter: (peer) => this.#state.chain.voters.has(peer),
      isRelaxed: () => needsFewTicks(this.#state),
      onInternalError: (error) => this.#onInternalError(error),
    });
    this.#inbound = createInbound({
      codec,
      verifyEntry: init.verifyEntry,
      receive: this.#loop.receive,
      onActivity: (from, bytes) => this.#state.chain.roster.get(from)?.role === 'load' && this.#activity?.fromNode(bytes) !== false,
    });
    this.#blobs = createBlobStore(blobsFolderOf(init.dataFolder), (peer, request) => mesh.request(peer, 'blob', request), clock.nowMs);
    const run = (): LoadedRun | null => this.#run;
    this.#leftovers = new Leftovers({ state: this.#state, clock, cipher: this.#cipher, run }, init);
    const note = (level: Note['level'], text: string): void => this.#notes.add({ kind: 'trouble', level, text });
    const onPause = (message: string): void => this.#troubles.incident(message);
    const meters = createGeneratorMeters({ state: this.#state, run, log: init.log, nowMs: clock.nowMs(), onPause });
    this.#health = meters.health;
    this.#outputs = init.outputs ? new NodeOutputs({ ...this.#shared, run, status: () => this.#status(), note }, init.outputs) : null;
    this.#windows = createWindowCloser({
      clock,
      health: this.#health,
      numberLast: init.restored.windowLast,
      toSwarmMs: (nowMs) => nowMs + this.#state.clock.offsetMs,
      nodeSeries: (durationMs) => [...this.#ownSeries(durationMs), ...meters.takeSeries()],
      spool: async (frame, window) => {
        await store.putWindows(config.self, [frame]);
        this.#delivery.closed(frame);
        // Export only after spooling, because only spooled windows appear in the summary.
        this.#outputs?.addWindow(window);
        this.#artifacts?.window(frame);
      },
      emit: (event) => this.#push(event),
    });
    this.#examples = new NodeExamples(this.#shared);
    this.#serverLogs = new NodeServerLogs({ ...this.#shared, note });
    this.#statistics = this.#createStatistics();
    this.#reportCopier = new ReportCopier(init, this.#state, this.#statistics);
    this.#delivery = this.#createDelivery();
    if (hasNothingToReplay(this.#state, init.dataFolder)) this.#delivery.stop();
    this.#artifacts = createNodeArtifacts(init, note);
    this.#faultScheduler = this.#createFaultScheduler();
    for (const storage of [store, init.runFolder]) storage.onFailure((message) => this.#push({ type: 'storage-degraded', message }));
    init.runFolder.appendEntries(init.restored.entries);
    if (init.restored.entries.length > 0) this.#examples.restore();
    if (isObserver(config)) this.#endWithSurvivingReport().catch((error) => this.#onInternalError(error));
  }

  #createStatistics(): NodeStatistics {
    const init = this.#init;
    return new NodeStatistics({
      ...this.#shared,
      writeExamples: async () => (this.#run?.scenario.examples === false ? [] : this.#examples.writeFinal()),
      notes: this.#notes,
      lostAtMs: this.#lostAtMs,
      leftovers: this.#leftovers,
      uploadMsMax: init.artifacts === undefined ? 0 : UPLOAD_MS_MAX,
      onReplica: (message) => this.#delivery.fromReplica(message),
      outputFiles: init.outputs?.run ?? [],
      outputTypes: init.outputs?.runTypes ?? {},
      onOutputFailure: init.outputs?.onFailure,
      onInternalError: (error) => this.#onInternalError(error),
    });
  }

  #createFaultScheduler(): NodeFaultScheduler {
    const { clock, scout, runFolder } = this.#init;
    const executor =
      scout?.executor ??
      createSwarmFaultExecutor({
        clock,
        clientExecutor: createClientFaultExecutor({ clock, pool: () => this.#pool, scenario: () => this.#run?.scenario ?? null }),
        isSurvivable: (id) => canSwarmSurvive(this.#state, id),
        exitAbruptly: (fault) => this.#end({ exit: 'stoppedByOperator', message: `lost on purpose, by the fault ${fault}` }),
        pause: (forMs) => this.#loop.pause(forMs),
      });
    return new NodeFaultScheduler({
      ...this.#shared,
      executor,
      addresses: scout?.addresses ?? [],
      bootId: bootId(),
      onLocalPacketFault: () => this.#pool?.disableGso(),
      commandLabels: scout?.commandLabels,
      evaluateRecent: (interval, result) => this.#statistics.evaluateRecent(interval, result),
      note: (note) => this.#note(note),
      persistInjections: (injections) => runFolder.writeJson('injections', injections),
    });
  }

  handle(): NodeProcess {
    const { config } = this.#init;
    return {
      self: config.self,
      exited: this.#exited.promise,
      handlers: {
        gossip: this.#inbound.gossip,
        message: this.#inbound.message,
        delivery: (from, bytes) => this.#delivery.receive(from, bytes),
        peerUp: (peer, isRelayed) => this.#push({ type: 'peer-up', peer, isRelayed }),
        peerUnreachable: (peer) => this.#push({ type: 'peer-unreachable', peer }),
        addressesChanged: (addresses) => this.#push({ type: 'addresses-changed', addresses }),
        peerDown: (peer) => this.#push({ type: 'peer-down', peer }),
        request: (from, protocol, bytes) => this.#onRequest(from, protocol, bytes),
      },
      onReport: (listener) => void this.#reportListeners.push(listener),
      putBundle: (bytes) => this.#blobs.put(bytes),
      submitCommand: (command) => this.#push({ type: 'order', order: command }),
      signal: (mode, departure) => this.#onSignal(mode, departure),
      nodeExited: (node) => this.#push({ type: 'node-exited', node }),
      control: (request) => this.#onControl(request),
      startSearch: (plan) => this.#statistics.startSearch(plan),
      status: () => this.#status(),
      troubles: () => this.#troubles.ownTroubles(),
      report: () => this.#statistics.report(),
      setupResult: () => this.#cipher.decryptText(setupProgress(this.#state).result?.data ?? '') ?? '',
    };
  }

  #push(event: EventDraft): void {
    this.#loop.push(event);
  }

  #onStart(start: StartEffect): void {
    switch (start.what) {
      case 'load-plan':
        this.#armTimeLimit(start.manifest);
        this.#artifacts?.start(start.manifest.runId);
        if (this.#init.config.role !== 'witness') this.#windows.start();
        if (this.#init.config.role === 'scout') return this.#beginScouting();
        this.#loadPlan(start.manifest, start.from).catch((error) =>
          this.#push({
            type: isDiskFull(error) ? 'storage-degraded' : 'plan-failed',
            message: `cannot store the scenario: ${error.message}`,
          }),
        );
        return;
      case 'prepare':
        return this.#pool?.prepare(start.claims);
      case 'provision':
      case 'teardown':
      case 'run-hook':
      case 'stop-setup':
      case 'share-setup':
        return this.#relay?.perform(start);
      case 'load':
        return this.#pool?.load(start);
      case 'grant':
        return this.#pool?.grant(start.untilMs);
      case 'scale':
        return this.#pool?.scale(start.scale);
      case 'close-window':
        this.#pool?.flush();
        return this.#windows.closeEarly();
      case 'evaluate':
        return this.#statistics.evaluateRun(start);
    }
  }

  #createDelivery(): NodeDelivery {
    const { swarmId, privateKey } = this.#init;
    return new NodeDelivery({
      ...this.#shared,
      prove: createProver(swarmId, ed25519Keys(privateKey)),
      toReplica: (message) => {
        if (message.type === 'view') this.#statistics.start();
        this.#statistics.send({ type: 'replica', message });
      },
    });
  }

  #count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  /** A scout does not load the scenario, whose secrets and data must not reach a host under test. */
  #beginScouting(): void {
    this.#outputs?.begin();
    this.#serverLogs.startSending();
    this.#faultScheduler.wake();
  }

  async #loadPlan(manifest: Manifest, from: readonly NodeId[]): Promise<void> {
    const { dataFolder, runFolder, mesh } = this.#init;
    const loaded: Result<LoadedRun> = await loadRun({
      ...this.#init,
      manifest,
      from: () => [...from, ...mesh.peers()],
      blobs: this.#blobs,
      coordinatorTimeoutMs: this.#state.config.timing.coordinatorTimeoutMs,
      folder: bundlesFolderOf(dataFolder),
      onScenario: (scenario) => this.#serverLogs.startCollecting(scenario, this.handle().setupResult),
    });
    if (this.#hasExited) return this.#removeBundles();
    if (!loaded.ok) return this.#troubles.planFailed(loaded.problems);
    this.#run = loaded.value;
    this.#statistics.setRun(loaded.value);
    this.#outputs?.begin();
    // Reports list these hosts, and a host name can contain a secret.
    const redactHost = createRedactor(loaded.value.scenario.secrets.values.map((value) => value.toLowerCase())).values;
    runFolder.writeJson('manifest', { ...manifest, targets: manifest.targets.map(redactHost) });
    runFolder.writeScenario(loaded.value.maskedText);
    runFolder.writePlan(loaded.value.plan);
    if (this.#init.config.role === 'load') this.#startWorkers(loaded.value);
    const { scenario, plan } = loaded.value;
    this.#faultScheduler.begin({ schedule: scenario.faultSchedule, seed: scenario.seed, durationMs: plan.durationMs });
    this.#push({ type: 'plan-loaded', plan });
    await this.#troubles.preflight(loaded.value, this.#pool);
  }

  /** A scout's samples from before the load are omitted, because minutes of idle time would let a host pass its thresholds. */
  #ownSeries(durationMs: number): readonly Series[] {
    const { ownSeries, config, clock } = this.#init;
    const series = ownSeries(durationMs);
    const middleSwarmMs = clock.nowMs() + this.#state.clock.offsetMs - durationMs / 2;
    return config.role !== 'scout' || middleSwarmMs >= (this.#state.chain.t0SwarmMs ?? Number.POSITIVE_INFINITY) ? series : [];
  }

  #startWorkers(run: LoadedRun): void {
    const { plan, scenario } = run;
    const { clock, spawnWorker, workerCount, spareWorkers = 0, openFilesMax, log, config } = this.#init;
    if (this.#pool !== null || this.#isEnding) return;
    this.#activity = new ActivityRelay({
      clock,
      batchMs: activityBatchMs(config.expectNodes),
      publish: (bytes) => void this.#init.mesh.publish('activity', bytes),
      toWorkers: (reports) => this.#pool?.shareActivity(reports),
    });
    this.#pool = new WorkerPool({
      count: workerCount,
      spare: {
        count: spareWorkers,
        groups: scenario.groups,
        graceMs: plan.gracefulStopMs,
        onSpread: (message) => this.#troubles.incident(message),
      },
      grantUntilMs: Math.max(0, this.#state.owner.grantUntilMs),
      spawn: spawnWorker,
      clock,
      setup: { ...workerSetupOf(run, this.#init), windowDueAtMs: this.#windows.dueAtMs() },
      shardOf: (id) => plan.shards[id]!,
      connectionsOf: (shard) => connectionsOf(scenario, shard),
      connectionsMax: connectionsPerWorker(openFilesMax),
      emit: (event) => {
        // Only stop and teardown events race with the closing of a window; see runtime/telemetry/window-closer.ts.
        const isTeardown = event.type === 'torn-down' || (event.type === 'hook-finished' && event.hook === 'teardown');
        if (event.type === 'load-stopped' || isTeardown) this.#windows.emitBetweenWindows(event);
        else this.#push(encryptedEvent(event, this.#cipher));
      },
      onDelta: (worker, delta) => {
        this.#health.add(worker, delta.health, delta.load);
        this.#windows.add(worker, delta);
        this.#troubles.noteErrors(delta.errors);
      },
      onDeath: (worker, description, lost) => {
        log.error({ worker, description }, 'worker died');
        this.#windows.forget(worker);
        this.#examples.setPending(worker, false);
        this.#troubles.incident(`restarted a worker that died (${description})`);
        for (const { group, active } of lost) {
          if (active === 0) continue;
          this.#windows.addError({ side: 'generator', group, cause: 'worker-died', count: active, example: description });
        }
      },
      onActivity: (report) => this.#activity?.fromWorker(report),
      onExamples: (examples) => this.#examples.fromWorker(examples),
      onExamplesPending: (worker, isPending) => this.#examples.setPending(worker, isPending),
      onNote: (level, message) => log[level]({ part: 'worker' }, message),
    });
    this.#relay = new ProvisioningRelay(this.#state, this.#cipher, this.#pool);
    this.#relay.forwardMeetings();
  }

  #onEntries(entries: readonly Entry[]): void {
    this.#init.runFolder.appendEntries(entries);
    for (const entry of entries) {
      // Meeting facts count only once their author is in the roster, which may arrive later.
      if (entry.kind === 'meeting' || entry.kind === 'roster' || entry.kind === 'lead') this.#relay?.forwardMeetings();
      if (entry.kind === 'fault' || entry.kind === 'fault-report') this.#faultScheduler.wake();
      if (entry.kind === 'done' && entry.author === this.#init.config.self) this.#windows.stop();
    }
  }

  #note(note: Note, fields: RuntimeLogFields = {}): void {
    this.#init.log[note.level === 'warning' ? 'warn' : note.level](fields, note.text);
    this.#notes.add(note);
  }

  #onReport(report: NodeReportEvent): void {
    this.#note(noteInContext(this.#state, report), report);
    for (const listener of this.#reportListeners) listener(report);
    if (report.event === 'phase' && report.phase === 'draining') void this.#examples.send();
    if (report.event === 'down') this.#lostAtMs.set(report.node, this.#init.clock.nowMs());
    if (report.event === 'phase' && report.phase === 'sealed') this.#reportCopier.onSealed();
  }

  async #endWithSurvivingReport(): Promise<void> {
    const exit = await this.#reportCopier.copySurvivingReport(() => this.#isEnding);
    if (exit !== null) this.#end(exit);
  }

  async #onRequest(from: NodeId, protocol: RequestProtocol, bytes: Uint8Array): Promise<Uint8Array> {
    if (protocol === 'examples') return this.#examples.respond(from, bytes);
    if (protocol === 'logs') return this.#serverLogs.respond(from, bytes);
    if (protocol === 'blob') return this.#blobs.serve(from, bytes);
    const text = new TextDecoder().decode(bytes);
    const request = parseControlRequest(text);
    if (request?.ask === 'follow') this.#reportServer.addFollower(from);
    if (request !== undefined) return new TextEncoder().encode(JSON.stringify(await this.#onControl(request)));
    const cleanupResponse = this.#leftovers.respond(from, bytes);
    if (cleanupResponse !== null) return cleanupResponse;
    const fileRequest = parseFileRequest(text);
    const followers = this.#state.chain.phase === 'sealed' ? this.#reportServer.followers() : [];
    if (fileRequest === null || ![...reportKeepers(this.#state), ...followers].includes(from)) throw new Error('not a control request');
    this.#reportServer.recordRequest(from);
    return encodeFilePart(this.#init.runFolder.path, fileRequest);
  }

  #onControl(request: ControlRequest): Promise<ControlResponse> {
    return handleControlRequest(request, {
      state: this.#state,
      clock: this.#init.clock,
      directory: this.#directory,
      isReportStored: this.#init.runFolder.isClosed(),
      forward: (peer, forwardedRequest) => requestOverMesh(this.#init.mesh, peer, forwardedRequest),
      status: () => this.#status(),
      examples: () => ({ examples: this.#examples.examples, flaw: null }),
      statistics: this.#statistics,
      log: () => this.#init.log.tail(),
      submitCommand: (command) => this.#push({ type: 'order', order: command }),
    });
  }

  #status(): StatusView {
    return buildNodeStatus({
      swarmId: this.#init.swarmId,
      state: this.#state,
      nowMs: this.#init.clock.nowMs(),
      ...this.#statistics.views(),
      groups: this.#run?.scenario.groups,
      notes: this.#notes.notes,
      workerPids: this.#pool?.pids() ?? [],
      isEnding: this.#isEnding,
      counters: {
        ...this.#init.mesh.counters(),
        ...Object.fromEntries(this.#counts),
        ...Object.fromEntries(this.#inbound.rejections()),
        ...Object.fromEntries([...this.#state.refused].map(([name, count]) => [`log ${name}`, count])),
        inboxDropped: this.#loop.dropped(),
        logIgnored: this.#state.facts.ignored,
      },
      waitingFor: this.#artifacts?.waitingFor() ?? null,
    });
  }

  #armTimeLimit({ wallMsMax }: Manifest): void {
    if (this.#isTimeLimitArmed) return;
    this.#isTimeLimitArmed = true;
    const { clock, config } = this.#init;
    const end = (): void => this.#end({ exit: 'budgetReached', message: 'the time limit of the run has passed' });
    clock.after(wallMsMax + TIME_LIMIT_SLACK_MS, () => {
      // Neither an observer nor a coordinator that holds the report for one generates load, so they may keep waiting
      // for each other.
      if (isObserver(config) || this.#state.chain.phase === 'sealed') clock.after(config.timing.observerWaitMs, end);
      else end();
    });
  }

  #onSignal(mode: SignalMode, departure?: Departure): void {
    if (departure?.exit === 'storageFailed') return this.#push({ type: 'storage-failed', message: departure.reason });
    this.#push({ type: 'signal', mode, ...(departure === undefined ? {} : { why: departure }) });
    this.#isSignaled = true;
    if (mode === 'leave') return;
    this.#artifacts?.hurry();
    this.#serverLogs.hurry();
    this.#leftovers.stop();
    this.#init.clock.after(LEAVE_MS_MAX, () => this.#end(exitOfSignal(mode, departure)));
    // The node may already be shutting down and waiting for the artifact store.
    this.#init.clock.after(LEAVE_MS_MAX * 2, () => this.#resolveExit());
  }

  #onInternalError(error: unknown): void {
    this.#init.log.error({ error: error instanceof Error ? error.stack : String(error) }, 'internal fault');
    this.#end({ exit: 'internalFault', message: messageOf(error) });
  }

  /** Shuts down in order: load and faults, then pending writes, then the mesh and store. Only the first call has an effect. */
  #end(exit: NodeExit): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    const { clock, log, mesh, store, runFolder } = this.#init;
    log.info({ exit: exit.exit, reason: exit.message }, 'leaving');
    this.#windows.stop();
    this.#pool?.close();
    this.#loop.stop();
    this.#delivery.stop();
    this.#health.close();
    this.#resolveExit = (): void => {
      if (!this.#hasExited) this.#removeBundles();
      this.#hasExited = true;
      log.flush();
      this.#exited.resolve(exit);
    };
    const sendMsMax = (this.#artifacts?.msMax() ?? 0) + this.#serverLogs.msMax() + (this.#outputs === null ? 0 : OUTPUTS_MS_MAX);
    const followers = this.#reportServer.followers();
    const { recipients, observer, observerWaitMs, msMax } = reportHandoverOf(this.#state, exit.exit, this.#run !== null, followers);
    const reportMsMax = this.#statistics.isStarted() ? REPORT_MS_MAX : 0;
    const tearsDown = this.#leftovers.isDueAtExit(exit.exit);
    clock.after(LEAVE_MS_MAX + (tearsDown ? this.#leftovers.msMax() : 0) + reportMsMax + sendMsMax + msMax, this.#resolveExit);
    // The scouts are leaving too, so their last lines cannot wait for the report.
    const logsTransferred = this.#serverLogs.finishTransfer();
    const reportSteps = [
      () => this.#reportCopier.finished(),
      () => (tearsDown && this.#statistics.report() === null ? this.#leftovers.remove() : undefined),
      () => writeLocalReport(exit, { state: this.#state, statistics: this.#statistics, store, isSignaled: this.#isSignaled }),
      () => this.#statistics.close(),
      () => this.#outputs?.finish(),
      () => this.#examples.close(),
      () => logsTransferred.then(() => this.#statistics.addServerLogs((summary) => this.#serverLogs.writeIndex(summary))),
      () => runFolder.close(),
    ];
    // The mesh stays up meanwhile, because a connection shows that a node is still working.
    const uploadSteps = [
      () => this.#artifacts?.finish(),
      () => surveyRunArtifacts(this.#artifacts, this.#state, mesh, this.#statistics),
      () => (observer === null ? undefined : this.#reportServer.waitForRequest(observer, observerWaitMs, () => this.#isSignaled)),
      () => this.#reportServer.waitUntilIdle(recipients, () => mesh.peers()),
    ];
    void runShutdownSteps(log, [
      () => this.#faultScheduler.close(),
      ...reportSteps,
      ...uploadSteps,
      () => mesh.stop(),
      () => removeSpools(this.#init, this.#state, exit.exit, this.#statistics.isReportComplete()),
      () => store.close(),
    ]).then(this.#resolveExit);
  }

  /** A node that starts again fetches the bundle from its peers. */
  #removeBundles(): void {
    const error = removeBundles(this.#init.dataFolder);
    if (error !== null) this.#init.log.error({ error }, "the scenario's files could not be deleted");
  }
}
