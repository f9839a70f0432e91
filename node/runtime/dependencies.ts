// The runtime's dependencies as small interfaces: clock, mesh, store, log and worker processes. The commands construct
// the real ones (app/compose/) and inject them, so this layer imports no adapter and its tests use plain
// objects. The interfaces mirror those in node/adapters, which document their guarantees.

import type { Result } from '../base/errors.ts';
import type { Entry, NodeId, WindowFrame } from '../core/messages.ts';
import type { FromWorker, ToWorker } from './worker/protocol.ts';

export interface RuntimeClock {
  /** Monotonic time in milliseconds. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Calls `callback` once after about `ms`. Returns a function that cancels the timer. */
  readonly after: (ms: number, callback: () => void) => () => void;
  /** Yields to the event loop, so that other pending work can run. */
  readonly turn: () => Promise<void>;
}

export type RuntimeLogFields = Readonly<Record<string, unknown>>;
export interface RuntimeLog {
  readonly info: (fields: RuntimeLogFields, message: string) => void;
  readonly warn: (fields: RuntimeLogFields, message: string) => void;
  readonly error: (fields: RuntimeLogFields, message: string) => void;
  /** Ensures that everything logged so far is in the file. */
  readonly flush: () => void;
  /** Returns the most recent lines, oldest first. */
  readonly tail: () => readonly string[];
}

export type MeshTopic = 'entries' | 'heartbeats' | 'activity';
export type MeshProtocol = 'control' | 'blob' | 'examples' | 'logs';

export interface RuntimeMeshHandlers {
  gossip(from: NodeId, topic: MeshTopic, bytes: Uint8Array): void;
  /** Returns false when the sender's queue is full. */
  message(from: NodeId, bytes: Uint8Array): unknown;
  delivery?(from: NodeId, bytes: Uint8Array): unknown;
  request(from: NodeId, protocol: MeshProtocol, bytes: Uint8Array): Promise<Uint8Array>;
  peerUp(peer: NodeId, isRelayed?: boolean): void;
  peerDown(peer: NodeId): void;
  peerUnreachable?(peer: NodeId): void;
  addressesChanged?(addresses: readonly string[]): void;
}

export interface RuntimeMesh {
  readonly self: NodeId;
  addresses(): readonly string[];
  dial(peer: NodeId, addresses: readonly string[]): Promise<Result<null>>;
  publish(topic: MeshTopic, bytes: Uint8Array): Promise<boolean>;
  send(peer: NodeId, bytes: Uint8Array): Promise<boolean>;
  sendDelivery(peer: NodeId, bytes: Uint8Array): Promise<boolean>;
  request(peer: NodeId, protocol: MeshProtocol, bytes: Uint8Array): Promise<Result<Uint8Array>>;
  learn(peer: NodeId, addresses: readonly string[], isRelay?: boolean): void;
  peers(): readonly NodeId[];
  counters(): Readonly<Record<string, number>>;
  stop(): Promise<void>;
}

export interface RuntimeStore {
  /** Resolves once the entries are synced to disk. Rejects if they are not (disk full, read-only). */
  appendOwn(entries: readonly Entry[]): Promise<void>;
  /** Writes other nodes' entries without waiting for a sync. */
  appendReplicated(entries: readonly Entry[]): Promise<void>;
  /** Idempotent by (node, number). Synced. */
  putWindows(node: NodeId, windows: readonly WindowFrame[]): Promise<void>;
  /** Returns the stored windows with numbers in [from, to], in order. */
  windows(node: NodeId, from: number, to: number): Promise<WindowFrame[]>;
  /** Deletes the windows with numbers in [from, to]. */
  removeWindows(node: NodeId, from: number, to: number): Promise<void>;
  /** Called at the first write that fails. The node's own entries and windows may still fit into a small reserve. */
  onFailure(listener: (message: string) => void): void;
  close(): Promise<void>;
}

/** A node's handle to one worker process. */
export interface WorkerLink {
  readonly pid: number;
  readonly send: (message: ToWorker) => void;
  readonly kill: () => void;
}
/** The description of a worker that reached the heap limit of Node.js. */
export const OUT_OF_MEMORY = 'its JavaScript heap ran out of memory';

export interface WorkerHandlers {
  readonly message: (message: FromWorker) => void;
  /** Called once, when the process has exited or failed to start. `output` is the beginning of its output. */
  readonly exit: (description: string, output?: string) => void;
}
export type SpawnWorker = (workerIndex: number, handlers: WorkerHandlers) => WorkerLink;
