// The coordinator's side of statistics: folds every window into the run's aggregate, asks once a second whether a
// threshold wants the run to end, and at the end writes the report. Any node can become coordinator, so any node has
// one; it holds nothing until it is started, and then begins with what its store has (own spool, custody, earlier
// terms). Folding is idempotent, so nothing here minds what comes twice.

import type { ExitName } from '../base/errors.ts';
import { highestNumber } from '../base/number-set.ts';
import type { MissingWindows } from '../core/events.ts';
import type { EndReason, NodeId, WindowFrame } from '../core/messages.ts';
import type { NodeState } from '../core/state.ts';
import { nodeName } from '../core/view.ts';
import { type Aggregate, absorb, createAggregate, hasStaleClaims, hasWindow } from '../report/aggregate.ts';
import { boardView } from '../report/board-view.ts';
import { createBreaches, noteBreaches, noteFound } from '../report/breaches.ts';
import { STILL_MS_MIN, stoodStill } from '../report/mishaps.ts';
import type { Note } from '../report/notes.ts';
import { latencyMetrics, type PlaceLatency, type PlaceRules, placeLatencies, placeMetrics } from '../report/places.ts';
import { mustEndFor, type Spending, spendingOf, WIND_DOWN_MS } from '../report/spending.ts';
import type { Window } from '../report/stats-types.ts';
import { summarize } from '../report/summary.ts';
import { withArtifacts } from '../report/summary-artifacts.ts';
import { type SavedFacts, savedFacts } from '../report/summary-facts.ts';
import type { ArtifactsSummary, BoardView, Summary, ThresholdResult, TimelineReport } from '../report/summary-types.ts';
import { abortingThreshold, type EvaluationFacts, evaluateSettled, evaluateThresholds } from '../report/threshold-eval.ts';
import { completeUntilMs, type HeatColumns, heatColumns, timelineInSteps, timelineReport } from '../report/timeline-report.ts';
import { formatMeasured, formatUsd } from '../report/units.ts';
import { decodeWindow } from '../report/window-codec.ts';
import { CheckpointKeeper } from './checkpoint-keeper.ts';
import { isClaimWinner } from './claim-winner.ts';
import type { RuntimeClock, RuntimeLog, RuntimeStore } from './components.ts';
import { type LoadedRun, metricsOf } from './load-run.ts';
import type { EventDraft } from './loop.ts';
import type { EventNote } from './node-names.ts';
import { boardFacts, plannedOf, summaryFacts } from './run-facts.ts';
import { RUN_FILES, type RunFolder } from './run-folder.ts';

export interface CollectorInit {
  readonly clock: RuntimeClock;
  readonly log: RuntimeLog;
  readonly store: Pick<RuntimeStore, 'windows' | 'windowNodes'>;
  readonly runFolder: RunFolder;
  readonly state: NodeState;
  readonly run: () => LoadedRun | null;
  /** Each window that is folded; again when all are folded again. */
  readonly onMerged: (node: NodeId, window: Window) => void;
  readonly notes: readonly EventNote[];
  /** When this node, coordinating, counted others out: bounds the gaps that they left. */
  readonly lostAtMs: ReadonlyMap<NodeId, number>;
  readonly version: string;
  /** How long nodes may stay after the end to send their evidence: machines cost for so long. */
  readonly uploadMsMax: number;
  /** The summary as a person reads it. */
  readonly renderSummary: (summary: Summary) => string;
  /** What only the coordinator's statistics know: thresholds broken and met again. */
  readonly note: (note: Note) => void;
  readonly emit: (event: EventDraft) => void;
}

export interface RunReport {
  readonly summary: Summary;
  readonly text: string;
}
export interface LiveTimeline {
  readonly timeline: TimelineReport;
  readonly heat: readonly HeatColumns[];
}
/** What a coordinator answers. */
export interface TimelineAnswer extends LiveTimeline {
  /** Whose notes these are: as many as are kept when the whole run was asked for, else those since. */
  readonly notes: readonly EventNote[];
  readonly node: NodeId;
}
export interface NodeHealth {
  readonly active: number;
  /** Of the whole run. */
  readonly started: number;
  readonly failed: number;
  /** Of the target, as this node counted them in the whole run. */
  readonly errors: number;
  readonly cpuCores: number;
  readonly memoryMb: number;
  readonly loopDelayMs: number;
  readonly latenessMs: number;
  readonly tainted: readonly string[];
  readonly windowLast: number;
  /** Against the newest window of all. */
  readonly behindMs: number;
}

/** What only the coordinator's statistics know of the moment. */
export interface LiveFacts {
  readonly health: ReadonlyMap<NodeId, NodeHealth>;
  readonly thresholds: readonly ThresholdResult[];
  readonly latencyByPlace: readonly PlaceLatency[];
}

export interface JudgeInput {
  readonly reason: EndReason;
  readonly message: string;
  readonly missing: readonly MissingWindows[];
  readonly madeAloneBy?: string;
}

export interface Collector {
  start(): void;
  isCollecting(): boolean;
  add(node: NodeId, windows: readonly WindowFrame[]): void;
  /** Writes the report; tells the core. */
  judge(input: JudgeInput): void;
  /** Writes the report of a node whose run ended without a coordinator: its own windows, and what it kept of others. */
  judgeAlone(input: JudgeInput): Promise<void>;
  /** Keeps the report that another coordinator wrote. */
  adopt(report: RunReport): void;
  /** Adds what became of the artifacts to the report that is there. */
  amend(artifacts: ArtifactsSummary): void;
  board(): BoardView;
  live(): LiveFacts;
  /** The run by the second so far, beyond `fromMs` from T0; null while nothing is collected or T0 is not known. */
  timeline(fromMs?: number): TimelineAnswer | null;
  report(): RunReport | null;
  stop(): void;
}

const EVALUATE_MS = 1000;
const WINDOW_MS = 1000;
/** Thresholds say nothing of a load that has hardly begun. */
const JUDGED_FROM_MS = 2000;
/** Until a new coordinator has most of the windows that its predecessor had. */
const GATHER_MS = 5000;
/** Who writes a report must still send beats and read their answers, or it loses its lease before it has sealed the run. */
const WORK_MS_MAX = 300;
const BREAK_MS = 50;

export const createCollector = (init: CollectorInit): Collector => new Collecting(init);

class Collecting implements Collector {
  readonly #init: CollectorInit;
  #aggregate: Aggregate;
  readonly #keeper: CheckpointKeeper;
  #collecting: Promise<void> | null = null;
  /** Never rejects. */
  #writing: Promise<unknown> = Promise.resolve();
  /** What comes in the breaks of writing a report waits, so that all its files tell of the same windows. */
  #late: [NodeId, readonly WindowFrame[]][] | null = null;
  #report: RunReport | null = null;
  #placeMetrics: ReadonlySet<string> | null = null;
  #saved: SavedFacts | null = null;
  readonly #breaches = createBreaches();
  #startedMs = Number.NEGATIVE_INFINITY;
  #hasFound = false;
  #dueMs = 0;
  #cancelTimer: () => void = () => {};

  constructor(init: CollectorInit) {
    this.#init = init;
    this.#aggregate = createAggregate({ isWinner: this.#isWinner, isScout: this.#isScout, places: this.#places });
    this.#keeper = new CheckpointKeeper({ ...init, aggregate: this.#aggregate, windowsPlanned: () => this.#windowsPlanned() });
  }

  #windowsPlanned(): number | null {
    const { config, chain } = this.#init.state;
    const run = this.#init.run();
    return run === null ? null : (Math.max(config.expectNodes, chain.roster.size) * run.plan.durationMs) / WINDOW_MS;
  }

  readonly #isWinner = (claimId: string, node: NodeId): boolean => isClaimWinner(this.#init.state, claimId, node);

  readonly #isScout = (node: NodeId): boolean => this.#init.state.facts.hellos.get(node)?.body.role === 'scout';

  /** Labels are the roster's; which metrics count is known when the run is loaded, and no window comes before that. */
  readonly #places: PlaceRules = {
    labelsOf: (node) => this.#init.state.facts.hellos.get(node)?.body.capabilities.labels ?? {},
    isKept: (metric) => {
      const run = this.#init.run();
      if (run !== null) this.#placeMetrics ??= new Set(placeMetrics(run.types));
      return this.#placeMetrics?.has(metric) ?? false;
    },
  };

  start(): void {
    const { log, clock } = this.#init;
    this.#startedMs = clock.nowMs();
    this.#hasFound = false;
    this.#breaches.clear();
    // Again in a later term: what was stored in between did not count then.
    this.#collecting = (this.#collecting ?? Promise.resolve()).then(() => this.#foldStore());
    this.#collecting.catch((error) => log.error({ error: String(error) }, 'stored windows not readable'));
    this.#cancelTimer();
    this.#dueMs = clock.nowMs() + EVALUATE_MS;
    this.#cancelTimer = clock.after(EVALUATE_MS, () => this.#evaluate());
  }

  isCollecting(): boolean {
    return this.#collecting !== null;
  }

  add(node: NodeId, windows: readonly WindowFrame[]): void {
    if (this.#late !== null) return void this.#late.push([node, windows]);
    const fresh = windows.filter(({ number }) => !hasWindow(this.#aggregate, node, number));
    for (const frame of fresh) {
      const window = decodeWindow(frame.payload);
      // The number that was acknowledged is the frame's; a node that lies about its own windows spoils only these.
      if (window.ok) this.#fold(node, { ...window.value, number: frame.number });
      else {
        this.#keeper.addUnreadable();
        this.#init.log.warn({ node, number: frame.number, problems: window.problems }, 'window not readable');
      }
    }
    this.#init.runFolder.appendWindows(node, fresh);
  }

  #fold(node: NodeId, window: Window): void {
    if (absorb(this.#aggregate, node, window) === 'absorbed') this.#keeper.add(node, window);
    this.#init.onMerged(node, window);
  }

  async #foldStore(): Promise<void> {
    const { store } = this.#init;
    await this.#keeper.prepare();
    for (const node of await store.windowNodes()) this.add(node, await store.windows(node, 1, Number.MAX_SAFE_INTEGER));
  }

  #evaluation(run: LoadedRun): EvaluationFacts {
    const { t0SwarmMs } = this.#init.state.chain;
    // As far as windows have come: seconds of which nothing is known yet would lower every rate.
    const elapsedMs = t0SwarmMs === null ? 0 : Math.max(0, this.#aggregate.newestStartMs + WINDOW_MS - t0SwarmMs);
    return { elapsedMs, metrics: metricsOf(run) };
  }

  #spending({ manifest }: LoadedRun): Spending | null {
    return spendingOf(this.#aggregate, manifest.costUsdMax ?? null);
  }

  /** A node that carries load tells its pauses in its windows. */
  #notePause(): void {
    const { clock, state, note } = this.#init;
    const lateMs = Math.round(clock.nowMs() - this.#dueMs);
    if (state.config.role === 'load' || lateMs < STILL_MS_MIN || state.chain.phase !== 'running') return;
    const spans = [{ kind: 'trouble', key: `paused ${this.#dueMs}`, is: 'whole', agoMs: lateMs }] as const;
    note({ kind: 'trouble', level: 'warning', text: stoodStill(nodeName(state, state.config.self), lateMs), spans });
  }

  #evaluate(): void {
    const { clock, state, emit } = this.#init;
    this.#notePause();
    this.#dueMs = clock.nowMs() + EVALUATE_MS;
    this.#cancelTimer = clock.after(EVALUATE_MS, () => this.#evaluate());
    const run = this.#init.run();
    if (run === null || (state.chain.phase !== 'running' && state.chain.phase !== 'claiming')) return;
    const spending = this.#spending(run);
    if (spending !== null && mustEndFor(spending, run.plan.gracefulStopMs + WIND_DOWN_MS + this.#init.uploadMsMax)) {
      const message = `${formatUsd(spending.usd)} of ${formatUsd(spending.limitUsd ?? 0)} are spent, and leaving costs the rest`;
      return emit({ type: 'abort-wanted', reason: 'cost-limit', message });
    }
    if (state.chain.phase !== 'running') return;
    void this.#keeper.writeIfDue();
    const { thresholds } = run.scenario;
    const facts = this.#evaluation(run);
    if (facts.elapsedMs < JUDGED_FROM_MS) return;
    this.#noteThresholds(evaluateSettled(this.#aggregate, thresholds, facts));
    const crossed = abortingThreshold(this.#aggregate, thresholds, facts);
    if (crossed === null) return;
    const { selector, expression, observed, limit, unit } = crossed;
    const message = `${selector} ${expression}, observed ${formatMeasured(observed ?? 0, limit, unit)}`;
    emit({ type: 'abort-wanted', reason: 'aborted-by-threshold', message });
  }

  #noteThresholds(results: readonly ThresholdResult[]): void {
    const { clock, state, note } = this.#init;
    const nowMs = clock.nowMs();
    const t0Ms = (state.chain.t0SwarmMs ?? Number.POSITIVE_INFINITY) - state.clock.offsetMs;
    // Who takes over begins with what it holds; others send it theirs meanwhile.
    const isLate = this.#startedMs > t0Ms + EVALUATE_MS;
    if (isLate && nowMs < this.#startedMs + GATHER_MS) return;
    if (isLate && !this.#hasFound) for (const found of noteFound(results)) note(found);
    this.#hasFound = true;
    for (const changed of noteBreaches(this.#breaches, results, nowMs)) note(changed);
  }

  #writeInTurn(run: LoadedRun, input: JudgeInput): Promise<RunReport> {
    const written = this.#writing.then(() => this.#write(run, input)).finally(() => this.#addLate());
    this.#writing = Promise.allSettled([written]);
    return written;
  }

  #addLate(): void {
    const late = this.#late ?? [];
    this.#late = null;
    for (const [node, windows] of late) this.add(node, windows);
  }

  async #write(run: LoadedRun, { reason, message, missing, madeAloneBy }: JudgeInput): Promise<RunReport> {
    const { state, clock, version, notes, lostAtMs, runFolder, renderSummary } = this.#init;
    await this.#collecting;
    if (hasStaleClaims(this.#aggregate, this.#isWinner)) {
      this.#keeper.giveUp();
      this.#aggregate = createAggregate({ isWinner: this.#isWinner, isScout: this.#isScout, places: this.#places });
      await this.#foldStore();
    }
    this.#late = [];
    const aggregate = this.#aggregate;
    const files = filesOf(runFolder.path);
    const wallMs = clock.wallMs();
    const ended = { version, wallMs, end: reason, endMessage: message };
    // A copy of the notes: the facts are written again when the artifacts are known, and must tell the same then.
    const known = summaryFacts({ state, run, aggregate, ...ended, missing, notes: [...notes], lostAtMs, files });
    const facts = madeAloneBy === undefined ? known : { ...known, madeAloneBy };
    const summary = summarize(aggregate, facts);
    this.#report = { summary, text: renderSummary(summary) };
    runFolder.writeSummary(summary, this.#report.text);
    this.#saved = savedFacts(facts, aggregate);
    runFolder.writeFacts(this.#saved);
    if (facts.t0SwarmMs !== null)
      runFolder.writeTimeline(await withBreaks(clock, timelineInSteps(aggregate, facts.t0SwarmMs, {}, plannedOf(state, run))));
    if (facts.t0SwarmMs !== null) runFolder.writeHeat(heatColumns(aggregate, latencyMetrics(run.types), facts.t0SwarmMs));
    await this.#keeper.finish();
    return this.#report;
  }

  judge(input: JudgeInput): void {
    this.#cancelTimer();
    const { log, emit } = this.#init;
    const tell = (exit: ExitName, message: string): void => emit({ type: 'judged', exit, message });
    const run = this.#init.run();
    if (run === null) return tell('setupFailed', input.message);
    this.#writeInTurn(run, input).then(
      ({ summary }) => tell(summary.verdict.exit, summary.verdict.reasons[0]?.message ?? 'passed'),
      (error) => {
        log.error({ error: error instanceof Error ? error.stack : String(error) }, 'report not written');
        tell('internalFault', `the report could not be written: ${(error as Error).message}`);
      },
    );
  }

  async judgeAlone(input: JudgeInput): Promise<void> {
    const run = this.#init.run();
    await this.#writing;
    if (this.#report !== null || run === null) return;
    this.start();
    this.#cancelTimer();
    await this.#writeInTurn(run, input);
  }

  adopt(adopted: RunReport): void {
    const { runFolder, renderSummary } = this.#init;
    const summary = { ...adopted.summary, files: filesOf(runFolder.path) };
    this.#report = { summary, text: renderSummary(summary) };
    runFolder.writeSummary(summary, this.#report.text);
  }

  amend(artifacts: ArtifactsSummary): void {
    const { runFolder, renderSummary } = this.#init;
    if (this.#report === null) return;
    const summary = withArtifacts(this.#report.summary, artifacts);
    this.#report = { summary, text: renderSummary(summary) };
    runFolder.writeSummary(summary, this.#report.text);
    if (this.#saved !== null) runFolder.writeFacts({ ...this.#saved, artifacts });
  }

  board(): BoardView {
    const { state, clock } = this.#init;
    const run = this.#init.run();
    const isKnown = run !== null && this.isCollecting();
    const thresholds = isKnown ? evaluateSettled(this.#aggregate, run.scenario.thresholds, this.#evaluation(run)) : [];
    const spending = isKnown ? this.#spending(run) : null;
    return boardView(this.#aggregate, boardFacts(state, run, this.#aggregate, thresholds, clock.nowMs()), spending);
  }

  live(): LiveFacts {
    const run = this.#init.run();
    const { nodes, newestStartMs } = this.#aggregate;
    const health = new Map<NodeId, NodeHealth>();
    for (const [node, fold] of nodes) {
      if (fold.health === null) continue;
      const { cpuCores, memoryMb, loopDelayMsMax: loopDelayMs, latenessMsP99: latenessMs, tainted } = fold.health;
      const active = [...fold.load.values()].reduce((sum, load) => sum + load.active, 0);
      const windowLast = highestNumber(fold.numbers);
      health.set(node, {
        active,
        started: fold.started,
        failed: fold.failed,
        errors: fold.errorsTarget,
        cpuCores,
        memoryMb,
        loopDelayMs,
        latenessMs,
        tainted,
        windowLast,
        behindMs: newestStartMs - fold.newestStartMs,
      });
    }
    if (run === null || !this.isCollecting()) return { health, thresholds: [], latencyByPlace: [] };
    return {
      health,
      thresholds: evaluateThresholds(this.#aggregate, run.scenario.thresholds, this.#evaluation(run)),
      latencyByPlace: placeLatencies(this.#aggregate.places, latencyMetrics(run.types)),
    };
  }

  timeline(fromMs?: number): TimelineAnswer | null {
    const run = this.#init.run();
    const { t0SwarmMs } = this.#init.state.chain;
    if (run === null || t0SwarmMs === null || !this.isCollecting()) return null;
    const isRunning = this.#init.state.chain.phase === 'running';
    const stretch = { fromMs, ...(isRunning ? { untilMs: completeUntilMs(this.#aggregate, t0SwarmMs) } : {}) };
    const heat = heatColumns(this.#aggregate, latencyMetrics(run.types), t0SwarmMs, stretch);
    const sinceMs = fromMs === undefined ? Number.NEGATIVE_INFINITY : fromMs + t0SwarmMs;
    return {
      timeline: timelineReport(this.#aggregate, t0SwarmMs, stretch, plannedOf(this.#init.state, run)),
      heat,
      node: this.#init.state.config.self,
      notes: this.#init.notes.filter(({ atSwarmMs }) => atSwarmMs >= sinceMs),
    };
  }

  report(): RunReport | null {
    return this.#report;
  }

  stop(): void {
    this.#cancelTimer();
  }
}

async function withBreaks<T>(clock: RuntimeClock, steps: Generator<void, T>): Promise<T> {
  for (let restedMs = clock.nowMs(); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    if (clock.nowMs() - restedMs < WORK_MS_MAX) continue;
    await new Promise<void>((resolve) => void clock.after(BREAK_MS, resolve));
    restedMs = clock.nowMs();
  }
}

function filesOf(folder: string): { what: string; path: string }[] {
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
