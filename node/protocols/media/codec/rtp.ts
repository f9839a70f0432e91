// Locates the payload of an RTP packet (RFC 3550, section 5) in place, without allocating, for thousands of packets per
// second. A packet is rejected if it is not version 2, or if its CSRCs, extension or padding do not fit. Stream
// matching and ordering are up to the receiver. RTP and RTCP on one port are demultiplexed per RFC 5761.

export const RTP_HEADER_BYTES = 12;
const EXTENSION_BIT = 0x10;
const PADDING_BIT = 0x20;

/** Error results of `rtpPayloadStart` and `rtpPayloadEnd`. */
export const RTP_TRUNCATED = -1;
export const RTP_BAD_VERSION = -2;
export const RTP_BAD_PADDING = -3;

/** Returns whether a packet on a multiplexed port is RTCP. Payload types 64 to 95 must not be used there (RFC 5761, section 4). */
export const isRtcp = (secondByte: number): boolean => secondByte >= 192 && secondByte <= 223;

/** Returns whether a packet is an RTCP report. No RTP packet looks like one, even without multiplexing (RFC 3551, section 6). */
export const isRtcpReport = (secondByte: number): boolean => secondByte === 200 || secondByte === 201;

/** Returns the start of the payload of the packet in bytes[start, end), or RTP_TRUNCATED or RTP_BAD_VERSION. */
export function rtpPayloadStart(bytes: Uint8Array, start: number, end: number): number {
  const first = bytes[start] as number;
  if (end - start < RTP_HEADER_BYTES) return RTP_TRUNCATED;
  if (first >> 6 !== 2) return RTP_BAD_VERSION;
  let at = start + RTP_HEADER_BYTES + 4 * (first & 0x0f);
  if ((first & EXTENSION_BIT) !== 0) {
    if (at + 4 > end) return RTP_TRUNCATED;
    at += 4 + 4 * (((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));
  }
  return at > end ? RTP_TRUNCATED : at;
}

/** Returns the end of the payload that begins at `payloadStart`, or RTP_BAD_PADDING if the padding count is 0 or too large (5.1). */
export function rtpPayloadEnd(bytes: Uint8Array, start: number, payloadStart: number, end: number): number {
  if (((bytes[start] as number) & PADDING_BIT) === 0) return end;
  const padding = end > payloadStart ? (bytes[end - 1] as number) : 0;
  return padding === 0 || padding > end - payloadStart ? RTP_BAD_PADDING : end - padding;
}
