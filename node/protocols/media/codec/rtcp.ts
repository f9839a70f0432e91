// Parses and serializes RTCP compound packets (RFC 3550, section 6). A compound is accepted whole or rejected with a
// reason, by the checks of appendix A.2: it begins with an unpadded sender or receiver report, every packet is version
// 2, only the last is padded, and the lengths add up. Packets of unknown types are preserved. Scheduling is up to the
// RTCP session.

import { assert } from '../../../base/assert.ts';
import { read16, write16, write32 } from '../../../base/binary/big-endian.ts';

export interface ReportBlock {
  readonly ssrc: number;
  /** Loss in the last interval, in units of 1/256 (6.4.1). */
  readonly fractionLost: number;
  /** Signed 24 bits: duplicates can make it negative. */
  readonly cumulativeLost: number;
  /** Cycles in the upper 16 bits. */
  readonly highestSequence: number;
  /** In RTP ticks. */
  readonly jitter: number;
  /** Middle 32 bits of the NTP time of the last sender report, or 0 if none has arrived. */
  readonly lastSenderReport: number;
  /** Time since that report, in units of 1/65536 s. */
  readonly delaySinceLastSenderReport: number;
}

export interface SenderReport {
  readonly type: 'sr';
  readonly ssrc: number;
  readonly ntpSeconds: number;
  readonly ntpFraction: number;
  readonly rtpTimestamp: number;
  readonly packetCount: number;
  readonly octetCount: number;
  /** At most 31, as for all lists in RTCP packets. */
  readonly reports: readonly ReportBlock[];
}

export interface SdesItem {
  /** 1 CNAME, 2 NAME ... (6.5). */
  readonly type: number;
  /** At most 255 bytes of UTF-8. */
  readonly text: string;
}

export type RtcpPacket =
  | SenderReport
  | { readonly type: 'rr'; readonly ssrc: number; readonly reports: readonly ReportBlock[] }
  | { readonly type: 'sdes'; readonly chunks: readonly { readonly ssrc: number; readonly items: readonly SdesItem[] }[] }
  | { readonly type: 'bye'; readonly ssrcs: readonly number[]; readonly reason: string | null }
  | { readonly type: 'unknown'; readonly packetType: number; readonly count: number; readonly body: Uint8Array };

export type RtcpFailure = 'truncated' | 'version' | 'first-type' | 'padding' | 'length' | 'sdes' | 'bye';

export type RtcpParseResult =
  { readonly ok: true; readonly packets: readonly RtcpPacket[] } | { readonly ok: false; readonly reason: RtcpFailure };

export const SDES_CNAME = 1;
const HEADER_BYTES = 4;
const REPORT_BYTES = 24;
const SR = 200;
const RR = 201;
const SDES = 202;
const BYE = 203;
const APP = 204;

const utf8Decoder = new TextDecoder();

/**
 * Returns the packets of a compound, or the reason why it is invalid. Byte fields are views of `bytes`. In the
 * `reduced` form (RFC 5506), any packet may come first, and any may be padded to a word boundary, as congestion
 * feedback is.
 */
export function parseRtcp(bytes: Uint8Array, form: 'compound' | 'reduced' = 'compound'): RtcpParseResult {
  const packets: RtcpPacket[] = [];
  const reject = (reason: RtcpFailure): RtcpParseResult => ({ ok: false, reason });
  if (bytes.length < HEADER_BYTES + 4) return reject('truncated');
  for (let at = 0; at < bytes.length;) {
    if (at + HEADER_BYTES > bytes.length) return reject('length');
    const first = bytes[at] as number;
    const packetType = bytes[at + 1] as number;
    const end = at + HEADER_BYTES + 4 * read16(bytes, at + 2);
    if (first >> 6 !== 2) return reject('version');
    if (form === 'compound' && at === 0 && packetType !== SR && packetType !== RR) return reject('first-type');
    if (end > bytes.length) return reject('length');
    let bodyEnd = end;
    if ((first & 0x20) !== 0) {
      const padding = bytes[end - 1] as number;
      if (padding === 0 || padding > end - at - HEADER_BYTES) return reject('padding');
      if (form === 'compound' && (at === 0 || end !== bytes.length || padding % 4 !== 0)) return reject('padding');
      bodyEnd -= padding;
    }
    const body = new DataView(bytes.buffer, bytes.byteOffset + at + HEADER_BYTES, bodyEnd - at - HEADER_BYTES);
    const packet = parsePacket(packetType, first & 0x1f, body);
    if (typeof packet === 'string') return reject(packet);
    packets.push(packet);
    at = end;
  }
  return { ok: true, packets };
}

function parsePacket(packetType: number, count: number, body: DataView): RtcpPacket | RtcpFailure {
  switch (packetType) {
    case SR: {
      const reports = parseReports(body, 24, count);
      if (reports === null) return 'length';
      return {
        type: 'sr',
        ssrc: body.getUint32(0),
        ntpSeconds: body.getUint32(4),
        ntpFraction: body.getUint32(8),
        rtpTimestamp: body.getUint32(12),
        packetCount: body.getUint32(16),
        octetCount: body.getUint32(20),
        reports,
      };
    }
    case RR: {
      const reports = parseReports(body, 4, count);
      return reports === null ? 'length' : { type: 'rr', ssrc: body.getUint32(0), reports };
    }
    case SDES:
      return parseSdes(body, count);
    case BYE:
      return parseBye(body, count);
    default:
      if (packetType === APP && body.byteLength < 8) return 'length';
      return { type: 'unknown', packetType, count, body: bytesAt(body, 0, body.byteLength) };
  }
}

const bytesAt = (view: DataView, at: number, length: number): Uint8Array => new Uint8Array(view.buffer, view.byteOffset + at, length);
const textAt = (view: DataView, at: number, length: number): string => utf8Decoder.decode(bytesAt(view, at, length));

/** Data after the blocks is a profile-specific extension (6.4.3) and is skipped. */
function parseReports(body: DataView, start: number, count: number): ReportBlock[] | null {
  if (body.byteLength < start + count * REPORT_BYTES) return null;
  const reports: ReportBlock[] = [];
  for (let at = start; reports.length < count; at += REPORT_BYTES) {
    reports.push({
      ssrc: body.getUint32(at),
      fractionLost: body.getUint8(at + 4),
      cumulativeLost: (body.getInt32(at + 4) << 8) >> 8,
      highestSequence: body.getUint32(at + 8),
      jitter: body.getUint32(at + 12),
      lastSenderReport: body.getUint32(at + 16),
      delaySinceLastSenderReport: body.getUint32(at + 20),
    });
  }
  return reports;
}

/** Chunks begin at word boundaries, and a zero byte ends each chunk's items. */
function parseSdes(body: DataView, count: number): RtcpPacket | 'sdes' {
  const chunks: { ssrc: number; items: SdesItem[] }[] = [];
  let at = 0;
  for (let index = 0; index < count; index++) {
    if (at + 8 > body.byteLength) return 'sdes';
    const chunk = { ssrc: body.getUint32(at), items: [] as SdesItem[] };
    at += 4;
    for (;;) {
      if (at >= body.byteLength) return 'sdes';
      const type = body.getUint8(at);
      if (type === 0) break;
      if (at + 2 > body.byteLength) return 'sdes';
      const length = body.getUint8(at + 1);
      if (at + 2 + length > body.byteLength) return 'sdes';
      chunk.items.push({ type, text: textAt(body, at + 2, length) });
      at += 2 + length;
    }
    at = (at + 4) & ~3;
    chunks.push(chunk);
  }
  return { type: 'sdes', chunks };
}

function parseBye(body: DataView, count: number): RtcpPacket | 'bye' {
  const reasonAt = count * 4;
  if (body.byteLength < reasonAt) return 'bye';
  const ssrcs = Array.from({ length: count }, (_, index) => body.getUint32(index * 4));
  if (body.byteLength === reasonAt) return { type: 'bye', ssrcs, reason: null };
  const length = body.getUint8(reasonAt);
  if (reasonAt + 1 + length > body.byteLength) return 'bye';
  return { type: 'bye', ssrcs, reason: textAt(body, reasonAt + 1, length) };
}

/** Holds the compound that is being written, because each temporary array would cost more than writing all of it. */
const scratch = new Uint8Array(65_536);
const scratchText = Buffer.from(scratch.buffer);

/** Serializes a compound packet without padding. The first packet should be a report. Numbers are truncated to their field width. */
export function writeRtcp(packets: readonly RtcpPacket[]): Uint8Array {
  let end = 0;
  for (const packet of packets) {
    const start = end;
    end = padToWord(writePacket(packet, start));
    write16(scratch, start + 2, (end - start - HEADER_BYTES) / 4);
  }
  assert(end <= scratch.length, 'an RTCP compound must fit into a datagram');
  // Buffer's pool makes this several times faster than a copy with its own memory.
  const copy = Buffer.allocUnsafe(end);
  scratchText.copy(copy, 0, 0, end);
  return new Uint8Array(copy.buffer, copy.byteOffset, end);
}

// The following functions write to `scratch` and return the next offset.

/** Leaves out the length in the header, and the padding at the end. */
function writePacket(packet: RtcpPacket, start: number): number {
  switch (packet.type) {
    case 'sr': {
      const { ssrc, ntpSeconds, ntpFraction, rtpTimestamp, packetCount, octetCount, reports } = packet;
      const at = writeWords(writeHeader(start, SR, reports.length), [ssrc, ntpSeconds, ntpFraction, rtpTimestamp, packetCount, octetCount]);
      return reports.reduce(writeReport, at);
    }
    case 'rr':
      return packet.reports.reduce(writeReport, write32(scratch, writeHeader(start, RR, packet.reports.length), packet.ssrc));
    case 'sdes':
      return packet.chunks.reduce(writeChunk, writeHeader(start, SDES, packet.chunks.length));
    case 'bye': {
      const at = writeWords(writeHeader(start, BYE, packet.ssrcs.length), packet.ssrcs);
      return packet.reason === null ? at : writeText(at, packet.reason);
    }
    case 'unknown': {
      const at = writeHeader(start, packet.packetType, packet.count);
      scratch.set(packet.body, at);
      return at + packet.body.length;
    }
  }
}

const writeHeader = (at: number, packetType: number, count: number): number =>
  write32(scratch, at, ((0x80 | count) << 24) | ((packetType & 0xff) << 16));

function writeWords(start: number, words: readonly number[]): number {
  let at = start;
  for (const word of words) at = write32(scratch, at, word);
  return at;
}

const writeReport = (at: number, report: ReportBlock): number =>
  writeWords(at, [
    report.ssrc,
    (report.fractionLost << 24) | (report.cumulativeLost & 0xff_ffff),
    report.highestSequence,
    report.jitter,
    report.lastSenderReport,
    report.delaySinceLastSenderReport,
  ]);

/** A chunk ends with at least one zero byte, at a word boundary. */
function writeChunk(start: number, { ssrc, items }: { readonly ssrc: number; readonly items: readonly SdesItem[] }): number {
  let at = write32(scratch, start, ssrc);
  for (const { type, text } of items) {
    scratch[at] = type;
    at = writeText(at + 1, text);
  }
  scratch[at] = 0;
  return padToWord(at + 1);
}

/** The text follows its length. */
function writeText(at: number, text: string): number {
  const length = scratchText.write(text, at + 1);
  scratch[at] = length;
  return at + 1 + length;
}

function padToWord(start: number): number {
  let at = start;
  while (at % 4 !== 0) scratch[at++] = 0;
  return at;
}
