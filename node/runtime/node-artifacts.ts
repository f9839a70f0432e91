// Uploads a node's artifacts to the artifact store, by running the collector (results/storage/artifacts/collector.ts) from when
// the run is known until the node exits. Nodes that write the report also check the store for missing artifacts of all
// nodes (`survey`). Nodes coordinate only through their file lists in the store, so no bulk data passes through the
// coordinator. Every wait has a time limit, which the operator can shorten (`hurry`), and files that could not be
// uploaded stay in the folder.

import { isAbsolute, relative, sep } from 'node:path';
import type { NodeId, WindowFrame } from '../core/messages.ts';
import type { RuntimeLog, RuntimeMesh } from '../core/ports.ts';
import type { NodeState } from '../core/state.ts';
import type { ArtifactsSummary, Summary } from '../results/schemas/summary-types.ts';
import { type ArtifactCollector, startCollector } from '../results/storage/artifacts/collector.ts';
import { artifactsSummary } from '../results/storage/artifacts/manifest.ts';
import { auditRunArtifacts, finishedNodes, type ManifestRequest, writeManifest } from '../results/storage/artifacts/manifest-writer.ts';
import { isArtifactFile } from '../results/storage/artifacts/rotation.ts';
import { type ArtifactStore, abortableDelay, isTransientStoreProblem, type StoreProblem } from '../results/storage/artifacts/store.ts';
import { formatBytes, formatCount } from '../stats/units.ts';
import type { RuntimeClock } from './dependencies.ts';
import type { EventNote } from './event-notes.ts';
import { RUN_FILES, windowRecord } from './run-folder.ts';

/** The artifact options of a run. */
export interface ArtifactsOptions {
  readonly store: ArtifactStore;
  /** Upload interval for open files. Newer data is lost if the node dies. */
  readonly everyMs: number;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
}

/** The required subset of NodeProcessInit. */
export interface NodeArtifactsInit {
  readonly artifacts?: ArtifactsOptions;
  readonly config: { readonly self: NodeId };
  readonly dataFolder: string;
  /** The folder of the report, which is either inside the data folder or contains it. */
  readonly runFolder: { readonly path: string };
  readonly clock: RuntimeClock;
  readonly log: RuntimeLog;
}
type Note = (level: EventNote['level'], text: string) => void;

export interface ArtifactSurveyRequest {
  readonly summary: Summary;
  /** Returns the connected peers. A node that has not finished and stays disconnected for a while is no longer waited for. */
  readonly peers: () => readonly NodeId[];
  /** Connected peers that have restarted. One that came back after the load had ended still counts as lost, but it uploads. */
  readonly restarted?: readonly NodeId[];
  /** Whether this node writes the artifact manifest. One node per run does, and the others only read. */
  readonly isAuthor: boolean;
}

/** Time after the end of the load for the remaining uploads. An instance's kill timer allows more than this (launch.ts). */
export const UPLOAD_MS_MAX = 5 * 60_000;
/** Enough to check every file of 700 nodes in the store. */
const SURVEY_MS_MAX = 60_000;
const HURRY_MS = 2_500;
/**
 * Time limit when the store rejects uploads (no credentials, no such bucket). An error that needs an operator must not
 * keep a paid instance running.
 */
const REJECTED_UPLOAD_MS_MAX = 15_000;
const POLL_MS = 500;
const POLL_MS_MAX = 5_000;
/** Longer than the mesh needs to reconnect after a brief outage. */
const DISCONNECT_GRACE_MS = 10_000;
/** Has the same record format as windows.bin (run-folder.ts). */
export const OWN_WINDOWS = 'own-windows.bin';

/** Returns null if the run has no store. */
export const createNodeArtifacts = (init: NodeArtifactsInit, note: Note): NodeArtifacts | null =>
  init.artifacts === undefined ? null : new NodeArtifacts(init, init.artifacts, note);

/** Lifecycle: idle, collecting, finishing. */
export class NodeArtifacts {
  readonly #init: NodeArtifactsInit;
  readonly #options: ArtifactsOptions;
  readonly #note: Note;
  /** Aborts everything, whereas `#uploadAbort` aborts only this node's uploads. */
  readonly #shutdownAbort = new AbortController();
  readonly #uploadAbort = new AbortController();
  #runId: string | null = null;
  #collector: Promise<ArtifactCollector | null> = Promise.resolve(null);
  #isHurried = false;
  #isFinishing = false;
  #waitingFor: () => string | null = () => null;
  /** Set by the last non-transient problem, with the number of files confirmed before it. */
  #rejection: { readonly confirmedFiles: number } | null = null;

  constructor(init: NodeArtifactsInit, options: ArtifactsOptions, note: Note) {
    this.#init = init;
    this.#options = options;
    this.#note = note;
  }

  /** Idempotent. */
  start(runId: string): void {
    if (this.#runId !== null) return;
    this.#runId = runId;
    const { config, clock, log } = this.#init;
    const { store, random, everyMs } = this.#options;
    this.#collector = startCollector({
      store,
      runId,
      node: config.self,
      clock,
      random,
      ...sourcesOf(this.#init),
      limits: { ageMsMax: everyMs },
      onProblem: (problem) => this.#onProblem(problem),
      onNote: (text) => log.info({ part: 'artifacts' }, text),
    }).catch((error) => {
      log.error({ error: String(error) }, 'artifacts');
      this.#note('error', `artifacts are not collected: ${(error as Error).message}`);
      return null;
    });
  }

  #onProblem(problem: StoreProblem): void {
    this.#init.log.warn({ ...problem }, 'artifacts');
    this.#note('warning', `artifacts are waiting on this machine: ${formatStoreProblem(problem)}`);
    void this.#collector.then((collector) => {
      if (collector === null || isTransientStoreProblem(problem)) return;
      this.#rejection = { confirmedFiles: collector.counters().confirmedFiles };
      if (this.#isFinishing) this.#abortIfRejected(collector);
    });
  }

  #abortIfRejected(collector: ArtifactCollector): void {
    if (this.#rejection === null) return;
    this.#init.clock.after(REJECTED_UPLOAD_MS_MAX, () => {
      if (collector.counters().confirmedFiles === this.#rejection?.confirmedFiles) this.#uploadAbort.abort();
    });
  }

  /** Records a local window, which preserves it if the node dies before the coordinator receives it. */
  window(frame: WindowFrame): void {
    void this.#collector.then((collector) => collector?.sink(OWN_WINDOWS).write(windowRecord(this.#init.config.self, frame)));
  }

  /** Uploads the remaining files. */
  async finish(): Promise<void> {
    const { clock, log } = this.#init;
    const collector = await this.#collector;
    if (collector === null) return;
    this.#isFinishing = true;
    clock.after(UPLOAD_MS_MAX, () => this.#shutdownAbort.abort());
    this.#abortIfRejected(collector);
    this.#waitingFor = () => {
      const { waitingFiles, waitingBytes } = collector.counters();
      return `this node is still uploading ${formatCount(waitingFiles)} file(s), ${formatBytes(waitingBytes)}`;
    };
    const { isComplete, remaining, counters } = await collector.finish(
      AbortSignal.any([this.#shutdownAbort.signal, this.#uploadAbort.signal]),
    );
    this.#waitingFor = () => null;
    log.info({ ...counters }, 'artifacts');
    if (isComplete) return;
    this.#note(
      'error',
      `artifacts: ${remaining.length} files (${counters.waitingBytes} bytes) could not be uploaded and remain in .artifacts`,
    );
  }

  /** Waits for the other nodes and reports what is missing. Resolves to null if no run began on this node. */
  async survey({ summary, peers, restarted = [], isAuthor }: ArtifactSurveyRequest): Promise<ArtifactsSummary | null> {
    const { store } = this.#options;
    if (this.#runId === null) return null;
    // Scouts have no store.
    const names = new Map(summary.nodes.filter(({ isScout }) => isScout !== true).map(({ node, name }) => [node, name]));
    const request = { store, runId: this.#runId, roster: [...names.keys()] };
    const lost = new Set(summary.nodes.filter(({ state }) => state === 'lost').map(({ node }) => node));
    for (const node of restarted) lost.delete(node);
    await this.#waitForOthers(
      { ...request, roster: request.roster.filter((node) => !lost.has(node)), signal: this.#shutdownAbort.signal },
      peers,
    );
    this.#waitingFor = () => null;
    const timeout = new AbortController();
    const cancel = this.#init.clock.after(this.#isHurried ? HURRY_MS : SURVEY_MS_MAX, () => timeout.abort());
    const audit = await (isAuthor ? writeManifest : auditRunArtifacts)({ ...request, signal: timeout.signal });
    cancel();
    if (audit.ok) return artifactsSummary(store.address, audit.value, names);
    const problem = audit.problems.map(formatStoreProblem).join('; ');
    return { store: store.address, files: 0, bytes: 0, gaps: [], gapsLeftOut: 0, problem };
  }

  /** Waits until every node has either uploaded its final list or disconnected. */
  async #waitForOthers(request: ManifestRequest, peers: () => readonly NodeId[]): Promise<void> {
    const { clock, config, log } = this.#init;
    const seenMs = new Map<NodeId, number>();
    let waiting = request.roster.filter((node) => node !== config.self);
    let pollMs = POLL_MS;
    while (waiting.length > 0 && !request.signal.aborted) {
      // Check connections before final lists, so that a node that finishes and exits in between counts as finished.
      const nowMs = clock.nowMs();
      const connected = new Set(peers());
      for (const node of waiting) if (connected.has(node) || !seenMs.has(node)) seenMs.set(node, nowMs);
      const finished = await finishedNodes({ ...request, roster: waiting });
      if (!finished.ok) return;
      const done = new Set(finished.value);
      waiting = waiting.filter((node) => !done.has(node) && nowMs - (seenMs.get(node) ?? nowMs) < DISCONNECT_GRACE_MS);
      if (waiting.length === 0) return;
      log.info({ waiting: waiting.length }, 'artifacts: other nodes are still uploading');
      this.#waitingFor = () => `${waiting.length} other node${waiting.length === 1 ? ' is' : 's are'} still uploading artifacts`;
      await abortableDelay(clock, pollMs, request.signal);
      pollMs = Math.min(pollMs * 1.5, POLL_MS_MAX);
    }
  }

  /** Describes what a slow shutdown is waiting for, or returns null. */
  waitingFor(): string | null {
    return this.#waitingFor();
  }

  /** Shortens the shutdown. Files that are not uploaded within HURRY_MS stay on disk. */
  hurry(): void {
    if (this.#isHurried) return;
    this.#isHurried = true;
    this.#init.clock.after(HURRY_MS, () => this.#shutdownAbort.abort());
  }

  /** Returns the maximum remaining time for `finish` and `survey` together. */
  msMax(): number {
    if (this.#runId === null) return 0;
    return this.#isHurried ? HURRY_MS * 2 : UPLOAD_MS_MAX + SURVEY_MS_MAX;
  }
}

/** Adds the survey to the report on the coordinator and on witnesses. Other load nodes exit once their own artifacts are uploaded. */
export async function surveyRunArtifacts(
  artifacts: NodeArtifacts | null,
  { config, coordinator, chain, facts }: NodeState,
  mesh: Pick<RuntimeMesh, 'peers'>,
  statistics: { report(): { readonly summary: Summary } | null; amend(artifacts: ArtifactsSummary): void },
): Promise<void> {
  const summary = statistics.report()?.summary;
  const isCoordinator = coordinator?.node === config.self;
  if (artifacts === null || summary === undefined || (config.role === 'load' && !isCoordinator)) return;
  const isAuthor = isCoordinator || chain.phase !== 'sealed';
  const restarted = mesh.peers().filter((node) => (facts.hellos.get(node)?.body.incarnation ?? 1) > 1);
  const surveyed = await artifacts.survey({ summary, peers: () => mesh.peers(), restarted, isAuthor });
  if (surveyed !== null) statistics.amend(surveyed);
}

const formatStoreProblem = ({ message, hint }: StoreProblem): string => (hint === undefined ? message : `${message} (${hint})`);

/** Subfolders of a data folder that are not artifacts and may hold credentials: databases, scenario files and blobs for peers. */
const EXCLUDED_DATA_FOLDERS = /^(store|blobs|bundles|earlier)\//;

/**
 * Selects the files to collect: the data folder if it contains the report, otherwise the run folder's top-level files,
 * the server logs and this node's data folder.
 */
function sourcesOf({ dataFolder, runFolder }: NodeArtifactsInit): { folder: string; isWanted: (path: string) => boolean } {
  const dataPath = relative(runFolder.path, dataFolder).split(sep).join('/');
  const isCollectedDataFile = (path: string): boolean => !EXCLUDED_DATA_FOLDERS.test(path);
  if (dataPath === '' || dataPath.startsWith('..') || isAbsolute(dataPath)) {
    return { folder: dataFolder, isWanted: (path) => isArtifactFile(path) && isCollectedDataFile(path) };
  }
  const dataPrefix = `${dataPath}/`;
  const belongsToNode = (path: string): boolean =>
    path.startsWith(dataPrefix)
      ? isCollectedDataFile(path.slice(dataPrefix.length))
      : !path.includes('/') || path.startsWith(`${RUN_FILES.serverLogs}/`);
  return { folder: runFolder.path, isWanted: (path) => isArtifactFile(path) && belongsToNode(path) };
}
