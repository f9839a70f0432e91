// A mock of the test target's Redis dependency. It only responds to the heartbeats of node/target/store.ts.

import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

export async function serveStore(host: string, port: number): Promise<Server> {
  const server = createServer((socket) => socket.on('data', () => socket.write('+PONG\r\n')).on('error', () => socket.destroy()));
  await once(server.listen(port, host), 'listening');
  return server;
}
