// Finds the local address that a peer sees, for use in SDP and Contact. It queries the kernel's routing table by
// connecting a UDP socket, which sends nothing.

import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';

/** Returns the source IP of packets to `host`, an IP literal. Rejects if there is no route. */
export function localAddressToward(host: string, port: number): Promise<string> {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  return new Promise((resolve, reject) => {
    const finish = (error: Error | null): void => {
      const address = error === null ? socket.address().address : '';
      socket.close();
      if (error === null) resolve(address);
      else reject(error);
    };
    socket.once('error', finish);
    socket.connect(port, host, (error?: Error) => finish(error ?? null));
  });
}
