// Everything nodes say to one another: log entries, what goes by gossip, and what goes on direct streams. Plain data
// only; node/wire encodes it, node/adapters carries it, log.ts and its neighbours judge it. Times named swarmMs are in
// the coordinator's clock; all others belong to the sender's clock and are only ever echoed back to it. A change here
// is a wire change: bump WIRE_VERSION.

import type { ExitName } from '../base/errors.ts';
import type { ScaleOrder, ShardId } from '../plan/plan-types.ts';

export const WIRE_VERSION = 2;

/** libp2p PeerId in its string form; in the simulator any short string. */
export type NodeId = string;
/** Lower-case hex sha-256 of an entry's content (without its signature). */
export type EntryHash = string;

/**
 * What a node is in the run for. Load nodes claim shards. Witnesses (seeds) claim none, and vote. Scouts stand inside the
 * system under test: they claim none either, have windows, and never vote. On the wire: wire/node-role.ts.
 */
export type NodeRole = 'load' | 'witness' | 'scout';

export interface Capabilities {
  readonly types: readonly string[];
  readonly cores: number;
  readonly memoryMb: number;
  /** Load the node accepts at once, in thousandths of a core, over all its workers. 0 for all but load nodes. */
  readonly capacityMillicores: number;
  /** region, vendor, and whatever --label gave; scenarios constrain on them and reports break down by them. */
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * A decision is a coordinator's entry (roster, down, committee, phase) that changes who may run what; decisions form one chain
 * across terms (see chain.ts).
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
}

/** Who votes. `outgoing` is empty unless the membership is changing; then a quorum needs a majority of both lists. */
export interface Committee {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

/** How far a chain of decisions reaches: the term of its coordinator and the number of decisions. Later terms rank first. */
export interface ChainPosition {
  readonly term: number;
  readonly length: number;
}

export interface Manifest {
  readonly runId: string;
  readonly scenarioName: string;
  /** Content address of the scenario bundle (blob), and of the plan it must expand to. */
  readonly bundleHash: string;
  readonly planHash: string;
  /** The number of shards of each group, chosen for the expected nodes. Without it, the plan's own numbers apply. */
  readonly stripes?: readonly number[];
  /** host:port patterns the nodes may send load to; a node refuses any other (P7). */
  readonly targets: readonly string[];
  readonly onNodeLoss: NodeLossPolicy;
  readonly onCoordinatorLoss: 'terminate' | 'reelect';
  /** The whole run, from manifest to sealed, ends within this many ms: guarded locally on every node (exit 115). */
  readonly wallMsMax: number;
  /** The coordinator ends the run before the machines have cost more, US dollars (exit 115). Left out = no limit. */
  readonly costUsdMax?: number;
  /** Meetings and data must be ready within this time after the roster is sealed, else exit 100. */
  readonly setupMsMax: number;
  readonly submittedWallMs: number;
}

export type NodeLossPolicy =
  | { readonly kind: 'reassign' }
  | { readonly kind: 'tolerate'; readonly percent: number }
  | { readonly kind: 'fail' };

/** What only the operator may order; signed with the operator's key over its dag-cbor. */
export type Order =
  | { readonly order: 'manifest'; readonly manifest: Manifest }
  | { readonly order: 'stop'; readonly runId: string; readonly mode: 'drain' | 'now'; readonly reason: string }
  | { readonly order: 'scale'; readonly runId: string; readonly scale: ScaleOrder }
  | { readonly order: 'fault'; readonly runId: string; readonly fault: unknown };
export interface SignedOrder {
  readonly order: Order;
  readonly signature: Uint8Array;
}

/**
 * What a node itself says about faults travels as a `fault` order with a signature of zeros. So it fits version 1, where
 * an order that the operator did not sign is passed on and changes nothing.
 */
export const asWord = (runId: string, fault: unknown): SignedOrder => ({
  order: { order: 'fault', runId, fault },
  signature: new Uint8Array(64),
});
export const isWordEntry = (entry: Entry): boolean => entry.kind === 'fault' && entry.body.signature.every((byte) => byte === 0);

/** Phases in the order they are passed; 'forming' is the absence of a roster. */
export const PHASES = ['forming', 'claiming', 'running', 'draining', 'sealed'] as const;
export type Phase = (typeof PHASES)[number];

/** Why a run ended; the verdict is computed from it and from the thresholds. */
export type EndReason =
  | 'completed'
  | 'stopped'
  | 'aborted-by-threshold'
  | 'aborted-by-scenario'
  | 'node-lost'
  | 'coordinator-lost'
  | 'quorum-lost'
  | 'setup-failed'
  | 'unplaceable'
  | 'capacity-never-reached'
  | 'wall-limit'
  | 'cost-limit'
  | 'contract-broken'
  | 'internal-fault';

export interface Claim {
  readonly shard: ShardId;
  readonly epoch: number;
}

export interface MeetingFacts {
  readonly meeting: number;
  /** Values saved from the provisioning response, by the names the scenario gave. */
  readonly values: Readonly<Record<string, string>>;
}

/**
 * In a `down`: the node stopped its load, released its claims and left. That is no loss, so its shards move on under
 * any loss policy.
 */
export const GAVE_BACK = -1;

/** Entry bodies by kind. */
export interface EntryBodies {
  /** First entry of every author, and again when its addresses or capabilities change or it comes back after `down`. */
  readonly hello: {
    readonly incarnation: number;
    readonly voter: boolean;
    readonly role: NodeRole;
    readonly capabilities: Capabilities;
    readonly addresses: readonly string[];
    readonly version: string;
  };
  /** A durable promise: at most one a term and author. */
  readonly vote: { readonly term: number; readonly candidate: NodeId };
  /**
   * The author won `term`; `base` is the last decision of earlier terms that it builds on. The entry is effective once
   * the log has matching votes from a quorum of the committee that is in force at `base`.
   */
  readonly lead: { readonly term: number; readonly base: DecisionRef | null };
  /**
   * Decision: the first one seals the run's members and names its manifest entry; later ones add joiners or let `down`
   * nodes return.
   */
  readonly roster: {
    readonly term: number;
    readonly previous: DecisionRef | null;
    readonly manifest: DecisionRef | null;
    readonly add: readonly RosterMember[];
    /** Shards starting before this moment (ms from T0) stay where they are; Infinity is written as -1 = none move. */
    readonly movableFromMs: number;
  };
  /**
   * Decision: these nodes have not been heard for their owner lease plus stop time, or gave their claims back (`silentMs`
   * is GAVE_BACK); their shards move on.
   */
  readonly down: {
    readonly term: number;
    readonly previous: DecisionRef | null;
    readonly nodes: readonly { readonly node: NodeId; readonly silentMs: number }[];
  };
  /** Decision: who votes from here on. */
  readonly committee: Committee & { readonly term: number; readonly previous: DecisionRef | null };
  /** A voter holds the joint committee decision at this position, and will vote for no candidate that lacks it. */
  readonly accept: ChainPosition & { readonly decision: DecisionRef };
  /** The author led `term`, was replaced, and is in touch with the swarm again. */
  readonly returned: { readonly term: number };
  readonly manifest: SignedOrder;
  readonly stop: SignedOrder;
  readonly scale: SignedOrder;
  readonly fault: SignedOrder;
  /** "I own these, by that decision." */
  readonly claim: { readonly decision: DecisionRef; readonly claims: readonly Claim[] };
  /** A node that leaves before the end gave these up: their load has stopped. */
  readonly release: { readonly claims: readonly Claim[]; readonly reason: string };
  /** `token` is the value of the provisioning owner's claim epoch; teardown is its duty. */
  readonly meeting: { readonly facts: readonly MeetingFacts[]; readonly torndown: readonly number[] };
  /** Everything this node claimed under `decision` can start (or cannot: problem). */
  readonly ready: { readonly decision: DecisionRef; readonly problem: { readonly reason: EndReason; readonly message: string } | null };
  /** The node's load has stopped for good, its last window is numbered `windowLast` (0 = none). */
  readonly done: { readonly windowLast: number; readonly teardownFailures: number };
  /** Decision, so that a phase that a successor never heard of is void for everybody. */
  readonly phase: {
    readonly term: number;
    readonly previous: DecisionRef | null;
    readonly phase: Phase;
    /** running: T0 in swarm time. Other phases: the moment of the change, in swarm time. */
    readonly atSwarmMs: number;
    readonly reason: EndReason | null;
    readonly message: string;
    /** sealed: the exit the whole swarm leaves with. */
    readonly exit: ExitName | null;
  };
  readonly bye: { readonly reason: string };
}

export type EntryKind = keyof EntryBodies;
export const ENTRY_KINDS = [
  'hello',
  'vote',
  'lead',
  'roster',
  'manifest',
  'stop',
  'scale',
  'fault',
  'claim',
  'release',
  'meeting',
  'ready',
  'done',
  'down',
  'phase',
  'bye',
  'committee',
  'accept',
  'returned',
] as const satisfies readonly EntryKind[];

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

/** Highest contiguous seq held, by author. */
export type VersionVector = Readonly<Record<NodeId, number>>;

/** By gossip: never bulk. */
export type Gossip = { readonly type: 'entries'; readonly entries: readonly Entry[] } | Heartbeat;

/** Gossiped to all nodes, and sent directly to voters. */
export interface Heartbeat {
  readonly type: 'heartbeat';
  readonly term: number;
  readonly heartbeat: number;
  readonly swarmMs: number;
}

/**
 * "Would you (pre) / do you vote for me in this term?" Voters refuse whoever knows a shorter chain of decisions than
 * they do.
 */
export interface VoteRequest {
  readonly type: 'vote-request';
  readonly term: number;
  readonly pre: boolean;
  readonly chainTerm: number;
  readonly chainLength: number;
}

/** On direct streams, one sender to one receiver, in order while the stream lives. */
export type Message =
  /**
   * Anti-entropy, step 1: "since I last told you, I hold these" (all of them when `full`). `digest` covers the whole
   * vector.
   */
  | { readonly type: 'have'; readonly have: VersionVector; readonly digest: number; readonly full: boolean }
  /**
   * Step 2: "send me, per author, what follows this seq"; step 3 is `entries`. `full` asks for the whole vector,
   * digests differ.
   */
  | { readonly type: 'want'; readonly after: VersionVector; readonly full: boolean }
  | { readonly type: 'entries'; readonly entries: readonly Entry[] }
  | Heartbeat
  /** Election, between voters. A granted vote (not a pre-vote) is also an entry, sent with `entries`. */
  | VoteRequest
  | { readonly type: 'vote-response'; readonly term: number; readonly pre: boolean; readonly granted: boolean; readonly termMax: number }
  /** From a sole voter that has restarted, and the answer: swarm time as known from the coordinator of `term`. */
  | { readonly type: 'time-request'; readonly sentMs: number }
  | { readonly type: 'time-response'; readonly sentMs: number; readonly term: number; readonly swarmMs: number }
  /** From every node to its coordinator: acknowledges the last heartbeat heard. */
  | {
      readonly type: 'status-report';
      readonly term: number;
      /** Last heartbeat of that term that this node has heard. */
      readonly heartbeat: number;
      readonly sentMs: number;
    }
  /** The answer: renews the owner's lease from the moment the status report was SENT, gives the time. */
  | {
      readonly type: 'status-ack';
      readonly term: number;
      readonly heartbeat: number;
      readonly reportSentMs: number;
      readonly swarmMs: number;
      /** Last decision of the coordinator's chain: a lease is renewed only for an owner that knows it. */
      readonly decision: DecisionRef | null;
      /** False: heard, but no lease (stale echo, not in the roster, down). */
      readonly granted: boolean;
      /**
       * True once every lease of earlier terms has run out: only then may load START; running load may go on before.
       */
      readonly settled: boolean;
    };

/** One closed window: `payload` is opaque to the core (stats.ts encodes and merges it). */
export interface WindowFrame {
  readonly number: number;
  readonly payload: Uint8Array;
}
