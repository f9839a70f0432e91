// libp2p's TCP transport, with outgoing connections that may lead through a proxy.

import { type TCPOptions, tcp } from '@libp2p/tcp';
import type { Connector } from '../../api/outbound.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';

export function tcpTransport(options: TCPOptions, connector: Connector | undefined): ReturnType<typeof tcp> {
  return (components) => {
    const transport = tcp(options)(components);
    if (connector === undefined) return transport;
    const { dial } = transport;
    transport.dial = (address, dialOptions) => {
      if (String(address).startsWith('/ip6zone/')) return dial.call(transport, address, dialOptions);
      return connector(tcpPartsOf(String(address)), dialOptions.signal, (socket) => {
        // `_connect` is a private method of the transport. test/long/cloud/proxy.test.ts fails if it changes.
        const connectedTransport = Object.create(transport, { _connect: { value: async () => socket } });
        return dial.call(connectedTransport, address, dialOptions);
      });
    };
    return transport;
  };
}
