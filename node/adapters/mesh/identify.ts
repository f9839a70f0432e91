// Runs libp2p's identify protocol only when it can provide new information. It costs a third of a connection's CPU time
// and delays gossip by two round trips, and the log already holds every member's wire version and addresses.

import { identify } from '@libp2p/identify';
import type { Connection, IdentifyResult, PeerId } from '@libp2p/interface';
import type { NodeId } from '../../core/messages.ts';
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

export const identifyService =
  ({ limits, isMember }: IdentifyInit) =>
  (components: Components): unknown => {
    const { events } = components;
    // The default of 5 s is too short when many nodes start together, and a connection carries no gossip until it is
    // identified.
    const service = identify({ timeout: limits.dialMsMax, maxMessageSize: MESSAGE_BYTES_MAX, runOnConnectionOpen: false })(components);
    const gossipsub = (): Gossipsub => (components as unknown as { gossip: Gossipsub }).gossip;
    const resultOf = (connection: Connection): IdentifyResult => ({
      peerId: connection.remotePeer,
      connection,
      protocols: gossipsub().protocols,
      listenAddrs: [],
    });
    events.addEventListener('connection:open', ({ detail: connection }) => {
      if (!isMember(connection.remotePeer.toString())) service.identify(connection).catch(() => {});
      else queueMicrotask(() => events.safeDispatchEvent('peer:identify', { detail: resultOf(connection) }));
    });
    // libp2p notifies gossipsub only if the peer's record lists the gossipsub protocol.
    events.addEventListener('peer:disconnect', ({ detail: peer }) => gossipsub().onPeerDisconnected(peer));
    return service;
  };
