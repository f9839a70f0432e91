// TCP streams on Node's own sockets, for TLS and for platforms without direct system calls. All streams of a process
// read into one buffer instead of allocating one per read. When the default source address has no free port, the
// connection is made from another address by system calls, because Node's `localAddress` would reserve the port for all
// targets.

import { connect as connectPlainly, Socket } from 'node:net';
import { type ConnectionOptions, connect as connectSafely } from 'node:tls';
import { safelyTo } from '../http/dial.ts';
import type { Dialler } from './dial-linux.ts';
import type { Stream, StreamInit, StreamListener, Streams } from './stream.ts';

const BUFFER_BYTES = 65_536;

/** For a name with several addresses, `errors` has one entry per address. */
type ConnectError = Error & { readonly code?: string; readonly address?: string; readonly errors?: readonly ConnectError[] };

export class NodeStreams implements Streams {
  readonly #nowMs: () => number;
  readonly #dialler: Dialler | null;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);

  constructor(nowMs: () => number, dialler: Dialler | null) {
    this.#nowMs = nowMs;
    this.#dialler = dialler;
  }

  open(init: StreamInit, listener: StreamListener): Stream {
    const { host, port, link, first } = init;
    const stream = new NodeStream(listener);
    const callback = (length: number, buffer: Uint8Array): boolean => {
      stream.take(buffer as Buffer, length, this.#nowMs());
      return true;
    };
    const place = { host, port, onread: { buffer: this.#buffer, callback } };
    if (link === null) {
      stream.begin(connectPlainly(place), 'connect', first);
      return stream;
    }
    const safely = { host, ...safelyTo(link, host), ALPNProtocols: ['http/1.1'] };
    const socket = connectSafely({ ...place, ...safely });
    stream.begin(socket, 'secureConnect', first);
    socket.on('error', (error: ConnectError) => {
      // Use the last match: a machine without IPv6 reports the same error for an IPv6 address, which is tried first.
      const address = (error.errors ?? [error]).findLast(({ code }) => code === 'EADDRNOTAVAIL')?.address;
      if (address !== undefined) void this.#openFromAnother(stream, { ...init, host: address }, safely);
    });
    return stream;
  }

  /** `host` is an IP literal. */
  async #openFromAnother(stream: NodeStream, { host, port, first }: StreamInit, safely: ConnectionOptions): Promise<void> {
    if (this.#dialler === null) return;
    stream.forgetSocket();
    await this.#dialler.findSources(host, port);
    if (stream.isOver) return;
    const way = this.#dialler.dial(host, port, []);
    if (way instanceof Error) return stream.end();
    // Node owns the descriptor from here on. It cannot use the shared buffer for TLS over an existing socket.
    const socket = connectSafely({ ...safely, socket: new Socket({ fd: way.fd }) });
    socket.once('close', () => way.sources.release(way.source));
    socket.on('data', (bytes: Buffer) => stream.take(bytes, bytes.length, this.#nowMs()));
    stream.begin(socket, 'secureConnect', first);
  }
}

class NodeStream implements Stream {
  readonly #listener: StreamListener;
  #socket: Socket | null = null;
  #error: Error | null = null;
  #isOver = false;
  isConnected = false;

  constructor(listener: StreamListener) {
    this.#listener = listener;
  }

  begin(socket: Socket, ready: 'connect' | 'secureConnect', first: Buffer): void {
    this.#socket = socket;
    this.#error = null;
    socket.setNoDelay(true);
    socket.once(ready, () => {
      this.isConnected = true;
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

  take(buffer: Buffer, length: number, atMs: number): void {
    if (!this.#isOver) this.#listener.onBytes(buffer.subarray(0, length), atMs);
  }

  /** Detaches the socket, so that its close does not end the stream before the replacement is opened. */
  forgetSocket(): void {
    this.#socket = null;
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#socket?.destroy();
    this.#listener.onEnd(this.#error);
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
