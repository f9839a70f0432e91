// The RTP header extensions (RFC 8285) that WebRTC uses, and lookup of an extension in a packet with one-byte or
// two-byte headers.

import { read16 } from '../../../base/binary/big-endian.ts';
import { RTP_HEADER_BYTES } from './rtp.ts';

export const EXTENSIONS = {
  level: 'urn:ietf:params:rtp-hdrext:ssrc-audio-level',
  sendTime: 'http://www.webrtc.org/experiments/rtp-hdrext/abs-send-time',
  transport: 'http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01',
  mid: 'urn:ietf:params:rtp-hdrext:sdes:mid',
  rid: 'urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id',
  repairedRid: 'urn:ietf:params:rtp-hdrext:sdes:repaired-rtp-stream-id',
  dependencies: 'https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension',
} as const;

export type ExtensionName = keyof typeof EXTENSIONS;
/** The negotiated ID of each extension, or 0 if it was not negotiated. */
export type ExtensionIds = Readonly<Record<ExtensionName, number>>;
export const NO_EXTENSIONS: ExtensionIds = { level: 0, sendTime: 0, transport: 0, mid: 0, rid: 0, repairedRid: 0, dependencies: 0 };

export const ONE_BYTE_PROFILE = 0xbede;
export const TWO_BYTE_PROFILE = 0x1000;
/** The send time has 18 fractional bits. */
export const SEND_TIME_UNITS_PER_MS = 262.144;

const profileAt = (bytes: Uint8Array, start: number): number => start + RTP_HEADER_BYTES + 4 * ((bytes[start] as number) & 0x0f);

/**
 * Returns the offset of an extension's value if it has at least `bytesMin` bytes, otherwise -1. `payloadStart` comes
 * from `rtpPayloadStart`.
 */
export function extensionAt(bytes: Uint8Array, start: number, payloadStart: number, id: number, bytesMin: number): number {
  let at = profileAt(bytes, start);
  if (id === 0 || at >= payloadStart) return -1;
  const profile = read16(bytes, at);
  const isOneByteHeader = profile === ONE_BYTE_PROFILE;
  if (!isOneByteHeader && (profile & 0xfff0) !== TWO_BYTE_PROFILE) return -1;
  for (at += 4; at + 1 < payloadStart;) {
    const first = bytes[at++] as number;
    if (first === 0) continue;
    const length = isOneByteHeader ? (first & 0x0f) + 1 : (bytes[at++] as number);
    if (at + length > payloadStart || (isOneByteHeader && first >> 4 === 15)) return -1;
    if ((isOneByteHeader ? first >> 4 : first) === id) return length >= bytesMin ? at : -1;
    at += length;
  }
  return -1;
}

/** Returns a MID or RID, or null if it is absent. */
export function extensionText(bytes: Uint8Array, start: number, payloadStart: number, id: number): string | null {
  const at = extensionAt(bytes, start, payloadStart, id, 1);
  if (at < 0) return null;
  const lengthByte = bytes[at - 1] as number;
  const length = read16(bytes, profileAt(bytes, start)) === ONE_BYTE_PROFILE ? (lengthByte & 0x0f) + 1 : lengthByte;
  return String.fromCharCode(...bytes.subarray(at, at + length)).replaceAll('\0', '');
}
