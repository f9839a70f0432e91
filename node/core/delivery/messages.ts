// Defines the messages of window delivery (P6), which use a dedicated stream and never pass through the core. Nodes
// send windows to voters (sender.ts, intake.ts), and voters replicate each other's batch logs (replication.ts).

import { splitBySize } from '../../base/split-by-size.ts';
import type { NodeId, WindowFrame } from '../messages.ts';

/** A window with its author's proof (core/codec/delivery-proofs.ts), which stays with it in every batch log. */
export interface ProvenFrame extends WindowFrame {
  readonly proof: Uint8Array;
}

export interface ProvenWindow {
  readonly node: NodeId;
  readonly frame: ProvenFrame;
}

/** Windows that count either all together or not at all (merge-windows.ts). */
export type ProvenWindowGroup = readonly ProvenWindow[];

/** A signed window is exactly what its author wrote. An entrusted one may have been changed by its aggregator. */
export type ProofKind = 'signed' | 'entrusted';

/** Must give the same results on every replica, because a replica distrusts a voter whose batch fails these checks. */
export interface DeliveryProofs {
  /** Returns the kind of proof, or null if the window's author did not authorize `voter` to store it. */
  checkWindow(window: ProvenWindow, voter: NodeId): ProofKind | null;
  signBatch(batch: Omit<WindowBatch, 'signature'>): Uint8Array;
  /** Returns whether the batch was signed by the voter of its origin. */
  isBatchSigned(batch: WindowBatch): boolean;
}

/** Both ends are included. */
export interface WindowRange {
  readonly first: number;
  readonly last: number;
}

/** Identifies one batch log by voter and incarnation, so that a voter that lost the tail of its log never reuses a batch number. */
export type BatchOrigin = string;

export const voterOf = (origin: BatchOrigin): NodeId => origin.split('/', 1)[0]!;

/** The number of batches, by origin. Batches are numbered from 1 without gaps. */
export type BatchVector = Readonly<Record<BatchOrigin, number>>;

export interface WindowBatch {
  readonly origin: BatchOrigin;
  readonly seq: number;
  readonly groups: readonly ProvenWindowGroup[];
  readonly signature: Uint8Array;
}

/** A node's own windows. A message without frames only requests an acknowledgment. */
export interface WindowsMessage {
  readonly type: 'windows';
  /** Increases with each message from the sender. */
  readonly serial: number;
  /** The highest number in the sender's spool. */
  readonly last: number;
  /** True only the first time that a window is sent. Only such a window may be merged. */
  readonly isFirstOffer: boolean;
  readonly frames: readonly ProvenFrame[];
}

export interface AckMessage {
  readonly type: 'ack';
  /** Every message up to this serial is either on the voter's disk or lost. */
  readonly serial: number;
  /** The voter has counted every window of the sender up to this number. */
  readonly upTo: number;
  /** The first ranges that the coordinator lacks. Other voters leave this empty. */
  readonly missing: readonly WindowRange[];
  /** How many retransmitted windows may be in flight. */
  readonly credit: number;
}

/** Exchanged between replicas. Serves as acknowledgment, subscription and heartbeat. */
export interface ProgressMessage {
  readonly type: 'progress';
  /** The log to which the sender appends. */
  readonly origin: BatchOrigin;
  readonly have: BatchVector;
  /** The origins whose batches the receiver should send. */
  readonly want: readonly BatchOrigin[];
  /** A new value makes the receiver restart from `have`. */
  readonly request: number;
  /** The receiver's `request` that is being served, and the batches that were sent for it before this message. */
  readonly serving: number;
  readonly sent: BatchVector;
  /** Nodes whose windows repeatedly invalidate merged groups. Aggregators follow the coordinator's list. */
  readonly unmergeable: readonly NodeId[];
}

export interface BatchesMessage {
  readonly type: 'batches';
  readonly batches: readonly WindowBatch[];
}

export type ReplicaMessage = WindowsMessage | ProgressMessage | BatchesMessage;
export type DeliveryMessage = ReplicaMessage | AckMessage;

/** The swarm state that delivery needs. view.ts derives it from the core's state. */
export interface DeliveryView {
  readonly coordinator: NodeId | null;
  /** The voters to which this node offers new windows, in order of preference. */
  readonly aggregators: readonly NodeId[];
  /** The nodes that keep a copy of every batch: the voters, and the witnesses of a small swarm. */
  readonly replicas: readonly NodeId[];
  /** Current and former voters. Batches from other nodes are rejected (P7). */
  readonly sources: readonly NodeId[];
  readonly isMerging: boolean;
  /** While set, senders hold their windows back and offer them together later. */
  readonly isDeferring?: boolean;
}

export const EMPTY_VIEW: DeliveryView = { coordinator: null, aggregators: [], replicas: [], sources: [], isMerging: false };

const KIB = 1024;
const MIB = 1024 * KIB;

export const DELIVERY_LIMITS = {
  /** A merged group, and a window, must fit in one mesh message of 4 MiB with their envelope. */
  groupBytesMax: 4 * MIB - 64 * KIB,
  windowBytesMax: 4 * MIB - 128 * KIB,
  framesPerMessageMax: 256,
  /** A message or a batch is closed at this size, unless it holds only one group. Larger ones would delay heartbeats. */
  messageBytes: 256 * KIB,
  /** Maximum number of windows in one group, batch or credit. */
  windowsMax: 4096,
  rangesPerAckMax: 32,
  /** Voters times their restarts. */
  originsMax: 1024,
  unmergeableMax: 256,
} as const;

/** An upper bound on the bytes that a node ID, number, proof and framing add to a payload. */
const WINDOW_OVERHEAD_BYTES = 176;

export const frameBytes = ({ payload }: WindowFrame): number => payload.byteLength + WINDOW_OVERHEAD_BYTES;
export const groupBytes = (group: readonly ProvenWindow[]): number => group.reduce((sum, { frame }) => sum + frameBytes(frame), 0);
export const batchBytes = ({ groups }: WindowBatch): number => groups.reduce((sum, group) => sum + groupBytes(group), 0);

/** Splits frames into parts that each fit in one message. */
export function splitFrames(frames: readonly ProvenFrame[]): ProvenFrame[][] {
  const { messageBytes, framesPerMessageMax } = DELIVERY_LIMITS;
  return splitBySize(frames, messageBytes, (frame) => Math.max(frameBytes(frame), messageBytes / framesPerMessageMax));
}
