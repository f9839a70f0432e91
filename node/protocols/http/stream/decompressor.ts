// Decompresses a body while it arrives. zlib works on another thread, so the chunks wait in a queue with their arrival
// times, and the wait does not count against the target.

import type { Transform } from 'node:stream';
import { createBrotliDecompress, createGunzip, createInflate, createInflateRaw, createZstdDecompress } from 'node:zlib';

const DECOMPRESSORS: Readonly<Record<string, (firstByte: number) => Transform>> = {
  gzip: () => createGunzip(),
  'x-gzip': () => createGunzip(),
  // Many servers omit the zlib header.
  deflate: (firstByte) => (firstByte % 16 === 8 ? createInflate() : createInflateRaw()),
  br: () => createBrotliDecompress(),
  zstd: () => createZstdDecompress(),
};

export const canDecompress = (coding: string): boolean => Object.hasOwn(DECOMPRESSORS, coding);

export interface DecompressorListener {
  onData(bytes: Buffer, atMs: number): void;
  onError(error: NodeJS.ErrnoException): void;
}

export class Decompressor {
  readonly #coding: string;
  readonly #listener: DecompressorListener;
  #transform: Transform | null = null;
  /** Arrival times of the chunks that are not yet decompressed, oldest first. */
  readonly #arrivalsMs: number[] = [];
  #lastArrivalMs = 0;

  constructor(coding: string, listener: DecompressorListener) {
    this.#coding = coding;
    this.#listener = listener;
  }

  get queuedBytes(): number {
    return this.#transform?.writableLength ?? 0;
  }

  write(bytes: Buffer, atMs: number): void {
    if (bytes.length === 0) return;
    this.#transform ??= (DECOMPRESSORS[this.#coding] as (firstByte: number) => Transform)(bytes[0] as number)
      .on('data', (plain: Buffer) => this.#listener.onData(plain, this.#arrivalsMs[0] ?? this.#lastArrivalMs))
      .on('error', (error) => this.#listener.onError(error));
    this.#arrivalsMs.push(atMs);
    this.#lastArrivalMs = atMs;
    // The bytes are copied, because the connection owns the buffer.
    this.#transform.write(Buffer.from(bytes), () => this.#arrivalsMs.shift());
  }

  /** Calls `done` after the last data or the error. */
  end(done: () => void): void {
    if (this.#transform === null || this.#transform.closed) done();
    else this.#transform.once('close', done).end();
  }

  destroy(): void {
    this.#transform?.destroy();
  }
}
