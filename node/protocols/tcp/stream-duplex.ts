// Presents a byte stream as a Duplex, for libraries that need one of Node's sockets. It emits 'connect' when it can be used.

import { Duplex } from 'node:stream';
import type { ByteStream, StreamListener, StreamOpener } from './stream.ts';

type Callback = (error?: Error | null) => void;

export class StreamDuplex extends Duplex implements StreamListener {
  readonly stream: ByteStream;
  /** The arrival time of the latest bytes. */
  arrivedMs = Number.NaN;
  #hasPeerEnded = false;

  constructor(open: StreamOpener) {
    super({ allowHalfOpen: true });
    this.stream = open(this);
  }

  onOpen(): void {
    this.emit('connect');
  }

  onBytes(bytes: Buffer, atMs: number): void {
    this.arrivedMs = atMs;
    if (!this.push(Buffer.from(bytes))) this.stream.setPaused(true);
  }

  onEnd(error: Error | null): void {
    this.#hasPeerEnded = true;
    if (error === null) this.push(null);
    else this.destroy(error);
  }

  override _read(): void {
    if (this.stream.isConnected) this.stream.setPaused(false);
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, callback: Callback): void {
    this.stream.write(bytes);
    // After the peer's end, the writer may want to know whether the write succeeds.
    if (this.stream.bufferedBytes === 0 && !this.#hasPeerEnded) callback();
    else this.stream.whenDrained(callback);
  }

  override _writev(chunks: { chunk: Buffer }[], callback: Callback): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), 'binary', callback);
  }

  override _final(callback: Callback): void {
    this.stream.finish();
    callback();
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.stream.destroy();
    callback(error);
  }
}
