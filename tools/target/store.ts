// A store for the target to depend on, so that there is a dependency to take away. As clients of ZooKeeper do, the target
// holds a session by heartbeats, notices late that it is lost, and needs a moment to come back. It stores nothing there.
// The heartbeat is Redis's PING, so a real Redis serves as well as `serveStore`.

import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import type { Service } from './service.ts';

const BEAT_MS = 250;
/** So many without an answer end the session, or the attempt at one. */
const BEATS_MISSED_MAX = 6;

export async function serveStore(host: string, port: number): Promise<Server> {
  const server = createServer((socket) => socket.on('data', () => socket.write('+PONG\r\n')).on('error', () => socket.destroy()));
  await once(server.listen(port, host), 'listening');
  return server;
}

/** Keeps `service.isStoreGone` true to the facts, until the returned function is called. */
export function holdStoreSession(service: Service, host: string, port: number): () => void {
  let missedCount = 0;
  const onAnswer = (): void => {
    missedCount = 0;
    service.isStoreGone = false;
  };
  const dial = () => {
    missedCount = 0;
    service.isStoreGone = true;
    // An error destroys the socket, which the next beat sees.
    return connect(port, host)
      .on('data', onAnswer)
      .on('error', () => {});
  };
  let socket = dial();
  const stopBeating = service.clock.every(BEAT_MS, () => {
    if (socket.destroyed || missedCount === BEATS_MISSED_MAX) {
      socket.destroy();
      socket = dial();
    }
    missedCount += 1;
    socket.write('PING\r\n');
  });
  return () => {
    stopBeating();
    socket.destroy();
  };
}
