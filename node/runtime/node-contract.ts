// The inputs and interface of a node process: the contract between node-process.ts and the code that assembles a node
// (app/compose/compose-node.ts, benchmarks, and tests with mocks).

import type { ExitName } from '../base/errors.ts';
import type { MessageCodec } from '../core/codec/message-codec.ts';
import type { NodeConfig } from '../core/config.ts';
import type { Departure, NodeReportEvent, RestoredState, SignalMode } from '../core/events.ts';
import type { Entry, NodeId, SignedCommand } from '../core/messages.ts';
import type { MeshHandlers, RuntimeLog, RuntimeMesh, RuntimeStore } from '../core/ports.ts';
import type { CommandLabels, FaultExecutor } from '../faults/scheduler/fault-executor.ts';
import type { LogOutbox } from '../faults/scout/logs/log-outbox.ts';
import type { Summary } from '../results/schemas/summary-types.ts';
import type { Series } from '../stats/stats-types.ts';
import type { ControlRequest, ControlResponse } from './control.ts';
import type { StatusView } from './control-handler.ts';
import type { RuntimeClock, SpawnWorker } from './dependencies.ts';
import type { ReadScenario } from './load-run.ts';
import type { ArtifactsOptions } from './node-artifacts.ts';
import type { RunFolder } from './run-folder.ts';
import type { SearchedSwarm, SearchPlan, SearchProgress } from './statistics/capacity-search.ts';
import type { RunReport } from './statistics/collector.ts';
import type { OutputsOptions } from './telemetry/node-outputs.ts';
import type { FindUnresolvedHosts } from './trouble/trouble-reporter.ts';

export interface NodeExit {
  readonly exit: ExitName;
  readonly message: string;
  /** The run was never sealed, and this observer has the report of a surviving voter. */
  readonly hasSurvivingReport?: true;
}

export interface NodeProcessInit {
  readonly swarmId: string;
  /** The 32-byte seed of the node's identity, which signs its windows and batches. Never log it. */
  readonly privateKey: Uint8Array;
  /** Encrypts the meeting values in the log. */
  readonly swarmKey: Uint8Array;
  readonly config: NodeConfig;
  readonly restored: RestoredState;
  readonly clock: RuntimeClock;
  readonly log: RuntimeLog;
  readonly mesh: RuntimeMesh;
  readonly store: RuntimeStore;
  readonly codec: MessageCodec;
  readonly verifyEntry: (entry: Entry) => boolean;
  /** Folder for blobs and unpacked bundles. */
  readonly dataFolder: string;
  /** Receives the log's entries and, if this node coordinates, the windows and the report. */
  readonly runFolder: RunFolder;
  readonly spawnWorker: SpawnWorker;
  /** Initial number of workers. More are started if they cannot hold the connections of the node's endpoints. */
  readonly workerCount: number;
  /** Further workers, which start only if the others become busy. */
  readonly spareWorkers?: number | undefined;
  /** File descriptor limit per process. */
  readonly openFilesMax: number;
  readonly readScenario: ReadScenario;
  readonly unresolvedHosts?: FindUnresolvedHosts;
  readonly extrasFolder?: string | undefined;
  readonly renderSummary: (summary: Summary) => string;
  /** Entry point of the statistics thread. If omitted, a voter computes its statistics on the main thread. */
  readonly statisticsPath?: string | undefined;
  /** Returns the series that the node itself adds to a window of this duration, such as the cost of its instance. */
  readonly ownSeries: (durationMs: number) => readonly Series[];
  /** For a scout: the fault executor, the IP addresses and the released logs of its host. */
  readonly scout?: {
    readonly executor: FaultExecutor;
    readonly addresses: readonly string[];
    readonly commandLabels?: CommandLabels | undefined;
    readonly logs?: LogOutbox;
  };
  /** If omitted, artifacts stay on the local disk. */
  readonly artifacts?: ArtifactsOptions;
  /** If omitted, no metrics are exported during the run. */
  readonly outputs?: OutputsOptions | undefined;
}

export interface NodeProcess {
  readonly self: NodeId;
  readonly handlers: MeshHandlers;
  readonly exited: Promise<NodeExit>;
  /** Stores a bundle so that peers can fetch it, and returns its hash. */
  putBundle(bytes: Uint8Array): string;
  submitCommand(command: SignedCommand): void;
  signal(mode: SignalMode, departure?: Departure): void;
  /**
   * Called by the parent of other nodes when one of their processes has exited, so that its shards need not wait for
   * its lease to expire.
   */
  nodeExited(node: NodeId): void;
  control(request: ControlRequest): Promise<ControlResponse>;
  /** Feeds a capacity search with the windows that this node counts as a voter. Returns its `poll` function, which never rejects. */
  startSearch(plan: SearchPlan): (swarm: SearchedSwarm) => Promise<SearchProgress | null>;
  /** Calls the listener with each event of the core as it happens. */
  onReport(listener: (report: NodeReportEvent) => void): void;
  status(): StatusView;
  /** Returns this node's own troubles, each of which completes a sentence about the node. */
  troubles(): string[];
  report(): RunReport | null;
  /** Returns the result of the run's setup as JSON, or an empty text. It may hold secrets. */
  setupResult(): string;
}
