// Adds the windows that a voter counts to the run's aggregate, and appends them to windows.bin. Every voter does this
// continuously, so a new coordinator already has the history. While its node is the acting coordinator, the collector
// also checks thresholds and the cost limit once per second, and it writes the report at the end.

import { join } from 'node:path';
import { assert } from '../../base/assert.ts';
import type { ExitName } from '../../base/errors.ts';
import { highestNumber } from '../../base/number-set.ts';
import type { NodeWindow, WindowGroup } from '../../core/delivery/merge-windows.ts';
import { completeGroups, type DecodedWindow } from '../../core/delivery/window-groups.ts';
import type { MissingWindows } from '../../core/events.ts';
import type { EndReason, NodeId } from '../../core/messages.ts';
import type { RuntimeLog } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import { type GroupStages, stagesOfGroups } from '../../plan/named-stages.ts';
import type { RunAggregation } from '../../results/explain/analysis/run-aggregation.ts';
import { createBreaches, noteBreaches, noteMetAfterTakeover } from '../../results/judge/breaches.ts';
import { abortingThreshold, evaluateSettled, evaluateThresholds, type ThresholdContext } from '../../results/judge/threshold-eval.ts';
import { type Aggregate, addWindowToAggregate, createAggregate, hasStaleClaims, hasWindow } from '../../results/measure/aggregate.ts';
import { abortReasonOf } from '../../results/measure/aggregate-query.ts';
import { factsToJson } from '../../results/measure/facts-json.ts';
import {
  type LabelSelector,
  type LocationLatency,
  type LocationRules,
  labelSelectors,
  latencyMetrics,
  locationLatencies,
  locationMetrics,
} from '../../results/measure/locations.ts';
import type { Note } from '../../results/measure/notes.ts';
import {
  completeUntilMs,
  type HeatColumns,
  heatColumns,
  timelineInSteps,
  timelineReport,
} from '../../results/measure/sections/timeline-report.ts';
import { mustStopForCost, type Spending, spendingOf, WIND_DOWN_MS } from '../../results/measure/spending.ts';
import type { StageSchedule } from '../../results/measure/stages.ts';
import { type SavedFacts, type SummaryFacts, savedFacts } from '../../results/measure/summary-facts.ts';
import { dashboardView } from '../../results/present/live/dashboard-view.ts';
import type { Analysis } from '../../results/schemas/analysis-types.ts';
import type { DashboardView, Summary, ThresholdResult, TimelineReport } from '../../results/schemas/summary-types.ts';
import { summarize } from '../../results/summarize.ts';
import { formatMeasured, formatUsd } from '../../stats/units.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { EventNote } from '../event-notes.ts';
import { type LoadedRun, runMetricsOf } from '../load-run.ts';
import { RUN_FILES, type RunFolder, readWindows, replaceFile } from '../run-folder.ts';
import { wait } from '../runtime-clock.ts';
import { Checkpointer } from './checkpointer.ts';
import { isClaimWinner } from './claim-winner.ts';
import { createPlannedAt, dashboardFacts, type RunFactsInit, summaryFacts } from './run-facts.ts';
import { storeSummary } from './store-summary.ts';

export interface AbortRequest {
  readonly type: 'abort-wanted';
  readonly reason: 'cost-limit' | 'aborted-by-threshold' | 'aborted-by-scenario';
  readonly message: string;
}

export interface AggregatedRun {
  readonly fold: RunAggregation;
  readonly facts: SummaryFacts;
  readonly summary: Summary;
  readonly secrets: readonly string[];
  readonly folder: string;
}

export interface CollectorInit {
  readonly clock: RuntimeClock;
  readonly log: Pick<RuntimeLog, 'info' | 'warn'>;
  readonly runFolder: RunFolder;
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  /** Returns the term in which this node is the acting coordinator, or null. */
  readonly actingTerm: () => number | null;
  /** Receives each window once, after it was aggregated. */
  readonly onCounted: (windows: readonly DecodedWindow[]) => void;
  readonly version: string;
  /** How long nodes may keep running after the end to upload artifacts, which counts toward the cost limit. */
  readonly uploadMsMax: number;
  readonly renderSummary: (summary: Summary) => string;
  /** If omitted, witnesses receive no analysis and need the windows to build an HTML report. */
  readonly analyze?: ((run: AggregatedRun) => Promise<Analysis>) | undefined;
  /** Receives a note whenever a threshold is crossed or met again. */
  readonly note: (note: Note) => void;
  readonly onAbortWanted: (abort: AbortRequest) => void;
  /** For tests. */
  readonly reaggregateWindowsMax?: number;
}

export interface RunReport {
  readonly summary: Summary;
  readonly text: string;
}
export interface LiveTimeline {
  readonly timeline: TimelineReport;
  readonly heat: readonly HeatColumns[];
}
/** The coordinator's response to a timeline request. */
export interface TimelineResponse extends LiveTimeline {
  /** The event notes of `node`: all retained ones if the whole run was requested, otherwise those since the requested time. */
  readonly notes: readonly EventNote[];
  readonly node: NodeId;
}
export interface NodeHealth {
  readonly active: number;
  /** Total for the whole run. */
  readonly started: number;
  readonly failed: number;
  /** Target errors that this node counted in the whole run. */
  readonly errors: number;
  readonly cpuCores: number;
  readonly memoryMb: number;
  readonly loopDelayMs: number;
  readonly latenessMs: number;
  readonly tainted: readonly string[];
  readonly windowLast: number;
  /** Lag behind the newest window of any node. */
  readonly behindMs: number;
}

/** Live statistics that only the coordinator has. */
export interface LiveFacts {
  readonly health: ReadonlyMap<NodeId, NodeHealth>;
  readonly thresholds: readonly ThresholdResult[];
  readonly latencyByPlace: readonly LocationLatency[];
}

export interface LiveViews {
  readonly board: DashboardView;
  readonly live: LiveFacts;
}

export interface EvaluationInput {
  readonly reason: EndReason;
  readonly message: string;
  readonly missing: readonly MissingWindows[];
  /** Set by a node whose run ended without a coordinator. Any windows of other nodes that it has not counted are then missing. */
  readonly soleReporter?: string;
  /** The verdict of a coordinator whose report did not arrive. A report that contradicts it is not written. */
  readonly sealedExit?: ExitName;
}

export interface EvaluationRequest extends EvaluationInput, Pick<RunFactsInit, 'notes' | 'lostAtMs' | 'silentVoters'> {
  /** Description of the meetings that were not torn down. */
  readonly meetingsLeft?: string | undefined;
  readonly teardownProblem?: string | null;
  readonly causeExamples?: SummaryFacts['causeExamples'];
}

export interface RunEvaluation {
  readonly report: RunReport;
  readonly saved: SavedFacts;
}

const EVALUATE_MS = 1000;
const WINDOW_MS = 1000;
/** Thresholds are meaningless during the first moments of load. */
const EVALUATE_FROM_MS = 2000;
/** Time for a new coordinator to receive the windows that were in transit to its predecessor. */
const TAKEOVER_DELAY_MS = 5000;
/** Writing a report yields at this interval, so that the thread can serve other requests. */
const WORK_MS_MAX = 300;
const YIELD_MS = 50;
/** Beyond this, windows are aggregated even if their node or the scenario is unknown. They are then attributed to no region. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** Reaggregating this many windows takes a minute, while the whole swarm waits for the verdict. A larger run is tainted instead. */
const REAGGREGATE_WINDOWS_MAX = 500_000;

export class Collector {
  readonly #init: CollectorInit;
  #aggregate: Aggregate;
  readonly #checkpointer: Checkpointer;
  /** Never rejects. */
  #writing: Promise<unknown> = Promise.resolve();
  /** Groups that cannot be aggregated yet, because a report is being written or their node or the scenario is unknown. */
  #waiting: WindowGroup[] = [];
  #waitingBytes = 0;
  #isWriting = false;
  #hasEvaluated = false;
  #windowsStored = 0;
  #stages: readonly GroupStages[] | undefined;
  #labelSelectors: readonly LabelSelector[] | null = null;
  #locationMetrics: ReadonlySet<string> | null = null;
  readonly #breaches = createBreaches();
  #acting: { readonly term: number; readonly sinceMs: number; hasEvaluatedThresholds: boolean } | null = null;
  #cancelTimer: () => void = () => {};

  constructor(init: CollectorInit) {
    this.#init = init;
    // After a restart everything is added again, possibly in other groups than before.
    init.runFolder.clearWindows();
    this.#aggregate = this.#createAggregate();
    this.#checkpointer = new Checkpointer({ ...init, aggregate: this.#aggregate, windowsPlanned: () => this.#windowsPlanned() });
  }

  #createAggregate(): Aggregate {
    return createAggregate({
      isWinner: this.#isWinner,
      isScout: this.#isScout,
      selectors: () => this.#init.run()?.scenario.thresholds,
      metrics: () => this.#init.run()?.types.flatMap(({ metrics }) => metrics) ?? [],
      types: () => this.#init.run()?.types,
      stages: this.#stageSchedule,
      warmUpEndMs: this.#warmUpEndMs,
      places: this.#locationRules,
    });
  }

  #windowsPlanned(): number | null {
    const { config, chain } = this.#init.state;
    const run = this.#init.run();
    if (run === null) return null;
    // The analysis needs the same aggregated state as a checkpoint, however small the run is.
    if (this.#isAnalysisWanted()) return Number.POSITIVE_INFINITY;
    return (Math.max(config.expectNodes, chain.roster.size) * run.plan.durationMs) / WINDOW_MS;
  }

  #isAnalysisWanted(): boolean {
    const { state, analyze } = this.#init;
    return analyze !== undefined && state.config.expectWitnesses > (state.config.role === 'witness' ? 1 : 0);
  }

  readonly #isWinner = (claimId: string, node: NodeId): boolean => isClaimWinner(this.#init.state, claimId, node);

  readonly #isScout = (node: NodeId): boolean => this.#init.state.facts.hellos.get(node)?.body.role === 'scout';

  readonly #warmUpEndMs = (): number | null => {
    const [{ t0SwarmMs }, warmUpMs] = [this.#init.state.chain, this.#init.run()?.scenario.warmUpMs];
    return t0SwarmMs === null || warmUpMs === undefined ? null : t0SwarmMs + warmUpMs;
  };

  readonly #stageSchedule = (): StageSchedule | undefined => {
    const [{ t0SwarmMs }, run] = [this.#init.state.chain, this.#init.run()];
    if (t0SwarmMs === null || run === null) return undefined;
    this.#stages ??= stagesOfGroups(run.scenario.groups);
    return { t0SwarmMs, groups: this.#stages };
  };

  /** Windows wait until their node's labels and the scenario's metrics are known. */
  readonly #locationRules: LocationRules = {
    labelsOf: (node) => this.#init.state.facts.hellos.get(node)?.body.capabilities.labels ?? {},
    isKept: (metric) => {
      const run = this.#init.run();
      if (run !== null) this.#locationMetrics ??= new Set(locationMetrics(run.types));
      return this.#locationMetrics?.has(metric) ?? false;
    },
    selectors: () => {
      const run = this.#init.run();
      if (run !== null) this.#labelSelectors ??= labelSelectors(run.scenario.thresholds, run.types);
      return this.#labelSelectors ?? [];
    },
  };

  /** Starts the once-per-second checks. Idempotent. */
  start(): void {
    this.#cancelTimer();
    this.#cancelTimer = this.#init.clock.after(EVALUATE_MS, () => this.#evaluate());
  }

  /** While this is false, `add` buffers windows in memory, so replaying a long history should wait. */
  isReady(): boolean {
    return this.#init.run() !== null && !this.#isWriting && this.#checkpointer.isReady();
  }

  /** A group is skipped entirely if any of its windows was already counted. */
  add(groups: readonly WindowGroup[]): void {
    const ready: WindowGroup[] = [];
    for (const group of groups) {
      if (this.#canAggregate(group)) ready.push(group);
      else {
        this.#waiting.push(group);
        for (const { frame } of group) this.#waitingBytes += frame.payload.length;
      }
    }
    this.#aggregateGroups(ready);
    if (this.#waitingBytes > WAITING_BYTES_MAX && !this.#isWriting) this.#aggregateGroups(this.#takeWaiting());
  }

  /** Call when the state or the run has changed. */
  aggregateWaiting(): void {
    if (this.#waiting.length > 0) this.add(this.#takeWaiting());
  }

  #canAggregate(group: WindowGroup): boolean {
    const { run, state } = this.#init;
    if (this.#isWriting) return false;
    // Until T0 is known, a window cannot be assigned to the warm-up or to the time after it.
    const needsT0 = run()?.scenario.warmUpMs !== undefined && state.chain.t0SwarmMs === null;
    return this.#hasEvaluated || (run() !== null && !needsT0 && group.every(({ node }) => state.facts.hellos.has(node)));
  }

  #takeWaiting(): WindowGroup[] {
    this.#waitingBytes = 0;
    return this.#waiting.splice(0);
  }

  #aggregateGroups(groups: readonly WindowGroup[]): void {
    const counted: DecodedWindow[] = [];
    for (const group of groups) {
      if (group.some(({ node, frame }) => hasWindow(this.#aggregate, node, frame.number))) continue;
      const [decoded] = completeGroups(group, { onUnreadable: (window) => this.#storeUnreadable(window) });
      // A malicious node could mark an unmerged window as merged.
      if (decoded?.length !== group.length) continue;
      for (const decodedWindow of decoded) {
        if (addWindowToAggregate(this.#aggregate, decodedWindow.node, decodedWindow.window) === 'absorbed')
          this.#checkpointer.add(decodedWindow.node, decodedWindow.window);
        this.#store(decodedWindow);
        counted.push(decodedWindow);
      }
    }
    if (counted.length > 0) this.#init.onCounted(counted);
  }

  #store({ node, frame }: NodeWindow): void {
    this.#windowsStored += 1;
    this.#init.runFolder.appendWindows(node, [frame]);
  }

  #storeUnreadable(window: NodeWindow): void {
    this.#checkpointer.addUnreadable();
    this.#init.log.warn({ node: window.node, number: window.frame.number }, 'window not readable');
    this.#store(window);
  }

  /** Rebuilds the aggregate when a claim turns out to have another owner (P3). Returns false if the run is too large. */
  #reaggregate(): boolean {
    const { runFolder, reaggregateWindowsMax = REAGGREGATE_WINDOWS_MAX } = this.#init;
    if (this.#windowsStored > reaggregateWindowsMax) return false;
    this.#checkpointer.abandon();
    this.#aggregate = this.#createAggregate();
    runFolder.flush();
    for (const group of completeGroups(readWindows(runFolder.path)))
      for (const { node, window } of group) addWindowToAggregate(this.#aggregate, node, window);
    return true;
  }

  #thresholdContext(run: LoadedRun): ThresholdContext {
    const { t0SwarmMs } = this.#init.state.chain;
    // Count time only up to the newest window. Seconds without data yet would lower every rate.
    const elapsedMs = t0SwarmMs === null ? 0 : Math.max(0, this.#aggregate.newestStartMs + WINDOW_MS - t0SwarmMs);
    return { elapsedMs, metrics: runMetricsOf(run), warmUpMs: run.scenario.warmUpMs };
  }

  #spending({ manifest }: LoadedRun): Spending | null {
    return spendingOf(this.#aggregate, manifest.costUsdMax ?? null);
  }

  #evaluate(): void {
    const { clock, state, actingTerm } = this.#init;
    this.start();
    this.aggregateWaiting();
    const run = this.#init.run();
    if (run === null || this.#isWriting || (state.chain.phase !== 'running' && state.chain.phase !== 'claiming')) return;
    if (state.chain.phase === 'running') void this.#checkpointer.writeIfDue();
    const term = actingTerm();
    if (term === null) return;
    if (term !== this.#acting?.term) {
      this.#acting = { term, sinceMs: clock.nowMs() - EVALUATE_MS, hasEvaluatedThresholds: false };
      this.#breaches.clear();
    }
    this.#checkLimits(run);
  }

  #checkLimits(run: LoadedRun): void {
    const { state, onAbortWanted } = this.#init;
    const spending = this.#spending(run);
    if (spending !== null && mustStopForCost(spending, run.plan.gracefulStopMs + WIND_DOWN_MS + this.#init.uploadMsMax)) {
      const message = `${formatUsd(spending.usd)} of ${formatUsd(spending.limitUsd ?? 0)} spent, and shutting down costs the rest`;
      return onAbortWanted({ type: 'abort-wanted', reason: 'cost-limit', message });
    }
    if (state.chain.phase !== 'running') return;
    const abortReason = abortReasonOf(this.#aggregate);
    if (abortReason !== undefined) return onAbortWanted({ type: 'abort-wanted', reason: 'aborted-by-scenario', message: abortReason });
    const { thresholds } = run.scenario;
    const facts = this.#thresholdContext(run);
    if (facts.elapsedMs < EVALUATE_FROM_MS) return;
    this.#noteThresholds(evaluateSettled(this.#aggregate, thresholds, facts));
    const breached = abortingThreshold(this.#aggregate, thresholds, facts);
    if (breached === null) return;
    const { selector, expression, observed, limit, unit } = breached;
    const message = `${selector} ${expression}, observed ${formatMeasured(observed ?? 0, limit, unit)}`;
    onAbortWanted({ type: 'abort-wanted', reason: 'aborted-by-threshold', message });
  }

  #noteThresholds(results: readonly ThresholdResult[]): void {
    const { clock, state, note } = this.#init;
    const nowMs = clock.nowMs();
    const t0Ms = (state.chain.t0SwarmMs ?? Number.POSITIVE_INFINITY) - state.clock.offsetMs;
    const acting = this.#acting;
    assert(acting !== null, 'only the acting coordinator notes thresholds');
    const isSuccessor = acting.sinceMs > t0Ms + EVALUATE_MS;
    if (isSuccessor && nowMs < acting.sinceMs + TAKEOVER_DELAY_MS) return;
    if (isSuccessor && !acting.hasEvaluatedThresholds) for (const recoveryNote of noteMetAfterTakeover(results)) note(recoveryNote);
    acting.hasEvaluatedThresholds = true;
    for (const breachNote of noteBreaches(this.#breaches, results, nowMs)) note(breachNote);
  }

  /**
   * Evaluates the run and writes the report. The scenario must be loaded. The checkpoint is written after this
   * resolves, because nothing waits for it. Windows that arrive meanwhile are held back, so that all files agree.
   */
  evaluateRun(request: EvaluationRequest): Promise<RunEvaluation> {
    const result = this.#writing.then(() => this.#write(request));
    const checkpointed = result
      .then(() => this.#init.clock.turn())
      .then(() => this.#checkpointer.finish())
      .finally(() => {
        this.#isWriting = false;
        this.aggregateWaiting();
      });
    this.#writing = Promise.allSettled([checkpointed]);
    return result;
  }

  async #write(request: EvaluationRequest): Promise<RunEvaluation> {
    const { reason, message, missing, soleReporter, sealedExit, notes, lostAtMs, silentVoters, meetingsLeft, teardownProblem } = request;
    const { state, clock, version, runFolder, renderSummary } = this.#init;
    const run = this.#init.run();
    assert(run !== null, 'a report needs the scenario');
    this.#hasEvaluated = true;
    this.aggregateWaiting();
    this.#isWriting = true;
    const hasMisjudgedClaims = hasStaleClaims(this.#aggregate, this.#isWinner) && !this.#reaggregate();
    const aggregate = this.#aggregate;
    const endFacts = { version, wallMs: clock.wallMs(), end: reason, endMessage: message, files: runFileList(runFolder.path) };
    const gaps = soleReporter === undefined ? missing : this.#missingWindowsOfOthers();
    const facts = {
      ...summaryFacts({ state, run, aggregate, ...endFacts, missing: gaps, notes, lostAtMs, silentVoters }),
      ...(soleReporter !== undefined && { soleReporter }),
      ...(request.causeExamples?.[0] && { causeExamples: request.causeExamples }),
      ...(meetingsLeft && { meetingsLeft }),
      ...(teardownProblem && { teardownProblem }),
      ...(hasMisjudgedClaims && { hasMisjudgedClaims }),
    };
    const summary = summarize(aggregate, facts);
    if (sealedExit !== undefined && sealedExit !== summary.verdict.exit)
      throw new Error("this node's windows contradict the coordinator's verdict, so it writes no report");
    const saved = savedFacts(facts, aggregate);
    runFolder.flush();
    const report = storeSummary(runFolder, summary, renderSummary);
    runFolder.writeJson('facts', factsToJson(saved));
    const analysis = soleReporter === undefined && this.#isAnalysisWanted() ? await this.#writeAnalysis(run, facts, summary) : null;
    const { t0SwarmMs } = facts;
    if (t0SwarmMs !== null) {
      // The timeline of a long run takes seconds, so it is computed only once.
      const timeline =
        analysis?.timeline ?? (await runWithYields(clock, timelineInSteps(aggregate, t0SwarmMs, {}, createPlannedAt(state, run))));
      runFolder.writeJson('timeline', timeline);
      runFolder.writeJson('heat', analysis?.heat ?? heatColumns(aggregate, latencyMetrics(run.types), t0SwarmMs));
    }
    return { report: runFolder.failure() === null ? report : storeSummary(runFolder, summary, renderSummary), saved };
  }

  /** A failure here must not prevent the verdict. */
  async #writeAnalysis({ scenario }: LoadedRun, facts: SummaryFacts, summary: Summary): Promise<Analysis | null> {
    const { analyze, runFolder, log } = this.#init;
    const aggregation = await this.#checkpointer.aggregation();
    if (aggregation === null || analyze === undefined) return null;
    try {
      const analysis = await analyze({
        fold: aggregation,
        facts,
        summary,
        secrets: scenario.secrets.values,
        folder: runFolder.path,
      });
      replaceFile(join(runFolder.path, RUN_FILES.servedAnalysis), JSON.stringify(analysis));
      return analysis;
    } catch (error) {
      log.warn({ error: String(error) }, 'analysis not written');
      return null;
    }
  }

  /** Returns whether this node has counted as many windows of each node as the coordinator's summary lists. */
  hasWindowsOf(nodes: Summary['nodes']): boolean {
    return nodes.every(({ node, windows }) => (this.#aggregate.nodes.get(node)?.windows ?? 0) === windows);
  }

  #missingWindowsOfOthers(): MissingWindows[] {
    const { chain, config, facts } = this.#init.state;
    // A finished node has reported its last window, so the summary already knows exactly what is missing.
    const others = [...chain.roster.values()].filter(({ node, role }) => role === 'load' && node !== config.self && !facts.done.has(node));
    return others.map(({ node }) => {
      const numbers = this.#aggregate.nodes.get(node)?.numbers;
      return { node, from: (numbers === undefined ? 0 : highestNumber(numbers)) + 1, to: null };
    });
  }

  views(): LiveViews {
    return { board: this.#dashboard(), live: this.#liveFacts() };
  }

  #dashboard(): DashboardView {
    const { state, clock } = this.#init;
    const run = this.#init.run();
    const thresholds = run === null ? [] : evaluateSettled(this.#aggregate, run.scenario.thresholds, this.#thresholdContext(run));
    return dashboardView(
      this.#aggregate,
      dashboardFacts(state, run, this.#aggregate, thresholds, clock.nowMs()),
      run && this.#spending(run),
    );
  }

  #liveFacts(): LiveFacts {
    const run = this.#init.run();
    const { nodes, newestStartMs } = this.#aggregate;
    const health = new Map<NodeId, NodeHealth>();
    for (const [node, aggregation] of nodes) {
      if (aggregation.health === null) continue;
      const { cpuCores, memoryMb, loopDelayMsMax: loopDelayMs, latenessMsP99: latenessMs, tainted } = aggregation.health;
      const active = [...aggregation.load.values()].reduce((sum, load) => sum + load.active, 0);
      const windowLast = highestNumber(aggregation.numbers);
      health.set(node, {
        active,
        started: aggregation.started,
        failed: aggregation.failed,
        errors: aggregation.errorsTarget,
        cpuCores,
        memoryMb,
        loopDelayMs,
        latenessMs,
        tainted,
        windowLast,
        behindMs: newestStartMs - aggregation.newestStartMs,
      });
    }
    if (run === null) return { health, thresholds: [], latencyByPlace: [] };
    return {
      health,
      thresholds: evaluateThresholds(this.#aggregate, run.scenario.thresholds, this.#thresholdContext(run)),
      latencyByPlace: locationLatencies(this.#aggregate.places, latencyMetrics(run.types)),
    };
  }

  /** Returns the per-second timeline so far, starting `fromMs` after T0. Null while T0 is unknown. */
  timeline(fromMs?: number): LiveTimeline | null {
    const run = this.#init.run();
    const { t0SwarmMs } = this.#init.state.chain;
    if (run === null || t0SwarmMs === null) return null;
    const isRunning = this.#init.state.chain.phase === 'running';
    const interval = { fromMs, ...(isRunning ? { untilMs: completeUntilMs(this.#aggregate, t0SwarmMs) } : {}) };
    const heat = heatColumns(this.#aggregate, latencyMetrics(run.types), t0SwarmMs, interval);
    return { timeline: timelineReport(this.#aggregate, t0SwarmMs, interval, createPlannedAt(this.#init.state, run)), heat };
  }

  /** Waits for any report that is being written. */
  async stop(): Promise<void> {
    this.#cancelTimer();
    await this.#writing;
    this.#aggregateGroups(this.#takeWaiting());
  }
}

async function runWithYields<T>(clock: RuntimeClock, steps: Generator<void, T>): Promise<T> {
  for (let lastYieldMs = clock.nowMs(); ;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (clock.nowMs() - lastYieldMs < WORK_MS_MAX) continue;
    await wait(clock, YIELD_MS);
    lastYieldMs = clock.nowMs();
  }
}

export function runFileList(folder: string): { what: string; path: string }[] {
  return [
    { what: 'run folder', path: folder },
    { what: 'summary', path: RUN_FILES.summary },
    { what: 'by the second', path: RUN_FILES.timeline },
    { what: 'latency bands', path: RUN_FILES.heat },
    { what: 'windows', path: RUN_FILES.windows },
    { what: 'entries', path: RUN_FILES.entries },
    { what: 'logs', path: RUN_FILES.nodes },
  ];
}
