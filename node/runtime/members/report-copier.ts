// Copies the report of another node into this node's run folder: the coordinator's once the run is sealed, or for an
// observer without a coordinator, that of a surviving voter.

import type { NodeId } from '../../core/messages.ts';
import { hasQuorum } from '../../core/quorum.ts';
import type { NodeState } from '../../core/state.ts';
import { fetchReportFiles, fileRequester, relocateFacts } from '../fetch-report.ts';
import type { NodeExit, NodeProcessInit } from '../node-contract.ts';
import { type RunReport, runFileList } from '../statistics/collector.ts';
import type { NodeStatistics } from '../statistics/statistics.ts';
import { COMMITTEE_LOST, createReportRequester, findSurvivingReport, reportKeepers } from '../surviving-report.ts';

const ATTEMPTS_MAX = 3;

type CopierInit = Pick<NodeProcessInit, 'runFolder' | 'clock' | 'mesh' | 'artifacts' | 'log'>;

export class ReportCopier {
  readonly #init: CopierInit;
  readonly #state: NodeState;
  readonly #statistics: NodeStatistics;
  #pending: Promise<void> = Promise.resolve();

  constructor(init: CopierInit, state: NodeState, statistics: NodeStatistics) {
    this.#init = init;
    this.#state = state;
    this.#statistics = statistics;
  }

  /** Resolves when no copy is in progress. */
  finished(): Promise<void> {
    return this.#pending;
  }

  onSealed(): void {
    const { coordinator, config } = this.#state;
    if (coordinator === null || !reportKeepers(this.#state).includes(config.self)) return;
    void this.#enqueue(() => this.#copyFromCoordinator(coordinator.node));
  }

  /** Resolves to the observer's exit if the surviving voters prove that the run has ended, and otherwise to null. */
  async copySurvivingReport(isCancelled: () => boolean): Promise<NodeExit | null> {
    const { clock, mesh } = this.#init;
    const search = { state: this.#state, clock, requestReport: createReportRequester(mesh), isCancelled };
    let copiedVoter: NodeId | null = null;
    // Voters that have not given up may be a healthy majority that this machine cannot reach. Their report then replaces
    // this one. If they give up too, they wait for this machine, so the search continues (P5).
    for (let found = await findSurvivingReport(search); found !== null; found = await findSurvivingReport(search, found)) {
      const { voter, report, reporters } = found;
      if (voter !== copiedVoter) await this.#enqueue(() => this.#copy(voter, report));
      copiedVoter = voter;
      if (!hasQuorum(this.#state.chain.committee, (node) => !reporters.includes(node)))
        return { exit: report.summary.verdict.exit, message: COMMITTEE_LOST, hasSurvivingReport: true };
    }
    return null;
  }

  /** A copy that fails, as on a full disk, must not keep the node from shutting down in order. */
  #enqueue(copy: () => Promise<void>): Promise<void> {
    this.#pending = this.#pending.then(copy).catch((error: Error) => this.#init.log.error({ error: error.message }, 'report not copied'));
    return this.#pending;
  }

  async #copyFromCoordinator(coordinator: NodeId): Promise<void> {
    const requestReport = createReportRequester(this.#init.mesh);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const response = await requestReport(coordinator);
      if (response?.ok) return this.#copy(coordinator, response.value as RunReport);
    }
  }

  async #copy(from: NodeId, report: RunReport): Promise<void> {
    const { runFolder, clock, mesh, artifacts } = this.#init;
    this.#statistics.adopt(report);
    const hasWindows = await fetchReportFiles({
      folder: runFolder.path,
      clock,
      hasWindows: await this.#statistics.hasWindowsOf(report.summary),
      hasArtifactStore: artifacts !== undefined,
      request: fileRequester(mesh, from),
    });
    if (hasWindows) {
      this.#statistics.noteWindowsPresent();
      await this.#statistics.completeOutputFiles();
    } else this.#statistics.noteWindowsAbsent();
    relocateFacts(runFolder.path, runFileList(runFolder.path));
  }
}
