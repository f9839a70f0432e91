// A buffer in which packets are assembled before a socket copies them. It caches a view for each requested length,
// because creating one costs as much as encrypting a packet.

export class PacketScratch {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #heads: (Uint8Array | undefined)[];

  constructor(byteLength: number) {
    this.bytes = new Uint8Array(byteLength);
    this.view = new DataView(this.bytes.buffer);
    this.#heads = new Array(byteLength + 1);
  }

  /** Returns a view of bytes[0, length). */
  head(length: number): Uint8Array {
    this.#heads[length] ??= this.bytes.subarray(0, length);
    return this.#heads[length];
  }
}
