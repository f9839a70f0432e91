// What the runtime needs in order to perform the core's effects, and the adapters provide: a mesh, a store and a log.
// In the mesh, peers are node IDs and payloads are opaque bytes. `publish` is a best-effort broadcast whose losses
// anti-entropy repairs, `send` delivers to one peer in order while the stream lasts, and `request` returns one response
// or one problem.

import type { Result } from '../base/errors.ts';
import type { Entry, NodeId, WindowFrame } from './messages.ts';

export const GOSSIP_TOPICS = ['entries', 'heartbeats', 'activity'] as const;
export type GossipTopic = (typeof GOSSIP_TOPICS)[number];

/** `control` carries small requests from operator commands. `blob` carries content-addressed bulk data (the scenario bundle). */
export const REQUEST_PROTOCOLS = ['control', 'blob', 'examples', 'logs'] as const;
export type RequestProtocol = (typeof REQUEST_PROTOCOLS)[number];

/**
 * Handlers for inbound traffic. All except `request` are synchronous and should only enqueue into the bounded inbox.
 * They must reject malformed input without throwing, because an exception terminates the process.
 */
export interface MeshHandlers {
  /**
   * `from` is the author, whose signature the mesh has verified, not the neighbor that forwarded the message. Never
   * called for this node's messages.
   */
  gossip(from: NodeId, topic: GossipTopic, bytes: Uint8Array): void;
  /** This handler and `delivery` return false if the sender's queue is full. The mesh then pauses that stream for one second. */
  message(from: NodeId, bytes: Uint8Array): unknown;
  /** Receives messages from `sendDelivery`. Omitted by peers that do not take part in a run. */
  delivery?(from: NodeId, bytes: Uint8Array): unknown;
  /** If the promise rejects, the requester receives QUILT_REQUEST_REFUSED. */
  request(from: NodeId, protocol: RequestProtocol, bytes: Uint8Array): Promise<Uint8Array>;
  /** Called when the first connection to a peer opens, and again when its best connection changes between relayed and direct. */
  peerUp(peer: NodeId, isRelayed: boolean): void;
  /** Called when the last connection to a peer closes. */
  peerDown(peer: NodeId): void;
  /** Called when no direct address of a dialed peer accepts a connection. A peer that is only busy still accepts them. */
  peerUnreachable?(peer: NodeId): void;
  /** Called when this node's direct addresses change, or when it starts or stops needing a relay. */
  addressesChanged?(addresses: readonly string[]): void;
}

export interface RuntimeMesh {
  readonly self: NodeId;
  /** Connects to a peer unless it is connected directly. Resolves when any connection is open, and within a time limit. */
  dial(peer: NodeId, addresses: readonly string[]): Promise<Result<null>>;
  /** Resolves to true if gossipsub accepted the message, even if it has no peers yet, and to false if the message is too large. */
  publish(topic: GossipTopic, bytes: Uint8Array): Promise<boolean>;
  /**
   * Sends a message on the long-lived stream to `peer`, dialing from the address book if necessary. Order is preserved
   * per peer. Resolves to true once the message is written, which does not imply delivery, and to false if it is
   * dropped.
   */
  send(peer: NodeId, bytes: Uint8Array): Promise<boolean>;
  /** Like `send`, but with a separate stream and queue, so that heartbeats never wait behind windows. */
  sendDelivery(peer: NodeId, bytes: Uint8Array): Promise<boolean>;
  request(peer: NodeId, protocol: RequestProtocol, bytes: Uint8Array): Promise<Result<Uint8Array>>;
  /** Records a member's addresses, replacing earlier ones. The member is assumed to use this wire version. */
  learn(peer: NodeId, addresses: readonly string[], isRelay?: boolean): void;
  peers(): readonly NodeId[];
  counters(): Readonly<Record<string, number>>;
  stop(): Promise<void>;
}

/**
 * A write that fails rejects with the code QUILT_STORE_FULL, _READONLY, _CORRUPT or _FAILED. Reads from an
 * intact database do not fail.
 */
export interface RuntimeStore {
  /** Writes this node's entries and resolves after fsync, so that a crash cannot undo an entry that was already published. */
  appendOwn(entries: readonly Entry[]): Promise<void>;
  /** Writes other nodes' entries without fsync. Anti-entropy repairs any that a crash loses. */
  appendReplicated(entries: readonly Entry[]): Promise<void>;
  /** Idempotent by (node, number). Synced. */
  putWindows(node: NodeId, windows: readonly WindowFrame[]): Promise<void>;
  /** Returns the stored windows with numbers in [from, to], in order. */
  windows(node: NodeId, from: number, to: number): Promise<WindowFrame[]>;
  /** Deletes the windows with numbers in [from, to], and frees their disk space, except for at most one write buffer. */
  removeWindows(node: NodeId, from: number, to: number): Promise<void>;
  /** The listener is called at the first write that fails. The node's own entries and windows may still fit into a small reserve. */
  onFailure(listener: (message: string) => void): void;
  close(): Promise<void>;
}

export type RuntimeLogFields = Readonly<Record<string, unknown>>;
export interface RuntimeLog {
  readonly info: (fields: RuntimeLogFields, message: string) => void;
  readonly warn: (fields: RuntimeLogFields, message: string) => void;
  readonly error: (fields: RuntimeLogFields, message: string) => void;
  /** Syncs the file to disk, so that logged lines survive a machine crash. They survive a process crash regardless. */
  readonly flush: () => void;
  /** Returns the most recent lines, oldest first and without line endings, for display on other machines. */
  readonly tail: () => readonly string[];
}
