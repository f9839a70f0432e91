// The shared state of one simulated cluster. The network, disk, workers, faults and checkers are functions over it.
// "True" times are those of the event queue; a node time is always named after its clock.

import type { ExitName } from '../../node/base/errors.ts';
import type { NodeConfig } from '../../node/core/config.ts';
import type { WindowRange } from '../../node/core/delivery/messages.ts';
import type { ReplicaEffects } from '../../node/core/delivery/replica-state.ts';
import type { Effects, NodeEvent } from '../../node/core/events.ts';
import type { Claim, Entry, NodeId } from '../../node/core/messages.ts';
import type { Checkpoint } from '../../node/plan/checkpoint.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import type { Checkers } from './checkers/checker.ts';
import type { SimClock } from './clock.ts';
import type { Core, NodeState } from './core.ts';
import type { Counts } from './counts.ts';
import type { SimDelivery } from './delivery.ts';
import type { SimDisk } from './disk.ts';
import type { LowPriorityBacklog, NodeUsage, SimWork } from './event-loop.ts';
import type { EventQueue } from './event-queue.ts';
import type { GossipPeers } from './network/gossip-mesh.ts';
import type { SimNetwork } from './network/network.ts';
import type { Handshakes } from './network/wan.ts';
import type { SimRandom } from './random.ts';
import type { NodeSpec, SimSpec } from './spec.ts';
import type { Trace } from './trace.ts';
import type { SimWorkers } from './workers.ts';

export type NodeStatus = 'unborn' | 'live' | 'paused' | 'crashed' | 'exited';

export interface SimNode {
  readonly spec: NodeSpec;
  readonly index: number;
  readonly id: NodeId;
  clock: SimClock;
  status: NodeStatus;
  /** Number of starts. Events scheduled by an earlier incarnation are discarded. */
  incarnation: number;
  state: NodeState | null;
  bornMs: number;
  crashedMs: number;
  /** The node has crashed and will not restart. */
  isGone: boolean;
  /** Work that arrived while the node was paused, syncing or busy, in order. */
  inbox: SimWork[];
  backlog: LowPriorityBacklog;
  /** True if a task is scheduled to drain the inbox when the event loop becomes free. */
  isWaking: boolean;
  readonly usage: NodeUsage;
  /** Maintained only under the cost model. */
  peers: GossipPeers;
  handshakes: Handshakes;
  /** Effects whose `persist` entries are being synced to disk. The core is not stepped during a sync. */
  syncing: Effects | null;
  /** The sync ended while the node was paused. */
  isSyncedWhilePaused: boolean;
  /** True time of the tick that is scheduled next. */
  tickAtMs: number;
  tickStreak: number;
  readonly disk: SimDisk;
  /** Null before the first start. */
  delivery: SimDelivery | null;
  workers: SimWorkers;
  slowDiskUntilMs: number;
  slowDiskSyncMs: number;
  hadFullDisk?: boolean;
  /** How often the node has changed its address. */
  moves: number;
  hasBundle: boolean;
  /** Whether faults made every attempt to download the bundle fail. */
  wasCutOffFromBundle?: boolean;
  /** Closes the current window early. */
  closeWindow: () => void;
  exit: ExitName | null;
  exitMs: number;
  readonly ghost: NodeGhost;
}

/** The time span of a window, in true time and in the node's view of swarm time. Its load is derived from `World.runs`. */
export interface SimWindow {
  readonly openedMs: number;
  readonly closedMs: number;
  readonly startSwarmMs: number;
  readonly durationMs: number;
}

/** Ghost state: what the simulator has observed in a node's effects, independent of the node's own state. */
export interface NodeGhost {
  /** Highest contiguous seq per author in the node's log, according to its `persist` and `keep` effects. */
  readonly held: Map<NodeId, number>;
  /** True times at which the node received a manifest and a roster, or -1 if it has not. */
  manifestMs: number;
  rosterMs: number;
  /** True time of the node's `done` entry, and the last window that the entry declares. */
  doneMs: number;
  doneWindowLast: number;
  /** True time at which the node received or wrote `phase sealed`. */
  sealedMs: number;
  sealedExit: ExitName | null;
  /** True time at which the node last received a heartbeat or a response from a coordinator, or acted as coordinator. */
  contactMs: number;
  /** True send time of the latest acknowledged status report. */
  grantBaseMs: number;
  /** True time at which the node's last load stopped. */
  loadEndedMs: number;
  /** The last window that the node closed before it learned the start time. */
  idleWindowLast: number;
  /** Windows, indexed by number. */
  readonly windows: SimWindow[];
  /** When the node learned that each peer was declared down, as the runtime records it. */
  readonly lostAtMs: Map<NodeId, number>;
  pausedMs: number;
}

/** Hooks that inject deliberate bugs, to prove that the checkers detect them (test/sim). Hooks may inspect the whole world. */
export interface Sabotage {
  readonly config?: (config: NodeConfig, node: SimNode) => NodeConfig;
  /** Replaces an event that the node receives. Returning null drops the event. */
  readonly event?: (event: NodeEvent, node: SimNode, world: SimWorld) => NodeEvent | null;
  /** Replaces the node's effects. */
  readonly effects?: (effects: Effects, event: NodeEvent, node: SimNode, world: SimWorld) => Effects;
  /** Replaces a replica's effects. */
  readonly replica?: (effects: ReplicaEffects, world: SimWorld) => ReplicaEffects;
  /** Replaces the summary of the final report. */
  readonly summary?: (summary: Summary) => Summary;
  /** Workers ignore the expiry of their grant. */
  readonly workersIgnoreGrant?: boolean;
  /** Workers keep running after their node crashes or exits. */
  readonly workersOutliveNode?: boolean;
}

/** One uninterrupted interval of a shard's load on one node, in true time. */
export interface ShardRun {
  readonly nodeIndex: number;
  readonly claim: Claim;
  /** Where it resumed. */
  readonly checkpoint: Checkpoint;
  readonly beginMs: number;
  endMs: number;
  isFinished: boolean;
  /** If its endpoints finished early: until when their worker reports them as owned, which is the planned end or its death. */
  ownedUntilMs?: number;
  /** Its endpoints finished early, and their worker died before the planned end. */
  isForgotten?: boolean;
  /** The interval ended because its worker died. */
  isLostWithWorker: boolean;
}

export interface SimWorld {
  readonly spec: SimSpec;
  readonly core: Core;
  readonly eventQueue: EventQueue;
  readonly nodes: readonly SimNode[];
  readonly nodeById: ReadonlyMap<NodeId, SimNode>;
  readonly network: SimNetwork;
  readonly trace: Trace;
  readonly counts: Counts;
  readonly sabotage: Sabotage;
  readonly random: { readonly network: SimRandom; readonly disk: SimRandom; readonly workers: SimRandom; readonly nodes: SimRandom };
  /** Delivers work to a node, immediately or after its sync or pause ends. The work is dropped if the node is not up. */
  deliver: (node: SimNode, work: SimWork) => void;
  /** Steps the core immediately. Only a job may call this, and only once, because a job holds one turn of the event loop. */
  step: (node: SimNode, event: NodeEvent) => void;
  checkers: Checkers;
  isHealed: boolean;
  /** The synthetic history (history.ts) and the window numbers that it occupies in each node's spool. */
  history?: { readonly seconds: number; readonly ranges: ReadonlyMap<NodeId, WindowRange> };
  /** Additional loss rate during a 'lossy' fault. */
  extraLoss: number;
  /** All entries that were sealed by their actual author, whether a node or an intruder. */
  readonly sealed: Set<Entry>;
  /** Counts of the commands that the operator actually sent. */
  readonly commands: { stops: number; scales: number; aborts: number };
  /** All load that ran, by shard. */
  readonly runs: ShardRun[][];
}

/**
 * True for a joiner that only a deposed coordinator admitted and whose claims reached no surviving node. The swarm has
 * no record that it generated load.
 */
export const isUnknownToSwarm = (evaluator: SimNode, { id }: SimNode): boolean => {
  const { chain, facts } = evaluator.state!;
  return !chain.roster.has(id) && ![...facts.claims.values()].some((authors) => authors.has(id));
};

export const isUp = (node: SimNode): boolean => node.status === 'live' || node.status === 'paused';
