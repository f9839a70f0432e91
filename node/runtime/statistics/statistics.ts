// The main thread's facade for a node's statistics. A voter starts a host (statistics-host.ts) that aggregates every
// window; this class keeps the host's copy of the state current, caches its latest views for status requests, and holds
// the report. Only the acting coordinator requests a verdict from the host.

import { closeSync } from 'node:fs';
import type { WindowGroup } from '../../core/delivery/merge-windows.ts';
import type { EventDraft } from '../../core/events.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { isActing, nodeName } from '../../core/view.ts';
import type { RecentEvaluations } from '../../faults/scheduler/recent-thresholds.ts';
import type { SwarmInterval } from '../../faults/scheduler/recent-windows.ts';
import { withServerLogs } from '../../results/explain/server-logs.ts';
import { WINDOWS_ABSENT } from '../../results/measure/absent-windows.ts';
import { createAggregate } from '../../results/measure/aggregate.ts';
import { factsToJson } from '../../results/measure/facts-json.ts';
import { STALL_MS_MIN, unresponsiveText } from '../../results/measure/incidents.ts';
import { withArtifacts } from '../../results/measure/sections/artifacts.ts';
import type { SavedFacts } from '../../results/measure/summary-facts.ts';
import { dashboardView } from '../../results/present/live/dashboard-view.ts';
import type { RunOutputTypes } from '../../results/present/outputs/output.ts';
import type { RowFile } from '../../results/present/outputs/row-file.ts';
import type { ArtifactsSummary, ServerLogSummary, Summary } from '../../results/schemas/summary-types.ts';
import type { CauseExample } from '../../stats/examples/cause-examples.ts';
import type { Leftovers } from '../leftovers.ts';
import type { LoadedRun } from '../load-run.ts';
import type { NodeProcess, NodeProcessInit } from '../node-contract.ts';
import type { NoteList } from '../note-list.ts';
import { RUN_FILES, readWindows } from '../run-folder.ts';
import { within } from '../runtime-clock.ts';
import type { SearchPlan } from './capacity-search.ts';
import { type EvaluationInput, type LiveViews, type RunReport, runFileList, type TimelineResponse } from './collector.ts';
import { OutputFiles } from './output-files.ts';
import type { FromReplica } from './replica-runner.ts';
import { dashboardFacts, silentVotersOf } from './run-facts.ts';
import { type HostEvent, StatisticsLink } from './statistics-link.ts';
import { logSnapshotOf, type ToHost } from './statistics-messages.ts';
import { storeSummary } from './store-summary.ts';

export interface StatisticsInit
  extends Pick<
    NodeProcessInit,
    'swarmId' | 'privateKey' | 'clock' | 'log' | 'runFolder' | 'dataFolder' | 'renderSummary' | 'statisticsPath'
  > {
  readonly state: NodeState;
  readonly notes: NoteList;
  /** When this node learned of each lost node, which limits the gap attributed to that node. */
  readonly lostAtMs: ReadonlyMap<NodeId, number>;
  readonly uploadMsMax: number;
  /** Stores the examples of a report that is about to be written. */
  readonly writeExamples?: () => Promise<readonly CauseExample[]>;
  /** What the run has left on the target. */
  readonly leftovers?: Leftovers;
  /** The `--out` files. `close` closes them. */
  readonly outputFiles: readonly RowFile[];
  readonly outputTypes: RunOutputTypes;
  /** Called if one of those files is incomplete. */
  readonly onOutputFailure?: ((text: string) => void) | undefined;
  readonly onReplica: (message: FromReplica) => void;
  readonly emit: (event: EventDraft) => void;
  readonly onInternalError: (error: unknown) => void;
}

const TICK_MS = 250;
/** Copying the log of 1,000 nodes takes tens of milliseconds. The next copy waits this multiple of that time. */
const SNAPSHOT_SPACING = 20;
/** The views are kept current for this long after they were last requested. */
const VIEWS_KEEP_FRESH_MS = 10_000;
const VIEWS_REFRESH_MS = 1000;
/** A host that is writing a checkpoint or report does not respond for seconds. A status request then gets older views. */
const VIEWS_WAIT_MS_MAX = 300;

export class NodeStatistics {
  readonly #init: StatisticsInit;
  #link: StatisticsLink | null = null;
  #run: LoadedRun | null = null;
  #searchPlan: SearchPlan | null = null;
  /** The output files that have no writer yet. */
  readonly #unclaimedFiles: RowFile[];
  #areFilesComplete = false;
  #closing: Promise<void> | null = null;
  #logSent = { version: '', nextMs: 0 };
  #views: LiveViews | null = null;
  #refreshing: Promise<void> | null = null;
  #viewsRequestedMs = Number.NEGATIVE_INFINITY;
  #viewsRefreshedMs = Number.NEGATIVE_INFINITY;
  /** Never rejects. */
  #evaluating: Promise<unknown> = Promise.resolve();
  #report: RunReport | null = null;
  #saved: SavedFacts | null = null;
  /** Whether windows.bin has received every window that the report counts. */
  #hasAllWindows = false;
  #hasHostFailed = false;
  #cancelTimer: () => void = () => {};

  constructor(init: StatisticsInit) {
    this.#init = init;
    this.#unclaimedFiles = [...init.outputFiles];
  }

  /** Starts the host when this node becomes a voter. Idempotent. */
  start(): void {
    if (this.#link !== null) return this.#sendState();
    this.#connect(this.#init.statisticsPath);
    this.#scheduleTick();
  }

  isStarted(): boolean {
    return this.#link !== null;
  }

  /** Ignored before `start`. */
  send(message: ToHost): void {
    this.#link?.send(message);
  }

  add(groups: readonly WindowGroup[]): void {
    this.send({ type: 'add', groups });
  }

  setRun(run: LoadedRun): void {
    // Data tables and the options of an endpoint type hold functions, which cannot be sent to a thread.
    const groups = run.scenario.groups.map((group) => ({ ...group, behavior: null, data: null }));
    this.#run = { ...run, scenario: { ...run.scenario, groups } };
    this.send({ type: 'run', run: this.#run });
  }

  startSearch(plan: SearchPlan): ReturnType<NodeProcess['startSearch']> {
    this.#searchPlan = plan;
    this.send({ type: 'search', plan });
    return async (swarm) => (await this.#link?.call('pollSearch', swarm).catch(this.#onCallFailed)) ?? null;
  }

  /** For the coordinator of a run with a fault schedule. The callback is not called if the host has ended. */
  evaluateRecent(interval: SwarmInterval, onResult: (evaluation: RecentEvaluations) => void): void {
    if (this.#link === null) this.start();
    this.#link
      ?.call('evaluateRecent', interval)
      .then((evaluation) => evaluation !== null && onResult(evaluation))
      .catch(this.#onCallFailed);
  }

  /** If the host has ended, that was already reported. */
  readonly #onCallFailed = (error: unknown): void => (this.#link?.isAlive() ? this.#init.onInternalError(error) : undefined);

  /** Adds missing windows to the output files, after windows.bin was fetched from the coordinator. */
  async completeOutputFiles(): Promise<void> {
    const { outputFiles, runFolder } = this.#init;
    if (outputFiles.length === 0) return;
    if (this.#link !== null) {
      this.#areFilesComplete = await this.#link.call('completeOutputFiles');
      return;
    }
    const files = this.#claimOutputFiles();
    this.#areFilesComplete = await files.complete(() => readWindows(runFolder.path)).finally(() => files.finish());
  }

  /** A node without a host is not a voter and holds no lease, so it may write on its main thread. */
  #claimOutputFiles(): OutputFiles {
    const { clock, state, outputTypes: types } = this.#init;
    return new OutputFiles({ files: this.#unclaimedFiles.splice(0), types, clock, state, run: () => this.#run, note: this.#noteOutput });
  }

  /** Also write to this node's log, because the summary contains only the notes of the node that writes it. */
  readonly #noteOutput = (level: 'info' | 'warning', text: string): void => {
    this.#init.log[level === 'info' ? 'info' : 'warn']({ part: 'outputs' }, text);
    this.#init.notes.add({ kind: 'trouble', level, text });
    if (level === 'warning') this.#init.onOutputFailure?.(text);
  };

  #closeOutputFiles(): void {
    const { state, outputFiles } = this.#init;
    this.#claimOutputFiles().finish();
    for (const { fd } of outputFiles) closeSync(fd);
    const coordinator = state.coordinator?.node ?? state.config.self;
    if (outputFiles.length === 0 || this.#run === null || this.#areFilesComplete || coordinator === state.config.self) return;
    const name = nodeName(state, coordinator);
    this.#noteOutput('warning', `the --out files lack some of the data that ${name} counted as coordinator; the summary is complete`);
  }

  #connect(threadPath: string | undefined): StatisticsLink {
    const { swarmId, privateKey, state, dataFolder, runFolder, uploadMsMax, onInternalError } = this.#init;
    const { seal: _seal, verifyCommand: _verifyCommand, ...config } = state.config;
    const outputFiles = this.#unclaimedFiles.splice(0);
    const setup = {
      swarmId,
      privateKey,
      config,
      bootedMs: state.bootedMs,
      dataFolder,
      runFolder: runFolder.path,
      uploadMsMax,
      outputFiles,
    };
    this.#link = new StatisticsLink({
      ...this.#init,
      setup,
      threadPath,
      onInternalError: (error) => {
        this.#hasHostFailed = true;
        onInternalError(error);
      },
      onEvent: (event) => this.#onEvent(event),
    });
    this.#sendState({ isUrgent: true });
    if (this.#searchPlan !== null) this.send({ type: 'search', plan: this.#searchPlan });
    if (this.#run !== null) this.send({ type: 'run', run: this.#run });
    return this.#link;
  }

  #sendState({ isUrgent = false } = {}): void {
    const { state, clock } = this.#init;
    const { coordinator, assignmentState, startBlocker, orphanSinceMs } = state;
    const nowMs = clock.nowMs();
    const actingTerm = isActing(state, nowMs) ? (coordinator?.term ?? null) : null;
    this.send({ type: 'snapshot', snapshot: { nowMs: state.nowMs, clock: state.clock, startBlocker, orphanSinceMs, actingTerm } });
    const version = `${state.log.size} ${assignmentState?.count}`;
    if (version === this.#logSent.version || (nowMs < this.#logSent.nextMs && !isUrgent)) return;
    if (this.#link?.localHost) this.#link.localHost.collector.aggregateWaiting();
    else this.send({ type: 'log', snapshot: logSnapshotOf(state) });
    this.#logSent = { version, nextMs: nowMs + SNAPSHOT_SPACING * (clock.nowMs() - nowMs) };
  }

  #scheduleTick(): void {
    const { clock } = this.#init;
    const dueMs = clock.nowMs() + TICK_MS;
    this.#cancelTimer = clock.after(TICK_MS, () => {
      const nowMs = clock.nowMs();
      this.#scheduleTick();
      this.#notePause(dueMs, Math.round(nowMs - dueMs));
      this.#sendState();
      if (nowMs < this.#viewsRequestedMs + VIEWS_KEEP_FRESH_MS && nowMs >= this.#viewsRefreshedMs + VIEWS_REFRESH_MS)
        void this.refreshViews();
    });
  }

  /** Notes a pause of this process. Load nodes report their pauses in their windows instead. */
  #notePause(dueMs: number, lateMs: number): void {
    const { state, notes } = this.#init;
    if (state.config.role === 'load' || lateMs < STALL_MS_MIN || state.chain.phase !== 'running') return;
    const spans = [{ kind: 'trouble', key: `paused ${dueMs}`, is: 'whole', agoMs: lateMs }] as const;
    notes.add({ kind: 'trouble', level: 'warning', text: unresponsiveText(nodeName(state, state.config.self), lateMs), spans });
  }

  #onEvent(event: HostEvent): void {
    const { log, notes, emit } = this.#init;
    switch (event.type) {
      case 'output-note':
        return this.#noteOutput(event.level, event.text);
      case 'replica':
        this.#hasHostFailed ||= event.message.type === 'failed';
        return this.#init.onReplica(event.message);
      case 'note':
        return notes.add(event.note);
      case 'log-line':
        return log[event.level](event.fields, event.text);
      case 'abort-wanted':
        return emit(event);
    }
  }

  /** If the host runs in a thread, the views date from the last `refreshViews`. This call keeps the refresh running for a while. */
  views(): LiveViews {
    const { state, clock } = this.#init;
    this.#viewsRequestedMs = clock.nowMs();
    const views = this.#link?.localHost?.collector.views() ?? this.#views;
    if (views !== null) return views;
    const empty = createAggregate({ isWinner: () => true });
    const board = dashboardView(empty, dashboardFacts(state, this.#run, empty, [], clock.nowMs()), null);
    return { board, live: { health: new Map(), thresholds: [], latencyByPlace: [] } };
  }

  /** Never rejects, and does not wait long for a busy host. */
  async refreshViews(): Promise<void> {
    const { clock } = this.#init;
    const link = this.#link;
    if (link === null || link.localHost !== null || !link.isAlive()) return;
    this.#sendState();
    this.#viewsRefreshedMs = clock.nowMs();
    this.#refreshing ??= link.call('views').then((views) => {
      [this.#views, this.#refreshing] = [views, null];
    }, this.#onCallFailed);
    await within(clock, VIEWS_WAIT_MS_MAX, this.#refreshing);
  }

  /** Returns the per-second timeline so far, starting `fromMs` after T0. Null while nothing is collected or T0 is unknown. */
  async timeline(fromMs?: number): Promise<TimelineResponse | null> {
    const { state, notes } = this.#init;
    if (!this.#link?.isAlive()) return null;
    this.#sendState();
    const live = await this.#link.call('timeline', fromMs);
    const sinceMs = fromMs === undefined ? Number.NEGATIVE_INFINITY : fromMs + (state.chain.t0SwarmMs ?? 0);
    return live && { ...live, node: state.config.self, notes: notes.notes.filter(({ atSwarmMs }) => atSwarmMs >= sinceMs) };
  }

  #write(link: StatisticsLink, input: EvaluationInput): Promise<RunReport> {
    const { notes, lostAtMs } = this.#init;
    this.#sendState({ isUrgent: true });
    // The notes are copied, because the facts are written again when the artifacts are known and must not change.
    const request = {
      ...input,
      notes: notes.notes,
      lostAtMs,
      silentVoters: silentVotersOf(this.#init.state),
      ...this.#init.leftovers?.describe(),
    };
    const evaluate = (causeExamples: readonly CauseExample[] = []) => link.call('evaluateRun', { ...request, causeExamples });
    const pendingReport = (this.#init.writeExamples?.().then(evaluate) ?? evaluate()).then(({ report, saved }) => {
      [this.#report, this.#saved] = [report, saved];
      this.#hasAllWindows = input.soleReporter === undefined;
      return report;
    });
    this.#evaluating = Promise.allSettled([pendingReport]);
    return pendingReport;
  }

  /** Evaluates the run, writes the report, and passes the verdict to the core. */
  evaluateRun(input: EvaluationInput): void {
    const { log, emit, leftovers } = this.#init;
    if (this.#run === null) return emit({ type: 'evaluated', exit: 'setupFailed', message: input.message });
    const write = (): Promise<RunReport> => this.#write(this.#link ?? this.#connect(undefined), input);
    const report = leftovers?.isDueBeforeVerdict() ? leftovers.remove().then(write, write) : write();
    this.#evaluating = Promise.allSettled([report]);
    report.then(
      ({ summary: { verdict } }) => emit({ type: 'evaluated', exit: verdict.exit, message: verdict.reasons[0]?.message ?? 'passed' }),
      (error: Error) => {
        log.error({ error: error.stack }, 'report not written');
        emit({ type: 'evaluated', exit: 'internalFault', message: `the report could not be written: ${error.message}` });
      },
    );
  }

  /**
   * Writes a report from this node's counted windows and those of `loadStoredWindows`, for a run that ended without a
   * coordinator's report.
   */
  async evaluateRunAlone(
    input: Pick<EvaluationInput, 'reason' | 'message' | 'sealedExit'>,
    loadStoredWindows: () => Promise<readonly WindowGroup[]>,
  ): Promise<void> {
    const { state } = this.#init;
    await this.#evaluating;
    if (this.#report !== null || this.#run === null) return;
    const link = this.#link ?? this.#connect(undefined);
    await link.call('closeReplica');
    this.add(await loadStoredWindows());
    await this.#write(link, { ...input, missing: [], soleReporter: nodeName(state, state.config.self) });
  }

  report(): RunReport | null {
    return this.#report;
  }

  /** Stores the report that another node wrote as coordinator. */
  adopt({ summary }: RunReport): void {
    this.#hasAllWindows = false;
    this.#storeReport({ ...summary, files: runFileList(this.#init.runFolder.path) });
  }

  /** Returns whether this node's windows.bin holds everything that the summary counts. */
  async hasWindowsOf({ nodes }: Summary): Promise<boolean> {
    return this.#link?.isAlive() === true && this.#link.call('hasWindowsOf', nodes);
  }

  /** Records that windows.bin holds everything that the adopted report counts. */
  noteWindowsPresent(): void {
    this.#hasAllWindows = true;
  }

  /** Returns whether the run folder holds a coordinator's report with all of its windows. Call this after `close`. */
  isReportComplete(): boolean {
    return this.#hasAllWindows && !this.#hasHostFailed && this.#init.runFolder.failure() === null;
  }

  /** Removes windows.bin from the adopted report's file list, and adds a note. */
  noteWindowsAbsent(): void {
    if (this.#report === null) return;
    const { summary } = this.#report;
    const files = summary.files.filter(({ path }) => path !== RUN_FILES.windows);
    const note = { code: 'windows-absent', level: 'note', message: WINDOWS_ABSENT } as const;
    this.#storeReport({ ...summary, files, verdict: { ...summary.verdict, reasons: [...summary.verdict.reasons, note] } });
  }

  /** Adds the state of the artifacts to the report. */
  amend(artifacts: ArtifactsSummary): void {
    if (this.#report === null) return;
    this.#storeReport(withArtifacts(this.#report.summary, artifacts));
    if (this.#saved !== null) this.#init.runFolder.writeJson('facts', factsToJson({ ...this.#saved, artifacts }));
  }

  /** `indexLogs` searches the logs for the findings of the summary. */
  async addServerLogs(indexLogs: (summary: Summary | undefined) => Promise<readonly ServerLogSummary[]>): Promise<void> {
    const logs = await indexLogs(this.#report?.summary);
    if (this.#report !== null && logs.length > 0) this.#storeReport(withServerLogs(this.#report.summary, logs));
  }

  #storeReport(summary: Summary): void {
    const { runFolder, renderSummary } = this.#init;
    this.#report = storeSummary(runFolder, summary, renderSummary);
  }

  /** Writes the counted windows to disk and closes the host. The report and the last views remain available. */
  close(): Promise<void> {
    this.#cancelTimer();
    this.#closing ??= this.refreshViews()
      .then(() => this.#link?.close())
      .catch((error) => {
        this.#hasHostFailed = true;
        throw error;
      })
      .finally(() => this.#closeOutputFiles());
    return this.#closing;
  }
}
