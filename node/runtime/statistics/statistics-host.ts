// Hosts a voter's statistics: the collector, the replica that feeds it, and all other consumers of windows (`--out`
// files, the steady state of faults, the search of `size`). It runs in a worker thread with a copy of the node's state,
// so that it cannot delay a heartbeat. In a local run, whose seed holds no lease, it runs on the main thread with the
// node's state.

import { join } from 'node:path';
import { unreachable } from '../../base/assert.ts';
import { createProofs, ed25519Keys } from '../../core/codec/delivery-proofs.ts';
import { mergeWindows } from '../../core/delivery/merge-windows.ts';
import type { DecodedWindow } from '../../core/delivery/window-groups.ts';
import { createNode } from '../../core/node.ts';
import type { RuntimeLog } from '../../core/ports.ts';
import type { NodeState } from '../../core/state.ts';
import { createRecentThresholds, type RecentThresholds } from '../../faults/scheduler/recent-thresholds.ts';
import { windowBudgetBytes } from '../../results/measure/disk-estimate.ts';
import type { RunOutputTypes } from '../../results/present/outputs/output.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import type { RuntimeClock } from '../dependencies.ts';
import type { LoadedRun } from '../load-run.ts';
import { type RunFolder, readWindows } from '../run-folder.ts';
import { readRawWindows } from './batch-log.ts';
import { CapacitySearch } from './capacity-search.ts';
import { mergeRulesOf } from './claim-winner.ts';
import { Collector, type CollectorInit } from './collector.ts';
import { OutputFiles } from './output-files.ts';
import { BATCH_LOG_FILE, offenseNote, ReplicaRunner } from './replica-runner.ts';
import { monitoredRunOf } from './run-facts.ts';
import type { FromHost, HostCalls, HostSetup, ToHost } from './statistics-messages.ts';

export interface StatisticsHostInit extends Pick<CollectorInit, 'analyze'> {
  readonly setup: HostSetup;
  readonly clock: RuntimeClock;
  /** Only the host writes windows.bin. */
  readonly runFolder: RunFolder;
  readonly renderSummary: (summary: Summary) => string;
  readonly outputTypes: RunOutputTypes;
  readonly post: (message: FromHost) => void;
  /** The node's state, when running on the main thread. A worker thread keeps a copy instead. */
  readonly state?: NodeState;
}

function createStateCopy({ config, bootedMs }: HostSetup): NodeState {
  const throwOnUse = (): never => {
    throw new Error('the copy of the state in the statistics thread must not be stepped');
  };
  return createNode({ ...config, seal: throwOnUse, verifyCommand: throwOnUse }, bootedMs);
}

export class StatisticsHost {
  /** Read-only. In a worker thread, only the parts of the snapshots (statistics-messages.ts) are current. */
  readonly state: NodeState;
  readonly collector: Collector;
  readonly log: Pick<RuntimeLog, 'info' | 'warn' | 'error'>;
  readonly post: (message: FromHost) => void;
  readonly #replica: ReplicaRunner;
  readonly #calls: HostCalls;
  readonly #clock: RuntimeClock;
  readonly #outputFiles: OutputFiles;
  #recent: RecentThresholds | null = null;
  #search: CapacitySearch | null = null;
  #run: LoadedRun | null = null;
  #actingTerm: number | null = null;

  constructor(init: StatisticsHostInit) {
    const { setup, clock, runFolder, outputTypes, post, state } = init;
    this.state = state ?? createStateCopy(setup);
    this.post = post;
    this.#clock = clock;
    this.log = {
      info: (fields, text) => post({ type: 'log-line', level: 'info', fields, text }),
      warn: (fields, text) => post({ type: 'log-line', level: 'warn', fields, text }),
      error: (fields, text) => post({ type: 'log-line', level: 'error', fields, text }),
    };
    this.#outputFiles = new OutputFiles({
      files: setup.outputFiles,
      types: outputTypes,
      clock,
      state: this.state,
      run: () => this.#run,
      note: (level, text) => post({ type: 'output-note', level, text }),
    });
    this.collector = new Collector({
      ...init,
      log: this.log,
      state: this.state,
      run: () => this.#run,
      actingTerm: () => this.#actingTerm,
      onCounted: (windows) => this.#onCounted(windows),
      version: setup.config.version,
      uploadMsMax: setup.uploadMsMax,
      note: (note) => post({ type: 'note', note }),
      onAbortWanted: post,
    });
    this.#replica = new ReplicaRunner({
      self: setup.config.self,
      incarnation: setup.config.incarnation,
      folder: setup.dataFolder,
      clock,
      merge: (windows) => mergeWindows(windows, mergeRulesOf(this.state)),
      proofs: createProofs(setup.swarmId, ed25519Keys(setup.privateKey)),
      isMember: (node) => this.state.facts.hellos.has(node),
      // The nodes of a seed-led run are the operator's own processes.
      budgetBytes: () => (this.state.config.isLedBySeed === true ? Number.POSITIVE_INFINITY : windowBudgetBytes(this.state.chain.manifest)),
      onOffense: (offense) => post({ type: 'note', note: offenseNote(offense, this.state) }),
      count: (groups) => this.collector.add(groups),
      isReady: () => this.collector.isReady(),
      post: (message) => post({ type: 'replica', message }),
    });
    this.#calls = {
      views: () => this.collector.views(),
      timeline: (fromMs) => this.collector.timeline(fromMs),
      hasWindowsOf: (nodes) => this.collector.hasWindowsOf(nodes),
      evaluateRecent: (interval) => this.#recent?.evaluate(interval) ?? null,
      pollSearch: (swarm) => this.#search?.poll(swarm, this.#swarmNowMs()) ?? null,
      completeOutputFiles: () =>
        this.#outputFiles.complete(() => readWindows(runFolder.path), readRawWindows(join(setup.dataFolder, BATCH_LOG_FILE))),
      evaluateRun: (request) => this.collector.evaluateRun(request),
      closeReplica: () => this.#replica.close(),
      close: async () => {
        await this.#replica.close();
        await this.collector.stop();
        this.#outputFiles.finish();
        runFolder.close();
      },
    };
    runFolder.onFailure((message) => post({ type: 'replica', message: { type: 'failed', message } }));
    this.collector.start();
  }

  handle(message: ToHost): void {
    switch (message.type) {
      case 'log':
        Object.assign(this.state, message.snapshot);
        return this.collector.aggregateWaiting();
      case 'snapshot': {
        const { actingTerm, ...volatileState } = message.snapshot;
        Object.assign(this.state, volatileState);
        this.#actingTerm = actingTerm;
        return;
      }
      case 'run': {
        const { faultSchedule } = message.run.scenario;
        this.#run = message.run;
        this.#recent = faultSchedule === undefined ? null : createRecentThresholds(faultSchedule, monitoredRunOf(this.state, message.run));
        return this.collector.aggregateWaiting();
      }
      case 'add':
        return this.collector.add(message.groups);
      case 'search':
        this.#search = new CapacitySearch(message.plan);
        return;
      case 'replica':
        return this.#replica.handle(message.message);
      case 'call':
        return void this.#respond(message);
      default:
        unreachable(message);
    }
  }

  async #respond({ id, name, argument }: Extract<ToHost, { type: 'call' }>): Promise<void> {
    try {
      this.post({ type: 'returned', id, value: await this.#calls[name](argument as never) });
    } catch (error) {
      this.post({ type: 'threw', id, error: error as Error });
    }
  }

  #swarmNowMs(): number {
    return this.#clock.nowMs() + this.state.clock.offsetMs;
  }

  #onCounted(counted: readonly DecodedWindow[]): void {
    const nowMs = this.#swarmNowMs();
    for (const { node, window } of counted) {
      this.#outputFiles.add(node, window);
      this.#recent?.add(node, window, nowMs);
      this.#search?.add(node, window);
    }
  }
}
