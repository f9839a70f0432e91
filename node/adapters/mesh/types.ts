// The settings, limits and counters of the mesh, and what it offers to commands beyond core/ports.ts. No libp2p type is exposed.

import type { Connector } from '../../api/outbound.ts';
import type { Problem } from '../../base/errors.ts';
import type { NodeId } from '../../core/messages.ts';
import type { MeshHandlers, RuntimeMesh } from '../../core/ports.ts';
import type { DEFAULT_MESH_LIMITS } from './limits.ts';

export type MeshLimits = Readonly<typeof DEFAULT_MESH_LIMITS>;

/** All IPv4 and IPv6 addresses, with a port that is replaced by a free one if it is in use. */
export interface DefaultListen {
  readonly preferredPort: number;
  /** Makes it an error if the port is in use. */
  readonly isRequired?: boolean;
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

export interface Mesh extends RuntimeMesh {
  /** Returns the multiaddrs, with /p2p/ID, at which peers should dial this node, best first (own-addresses.ts). */
  addresses(): string[];
  /** Returns the multiaddrs at which this machine reaches the node. */
  listenAddresses(): string[];
  /** Resolves once `addresses` reflects the first dial-back, or no seed is reachable, and within limits.sweepMs. */
  addressesSettled(): Promise<void>;
  disconnect(peer: NodeId): Promise<void>;
  /**
   * Returns whether a peer with this wire version is connected and, if not, why no seed was reachable. `problem` is
   * null while the first dials are in progress.
   */
  seedState(): { readonly connected: boolean; readonly problem: Problem | null };
  counters(): MeshCounters;
}
