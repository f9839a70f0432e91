// Finds a free port whose number must be known before it is opened, as for an external program, whose default may be taken.
// If another process takes the port before such a program opens it, the program fails with an error message.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';

/** Returns a port that was free a moment ago. Rejects if `host` is not a local address. */
export async function findFreePort(kind: 'udp' | 'tcp', host?: string): Promise<number> {
  if (kind === 'tcp') {
    const server = createServer().listen(0, host);
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    server.close();
    await once(server, 'close');
    return port;
  }
  const socket = createSocket(host?.includes(':') ? 'udp6' : 'udp4').bind(0, host);
  await once(socket, 'listening');
  const { port } = socket.address();
  socket.close();
  await once(socket, 'close');
  return port;
}
