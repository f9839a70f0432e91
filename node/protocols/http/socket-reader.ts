// Reads socket data into one buffer that all sockets of the process share, because allocating a buffer per read is the
// main cost of reading (tools/bench/web/hls-density.ts). The bytes are valid only until the listener returns.

import type { OnReadOpts, Socket } from 'node:net';

/** Filled by one socket at a time. */
const sharedBuffer = Buffer.allocUnsafe(256 * 1024);
/** Creating a view costs as much as parsing a small response, and consecutive reads often have the same length. */
let lastView = sharedBuffer;

export class SocketReader {
  readonly #buffer: Buffer;
  #usesOnRead = false;
  #listener: ((bytes: Buffer) => void) | null = null;
  /** Data that arrived before a listener was attached. */
  #pendingChunks: Buffer[] = [];

  /** `bytesMax` is the maximum size of one read. */
  constructor(bytesMax = sharedBuffer.length) {
    this.#buffer = bytesMax === sharedBuffer.length ? sharedBuffer : sharedBuffer.subarray(0, bytesMax);
  }

  /** True if the size of a read is limited, which needs one of Node's sockets. */
  get isLimited(): boolean {
    return this.#buffer !== sharedBuffer;
  }

  /** Returns the function to which a socket that is about to be created passes its data. */
  receiver(): (bytes: Buffer) => void {
    this.#usesOnRead = true;
    return (bytes) => {
      if (this.#listener === null) this.#pendingChunks.push(Buffer.from(bytes));
      else this.#listener(bytes);
    };
  }

  /** Returns the `onread` option for a socket that is about to be created. */
  options(): OnReadOpts {
    const receive = this.receiver();
    const callback = (length: number): true => {
      if (lastView.length !== length) lastView = sharedBuffer.subarray(0, length);
      receive(lastView);
      return true;
    };
    return { buffer: this.#buffer, callback };
  }

  /** A socket that was created without these options delivers ordinary 'data' events instead. */
  listen(socket: Socket, listener: (bytes: Buffer) => void): void {
    if (!this.#usesOnRead) return void socket.on('data', listener);
    this.#listener = listener;
    for (const bytes of this.#pendingChunks.splice(0)) listener(bytes);
  }
}
