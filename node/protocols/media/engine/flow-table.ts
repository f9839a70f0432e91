// Maps local port, source address and SSRC to a stream. It is an open-addressing hash table of integers, so each packet
// costs one lookup and no allocation. It holds only flows that protocols/media/demux.ts has validated.

import { prefetchRows } from '../tables.ts';

/** Slots per entry, which keeps probe sequences short. */
const SLOTS_PER_ENTRY = 4;
const SLOT_WORDS = 4;
const INITIAL_SLOTS = 256;

export class FlowTable {
  /** Each slot holds port, address, SSRC and stream + 1 (0 means empty). */
  #slots = new Int32Array(INITIAL_SLOTS * SLOT_WORDS);
  #mask = INITIAL_SLOTS - 1;
  #size = 0;

  /** Returns the flow's stream, or -1. */
  find(port: number, address: number, ssrc: number): number {
    return (this.#slots[this.#slotOf(port, address, ssrc | 0) + 3] as number) - 1;
  }

  /**
   * Replaces `count` hashes (`hashOf`) with the streams that they probably belong to, or with stream 0. This brings
   * their slots into the cache for `find`.
   */
  guessStreams(hashes: Int32Array, count: number): void {
    for (let index = 0; index < count; index++) hashes[index] = (hashes[index] as number) & this.#mask;
    prefetchRows(this.#slots, SLOT_WORDS, hashes, count);
    for (let index = 0; index < count; index++)
      hashes[index] = Math.max(0, (this.#slots[(hashes[index] as number) * SLOT_WORDS + 3] as number) - 1);
  }

  set(port: number, address: number, ssrc: number, stream: number): void {
    if ((this.#size + 1) * SLOTS_PER_ENTRY > this.#mask + 1) this.#grow();
    const at = this.#slotOf(port, address, ssrc | 0);
    if (this.#slots[at + 3] === 0) this.#size += 1;
    this.#slots.set([port, address, ssrc, stream + 1], at);
  }

  delete(port: number, address: number, ssrc: number): void {
    const slots = this.#slots;
    const mask = this.#mask;
    let hole = this.#slotOf(port, address, ssrc | 0) / SLOT_WORDS;
    if (slots[hole * SLOT_WORDS + 3] === 0) return;
    this.#size -= 1;
    // Backward-shift deletion: entries that probed past the hole move into it, so that no lookup stops early.
    for (let slot = (hole + 1) & mask; slots[slot * SLOT_WORDS + 3] !== 0; slot = (slot + 1) & mask) {
      const at = slot * SLOT_WORDS;
      const idealSlot = hashOf(slots[at] as number, slots[at + 1] as number, slots[at + 2] as number) & mask;
      if (((slot - idealSlot) & mask) < ((slot - hole) & mask)) continue;
      slots.copyWithin(hole * SLOT_WORDS, at, at + SLOT_WORDS);
      hole = slot;
    }
    slots.fill(0, hole * SLOT_WORDS, (hole + 1) * SLOT_WORDS);
  }

  #slotOf(port: number, address: number, ssrc: number): number {
    const slots = this.#slots;
    const mask = this.#mask;
    for (let slot = hashOf(port, address, ssrc) & mask; ; slot = (slot + 1) & mask) {
      const at = slot * SLOT_WORDS;
      if (slots[at + 3] === 0 || (slots[at + 2] === ssrc && slots[at + 1] === address && slots[at] === port)) return at;
    }
  }

  #grow(): void {
    const old = this.#slots;
    this.#mask = this.#mask * 2 + 1;
    this.#slots = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      const entry = old.subarray(at, at + SLOT_WORDS);
      if (entry[3] !== 0) this.#slots.set(entry, this.#slotOf(entry[0] as number, entry[1] as number, entry[2] as number));
    }
  }
}

export const NO_STREAM = -1;

/** SSRCs should be random, but benchmarks and broken peers use sequential ones. */
export function hashOf(port: number, address: number, ssrc: number): number {
  const mixed = Math.imul(ssrc ^ Math.imul(address, 0x9e3779b1) ^ Math.imul(port, 0x85ebca6b), 0xc2b2ae35);
  return mixed ^ (mixed >>> 15);
}
