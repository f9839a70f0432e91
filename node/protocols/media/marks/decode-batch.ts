// Collects the Opus packets of all of a worker's listeners, and has them decoded together. Between two single packets, other
// work evicts the decoder from the processor's caches and branch predictor, which about doubles its cost.

/** A full batch blocks the worker for 2 to 3 ms, which is less than one step of the send grid. */
const PACKETS_MAX = 96;
/** Any datagram fits. */
const BYTES_MAX = 65_536;

export type PacketPlayer = (bytes: Uint8Array, start: number, end: number, timestamp: number, atMs: number) => void;

interface QueuedPacket {
  readonly play: PacketPlayer;
  readonly start: number;
  readonly end: number;
  readonly timestamp: number;
  readonly atMs: number;
}

export class DecodeBatch {
  readonly #bytes = new Uint8Array(BYTES_MAX);
  #usedBytes = 0;
  #packets: QueuedPacket[] = [];

  /** Copies the payload. */
  add(play: PacketPlayer, payload: Uint8Array, timestamp: number, atMs: number): void {
    if (this.#packets.length === PACKETS_MAX || this.#usedBytes + payload.length > BYTES_MAX) this.flush();
    const start = this.#usedBytes;
    this.#bytes.set(payload, start);
    this.#usedBytes += payload.length;
    this.#packets.push({ play, start, end: this.#usedBytes, timestamp, atMs });
  }

  /** Must be called before a listener judges what it has heard. */
  flush(): void {
    const packets = this.#packets;
    if (packets.length === 0) return;
    this.#packets = [];
    this.#usedBytes = 0;
    for (const { play, start, end, timestamp, atMs } of packets) play(this.#bytes, start, end, timestamp, atMs);
  }
}
