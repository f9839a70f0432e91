// Implements the stack's TCP interface on real sockets; tests use an in-memory version.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { dial } from '../tcp/dial.ts';
import type { DialInit } from '../tcp/dial-init.ts';
import { NodeStream } from '../tcp/node-stream.ts';
import type { StreamListener } from '../tcp/stream.ts';
import { isWildcard } from './addresses.ts';
import type { Tcp } from './types.ts';

/** Absorbs a burst of callers. The kernel applies its own limit too. */
const BACKLOG = 4096;

export const createNodeTcp = (host: string, clock: DialInit['clock']): Tcp => ({
  connect(to, reader) {
    const from = isWildcard(host) ? undefined : { host, port: 0 };
    return dial({ host: to.host, port: to.port, clock, from }, reader);
  },
  async listen(port, onConnection) {
    const server = createServer({ noDelay: true }, (socket) => {
      // A connection that was reset in the backlog has no address.
      const { remoteAddress, remotePort = 0 } = socket;
      const stream = new NodeStream(socket, clock, {
        onBytes: (bytes, atMs) => reader?.onBytes(bytes, atMs),
        onEnd: (error) => reader?.onEnd(error),
      });
      const reader: StreamListener | null =
        remoteAddress === undefined ? null : onConnection(stream, { host: normalizeHost(remoteAddress), port: remotePort });
      if (reader === null) stream.destroy();
    });
    await once(server.listen({ host, port, backlog: BACKLOG }), 'listening');
    // A failed accept is visible to the connecting side. The listener continues.
    server.on('error', () => {});
    return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
  },
});

/** Normalizes an address. A listener on :: sees IPv4-mapped addresses, and link-local addresses with their zone. */
export const normalizeHost = (host: string): string => host.replace(/^::ffff:(?=\d+\.)|%.*/, '');
