// Node configuration, split as in TigerBeetle: Timing must be identical on every node of a swarm (it is derived from
// the ticket), whereas NodeConfig may differ. Functions that need keys (seal, verifyCommand) are injected,
// and must be synchronous and deterministic.

import type { Capabilities, Entry, EntryDraft, NodeId, NodeRole, SignedCommand } from './messages.ts';

/**
 * How long a coordinator may be unreachable before it counts as lost. Tickets omit the default, so changing it changes
 * the meaning of existing tickets.
 */
export const COORDINATOR_TIMEOUT_MS = { min: 2000, default: 10_000, max: 300_000 } as const;

/** Above this many load nodes, the coordinator's cost per node matters more than the last 100 ms of a start. */
const SMALL_SWARM_NODES_MAX = 50;
export const isLargeSwarm = ({ expectNodes }: Pick<NodeConfig, 'expectNodes'>): boolean => expectNodes > SMALL_SWARM_NODES_MAX;

/** After a stall, a new election and a renewal of the lease take about six round trips. */
const RENEWAL_MS = 2500;
const LEASE_MS = 2500;
/** If a coordinator loses its lease just after a heartbeat was delivered, no successor can be elected for another lease. */
const GAP_MS_MIN = 2 * LEASE_MS;

export function timingFor(swarm: { readonly expectNodes: number; readonly coordinatorTimeoutMs?: number | undefined }) {
  const { coordinatorTimeoutMs = COORDINATOR_TIMEOUT_MS.default } = swarm;
  const statusReportMs = isLargeSwarm(swarm) ? 2000 : 1000;
  const ownerLeaseMs = Math.max(coordinatorTimeoutMs, GAP_MS_MIN) + statusReportMs + RENEWAL_MS;
  return {
    /** Interval between the coordinator's heartbeats. Voters acknowledge each one. */
    heartbeatMs: 1000,
    /** Interval between a node's status reports. The coordinator handles one per node per interval. */
    statusReportMs,
    /**
     * After receiving a heartbeat, a voter does not vote for another candidate for this long. The coordinator may act for
     * this long after it SENT the heartbeat.
     */
    leaseMs: LEASE_MS,
    /** Delay between voters' campaigns, which follow the committee's order. Less than a round trip would split votes. */
    electionStepMs: 400,
    /** Random extra delay before a repeated campaign. A smaller value causes more split votes, and a larger one slows failover. */
    electionJitterMs: 800,
    /** A coordinator that returns within this time neither ends the run nor interrupts any load. */
    coordinatorTimeoutMs,
    /** An owner may run load for this long after it SENT its last acknowledged status report. It covers the coordinator timeout. */
    ownerLeaseMs,
    /** Time within which an owner stops its load after its lease expires. Its workers enforce this. */
    stopMs: 1000,
    /** Safety margin added to ownerLeaseMs + stopMs before `down`: clock drift (1% on each side) plus scheduling delay. */
    downMarginMs: 190 + Math.ceil(ownerLeaseMs * 0.02),
    /** Delay before new entries are announced to neighbors. A larger value batches more but converges later. */
    syncMs: 100,
    /** Interval at which neighbors exchange digests even when nothing has changed. */
    syncIdleMs: 5000,
    /** Maximum time from the `running` decision to T0. start-lead.ts shortens it if nodes respond quickly. */
    startLeadMs: 1500,
    /** A node without a coordinator for this long exits with code 112. */
    graceMs: Math.max(12_000, ownerLeaseMs + RENEWAL_MS),
    /** Maximum time that the coordinator waits for `done` entries and windows after draining. */
    flushMs: 10_000,
    /** The expected nodes must join within this time, or the run exits with code 113. */
    formMsMax: 60_000,
    /** How long the coordinator of a finished run keeps the report for a disconnected observer. */
    observerWaitMs: 600_000,
  };
}

export type Timing = Readonly<ReturnType<typeof timingFor>>;

export const DEFAULT_TIMING: Timing = timingFor({ expectNodes: 1 });

export interface NodeConfig {
  readonly self: NodeId;
  readonly role: NodeRole;
  /** Whether all expected nodes share this process, so that no message between them is lost. */
  readonly isSingleProcess?: boolean;
  /** Whether this node may be chosen for the committee of voters. */
  readonly voter: boolean;
  /** From the ticket: the only voter until the first committee decision. */
  readonly founder: NodeId;
  readonly capabilities: Capabilities;
  readonly addresses: readonly string[];
  readonly version: string;
  /** See the `hello` entry. */
  readonly machine?: string | undefined;
  /** From the ticket: the numbers of load nodes and witnesses that the roster waits for. */
  readonly expectNodes: number;
  readonly expectWitnesses: number;
  /** The run may start with this many load nodes if its plan fits on them. Default: all expected nodes. */
  readonly minNodes?: number | undefined;
  /**
   * Whether the single witness is the only voter. The other nodes are processes that exit with it, so an election would
   * only detect that the machine is busy.
   */
  readonly isLedBySeed?: boolean;
  readonly timing: Timing;
  /**
   * How long this node continues without a coordinator, overriding Timing.graceMs. A node without load is cheap and is
   * where operators look, so it waits for the link to recover.
   */
  readonly isolatedMsMax?: number;
  /** Seed for this node's randomness (election jitter, neighbor selection). */
  readonly randomSeed: number;
  /** 1 at first start. The runtime increments and persists it at every start with the same data folder. */
  readonly incarnation: number;
  /** Hashes and signs an entry. Deterministic: the same draft gives the same entry. */
  readonly seal: (draft: EntryDraft) => Entry;
  /** Returns whether this swarm's operator signed the command. */
  readonly verifyCommand: (command: SignedCommand) => boolean;
}

/**
 * An observer is a founder that does not vote, which is the operator's computer. It hands over to the committee and may
 * then disconnect.
 */
export const isObserver = ({ self, founder, voter }: NodeConfig): boolean => self === founder && !voter;

/** Protocol limits. Anything beyond them is rejected, counted in the node's `refused` counters, and shown. */
export const CORE_LIMITS = {
  /** Authors in the log. Without a limit, any holder of the swarm key could exhaust memory with new identities. */
  authorsMax: 4096,
  entriesPerAuthorMax: 20_000,
  /** Entries that are buffered because they arrived before their predecessor. */
  pendingEntriesMax: 10_000,
  /** Entries in one direct message. */
  entriesPerMessageMax: 400,
  /** Neighbors that a node dials for anti-entropy. More would only add messages. */
  neighborsMax: 4,
  termMax: 1_000_000,
  /** Five voters survive the loss of two. Each further voter costs every node a connection. */
  votersMax: 5,
  /** Peers in one probe request. Each costs every surveyed node a dial. */
  probedPeersMax: 16,
  addressesMax: 64,
  meetingFactsPerEntryMax: 64,
  /** Characters of the setup's result in one entry, which must stay below ENTRY_BYTES_MAX. */
  setupPartLengthMax: 256 * 1024,
} as const;
