// A TCP connection over an endpoint's impaired link. The handshake, the data, the close and any error of the real socket
// all cross the link in order, so TLS and every protocol above it pay their own round trips. Each direction holds at
// most a window of data, and then applies back-pressure to the writer or to the target.

import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import type { ImpairedLink } from '../../api/impaired-link.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { connectByName } from '../dns/connect-by-name.ts';
import { resolverOf } from '../dns/resolver.ts';
import { ImpairedStream } from './impaired-stream.ts';

/** The payload of a full Ethernet frame. Loss applies to each segment. */
const SEGMENT_BYTES = 1460;
/** TCP's initial window (RFC 6928). */
const WINDOW_BYTES_MIN = 10 * SEGMENT_BYTES;
/** Bounds the memory of a connection, and thus its rate: 28 Mbit/s at a delay of 300 ms. */
export const WINDOW_BYTES_MAX = 1024 * 1024;
/** A closed connection waits this long for the link to carry its close, as in Linux (tcp_fin_timeout). */
const LINGER_MS = 60_000;
const NO_BYTES = new Uint8Array();

type Callback = (error?: Error | null) => void;

interface Sink {
  readonly write: (bytes: Uint8Array) => void;
  readonly isFull: () => boolean;
}

/** One direction of a connection. */
class Flow {
  readonly #link: ImpairedLink;
  readonly #side: 'up' | 'down';
  readonly #sink: Sink;
  readonly #stream: ImpairedStream;
  /** What the window has not admitted yet. An item without bytes is a signal, whose callback is due on arrival. */
  #waiting: { bytes: Uint8Array; readonly callback: () => void }[] = [];
  readonly #signalsInFlight: (() => void)[] = [];
  #isPumping = false;

  constructor(link: ImpairedLink, side: 'up' | 'down', sink: Sink) {
    this.#link = link;
    this.#side = side;
    this.#sink = sink;
    this.#stream = new ImpairedStream({
      clock: link.clock,
      direction: () => link[side],
      deliver: (bytes) => {
        this.#deliver(bytes);
        this.pump();
      },
    });
  }

  /** Calls back when the last byte has entered the link. */
  send(bytes: Uint8Array, callback: () => void): void {
    this.#waiting.push({ bytes, callback });
    this.pump();
  }

  /** Sends a segment without data, such as a SYN or a FIN. */
  signal(onArrival: () => void): void {
    this.send(NO_BYTES, onArrival);
  }

  /** Call this when the sink has room again. */
  pump(): void {
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      while (this.#sendNext());
    } finally {
      this.#isPumping = false;
    }
  }

  discardWaiting(): void {
    this.#waiting = [];
  }

  close(): void {
    this.discardWaiting();
    this.#stream.close();
  }

  #sendNext(): boolean {
    const [next] = this.#waiting;
    const direction = this.#link[this.#side];
    // A larger window would only lengthen the queue, in which the endpoint's other connections wait too.
    const windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, direction?.capacityBytes ?? WINDOW_BYTES_MAX));
    if (next === undefined || this.#sink.isFull() || this.#stream.queuedBytes >= windowBytes) return false;
    const isClear = direction === null && !this.#stream.isBusy;
    const bytes = isClear ? next.bytes : next.bytes.subarray(0, SEGMENT_BYTES);
    next.bytes = next.bytes.subarray(bytes.length);
    const isLast = next.bytes.length === 0;
    if (isLast) this.#waiting.shift();
    if (bytes.length === 0) this.#signalsInFlight.push(next.callback);
    if (isClear) this.#deliver(bytes);
    else this.#stream.carry(bytes, 0, bytes.length, this.#link.clock.nowMs());
    if (isLast && bytes.length > 0) next.callback();
    return true;
  }

  #deliver(bytes: Uint8Array): void {
    if (bytes.length === 0) this.#signalsInFlight.shift()?.();
    else this.#sink.write(bytes);
  }
}

class ImpairedSocket extends Duplex {
  connecting = true;
  bytesRead = 0;
  bytesWritten = 0;
  readonly #link: ImpairedLink;
  readonly #up: Flow;
  readonly #down: Flow;
  /** Null until the SYN has crossed the link, so the target sees nothing of an endpoint that is offline. */
  #socket: Socket | null = null;
  #isReaderFull = false;
  #hasPeerEnded = false;
  #timeout: TimerEntry | null = null;

  constructor(link: ImpairedLink, host: string, port: number) {
    super({ allowHalfOpen: true });
    this.#link = link;
    this.#up = new Flow(link, 'up', {
      write: (bytes) => this.#socket?.write(bytes),
      isFull: () => this.#socket?.writableNeedDrain === true,
    });
    this.#down = new Flow(link, 'down', {
      write: (bytes) => {
        this.bytesRead += bytes.length;
        this.#isReaderFull = !this.push(bytes);
      },
      isFull: () => this.#isReaderFull,
    });
    this.#up.signal(() => this.#connect(host, port));
  }

  get localAddress(): string | undefined {
    return this.#socket?.localAddress;
  }

  get localPort(): number | undefined {
    return this.#socket?.localPort;
  }

  #connect(host: string, port: number): void {
    const socket = connectByName(resolverOf(this.#link.clock), { host, port }, (to) =>
      connect({ ...to, noDelay: true, allowHalfOpen: true }),
    );
    this.#socket = socket;
    const relay = (event: string, onArrival: (error: Error) => void): void =>
      void socket.on(event, (error: Error) => this.#down.signal(() => onArrival(error)));
    relay('connect', () => {
      this.connecting = false;
      this.emit('connect');
    });
    relay('end', () => {
      this.#hasPeerEnded = true;
      this.push(null);
    });
    relay('error', (error) => this.destroy(error));
    socket.on('drain', () => this.#up.pump());
    socket.on('data', (bytes: Buffer) => {
      socket.pause();
      if (!this.destroyed) this.#down.send(bytes, () => socket.resume());
    });
  }

  override _read(): void {
    this.#isReaderFull = false;
    this.#down.pump();
  }

  override _write(bytes: Buffer, encoding: BufferEncoding, callback: Callback): void {
    if (this.connecting) return void this.once('connect', () => this._write(bytes, encoding, callback));
    this.bytesWritten += bytes.length;
    // After a FIN, the result of a write tells an HTTP client whether the target had received its request.
    if (this.#hasPeerEnded) this.#up.signal(() => this.#socket?.write(bytes, callback));
    else if (bytes.length === 0) callback();
    else this.#up.send(bytes, callback);
  }

  override _final(callback: Callback): void {
    this.#up.signal(() => this.#socket?.end());
    callback();
  }

  override _destroy(error: Error | null, callback: Callback): void {
    const { clock, isCut } = this.#link;
    const socket = this.#socket;
    const release = (): void => {
      this.#up.close();
      socket?.destroy();
    };
    this.setTimeout(0);
    this.#down.close();
    if (isCut || socket === null || socket.destroyed) release();
    else {
      const linger = clock.at(clock.nowMs() + LINGER_MS, release);
      socket.unref().once('close', () => clock.cancel(linger));
      this.#up.discardWaiting();
      this.#up.signal(release);
    }
    callback(error);
  }

  setNoDelay(): this {
    return this;
  }

  /** Unlike the timeout of Node's sockets, this one is not restarted by traffic. Zero cancels it. */
  readonly setTimeout: (ms: number) => this = (ms) => {
    const { clock } = this.#link;
    if (this.#timeout !== null) clock.cancel(this.#timeout);
    this.#timeout = ms === 0 ? null : clock.at(clock.nowMs() + ms, () => this.emit('timeout'));
    return this;
  };
}

/** The result has the part of a socket's interface that TLS and the HTTP and WebSocket clients use. It delivers 'data' events. */
export const connectImpaired = (link: ImpairedLink, { host, port }: { readonly host: string; readonly port: number }): Socket =>
  new ImpairedSocket(link, host, port) as unknown as Socket;
