// Memory for copies of packets that wait: one buffer, cut into cells of a few sizes that are used again and again, so that
// keeping a packet gives the garbage collector nothing to do. It grows to what was needed at once, within a bound.

export const NO_ROOM = -1;
/** Above the largest packet that is received, with its protection. */
export const CELL_BYTES_MAX = 2_304;
const STEP_BYTES = 256;
const FIRST_BYTES = 64 * 1024;
/** Two seconds of a gigabit. */
const BYTES_MAX = 256 * 1024 * 1024;

const stepsOf = (length: number): number => Math.max(1, Math.ceil(length / STEP_BYTES));

export class PacketCells {
  #bytes = Buffer.alloc(0);
  #used = 0;
  /** By size, the first cell that is free; each begins with the place of the next. */
  readonly #free = new Int32Array(stepsOf(CELL_BYTES_MAX) + 1).fill(NO_ROOM);

  /** Copies bytes[start, end) and returns the cell, or NO_ROOM. */
  keep(bytes: Uint8Array, start: number, end: number): number {
    if (end - start > CELL_BYTES_MAX) return NO_ROOM;
    const steps = stepsOf(end - start);
    let cell = this.#free[steps] as number;
    if (cell === NO_ROOM) cell = this.#cut(steps * STEP_BYTES);
    else this.#free[steps] = this.#bytes.readInt32LE(cell);
    // Unlike `set`, it needs no view of the part.
    if (cell !== NO_ROOM) Buffer.prototype.copy.call(bytes, this.#bytes, cell, start, end);
    return cell;
  }

  read(cell: number, length: number, into: Uint8Array): void {
    this.#bytes.copy(into, 0, cell, cell + length);
  }

  free(cell: number, length: number): void {
    const steps = stepsOf(length);
    this.#bytes.writeInt32LE(this.#free[steps] as number, cell);
    this.#free[steps] = cell;
  }

  #cut(cellBytes: number): number {
    const cell = this.#used;
    if (cell + cellBytes > BYTES_MAX) return NO_ROOM;
    this.#used += cellBytes;
    if (this.#used > this.#bytes.length) {
      const grown = Buffer.alloc(Math.max(FIRST_BYTES, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    return cell;
  }
}
