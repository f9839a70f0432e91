// TCP as the stack sees it, and that on Node's sockets; tests have a twin in memory. Outgoing connections read into the
// buffer that the process shares. They are bound to the stack's address only where the kernel would choose another: a
// port that is bound before connecting is barred for every target until its TIME_WAIT is over.

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Reading } from '../http/reading.ts';
import { addressesToward } from '../websocket/source-addresses.ts';
import { isWildcard } from './addresses.ts';
import type { Address, Pipe, PipeReader, Tcp, TcpListener } from './types.ts';

/** A burst of callers waits here; the kernel has a bound of its own. */
const BACKLOG = 4096;
/** Peers name hosts, so what is known of them has a bound. */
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
    // Without it the end is not noticed.
    socket.resume();
    return new NodePipe(socket);
  }

  async listen(port: number, onPipe: (pipe: Pipe, from: Address) => PipeReader | null): Promise<TcpListener> {
    const server = createServer({ noDelay: true }, (socket) => {
      // One that was reset while it waited has no addresses any more.
      const { remoteAddress, remotePort = 0 } = socket;
      const reader = remoteAddress === undefined ? null : onPipe(new NodePipe(socket), { host: plain(remoteAddress), port: remotePort });
      if (reader === null) return void socket.destroy();
      socket.on('data', (bytes: Buffer) => reader.onBytes(bytes));
      watchEnd(socket, reader);
    });
    await once(server.listen({ host: this.#host, port, backlog: BACKLOG }), 'listening');
    // A connection that could not be accepted fails at its caller's; the listener goes on.
    server.on('error', () => {});
    return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
  }

  #needsBinding({ host, port }: Address): boolean {
    if (isWildcard(this.#host)) return false;
    const isUsual = this.#isUsualToward.get(host);
    if (isUsual === undefined && this.#isUsualToward.size < ROUTES_MAX) {
      this.#isUsualToward.set(host, false);
      // Where there is no route, connecting says so.
      addressesToward(host, port).then(
        ([usual]) => this.#isUsualToward.set(host, usual === this.#host),
        () => {},
      );
    }
    return isUsual !== true;
  }
}

/** A listener on :: sees IPv4 in the form of IPv6, and a link-local address with its zone. */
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
