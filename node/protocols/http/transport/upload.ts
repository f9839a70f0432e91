// Writes a large request body in slices, each after the previous one was accepted. Node counts bytes as written when they
// are queued, so a body that is queued at once would count in full even if the server rejects it at its first bytes.

import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { descriptorOf } from '../../../base/fast-paths/socket-handle.ts';
import type { RequestBody } from '../types.ts';

/** The initial send buffer of Linux. A body up to this size is accepted by one write, so it needs no `Upload`. */
export const SMALL_BODY_BYTES_MAX = 16 * 1024;
/** The most by which the bytes that count as sent exceed those that the kernel has accepted. */
const SLICE_BYTES = 256 * 1024;
const READ_BYTES = 64 * 1024;

export interface UploadListener {
  /** Called after each write. */
  onUploadWrite(): void;
  /** Called before the socket reports a failed write, with the bytes that had arrived but were not read yet. */
  onUploadFailed(socket: Socket, unread: Buffer, code: string | undefined): void;
}

export class Upload {
  readonly #socket: Socket;
  readonly #listener: UploadListener;
  /** What has not been passed to the socket yet. */
  readonly #chunks: Buffer[];

  constructor(socket: Socket, body: RequestBody, listener: UploadListener) {
    this.#socket = socket;
    this.#listener = listener;
    this.#chunks = typeof body === 'string' ? [Buffer.from(body)] : [body].flat();
  }

  get isComplete(): boolean {
    return this.#chunks.length === 0 && this.#socket.writableLength === 0;
  }

  start(head: string): void {
    this.#socket.cork();
    this.#socket.write(head, 'latin1');
    this.#write(SLICE_BYTES);
    this.#socket.uncork();
  }

  /** Queues the rest at once, so that another request can be written after it. */
  flush(): void {
    this.#write(Number.POSITIVE_INFINITY);
  }

  #write(bytesMax: number): void {
    if (this.#chunks.length === 0 || this.#socket.destroyed) return;
    this.#socket.cork();
    for (let room = bytesMax; room > 0 && this.#chunks.length > 0; ) {
      const chunk = this.#chunks.shift() as Buffer;
      const slice = chunk.subarray(0, room);
      if (slice.length < chunk.length) this.#chunks.unshift(chunk.subarray(slice.length));
      room -= slice.length;
      this.#socket.write(slice, room === 0 || this.#chunks.length === 0 ? this.#onWritten : undefined);
    }
    this.#socket.uncork();
  }

  readonly #onWritten = (error?: NodeJS.ErrnoException | null): void => {
    if (error) return this.#listener.onUploadFailed(this.#socket, readUnread(this.#socket), error.code);
    this.#write(SLICE_BYTES);
    this.#listener.onUploadWrite();
  };
}

/**
 * Node closes a socket whose write has failed without reading it, although the response that explains the failure may be
 * waiting there. Nothing can be recovered below TLS.
 */
function readUnread(socket: Socket): Buffer {
  const fd = descriptorOf(socket);
  const chunks: Buffer[] = [];
  try {
    while (fd >= 0 && !('encrypted' in socket)) {
      const buffer = Buffer.allocUnsafe(READ_BYTES);
      const length = readSync(fd, buffer);
      if (length === 0) break;
      chunks.push(buffer.subarray(0, length));
    }
  } catch {
    // The socket reports its own error.
  }
  return Buffer.concat(chunks);
}
