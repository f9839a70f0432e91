// Free ports for foreign programs that want to be told one, and whether a UDP port is taken, from the kernel's own
// table. They lie below those that the kernel gives away by itself, which other tests may get in the next moment.

import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';

const FIRST = 20_000;
const LAST = 32_000;

/** A port of 127.0.0.1 that was free a moment ago, for UDP and TCP; even, with the next ones usually free too. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(FIRST / 2, LAST / 2) * 2;
    const socket = createSocket('udp4');
    const server = createServer();
    try {
      socket.bind(port, '127.0.0.1');
      await once(socket, 'listening');
      server.listen(port, '127.0.0.1');
      await once(server, 'listening');
      return port;
    } catch {
      // Taken: another one.
    } finally {
      socket.close();
      server.close();
    }
  }
}

export const isUdpPortTaken = (port: number): boolean =>
  readFileSync('/proc/net/udp', 'latin1')
    .toUpperCase()
    .includes(`:${port.toString(16).toUpperCase().padStart(4, '0')} `);

/** Without a connection to it. 0A is the state LISTEN. */
export const isTcpPortListening = (port: number): boolean =>
  new RegExp(`:${port.toString(16).padStart(4, '0')} 0+:0000 0A `, 'i').test(readFileSync('/proc/net/tcp', 'latin1'));
