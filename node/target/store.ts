// A mock dependency of the target, for testing dependency faults. Like a ZooKeeper client, the target holds a session
// with heartbeats, detects its loss late, and needs a moment to reconnect. It stores nothing. The heartbeat is Redis's
// PING, so a real Redis works as well as `serveStore`.

import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import type { TargetService } from './service.ts';

const HEARTBEAT_MS = 250;
/** Number of unanswered heartbeats that end the session or the connection attempt. */
const HEARTBEATS_MISSED_MAX = 6;

export async function serveStore(host: string, port: number): Promise<Server> {
  const server = createServer((socket) => socket.on('data', () => socket.write('+PONG\r\n')).on('error', () => socket.destroy()));
  await once(server.listen(port, host), 'listening');
  return server;
}

/** Keeps `service.isStoreDown` up to date until the returned function is called. */
export function holdStoreSession(service: TargetService, host: string, port: number): () => void {
  let missedCount = 0;
  const onResponse = (): void => {
    missedCount = 0;
    service.isStoreDown = false;
  };
  const dial = () => {
    missedCount = 0;
    service.isStoreDown = true;
    // An error destroys the socket, which the next heartbeat detects.
    return connect(port, host)
      .on('data', onResponse)
      .on('error', () => {});
  };
  let socket = dial();
  const stopHeartbeat = service.clock.every(HEARTBEAT_MS, () => {
    if (socket.destroyed || missedCount === HEARTBEATS_MISSED_MAX) {
      socket.destroy();
      socket = dial();
    }
    missedCount += 1;
    socket.write('PING\r\n');
  });
  return () => {
    stopHeartbeat();
    socket.destroy();
  };
}
