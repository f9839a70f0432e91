// Datagrams on their way over a lane to one place: each is lost, or copied and handed over when its time has come. Who gets
// one is told the time at which it was due, not that of the turn, so our own scheduling is in nothing that it measures.

import type { DelayLine, Due, Taker } from './delay-line.ts';
import type { Lane } from './mile-lane.ts';
import { CELL_BYTES_MAX, NO_ROOM } from './packet-cells.ts';
import { PacketScratch } from './packet-scratch.ts';

/** The packet begins at 0, may be changed, and lasts until the call returns. */
export type Arrival = (packet: PacketScratch, length: number, atMs: number, note: number) => void;

/** One for each direction: who receives may answer, and then read on. */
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

  /** `note`: an integer that arrives with it. */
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

  /** What is still on it arrives nowhere. */
  close(): void {
    this.#arrive = null;
  }
}
