// The byte stream that `dial` returns, and the base of the layers that it is built from. An idle stream keeps no buffer.

import type { Socket } from 'node:net';
import type { StreamTiming } from './stream-timing.ts';

export interface SocketAddress {
  readonly host: string;
  readonly port: number;
}

/** A string has one character for each byte. */
export type StreamData = Buffer | string;

/** No method is called synchronously from a method of the stream, or after `destroy`. */
export interface StreamListener {
  /** All layers are ready. `protocol` is the result of ALPN, or empty. */
  onOpen?(protocol: string): void;
  /** `bytes` is valid only during the call. `atMs` is the time at which the kernel received them, or a later one (`timing.isExact`). */
  onBytes(bytes: Buffer, atMs: number): void;
  /**
   * After an error, the listener must destroy the stream at once. Null means that the peer has closed its side of an open
   * stream, which stays writable. If a write then fails, this method is called again.
   */
  onEnd(error: NodeJS.ErrnoException | null): void;
  /** Returns how many of the next bytes are only counted. `onBytes` may then receive their number with arbitrary content. */
  discardableBytes?(): number | undefined;
}

/** Until the stream is open, only `write` and `destroy` may be called. */
export interface ByteStream {
  /** True from `onOpen` on. */
  readonly isConnected: boolean;
  /** False once a write has failed. The error is reported after the bytes that arrived before it. */
  readonly isWritable: boolean;
  /** Known from the end of the TCP handshake until `destroy`. Reading it can cost a system call. */
  readonly local: SocketAddress | undefined;
  /** Bytes written that the network has not accepted yet. */
  readonly bufferedBytes: number;
  /** Known from `onOpen` on. */
  readonly timing: StreamTiming;
  /** Set if the stream is one of Node's sockets and does not change its bytes, so that node:tls can take it over. */
  readonly nodeSocket?: Socket | undefined;
  /** The stream may keep the buffer, so the caller must not change it. */
  write(data: StreamData): void;
  /** Returns how many of the bytes the kernel has accepted at once. It keeps no buffer and calls no listener. The rest needs `write`. */
  tryWrite?(data: StreamData): number;
  /** Calls back in a later turn of the event loop, when nothing is buffered and no write has failed. It replaces an earlier callback. */
  whenDrained(callback: () => void): void;
  /** Closes this side after the buffered bytes. */
  finish(): void;
  setPaused(isPaused: boolean): void;
  /** Lets received bytes wait for up to this long, so that one wake-up serves many streams. */
  batchReads(intervalMs: number): void;
  destroy(): void;
}

export type StreamOpener = (listener: StreamListener) => ByteStream;

/** Above this, a writer should wait for `whenDrained`. */
export const HIGH_WATER_BYTES = 64 * 1024;

/** A stream on top of another one. It passes everything on, and keeps what is written before it is open. */
export abstract class Layer implements ByteStream, StreamListener {
  isConnected = false;
  timing!: StreamTiming;
  protected isDestroyed = false;
  protected inner: ByteStream | null = null;
  protected readonly listener: StreamListener;
  #early: { readonly writes: StreamData[]; bytes: number } | null = null;

  constructor(listener: StreamListener) {
    this.listener = listener;
  }

  get isWritable(): boolean {
    return this.inner?.isWritable !== false;
  }
  get local(): SocketAddress | undefined {
    return this.inner?.local;
  }
  get bufferedBytes(): number {
    return this.#early?.bytes ?? this.inner?.bufferedBytes ?? 0;
  }

  write(data: StreamData): void {
    if (this.isConnected) return this.send(data);
    this.#early ??= { writes: [], bytes: 0 };
    this.#early.writes.push(data);
    this.#early.bytes += data.length;
  }
  whenDrained(callback: () => void): void {
    this.inner?.whenDrained(callback);
  }
  finish(): void {
    this.inner?.finish();
  }
  setPaused(isPaused: boolean): void {
    this.inner?.setPaused(isPaused);
  }
  batchReads(intervalMs: number): void {
    this.inner?.batchReads(intervalMs);
  }
  destroy(): void {
    this.isDestroyed = true;
    this.inner?.destroy();
  }

  onBytes(bytes: Buffer, atMs: number): void {
    this.listener.onBytes(bytes, atMs);
  }
  onEnd(error: NodeJS.ErrnoException | null): void {
    this.listener.onEnd(error);
  }

  protected send(data: StreamData): void {
    this.inner?.write(data);
  }

  protected open(protocol = ''): void {
    const writes = this.#early?.writes ?? [];
    this.#early = null;
    this.isConnected = true;
    this.timing ??= (this.inner as ByteStream).timing;
    for (const data of writes) this.send(data);
    this.listener.onOpen?.(protocol);
  }
}
