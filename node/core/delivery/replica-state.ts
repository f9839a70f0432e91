// The state and effects of a replica, which is a voter or a witness that keeps a copy of the voters' batch logs.
// replica.ts steps it, and intake.ts and replication.ts each own their part.

import type { NumberSet } from '../../base/number-set.ts';
import type { NodeId } from '../messages.ts';
import type * as report from './merge-windows.ts';
import type {
  AckMessage,
  BatchOrigin,
  BatchVector,
  DeliveryProofs,
  DeliveryView,
  ProgressMessage,
  ProvenWindow,
  ProvenWindowGroup,
  WindowBatch,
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

export interface Intake {
  readonly authors: Map<NodeId, AuthorState>;
  mergeable: ProvenWindow[];
  raw: ProvenWindow[];
  /** The windows of the write in progress. */
  readonly closed: { readonly node: NodeId; readonly number: number; readonly bytes: number }[];
  acksDue: Map<NodeId, AckDue>;
  pendingBytes: number;
  /** When the waiting windows become a batch. */
  closeAtMs: number;
  /** Credit for retransmissions, oldest first. */
  readonly grants: Map<NodeId, { readonly bytes: number; readonly untilMs: number }>;
  grantedBytes: number;
}

export interface ReplicaPeer {
  lastReceivedMs: number;
  /** Its latest progress message; null before the first. */
  progress: ProgressMessage | null;
  /** By origin, the last batch that was sent for its current request. */
  readonly sent: Map<BatchOrigin, number>;
  pushAtMs: number;
  /** The origins that this replica requests from the peer. */
  want: readonly BatchOrigin[];
  request: number;
  unacknowledgedBytes: number;
  progressAtMs: number;
  /** Set once the peer has sent a forged batch. Nothing more is copied from it. */
  isDistrusted: boolean;
}

export interface ReplicaState {
  readonly config: ReplicaConfig;
  readonly origin: BatchOrigin;
  view: DeliveryView;
  nowMs: number;
  wakeAtMs: number;
  /** The counted windows, by author. */
  readonly held: Map<NodeId, NumberSet>;
  readonly logs: Map<BatchOrigin, OriginLog>;
  /** By voter and author, the bytes in the logs (budget.ts). */
  readonly accounts: Map<NodeId, Map<NodeId, number>>;
  readonly intake: Intake;
  readonly peers: Map<NodeId, ReplicaPeer>;
  /** Batches of other origins waiting for the next write, and the size of all copies not yet on disk. */
  copies: WindowBatch[];
  copyBytes: number;
  /** The single write in progress, with the acknowledgments that wait for it. */
  writing: { readonly batches: readonly WindowBatch[]; readonly acksDue: ReadonlyMap<NodeId, AckDue> } | null;
  /** Until this time, other replicas may still supply missing windows, so no retransmission is requested. */
  catchingUpUntilMs: number;
  /** By node, how often a duplicate window invalidated a merged group. */
  readonly conflicts: Map<NodeId, { readonly count: number; readonly atMs: number }>;
}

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
  const log = logs.get(origin) ?? { endBytes: [0], received: 0 };
  logs.set(origin, log);
  return log;
}

export const storedCount = ({ logs }: ReplicaState, origin: BatchOrigin): number => (logs.get(origin)?.endBytes.length ?? 1) - 1;

export const batchVectorOf = (state: ReplicaState): BatchVector =>
  Object.fromEntries([...state.logs.keys()].map((origin) => [origin, storedCount(state, origin)]));

export const isCoordinator = ({ view, config }: ReplicaState): boolean => view.coordinator === config.self;
export const isReplica = ({ view, config }: ReplicaState): boolean => view.replicas.includes(config.self);
