// The interface between the mesh and the rest of the node: peers are node IDs, payloads are opaque bytes, and no libp2p
// type is exposed. `publish` is a best-effort broadcast whose losses anti-entropy repairs, `send` delivers to one peer
// in order while the stream lasts, and `request` returns one response or one problem. Expected failures are returned as
// values.

import type { Connector } from '../../api/outbound.ts';
import type { Problem, Result } from '../../base/errors.ts';
import type { NodeId } from '../../core/messages.ts';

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

export interface MeshLimits {
  /** Maximum size of a gossip message. Each message costs every node its size times the mesh degree. */
  readonly gossipBytesMax: number;
  /** Maximum size of a direct message, and so the most that a peer can make this node buffer per stream. */
  readonly messageBytesMax: number;
  /** Maximum sizes of a request and a response. The largest response is a scenario bundle with its CSV files. */
  readonly requestBytesMax: number;
  readonly responseBytesMax: number;
  /** Maximum number of concurrent requests per peer. */
  readonly requestsPerPeerMax: number;
  /** Maximum number of direct messages queued for one slow or unreachable peer. Further messages are dropped and counted. */
  readonly queueMessagesMax: number;
  readonly queueBytesMax: number;
  /**
   * Maximum number of open connections. Every node connects directly to the coordinator to send status reports, so this
   * limits the swarm size.
   */
  readonly connectionsMax: number;
  /** Maximum number of peers in the address book. */
  readonly addressBookPeersMax: number;
  readonly dialMsMax: number;
  /** A peer that sends nothing for this long after a direct message is pinged, and then probed (recovery.ts). */
  readonly responseMsMax: number;
  readonly requestMsMax: number;
  /** Interval of the housekeeping timer. A frame that makes no progress for two intervals is aborted. */
  readonly sweepMs: number;
  /** A connection that receives nothing for this long, not even pings, is closed so that it can be redialed. */
  readonly silenceMsMax: number;
}

/** All IPv4 and IPv6 addresses, with a port that is replaced by a free one if it is in use. */
export interface DefaultListen {
  readonly preferredPort: number;
  /** Tried before any free port. */
  readonly fallbackPort?: number;
  /**
   * If set, the node also listens on a free standby port, and hands the preferred one to a later node that names it
   * (port-handover.ts). Called after that has happened.
   */
  readonly onHandover?: (standbyPort: number) => void;
}

/** Either multiaddrs, such as /ip4/0.0.0.0/tcp/0, or the default listeners. With an empty list, the node only dials. */
export type MeshListen = readonly string[] | DefaultListen;

export interface MeshInit {
  /** The 32-byte Ed25519 seed of this node (identity.ts). */
  readonly privateKey: Uint8Array;
  /** The swarm's 32-byte pre-shared key. A peer without it cannot start a handshake. */
  readonly swarmKey: Uint8Array;
  readonly swarmId: string;
  readonly listen: MeshListen;
  /** Multiaddrs to announce instead of those that the node finds itself. They are not verified. */
  readonly announce?: readonly string[];
  /** Multiaddrs with /p2p/ID. Up to three of these seeds are kept connected. */
  readonly seeds: readonly string[];
  /** Multiaddrs with /p2p/ID at which these peers are always dialed, because the addresses that they announce are out of reach. */
  readonly tunnels?: readonly string[] | undefined;
  /** Opens the outgoing connections of an operator who may be behind a proxy. */
  readonly connector?: Connector | undefined;
  /** Whether to act as a circuit relay for nodes that cannot be dialed. Every node that may become a voter does. */
  readonly relay?: boolean;
  /** Makes a node that only dials announce its relays. A node that listens finds out by dial-back whether it needs them. */
  readonly relayed?: boolean;
  readonly limits?: Partial<MeshLimits>;
  readonly handlers: MeshHandlers;
}

/** Counters since node start, except for the gauge `connections`. */
export const newCounters = () => ({
  gossipOutMessages: 0,
  gossipOutBytes: 0,
  gossipInMessages: 0,
  gossipInBytes: 0,
  directOutMessages: 0,
  directOutBytes: 0,
  directInMessages: 0,
  directInBytes: 0,
  requestsOut: 0,
  requestsIn: 0,
  /** Bytes on the wire, including handshakes and encryption. Relayed traffic is counted at the socket to the relay. */
  wireOutBytes: 0,
  wireInBytes: 0,
  connections: 0,
  dials: 0,
  dialsFailed: 0,
  /** Inbound connections that never completed the handshake: wrong swarm key, port scanners or garbage. */
  refusedConnections: 0,
  /** Oversized frames, stalled frames, and streams that ended in mid-frame. */
  malformed: 0,
  /** Gossip messages rejected for their size or their author's publish rate. */
  refusedGossip: 0,
  /** Outbound messages rejected for exceeding the size limit, which indicates a bug in this node. */
  refusedOwn: 0,
  /** Direct messages dropped because the queue was full, or because the peer became unreachable while they were queued or in flight. */
  dropped: 0,
  refusedRequests: 0,
  /** Connections closed because the peer uses another wire version. */
  refusedVersion: 0,
  /** Dials to a peer whose connection was silent, and connections that a newer one replaced. */
  redials: 0,
  replaced: 0,
  /** Connections closed because nothing arrived for silenceMsMax, or because their gossip stream had failed. */
  cutSilent: 0,
  cutGossipless: 0,
});
export type MeshCounters = ReturnType<typeof newCounters>;

export interface Mesh {
  readonly self: NodeId;
  /** Returns the multiaddrs, with /p2p/ID, at which peers should dial this node, best first (own-addresses.ts). */
  addresses(): string[];
  /** Returns `addresses`, followed by those of the standby port, so that a ticket remains valid after a handover of the port. */
  ticketAddresses(): string[];
  /** Returns the multiaddrs at which this machine reaches the node. Those of the standby port come first, because they last. */
  listenAddresses(): string[];
  /** Resolves once `addresses` reflects the first dial-back, or no seed is reachable, and within limits.sweepMs. */
  addressesSettled(): Promise<void>;
  /** Connects to a peer unless it is connected directly. Resolves when any connection is open, and within limits.dialMsMax. */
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
  peers(): NodeId[];
  disconnect(peer: NodeId): Promise<void>;
  /**
   * Returns whether a peer with this wire version is connected and, if not, why no seed was reachable. `problem` is
   * null while the first dials are in progress.
   */
  seedState(): { readonly connected: boolean; readonly problem: Problem | null };
  counters(): MeshCounters;
  stop(): Promise<void>;
}
