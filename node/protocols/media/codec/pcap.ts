// Reads capture files in classic pcap (either byte order, microseconds or nanoseconds) and pcapng (enhanced packet
// blocks), and returns each packet with its time and link type. A file that ends in mid-packet, as a killed capture
// usually does, yields the packets before that. pcap-udp.ts parses their content.

import { gunzipSync } from 'fflate';

export interface CapturedFrame {
  /** Milliseconds since the file's epoch. */
  readonly atMs: number;
  /** LINKTYPE_ value of the interface. */
  readonly linkType: number;
  readonly bytes: Uint8Array;
  /** Whether the capture's snapshot length truncated it. */
  readonly isTruncated?: boolean;
}

export type PcapFailureKind = 'not-pcap' | 'version' | 'garbage' | 'too-many';

export type PcapResult =
  | { readonly ok: true; readonly frames: readonly CapturedFrame[] }
  | { readonly ok: false; readonly failure: { readonly kind: PcapFailureKind; readonly detail: string } };

/** Limited because a media script keeps every packet in memory. */
const FRAME_COUNT_MAX = 2_000_000;
const DECOMPRESSED_BYTES_MAX = 128 * 1024 * 1024;
/** The maximum packet size that libpcap accepts. */
const FRAME_BYTES_MAX = 262_144;

class PcapError extends Error {
  readonly kind: PcapFailureKind;
  constructor(kind: PcapFailureKind, detail: string) {
    super(detail);
    this.kind = kind;
  }
}

/** Decompresses a gzipped capture, as Wireshark does. The last four bytes hold the uncompressed size. */
function decompress(bytes: Uint8Array): Uint8Array {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes;
  const size = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(bytes.length - 4, true);
  if (size > DECOMPRESSED_BYTES_MAX) throw new PcapError('garbage', `${size} bytes when decompressed, which exceeds the limit`);
  try {
    return gunzipSync(bytes);
  } catch (error) {
    throw new PcapError('garbage', `cannot be decompressed: ${(error as Error).message}`);
  }
}

/** Reads a capture file. Never throws. */
export function readPcap(bytes: Uint8Array): PcapResult {
  try {
    return { ok: true, frames: readFrames(decompress(bytes)) };
  } catch (error) {
    if (!(error instanceof PcapError)) throw error;
    return { ok: false, failure: { kind: error.kind, detail: error.message } };
  }
}

function readFrames(bytes: Uint8Array): CapturedFrame[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const magic = bytes.length < 24 ? 0 : view.getUint32(0, true);
  switch (magic) {
    case 0xa1b2c3d4:
      return readClassic(view, true, 1e-3);
    case 0xa1b23c4d:
      return readClassic(view, true, 1e-6);
    case 0xd4c3b2a1:
      return readClassic(view, false, 1e-3);
    case 0x4d3cb2a1:
      return readClassic(view, false, 1e-6);
    case SECTION_HEADER:
      return readPcapng(view);
    default:
      throw new PcapError('not-pcap', 'has neither a pcap nor a pcapng header');
  }
}

const bytesAt = (view: DataView, at: number, length: number): Uint8Array => new Uint8Array(view.buffer, view.byteOffset + at, length);

function addFrame(frames: CapturedFrame[], frame: Omit<CapturedFrame, 'isTruncated'>, wireBytes: number): void {
  if (frames.length === FRAME_COUNT_MAX) throw new PcapError('too-many', `more than ${FRAME_COUNT_MAX} packets`);
  frames.push(frame.bytes.length < wireBytes ? { ...frame, isTruncated: true } : frame);
}

/** `fractionMs` is the unit of the fractional time field, in milliseconds. */
function readClassic(view: DataView, isLittleEndian: boolean, fractionMs: number): CapturedFrame[] {
  const version = view.getUint16(4, isLittleEndian);
  if (version !== 2) throw new PcapError('version', `pcap version ${version}`);
  // The upper bits hold the length of the frame check sequence.
  const linkType = view.getUint32(20, isLittleEndian) & 0x0fff_ffff;
  const frames: CapturedFrame[] = [];
  for (let at = 24; at + 16 <= view.byteLength;) {
    const length = view.getUint32(at + 8, isLittleEndian);
    if (length > FRAME_BYTES_MAX) throw new PcapError('garbage', `packet ${frames.length + 1} of ${length} bytes`);
    const start = at + 16;
    if (start + length > view.byteLength) break;
    const atMs = view.getUint32(at, isLittleEndian) * 1000 + view.getUint32(at + 4, isLittleEndian) * fractionMs;
    addFrame(frames, { atMs, linkType, bytes: bytesAt(view, start, length) }, view.getUint32(at + 12, isLittleEndian));
    at = start + length;
  }
  return frames;
}

const SECTION_HEADER = 0x0a0d0d0a;
const INTERFACE_DESCRIPTION = 1;
const ENHANCED_PACKET = 6;
const BYTE_ORDER_MAGIC = 0x1a2b3c4d;
const OPTION_TIME_RESOLUTION = 9;

interface CaptureInterface {
  readonly linkType: number;
  /** The unit of a timestamp, in milliseconds. */
  readonly unitMs: number;
}

function readPcapng(view: DataView): CapturedFrame[] {
  const frames: CapturedFrame[] = [];
  let interfaces: CaptureInterface[] = [];
  let isLittleEndian = true;
  for (let at = 0; at + 12 <= view.byteLength;) {
    const type = view.getUint32(at, isLittleEndian);
    if (type === SECTION_HEADER) {
      isLittleEndian = view.getUint32(at + 8, true) === BYTE_ORDER_MAGIC;
      interfaces = [];
    }
    const length = view.getUint32(at + 4, isLittleEndian);
    if (length < 12 || length % 4 !== 0) throw new PcapError('garbage', `a block of ${length} bytes`);
    if (at + length > view.byteLength) break;
    const body = new DataView(view.buffer, view.byteOffset + at + 8, length - 12);
    if (type === INTERFACE_DESCRIPTION && body.byteLength >= 8) interfaces.push(readInterface(body, isLittleEndian));
    if (type === ENHANCED_PACKET) readEnhancedPacket(body, isLittleEndian, interfaces, frames);
    at += length;
  }
  return frames;
}

function readInterface(body: DataView, isLittleEndian: boolean): CaptureInterface {
  let unitMs = 1e-3;
  for (let at = 8; at + 4 <= body.byteLength;) {
    const code = body.getUint16(at, isLittleEndian);
    const length = body.getUint16(at + 2, isLittleEndian);
    if (code === OPTION_TIME_RESOLUTION && length >= 1 && at + 4 < body.byteLength) {
      // The top bit chooses between powers of two and of ten.
      const resolution = body.getUint8(at + 4);
      unitMs = 1000 * (resolution >= 0x80 ? 2 ** -(resolution & 0x7f) : 10 ** -resolution);
    }
    at += 4 + Math.ceil(length / 4) * 4;
  }
  return { linkType: body.getUint16(0, isLittleEndian), unitMs };
}

function readEnhancedPacket(
  body: DataView,
  isLittleEndian: boolean,
  interfaces: readonly CaptureInterface[],
  frames: CapturedFrame[],
): void {
  const description = body.byteLength < 20 ? undefined : interfaces[body.getUint32(0, isLittleEndian)];
  if (description === undefined) throw new PcapError('garbage', 'a packet of an unknown interface');
  const length = body.getUint32(12, isLittleEndian);
  if (length > body.byteLength - 20) throw new PcapError('garbage', `a packet of ${length} bytes in a smaller block`);
  const atMs = (body.getUint32(4, isLittleEndian) * 0x1_0000_0000 + body.getUint32(8, isLittleEndian)) * description.unitMs;
  addFrame(frames, { atMs, linkType: description.linkType, bytes: bytesAt(body, 20, length) }, body.getUint32(16, isLittleEndian));
}
