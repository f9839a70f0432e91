// Generates packet scripts that need no file: tones, opaque audio and synthetic video, from a named profile or from
// parameters. Bitrates include the IPv4, UDP and RTP headers (packet-script.ts). The output is deterministic; the
// engine adds each stream's SSRC, initial sequence number and timestamp. sources-files.ts builds scripts from files.

import { encodeG711, type G711Law } from './codec/g711.ts';
import { h263Payloads } from './codec/h263.ts';
import { slicedFrame } from './codec/video/h264-slices.ts';
import { packetizeFrame } from './codec/video/packetize.ts';
import { frameWidthOf } from './codec/video/payload-helpers.ts';
import { stillFrame } from './codec/video/still-frames.ts';
import type { FrameHeight } from './codec/video/types.ts';
import { type PacketScript, type ScriptPacket, VIDEO_PACKET_BYTES, WIRE_OVERHEAD_BYTES } from './packet-script.ts';
import { STAMP_BYTES } from './send-stamp.ts';
import type { AudioCodec, VideoCodec } from './stream-options.ts';

export interface PatternInit {
  readonly codec: AudioCodec;
  /** Must be valid according to stream-scripts.ts. */
  readonly ptimeMs: number;
  /** Approximate payload size of each packet. Opus defaults to 32 kbit/s, and the other codecs have a fixed rate. */
  readonly bytes?: number;
}

export interface VideoInit {
  readonly codec: VideoCodec;
  /** Bitrate on the wire. */
  readonly bitsPerSecond: number;
  readonly framesPerSecond: number;
  /** Frames from one keyframe to the next. */
  readonly gop: number;
  /** Maximum RTP payload size, from 400 to 1,400. */
  readonly packetBytesMax: number;
  readonly hasPictureIds?: boolean | undefined;
}

export const RTP_PROFILES = ['audio-80k', 'video-150k'] as const;
export type RtpProfile = (typeof RTP_PROFILES)[number];

const VIDEO_CLOCK_HZ = 90_000;
/** Every packet holds a whole number of periods, so the tone is continuous. */
export const TONE_HZ = 400;
/** About -20 dBm0, the level of speech. */
export const TONE_AMPLITUDE = 3200;
/** Opus configurations: fullband speech in frames of 10 and 20 ms (RFC 6716, 3.1). */
const OPUS_10_MS = 14 << 3;
const OPUS_20_MS = 15 << 3;
/** Code 3: several frames of equal size (RFC 6716, 3.2.5). */
const OPUS_CODE_3 = 3;
const OPUS_HEADER_BYTES_MAX = 2;
/** An H.264 delta frame's packet of this size ends in raw samples or in a filler unit, and not in its headers. */
const FILLED_PACKET_BYTES_MIN = 64;
/** Approximate size of a keyframe relative to a delta frame. */
const KEYFRAME_WEIGHT = 4;
/** Fraction of the frame interval over which its packets are spread, as an encoder's pacer would. */
const SPREAD_FRACTION = 0.8;
/** A slide that stays for seconds must not take seconds to arrive. */
const SPREAD_MS_MAX = 800;

/** Returns the RTP clock rate. For G.722 it is half the sampling rate (RFC 3551, 4.5.2). */
export const audioClockHz = (codec: AudioCodec): number => (codec === 'opus' ? 48_000 : codec === 'G7221' ? 16_000 : 8000);

/**
 * Builds a one-packet script: a 400 Hz tone for G.711, or a byte pattern for other codecs. `audio-80k` is PCMU at 20
 * ms: 50 packets of 200 bytes per second.
 */
export function patternScript({ codec, ptimeMs, bytes }: PatternInit): PacketScript {
  const clockRateHz = audioClockHz(codec);
  const ticks = (clockRateHz * ptimeMs) / 1000;
  const payload = payloadOf(codec, ptimeMs, ticks, bytes);
  return {
    kind: 'audio',
    codec,
    clockRateHz,
    packets: [
      {
        dueMs: 0,
        timestamp: 0,
        marker: false,
        payload,
        hasFiller: payload.length >= STAMP_BYTES + (codec === 'opus' ? OPUS_HEADER_BYTES_MAX : 0),
      },
    ],
    cycleMs: ptimeMs,
    cycleTicks: ticks,
    isPattern: true,
  };
}

function payloadOf(codec: PatternInit['codec'], ptimeMs: number, ticks: number, bytes: number | undefined): Uint8Array {
  if (codec === 'PCMU' || codec === 'PCMA') return tone(codec, ticks);
  if (codec === 'opus') return opusPattern(ptimeMs, bytes ?? ptimeMs * 4);
  return Uint8Array.from({ length: bytes ?? 0 }, (_, index) => (index * 73) & 0xff);
}

function tone(law: G711Law, samples: number): Uint8Array {
  const wave = Int16Array.from({ length: samples }, (_, n) => Math.round(TONE_AMPLITUDE * Math.sin((2 * Math.PI * TONE_HZ * n) / 8000)));
  return encodeG711(law, wave);
}

/** Builds a well-formed Opus packet (RFC 6716, 3) whose frames would decode to noise. */
function opusPattern(ptimeMs: number, bytes: number): Uint8Array {
  const [config, frameMs] = ptimeMs % 20 === 0 ? [OPUS_20_MS, 20] : [OPUS_10_MS, 10];
  const frames = Math.max(1, Math.round(ptimeMs / frameMs));
  const header = frames === 1 ? [config] : [config | OPUS_CODE_3, frames];
  const frameBytes = Math.max(1, Math.floor((bytes - header.length) / frames));
  return Uint8Array.from({ length: header.length + frames * frameBytes }, (_, index) => header[index] ?? (index * 73) & 0xff);
}

/**
 * Builds decodable video with one group of pictures per cycle. The first frame is a keyframe, four times as large as
 * the others. Each frame compensates for the previous one's size error, so a cycle is accurate to a few bytes.
 */
export function videoScript(init: VideoInit): PacketScript {
  const { codec, bitsPerSecond, framesPerSecond, gop } = init;
  const deltaFrameBytes = (bitsPerSecond * gop) / (8 * framesPerSecond * (gop - 1 + KEYFRAME_WEIGHT));
  const packets: ScriptPacket[] = [];
  let budgetBytes = 0;
  for (let frame = 0; frame < gop; frame++) {
    budgetBytes += deltaFrameBytes * (frame === 0 ? KEYFRAME_WEIGHT : 1);
    const payloads = framePayloads(init, frame, budgetBytes);
    budgetBytes -= wireBytes(payloads);
    const timestamp = Math.round((frame * VIDEO_CLOCK_HZ) / framesPerSecond);
    for (const packet of framePackets(payloads, timestamp, (frame * 1000) / framesPerSecond, 1000 / framesPerSecond))
      packets.push({ ...packet, hasFiller: frame > 0 && endsInFiller(codec, packet.payload) });
  }
  const cycleTicks = Math.round((gop * VIDEO_CLOCK_HZ) / framesPerSecond);
  return {
    kind: 'video',
    codec,
    clockRateHz: VIDEO_CLOCK_HZ,
    packets,
    cycleMs: (gop * 1000) / framesPerSecond,
    cycleTicks,
    keyIndexes: [0],
    hasPictureIds: init.hasPictureIds === true,
  };
}

/** Spreads the packets of a frame that is due at `dueMs` over the interval until the next. */
export function framePackets(payloads: readonly Uint8Array[], timestamp: number, dueMs: number, intervalMs: number): ScriptPacket[] {
  const stepMs = Math.min(SPREAD_MS_MAX, SPREAD_FRACTION * intervalMs) / payloads.length;
  return payloads.map((payload, index) => ({ dueMs: dueMs + index * stepMs, timestamp, marker: index === payloads.length - 1, payload }));
}

/** A VP8 decoder reads ahead of the picture, so a margin of zeros must remain. The other codecs allow no arbitrary bytes. */
function endsInFiller(codec: VideoCodec, payload: Uint8Array): boolean {
  if (payload.length < FILLED_PACKET_BYTES_MIN) return false;
  return codec === 'H264' || (codec === 'VP8' && payload.subarray(-2 * STAMP_BYTES).every((byte) => byte === 0));
}

/** `targetBytes` is the frame's size on the wire. */
function framePayloads(init: VideoInit, frame: number, targetBytes: number): Uint8Array[] {
  const { codec, gop, packetBytesMax } = init;
  const height = heightOf(init);
  const isKey = frame === 0;
  if (codec === 'H264') {
    const packing = { unitBytesMax: packetBytesMax, overheadBytes: WIRE_OVERHEAD_BYTES };
    return slicedFrame({ height, sinceKey: frame, bytes: targetBytes, isExact: frame === gop - 1, ...packing });
  }
  return fitFrame(targetBytes, (bytes) => {
    if (codec === 'H263') return h263Payloads({ isKeyframe: isKey, frameNumber: frame, bytes }, packetBytesMax);
    const options = {
      codec,
      width: frameWidthOf(height),
      height,
      payloadBytesMax: packetBytesMax,
      hasPictureId: init.hasPictureIds === true,
      omitsLayers: true,
    };
    return packetizeFrame({ data: stillFrame(codec, height, isKey, bytes), isKey }, options);
  });
}

/** Approximates the resolution that room systems send at a bitrate. Level 3.1 is limited to 720 lines at 30 frames per second. */
function heightOf({ bitsPerSecond, framesPerSecond }: VideoInit): FrameHeight {
  if (bitsPerSecond < 256_000) return 180;
  return bitsPerSecond < 768_000 || framesPerSecond > 30 ? 360 : 720;
}

const wireBytes = (payloads: readonly Uint8Array[]): number => payloads.reduce((sum, { length }) => sum + length + WIRE_OVERHEAD_BYTES, 0);

/** Builds a frame of about `targetBytes` on the wire. The first pass measures the header overhead, and the second subtracts it. */
function fitFrame(targetBytes: number, packetsOf: (bytes: number) => Uint8Array[]): Uint8Array[] {
  const roundedBytes = Math.max(1, Math.round(targetBytes));
  const overheadBytes = wireBytes(packetsOf(roundedBytes)) - roundedBytes;
  return packetsOf(roundedBytes - overheadBytes);
}

/** Builds a named profile: 80 kbit/s PCMU, or 150 kbit/s VP8 at 15 frames per second. */
export function profileScript(profile: RtpProfile): PacketScript {
  if (profile === 'audio-80k') return patternScript({ codec: 'PCMU', ptimeMs: 20 });
  return videoScript({ codec: 'VP8', bitsPerSecond: 150_000, framesPerSecond: 15, gop: 30, packetBytesMax: VIDEO_PACKET_BYTES });
}
