// Carries datagrams over one direction of an impaired link to one receiver. Each is either dropped, or copied and
// delivered when due. The receiver gets the due time instead of the actual time, so the generator's scheduling does not
// affect its measurements.

import type { ImpairedDirection } from '../../api/impaired-direction.ts';
import type { DelayedPacketSink, DelayLine, DueTime } from './delay-line.ts';
import { CELL_BYTES_MAX, NO_ROOM } from './packet-cells.ts';
import { PacketScratch } from './packet-scratch.ts';

/** The packet starts at offset 0, may be modified, and is valid only during the callback. */
export type PacketDelivery = (packet: PacketScratch, length: number, atMs: number, note: number) => void;

/** One buffer per direction, because a receiver may send a response and then continue reading. */
const scratches = { up: new PacketScratch(CELL_BYTES_MAX), down: new PacketScratch(CELL_BYTES_MAX) };

export class ImpairedPath implements DelayedPacketSink {
  readonly batch: number;
  readonly #line: DelayLine;
  readonly #scratch: PacketScratch;
  #deliver: PacketDelivery | null;

  constructor(line: DelayLine, direction: 'up' | 'down', batch: number, onDeliver: PacketDelivery) {
    this.#line = line;
    this.#scratch = scratches[direction];
    this.batch = batch;
    this.#deliver = onDeliver;
  }

  /** `note` is an integer that is delivered with the packet. */
  carry(direction: ImpairedDirection, bytes: Uint8Array, start: number, end: number, atMs: number, note = 0): void {
    const line = this.#line;
    const length = end - start;
    for (let copies = direction.pass(atMs, length); copies > 0; copies--) {
      const cell = line.cells.store(bytes, start, end);
      if (cell === NO_ROOM) line.overflow();
      else if (!direction.mustWait) this.deliver(cell, length, note, direction);
      else if (!line.tryEnqueue(this, cell, length, note, direction)) line.cells.free(cell, length);
    }
  }

  deliver(cell: number, length: number, note: number, due: DueTime): void {
    const { cells } = this.#line;
    cells.read(cell, length, this.#scratch.bytes);
    cells.free(cell, length);
    this.#deliver?.(this.#scratch, length, due.dueMs, note);
  }

  /** Packets still in flight are discarded. */
  close(): void {
    this.#deliver = null;
  }
}
