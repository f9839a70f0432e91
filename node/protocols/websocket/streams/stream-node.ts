// TCP streams on Node's own sockets, with or without TLS, for when a fast path is unavailable. All streams of a process
// read into one buffer instead of allocating one per read. When the default source address has no free port, the
// connection is made from another address by system calls, because Node's `localAddress` would reserve the port for all
// targets.

import { connect as connectPlainly, Socket } from 'node:net';
import { type ConnectionOptions, connect as connectSafely } from 'node:tls';
import type { Clock } from '../../../base/clock.ts';
import { connectByName } from '../../dns/connect-by-name.ts';
import { type Resolver, resolverOf } from '../../dns/resolver.ts';
import { tlsOptionsFor } from '../../http/transport/dial.ts';
import { reportHandshake } from '../../http/transport/tls-handshakes.ts';
import { localAddressOf } from '../../tcp/socket-address.ts';
import type { LinuxDialer } from './dial-linux.ts';
import type { ByteStream, ByteStreamFactory, ByteStreamInit, ByteStreamListener } from './stream.ts';

const BUFFER_BYTES = 65_536;

/** For a name with several addresses, `errors` has one entry per address. */
type ConnectError = Error & { readonly code?: string; readonly address?: string; readonly errors?: readonly ConnectError[] };

export class NodeStreams implements ByteStreamFactory {
  readonly #nowMs: () => number;
  readonly #resolver: Resolver;
  readonly #dialer: LinuxDialer | null;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);

  constructor(clock: Clock, dialer: LinuxDialer | null) {
    this.#nowMs = clock.nowMs;
    this.#resolver = resolverOf(clock);
    this.#dialer = dialer;
  }

  open(init: ByteStreamInit, listener: ByteStreamListener): ByteStream {
    const { host, port, link, first, alpn = ['http/1.1'] } = init;
    const stream = new NodeStream(listener);
    const callback = (length: number, buffer: Uint8Array): boolean => {
      stream.deliver(buffer as Buffer, length, this.#nowMs());
      return true;
    };
    const reading = { onread: { buffer: this.#buffer, callback } };
    if (link === null) {
      const socket = connectByName(this.#resolver, { host, port }, (to) => connectPlainly({ ...to, ...reading }), stream);
      stream.begin(socket, 'connect', first);
      return stream;
    }
    const tlsOptions = { host, ...tlsOptionsFor(link, host), ALPNProtocols: [...alpn] };
    const socket = connectByName(this.#resolver, { host, port }, (to) => connectSafely({ ...to, ...reading, ...tlsOptions }), stream);
    reportHandshake(link, socket);
    stream.begin(socket, 'secureConnect', first);
    socket.on('error', (error: ConnectError) => {
      // Use the last match: a machine without IPv6 reports the same error for an IPv6 address, which is tried first.
      const address = (error.errors ?? [error]).findLast(({ code }) => code === 'EADDRNOTAVAIL')?.address;
      if (address !== undefined) void this.#openFromOtherSource(stream, { ...init, host: address }, tlsOptions);
    });
    return stream;
  }

  /** `host` is an IP literal. */
  async #openFromOtherSource(
    stream: NodeStream,
    { host, port, link, first }: ByteStreamInit,
    tlsOptions: ConnectionOptions,
  ): Promise<void> {
    if (this.#dialer === null) return;
    stream.detachSocket();
    await this.#dialer.findSources(host, port);
    if (stream.isOver) return;
    const dialed = this.#dialer.dial(host, port);
    if (dialed instanceof Error) return stream.end();
    // Node owns the descriptor from here on. It cannot use the shared buffer for TLS over an existing socket.
    const socket = connectSafely({ ...tlsOptions, socket: new Socket({ fd: dialed.fd }) });
    if (link !== null) reportHandshake(link, socket);
    socket.once('close', () => dialed.sources.release(dialed.source));
    socket.on('data', (bytes: Buffer) => stream.deliver(bytes, bytes.length, this.#nowMs()));
    stream.begin(socket, 'secureConnect', first);
  }
}

class NodeStream implements ByteStream {
  readonly #listener: ByteStreamListener;
  #socket: Socket | null = null;
  #error: Error | null = null;
  #isOver = false;
  isConnected = false;
  server: string | undefined;
  local: string | undefined;

  constructor(listener: ByteStreamListener) {
    this.#listener = listener;
  }

  begin(socket: Socket, ready: 'connect' | 'secureConnect', first: Buffer): void {
    this.#socket = socket;
    this.#error = null;
    socket.setNoDelay(true);
    socket.once('connect', () => {
      this.local = localAddressOf(socket);
    });
    socket.once(ready, () => {
      this.isConnected = true;
      // TLS over an existing socket has no `connect` event.
      this.local ??= localAddressOf(socket);
      socket.write(first);
    });
    socket.on('error', (error) => {
      this.#error = error;
    });
    socket.once('end', () => this.end());
    socket.once('close', () => this.#socket === socket && this.end());
    // Without this, the end of the stream is not detected.
    socket.resume();
  }

  deliver(buffer: Buffer, length: number, atMs: number): void {
    if (!this.#isOver) this.#listener.onBytes(buffer.subarray(0, length), atMs);
  }

  /** Detaches the socket, so that its close does not end the stream before the replacement is opened. */
  detachSocket(): void {
    this.#socket = null;
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#socket?.destroy();
    this.#listener.onEnd(this.#error);
  }

  onServer(address: string | undefined): void {
    this.server = address;
  }

  get isOver(): boolean {
    return this.#isOver;
  }
  get bufferedBytes(): number {
    return this.#socket?.writableLength ?? 0;
  }
  write(bytes: Buffer): void {
    if (!this.#isOver) this.#socket?.write(bytes);
  }
  finish(): void {
    this.#socket?.end();
  }
  destroy(): void {
    this.#isOver = true;
    this.#socket?.destroy();
  }
}
