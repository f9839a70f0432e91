// Reads the fields that aligned PER is made of (ITU-T X.691, clause 11) from bytes that nobody vouches for. All limits of
// decoding are here: nothing is read past the end, nothing is allocated for bytes that are not there, and depth and the
// number of values are counted. A refusal is thrown, and codec.ts turns it into a value.

/** `unsupported`: may be right, but the table leaves it out. */
export type PerFailureKind = 'truncated' | 'invalid' | 'unsupported' | 'too-deep' | 'too-large';

/** No Error: a peer can cause thousands a second, and a stack trace costs more than a message. */
export class Refusal {
  readonly kind: PerFailureKind;
  readonly reason: string;
  /** Names of the fields around the place, from the inside out. */
  readonly path: string[] = [];

  constructor(kind: PerFailureKind, reason: string) {
    this.kind = kind;
    this.reason = reason;
  }
}

/** Lengths from here on are sent in pieces of one to four times as much (11.9.3.8). */
export const FRAGMENT = 16_384;
/** Sequences, choices and lists inside each other; each takes stack. */
const DEPTH_MAX = 64;
/** What one message can make us allocate. Items may take no bits at all, so its length alone is no bound. */
const VALUES_MAX = 50_000;
const VALUES_FREE = 256;
const VALUES_PER_BYTE = 16;

export const bitsFor = (largest: number): number => 32 - Math.clz32(largest);

export function bytesFor(largest: number): number {
  let count = 1;
  for (let limit = 256; largest >= limit; limit *= 256) count++;
  return count;
}

export class Reader {
  bytes: Uint8Array;
  atBit = 0;
  /** Of the message, or of the open type that is being read. Always between two bytes. */
  endBit: number;
  depth = 0;
  #valuesLeft: number;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.endBit = bytes.length * 8;
    this.#valuesLeft = Math.min(VALUES_FREE + bytes.length * VALUES_PER_BYTE, VALUES_MAX);
  }

  enter(): void {
    if (++this.depth > DEPTH_MAX) throw new Refusal('too-deep', `nested more than ${DEPTH_MAX} deep`);
    this.countValue();
  }

  leave(): void {
    this.depth--;
  }

  countValue(): void {
    if (--this.#valuesLeft < 0) throw new Refusal('too-large', 'too many items');
  }

  need(bitCount: number): void {
    if (this.atBit + bitCount > this.endBit) throw new Refusal('truncated', 'ends too early');
  }

  /** Returns where the skipped bits begin. */
  skip(bitCount: number): number {
    this.need(bitCount);
    this.atBit += bitCount;
    return this.atBit - bitCount;
  }

  align(): void {
    this.atBit = (this.atBit + 7) & ~7;
  }

  isSet(atBit: number): boolean {
    return ((this.bytes[atBit >> 3] as number) & (0x80 >> (atBit & 7))) !== 0;
  }

  flag(): boolean {
    return this.isSet(this.skip(1));
  }

  /** At most 16. */
  bits(count: number): number {
    let window = 0;
    for (let at = this.skip(count) >> 3; at * 8 < this.atBit; at++) window = (window << 8) | (this.bytes[at] as number);
    return (window >> (-this.atBit & 7)) & ((1 << count) - 1);
  }

  /** A copy, filled up with zeros to whole bytes. */
  field(bitCount: number): Uint8Array {
    this.need(bitCount);
    const copy = new Uint8Array((bitCount + 7) >> 3);
    const wholeBytes = bitCount >> 3;
    if ((this.atBit & 7) === 0) {
      const from = this.skip(wholeBytes * 8) >> 3;
      for (let index = 0; index < wholeBytes; index++) copy[index] = this.bytes[from + index] as number;
    } else {
      for (let index = 0; index < wholeBytes; index++) copy[index] = this.bits(8);
    }
    if (wholeBytes < copy.length) copy[wholeBytes] = this.bits(bitCount & 7) << (-bitCount & 7);
    return copy;
  }

  unsigned(byteCount: number): number {
    if (byteCount === 0) throw new Refusal('invalid', 'a number of no bytes');
    if (byteCount > 6) throw new Refusal('unsupported', 'a number of more than 48 bits');
    this.align();
    let value = 0;
    for (let index = 0; index < byteCount; index++) value = value * 256 + this.bits(8);
    return value;
  }

  /** A constrained whole number from 0 to `largest` (11.5.7). */
  whole(largest: number): number {
    let value: number;
    if (largest < 255) value = this.bits(bitsFor(largest));
    else if (largest < 65_536) value = this.unsigned(largest === 255 ? 1 : 2);
    else value = this.unsigned(this.whole(bytesFor(largest) - 1) + 1);
    if (value > largest) throw new Refusal('invalid', 'out of range');
    return value;
  }

  /** A normally small number (11.6). */
  small(): number {
    return this.flag() ? this.unsigned(this.length()) : this.bits(6);
  }

  /** An unconstrained length (11.9.3.5). From FRAGMENT on it is that of a piece, and another length follows the piece. */
  length(): number {
    this.align();
    const first = this.bits(8);
    if (first < 0x80) return first;
    if (first < 0xc0) return ((first & 0x3f) << 8) | this.bits(8);
    if (first === 0xc0 || first > 0xc4) throw new Refusal('invalid', 'not a length');
    return (first & 7) * FRAGMENT;
  }
}
