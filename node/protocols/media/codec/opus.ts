// Generates 20 ms Opus packets without an encoder (RFC 6716): one frame of a tone or of silence, padded to any size.
// The packets are decodable, so they load a mixer, and a listener can hear which endpoint is talking.

/**
 * 400 Hz, which repeats with each frame. One packet of `ffmpeg -f lavfi -i sine=400:r=48000:d=2 -af volume=0.36 -c:a libopus
 * -b:a 16k -vbr off -application lowdelay -map 0 -f data`.
 */
export const OPUS_TONE: Uint8Array = Buffer.from('f8bd775eb17d688d5ca0eb4cfb81fe41460580f6208ca45b7e6db907f425727041f541caeef833b9', 'hex');
export const OPUS_SILENCE: Uint8Array = Uint8Array.of(0xf8, 0xff, 0xfe);

/** Writes a one-frame packet padded to `bytes` (section 3.2.5), or unpadded if there is no room for padding. Returns the end offset. */
export function writeOpus(packet: Uint8Array, bytes: number, into: Uint8Array, start: number): number {
  if (bytes < packet.length + 2) {
    into.set(packet, start);
    return start + packet.length;
  }
  const paddingBytes = bytes - packet.length - 2;
  const lastLengthAt = start + 2 + Math.floor(paddingBytes / 255);
  // The packet's TOC byte is copied along, and then overwritten by the last padding length byte.
  into.set(packet, lastLengthAt);
  into[start] = (packet[0] as number) | 3;
  into[start + 1] = 0x41;
  for (let at = start + 2; at < lastLengthAt; at++) into[at] = 255;
  into[lastLengthAt] = paddingBytes % 255;
  into.fill(0, lastLengthAt + packet.length, start + bytes);
  return start + bytes;
}
