// Delays the impaired packets of one network until they are due. A packet is three integers in a row of a typed array,
// which only its sink interprets. Unlike protocols/media/engine/wheel.ts, it preserves the order of packets that are due together, and
// delivers them socket by socket so that they still leave in batches. It uses no memory or CPU before the first packet.
// Packets that do not fit are dropped, which taints the run.

import type { PacketNetwork } from './packet-batch.ts';
import { PacketCells } from './packet-cells.ts';
import { copyInto } from './tables.ts';

/** A time in a reusable object. Passed as an argument, it would be boxed on the heap for every packet. */
export interface DueTime {
  readonly dueMs: number;
}

export interface DelayedPacketSink {
  /** Sinks with the same small batch number are served together. */
  readonly batch: number;
  deliver(first: number, second: number, third: number, due: DueTime): void;
}

/** Five seconds of one core's maximum packet rate. */
const PACKETS_MAX = 2 ** 20;
const SLOTS_PER_MS = 4;
/** 16 s, which exceeds the longest delay, jitter and queueing combined. */
const SLOTS = 2 ** 16;
const BATCHES = 32;
/** How far ahead to search for the next packet. */
const HORIZON_SLOTS = 20 * SLOTS_PER_MS;
/** The rows of one slot are stored in contiguous blocks of this size, because cache misses on scattered rows would dominate the cost. */
const BLOCK_ROWS = 16;
/** The first block is never used. */
const NONE = 0;

// Layout of a 32-byte row, as integers and as doubles.
const NEXT = 0;
const BATCH = 1;
const WORDS = 2;
const INTS = 8;
const DUE = 3;
const DOUBLES = 4;

export class DelayLine {
  /** Storage for sinks that delay whole packets. */
  readonly cells = new PacketCells();
  readonly nowMs: () => number;
  readonly #network: Pick<PacketNetwork, 'addTask' | 'wake'>;
  readonly #sinks: (DelayedPacketSink | null)[] = new Array(BLOCK_ROWS).fill(null);
  #ints = new Int32Array(0);
  #doubles = new Float64Array(0);
  /** The first and last row of each list: the slot lists, followed by the batch lists. */
  #listEnds = new Int32Array(0);
  readonly #due = { dueMs: Number.NaN };
  /** Blocks, identified by their first row: the free ones, and those whose packets are being delivered. */
  readonly #freeBlocks: number[] = [];
  readonly #drainingBlocks: number[] = [];
  #size = 0;
  /** Unwrapped slot numbers: the last one processed, and the one for which a wake-up is scheduled. */
  #processedSlot = 0;
  #wakeSlot = Number.POSITIVE_INFINITY;
  #hasOverflowed = false;
  #removeTask: (() => void) | null = null;

  constructor(network: Pick<PacketNetwork, 'addTask' | 'wake'>, nowMs: () => number) {
    this.#network = network;
    this.nowMs = nowMs;
  }

  /** Queues a packet given as three 32-bit integers. Returns false if the line is full. */
  tryEnqueue(sink: DelayedPacketSink, first: number, second: number, third: number, { dueMs }: DueTime): boolean {
    if (this.#size === PACKETS_MAX) {
      this.overflow();
      return false;
    }
    if (this.#size++ === 0) this.#begin();
    const slot = Math.min(this.#processedSlot + SLOTS, Math.max(this.#processedSlot + 1, Math.ceil(dueMs * SLOTS_PER_MS)));
    const row = this.#allocateRow(slot & (SLOTS - 1));
    const ints = this.#ints;
    const at = row * INTS;
    this.#sinks[row] = sink;
    ints[at + BATCH] = sink.batch & (BATCHES - 1);
    ints[at + WORDS] = first;
    ints[at + WORDS + 1] = second;
    ints[at + WORDS + 2] = third;
    this.#doubles[row * DOUBLES + DUE] = dueMs;
    this.#append(slot & (SLOTS - 1), row);
    if (slot < this.#wakeSlot) {
      this.#wakeSlot = slot;
      this.#network.wake();
    }
    return true;
  }

  /** Records that a packet was dropped for lack of space. */
  overflow(): void {
    this.#hasOverflowed = true;
  }

  /** Returns the reason that measurements since the last call are tainted, or null. */
  takeTaint(): string | null {
    const taint = this.#hasOverflowed ? 'more impaired media than a worker can delay' : null;
    this.#hasOverflowed = false;
    return taint;
  }

  close(): void {
    this.#removeTask?.();
  }

  #begin(): void {
    this.#processedSlot = Math.floor(this.nowMs() * SLOTS_PER_MS);
    if (this.#removeTask !== null) return;
    this.#listEnds = new Int32Array((SLOTS + BATCHES) * 2);
    this.#removeTask = this.#network.addTask((nowMs) => this.#advance(nowMs));
  }

  #advance(nowMs: number): number {
    if (this.#size === 0) return Number.POSITIVE_INFINITY;
    const until = Math.floor(nowMs * SLOTS_PER_MS);
    const last = Math.min(until, this.#processedSlot + SLOTS);
    for (let slot = this.#processedSlot + 1; slot <= last; slot++) {
      for (let row = this.#shift(slot & (SLOTS - 1)); row !== NONE; row = this.#shift(slot & (SLOTS - 1))) {
        if (row % BLOCK_ROWS === 0) this.#drainingBlocks.push(row);
        this.#append(SLOTS + (this.#ints[row * INTS + BATCH] as number), row);
      }
    }
    this.#processedSlot = Math.max(this.#processedSlot, until);
    for (let list = SLOTS; list < SLOTS + BATCHES; list++) {
      for (let row = this.#shift(list); row !== NONE; row = this.#shift(list)) this.#deliver(row);
    }
    while (this.#drainingBlocks.length > 0) this.#freeBlocks.push(this.#drainingBlocks.pop() as number);
    let next = this.#processedSlot + 1;
    while (next < this.#processedSlot + HORIZON_SLOTS && this.#listEnds[(next & (SLOTS - 1)) * 2] === NONE) next++;
    this.#wakeSlot = this.#size === 0 ? Number.POSITIVE_INFINITY : next;
    return this.#wakeSlot / SLOTS_PER_MS;
  }

  #deliver(row: number): void {
    const ints = this.#ints;
    const at = row * INTS + WORDS;
    const sink = this.#sinks[row] as DelayedPacketSink;
    this.#sinks[row] = null;
    this.#size--;
    this.#due.dueMs = this.#doubles[row * DOUBLES + DUE] as number;
    sink.deliver(ints[at] as number, ints[at + 1] as number, ints[at + 2] as number, this.#due);
  }

  #append(list: number, row: number): void {
    const ends = this.#listEnds;
    this.#ints[row * INTS + NEXT] = NONE;
    if (ends[list * 2] === NONE) ends[list * 2] = row;
    else this.#ints[(ends[list * 2 + 1] as number) * INTS + NEXT] = row;
    ends[list * 2 + 1] = row;
  }

  #shift(list: number): number {
    const row = this.#listEnds[list * 2] as number;
    if (row !== NONE) this.#listEnds[list * 2] = this.#ints[row * INTS + NEXT] as number;
    return row;
  }

  #allocateRow(list: number): number {
    const next = (this.#listEnds[list * 2 + 1] as number) + 1;
    const hasRoom = this.#listEnds[list * 2] !== NONE && next % BLOCK_ROWS !== 0;
    return hasRoom ? next : (this.#freeBlocks.pop() ?? this.#newBlock());
  }

  #newBlock(): number {
    const row = this.#sinks.length;
    for (let count = 0; count < BLOCK_ROWS; count++) this.#sinks.push(null);
    if (row * INTS >= this.#ints.length) {
      this.#ints = copyInto(this.#ints, new Int32Array(Math.max(256, row * 2) * INTS));
      this.#doubles = new Float64Array(this.#ints.buffer);
    }
    return row;
  }
}
