// Assembles the packets that cannot be sent from the payload store. SRTP and send times change a copy, so that stored
// payloads stay intact.

import { RTP_HEADER_BYTES } from '../codec/rtp.ts';
import { PacketScratch } from '../packet-scratch.ts';

const PACKET_BYTES_MAX = 2_048;

export const scratch = new PacketScratch(PACKET_BYTES_MAX);

/** Writes an RTP packet at the start of `scratch`, and returns its length. */
export function copyPacket(markerAndType: number, sequence: number, timestamp: number, ssrc: number, payload: Uint8Array): number {
  const { bytes, view } = scratch;
  bytes[0] = 0x80;
  bytes[1] = markerAndType;
  view.setUint16(2, sequence);
  view.setInt32(4, timestamp);
  view.setInt32(8, ssrc);
  bytes.set(payload, RTP_HEADER_BYTES);
  return RTP_HEADER_BYTES + payload.length;
}
