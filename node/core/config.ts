// A node's settings, split as TigerBeetle splits them: Timing must be equal on every node of a swarm (it is part of the
// ticket's wire version), NodeConfig may differ. Functions that need keys (seal, verifyOrder) are synchronous and
// deterministic and come from outside.

import type { Capabilities, Entry, EntryDraft, NodeId, NodeRole, SignedOrder } from './messages.ts';

export interface Timing {
  /** Period of the coordinator's heartbeats. Voters answer each one. */
  readonly heartbeatMs: number;
  /** Period of a node's status reports. The coordinator handles one per node and period. */
  readonly statusReportMs: number;
  /**
   * A heard heartbeat keeps a voter from electing anyone else for this long, and lets the coordinator act this long after it
   * SENT the heartbeat.
   */
  readonly leaseMs: number;
  /** Voters campaign in the committee's order, this far apart. Less than a round trip would split votes. */
  readonly electionStepMs: number;
  /** Random extra before a further campaign: smaller means more split votes, larger a later successor. */
  readonly electionJitterMs: number;
  /** A coordinator that is back within this time costs neither the run nor any load. */
  readonly coordinatorTimeoutMs: number;
  /** An owner runs load this long after it SENT the last acknowledged status report. It covers the coordinator timeout. */
  readonly ownerLeaseMs: number;
  /** An owner that lapsed has stopped its load within this time; the owner's own workers guard it. */
  readonly stopMs: number;
  /** Added to ownerLeaseMs + stopMs before `down`: clock drift (1 % of both) plus scheduling. */
  readonly downMarginMs: number;
  /** How long new entries wait before they are announced to neighbours: more batching, later convergence. */
  readonly syncMs: number;
  /** Neighbours exchange digests this often even when nothing is new. */
  readonly syncIdleMs: number;
  /** The longest time from `phase running` being written to T0; start-lead.ts shortens it where nodes respond quickly. */
  readonly startLeadMs: number;
  /** A node that has no coordinator for this long ends itself with exit 112. */
  readonly graceMs: number;
  /** The coordinator waits at most this long for `done` entries and windows after drain. */
  readonly flushMs: number;
  /** The seeds' nodes must have joined within this time, else exit 113. */
  readonly formMsMax: number;
  /** How long the coordinator of a finished run keeps the report for an observer that is away. */
  readonly observerWaitMs: number;
}

/** How long a coordinator may be unreachable before it counts as lost. */
export const COORDINATOR_TIMEOUT_MS = { min: 2000, default: 10_000, max: 300_000 } as const;

/** Above this many load nodes, the coordinator's cost per node matters more than the last 100 ms of a start. */
const SMALL_SWARM_NODES_MAX = 50;
export const isLargeSwarm = ({ expectNodes }: Pick<NodeConfig, 'expectNodes'>): boolean => expectNodes > SMALL_SWARM_NODES_MAX;

/** After a stall, a new election and a renewal of the lease take about six round trips. */
const RENEWAL_MS = 2500;
const LEASE_MS = 2500;
/** A coordinator that loses its lease just after a heartbeat got through has no successor for a second lease. */
const GAP_MS_MIN = 2 * LEASE_MS;

export function timingFor(swarm: { readonly expectNodes: number; readonly coordinatorTimeoutMs?: number | undefined }): Timing {
  const { coordinatorTimeoutMs = COORDINATOR_TIMEOUT_MS.default } = swarm;
  const statusReportMs = isLargeSwarm(swarm) ? 2000 : 1000;
  const ownerLeaseMs = Math.max(coordinatorTimeoutMs, GAP_MS_MIN) + statusReportMs + RENEWAL_MS;
  return {
    heartbeatMs: 1000,
    statusReportMs,
    leaseMs: LEASE_MS,
    electionStepMs: 400,
    electionJitterMs: 800,
    coordinatorTimeoutMs,
    ownerLeaseMs,
    stopMs: 1000,
    downMarginMs: 190 + Math.ceil(ownerLeaseMs * 0.02),
    syncMs: 100,
    syncIdleMs: 5000,
    startLeadMs: 1500,
    graceMs: Math.max(12_000, ownerLeaseMs + RENEWAL_MS),
    flushMs: 10_000,
    formMsMax: 60_000,
    observerWaitMs: 600_000,
  };
}

export const DEFAULT_TIMING: Timing = timingFor({ expectNodes: 1 });

export interface NodeConfig {
  readonly self: NodeId;
  readonly role: NodeRole;
  /** Whether this node may be chosen for the committee of voters. */
  readonly voter: boolean;
  /** From the ticket: the only voter until the first committee decision. */
  readonly founder: NodeId;
  readonly capabilities: Capabilities;
  readonly addresses: readonly string[];
  readonly version: string;
  /** From the ticket: load nodes that the roster waits for, and witnesses beside them. */
  readonly expectNodes: number;
  readonly expectWitnesses: number;
  /** The run may start with this many load nodes if its plan fits on them. Default: all expected nodes. */
  readonly minNodes?: number | undefined;
  /**
   * The one witness votes alone: the others are processes that end with it anyway. An election would only ask whether the
   * machine is busy.
   */
  readonly isLedBySeed?: boolean;
  readonly timing: Timing;
  /**
   * How long this node goes on without a coordinator, if not for Timing's grace: a machine without load costs little and
   * is where people look, so it waits for a link that comes back.
   */
  readonly aloneMsMax?: number;
  /** Seeds this node's randomness (election jitter, neighbour choice). */
  readonly randomSeed: number;
  /** 1 at first start, counted up (and persisted by the runtime) at every start with the same data folder. */
  readonly incarnation: number;
  /** Hashes and signs. Pure: same draft, same entry. */
  readonly seal: (draft: EntryDraft) => Entry;
  /** Whether the operator of this swarm signed the order. */
  readonly verifyOrder: (order: SignedOrder) => boolean;
}

/** A founder that does not vote is the operator's computer. It hands over to the committee and may then be away. */
export const isObserver = ({ self, founder, voter }: NodeConfig): boolean => self === founder && !voter;

/** Overflow is counted in the node's `refused` counters and shown. */
export const BOUNDS = {
  /** Authors in the log; more would let anyone with the swarm key exhaust memory with fresh identities. */
  authorsMax: 4096,
  entriesPerAuthorMax: 20_000,
  /** Entries that arrived before their predecessor, waiting. */
  pendingEntriesMax: 10_000,
  /** Entries in one direct message. */
  entriesPerMessageMax: 400,
  /** Direct neighbours that a node dials for anti-entropy; more only costs messages. */
  neighboursMax: 4,
  termMax: 1_000_000,
  /** Five voters survive the loss of two. Each further voter costs every node a connection. */
  votersMax: 5,
  meetingFactsPerEntryMax: 64,
} as const;
