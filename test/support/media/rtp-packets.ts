// RTP packets as objects (RFC 3550, section 5), for tests that act as a peer or inspect sent packets. Payload
// boundaries and validation come from the product's parser (node/protocols/media/codec/rtp.ts).

import { RTP_BAD_VERSION, RTP_HEADER_BYTES, rtpPayloadEnd, rtpPayloadStart } from '../../../node/protocols/media/codec/rtp.ts';

const EXTENSION_BIT = 0x10;
const PADDING_BIT = 0x20;

export interface RtpPacket {
  readonly marker: boolean;
  /** 0 to 127. */
  readonly payloadType: number;
  readonly sequence: number;
  /** Unsigned 32 bits, as are the SSRCs. */
  readonly timestamp: number;
  readonly ssrc: number;
  /** At most 15. */
  readonly csrcs: readonly number[];
  /** Header extension: 16 profile-defined bits, followed by whole 32-bit words (5.3.1). */
  readonly extension: { readonly profile: number; readonly bytes: Uint8Array } | null;
  readonly payload: Uint8Array;
  /** Number of padding bytes, including the count byte, from 0 to 255. */
  readonly paddingBytes: number;
}

export type RtpFailure = 'truncated' | 'version' | 'padding';

/** Parses a packet or returns the failure reason. The byte fields are views into `bytes`. */
export function parseRtp(bytes: Uint8Array): RtpPacket | RtpFailure {
  const payloadStart = rtpPayloadStart(bytes, 0, bytes.length);
  if (payloadStart < 0) return payloadStart === RTP_BAD_VERSION ? 'version' : 'truncated';
  const payloadEnd = rtpPayloadEnd(bytes, 0, payloadStart, bytes.length);
  if (payloadEnd < 0) return 'padding';
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const first = view.getUint8(0);
  const second = view.getUint8(1);
  const csrcs = Array.from({ length: first & 0x0f }, (_, index) => view.getUint32(RTP_HEADER_BYTES + 4 * index));
  const extensionAt = RTP_HEADER_BYTES + 4 * csrcs.length;
  const hasExtension = (first & EXTENSION_BIT) !== 0;
  return {
    marker: second >= 0x80,
    payloadType: second & 0x7f,
    sequence: view.getUint16(2),
    timestamp: view.getUint32(4),
    ssrc: view.getUint32(8),
    csrcs,
    extension: hasExtension ? { profile: view.getUint16(extensionAt), bytes: bytes.subarray(extensionAt + 4, payloadStart) } : null,
    payload: bytes.subarray(payloadStart, payloadEnd),
    paddingBytes: bytes.length - payloadEnd,
  };
}

/** Serializes a packet. Numbers are truncated to their field width, and extension data must be whole 32-bit words. */
export function writeRtp(packet: RtpPacket): Uint8Array {
  const { csrcs, extension, payload, paddingBytes } = packet;
  const extensionAt = RTP_HEADER_BYTES + 4 * csrcs.length;
  const payloadStart = extensionAt + (extension === null ? 0 : 4 + extension.bytes.length);
  const bytes = new Uint8Array(payloadStart + payload.length + paddingBytes);
  const view = new DataView(bytes.buffer);
  const flags = (paddingBytes > 0 ? PADDING_BIT : 0) | (extension === null ? 0 : EXTENSION_BIT);
  view.setUint8(0, 0x80 | flags | csrcs.length);
  view.setUint8(1, (packet.marker ? 0x80 : 0) | packet.payloadType);
  view.setUint16(2, packet.sequence);
  view.setUint32(4, packet.timestamp);
  view.setUint32(8, packet.ssrc);
  for (const [index, csrc] of csrcs.entries()) view.setUint32(RTP_HEADER_BYTES + 4 * index, csrc);
  if (extension !== null) {
    view.setUint16(extensionAt, extension.profile);
    view.setUint16(extensionAt + 2, extension.bytes.length / 4);
    bytes.set(extension.bytes, extensionAt + 4);
  }
  bytes.set(payload, payloadStart);
  if (paddingBytes > 0) bytes[bytes.length - 1] = paddingBytes;
  return bytes;
}
