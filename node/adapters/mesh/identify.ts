// Runs libp2p's identify protocol only where it can tell something new. It costs a third of a connection's CPU time and
// delays gossip by two round trips, while the log already names the wire version and the addresses of every member.
// A node behind NAT identifies all its peers, because that is how libp2p finds relays.

import { identify } from '@libp2p/identify';
import type { Connection, IdentifyResult, PeerId, PeerStore } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
import type { GossipService } from './gossip.ts';
import type { MeshLimits } from './types.ts';

const MESSAGE_BYTES_MAX = 16 * 1024;

export interface IdentifyInit {
  readonly limits: MeshLimits;
  readonly isRelayed: boolean;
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
 * libp2p rewrites a peer's whole record for every stream and every dial, to note the protocol or the time. Only the search
 * for relays reads those notes.
 */
function dropNotes(peerStore: PeerStore, self: PeerId): void {
  const merge = peerStore.merge.bind(peerStore);
  peerStore.merge = async (id, data, options) => {
    const isNote = data.tags === undefined && (data.protocols !== undefined || data.metadata !== undefined);
    if (!isNote || id.equals(self)) return merge(id, data, options);
    return { id, addresses: [], protocols: [], metadata: new Map(), tags: new Map() };
  };
}

export const identifyService =
  ({ limits, isRelayed, isMember }: IdentifyInit) =>
  (components: Components): unknown => {
    const { events, peerStore, peerId } = components;
    // Under the load of a mass start the default 5 s is not enough, and a peer that was not identified carries no gossip.
    const service = identify({ timeout: limits.dialMsMax, maxMessageSize: MESSAGE_BYTES_MAX, runOnConnectionOpen: isRelayed })(components);
    if (isRelayed) return service;
    const gossipsub = (): Gossipsub => (components as unknown as { gossip: GossipService }).gossip as unknown as Gossipsub;
    const resultOf = (connection: Connection): IdentifyResult => ({
      peerId: connection.remotePeer,
      connection,
      protocols: gossipsub().protocols,
      listenAddrs: [],
    });
    dropNotes(peerStore, peerId);
    events.addEventListener('connection:open', ({ detail: connection }) => {
      if (!isMember(connection.remotePeer.toString())) service.identify(connection).catch(() => {});
      else queueMicrotask(() => events.safeDispatchEvent('peer:identify', { detail: resultOf(connection) }));
    });
    // libp2p would tell gossipsub only if the peer's record named its protocol.
    events.addEventListener('peer:disconnect', ({ detail: peer }) => gossipsub().onPeerDisconnected(peer));
    return service;
  };
