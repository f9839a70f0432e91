// A place where packets are put together before a socket copies them. It keeps a view for each length that was asked
// for, because making one costs as much as encrypting a packet.

export class PacketScratch {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #heads: (Uint8Array | undefined)[];

  constructor(byteLength: number) {
    this.bytes = new Uint8Array(byteLength);
    this.view = new DataView(this.bytes.buffer);
    this.#heads = new Array(byteLength + 1);
  }

  /** bytes[0, length). */
  head(length: number): Uint8Array {
    this.#heads[length] ??= this.bytes.subarray(0, length);
    return this.#heads[length];
  }
}
