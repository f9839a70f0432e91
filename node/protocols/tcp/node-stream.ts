// The portable back end, on Node's sockets. It also adapts sockets that a server has accepted, and those of node:tls.

import { readSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { TimerEntry } from '../../base/clock.ts';
import { descriptorOf } from '../../base/fast-paths/socket-handle.ts';
import type { TcpInit } from './dial-init.ts';
import { KEEP_ALIVE_MS, KEEP_ALIVE_PROBES_MAX, KEEP_ALIVE_START_MS } from './keep-alive.ts';
import type { ByteStream, SocketAddress, StreamData, StreamListener } from './stream.ts';
import { StreamTiming } from './stream-timing.ts';

/** All sockets read into this buffer, because allocating one for each read is the main cost of reading. */
const sharedBuffer = Buffer.allocUnsafeSlow(256 * 1024);

export function connectNodeStream({ host, port, clock, from, readBytesMax }: TcpInit, listener: StreamListener): ByteStream {
  const callback = (length: number): true => {
    stream.deliver(sharedBuffer.subarray(0, length));
    return true;
  };
  const onread = { buffer: sharedBuffer.subarray(0, readBytesMax), callback };
  const socket = connect({ host, port, localAddress: from?.host, localPort: from?.port, noDelay: true, onread });
  const stream = new NodeStream(socket, clock, listener);
  return stream;
}

export class NodeStream implements ByteStream {
  readonly nodeSocket: Socket;
  readonly timing: StreamTiming;
  isConnected = false;
  isWritable = true;
  local: SocketAddress | undefined;
  readonly #clock: TcpInit['clock'];
  readonly #listener: StreamListener;
  #keepAliveTimer: TimerEntry | null = null;
  #isOver = false;
  #pendingWrites = 0;
  #onDrained: (() => void) | null = null;

  constructor(socket: Socket, clock: TcpInit['clock'], listener: StreamListener) {
    this.nodeSocket = socket;
    this.timing = new StreamTiming(clock.nowMs());
    this.#clock = clock;
    this.#listener = listener;
    socket.allowHalfOpen = true;
    socket.on('data', (bytes: Buffer) => this.deliver(bytes));
    socket.on('end', () => this.#isOver || listener.onEnd(null));
    socket.on('error', (error) => this.#isOver || listener.onEnd(error));
    if (!socket.connecting) this.#markConnected();
    else
      socket.once('connect', () => {
        this.#markConnected();
        this.timing.noteArrival(clock.nowMs(), false);
        listener.onOpen?.('');
      });
  }

  get bufferedBytes(): number {
    return this.nodeSocket.writableLength;
  }

  deliver(bytes: Buffer): void {
    if (this.#isOver) return;
    const atMs = this.#clock.nowMs();
    this.timing.noteArrival(atMs, false);
    this.#listener.onBytes(bytes, atMs);
  }

  write(data: StreamData): void {
    this.timing.writtenMs = this.#clock.nowMs();
    if (!this.nodeSocket.writable) return;
    this.#pendingWrites++;
    this.nodeSocket.write(data, 'latin1', this.#onWritten);
  }

  whenDrained(callback: () => void): void {
    this.#onDrained = callback;
    this.#reportDrained();
  }

  finish(): void {
    this.nodeSocket.end();
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.nodeSocket.pause();
    else this.nodeSocket.resume();
  }

  batchReads(): void {}

  destroy(): void {
    this.#isOver = true;
    if (this.#keepAliveTimer !== null) this.#clock.cancel(this.#keepAliveTimer);
    this.nodeSocket.destroy();
  }

  #markConnected(): void {
    const { localAddress: host, localPort: port } = this.nodeSocket;
    this.isConnected = true;
    if (host !== undefined && port !== undefined) this.local = { host, port };
    this.#keepAliveTimer = this.#clock.at(this.#clock.nowMs() + KEEP_ALIVE_START_MS, () => this.#startKeepAlive());
  }

  /** By default, Node repeats a probe every second, so that an outage of ten seconds would end the connection. */
  #startKeepAlive(): void {
    this.#keepAliveTimer = null;
    this.nodeSocket.setKeepAlive(true, KEEP_ALIVE_MS, KEEP_ALIVE_MS, KEEP_ALIVE_PROBES_MAX);
  }

  readonly #onWritten = (error?: Error | null): void => {
    this.#pendingWrites--;
    if (!error) return this.#reportDrained();
    this.isWritable = false;
    this.#readRest();
  };

  #reportDrained(): void {
    const callback = this.#onDrained;
    if (callback === null || this.#pendingWrites > 0) return;
    this.#onDrained = null;
    setImmediate(() => this.#isOver || !this.isWritable || callback());
  }

  /**
   * Node closes a socket whose write has failed without reading it, although the response that explains the failure may be
   * waiting there. Nothing can be recovered below node:tls.
   */
  #readRest(): void {
    const fd = 'encrypted' in this.nodeSocket ? -1 : descriptorOf(this.nodeSocket);
    for (let length = 1; length > 0 && fd >= 0 && !this.#isOver;) {
      try {
        length = readSync(fd, sharedBuffer);
      } catch {
        // The socket reports its own error.
        return;
      }
      if (length > 0) this.deliver(sharedBuffer.subarray(0, length));
    }
  }
}
