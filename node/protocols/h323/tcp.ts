// Implements the stack's TCP interface on Node's sockets; tests use an in-memory version. Outgoing connections read
// into a process-wide buffer. They bind to the stack's address only if the kernel would choose another, because a port
// bound before connecting is unavailable for all targets until its TIME_WAIT ends.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { SocketReader } from '../http/socket-reader.ts';
import { addressesToward } from '../websocket/streams/source-addresses.ts';
import { isWildcard } from './addresses.ts';
import type { H323Address, Tcp, TcpListener, TcpStream, TcpStreamReader } from './types.ts';

/** Absorbs a burst of callers. The kernel applies its own limit too. */
const BACKLOG = 4096;
/** Limits the route cache, because peers supply the hosts. */
const ROUTES_MAX = 1024;

export class NodeTcp implements Tcp {
  readonly #host: string;
  readonly #isDefaultSourceFor = new Map<string, boolean>();

  constructor(host: string) {
    this.#host = host;
  }

  connect(to: H323Address, reader: TcpStreamReader): TcpStream {
    const socketReader = new SocketReader();
    const options = { host: to.host, port: to.port, noDelay: true, onread: socketReader.options() };
    const socket = connect(this.#needsBinding(to) ? { ...options, localAddress: this.#host } : options);
    socket.on('connect', () => reader.onOpen());
    socketReader.listen(socket, (bytes) => reader.onBytes(bytes));
    watchEnd(socket, reader);
    // The end of the connection is not detected unless the socket is flowing.
    socket.resume();
    return new NodeTcpStream(socket);
  }

  async listen(port: number, onConnection: (stream: TcpStream, from: H323Address) => TcpStreamReader | null): Promise<TcpListener> {
    const server = createServer({ noDelay: true }, (socket) => {
      // A connection that was reset in the backlog has no address.
      const { remoteAddress, remotePort = 0 } = socket;
      const reader =
        remoteAddress === undefined
          ? null
          : onConnection(new NodeTcpStream(socket), { host: normalizeHost(remoteAddress), port: remotePort });
      if (reader === null) return void socket.destroy();
      socket.on('data', (bytes: Buffer) => reader.onBytes(bytes));
      watchEnd(socket, reader);
    });
    await once(server.listen({ host: this.#host, port, backlog: BACKLOG }), 'listening');
    // A failed accept is visible to the connecting side. The listener continues.
    server.on('error', () => {});
    return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
  }

  #needsBinding({ host, port }: H323Address): boolean {
    if (isWildcard(this.#host)) return false;
    const isDefaultSource = this.#isDefaultSourceFor.get(host);
    if (isDefaultSource === undefined && this.#isDefaultSourceFor.size < ROUTES_MAX) {
      this.#isDefaultSourceFor.set(host, false);
      // If there is no route, the connection attempt reports it.
      addressesToward(host, port).then(
        ([defaultSource]) => this.#isDefaultSourceFor.set(host, defaultSource === this.#host),
        () => {},
      );
    }
    return isDefaultSource !== true;
  }
}

/** Normalizes an address. A listener on :: sees IPv4-mapped addresses, and link-local addresses with their zone. */
const normalizeHost = (host: string): string => host.replace(/^::ffff:(?=\d+\.)|%.*/, '');

function watchEnd(socket: Socket, reader: TcpStreamReader): void {
  socket.on('end', () => reader.onEnd(null));
  socket.on('error', (error: NodeJS.ErrnoException) => reader.onEnd(error.code ?? error.message));
}

class NodeTcpStream implements TcpStream {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  localHost(): string {
    return normalizeHost(this.#socket.localAddress ?? '0.0.0.0');
  }

  localPort(): number {
    return this.#socket.localPort ?? 0;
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
