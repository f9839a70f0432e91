// Accepts pending connections in batches. Node.js accepts one per event loop iteration, so a busy seed or voter with
// 100 ms iterations would need more than a minute for 1,000 nodes. Requires Linux and koffi, and has no effect
// otherwise.

import { type Server, Socket } from 'node:net';
import { loadKoffi } from '../../protocols/media/udp/linux-calls.ts';
import { HANDSHAKES_MAX } from './handshakes.ts';

/** Up to this many inbound connections, a node avoids the cost of loading koffi. */
export const SMALL_SWARM_CONNECTIONS = 16;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;

type Accept = (fd: number, address: null, length: null, flags: number) => number;
let accept: Accept | null | undefined;

function loadAccept(): Accept | null {
  const libc = process.platform === 'linux' ? loadKoffi()?.load(null) : undefined;
  return libc?.func('accept4', 'int', ['int', 'void *', 'void *', 'int']) ?? null;
}

function acceptInBatches(server: Server): void {
  let connections = 0;
  let isAccepting = false;
  server.on('connection', () => {
    if (isAccepting || ++connections <= SMALL_SWARM_CONNECTIONS) return;
    if (accept === undefined) accept = loadAccept();
    const listenFd = (server as { _handle?: { fd?: number } })._handle?.fd ?? -1;
    isAccepting = true;
    for (let count = 1; count < HANDSHAKES_MAX; count++) {
      const fd = accept?.(listenFd, null, null, SOCK_NONBLOCK | SOCK_CLOEXEC) ?? -1;
      if (fd < 0) break;
      server.emit('connection', new Socket({ fd, readable: true, writable: true }).setNoDelay().setKeepAlive(true));
    }
    isAccepting = false;
  });
}

export function acceptService({ events }: { readonly events: EventTarget }): object {
  events.addEventListener('transport:listening', (event) => {
    // `server` is a private member of libp2p's TCP listener. mesh-scale.test.ts fails if it changes.
    const { server } = (event as CustomEvent<{ readonly server?: Server }>).detail;
    if (server !== undefined) acceptInBatches(server);
  });
  return {};
}
