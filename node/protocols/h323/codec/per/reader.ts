// Reads the primitive fields of aligned PER (ITU-T X.691, clause 11) from untrusted bytes. It enforces all decoding
// limits: no reads past the end, no allocation for missing bytes, and a maximum depth and value count. It throws a
// `PerError`, which codec.ts converts to a failure value.

/** 'unsupported' means that the input may be valid, but the type definition omits it. */
export type PerFailureKind = 'truncated' | 'invalid' | 'unsupported' | 'too-deep' | 'too-large';

/** Not an Error, because a peer can cause thousands per second and a stack trace costs more than decoding a message. */
export class PerError {
  readonly kind: PerFailureKind;
  readonly reason: string;
  /** Names of the enclosing fields, innermost first. */
  readonly path: string[] = [];

  constructor(kind: PerFailureKind, reason: string) {
    this.kind = kind;
    this.reason = reason;
  }
}

/** Values of this length or more are sent in fragments of one to four times this size (11.9.3.8). */
export const FRAGMENT_SIZE = 16_384;
/** Maximum nesting of sequences, choices and lists, which limits stack use. */
const DEPTH_MAX = 64;
/** Limits the allocations per message. Items can take zero bits, so the message length alone is not a limit. */
const VALUES_MAX = 50_000;
const VALUES_BASE = 256;
const VALUES_PER_BYTE = 16;

export const bitsFor = (largest: number): number => 32 - Math.clz32(largest);

export function bytesFor(largest: number): number {
  let count = 1;
  for (let limit = 256; largest >= limit; limit *= 256) count++;
  return count;
}

export class PerReader {
  bytes: Uint8Array;
  atBit = 0;
  /** End of the message, or of the open type being read. Always byte-aligned. */
  endBit: number;
  depth = 0;
  #valuesLeft: number;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.endBit = bytes.length * 8;
    this.#valuesLeft = Math.min(VALUES_BASE + bytes.length * VALUES_PER_BYTE, VALUES_MAX);
  }

  enter(): void {
    if (++this.depth > DEPTH_MAX) throw new PerError('too-deep', `nested more than ${DEPTH_MAX} deep`);
    this.countValue();
  }

  leave(): void {
    this.depth--;
  }

  countValue(): void {
    if (--this.#valuesLeft < 0) throw new PerError('too-large', 'too many items');
  }

  requireBits(bitCount: number): void {
    if (this.atBit + bitCount > this.endBit) throw new PerError('truncated', 'truncated');
  }

  /** Returns the offset of the first skipped bit. */
  skip(bitCount: number): number {
    this.requireBits(bitCount);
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

  /** Reads at most 16 bits. */
  bits(count: number): number {
    let window = 0;
    for (let at = this.skip(count) >> 3; at * 8 < this.atBit; at++) window = (window << 8) | (this.bytes[at] as number);
    return (window >> (-this.atBit & 7)) & ((1 << count) - 1);
  }

  /** Returns a copy, zero-padded to whole bytes. */
  field(bitCount: number): Uint8Array {
    this.requireBits(bitCount);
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
    if (byteCount === 0) throw new PerError('invalid', 'a number has zero length');
    if (byteCount > 6) throw new PerError('unsupported', 'a number exceeds 48 bits');
    this.align();
    let value = 0;
    for (let index = 0; index < byteCount; index++) value = value * 256 + this.bits(8);
    return value;
  }

  /** A constrained whole number from 0 to `largest` (11.5.7). */
  constrainedNumber(largest: number): number {
    let value: number;
    if (largest < 255) value = this.bits(bitsFor(largest));
    else if (largest < 65_536) value = this.unsigned(largest === 255 ? 1 : 2);
    else value = this.unsigned(this.constrainedNumber(bytesFor(largest) - 1) + 1);
    if (value > largest) throw new PerError('invalid', 'out of range');
    return value;
  }

  /** A normally small number (11.6). */
  smallNumber(): number {
    return this.flag() ? this.unsigned(this.length()) : this.bits(6);
  }

  /**
   * An unconstrained length (11.9.3.5). A value of FRAGMENT_SIZE or more is a fragment's length, and another length
   * follows the fragment.
   */
  length(): number {
    this.align();
    const first = this.bits(8);
    if (first < 0x80) return first;
    if (first < 0xc0) return ((first & 0x3f) << 8) | this.bits(8);
    if (first === 0xc0 || first > 0xc4) throw new PerError('invalid', 'invalid length determinant');
    return (first & 7) * FRAGMENT_SIZE;
  }
}
