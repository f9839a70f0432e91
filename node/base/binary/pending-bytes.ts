// Holds the incomplete message at the end of what a stream has delivered. Its capacity doubles, so that a message received
// byte by byte still takes linear time. Memory use follows the bytes received, and an idle stream uses none.

import { bufferOf } from '../byte-source.ts';

const EMPTY_BUFFER = Buffer.alloc(0);

export class PendingBytes {
  length = 0;
  #buffer = EMPTY_BUFFER;

  /** Returns the pending bytes followed by `chunk`. The caller must pass what it has not consumed to `keep`. */
  join(chunk: Uint8Array): Buffer {
    if (this.length === 0) return bufferOf(chunk);
    const length = this.length + chunk.length;
    if (length > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], Math.max(length, this.#buffer.length * 2));
    this.#buffer.set(chunk, this.length);
    this.length = length;
    return this.#buffer.subarray(0, length);
  }

  /** Keeps `joined` from the offset `from` on. */
  keep(joined: Buffer, from: number): void {
    if (from === joined.length) this.#buffer = EMPTY_BUFFER;
    else if (this.length === 0) this.#buffer = Buffer.copyBytesFrom(joined, from);
    else if (from > 0) joined.copy(this.#buffer, 0, from);
    this.length = joined.length - from;
  }
}
