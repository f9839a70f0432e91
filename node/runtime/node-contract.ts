// What a node process is made from and what it offers: the contract between node-process.ts and whoever puts a node
// together (commands/parts/compose-node.ts, benchmarks, tests with stand-ins).

import type { ExitName } from '../base/errors.ts';
import type { NodeConfig } from '../core/config.ts';
import type { Departure, Restored, SignalMode } from '../core/events.ts';
import type { Entry, NodeId, SignedOrder } from '../core/messages.ts';
import type { Hands } from '../goblin/hands.ts';
import type { Series } from '../report/stats-types.ts';
import type { Summary } from '../report/summary-types.ts';
import type { MessageCodec } from '../wire/message-codec.ts';
import type { SearchedSwarm, SearchPlan, SearchProgress } from './capacity-search.ts';
import type { RunReport } from './collector.ts';
import type { MeshHandlers, RuntimeClock, RuntimeLog, RuntimeMesh, RuntimeStore, SpawnWorker } from './components.ts';
import type { ControlAnswer, ControlRequest } from './control.ts';
import type { ReadScenario } from './load-run.ts';
import type { ArtifactsChoice } from './node-artifacts.ts';
import type { OutputsChoice } from './node-outputs.ts';
import type { StatusView } from './node-status.ts';
import type { RunFolder } from './run-folder.ts';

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
  readonly config: NodeConfig;
  readonly restored: Restored;
  readonly clock: RuntimeClock;
  readonly log: RuntimeLog;
  readonly mesh: RuntimeMesh;
  readonly store: RuntimeStore;
  readonly codec: MessageCodec;
  readonly verifyEntry: (entry: Entry) => boolean;
  /** For blobs and unpacked bundles. */
  readonly dataFolder: string;
  /** Gets the log's entries and, when this node coordinates, windows and the report. */
  readonly runFolder: RunFolder;
  readonly spawnWorker: SpawnWorker;
  /** At the start; more are started when these cannot hold the connections of the node's endpoints. */
  readonly workerCount: number;
  /** Of one process. */
  readonly openFilesMax: number;
  readonly readScenario: ReadScenario;
  readonly extrasFolder?: string | undefined;
  readonly renderSummary: (summary: Summary) => string;
  /** The program of the statistics thread. Without it, a voter computes its statistics on the main thread. */
  readonly statisticsPath?: string | undefined;
  /** What the node itself has to say in each of its windows, which are that long: what its machine costs. */
  readonly ownSeries: (durationMs: number) => readonly Series[];
  /** Of a scout: what breaks its host, and the IP addresses of that host. */
  readonly scout?: { readonly hands: Hands; readonly addresses: readonly string[] };
  /** Absent = the evidence stays where it is written. */
  readonly artifacts?: ArtifactsChoice;
  /** Absent = the run's figures stay in the swarm while it runs. */
  readonly outputs?: OutputsChoice | undefined;
}

export interface NodeProcess {
  readonly self: NodeId;
  readonly handlers: MeshHandlers;
  readonly exited: Promise<NodeExit>;
  /** Keeps a bundle here, so that peers can fetch it; answers its hash. */
  putBundle(bytes: Uint8Array): string;
  order(order: SignedOrder): void;
  signal(mode: SignalMode, why?: Departure): void;
  /** For the parent of other nodes: that node's process has exited, so its shards need not wait for its lease to end. */
  nodeExited(node: NodeId): void;
  control(request: ControlRequest): Promise<ControlAnswer>;
  /** Feeds a search for capacity with the windows that this node counts as a voter. Returns its `look`, which never rejects. */
  startSearch(plan: SearchPlan): (swarm: SearchedSwarm) => Promise<SearchProgress | null>;
  status(): StatusView;
  report(): RunReport | null;
}
