// TPKT framing over TCP (RFC 1006, section 6): version 3, a reserved byte, and a 16-bit length that includes the
// header. An empty packet is a keep-alive (H.460.18) and is skipped. An invalid header is fatal, because the next
// packet cannot be located.

import { assert } from '../../../base/assert.ts';
import { read16, write16 } from '../../../base/binary/big-endian.ts';
import { PendingBytes } from '../../../base/binary/pending-bytes.ts';

const VERSION = 3;
const HEADER_BYTES = 4;
export const TPKT_PAYLOAD_BYTES_MAX = 0xffff - HEADER_BYTES;

export interface TpktFailure {
  readonly kind: 'not-tpkt' | 'invalid';
  readonly detail: string;
}

export interface TpktReceiver {
  /** The payload is valid only during the callback. */
  onPacket(payload: Uint8Array): void;
}

/** Frames each payload as a packet, and concatenates them for one write. */
export function encodeTpkt(payloads: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.allocUnsafe(payloads.reduce((sum, payload) => sum + HEADER_BYTES + payload.length, 0));
  let at = 0;
  for (const payload of payloads) {
    assert(payload.length <= TPKT_PAYLOAD_BYTES_MAX, 'too long for TPKT');
    at = write16(bytes, at, VERSION << 8);
    at = write16(bytes, at, HEADER_BYTES + payload.length);
    bytes.set(payload, at);
    at += payload.length;
  }
  return bytes;
}

export class TpktFramer {
  readonly #receiver: TpktReceiver;
  readonly #pending = new PendingBytes();
  #failure: TpktFailure | null = null;

  constructor(receiver: TpktReceiver) {
    this.#receiver = receiver;
  }

  /** Bytes of the incomplete packet received so far. */
  get pendingBytes(): number {
    return this.#pending.length;
  }

  /**
   * Delivers every complete packet. A failure is final, so the caller must close the connection. `chunk` may be
   * overwritten after the call.
   */
  push(chunk: Uint8Array): TpktFailure | null {
    if (this.#failure) return this.#failure;
    const bytes = this.#pending.join(chunk);
    this.#pending.keep(bytes, this.#deliverPackets(bytes));
    return this.#failure;
  }

  /** Returns the offset of the incomplete packet. */
  #deliverPackets(bytes: Uint8Array): number {
    let at = 0;
    while (at + HEADER_BYTES <= bytes.length) {
      const length = read16(bytes, at + 2);
      if (bytes[at] !== VERSION) this.#failure = { kind: 'not-tpkt', detail: 'not TPKT version 3' };
      else if (length < HEADER_BYTES) this.#failure = { kind: 'invalid', detail: 'a TPKT packet shorter than its header' };
      if (this.#failure) return bytes.length;
      if (at + length > bytes.length) break;
      if (length > HEADER_BYTES) this.#receiver.onPacket(bytes.subarray(at + HEADER_BYTES, at + length));
      at += length;
    }
    return at;
  }
}
