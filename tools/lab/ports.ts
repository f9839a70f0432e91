// Finds free ports for third-party programs that need an explicit one, and checks the kernel's socket table for ports
// in use. The ports are below the ephemeral range, from which other tests may be assigned a port at any time.

import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';

/** The sample run of release 2615698b has fixed ports just below. */
const FIRST_PORT = 20_200;
const LAST_PORT = 32_000;
/** SIPp also binds the three ports after its media port. */
const BLOCK_SIZE = 4;

/**
 * A program may take seconds to bind its port. An abstract socket (unix(7)) keeps every other caller in the network
 * namespace from choosing that port until this process exits. Rejects if the port is already reserved.
 */
async function reserve(port: number): Promise<void> {
  if (process.platform !== 'linux') return;
  await once(createServer().listen(`\0quilt-lab-port-${port}`).unref(), 'listening');
}

/** Returns an even port on 127.0.0.1 that was just free for both UDP and TCP. No other caller gets the next three ports. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(FIRST_PORT / BLOCK_SIZE, LAST_PORT / BLOCK_SIZE) * BLOCK_SIZE;
    const socket = createSocket('udp4');
    const server = createServer();
    try {
      await reserve(port);
      socket.bind(port, '127.0.0.1');
      await once(socket, 'listening');
      server.listen(port, '127.0.0.1');
      await once(server, 'listening');
      return port;
    } catch {
      // The port is in use; try another.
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

/** Checks without connecting to the port. 0A is the LISTEN state. */
export const isTcpPortListening = (port: number): boolean =>
  new RegExp(`:${port.toString(16).padStart(4, '0')} 0+:0000 0A `, 'i').test(readFileSync('/proc/net/tcp', 'latin1'));
