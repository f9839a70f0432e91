// The shared record of one simulated cluster. Parts (network, disk, workers, faults, checkers) are functions over it;
// it has no behaviour of its own. "True" times are agenda times; node times are always named by the clock they belong
// to.

import type { ExitName } from '../../node/base/errors.ts';
import type { NodeConfig } from '../../node/core/config.ts';
import type { Effects, NodeEvent } from '../../node/core/events.ts';
import type { Claim, Entry, NodeId } from '../../node/core/messages.ts';
import type { Range } from '../../node/delivery/messages.ts';
import type { ReplicaEffects } from '../../node/delivery/replica-state.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import type { Agenda } from './agenda.ts';
import type { Chance } from './chance.ts';
import type { Checkers } from './checkers/checker.ts';
import type { Clock } from './clock.ts';
import type { Core, NodeState } from './core.ts';
import type { Counts } from './counts.ts';
import type { Delivery } from './delivery.ts';
import type { Disk } from './disk.ts';
import type { Backlog, Usage, Work } from './event-loop.ts';
import type { Peers } from './gossip-mesh.ts';
import type { Network } from './network.ts';
import type { NodeSpec, SimSpec } from './spec.ts';
import type { Trace } from './trace.ts';
import type { Handshakes } from './wan.ts';
import type { Workers } from './workers.ts';

export type NodeStatus = 'unborn' | 'live' | 'paused' | 'crashed' | 'exited';

export interface SimNode {
  readonly spec: NodeSpec;
  readonly index: number;
  readonly id: NodeId;
  clock: Clock;
  status: NodeStatus;
  /** Counts starts. What was scheduled in an earlier life is void. */
  life: number;
  state: NodeState | null;
  bornMs: number;
  crashedMs: number;
  /** Crashed and not coming back. */
  isGone: boolean;
  /** Work that arrived while the node was paused, syncing or busy, in order. */
  inbox: Work[];
  backlog: Backlog;
  /** Whether the agenda will look at the inbox when the event loop is free. */
  isWaking: boolean;
  readonly usage: Usage;
  /** Kept under the cost model only. */
  peers: Peers;
  handshakes: Handshakes;
  /** Effects whose persist part is being synced; nothing is stepped meanwhile. */
  syncing: Effects | null;
  /** The sync ended while the node was paused. */
  isSyncedWhilePaused: boolean;
  /** True time of the tick that is scheduled next. */
  tickAtMs: number;
  tickStreak: number;
  readonly disk: Disk;
  /** Null before the first start. */
  delivery: Delivery | null;
  workers: Workers;
  slowDiskUntilMs: number;
  slowDiskSyncMs: number;
  hasBundle: boolean;
  /** Closes the open window before its second is over. */
  closeWindow: () => void;
  exit: ExitName | null;
  exitMs: number;
  readonly ghost: NodeGhost;
}

/** When a window was open: in true time, and as its node knew swarm time. What it says of load follows from `World.runs`. */
export interface SimWindow {
  readonly openedMs: number;
  readonly closedMs: number;
  readonly startSwarmMs: number;
  readonly durationMs: number;
}

/** What the simulator knows about a node from watching its effects, independent of what the node believes. */
export interface NodeGhost {
  /** Entries in its log, per author: highest contiguous seq by its persist and keep effects. */
  readonly held: Map<NodeId, number>;
  /** True times at which it learned of a manifest and of a roster; -1 = not yet. */
  manifestMs: number;
  rosterMs: number;
  /** True time of its `done` entry, and what it said. */
  doneMs: number;
  doneWindowLast: number;
  /** True time at which it learned (or wrote) `phase sealed`. */
  sealedMs: number;
  sealedExit: ExitName | null;
  /** True time at which it last heard a heartbeat or an answer of a coordinator, or acted itself. */
  contactMs: number;
  /** True time at which the newest status report that was answered had been sent. */
  grantBaseMs: number;
  /** True time at which its last load stopped. */
  loadEndedMs: number;
  /** The last window that it closed before it knew of the start. */
  idleWindowLast: number;
  /** Each window by its number. */
  readonly windows: SimWindow[];
  /** When it learned that others were counted out, as the runtime notes it. */
  readonly lostAtMs: Map<NodeId, number>;
  pausedMs: number;
}

/**
 * Where a bug is put in on purpose, to prove that the checkers notice (test/sim). All hooks may look at the whole
 * world.
 */
export interface Sabotage {
  readonly config?: (config: NodeConfig, node: SimNode) => NodeConfig;
  /** What the node hears instead; null = it never hears it. */
  readonly event?: (event: NodeEvent, node: SimNode, world: World) => NodeEvent | null;
  /** What the node does instead. */
  readonly effects?: (effects: Effects, event: NodeEvent, node: SimNode, world: World) => Effects;
  /** What a replica does instead. */
  readonly replica?: (effects: ReplicaEffects, world: World) => ReplicaEffects;
  /** What the final report says instead. */
  readonly summary?: (summary: Summary) => Summary;
  /** Workers do not look at their grant. */
  readonly workersIgnoreGrant?: boolean;
  /** Workers stay when their node dies or leaves. */
  readonly workersOutliveNode?: boolean;
}

/** One stretch of a shard's load on one node, in true time. */
export interface ShardRun {
  readonly nodeIndex: number;
  readonly claim: Claim;
  readonly beginMs: number;
  endMs: number;
  isFinished: boolean;
  /** Its worker died. */
  isTornOff: boolean;
}

export interface World {
  readonly spec: SimSpec;
  readonly core: Core;
  readonly agenda: Agenda;
  readonly nodes: readonly SimNode[];
  readonly nodeById: ReadonlyMap<NodeId, SimNode>;
  readonly network: Network;
  readonly trace: Trace;
  readonly counts: Counts;
  readonly sabotage: Sabotage;
  readonly chance: { readonly network: Chance; readonly disk: Chance; readonly workers: Chance; readonly nodes: Chance };
  /** Hands an event to a node: now, or when its sync or pause is over; dropped when it is not up. */
  deliver: (node: SimNode, work: Work) => void;
  /** Steps the core at once. Only a job may call it, and only once, because a job has its turn in the event loop. */
  step: (node: SimNode, event: NodeEvent) => void;
  checkers: Checkers;
  isHealed: boolean;
  /** The pretended past (history.ts), and the numbers that it takes up in each node's spool. */
  history?: { readonly seconds: number; readonly ranges: ReadonlyMap<NodeId, Range> };
  /** Set while losing traffic on purpose ('lossy' faults). */
  extraLoss: number;
  /** All entries that a node (or an intruder, as itself) really sealed. */
  readonly sealed: Set<Entry>;
  /** Orders that the operator really gave. */
  readonly orders: { stops: number; scales: number; aborts: number };
  /** All load that ran, by shard. */
  readonly runs: ShardRun[][];
}

/**
 * A joiner that only a deposed coordinator admitted, and whose claims reached none of those that are left: nobody can
 * tell that it ever carried load.
 */
export const isUnheardOf = (judge: SimNode, { id }: SimNode): boolean => {
  const { chain, facts } = judge.state!;
  return !chain.roster.has(id) && ![...facts.claims.values()].some((authors) => authors.has(id));
};

export const isUp = (node: SimNode): boolean => node.status === 'live' || node.status === 'paused';
