// Reads and writes RTCP feedback: NACKs and keyframe requests (RFC 4585, RFC 5104), REMB (draft-alvestrand-rmcat-remb),
// and transport-wide congestion control (draft-holmer-rmcat-transport-wide-cc-extensions-01). rtcp.ts parses these as
// packets of unknown type. Each writer writes one packet at `at`, where the caller must ensure room, and returns its
// end.

import { read16, read24, read32, write16, write24, write32 } from '../../../base/binary/big-endian.ts';
import type { RtcpPacket } from './rtcp.ts';

const RTPFB = 205;
const PSFB = 206;
const NACK = 1;
const TRANSPORT_CC = 15;
const PLI = 1;
const FIR = 4;
const APPLICATION = 15;
const REMB = 0x52454d42;
const REFERENCE_MS = 64;
const DELTAS_PER_MS = 4;
/** Limited because a sender can report a run of 8,191 lost packets in two bytes. */
const STATUSES_MAX = 4_096;

export interface FeedbackListener {
  nack(ssrc: number, sequence: number): void;
  keyframeRequest(ssrc: number): void;
  rateLimit(rateBps: number): void;
  /** `atMs` is on the peer's clock, or NaN if the packet did not arrive. */
  arrival(sequence: number, atMs: number): void;
}

/** Parses a feedback packet and calls the listener for each complete item. */
export function readFeedback({ packetType, count, body }: Extract<RtcpPacket, { type: 'unknown' }>, listener: FeedbackListener): void {
  if (body.length < 8) return;
  const ssrc = read32(body, 4) >>> 0;
  if (packetType === RTPFB && count === TRANSPORT_CC) readTransportFeedback(body, listener);
  else if (packetType === RTPFB && count === NACK) readNacks(body, ssrc, listener);
  else if (packetType !== PSFB) return;
  else if (count === PLI) listener.keyframeRequest(ssrc);
  else if (count === FIR) for (let at = 8; at + 8 <= body.length; at += 8) listener.keyframeRequest(read32(body, at) >>> 0);
  else if (count === APPLICATION && body.length >= 16 && read32(body, 8) === REMB) {
    const rate = read24(body, 13);
    listener.rateLimit((rate & 0x3ffff) * 2 ** (rate >> 18));
  }
}

export const isFeedback = (packetType: number): boolean => packetType === RTPFB || packetType === PSFB;

/** Returns the SSRCs for which a packet requests a keyframe. */
export function keyframeRequestsOf(packet: RtcpPacket): number[] {
  const ssrcs: number[] = [];
  const ignore = (): void => {};
  if (packet.type === 'unknown' && packet.packetType === PSFB)
    readFeedback(packet, { keyframeRequest: (ssrc) => ssrcs.push(ssrc), nack: ignore, rateLimit: ignore, arrival: ignore });
  return ssrcs;
}

/** Returns the sequence numbers that a packet requests again, or null if it is no NACK. */
export function nackOf(packet: RtcpPacket): { ssrc: number; sequences: number[] } | null {
  if (packet.type !== 'unknown' || packet.packetType !== RTPFB || packet.count !== NACK || packet.body.length < 8) return null;
  const ssrc = read32(packet.body, 4) >>> 0;
  const sequences: number[] = [];
  readNacks(packet.body, ssrc, { nack: (_ssrc, sequence) => sequences.push(sequence) });
  return { ssrc, sequences };
}

function readNacks(body: Uint8Array, ssrc: number, listener: Pick<FeedbackListener, 'nack'>): void {
  for (let at = 8; at + 4 <= body.length; at += 4)
    for (let sequence = read16(body, at), bits = (read16(body, at + 2) << 1) | 1; bits !== 0; sequence++, bits >>= 1)
      if ((bits & 1) === 1) listener.nack(ssrc, sequence & 0xffff);
}

const statusCount = (chunk: number): number => (chunk < 0x8000 ? chunk & 0x1fff : chunk < 0xc000 ? 14 : 7);
/** The status is also the size of the packet's delta in bytes. */
const statusOf = (chunk: number, index: number): number =>
  chunk < 0x8000 ? chunk >> 13 : chunk < 0xc000 ? (chunk >> (13 - index)) & 1 : (chunk >> (12 - 2 * index)) & 3;

function readTransportFeedback(body: Uint8Array, listener: FeedbackListener): void {
  if (body.length < 18) return;
  const first = read16(body, 8);
  const count = read16(body, 10);
  let deltaAt = 16;
  for (let reported = 0; reported < count; deltaAt += 2) {
    if (count > STATUSES_MAX || deltaAt + 2 > body.length) return;
    reported += statusCount(read16(body, deltaAt));
  }
  let atMs = read24(body, 12) * REFERENCE_MS;
  for (let chunkAt = 16, reported = 0; reported < count; chunkAt += 2) {
    const chunk = read16(body, chunkAt);
    for (let index = 0; index < statusCount(chunk) && reported < count; index++, reported++) {
      const status = statusOf(chunk, index);
      if (status === 3 || deltaAt + status > body.length) return;
      if (status > 0) atMs += (status === 1 ? (body[deltaAt] as number) : (read16(body, deltaAt) << 16) >> 16) / DELTAS_PER_MS;
      deltaAt += status;
      listener.arrival((first + reported) & 0xffff, status === 0 ? Number.NaN : atMs);
    }
  }
}

/** The SSRCs of the feedback's sender and of the media source. */
export interface FeedbackSsrcs {
  readonly from: number;
  readonly about: number;
}

const BODY_OFFSET = 12;

function finishPacket(
  into: Uint8Array,
  at: number,
  end: number,
  packetType: number,
  format: number,
  { from, about }: FeedbackSsrcs,
): number {
  const padding = (at - end) & 3;
  for (let index = 1; index <= padding; index++) into[end + index - 1] = index === padding ? padding : 0;
  into[at] = (padding > 0 ? 0xa0 : 0x80) | format;
  into[at + 1] = packetType;
  write32(into, write32(into, write16(into, at + 2, (end + padding - at) / 4 - 1), from), about);
  return end + padding;
}

/** `sequences` must be increasing, extended beyond 16 bits where they wrap. Needs at most four bytes for each. */
export function writeNacks(into: Uint8Array, at: number, feedbackSsrcs: FeedbackSsrcs, sequences: readonly number[]): number {
  let end = at + BODY_OFFSET;
  let first = Number.NEGATIVE_INFINITY;
  for (const sequence of sequences) {
    if (sequence - first <= 16) write16(into, end - 2, read16(into, end - 2) | (1 << (sequence - first - 1)));
    else {
      first = sequence;
      end = write32(into, end, sequence << 16);
    }
  }
  return finishPacket(into, at, end, RTPFB, NACK, feedbackSsrcs);
}

export const writePli = (into: Uint8Array, at: number, feedbackSsrcs: FeedbackSsrcs): number =>
  finishPacket(into, at, at + BODY_OFFSET, PSFB, PLI, feedbackSsrcs);

/** `number` is the sequence number of the request. */
export function writeFir(into: Uint8Array, at: number, { from, about }: FeedbackSsrcs, number: number): number {
  return finishPacket(into, at, write32(into, write32(into, at + BODY_OFFSET, about), number << 24), PSFB, FIR, { from, about: 0 });
}

/** At most 255 streams, and less than 2 Gbit/s. */
export function writeRemb(into: Uint8Array, at: number, from: number, ssrcs: readonly number[], rateBps: number): number {
  const exponent = Math.max(0, 14 - Math.clz32(rateBps));
  let end = write32(into, write32(into, at + BODY_OFFSET, REMB), (ssrcs.length << 24) | (exponent << 18) | (rateBps >> exponent));
  for (const ssrc of ssrcs) end = write32(into, end, ssrc);
  return finishPacket(into, at, end, PSFB, APPLICATION, { from, about: 0 });
}

export interface TransportFeedback {
  /** The feedback packet count. */
  readonly number: number;
  readonly first: number;
  readonly count: number;
  /** Arrival times of `count` packets from `first`, within 8 s of each other. NaN marks a lost packet. The last one must have arrived. */
  readonly timesMs: ArrayLike<number>;
}

/** Needs 24 bytes, plus at most 2.3 per packet. */
export function writeTransportFeedback(
  into: Uint8Array,
  at: number,
  feedbackSsrcs: FeedbackSsrcs,
  { number, first, count, timesMs }: TransportFeedback,
): number {
  let earliest = 0;
  while (Number.isNaN(timesMs[earliest])) earliest++;
  const reference = Math.floor((timesMs[earliest] as number) / REFERENCE_MS);
  let chunkAt = write24(into, write16(into, write16(into, at + BODY_OFFSET, first), count), reference);
  into[chunkAt++] = number;
  let end = chunkAt + 2 * Math.ceil(count / 7);
  let last = reference * REFERENCE_MS * DELTAS_PER_MS;
  for (let index = 0; index < count;) {
    let chunk = 0xc000;
    for (let shift = 12; shift >= 0 && index < count; shift -= 2) {
      const delta = Math.round((timesMs[index++] as number) * DELTAS_PER_MS) - last;
      if (Number.isNaN(delta)) continue;
      last += delta;
      const isSmall = delta >= 0 && delta <= 255;
      chunk |= (isSmall ? 1 : 2) << shift;
      if (isSmall) into[end++] = delta;
      else end = write16(into, end, delta);
    }
    chunkAt = write16(into, chunkAt, chunk);
  }
  return finishPacket(into, at, end, RTPFB, TRANSPORT_CC, feedbackSsrcs);
}

/** Returns a picture loss indication as a packet of its own, which is a header and two SSRCs. */
export function pliOf(ssrcs: FeedbackSsrcs): Uint8Array {
  const bytes = new Uint8Array(BODY_OFFSET);
  writePli(bytes, 0, ssrcs);
  return bytes;
}
