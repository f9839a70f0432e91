// Keeps a node behind NAT reachable when a relay dies. Its hello names only the relay that it had first, so a dialer also
// tries every relay to which it is connected itself. A node that is reached through a relay dials back directly, so that
// the connection does not depend on a third machine.

import { RELAY_V2_HOP_CODEC } from '@libp2p/circuit-relay-v2';
import type { IdentifyResult } from '@libp2p/interface';
import { CODE_P2P } from '@multiformats/multiaddr';
import type { NodeId } from '../../core/messages.ts';
import type { Host } from './host.ts';

export const isRelayedAddress = (address: string): boolean => address.includes('/p2p-circuit');

export interface Relays {
  /** The addresses to try for a peer that announced `addresses`. */
  routesTo(addresses: readonly string[]): readonly string[];
}

/** `dialDirectly` is called with the direct addresses of each peer that is connected only through a relay. */
export function watchRelays(host: Host, dialDirectly: (peer: NodeId, addresses: readonly string[]) => void): Relays {
  const routes = new Map<NodeId, string>();
  const onIdentify = ({ peerId, protocols, listenAddrs, connection }: IdentifyResult): void => {
    const peer = peerId.toString();
    if (connection.status !== 'open') return;
    if (connection.direct) {
      if (protocols.includes(RELAY_V2_HOP_CODEC))
        routes.set(peer, `${connection.remoteAddr.decapsulateCode(CODE_P2P)}/p2p/${peer}/p2p-circuit`);
      return;
    }
    const addresses = listenAddrs.map(String).filter((address) => !isRelayedAddress(address));
    if (addresses.length > 0 && !host.getConnections(peerId).some(({ direct }) => direct)) dialDirectly(peer, addresses);
  };
  host.addEventListener('peer:identify', ({ detail }) => onIdentify(detail));
  host.addEventListener('peer:disconnect', ({ detail }) => routes.delete(detail.toString()));
  return {
    // Connected relays come first: they answer within a round trip, whereas a dead one takes the dial's whole timeout.
    routesTo: (addresses) => (addresses.length > 0 && addresses.every(isRelayedAddress) ? [...routes.values(), ...addresses] : addresses),
  };
}
