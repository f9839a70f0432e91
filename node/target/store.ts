// The target's session with its Redis dependency, for testing dependency faults. Like a ZooKeeper client, the target sends
// heartbeats (PING), detects the loss of the session late, and needs a moment to reconnect. It stores nothing.

import { connect } from 'node:net';
import type { TargetService } from './service.ts';

const HEARTBEAT_MS = 250;
/** Number of unanswered heartbeats that end the session or the connection attempt. */
const HEARTBEATS_MISSED_MAX = 6;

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
