// The state of one node's core. A record of small records, each owned by the file that is named beside it; step
// (node.ts) mutates it in place. Nothing here is a timer: a deadline is a number that the next step compares with
// `nowMs`.

import type { ExitName } from '../base/errors.ts';
import type { NumberSet } from '../base/number-set.ts';
import type { Rng } from '../base/rng.ts';
import type { Plan, ScaleOrder, ShardId } from '../plan/plan-types.ts';
import type { Assignment } from './assign.ts';
import type { AssignmentFold, assignmentOf, ChainView } from './chain.ts';
import type { NodeConfig } from './config.ts';
import type { Departure } from './events.ts';
import type { Facts } from './facts.ts';
import type { Coordinator } from './leadership.ts';
import type { LogState } from './log.ts';
import type { Claim, Committee, DecisionRef, Manifest, MeetingFacts, NodeId } from './messages.ts';

/** meetings.ts: those that exist. */
export interface Meetings {
  readonly facts: ReadonlyMap<number, { readonly facts: MeetingFacts; readonly lamport: number; readonly author: NodeId }>;
  readonly torndown: ReadonlySet<number>;
}

/** What it was worked out from: compared by identity and count. */
export interface MeetingsCache extends Meetings {
  readonly entries: number;
  readonly roster: NodeState['chain']['roster'];
}

/** changes.ts: shards that one decision gave to others, until they have claimed them. */
export interface Handover {
  readonly id: number;
  readonly beganMs: number;
  readonly count: number;
  readonly from: ReadonlySet<NodeId>;
  /** Not seen claimed yet. */
  readonly pending: { readonly shard: ShardId; readonly epoch: number; readonly to: NodeId }[];
}

/** changes.ts: reported once each. */
export interface ToldState {
  phase: ChainView['phase'] | null;
  endReason: ChainView['endReason'];
  assignment: Assignment | null;
  coordinator: Coordinator | null;
  /** Since when this one is known (own clock): it cannot have been silent for longer. */
  coordinatorSinceMs: number;
  isSilent: boolean;
  committee: Committee | null;
  /** Coordinators that were not heard, and since when. */
  readonly silentSinceMs: Map<NodeId, number>;
  /** Null before the first picture: who comes late is told of no old losses. */
  down: ReadonlySet<NodeId> | null;
  readonly orders: Set<string>;
  handovers: number;
  readonly open: Set<Handover>;
  /** By shard: whose it was, and when it moved (this node's clock). */
  readonly moved: Map<ShardId, { readonly from: NodeId; readonly atMs: number }>;
}

/** sync.ts: what one neighbour was told and has told us. */
export interface PeerSync {
  /** Highest seq by author that the peer is known to hold, while that is more than this node holds. */
  readonly known: Map<NodeId, number>;
  /** Authors whose progress has not been announced to it. */
  readonly unannounced: Set<NodeId>;
  /** True while this node chose it as neighbour; others are served as long as they ask. */
  chosen: boolean;
  lastHeardMs: number;
  lastSentMs: number;
}

export interface SyncState {
  readonly connected: Set<NodeId>;
  readonly peers: Map<NodeId, PeerSync>;
  /** Ranges asked for and not yet here, by author: nobody else is asked for them until then. */
  readonly asked: Map<NodeId, { seq: number; atMs: number }>;
  announceAtMs: number;
  idleAtMs: number;
  neighboursDirty: boolean;
  /** Chosen, dialled and silent: others are chosen in their place until then. */
  readonly unreachable: Map<NodeId, number>;
  /** Nodes that asked for the log while this one was full: since when, and whether they have been told of other nodes. */
  readonly referrals: Map<NodeId, { readonly atMs: number; isSent: boolean }>;
  /** Smoothed time from a request to its entries. */
  answerMs: number;
  /** The earliest time for the next round of announcements. */
  nextRoundMs: number;
}

/** election.ts */
export interface ElectionState {
  /** Voters promise nobody else their vote until then. */
  promisedUntilMs: number;
  /** Of the coordinator or candidate that has this promise. */
  promisedTerm: number;
  /** Last heartbeat heard: of which term, its number, when. */
  heardTerm: number;
  heardHeartbeat: number;
  heardMs: number;
  /** When to campaign next unless a heartbeat is heard. */
  campaignAtMs: number;
  /** Campaigns since a heartbeat was last heard: candidates that keep colliding spread out. */
  attempts: number;
  /** A running campaign: pre first, then real. */
  campaign: { term: number; pre: boolean; sentMs: number; readonly granted: Set<NodeId> } | null;
  /** Highest term that this node has voted in or seen refused vote responses name. */
  termMax: number;
  votedTerm: number;
  /** The last heartbeat of `heardTerm` that a status report has echoed. */
  echoedHeartbeat: number;
  /** committee.ts: whose members were dialed last, and when missing connections are dialed again. */
  dialed: { readonly committee: Committee | null; readonly againAtMs: number };
}

/** leader.ts: exists while this node leads a term. */
export interface LeaderState {
  readonly term: number;
  readonly sinceMs: number;
  /** Leases of earlier terms have run out by then: from now on decisions may move shards and load may start. */
  readonly settledAtMs: number;
  /**
   * Last term whose coordinator's clock this node had read (or was) when it took the lead: what it knows of swarm time.
   */
  readonly clockTerm: number;
  heartbeat: number;
  nextHeartbeatMs: number;
  /** When the last heartbeats were sent, by number; bounded. */
  readonly heartbeatSentMs: Map<number, number>;
  /** By node: when the heartbeat it last echoed was sent. */
  readonly echoedMs: Map<NodeId, number>;
  /** By node: when its last status report that was granted a lease arrived. */
  readonly grantedMs: Map<NodeId, number>;
  /**
   * How many are gone, and when the last of them went or this coordinator took the lead: other voters may hold windows
   * of theirs that have not arrived yet.
   */
  goneCount: number;
  lostMs: number;
  /** How many nodes have said `done`, and when the last one did. */
  doneCount: number;
  doneMs: number;
  /** By node: the incarnation whose process is known to have exited, and when that became known. */
  readonly exits: Map<NodeId, { readonly incarnation: number; readonly atMs: number }>;
  /** Acts at least until then, under this committee. */
  actsUntilMs: number;
  actsFor: Committee | null;
  /** committee.ts: nodes that are about to become voters, and when the current step of that change began. */
  nominees: readonly NodeId[];
  committeeStepMs: number;
  /** When joiners were last admitted. */
  admittedMs: number;
  /** lifecycle.ts looks at the whole swarm again at this time. */
  nextReviewMs: number;
  resigned: boolean;
  abort: { reason: NonNullable<ChainView['endReason']>; message: string } | null;
  judge: 'no' | 'asked' | 'done';
  judged: { exit: ExitName; message: string } | null;
  /** forming.ts: how many load nodes have joined, since when, and the shards that do not fit on them (null = not checked). */
  joined: { readonly count: number; readonly sinceMs: number; unplaceable: Assignment['unplaceable'] | null };
  /** The latest heartbeat that measures the lead before T0 (start-lead.ts); null while a node is not ready. */
  probe: { readonly sentMs: number; readonly round: number } | null;
  /** Since when this coordinator has been waiting for everything to be ready. */
  claimingSinceMs: number;
  sealedMs: number;
}

export type ClaimStage = 'claimed' | 'ready' | 'running' | 'stopping' | 'finished';

/** owner.ts: a shard that this node owns by the effective chain. */
export interface OwnedShard {
  readonly claim: Claim;
  stage: ClaimStage;
  /** Meeting shards: provisioning was asked for. */
  provisioning: boolean;
  torndown: boolean;
  /** Load of this claim has been started once: a further start is a restart through the ramp limiter. */
  started: boolean;
}

export interface OwnerState {
  readonly owned: Map<ShardId, OwnedShard>;
  /** Claims whose load is still being stopped although the shard is no longer owned. */
  readonly leaving: Set<string>;
  /** Load may run until then (own clock). */
  grantUntilMs: number;
  /**
   * A coordinator whose predecessors' leases had run out has granted the lease, and it has not lapsed since. Then no
   * other node can be running this node's shards, also after a change of coordinator.
   */
  isSettled: boolean;
  /** The last acknowledgment named a decision that this node did not have. */
  wasBehind: boolean;
  /** This node was a live member of the roster in the last step. */
  wasMember: boolean;
  /** Assignment, phase and releases that `owned` was last made to match. */
  reconciledFor: { readonly chain: ChainView; readonly assignment: Assignment; readonly releases: number } | null;
  /** Decision for which `ready` was written. */
  readyFor: string;
  problem: string | null;
  /** T0 by which load was started. */
  startedT0SwarmMs: number | null;
  /** The T0 that was in force when this node last heard a coordinator. */
  heardT0SwarmMs: number | null;
  /** Scale orders already handed to the workers. */
  scalesKnown: number;
  /** Window bookkeeping. */
  windowLast: number;
  nextReportMs: number;
  /** Draining: number of the first window that may be the last one; 0 = load has not stopped. */
  lastWindowAfter: number;
  doneWritten: boolean;
  teardownFailures: number;
  lapsed: boolean;
}

/** windows.ts: what window delivery (node/delivery) has reported. */
export interface WindowsState {
  /** The windows that count on this node, by author. */
  readonly held: Map<NodeId, NumberSet>;
  /** No responding voter has a batch that this node lacks. */
  isCaughtUp: boolean;
  /** Since when it has not been caught up; Infinity while it is. */
  behindSinceMs: number;
  /** The coordinator that has every batch of this node. */
  handedOverTo: NodeId | null;
  /** This coordinator has counted this node's own windows up to this number. */
  confirmed: { readonly by: NodeId; readonly upTo: number } | null;
  /** The node restarted within a run and has no spool from which to tell how long it has known the manifest. */
  isRunAgeUnknown: boolean;
}

/** clock.ts */
export interface ClockState {
  /** swarm time = own clock + offsetMs. */
  offsetMs: number;
  /** Bound of the offset's error: half the round trip of the sample in use, and drift since. */
  errorMs: number;
  /** Samples are against the coordinator of this term: those against another's clock are worthless. */
  term: number;
  readonly samples: { rttMs: number; receivedMs: number; offsetMs: number }[];
}

export interface NodeState {
  readonly config: NodeConfig;
  readonly rng: Rng;
  nowMs: number;
  /** The runtime steps (tick) no later than this. */
  wakeAtMs: number;
  readonly log: LogState;
  readonly facts: Facts;
  readonly sync: SyncState;
  readonly election: ElectionState;
  readonly owner: OwnerState;
  readonly clock: ClockState;
  leader: LeaderState | null;

  /** Derived from facts; refreshed when facts.chainVersion changes. */
  derivedVersion: number;
  /** Every elected coordinator, by ascending term; `coordinator` is the last. */
  coordinators: ReadonlyMap<number, Coordinator>;
  coordinator: Coordinator | null;
  chain: ChainView;
  /**
   * False while part of the effective chain has not arrived: then `chain` is the last complete one and nothing new is
   * started.
   */
  chainComplete: boolean;
  assignment: Assignment | null;
  /** Names the decision that the assignment was last computed for, from `fold`. */
  assignmentFor: string;
  fold: AssignmentFold | null;
  /** Replaces the function of chain.ts with one that gives the same result. Simulated nodes share their results this way. */
  assignmentOf?: typeof assignmentOf;

  plan: Plan | null;
  planRequestedHash: string;
  planFailed: string | null;
  /** Why the load may not start although all is claimed: scouts are missing. */
  hold: string | null;
  /** A node is not done before it has said how its faults ended. */
  isBreaking: boolean;
  readonly bootedMs: number;
  manifestSeenMs: number;
  drainingSinceMs: number;
  /** Without an acting coordinator since. */
  orphanSinceMs: number;
  /** coordinator-loss.ts: by term, when this node learned of a later one. */
  readonly supersededMs: Map<number, number>;
  readonly windows: WindowsState;
  /** meetings.ts */
  meetings: MeetingsCache | null;
  leave: 'no' | 'wanted' | 'released' | 'now';
  /** Why this node was told to leave; null = nobody said. */
  departure: Departure | null;
  exitAtMs: number;
  exitAs: { exit: ExitName; message: string } | null;
  exited: boolean;
  readonly refused: Map<string, number>;
  readonly told: ToldState;
}

export const swarmNow = (state: NodeState): number => state.nowMs + state.clock.offsetMs;

/** Orders of the operator for this run, in log order. */
export function ordersOf(state: NodeState, runId: string): { stop: 'no' | 'drain' | 'now'; scales: ScaleOrder[] } {
  let stop = 'no' as 'no' | 'drain' | 'now';
  const scales: ScaleOrder[] = [];
  for (const { signed } of state.facts.orders) {
    const order = signed.order;
    if (order.order === 'manifest' || order.runId !== runId) continue;
    if (order.order === 'stop') stop = order.mode === 'now' || stop === 'now' ? 'now' : 'drain';
    if (order.order === 'scale') scales.push(order.scale);
  }
  return { stop, scales };
}

/** The manifest that a roster would be sealed for: the first one in log order. */
export function firstManifest(state: NodeState): { ref: DecisionRef; manifest: Manifest } | null {
  for (const { entry, signed } of state.facts.orders) {
    if (signed.order.order === 'manifest') return { ref: { author: entry.author, seq: entry.seq }, manifest: signed.order.manifest };
  }
  return null;
}

export function countRefused(state: NodeState, what: string): void {
  state.refused.set(what, (state.refused.get(what) ?? 0) + 1);
}
