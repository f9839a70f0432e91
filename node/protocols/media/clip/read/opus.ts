// Turns an Opus track into a clip (RFC 6716). Each packet states its own duration, and one that is too large for an RTP
// packet is split into its frames.

import { ok, type Result } from '../../../../base/errors.ts';
import { VIDEO_PAYLOAD_BYTES } from '../../codec/video/types.ts';
import { clipOf } from '../frame-table.ts';
import { CLIP_CLOCK_HZ, type Clip, type ClipFrame } from '../types.ts';
import { damaged, FRAME_COUNT_MAX, missing, TOO_LONG, type Track, unsupported } from './track.ts';

const OPUS_PACKET_TICKS_MAX = 5760;
/** A packet of 20 ms and the 400 ms pause of DTX. Receivers take a longer gap for an outage. */
const GAP_TICKS_MAX = 20_160;
/** The offset of the channel count in OpusHead (RFC 7845, 5.1). */
const OPUS_CHANNELS_AT = 9;

const IS_VARIABLE = 0x80;
const HAS_PADDING = 0x40;

const frameCountOf = ([toc = 0, countByte = 0]: Uint8Array): number => [1, 2, 2, countByte & 0x3f][toc & 3] as number;

/** Returns the duration that a packet's TOC byte and frame count state (section 3.1). */
export function opusTicks(packet: Uint8Array): number {
  const configuration = (packet[0] ?? 0) >> 3;
  const frameSizes = configuration < 12 ? [480, 960, 1920, 2880] : configuration < 16 ? [480, 960] : [120, 240, 480, 960];
  return frameCountOf(packet) * (frameSizes[configuration % frameSizes.length] as number);
}

/** Returns the frames of a packet with several, each as a packet of its own (section 3.2). Returns null if the lengths are wrong. */
function splitPacket(packet: Uint8Array): Uint8Array[] | null {
  const [toc = 0, countByte = 0] = packet;
  const hasCountByte = (toc & 3) === 3;
  const count = frameCountOf(packet);
  let at = hasCountByte ? 2 : 1;
  let end = packet.length;
  for (let hasPadding = hasCountByte && (countByte & HAS_PADDING) !== 0; hasPadding; at++) {
    hasPadding = packet[at] === 255;
    end -= Math.min(packet[at] ?? 0, 254);
  }
  const isVariable = hasCountByte ? (countByte & IS_VARIABLE) !== 0 : (toc & 3) === 2;
  const sizes = Array.from({ length: count - 1 }, () => {
    if (!isVariable) return Math.floor((end - at) / count);
    const first = packet[at++] ?? 0;
    return first < 252 ? first : first + 4 * (packet[at++] ?? 0);
  });
  const frames = [...sizes, end - at - sizes.reduce((sum, size) => sum + size, 0)];
  if (frames.some((size) => size < 0)) return null;
  return frames.map((size) => {
    at += size;
    return Buffer.concat([Uint8Array.of(toc & ~3), packet.subarray(at - size, at)]);
  });
}

export function opusClip({ codec, configuration, packets }: Track): Result<Clip> {
  if (codec !== 'opus') return unsupported(`has ${codec} audio, and not Opus`);
  const channels = configuration?.[OPUS_CHANNELS_AT] ?? 1;
  if (channels > 2) return unsupported(`has ${channels} audio channels, and RTP carries at most 2`);
  const frames: ClipFrame[] = [];
  let ticks = 0;
  for (const [index, { data, seconds }] of packets.entries()) {
    if (data.length === 0) continue;
    const duration = opusTicks(data);
    // Browsers record packets of 60 ms at a high bit rate.
    const parts = data.length > VIDEO_PAYLOAD_BYTES ? splitPacket(data) : [data];
    if (parts === null || duration === 0 || duration > OPUS_PACKET_TICKS_MAX) return damaged('has a damaged Opus packet');
    for (const [position, part] of parts.entries()) {
      if (part.length > VIDEO_PAYLOAD_BYTES)
        return unsupported(`has an Opus frame of ${part.length} bytes, and an RTP packet holds ${VIDEO_PAYLOAD_BYTES}`);
      frames.push({ data: part, isKey: true, ticks: ticks + position * opusTicks(part) });
    }
    if (frames.length > FRAME_COUNT_MAX) return TOO_LONG;
    // Container times are rounded, and count only where whole packets are absent, as in a recording with DTX.
    const step = ((packets[index + 1]?.seconds ?? seconds) - seconds) * CLIP_CLOCK_HZ.audio;
    ticks += duration * Math.max(1, Math.floor(Math.min(step, GAP_TICKS_MAX) / duration + 0.1));
  }
  return frames.length === 0 ? missing('has no audio packets') : ok(clipOf({ codec, width: 0, height: 0, frames, cycleTicks: ticks }));
}
