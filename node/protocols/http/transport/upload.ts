// Writes a large request body in slices, each after the previous one was accepted. Bytes count as sent when they are written,
// so a body that is written at once would count in full even if the server rejects it at its first bytes.

import type { RequestBody } from '../types.ts';
import type { HttpSocket } from './sockets.ts';

/** The initial send buffer of Linux. A body up to this size is accepted by one write, so it needs no `Upload`. */
export const SMALL_BODY_BYTES_MAX = 16 * 1024;
/** The most by which the bytes that count as sent exceed those that the kernel has accepted. */
const SLICE_BYTES = 256 * 1024;

export const requestChunks = (head: string, body: RequestBody): Buffer[] => [
  Buffer.from(head, 'latin1'),
  ...(typeof body === 'string' ? [Buffer.from(body)] : [body].flat()),
];

export class Upload {
  readonly #socket: HttpSocket;
  /** What has not been passed to the socket yet. */
  readonly #chunks: Buffer[];

  constructor(socket: HttpSocket, chunks: Buffer[]) {
    this.#socket = socket;
    this.#chunks = chunks;
    this.#writeSlice();
  }

  get isComplete(): boolean {
    return this.#chunks.length === 0 && this.#socket.stream.bufferedBytes === 0;
  }

  /** Writes the rest at once, so that another request can be written after it. */
  flush(): void {
    for (const chunk of this.#chunks.splice(0)) this.#socket.write(chunk);
  }

  #writeSlice(): void {
    for (let room = SLICE_BYTES; room > 0 && this.#chunks.length > 0;) {
      const chunk = this.#chunks.shift() as Buffer;
      const slice = chunk.subarray(0, room);
      if (slice.length < chunk.length) this.#chunks.unshift(chunk.subarray(slice.length));
      room -= slice.length;
      this.#socket.write(slice);
    }
    if (this.#chunks.length > 0) this.#socket.stream.whenDrained(() => this.#writeSlice());
  }
}
