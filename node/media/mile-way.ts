// Carries datagrams over one direction of an impaired link to one receiver. Each is either dropped, or copied and
// delivered when due. The receiver gets the due time instead of the actual time, so the generator's scheduling does not
// affect its measurements.

import type { DelayLine, Due, Taker } from './delay-line.ts';
import type { Lane } from './mile-lane.ts';
import { CELL_BYTES_MAX, NO_ROOM } from './packet-cells.ts';
import { PacketScratch } from './packet-scratch.ts';

/** The packet starts at offset 0, may be modified, and is valid only during the callback. */
export type Arrival = (packet: PacketScratch, length: number, atMs: number, note: number) => void;

/** One buffer per direction, because a receiver may send a response and then continue reading. */
const scratches = { up: new PacketScratch(CELL_BYTES_MAX), down: new PacketScratch(CELL_BYTES_MAX) };

export class Way implements Taker {
  readonly batch: number;
  readonly #line: DelayLine;
  readonly #scratch: PacketScratch;
  #arrive: Arrival | null;

  constructor(line: DelayLine, direction: 'up' | 'down', batch: number, arrive: Arrival) {
    this.#line = line;
    this.#scratch = scratches[direction];
    this.batch = batch;
    this.#arrive = arrive;
  }

  /** `note` is an integer that is delivered with the packet. */
  carry(lane: Lane, bytes: Uint8Array, start: number, end: number, atMs: number, note = 0): void {
    const line = this.#line;
    const length = end - start;
    for (let copies = lane.pass(atMs, length); copies > 0; copies--) {
      const cell = line.cells.keep(bytes, start, end);
      if (cell === NO_ROOM) line.overflow();
      else if (!lane.mustWait) this.take(cell, length, note, lane);
      else if (!line.maybeHold(this, cell, length, note, lane)) line.cells.free(cell, length);
    }
  }

  take(cell: number, length: number, note: number, due: Due): void {
    const { cells } = this.#line;
    cells.read(cell, length, this.#scratch.bytes);
    cells.free(cell, length);
    this.#arrive?.(this.#scratch, length, due.dueMs, note);
  }

  /** Packets still in flight are discarded. */
  close(): void {
    this.#arrive = null;
  }
}
