// Keeps a node behind NAT reachable when a relay fails. The node's hello entry names only its first relay, so a dialer
// also tries every relay that it is connected to. A node that is reached through a relay dials back directly, so that
// the connection does not depend on a third machine.

import type { Connection, IdentifyResult } from '@libp2p/interface';
import { CODE_P2P } from '@multiformats/multiaddr';
import { isRelayedAddress } from '../../base/multiaddr.ts';
import type { NodeId } from '../../core/messages.ts';
import { type Libp2pHost, RELAYS } from './host.ts';

export interface Relays {
  add(relay: NodeId): void;
  /** The addresses to try for a peer that announced `addresses`. */
  routesTo(addresses: readonly string[]): readonly string[];
  /** For a node behind NAT. libp2p does not repeat a request for a reservation that failed, as when a busy relay timed out. */
  retryReservations(): void;
}

/** `dialDirectly` is called with the direct addresses of each peer that is connected only through a relay. */
export function createRelays(host: Libp2pHost, dialDirectly: (peer: NodeId, addresses: readonly string[]) => void): Relays {
  const relays = new Set<NodeId>();
  const dialBack = ({ peerId, listenAddrs, connection }: IdentifyResult): void => {
    if (connection.status !== 'open' || host.getConnections(peerId).some(({ direct }) => direct)) return;
    const addresses = listenAddrs.map(String).filter((address) => !isRelayedAddress(address));
    if (addresses.length > 0) dialDirectly(peerId.toString(), addresses);
  };
  const relayConnections = (): Connection[] =>
    host.getConnections().filter(({ direct, remotePeer }) => direct && relays.has(remotePeer.toString()));
  const hasReservation = (relay: NodeId): boolean =>
    host.getMultiaddrs().some((address) => address.toString().includes(`/p2p/${relay}/p2p-circuit`));
  host.addEventListener('peer:identify', ({ detail }) => dialBack(detail));
  return {
    add: (relay) => void relays.add(relay),
    routesTo(addresses) {
      if (addresses.length === 0 || !addresses.every(isRelayedAddress)) return addresses;
      const routes = relayConnections().map(
        ({ remoteAddr, remotePeer }) => `${remoteAddr.decapsulateCode(CODE_P2P)}/p2p/${remotePeer}/p2p-circuit`,
      );
      // Connected relays come first, because a dial to a dead one can last until its timeout.
      return [...routes, ...addresses];
    },
    retryReservations() {
      const reservedRelays = [...relays].filter(hasReservation);
      if (reservedRelays.length >= RELAYS) return;
      for (const connection of relayConnections()) {
        // libp2p requests a reservation whenever it identifies a relay.
        if (!reservedRelays.includes(connection.remotePeer.toString())) host.services.identify.identify(connection).catch(() => {});
      }
    },
  };
}
