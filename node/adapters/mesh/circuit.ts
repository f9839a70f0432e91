// libp2p's circuit relay (v2), without reservations: a relay forwards to every peer that is connected to it directly.
// Reservations ration a public relay among strangers, whereas here every peer holds the swarm key. Every node is
// connected to every voter, so it is reachable through each of them without any exchange that could fail or expire.

import { setMaxListeners } from 'node:events';
import { circuitRelayServer, circuitRelayTransport } from '@libp2p/circuit-relay-v2';
import type { PeerId, TopologyFilter } from '@libp2p/interface';
import type { MeshLimits } from './types.ts';

/** The private members of the server and the transport. The relay tests in mesh.test.ts fail if they change. */
interface ServerInternals {
  readonly reservationStore: { get(peer: PeerId): { readonly signal: AbortSignal } | undefined };
}
interface TransportInternals {
  readonly reservationStore: { hasReservation(): boolean };
}

/** Treats every relay as already seen, which turns off libp2p's search for relays. */
const NO_DISCOVERY: TopologyFilter = { has: () => true, add: () => {}, remove: () => {} };

/** Relayed connections have no limit on data or duration. By default, they end after 128 KiB or two minutes. */
export const relayServer =
  ({ connectionsMax }: MeshLimits): ReturnType<typeof circuitRelayServer> =>
  (components) => {
    const server = circuitRelayServer({
      maxInboundHopStreams: connectionsMax,
      maxOutboundHopStreams: connectionsMax,
      maxOutboundStopStreams: connectionsMax,
      reservations: { maxReservations: 0 },
    })(components);
    const standingReservation = { signal: new AbortController().signal };
    setMaxListeners(0, standingReservation.signal);
    // libp2p prevents chains of relays by refusing reservations over relayed connections, so this must do the same.
    const isDirect = (peer: PeerId): boolean => components.connectionManager.getConnections(peer).some(({ direct }) => direct);
    (server as unknown as ServerInternals).reservationStore.get = (peer) => (isDirect(peer) ? standingReservation : undefined);
    return server;
  };

export const relayTransport =
  ({ connectionsMax }: MeshLimits): ReturnType<typeof circuitRelayTransport> =>
  (components) => {
    const transport = circuitRelayTransport({
      maxInboundStopStreams: connectionsMax,
      maxOutboundStopStreams: connectionsMax,
      discoveryFilter: NO_DISCOVERY,
    })(components);
    (transport as unknown as TransportInternals).reservationStore.hasReservation = () => true;
    return transport;
  };
