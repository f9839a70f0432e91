// Protects or unprotects the RTP of many streams in one direction. A stream's SRTP objects are evicted from the
// processor's cache between its packets, and fetching them takes longer than the cryptography. Nearly every packet
// directly follows the highest one of its source, so a table row with the keys and the next index is enough for it. Any
// other packet goes to the stream's sender or receiver, which first catches up with the row.

import { read16, read32 } from '../../../base/binary/big-endian.ts';
import { rtpPayloadStart } from '../codec/rtp.ts';
import { SRTP_NOT_AUTHENTIC, type SrtpReceiver, type SrtpSender } from '../codec/srtp.ts';
import { TAG_BYTES } from '../codec/srtp-auth.ts';
import { KEY_WORDS, type PacketCipher } from '../codec/srtp-cipher.ts';
import { copyInto, prefetchRows } from '../tables.ts';

// A stream's row. SEQUENCE and ROLLOVERS are the two parts of the next index.
const SSRC = 0;
const SEQUENCE = 1;
const ROLLOVERS = 2;
const KEYS = 3;
const ROW_INTS = KEYS + KEY_WORDS;
/** The sequence number in a row that expects no packet. */
const NONE = -1;

/** All RTP packets of an added sender or receiver must pass through the table. Its RTCP is independent of it. */
export class SrtpTable<Flow extends SrtpSender | SrtpReceiver> {
  readonly #flows: (Flow | null)[] = [];
  #rows = new Int32Array(0);
  /** Takes the keys of one row after another. Null until a row is in use, which requires a cipher that can save its keys. */
  #cipher: PacketCipher | null = null;

  /** Null removes the stream. */
  set(stream: number, flow: Flow | null): void {
    const at = stream * ROW_INTS;
    if (at >= this.#rows.length) this.#rows = copyInto(this.#rows, new Int32Array(2 * (at + ROW_INTS)));
    this.#flows[stream] = flow;
    this.#rows.fill(0, at, at + ROW_INTS);
    this.#rows[at + SEQUENCE] = NONE;
  }

  prefetch(streams: Int32Array, count: number): void {
    if (this.#cipher !== null) prefetchRows(this.#rows, ROW_INTS, streams, count);
  }

  /** See `SrtpSender.protect`. */
  protect(this: SrtpTable<SrtpSender>, stream: number, bytes: Uint8Array, start: number, length: number): number {
    const at = stream * ROW_INTS;
    const end = start + length;
    const payload = rtpPayloadStart(bytes, start, end);
    if (payload < 0 || !this.#isNext(at, bytes, start)) {
      const result = this.#catchUp(stream).protect(bytes, start, length);
      this.#follow(stream, read32(bytes, start + 8));
      return result;
    }
    const rows = this.#rows;
    this.#cipherOf(at).seal(
      bytes,
      start,
      payload,
      end,
      rows[at + SSRC] as number,
      this.#nextIndex(at),
      rows[at + ROLLOVERS] as number,
      end,
    );
    this.#advance(at);
    return length + TAG_BYTES;
  }

  /** See `SrtpReceiver.unprotect`. */
  unprotect(this: SrtpTable<SrtpReceiver>, stream: number, bytes: Uint8Array, start: number, length: number): number {
    const at = stream * ROW_INTS;
    const end = start + length - TAG_BYTES;
    const payload = rtpPayloadStart(bytes, start, end);
    if (payload < 0 || !this.#isNext(at, bytes, start)) {
      if (this.#flows[stream] === null) return SRTP_NOT_AUTHENTIC;
      const result = this.#catchUp(stream).unprotect(bytes, start, length);
      if (result >= 0) this.#follow(stream, read32(bytes, start + 8));
      return result;
    }
    const rows = this.#rows;
    const rollovers = rows[at + ROLLOVERS] as number;
    if (!this.#cipherOf(at).open(bytes, start, payload, end, rows[at + SSRC] as number, this.#nextIndex(at), rollovers, end))
      return SRTP_NOT_AUTHENTIC;
    this.#advance(at);
    return end - start;
  }

  #isNext(at: number, bytes: Uint8Array, start: number): boolean {
    return this.#rows[at + SEQUENCE] === read16(bytes, start + 2) && this.#rows[at + SSRC] === read32(bytes, start + 8);
  }

  #nextIndex(at: number): number {
    return (this.#rows[at + ROLLOVERS] as number) * 0x1_0000 + (this.#rows[at + SEQUENCE] as number);
  }

  #cipherOf(at: number): PacketCipher {
    const cipher = this.#cipher as PacketCipher;
    cipher.loadKeys?.(this.#rows, at + KEYS);
    return cipher;
  }

  #advance(at: number): void {
    const rows = this.#rows;
    const next = (rows[at + SEQUENCE] as number) + 1;
    rows[at + SEQUENCE] = next & 0xffff;
    rows[at + ROLLOVERS] = (rows[at + ROLLOVERS] as number) + (next >> 16);
  }

  /** Returns the stream's sender or receiver, after telling it about the packets that the row has handled. */
  #catchUp(stream: number): Flow {
    const at = stream * ROW_INTS;
    const flow = this.#flows[stream] as Flow;
    if (this.#rows[at + SEQUENCE] !== NONE) flow.advanceThrough(this.#rows[at + SSRC] as number, this.#nextIndex(at) - 1);
    return flow;
  }

  /** Makes the row expect the packet after the highest one of a known source. */
  #follow(stream: number, ssrc: number): void {
    const flow = this.#flows[stream] as Flow;
    if (flow.cipher.saveKeys === undefined) return;
    const at = stream * ROW_INTS;
    const rows = this.#rows;
    const index = (flow.sourceOf(ssrc)?.highest as number) + 1;
    this.#cipher ??= flow.createCipher();
    if (rows[at + SEQUENCE] === NONE) flow.cipher.saveKeys(rows, at + KEYS);
    rows[at + SSRC] = ssrc;
    rows[at + SEQUENCE] = index % 0x1_0000;
    rows[at + ROLLOVERS] = index / 0x1_0000;
  }
}
