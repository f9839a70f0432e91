// Remembers which packet of its script a video stream sent under each recent sequence number, so that a NACK (RFC 4585,
// 6.2.1) can be answered without storing payloads. It also numbers the pictures.

import { type PacketScript, scriptPacketsPerSecond } from '../packet-script.ts';

const SEQUENCE = 0;
const PACKET = 1;
const TIMESTAMP = 2;
const PICTURE = 3;
const RESENDS_LEFT = 4;
const ROW_INTS = 5;

/** The history holds a second at the mean packet rate, after which receivers ask for a keyframe instead. */
const ROWS = { min: 32, max: 4096 };
/** Limits the additional traffic that a peer can request. */
const RESENDS_MAX = 2;

export class SentHistory {
  readonly #rows: Int32Array;
  readonly #mask: number;
  #picture = 0;

  constructor(script: PacketScript) {
    const count = Math.min(ROWS.max, Math.max(ROWS.min, 2 ** Math.ceil(Math.log2(scriptPacketsPerSecond(script)))));
    this.#rows = new Int32Array(count * ROW_INTS);
    this.#mask = count - 1;
  }

  add(sequence: number, packet: number, timestamp: number, endsPicture: boolean): void {
    const rows = this.#rows;
    const at = (sequence & this.#mask) * ROW_INTS;
    rows[at + SEQUENCE] = sequence;
    rows[at + PACKET] = packet;
    rows[at + TIMESTAMP] = timestamp;
    rows[at + PICTURE] = this.#picture;
    rows[at + RESENDS_LEFT] = RESENDS_MAX;
    if (endsPicture) this.#picture = (this.#picture + 1) & 0x7fff;
  }

  /** The packet must be in the history. */
  pictureOf(sequence: number): number {
    return this.#rows[(sequence & this.#mask) * ROW_INTS + PICTURE] as number;
  }

  /** Returns null if the packet is unknown, or has been requested too often. */
  takeForResend(sequence: number): { packet: number; timestamp: number } | null {
    const rows = this.#rows;
    const at = (sequence & this.#mask) * ROW_INTS;
    if (rows[at + SEQUENCE] !== sequence || rows[at + RESENDS_LEFT] === 0) return null;
    rows[at + RESENDS_LEFT] = (rows[at + RESENDS_LEFT] as number) - 1;
    return { packet: rows[at + PACKET] as number, timestamp: rows[at + TIMESTAMP] as number };
  }
}
