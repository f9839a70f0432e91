// Packetizes the audio that the bridge generates itself, the tone or a meeting's mix, under the stream's own SSRC.

import { RTP_HEADER_BYTES } from '../../protocols/media/codec/rtp.ts';
import { formatsOutOf, type TargetMediaStream } from './media-stream.ts';

const packet = Buffer.alloc(1_500);

/** Returns the stream's next packet, which is valid until the next call. `frameMs` is the nominal time of its first sample. */
export function ownAudioPacket(stream: TargetMediaStream, payload: Uint8Array, frameMs: number): Uint8Array {
  const [payloadType, { clockRateHz }] = formatsOutOf(stream).entries().next().value!;
  stream.ownRtp ??= { sinceMs: frameMs, ticksPerMs: 0, packets: 0, octets: 0 };
  const sent = stream.ownRtp;
  sent.ticksPerMs = clockRateHz / 1000;
  packet[0] = 0x80;
  packet[1] = (sent.packets === 0 ? 0x80 : 0) | payloadType;
  packet.writeUInt16BE((stream.ssrc + sent.packets) & 0xffff, 2);
  packet.writeUInt32BE(Math.round((frameMs - sent.sinceMs) * sent.ticksPerMs) >>> 0, 4);
  packet.writeUInt32BE(stream.ssrc, 8);
  packet.set(payload, RTP_HEADER_BYTES);
  sent.packets += 1;
  sent.octets += payload.length;
  return packet.subarray(0, RTP_HEADER_BYTES + payload.length);
}
