// A libp2p service that gives the mesh access to the transports, below libp2p's dial queue and address manager.

import type { Connection, Transport, Upgrader } from '@libp2p/interface';
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr';

interface TransportManager {
  dial(address: Multiaddr, options: { signal: AbortSignal; onProgress: (event: { type: string }) => void }): Promise<Connection>;
  dialTransportForMultiaddr(address: Multiaddr): Transport | undefined;
  listen(addresses: Multiaddr[]): Promise<void>;
  getAddrs(): Multiaddr[];
}

export interface Listeners {
  listen(address: string): Promise<void>;
  /** A listener on a wildcard address yields one address for each that the interfaces currently have. */
  listenAddresses(): string[];
}

export interface Transports extends Pick<TransportManager, 'dial'>, Listeners {
  /** Opens a TCP connection, awaits `onAccepted`, and then runs the handshake. */
  dialInSteps(address: string, signal: AbortSignal, onAccepted: () => Promise<void>): Promise<Connection>;
}

export const transportsService = (components: { transportManager: TransportManager; upgrader: Upgrader }): Transports => ({
  dial: (address, options) => components.transportManager.dial(address, options),
  async dialInSteps(address, signal, onAccepted) {
    const target = multiaddr(address);
    const transport = components.transportManager.dialTransportForMultiaddr(target);
    if (transport === undefined) throw new Error(`${address} is not a TCP address`);
    const upgradeOutbound: Upgrader['upgradeOutbound'] = async (connection, options) => {
      await onAccepted();
      signal.throwIfAborted();
      return components.upgrader.upgradeOutbound(connection, options);
    };
    return transport.dial(target, { signal, upgrader: { upgradeOutbound } as Upgrader });
  },
  listen: (address) => components.transportManager.listen([multiaddr(address)]),
  listenAddresses: () => components.transportManager.getAddrs().map(String),
});
