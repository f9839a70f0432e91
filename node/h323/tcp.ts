// Implements the stack's TCP interface on Node's sockets; tests use an in-memory version. Outgoing connections read
// into a process-wide buffer. They bind to the stack's address only if the kernel would choose another, because a port
// bound before connecting is unavailable for all targets until its TIME_WAIT ends.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Reading } from '../http/reading.ts';
import { addressesToward } from '../websocket/source-addresses.ts';
import { isWildcard } from './addresses.ts';
import type { Address, Pipe, PipeReader, Tcp, TcpListener } from './types.ts';

/** Absorbs a burst of callers. The kernel applies its own limit too. */
const BACKLOG = 4096;
/** Limits the route cache, because peers supply the hosts. */
const ROUTES_MAX = 1024;

export class NodeTcp implements Tcp {
  readonly #host: string;
  readonly #isUsualToward = new Map<string, boolean>();

  constructor(host: string) {
    this.#host = host;
  }

  connect(to: Address, reader: PipeReader): Pipe {
    const reading = new Reading();
    const place = { host: to.host, port: to.port, noDelay: true, onread: reading.options() };
    const socket = connect(this.#needsBinding(to) ? { ...place, localAddress: this.#host } : place);
    socket.on('connect', () => reader.onOpen());
    reading.listen(socket, (bytes) => reader.onBytes(bytes));
    watchEnd(socket, reader);
    // The end of the connection is not detected unless the socket is flowing.
    socket.resume();
    return new NodePipe(socket);
  }

  async listen(port: number, onPipe: (pipe: Pipe, from: Address) => PipeReader | null): Promise<TcpListener> {
    const server = createServer({ noDelay: true }, (socket) => {
      // A connection that was reset in the backlog has no address.
      const { remoteAddress, remotePort = 0 } = socket;
      const reader = remoteAddress === undefined ? null : onPipe(new NodePipe(socket), { host: plain(remoteAddress), port: remotePort });
      if (reader === null) return void socket.destroy();
      socket.on('data', (bytes: Buffer) => reader.onBytes(bytes));
      watchEnd(socket, reader);
    });
    await once(server.listen({ host: this.#host, port, backlog: BACKLOG }), 'listening');
    // A failed accept is visible to the connecting side. The listener continues.
    server.on('error', () => {});
    return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
  }

  #needsBinding({ host, port }: Address): boolean {
    if (isWildcard(this.#host)) return false;
    const isUsual = this.#isUsualToward.get(host);
    if (isUsual === undefined && this.#isUsualToward.size < ROUTES_MAX) {
      this.#isUsualToward.set(host, false);
      // If there is no route, the connection attempt reports it.
      addressesToward(host, port).then(
        ([usual]) => this.#isUsualToward.set(host, usual === this.#host),
        () => {},
      );
    }
    return isUsual !== true;
  }
}

/** Normalizes an address. A listener on :: sees IPv4-mapped addresses, and link-local addresses with their zone. */
const plain = (host: string): string => host.replace(/^::ffff:(?=\d+\.)|%.*/, '');

function watchEnd(socket: Socket, reader: PipeReader): void {
  socket.on('end', () => reader.onEnd(null));
  socket.on('error', (error: NodeJS.ErrnoException) => reader.onEnd(error.code ?? error.message));
}

class NodePipe implements Pipe {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  localHost(): string {
    return plain(this.#socket.localAddress ?? '0.0.0.0');
  }

  queuedBytes(): number {
    return this.#socket.writableLength;
  }

  write(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
