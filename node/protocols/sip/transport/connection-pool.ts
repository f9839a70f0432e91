// Pools the TCP and TLS connections of one local port, one per remote address and transport (RFC 3261, 18.1.1 and
// 18.2.2). Connections are opened on demand and reused, as are those that peers opened. A periodic sweep closes
// half-open connections, and failures are counted. In a TCP or TLS stack, the pool is itself the port.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { CUT_CODE } from '../../../base/network-cause.ts';
import { dial } from '../../tcp/dial.ts';
import type { TlsInit } from '../../tcp/dial-init.ts';
import { NodeStream } from '../../tcp/node-stream.ts';
import type { StreamOpener } from '../../tcp/stream.ts';
import { defaultSecureContext } from '../../tls/secure-context.ts';
import type { SipPath, SipPort, SipPortEvents } from '../path.ts';
import type { SipCountKind, SipLimits, SipTls, SipTransportName } from '../types.ts';
import { SipConnection } from './connection.ts';

export interface SipConnectionPoolInit {
  readonly clock: Pick<Clock, 'nowMs' | 'at' | 'cancel' | 'stalls'>;
  /** Local IP literal for outgoing and incoming connections. */
  readonly host: string;
  readonly tls: SipTls | undefined;
  readonly limits: SipLimits;
  readonly events: SipPortEvents;
  readonly count: (kind: SipCountKind, count: number) => void;
}

type StreamTransport = 'tcp' | 'tls';

export class SipConnectionPool implements SipPort {
  /** Set before a pool is used as a port. */
  local = { host: '', port: 0 };
  readonly #init: SipConnectionPoolInit;
  readonly #byAddress = new Map<string, SipConnection>();
  /** Each outgoing connection has the timer of its connect timeout. */
  readonly #connections = new Map<SipConnection, TimerEntry | null>();
  /** The raw sockets of incoming TLS connections, from accept to close. */
  readonly #handshakes = new Set<Socket>();
  #server: Server | null = null;
  #sweepTimer: TimerEntry | null = null;
  #isClosed = false;

  constructor(init: SipConnectionPoolInit) {
    this.#init = init;
  }

  connectionCount(): number {
    return this.#connections.size;
  }

  /** Resolves to the listening port, or rejects with the socket error. */
  async listen(transport: StreamTransport, port: number): Promise<number> {
    const { tls, host, limits } = this.#init;
    const accept = (socket: Socket): void => this.#accept(socket, transport);
    const server =
      transport === 'tcp'
        ? createServer(accept)
        : createTlsServer({ cert: tls?.cert, key: tls?.key, handshakeTimeout: limits.connectTimeoutMs }, accept);
    this.#server = server;
    if (transport === 'tls') server.on('connection', (socket: Socket) => this.#watchHandshake(socket));
    // A client aborted its TLS handshake.
    server.on('tlsClientError', () => this.#init.count('connection-lost', 1));
    await once(server.listen({ host, port, backlog: 1024 }), 'listening');
    // A failed accept is visible to the connecting side. The listener continues.
    server.on('error', () => {});
    return (server.address() as AddressInfo).port;
  }

  /** Throws a RangeError if the connection limit is reached. */
  pathTo(transport: SipTransportName, host: string, port: number, owner: SipPort = this): SipPath {
    if (transport === 'udp') throw new Error('this port has no UDP socket');
    const existing = this.#byAddress.get(keyOf(transport, host, port));
    if (existing !== undefined) return existing;
    if (this.#isClosed || this.#isFull()) throw new RangeError('too many connections');
    const { tls, limits, clock } = this.#init;
    const from = { host: this.#init.host, port: this.#prefersAdvertisedPort(transport) ? owner.local.port : 0 };
    const init = { host, port, clock, from, tls: transport === 'tls' ? tlsInitOf(tls) : undefined };
    const connection = this.#add((listener) => dial(init, listener), transport, { host, port }, owner);
    const giveUp = (): void => (connection.isEstablished ? undefined : connection.end('connect timeout'));
    this.#connections.set(connection, clock.at(clock.nowMs() + limits.connectTimeoutMs, giveUp, 'timeout'));
    return connection;
  }

  /** TLS without a certificate cannot listen. If it connects from the advertised port, a caller reuses the connection (RFC 3261, 18). */
  #prefersAdvertisedPort(transport: SipTransportName): boolean {
    return transport === 'tls' && this.#init.tls?.cert === undefined;
  }

  /** Connections still in their handshake are also limited, and closed with the pool. */
  #watchHandshake(socket: Socket): void {
    if (this.#handshakes.size >= this.#init.limits.connections) {
      this.#init.count('overload', 1);
      socket.destroy();
      return;
    }
    this.#handshakes.add(socket);
    socket.once('close', () => this.#handshakes.delete(socket));
  }

  #accept(socket: Socket, transport: StreamTransport): void {
    const { remoteAddress: host, remotePort: port } = socket;
    if (this.#isClosed || host === undefined || port === undefined || this.#isFull()) {
      socket.on('error', () => {});
      socket.destroy();
      return;
    }
    const literal = host.startsWith('::ffff:') ? host.slice(7) : host;
    const open: StreamOpener = (listener) => new NodeStream(socket.setNoDelay(true), this.#init.clock, listener);
    this.#add(open, transport, { host: literal, port }, this);
  }

  #isFull(): boolean {
    if (this.#connections.size < this.#init.limits.connections) return false;
    this.#init.count('overload', 1);
    return true;
  }

  #add(open: StreamOpener, transport: StreamTransport, remote: SipPath['remote'], port: SipPort): SipConnection {
    const { clock, limits, events, count } = this.#init;
    const connection = new SipConnection({
      ...events,
      open,
      transport,
      remote,
      port,
      clock,
      limits,
      count,
      onOpen: (opened) => this.#onOpen(opened),
      onEnd: (ended, detail) => this.#onEnd(ended, detail),
    });
    this.#byAddress.set(keyOf(transport, remote.host, remote.port), connection);
    this.#connections.set(connection, null);
    this.#armSweep();
    return connection;
  }

  /** From another port, only a server that reuses the connection regardless of Contact can send requests to the phone. */
  #onOpen({ transport, local, port }: SipConnection): void {
    if (this.#prefersAdvertisedPort(transport) && local?.port !== port.local.port) this.#init.count('local-port-taken', 1);
  }

  #onEnd(connection: SipConnection, detail: string | null): void {
    const key = keyOf(connection.transport, connection.remote.host, connection.remote.port);
    const deadline = this.#connections.get(connection);
    this.#connections.delete(connection);
    if (this.#byAddress.get(key) === connection) this.#byAddress.delete(key);
    if (deadline) this.#init.clock.cancel(deadline);
    if (this.#isClosed) return;
    if (!connection.isEstablished) this.#init.count('connect-failed', 1);
    else if (detail !== null) this.#init.count('connection-lost', 1);
    this.#init.events.onLost(connection, detail ?? 'closed by the peer');
  }

  #armSweep(): void {
    const { clock, limits } = this.#init;
    this.#sweepTimer ??= clock.at(clock.nowMs() + limits.partialMessageMs / 2, () => this.#sweep(), 'timeout');
  }

  #sweep(): void {
    const { clock, limits, count } = this.#init;
    const nowMs = clock.nowMs();
    this.#sweepTimer = null;
    for (const connection of [...this.#connections.keys()]) {
      const { partialSinceMs } = connection;
      if (partialSinceMs === null || nowMs - partialSinceMs < limits.partialMessageMs) continue;
      count('half-open', 1);
      connection.end('half-open');
    }
    if (this.#connections.size > 0) this.#armSweep();
  }

  cut(): void {
    for (const connection of [...this.#connections.keys()]) connection.end(CUT_CODE);
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#sweepTimer !== null) this.#init.clock.cancel(this.#sweepTimer);
    for (const connection of [...this.#connections.keys()]) connection.end(null);
    for (const socket of this.#handshakes) socket.destroy();
    const server = this.#server;
    if (server !== null) await new Promise<void>((resolve) => server.close(() => resolve()));
  }
}

function tlsInitOf({ secureContext = defaultSecureContext(), isVerified = true, serverName = '', onHandshake }: SipTls = {}): TlsInit {
  return { settings: { secureContext, isVerified, serverName, onHandshake }, protocols: [] };
}

const keyOf = (transport: SipTransportName, host: string, port: number): string => `${transport} ${host} ${port}`;
