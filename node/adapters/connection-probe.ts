// Checks once, before a run that is given only a target address, whether the address refuses TCP connections. Only
// ECONNREFUSED is conclusive: a slow or firewalled target is left for the run to measure.

import { once } from 'node:events';
import { connect } from 'node:net';

/** Resolves after at most `timeoutMs`. */
export function isConnectionRefused(host: string, port: number, timeoutMs = 2000): Promise<boolean> {
  const socket = connect({ host, port, signal: AbortSignal.timeout(timeoutMs) });
  return once(socket, 'connect')
    .then(() => false)
    .catch((error: NodeJS.ErrnoException) => error.code === 'ECONNREFUSED')
    .finally(() => socket.destroy());
}
