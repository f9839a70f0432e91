// A slab allocator for copies of delayed packets. One buffer is divided into reusable cells of a few sizes, so that
// storing a packet creates no garbage. The buffer grows to the peak demand, up to a limit.

import { copyInto } from './tables.ts';

export const NO_ROOM = -1;
/** Exceeds the largest received packet, including SRTP overhead. */
export const CELL_BYTES_MAX = 2_304;
const STEP_BYTES = 256;
const INITIAL_BYTES = 64 * 1024;
/** Two seconds at 1 Gbit/s. */
const BYTES_MAX = 256 * 1024 * 1024;

const sizeClassOf = (length: number): number => Math.max(1, Math.ceil(length / STEP_BYTES));

export class PacketCells {
  #bytes = Buffer.alloc(0);
  #used = 0;
  /** Head of the free list for each size. Each free cell starts with the offset of the next. */
  readonly #free = new Int32Array(sizeClassOf(CELL_BYTES_MAX) + 1).fill(NO_ROOM);

  /** Copies bytes[start, end) and returns the cell, or NO_ROOM. */
  store(bytes: Uint8Array, start: number, end: number): number {
    if (end - start > CELL_BYTES_MAX) return NO_ROOM;
    const sizeClass = sizeClassOf(end - start);
    let cell = this.#free[sizeClass] as number;
    if (cell === NO_ROOM) cell = this.#allocate(sizeClass * STEP_BYTES);
    else this.#free[sizeClass] = this.#bytes.readInt32LE(cell);
    // Unlike `set`, `copy` needs no subarray view.
    if (cell !== NO_ROOM) Buffer.prototype.copy.call(bytes, this.#bytes, cell, start, end);
    return cell;
  }

  read(cell: number, length: number, into: Uint8Array): void {
    this.#bytes.copy(into, 0, cell, cell + length);
  }

  free(cell: number, length: number): void {
    const sizeClass = sizeClassOf(length);
    this.#bytes.writeInt32LE(this.#free[sizeClass] as number, cell);
    this.#free[sizeClass] = cell;
  }

  #allocate(cellBytes: number): number {
    const cell = this.#used;
    if (cell + cellBytes > BYTES_MAX) return NO_ROOM;
    this.#used += cellBytes;
    if (this.#used > this.#bytes.length) this.#bytes = copyInto(this.#bytes, Buffer.alloc(Math.max(INITIAL_BYTES, this.#bytes.length * 2)));
    return cell;
  }
}
