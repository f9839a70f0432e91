// Finds a free port whose number must be known before it is opened, as for an external program, whose default may be taken.
// If another process takes the port before such a program opens it, the program fails with an error message.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

/** Returns a port that was free a moment ago. Rejects if `host` is not a local address. */
export async function findFreePort(kind: 'udp' | 'tcp', host?: string): Promise<number> {
  const udpType = host?.includes(':') ? 'udp6' : 'udp4';
  const socket = kind === 'tcp' ? createServer().listen(0, host) : createSocket(udpType).bind(0, host);
  await once(socket, 'listening');
  const { port } = socket.address() as AddressInfo;
  socket.close();
  await once(socket, 'close');
  return port;
}
