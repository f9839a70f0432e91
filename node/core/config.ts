// A node's settings, split as TigerBeetle splits them: Timing must be equal on every node of a swarm (it is part of the
// ticket's wire version), NodeConfig may differ. Functions that need keys (seal, verifyOrder) are synchronous and
// deterministic and come from outside.

import type { Capabilities, Entry, EntryDraft, NodeId, NodeRole, SignedOrder } from './messages.ts';

export interface Timing {
  /**
   * Period of the coordinator's heartbeats and of every node's status reports. Smaller costs N messages more a second at the
   * coordinator.
   */
  readonly heartbeatMs: number;
  /**
   * A heard heartbeat keeps a voter from electing anyone else for this long, and lets the coordinator act this long after it
   * SENT the heartbeat.
   */
  readonly leaseMs: number;
  /** Random extra before a follower campaigns: smaller means more split votes, larger a later successor. */
  readonly electionJitterMs: number;
  /**
   * An owner runs load this long after it SENT the last acknowledged status report. Longer than an election, so that load
   * outlives a coordinator.
   */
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
}

/** How long a coordinator may be unreachable before it counts as lost. */
export const COORDINATOR_TIMEOUT_MS = { min: 2000, default: 10_000, max: 300_000 } as const;

export const DEFAULT_TIMING: Timing = {
  heartbeatMs: 1000,
  leaseMs: 2500,
  electionJitterMs: 800,
  ownerLeaseMs: 5500,
  stopMs: 1000,
  downMarginMs: 300,
  syncMs: 100,
  syncIdleMs: 5000,
  startLeadMs: 1500,
  graceMs: 12000,
  flushMs: 10000,
  formMsMax: 60000,
};

export interface NodeConfig {
  readonly self: NodeId;
  readonly role: NodeRole;
  readonly voter: boolean;
  /** 0 = campaigns first, 1 = after them. */
  readonly electionRank: number;
  readonly capabilities: Capabilities;
  readonly addresses: readonly string[];
  readonly version: string;
  /** From the ticket: load nodes that the roster waits for, and voting witnesses beside them. */
  readonly expectNodes: number;
  readonly expectWitnesses: number;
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

/** Voters that the swarm is made for. */
export const votersExpected = ({ isLedBySeed, expectNodes, expectWitnesses }: NodeConfig): number =>
  isLedBySeed === true ? 1 : expectNodes + expectWitnesses;

/**
 * What a role says of elections unless it is told otherwise. Witnesses campaign first, so that a machine without load
 * coordinates whenever it can. A scout's machine is there to be disturbed.
 */
export const standingOf = (role: NodeRole): Pick<NodeConfig, 'voter' | 'electionRank'> => ({
  voter: role !== 'scout',
  electionRank: role === 'witness' ? 0 : 1,
});

/** Overflow is counted in the node's `refused` counters and shown. */
export const BOUNDS = {
  /** Authors in the log; more would let anyone with the swarm key exhaust memory with fresh identities. */
  authorsMax: 4096,
  entriesPerAuthorMax: 20_000,
  /** Entries that arrived before their predecessor, waiting. */
  pendingEntriesMax: 10_000,
  /** Entries in one direct message. */
  entriesPerMessageMax: 400,
  /** Windows in one status report: limits what a returning node sends at once. */
  windowsPerReportMax: 30,
  /** Direct neighbours that a node dials for anti-entropy; more only costs messages. */
  neighboursMax: 4,
  termMax: 1_000_000,
  meetingFactsPerEntryMax: 64,
  /** Nodes that keep a lost node's windows. */
  custodiansMax: 2,
} as const;
