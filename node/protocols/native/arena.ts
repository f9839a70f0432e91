// Memory that the kernel accesses by address: one ArrayBuffer with views for bytes, words and big-endian fields.
// Structures are built by writing 32-bit words by index (offset / 4), and a pointer takes two words.

import type { LinuxCalls } from './linux-calls.ts';

export interface Arena {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  readonly view: DataView;
  /** Returns the memory address of the byte at `offset`. */
  readonly addressOf: (offset: number) => number;
}

/** Allocates zeroed memory, rounded up to whole words. It stays alive while any of its views is referenced. */
export function createArena(calls: Pick<LinuxCalls, 'addressOf'>, byteLength: number): Arena {
  const buffer = new ArrayBuffer((byteLength + 7) & ~7);
  const base = calls.addressOf(buffer);
  return {
    bytes: new Uint8Array(buffer),
    words: new Int32Array(buffer),
    view: new DataView(buffer),
    addressOf: (offset) => base + offset,
  };
}

export const lowWord = (address: number): number => address | 0;
export const highWord = (address: number): number => Math.floor(address / 0x1_0000_0000) | 0;

/** Writes a pointer at a word index. */
export function writePointer(words: Int32Array, at: number, address: number): void {
  words[at] = lowWord(address);
  words[at + 1] = highWord(address);
}
