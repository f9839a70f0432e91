// Defines the swarm protocol's data types: log entries, gossip messages and direct messages. core/codec encodes them,
// node/adapters transports them, and the core validates them. Fields named swarmMs are in swarm time; other times are
// on the sender's clock and are only echoed back to it. Any change here changes the wire format and requires a new
// WIRE_VERSION.

import type { ExitName } from '../base/errors.ts';
import type { Checkpoint } from '../plan/checkpoint.ts';
import type { MeetingFacts, NodeLossPolicy, ScaleCommand, ShardId } from '../plan/plan-types.ts';
import type { Exclusion, Trouble } from './trouble/work.ts';

export const WIRE_VERSION = 6;

/** A libp2p PeerId in string form, or any short string in the simulator. */
export type NodeId = string;
/** Lower-case hex SHA-256 of an entry's content, excluding its signature. */
export type EntryHash = string;

/**
 * A node's role in the run. Load nodes claim shards. Witnesses (seeds) vote but claim no shards. Scouts run inside the
 * system under test and produce windows, but neither claim shards nor vote.
 */
export type NodeRole = (typeof NODE_ROLES)[number];
export const NODE_ROLES = ['load', 'witness', 'scout'] as const;

export interface Capabilities {
  readonly types: readonly string[];
  readonly cores: number;
  readonly memoryMb: number;
  /** Load capacity across all workers, in thousandths of a core. 0 except on load nodes. */
  readonly capacityMillicores: number;
  /** `region`, `vendor`, and any labels from --label. Scenarios use them as constraints, and reports group by them. */
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Reference to a decision: a coordinator's entry (roster, down, move, committee, phase) that changes which node may run what.
 * Decisions form one chain across terms (see chain.ts).
 */
export interface DecisionRef {
  readonly author: NodeId;
  readonly seq: number;
}

export interface RosterMember {
  readonly node: NodeId;
  /** Whether the node may be chosen for the committee. */
  readonly voter: boolean;
  readonly role: NodeRole;
  readonly capabilities: Capabilities;
  /** Present if the node has ever failed a part of its preflight. */
  readonly exclusion?: Exclusion;
}

/** The voters. `outgoing` is empty except during a membership change, when a quorum needs a majority of both lists. */
export interface Committee {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

/** The extent of a chain of decisions: its coordinator's term and its number of decisions. Compared by term first. */
export interface ChainPosition {
  readonly term: number;
  readonly length: number;
}

export interface Manifest {
  readonly runId: string;
  readonly scenarioName: string;
  /** Content hashes of the scenario bundle (blob) and of the plan that it must expand to. */
  readonly bundleHash: string;
  readonly planHash: string;
  /** The number of shards of each group, chosen for the expected nodes. Without it, the plan's own numbers apply. */
  readonly stripes?: readonly number[];
  /** host:port patterns that nodes may send load to. Nodes reject all other targets (P7). */
  readonly targets: readonly string[];
  /** Indexes of the targets whose names the operator's machine could not resolve. Each load node checks these itself. */
  readonly unresolvedTargets?: readonly number[];
  readonly onNodeLoss: NodeLossPolicy;
  readonly onCoordinatorLoss: 'terminate' | 'reelect';
  /** Time limit for the whole run, from manifest to seal. Every node enforces it locally (exit 115). */
  readonly wallMsMax: number;
  /** Cost limit in US dollars. The coordinator ends the run before the instances exceed it (exit 115). Unlimited if omitted. */
  readonly costUsdMax?: number;
  /** Meetings and data must be ready within this time after the roster is sealed, or the run exits with code 100. */
  readonly setupMsMax: number;
  readonly submittedWallMs: number;
  /** Scaling moves no shard to a joiner. A capacity search sets it, because the pause of a move would distort a step. */
  readonly isPlacementFixed?: boolean;
  readonly enrolledHosts?: EnrolledHosts;
}

/** The enrolled hosts that the operator selected for a run. */
export interface EnrolledHosts {
  /** The `host` labels of the scouts that were invited. */
  readonly invited: readonly string[];
  /** The addresses of the hosts that were not available. */
  readonly absent: readonly string[];
  /** Whether the run must not start without all invited scouts. */
  readonly areRequired: boolean;
}

/**
 * A command that only the operator may issue, signed with the operator's key over its DAG-CBOR encoding. The wire field
 * `order` holds the command's type.
 */
export type OperatorCommand =
  | { readonly order: 'manifest'; readonly manifest: Manifest }
  | { readonly order: 'stop'; readonly runId: string; readonly mode: 'drain' | 'now'; readonly reason: string }
  | { readonly order: 'scale'; readonly runId: string; readonly scale: ScaleCommand }
  | { readonly order: 'fault'; readonly runId: string; readonly fault: unknown };
export interface SignedCommand {
  readonly order: OperatorCommand;
  readonly signature: Uint8Array;
}

/** Phases in chronological order. 'forming' means that there is no roster yet. */
export const PHASES = ['forming', 'claiming', 'running', 'draining', 'sealed'] as const;
export type Phase = (typeof PHASES)[number];

/** The reason why a run ended. The verdict is computed from it and from the thresholds. */
export const END_REASONS = [
  'completed',
  'stopped',
  'aborted-by-threshold',
  'aborted-by-scenario',
  'node-lost',
  'coordinator-lost',
  'quorum-lost',
  'setup-failed',
  'target-unresolved',
  'unplaceable',
  'capacity-never-reached',
  'wall-limit',
  'cost-limit',
  'contract-broken',
  'storage-failed',
  'internal-fault',
] as const;
export type EndReason = (typeof END_REASONS)[number];

export interface Claim {
  readonly shard: ShardId;
  readonly epoch: number;
}

export type ClaimCheckpoint = Claim & Checkpoint;

/**
 * The `silentMs` value in a `down` decision for a node that stopped its load, released its claims and left. This is not
 * a loss, so its shards are reassigned under any loss policy.
 */
export const RELEASED_SHARDS = -1;

export const SETUP_STAGES = ['started', 'part', 'finished', 'torn-down'] as const;

/** The place of a decision in the chain. */
interface Decision {
  readonly term: number;
  readonly previous: DecisionRef | null;
}

/** Entry bodies by kind. */
export interface EntryBodies {
  /** The first entry of every author. Repeated when it restarts, or when it returns after `down`. */
  readonly hello: {
    readonly incarnation: number;
    readonly voter: boolean;
    readonly role: NodeRole;
    readonly capabilities: Capabilities;
    readonly addresses: readonly string[];
    readonly version: string;
    /** An opaque ID that the nodes on one machine share. */
    readonly machine?: string;
  };
  /** Replaces the addresses in the author's last `hello`. */
  readonly addresses: { readonly addresses: readonly string[] };
  /** The coordinator of `term` explains why the run would not survive the loss of one node, or withdraws that warning. */
  readonly redundancy: { readonly term: number; readonly warning: string | null };
  /** A durable vote. At most one per term and author. */
  readonly vote: { readonly term: number; readonly candidate: NodeId };
  /**
   * The author won `term`, and builds on `base`, the last decision of earlier terms. The entry takes effect once the
   * log has matching votes from a quorum of the committee in force at `base`.
   */
  readonly lead: { readonly term: number; readonly base: DecisionRef | null };
  /**
   * Decision: the first one seals the run's membership and references its manifest entry. Later ones add joiners,
   * readmit `down` nodes, or change the exclusions of members.
   */
  readonly roster: Decision & {
    readonly manifest: DecisionRef | null;
    readonly add: readonly RosterMember[];
    /** Shards that start before this time (ms from T0) stay where they are. -1 encodes Infinity: no shard moves. */
    readonly movableFromMs: number;
  };
  /**
   * Decision: these nodes were silent for their owner lease plus stop time, or released their claims (`silentMs` is
   * RELEASED_SHARDS). They lose their shards.
   */
  readonly down: Decision & {
    /** The log of a node that released its claims holds their progress up to `releaseSeq`. */
    readonly nodes: readonly { readonly node: NodeId; readonly silentMs: number; readonly releaseSeq?: number }[];
  };
  /** Decision: these yielded claims get a new owner. The log of the former one holds their progress up to `releaseSeq`. */
  readonly move: Decision & {
    readonly moves: readonly (Claim & { readonly to: NodeId; readonly releaseSeq: number })[];
  };
  /** Decision: the committee from this point on. */
  readonly committee: Decision & Committee;
  /** A voter holds the joint committee decision at this position, and will not vote for a candidate that lacks it. */
  readonly accept: ChainPosition & { readonly decision: DecisionRef };
  /** The author led `term`, was replaced, and has reconnected to the swarm. */
  readonly returned: { readonly term: number };
  readonly manifest: SignedCommand;
  readonly stop: SignedCommand;
  readonly scale: SignedCommand;
  readonly fault: SignedCommand;
  /** A node's message about faults, such as a dispatch or its outcome. It is opaque to the core (faults/scheduler/log-messages.ts). */
  readonly 'fault-report': { readonly message: unknown };
  /** The author claims these shards under that decision. */
  readonly claim: { readonly decision: DecisionRef; readonly claims: readonly Claim[] };
  /** A node that leaves early has released these claims, and their load has stopped. */
  readonly release: { readonly claims: readonly Claim[]; readonly reason: string };
  /** A node that stays has stopped the load of these claims for good, so that they can move to a joiner. */
  readonly yield: { readonly claims: readonly Claim[] };
  /** The checkpoints of a node that leaves or yields, and the claims that it never started. A coordinator appends those of a lost node. */
  readonly progress: { readonly checkpoints: readonly ClaimCheckpoint[]; readonly unstarted: readonly Claim[] };
  /** Meetings that the author provisioned or tore down. The owner of the meeting shard is responsible for teardown. */
  readonly meeting: {
    readonly facts: readonly MeetingFacts[];
    readonly torndown: readonly number[];
    /** Meetings that the target created, but whose response lacks what is needed to use or remove them. */
    readonly incomplete?: readonly number[];
  };
  /**
   * Progress of the run's setup and teardown. The result of the setup is the `data` of the author's `part` entries, in
   * order, which `finished` completes. A setup that failed has a result too, with what its teardown needs.
   */
  readonly setup: { readonly stage: (typeof SETUP_STAGES)[number]; readonly data: string; readonly problem: string | null };
  /** All of the author's claims under `decision` can start, unless `problem` is set. */
  readonly ready: { readonly decision: DecisionRef; readonly problem: { readonly reason: EndReason; readonly message: string } | null };
  /** Every endpoint of these claims has done all its work before the planned end of the run. */
  readonly complete: { readonly claims: readonly Claim[] };
  /** The node's load has stopped permanently. `windowLast` is the number of its last window, or 0 if there is none. */
  readonly done: { readonly windowLast: number; readonly teardownFailures: number };
  /** Decision: a phase change. As part of the chain, it is void on every node if the coordinator's successor never received it. */
  readonly phase: Decision & {
    readonly phase: Phase;
    /** In swarm time: T0 for `running`, and the time of the change for other phases. */
    readonly atSwarmMs: number;
    readonly reason: EndReason | null;
    readonly message: string;
    /** For `sealed`: the exit status of the whole swarm. */
    readonly exit: ExitName | null;
  };
  /** Problems on the author's machine. The result of a preflight replaces that of the author's previous incarnation. */
  readonly trouble: { readonly isPreflight: boolean; readonly troubles: readonly Trouble[] };
  readonly bye: { readonly reason: string };
}

export type EntryKind = keyof EntryBodies;

export interface EntryHeader {
  readonly author: NodeId;
  /** 1-based, without gaps. */
  readonly seq: number;
  /** Hash of the author's previous entry; '' for the first. */
  readonly prev: EntryHash;
  readonly lamport: number;
}
export type EntryDraft = { [K in EntryKind]: EntryHeader & { readonly kind: K; readonly body: EntryBodies[K] } }[EntryKind];
export type Entry = EntryDraft & { readonly hash: EntryHash; readonly sig: Uint8Array };
export type EntryOf<K extends EntryKind> = Extract<Entry, { kind: K }>;

/** The highest contiguous seq held, by author. */
export type VersionVector = Readonly<Record<NodeId, number>>;

/** Messages sent by gossip. Never bulk data. */
export type Gossip = { readonly type: 'entries'; readonly entries: readonly Entry[] } | Heartbeat;

/** Gossiped to all nodes, and sent directly to voters. */
export interface Heartbeat {
  readonly type: 'heartbeat';
  readonly term: number;
  readonly heartbeat: number;
  readonly swarmMs: number;
}

/** Requests a vote, or a pre-vote if `pre` is set. Voters reject a candidate whose chain of decisions is behind theirs. */
export interface VoteRequest {
  readonly type: 'vote-request';
  readonly term: number;
  readonly pre: boolean;
  readonly chainTerm: number;
  readonly chainLength: number;
}

/** The probed peers that the sender is connected to directly, and those that it cannot reach. It is still dialing the others. */
export interface ProbeResult {
  readonly type: 'probe-result';
  readonly reached: readonly NodeId[];
  readonly unreachable: readonly NodeId[];
}

/** Messages on direct streams: point to point, and ordered while the stream lasts. */
export type Message =
  /**
   * Anti-entropy, step 1: the part of the version vector that changed since the last announcement, or all of it if
   * `full`. `digest` covers the whole log.
   */
  | { readonly type: 'have'; readonly have: VersionVector; readonly digest: number; readonly full: boolean }
  /**
   * Step 2: requests each author's entries after the given seq, which step 3 sends as `entries`. `full` requests the
   * whole vector because the digests differ.
   */
  | { readonly type: 'want'; readonly after: VersionVector; readonly full: boolean }
  | { readonly type: 'entries'; readonly entries: readonly Entry[] }
  | Heartbeat
  /** Election messages between voters. A granted vote (not a pre-vote) is also a log entry, sent with `entries`. */
  | VoteRequest
  | { readonly type: 'vote-response'; readonly term: number; readonly pre: boolean; readonly granted: boolean; readonly termMax: number }
  /** Sent by a sole voter after a restart. The response carries swarm time as learned from the coordinator of `term`. */
  | { readonly type: 'time-request'; readonly sentMs: number }
  | { readonly type: 'time-response'; readonly sentMs: number; readonly term: number; readonly swarmMs: number }
  /** The coordinator asks a node to connect to these members. The node responds at once, and again when its result changes. */
  | { readonly type: 'probe-request'; readonly peers: readonly NodeId[] }
  | ProbeResult
  /** The latest checkpoints of all the sender's shards, for a voter to hold. */
  | { readonly type: 'checkpoints'; readonly checkpoints: readonly ClaimCheckpoint[] }
  /** Sent by every node to the coordinator. Acknowledges the last heartbeat received. */
  | {
      readonly type: 'status-report';
      readonly term: number;
      /** The last heartbeat of that term that this node received. */
      readonly heartbeat: number;
      readonly sentMs: number;
      /** Set while a load node's preflight is in progress, during which it is not admitted as a joiner. */
      readonly isChecking?: boolean;
      /** The decision whose shards the sender has prepared. A large swarm sends this instead of a `ready` entry. */
      readonly readyFor?: DecisionRef;
    }
  /** Response to a status report. Renews the owner's lease from the time when the report was SENT, and carries swarm time. */
  | {
      readonly type: 'status-ack';
      readonly term: number;
      readonly heartbeat: number;
      readonly reportSentMs: number;
      readonly swarmMs: number;
      /** The last decision of the coordinator's chain. An owner's lease is renewed only if it has this decision. */
      readonly decision: DecisionRef | null;
      /** False if the report was received but no lease was granted: its heartbeat is stale, or the node is down or not in the roster. */
      readonly granted: boolean;
      /** True once all leases of earlier terms have expired. Load may START only then, but load that is already running may continue. */
      readonly settled: boolean;
    };

/** One closed window. `payload` is opaque to the core; stats.ts encodes and merges it. */
export interface WindowFrame {
  readonly number: number;
  readonly payload: Uint8Array;
}
