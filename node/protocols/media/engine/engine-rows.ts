// Per-packet stream state, stored as one 64-byte row (a cache line) per stream. With thousands of streams, cache misses
// cost more than processing a packet, and an object's fields span several lines. All other stream state is in
// engine-stream.ts.

import { copyInto } from '../tables.ts';

/** EnginePort.id. */
export const PORT = 0;
/** Index in the engine's list of counts. */
export const COUNTS = 1;
/** Stored as a signed integer. */
export const SSRC = 2;
/** NetAddress.index of the RTP destination. */
export const REMOTE = 3;
export const SEND_TYPE = 4;
/** The most common incoming payload type, or -1. */
export const RECEIVE_TYPE = 5;
/** 1 for SRTP. */
export const IS_PROTECTED = 6;
/** 0 if incoming packets are ignored. */
export const IS_RECEIVING = 7;
export const PACKETS_SENT = 8;
/** Payload octets modulo 2^32, as in RTCP (RFC 3550, 6.4.1). */
export const OCTETS_SENT = 9;
/** Bytes on the wire, modulo 2^32. */
export const BYTES_RECEIVED = 10;
/** 1 if outgoing (or incoming) packets pass through the impaired link (engine-impairment.ts). */
export const IS_UP_IMPAIRED = 11;
export const IS_DOWN_IMPAIRED = 12;
/** Packets to send before the next one that carries a send time. */
export const PACKETS_TO_STAMP = 13;
/** Counts down to the next received packet that the stream's tap needs. 0 if it needs none. */
export const PACKETS_TO_TAP = 14;
export const ROW_INTS = 16;

export class StreamRows {
  /** Replaced when it grows, so callers must not retain it. */
  ints = new Int32Array(0);

  /** Sets all columns of a row to 0. */
  open(row: number): void {
    if ((row + 1) * ROW_INTS > this.ints.length)
      this.ints = copyInto(this.ints, new Int32Array(Math.max(64, 2 ** Math.ceil(Math.log2(row + 1))) * ROW_INTS));
    this.ints.fill(0, row * ROW_INTS, (row + 1) * ROW_INTS);
  }

  get(row: number, column: number): number {
    return this.ints[row * ROW_INTS + column] as number;
  }

  set(row: number, column: number, value: number): void {
    this.ints[row * ROW_INTS + column] = value;
  }

  add(row: number, column: number, value: number): void {
    this.ints[row * ROW_INTS + column] = (this.ints[row * ROW_INTS + column] as number) + value;
  }
}
