// Extracts an RTP stream from a capture file. It groups datagrams into streams (one SSRC between two ports), selects
// one, and returns its packets in sequence order, without duplicates and with their capture times. Encrypted payloads
// are treated like any other. The media engine turns the result into a script.

import { bufferOf } from '../../../base/byte-source.ts';
import { type PcapFailureKind, readPcap } from './pcap.ts';
import { type CapturedDatagram, datagramOf, isKnownLinkType } from './pcap-udp.ts';
import { isRtcp, rtpPayloadStart } from './rtp.ts';

export interface CapturedRtp {
  /** Milliseconds since the first packet. Non-decreasing. */
  readonly atMs: number;
  /** Ticks since the first packet. May be negative if timestamps are out of order (B-frames). */
  readonly ticks: number;
  readonly marker: boolean;
  readonly payload: Uint8Array;
}

export interface CapturedStream {
  readonly ssrc: number;
  readonly payloadType: number;
  readonly packets: readonly CapturedRtp[];
  /** The capture holds only the beginning of some packets. */
  readonly isTruncated: boolean;
}

export interface RtpStreamPreference {
  /** If set, the size of a stream is measured in bytes instead of packets. */
  readonly isVideo?: boolean;
  /** A stream with a higher rank is preferred to a larger one. */
  readonly rankOf?: (stream: CapturedStream) => number;
}

export type CaptureFailureKind = PcapFailureKind | 'link-type' | 'no-udp' | 'no-rtp' | 'snapped';

export type StreamResult =
  | { readonly ok: true; readonly stream: CapturedStream; readonly others: readonly CapturedStream[] }
  | { readonly ok: false; readonly failure: { readonly kind: CaptureFailureKind; readonly detail: string } };

interface RtpPacket extends CapturedDatagram {
  readonly payloadType: number;
  readonly marker: boolean;
  readonly sequence: number;
  readonly timestamp: number;
  readonly ssrc: number;
  readonly media: Uint8Array;
}

const fail = (kind: CaptureFailureKind, detail: string): StreamResult => ({ ok: false, failure: { kind, detail } });

/** Returns the largest stream in a capture file with the highest rank, and the others. Never throws. */
export function readRtpStream(bytes: Uint8Array, { isVideo, rankOf }: RtpStreamPreference = {}): StreamResult {
  const capture = readPcap(bytes);
  if (!capture.ok) return capture;
  const datagrams = capture.frames.map(datagramOf).filter((datagram) => datagram !== null);
  if (datagrams.length === 0) {
    const unsupportedFrame = capture.frames.find(({ linkType }) => !isKnownLinkType(linkType));
    if (unsupportedFrame !== undefined)
      return fail('link-type', `link type ${unsupportedFrame.linkType}; only Ethernet, Linux cooked, loopback and raw IP are supported`);
    return fail('no-udp', `no UDP in ${capture.frames.length} packets`);
  }
  const streams = new Map<string, RtpPacket[]>();
  for (const datagram of datagrams) {
    const packet = parseRtp(datagram);
    if (packet === null) continue;
    const key = `${packet.ssrc} ${packet.payloadType} ${packet.sourcePort} ${packet.destinationPort}`;
    const packets = streams.getOrInsert(key, []);
    packets.push(packet);
  }
  const sizeOf = ({ packets }: CapturedStream): number =>
    isVideo ? packets.reduce((sum, { payload }) => sum + payload.length, 0) : packets.length;
  const [best, ...others] = [...streams.values()]
    .map(streamOf)
    // A single packet has no rate, and stray datagrams often look like RTP.
    .filter(({ packets }) => packets.length >= 2)
    .map((stream) => ({ stream, rank: rankOf?.(stream) ?? 0, size: sizeOf(stream) }))
    .sort((a, b) => b.rank - a.rank || b.size - a.size)
    .map(({ stream }) => stream);
  if (best === undefined) return fail('no-rtp', `no matching RTP stream in ${datagrams.length} datagrams`);
  // Truncation of other packets does not matter.
  if (best.isTruncated) return fail('snapped', 'packets of the stream were truncated; capture with -s 0');
  return { ok: true, stream: best, others };
}

/**
 * Parses an RTP packet (RFC 3550, 5.1) and strips CSRCs, extension and padding. Returns null for RTCP (RFC 5761, 4) and
 * other non-RTP data.
 */
function parseRtp(datagram: CapturedDatagram): RtpPacket | null {
  const { payload } = datagram;
  const start = rtpPayloadStart(payload, 0, payload.length);
  const [first = 0, second = 0] = payload;
  if (start < 0 || isRtcp(second)) return null;
  const bytes = bufferOf(payload);
  const end = payload.length - ((first & 0x20) !== 0 ? bytes.readUInt8(payload.length - 1) : 0);
  if (start > end) return null;
  return {
    ...datagram,
    payloadType: second & 0x7f,
    marker: second >= 0x80,
    sequence: bytes.readUInt16BE(2),
    timestamp: bytes.readUInt32BE(4),
    ssrc: bytes.readUInt32BE(8),
    media: payload.subarray(start, end),
  };
}

function streamOf(captured: readonly RtpPacket[]): CapturedStream {
  const first = captured[0] as RtpPacket;
  let highest = first.sequence;
  const byIndex = new Map<number, RtpPacket>();
  for (const packet of captured) {
    const index = highest + (((packet.sequence - highest) << 16) >> 16);
    if (index > highest) highest = index;
    if (!byIndex.has(index)) byIndex.set(index, packet);
  }
  const inOrder = [...byIndex].sort(([a], [b]) => a - b).map(([, packet]) => packet);
  const firstInOrder = inOrder[0] as RtpPacket;
  let atMs = 0;
  let ticks = 0;
  let previousTimestamp = firstInOrder.timestamp;
  const packets = inOrder.map((packet): CapturedRtp => {
    atMs = Math.max(atMs, packet.atMs - firstInOrder.atMs);
    ticks += (packet.timestamp - previousTimestamp) | 0;
    previousTimestamp = packet.timestamp;
    return { atMs, ticks, marker: packet.marker, payload: packet.media };
  });
  return { ssrc: first.ssrc, payloadType: first.payloadType, packets, isTruncated: captured.some(({ isTruncated }) => isTruncated) };
}
