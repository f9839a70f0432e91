// Reads and writes bit fields, most significant bit first, as in video codec headers. Both classes are meant for
// one-time or per-keyframe use, not for every packet.

export class BitWriter {
  readonly #bytes: number[] = [];
  #bitCount = 0;

  bits(value: number, count: number): this {
    for (let bit = count - 1; bit >= 0; bit -= 1) {
      if (this.#bitCount % 8 === 0) this.#bytes.push(0);
      if (((value >>> bit) & 1) === 1) this.#bytes[this.#bytes.length - 1]! |= 0x80 >> (this.#bitCount % 8);
      this.#bitCount += 1;
    }
    return this;
  }

  /** Writes ue(v), an exponential Golomb code (H.264, 9.1). */
  golomb(...values: readonly number[]): this {
    for (const value of values) {
      const length = 32 - Math.clz32(value + 1);
      this.bits(0, length - 1).bits(value + 1, length);
    }
    return this;
  }

  align(): this {
    return this.bits(0, (8 - (this.#bitCount % 8)) % 8);
  }

  bytes(): Buffer {
    return Buffer.from(this.#bytes);
  }

  /** Completes a NAL unit and inserts the emulation prevention bytes (H.264, 7.4.1). */
  unit(header: number): Buffer {
    this.bits(1, 1).align();
    const bytes = [header];
    let zeros = 0;
    for (const byte of this.#bytes) {
      if (zeros >= 2 && byte <= 3) {
        bytes.push(3);
        zeros = 0;
      }
      bytes.push(byte);
      zeros = byte === 0 ? zeros + 1 : 0;
    }
    return Buffer.from(bytes);
  }
}

/** Reads zeros past the end, and then reports `isOverrun`. */
export class BitReader {
  readonly #bytes: Uint8Array;
  #bitIndex = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isOverrun(): boolean {
    return this.#bitIndex > this.#bytes.length * 8;
  }

  skip(count: number): void {
    this.#bitIndex += count;
  }

  flag(): boolean {
    const index = this.#bitIndex++;
    return ((this.#bytes[index >> 3] ?? 0) & (0x80 >> (index & 7))) !== 0;
  }

  bits(count: number): number {
    let value = 0;
    for (let bit = 0; bit < count; bit++) value = value * 2 + Number(this.flag());
    return value;
  }

  /** ue(v) of H.264, uvlc() of AV1. */
  golomb(): number {
    let zeros = 0;
    while (zeros < 32 && !this.flag()) zeros++;
    return 2 ** zeros - 1 + this.bits(zeros);
  }
}

/** Returns the content of an H.264 or H.265 NAL unit (H.264, 7.4.1). */
export const withoutEmulationPrevention = (escaped: Uint8Array): Uint8Array =>
  escaped.filter((byte, at) => !(byte === 3 && escaped[at - 1] === 0 && escaped[at - 2] === 0));
