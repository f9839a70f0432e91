// Checks once, before a run that is given only a target address, whether the address refuses TCP connections. Only
// ECONNREFUSED is conclusive: a slow or firewalled target is left for the run to measure.

import { connect } from 'node:net';

/** Resolves after at most `timeoutMs`. */
export function isConnectionRefused(host: string, port: number, timeoutMs = 2000): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const finish = (refused: boolean): void => {
      socket.destroy();
      resolve(refused);
    };
    socket.once('connect', () => finish(false));
    socket.once('timeout', () => finish(false));
    socket.once('error', (error: NodeJS.ErrnoException) => finish(error.code === 'ECONNREFUSED'));
  });
}
