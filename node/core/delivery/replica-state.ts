// The state and effects of a replica, which is a voter or a witness that keeps a copy of the voters' batch logs.
// replica.ts steps it, and intake.ts and replication.ts each own their part.

import type { NumberSet } from '../../base/number-set.ts';
import type { NodeId } from '../messages.ts';
import type * as report from './merge-windows.ts';
import {
  type AckMessage,
  type BatchOrigin,
  type BatchVector,
  type DeliveryProofs,
  EMPTY_VIEW,
  type ProgressMessage,
  type ProvenWindow,
  type ProvenWindowGroup,
  type WindowBatch,
} from './messages.ts';

export interface ReplicaConfig {
  readonly self: NodeId;
  readonly incarnation: number;
  /** Returns every input exactly once, in groups that count entirely or not at all. */
  readonly merge: (windows: readonly report.NodeWindow[]) => readonly report.WindowGroup[];
  readonly proofs: DeliveryProofs;
  /** Whether the log has the node's hello. */
  readonly isMember: (node: NodeId) => boolean;
  /** Maximum bytes that one voter accepts from one author over the whole run. */
  readonly budgetBytes: () => number;
}

export interface OriginLog {
  /** `endBytes[n]` is the size of the first n batches. It covers the batches that are on disk. */
  readonly endBytes: number[];
  /** Number of batches, including those waiting for the disk. */
  received: number;
}

/** A node that sends its windows to this replica. */
export interface AuthorState {
  /** Numbers and total size of the windows waiting for the disk. */
  readonly pending: Set<number>;
  pendingBytes: number;
  /** The size of its latest window, which converts a credit in bytes to windows. */
  windowBytes: number;
  /** A token bucket in bytes. */
  allowanceBytes: number;
  refilledMs: number;
  /** Total bytes that it has stored here, measured before merging. */
  spentBytes: number;
  hasExceededBudget: boolean;
}

export interface AckDue {
  readonly serial: number;
  readonly last: number;
}

const createIntake = () => ({
  authors: new Map<NodeId, AuthorState>(),
  mergeable: [] as ProvenWindow[],
  raw: [] as ProvenWindow[],
  /** The windows of the write in progress. */
  closed: [] as { readonly node: NodeId; readonly number: number; readonly bytes: number }[],
  acksDue: new Map<NodeId, AckDue>(),
  pendingBytes: 0,
  /** When the waiting windows become a batch. */
  closeAtMs: Number.POSITIVE_INFINITY,
  /** Credit for retransmissions, oldest first. */
  grants: new Map<NodeId, { readonly bytes: number; readonly untilMs: number }>(),
  grantedBytes: 0,
});
export type Intake = ReturnType<typeof createIntake>;

export const createPeer = (incarnation: number, nowMs: number) => ({
  lastReceivedMs: Number.NEGATIVE_INFINITY,
  /** Its latest progress message; null before the first. */
  progress: null as ProgressMessage | null,
  /** By origin, the last batch that was sent for its current request. */
  sent: new Map<BatchOrigin, number>(),
  pushAtMs: nowMs,
  /** The origins that this replica requests from the peer. */
  want: [] as readonly BatchOrigin[],
  /** Differs from every request of earlier incarnations of this node. */
  request: incarnation * 2 ** 32,
  unacknowledgedBytes: 0,
  progressAtMs: nowMs,
  /** Set once the peer has sent a forged batch. Nothing more is copied from it. */
  isDistrusted: false,
});
export type ReplicaPeer = ReturnType<typeof createPeer>;

const originOf = ({ self, incarnation }: ReplicaConfig): BatchOrigin => `${self}/${incarnation}`;

export const createReplica = (config: ReplicaConfig, nowMs: number) => ({
  config,
  origin: originOf(config),
  view: EMPTY_VIEW,
  nowMs,
  wakeAtMs: Number.POSITIVE_INFINITY,
  /** The counted windows, by author. */
  held: new Map<NodeId, NumberSet>(),
  /** Peers subscribe to the empty log, so that its first batch is pushed immediately. */
  logs: new Map<BatchOrigin, OriginLog>([[originOf(config), { endBytes: [0], received: 0 }]]),
  /** By voter and author, the bytes in the logs (budget.ts). */
  accounts: new Map<NodeId, Map<NodeId, number>>(),
  intake: createIntake(),
  peers: new Map<NodeId, ReplicaPeer>(),
  /** Batches of other origins waiting for the next write, and the size of all copies not yet on disk. */
  copies: [] as WindowBatch[],
  copyBytes: 0,
  /** The single write in progress, with the acknowledgments that wait for it. */
  writing: null as { readonly batches: readonly WindowBatch[]; readonly acksDue: ReadonlyMap<NodeId, AckDue> } | null,
  /** Until this time, other replicas may still supply missing windows, so no retransmission is requested. */
  catchingUpUntilMs: nowMs,
  /** By node, how often a duplicate window invalidated a merged group. */
  conflicts: new Map<NodeId, { readonly count: number; readonly atMs: number }>(),
});
export type ReplicaState = ReturnType<typeof createReplica>;

export interface Offense {
  readonly kind: 'over-budget' | 'forgery';
  readonly node: NodeId;
}

export interface ReplicaEffects {
  /** Append these to the log with one sync, then send the event 'written'. */
  write: readonly WindowBatch[];
  /** Windows to add to the statistics. Each (node, number) appears once in the lifetime of the log. */
  readonly count: ProvenWindowGroup[];
  readonly send: { readonly to: NodeId; readonly message: AckMessage | ProgressMessage }[];
  /** Read these batches from the log and send them as one message, before `send`. */
  readonly sendBatches: { readonly to: NodeId; readonly origin: BatchOrigin; readonly first: number; readonly last: number }[];
  /** Reasons for which input was dropped. */
  readonly refused: string[];
  /** Misbehavior to mention in the run's report, once per node. */
  readonly offenses: Offense[];
}

export function logOf({ logs }: ReplicaState, origin: BatchOrigin): OriginLog {
  return logs.getOrInsertComputed(origin, () => ({ endBytes: [0], received: 0 }));
}

export const storedCount = ({ logs }: ReplicaState, origin: BatchOrigin): number => (logs.get(origin)?.endBytes.length ?? 1) - 1;

export const batchVectorOf = (state: ReplicaState): BatchVector =>
  Object.fromEntries([...state.logs.keys()].map((origin) => [origin, storedCount(state, origin)]));

export const isCoordinator = ({ view, config }: ReplicaState): boolean => view.coordinator === config.self;
export const isReplica = ({ view, config }: ReplicaState): boolean => view.replicas.includes(config.self);
