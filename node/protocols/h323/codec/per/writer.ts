// Writes the primitive fields of aligned PER (ITU-T X.691, clause 11), as the counterpart of reader.ts. One writer is
// reused for many messages. A byte is cleared when its first bit is written, so padding is zero without clearing
// between messages.

import { bitsFor, bytesFor, FRAGMENT_SIZE } from './reader.ts';
import type { BitString } from './schema.ts';

export class PerWriter {
  atBit = 0;
  #bytes = new Uint8Array(2048);

  align(): void {
    this.atBit = (this.atBit + 7) & ~7;
  }

  flag(isSet: boolean): void {
    this.bits(isSet ? 1 : 0, 1);
  }

  /** Writes at most 16 bits. `value` must fit in them. */
  bits(value: number, count: number): void {
    const bytes = this.#ensureCapacity(3);
    const at = this.atBit >> 3;
    const usedBits = this.atBit & 7;
    const window = value << (24 - usedBits - count);
    bytes[at] = (usedBits === 0 ? 0 : (bytes[at] as number)) | (window >> 16);
    bytes[at + 1] = window >> 8;
    bytes[at + 2] = window;
    this.atBit += count;
  }

  /** Writes zeros that `set` may change later, and returns their offset. */
  reserve(bitCount: number): number {
    for (let remainingBits = bitCount; remainingBits > 0; remainingBits -= 16) this.bits(0, Math.min(remainingBits, 16));
    return this.atBit - bitCount;
  }

  set(atBit: number): void {
    this.#bytes[atBit >> 3] = (this.#bytes[atBit >> 3] as number) | (0x80 >> (atBit & 7));
  }

  field(source: Uint8Array, fromByte: number, bitCount: number): void {
    const wholeBytes = bitCount >> 3;
    if ((this.atBit & 7) === 0) {
      const bytes = this.#ensureCapacity(wholeBytes);
      const at = this.atBit >> 3;
      for (let index = 0; index < wholeBytes; index++) bytes[at + index] = source[fromByte + index] as number;
      this.atBit += wholeBytes * 8;
    } else {
      for (let index = 0; index < wholeBytes; index++) this.bits(source[fromByte + index] as number, 8);
    }
    if ((bitCount & 7) > 0) this.bits((source[fromByte + wholeBytes] as number) >> (-bitCount & 7), bitCount & 7);
  }

  /** A negative value is written in two's complement. */
  number(value: number, byteCount: number): void {
    if (byteCount > 1) this.number(Math.floor(value / 256), byteCount - 1);
    this.align();
    this.bits(value & 0xff, 8);
  }

  numberWithLength(value: number, byteCount = bytesFor(value)): void {
    this.length(byteCount);
    this.number(value, byteCount);
  }

  /** A constrained whole number from 0 to `largest` (11.5.7). */
  constrainedNumber(value: number, largest: number): void {
    if (largest < 255) this.bits(value, bitsFor(largest));
    else if (largest < 65_536) this.number(value, largest === 255 ? 1 : 2);
    else {
      this.constrainedNumber(bytesFor(value) - 1, bytesFor(largest) - 1);
      this.number(value, bytesFor(value));
    }
  }

  /** A normally small number (11.6). */
  smallNumber(value: number): void {
    this.flag(value > 63);
    if (value > 63) this.numberWithLength(value);
    else this.bits(value, 6);
  }

  /**
   * Writes an unconstrained length (11.9.3.5) and returns how much of `count` it covers. If that is FRAGMENT_SIZE or
   * more, another length must follow.
   */
  length(count: number): number {
    this.align();
    const fragments = Math.min(Math.floor(count / FRAGMENT_SIZE), 4);
    if (fragments > 0) this.bits(0xc0 | fragments, 8);
    else if (count < 0x80) this.bits(count, 8);
    else this.bits(0x8000 | count, 16);
    return fragments > 0 ? fragments * FRAGMENT_SIZE : count;
  }

  /** Pads an encoding that began at `fromByte` to whole bytes, at least one (11.1). Returns its length. */
  finishEncoding(fromByte: number): number {
    if (this.atBit === fromByte * 8) this.bits(0, 8);
    this.align();
    return (this.atBit >> 3) - fromByte;
  }

  replaceByte(at: number, value: number): void {
    this.#bytes[at] = value;
  }

  copy(fromByte: number): Uint8Array {
    return this.#bytes.slice(fromByte, (this.atBit + 7) >> 3);
  }

  /** Returns the bits written since `fromBit`, preceded by zeros for the earlier bits of the first byte. */
  bitsSince(fromBit: number): BitString {
    const bytes = this.copy(fromBit >> 3);
    bytes[0] = (bytes[0] ?? 0) & (0xff >> (fromBit & 7));
    return { bytes, bitCount: this.atBit - (fromBit & ~7) };
  }

  /** Writes a result of `bitsSince` at the same bit offset within a byte. */
  appendBits({ bytes, bitCount }: BitString): void {
    const at = this.atBit >> 3;
    const leadingBits = (this.atBit & 7) === 0 ? 0 : (this.#bytes[at] as number);
    this.#ensureCapacity(bytes.length).set(bytes, at);
    this.#bytes[at] = leadingBits | (bytes[0] ?? 0);
    this.atBit = at * 8 + bitCount;
  }

  #ensureCapacity(byteCount: number): Uint8Array {
    const neededBytes = (this.atBit >> 3) + byteCount;
    if (neededBytes > this.#bytes.length) {
      const larger = new Uint8Array(neededBytes * 2);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    return this.#bytes;
  }
}
