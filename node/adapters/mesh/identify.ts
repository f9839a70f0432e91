// Runs libp2p's identify protocol only when it can provide new information. It costs a third of a connection's CPU time
// and delays gossip by two round trips, and the log already holds every member's wire version and addresses.

import { identify } from '@libp2p/identify';
import type { Connection, IdentifyResult, PeerId, PeerStore } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import type { GossipService } from './gossip.ts';
import type { MeshLimits } from './types.ts';

const MESSAGE_BYTES_MAX = 16 * 1024;

export interface IdentifyInit {
  readonly limits: MeshLimits;
  /** Whether the peer's hello is in the log. */
  readonly isMember: (peer: NodeId) => boolean;
}

type Components = Parameters<ReturnType<typeof identify>>[0];

/** The private members of gossipsub that are needed here. mesh-scale.test.ts fails if they change. */
interface Gossipsub {
  readonly protocols: string[];
  onPeerDisconnected(peer: PeerId): void;
}

/**
 * Skips the peer store writes that record a protocol or timestamp. libp2p rewrites a peer's whole record for every
 * stream and dial, and nothing here reads those fields.
 */
function skipMetadataWrites(peerStore: PeerStore, self: PeerId): void {
  const merge = peerStore.merge.bind(peerStore);
  peerStore.merge = async (id, data, options) => {
    const isMetadataUpdate = data.tags === undefined && (data.protocols !== undefined || data.metadata !== undefined);
    if (!isMetadataUpdate || id.equals(self)) return merge(id, data, options);
    return { id, addresses: [], protocols: [], metadata: new Map(), tags: new Map() };
  };
}

export const identifyService =
  ({ limits, isMember }: IdentifyInit) =>
  (components: Components): unknown => {
    const { events, peerStore, peerId } = components;
    // The default of 5 s is too short when many nodes start together, and a connection carries no gossip until it is
    // identified.
    const service = identify({ timeout: limits.dialMsMax, maxMessageSize: MESSAGE_BYTES_MAX, runOnConnectionOpen: false })(components);
    const gossipsub = (): Gossipsub => (components as unknown as { gossip: GossipService }).gossip as unknown as Gossipsub;
    const resultOf = (connection: Connection): IdentifyResult => ({
      peerId: connection.remotePeer,
      connection,
      protocols: gossipsub().protocols,
      listenAddrs: [],
    });
    skipMetadataWrites(peerStore, peerId);
    events.addEventListener('connection:open', ({ detail: connection }) => {
      if (!isMember(connection.remotePeer.toString())) service.identify(connection).catch(() => {});
      else queueMicrotask(() => events.safeDispatchEvent('peer:identify', { detail: resultOf(connection) }));
    });
    // libp2p notifies gossipsub only if the peer's record lists the gossipsub protocol.
    events.addEventListener('peer:disconnect', ({ detail: peer }) => gossipsub().onPeerDisconnected(peer));
    return service;
  };
