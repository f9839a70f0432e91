// The state of one node's core, which step (node.ts) mutates in place. It consists of small records, each owned by the
// file named in its comment. It holds no timers: a deadline is a number that the next step compares with `nowMs`.

import type { ExitName } from '../base/errors.ts';
import type { NumberSet } from '../base/number-set.ts';
import type { Rng } from '../base/rng.ts';
import type { MeetingFacts, Plan, ScaleCommand, ShardId } from '../plan/plan-types.ts';
import type { Assignment } from './assign.ts';
import type { AssignmentState, assignmentOf, ChainView } from './chain.ts';
import type { NodeConfig } from './config.ts';
import type { Departure } from './events.ts';
import type { LogFacts } from './facts.ts';
import type { Coordinator } from './leadership.ts';
import type { LogState } from './log.ts';
import type { Claim, Committee, DecisionRef, EndReason, Manifest, NodeId } from './messages.ts';
import type { ProgressState } from './progress/records.ts';
import type { ReachabilityState } from './reachability/state.ts';

/** Why a run ends. */
export type Ending = { readonly reason: EndReason; readonly message: string };

/** provisioning.ts: the provisioned and torn-down meetings. */
export interface Meetings {
  readonly facts: ReadonlyMap<number, { readonly facts: MeetingFacts; readonly lamport: number; readonly author: NodeId }>;
  readonly torndown: ReadonlySet<number>;
  readonly incomplete: ReadonlySet<number>;
  /** The cache key: the number of entries and the identity of the roster. */
  readonly entries: number;
  readonly roster: NodeState['chain']['roster'];
}

/** provisioning.ts: the progress of the setup and teardown. A `problem` of null means success. */
export interface SetupProgress {
  readonly isStarted: boolean;
  /** `id` is the hash of the entry that completed the result. */
  readonly result: { readonly id: string; readonly data: string; readonly problem: string | null } | null;
  readonly teardown: { readonly problem: string | null } | null;
}

/** change-events.ts: the shards that one decision moved, tracked until their new owners claim them. */
export interface Handover {
  readonly id: number;
  readonly beganMs: number;
  readonly count: number;
  readonly from: ReadonlySet<NodeId>;
  /** Shards that are not yet claimed. */
  readonly pending: { readonly shard: ShardId; readonly epoch: number; readonly to: NodeId }[];
}

/** change-events.ts: the state as last reported, so that each change is reported once. */
export const createReportedState = () => ({
  /** Whether this node, as the coordinator, has warned that the load exceeds the estimated capacity. */
  hasWarnedOfOverload: false,
  phase: null as ChainView['phase'] | null,
  endReason: null as ChainView['endReason'],
  assignment: null as Assignment | null,
  coordinator: null as Coordinator | null,
  /** Local time at which this coordinator became known. It cannot have been silent for longer. */
  coordinatorSinceMs: Number.NEGATIVE_INFINITY,
  isSilent: false,
  committee: null as Committee | null,
  /** Silent coordinators, and when their silence began. */
  silentSinceMs: new Map<NodeId, number>(),
  /** Null before the first complete chain, so that a late joiner does not report earlier losses. */
  down: null as ReadonlySet<NodeId> | null,
  commands: new Set<string>(),
  handovers: 0,
  open: new Set<Handover>(),
  /** By shard: its previous owner, and the local time of the move. */
  moved: new Map<ShardId, { readonly from: NodeId; readonly atMs: number }>(),
});
export type ReportedState = ReturnType<typeof createReportedState>;

/** anti-entropy.ts: anti-entropy state for one peer. */
export const createPeerSync = (nowMs: number) => ({
  /** The highest seq by author that the peer is known to hold. Kept only while it exceeds what this node holds. */
  known: new Map<NodeId, number>(),
  /** Authors whose progress has not been announced to the peer. */
  unannounced: new Set<NodeId>(),
  /** True while this node has chosen the peer as a neighbor. Other peers are served as long as they send requests. */
  chosen: false,
  lastReceivedMs: nowMs,
  lastSentMs: Number.NEGATIVE_INFINITY,
  /** When either side last requested the other's whole version vector. */
  comparedAtMs: Number.NEGATIVE_INFINITY,
});
export type PeerSync = ReturnType<typeof createPeerSync>;

export const createSyncState = () => ({
  connected: new Set<NodeId>(),
  peers: new Map<NodeId, PeerSync>(),
  /** Outstanding requests by author. The same range is not requested from another peer in the meantime. */
  requested: new Map<NodeId, { seq: number; atMs: number }>(),
  announceAtMs: Number.POSITIVE_INFINITY,
  idleAtMs: 0,
  neighborsDirty: true,
  /** Neighbors that were dialed but stayed silent, each with the time until which it is not chosen again. */
  unreachable: new Map<NodeId, number>(),
  /** Nodes that requested the log while this node was at its peer limit: since when, and whether a referral was sent. */
  referrals: new Map<NodeId, { readonly atMs: number; isSent: boolean }>(),
  /** Smoothed time from a request to its entries. */
  responseMs: 0,
  /** The time of the last round of announcements. */
  lastRoundMs: Number.NEGATIVE_INFINITY,
  /** When this node last greeted its connected peers for lack of a responsive neighbor. */
  greetedAtMs: Number.NEGATIVE_INFINITY,
  /** Whether any peer has agreed to exchange logs with this node. A greeting is no such promise. */
  isServed: false,
});
export type SyncState = ReturnType<typeof createSyncState>;

/** election.ts: the state of this node as a voter and candidate. */
export const createElection = (nowMs: number, isRestored: boolean, leaseMs: number) => ({
  /** A voter does not vote for another candidate until this time. A restarted node may have promised so before it crashed. */
  promisedUntilMs: isRestored ? nowMs + leaseMs : nowMs,
  /** Term of the coordinator or candidate that holds this promise. */
  promisedTerm: 0,
  /** Term, number and arrival time of the last heartbeat received. */
  heartbeatTerm: 0,
  lastHeartbeat: 0,
  lastHeartbeatMs: Number.NEGATIVE_INFINITY,
  /** When to campaign next, unless a heartbeat arrives. */
  campaignAtMs: nowMs,
  /** Campaigns since the last heartbeat. Scales the jitter, so that colliding candidates spread out. */
  attempts: 0,
  /** The campaign in progress: first the pre-vote, then the vote. */
  campaign: null as { term: number; pre: boolean; sentMs: number; readonly granted: Set<NodeId> } | null,
  /** The highest term reported in rejected vote responses. */
  termMax: 0,
  votedTerm: 0,
  /** The last heartbeat of `heartbeatTerm` that a status report has acknowledged. */
  ackedHeartbeat: 0,
  /** committee.ts: the committee whose members were dialed last, and when to redial missing connections. */
  dialed: { committee: null as Committee | null, againAtMs: nowMs },
});
export type ElectionState = ReturnType<typeof createElection>;

/** leader.ts: exists while this node leads a term. */
export const createLeaderState = (term: number, nowMs: number, settledAtMs: number, clockTerm: number) => ({
  term,
  sinceMs: nowMs,
  /** When the leases of earlier terms will have expired. From then on, decisions may move shards and load may start. */
  settledAtMs,
  /** The last term whose swarm time this node had sampled or defined when it was elected. */
  clockTerm,
  heartbeat: 0,
  nextHeartbeatMs: nowMs,
  /** Send times of recent heartbeats, by number. */
  heartbeatSentMs: new Map<number, number>(),
  /** By node: the send time of the last heartbeat that it acknowledged. */
  ackedMs: new Map<NodeId, number>(),
  /** By node: the arrival time of its last status report that was granted a lease. */
  grantedMs: new Map<NodeId, number>(),
  /**
   * The number of departed nodes, and the time of the last departure or of this election. Other voters may hold windows
   * of those nodes that have not arrived yet.
   */
  departedCount: 0,
  lastDepartureMs: nowMs,
  /** The number of nodes that have appended `done`, and when the last one did. */
  doneCount: 0,
  doneMs: nowMs,
  /** By node: the incarnation whose process is known to have exited, and when that became known. */
  exits: new Map<NodeId, { readonly incarnation: number; readonly atMs: number }>(),
  /** Cached lease expiry, and the committee that it was computed for. */
  leaseUntilMs: Number.NEGATIVE_INFINITY,
  leaseCommittee: null as Committee | null,
  /** committee.ts: nodes that are about to become voters, and when the current step of that change began. */
  nominees: [] as readonly NodeId[],
  committeeStepMs: nowMs,
  /** The nodes whose preflight was in progress at their last status report. */
  checking: new Set<NodeId>(),
  /** The decision for which each node is ready, according to its last status report. */
  readyFor: new Map<NodeId, DecisionRef>(),
  /** When joiners were last admitted. */
  admittedMs: Number.NEGATIVE_INFINITY,
  /** When lifecycle.ts next reviews the swarm. */
  nextReviewMs: nowMs,
  resigned: false,
  abort: null as Ending | null,
  evaluation: 'no' as 'no' | 'requested' | 'done',
  verdict: null as { exit: ExitName; message: string } | null,
  /** forming.ts: how many load nodes have joined, since when, and the shards that do not fit on them (null = not checked). */
  joined: { count: 0, sinceMs: nowMs, assignment: null as Assignment | null },
  /** The latest heartbeat that measures the lead time before T0 (start-lead.ts). Null while any node is not ready. */
  probe: null as { readonly sentMs: number; readonly round: number; leadMs?: number } | null,
  /** When this coordinator began waiting for all nodes to be ready. */
  claimingSinceMs: Number.POSITIVE_INFINITY,
  sealedMs: Number.POSITIVE_INFINITY,
});
export type LeaderState = ReturnType<typeof createLeaderState>;

export type ClaimStage = 'claimed' | 'ready' | 'running' | 'stopping' | 'finished';

/** owner.ts: a shard that this node owns under the effective chain. */
export interface OwnedShard {
  readonly claim: Claim;
  stage: ClaimStage;
  /** For meeting shards: whether provisioning was requested. */
  provisioning: boolean;
  torndown: boolean;
  /** Whether this claim's load has started before. A further start is a restart through the ramp limiter. */
  started: boolean;
  /** Set once its endpoints have done all their work. */
  completion?: 'unannounced' | 'announced';
  /** Set once its load is being stopped so that it can move to a joiner. */
  isYielding?: true;
}

export const createOwnerState = (windowLast: number) => ({
  owned: new Map<ShardId, OwnedShard>(),
  /** Claims whose load is still being stopped although the shard is no longer owned. */
  leaving: new Set<string>(),
  /** Local time until which load may run. */
  grantUntilMs: Number.NEGATIVE_INFINITY,
  /**
   * Whether the lease was granted after all leases of earlier terms had expired, and has not expired since. If so, no
   * other node can be running this node's shards, even after a change of coordinator.
   */
  isSettled: false,
  /** The last term whose coordinator is known to have outlasted all earlier leases, and can therefore move shards. */
  settledTerm: 0,
  /** rebalance.ts: the chain that was examined last, and the numbers of its scale commands and late admissions. */
  balanced: { chain: null as ChainView | null, key: '' },
  /** The last acknowledgment named a decision that this node did not have. */
  wasBehind: false,
  /** This node was a live member of the roster in the last step. */
  wasMember: false,
  /** The chain, assignment and release count that `owned` was last reconciled with. */
  reconciledFor: null as { readonly chain: ChainView; readonly assignment: Assignment; readonly releases: number } | null,
  /** Whether this process has finished its preflight. */
  isChecked: false,
  /** The decision for which `ready` was written. */
  readyFor: '',
  /** The decision that this node's status reports declare it ready for, until the load starts. */
  reportedReadyFor: null as DecisionRef | null,
  problem: null as string | null,
  /** The T0 under which load was started. */
  startedT0SwarmMs: null as number | null,
  /** The T0 that was in force when this node last had contact with a coordinator. */
  confirmedT0SwarmMs: null as number | null,
  /** Number of scale commands already forwarded to the workers. */
  scalesForwarded: 0,
  /** Number of the last closed window. */
  windowLast,
  nextReportMs: 0,
  /** While draining: the number of the first window that may be the last. 0 until the load has stopped. */
  lastWindowAfter: 0,
  doneWritten: false,
  teardownFailures: 0,
  /** What this process has asked its workers to do. */
  setup: 'idle' as 'idle' | 'running' | 'stopping',
  isTearingDown: false,
  /** The ID of the setup's result that the workers have. */
  sharedSetupId: null as string | null,
  /** When this node learned that the swarm had formed. */
  formedMs: Number.POSITIVE_INFINITY,
  isLeaseExpired: false,
});
export type OwnerState = ReturnType<typeof createOwnerState>;

/** window-tracking.ts: the state that window delivery (node/core/delivery) has reported. */
export const createWindowsState = () => ({
  /** The valid windows on this node, by author. */
  held: new Map<NodeId, NumberSet>(),
  /** True if no responsive voter has a batch that this node lacks. */
  isCaughtUp: true,
  /** When this node fell behind. Infinity while it is caught up. */
  behindSinceMs: Number.POSITIVE_INFINITY,
  /** The coordinator that has every batch of this node. */
  handedOverTo: null as NodeId | null,
  /** The coordinator that acknowledged this node's windows, and up to which number. */
  confirmed: null as { readonly by: NodeId; readonly upTo: number } | null,
  /** True if the node restarted during a run and has no spool from which to derive the run's age. */
  isRunAgeUnknown: false,
});
export type WindowsState = ReturnType<typeof createWindowsState>;

/** clock.ts: the estimate of swarm time. */
export const createClockState = () => ({
  /** Swarm time = local clock + offsetMs. */
  offsetMs: 0,
  /** Error bound of the offset: half the round trip of the best sample, plus drift since then. */
  errorMs: Number.POSITIVE_INFINITY,
  /** The term whose coordinator the samples refer to. Samples from another coordinator are discarded. */
  term: 0,
  samples: [] as { rttMs: number; receivedMs: number; offsetMs: number }[],
});
export type ClockState = ReturnType<typeof createClockState>;

export interface NodeState {
  readonly config: NodeConfig;
  readonly rng: Rng;
  nowMs: number;
  /** The runtime must send a tick by this time. */
  wakeAtMs: number;
  readonly log: LogState;
  readonly facts: LogFacts;
  readonly sync: SyncState;
  readonly reachability: ReachabilityState;
  readonly election: ElectionState;
  readonly owner: OwnerState;
  readonly progress: ProgressState;
  readonly clock: ClockState;
  leader: LeaderState | null;

  /** The facts.chainVersion from which the following fields were derived. */
  derivedVersion: number;
  /** Every elected coordinator, by ascending term; `coordinator` is the last. */
  coordinators: ReadonlyMap<number, Coordinator>;
  coordinator: Coordinator | null;
  chain: ChainView;
  /** False while part of the effective chain is missing. `chain` is then the last complete one, and nothing new is started. */
  chainComplete: boolean;
  assignment: Assignment | null;
  /** Key of the decision for which the assignment was last computed from `assignmentState`. */
  assignmentFor: string;
  assignmentState: AssignmentState | null;
  /** Replaces the function in chain.ts with an equivalent one. Simulated nodes use it to share results. */
  assignmentOf?: typeof assignmentOf;

  plan: Plan | null;
  planRequestedHash: string;
  planFailed: string | null;
  /** Why load cannot start although all shards are claimed, such as missing scouts. */
  startBlocker: string | null;
  /** Whether an injected fault is still active. A node is not done until it has reported how its faults ended. */
  hasActiveFault: boolean;
  /** Whether the drain waits for a scout that is healing a fault. The fault scheduler limits this wait. */
  isAwaitingHealing: boolean;
  readonly bootedMs: number;
  manifestSeenMs: number;
  drainingSinceMs: number;
  /** The last time this node had contact with an acting coordinator, or when it learned that forming had ended, if that is later. */
  orphanSinceMs: number;
  /** coordinator-loss.ts: by term, when this node learned of a later one. */
  readonly supersededMs: Map<number, number>;
  readonly windows: WindowsState;
  /** provisioning.ts: the cached result. */
  meetings: Meetings | null;
  setup: (SetupProgress & { readonly entries: number; readonly chain: ChainView }) | null;
  leave: 'no' | 'requested' | 'released' | 'now';
  /** Why this node was asked to leave, or null if no reason was given. */
  departure: Departure | null;
  exitAtMs: number;
  pendingExit: { exit: ExitName; message: string } | null;
  exited: boolean;
  readonly refused: Map<string, number>;
  readonly reported: ReportedState;
}

export const swarmNow = (state: NodeState): number => state.nowMs + state.clock.offsetMs;

/** Returns the operator's commands for this run, in log order. */
export function operatorCommandsOf(state: NodeState, runId: string): { stop: 'no' | 'drain' | 'now'; scales: ScaleCommand[] } {
  let stop = 'no' as 'no' | 'drain' | 'now';
  const scales: ScaleCommand[] = [];
  for (const { signed } of state.facts.commands) {
    const command = signed.order;
    if (command.order === 'manifest' || command.runId !== runId) continue;
    if (command.order === 'stop') stop = command.mode === 'now' || stop === 'now' ? 'now' : 'drain';
    if (command.order === 'scale') scales.push(command.scale);
  }
  return { stop, scales };
}

/** Returns the manifest that the first roster will use: the first one in log order. */
export function firstManifest(state: NodeState): { ref: DecisionRef; manifest: Manifest } | null {
  for (const { entry, signed } of state.facts.commands) {
    if (signed.order.order === 'manifest') return { ref: { author: entry.author, seq: entry.seq }, manifest: signed.order.manifest };
  }
  return null;
}

export function countRejected(state: NodeState, reason: string): void {
  state.refused.set(reason, (state.refused.get(reason) ?? 0) + 1);
}
