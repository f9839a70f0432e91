// Plays a video clip for one layer of one publisher. A group packetizes each clip once, and a player is only a position
// in it. The position moves by one frame or to a keyframe, never with the clock, so whatever is sent can be decoded.

import type { Clip } from '../media/clip/types.ts';
import { nextKeyIndex } from '../media/codec/video/key-frames.ts';
import { packetizeFrame } from '../media/codec/video/packetize.ts';
import { type RtcVideoCodec, VIDEO_PAYLOAD_BYTES } from '../media/codec/video/types.ts';
import { STAMP_BYTES } from '../media/send-stamp.ts';

export interface PacketizedFrame {
  readonly payloads: readonly Uint8Array[];
  readonly isKey: boolean;
  /** The time until the next frame. */
  readonly durationMs: number;
}

export interface PacketizedClip {
  readonly codec: RtcVideoCodec;
  readonly frames: readonly PacketizedFrame[];
  readonly keyIndexes: readonly number[];
  readonly packetsMax: number;
  /** A payload that decoders ignore at the end of a frame, with room for a send time. VP9 and AV1 have none. */
  readonly filler: Uint8Array | undefined;
}

/** Twice the stamp, so that a decoder that reads ahead of the picture does not reach it. */
export const STAMP_FILLER_BYTES = 2 * STAMP_BYTES;

const FILLERS: Readonly<Partial<Record<RtcVideoCodec, Uint8Array>>> = {
  // A filler NAL unit (H.264, 7.3.2.7).
  H264: Uint8Array.of(12, ...new Uint8Array(STAMP_FILLER_BYTES).fill(0xff), 0x80),
  // The descriptor of a packet that continues a frame, and zeros, which a decoder assumes after the last partition anyway.
  VP8: Uint8Array.of(0x80, 0xe0, 0x80, 0, 0, 0, ...new Uint8Array(STAMP_FILLER_BYTES)),
};

const packetized = new WeakMap<Clip, PacketizedClip>();

export function packetizeClip(clip: Clip): PacketizedClip {
  const known = packetized.get(clip);
  if (known !== undefined) return known;
  const codec = clip.codec as RtcVideoCodec;
  const options = { codec, width: clip.width, height: clip.height, payloadBytesMax: VIDEO_PAYLOAD_BYTES, hasPictureId: true };
  const frames = clip.frames.map((frame, index) => ({
    payloads: packetizeFrame(frame, options),
    isKey: frame.isKey,
    durationMs: frameDurationMs(clip, index),
  }));
  const keyIndexes = frames.flatMap(({ isKey }, index) => (isKey ? [index] : []));
  const packetsMax = frames.reduce((most, { payloads }) => Math.max(most, payloads.length), 0);
  const result = { codec, frames, keyIndexes, packetsMax, filler: FILLERS[codec] };
  packetized.set(clip, result);
  return result;
}

export type FrameLoop = Pick<Clip, 'frames' | 'cycleTicks' | 'clockRateHz'>;

export const frameDurationMs = ({ frames, cycleTicks, clockRateHz }: FrameLoop, index: number): number =>
  (((frames[index + 1]?.ticks ?? cycleTicks) - (frames[index]?.ticks ?? 0)) * 1000) / clockRateHz;

export class ClipPlayer {
  readonly clip: PacketizedClip;
  #index: number;

  /** `startFraction`, from 0 to below 1, selects the keyframe to begin with. */
  constructor(clip: PacketizedClip, startFraction: number) {
    this.clip = clip;
    this.#index = clip.keyIndexes[Math.floor(startFraction * clip.keyIndexes.length)] as number;
  }

  next(mustBeKey: boolean): PacketizedFrame {
    const { frames, keyIndexes } = this.clip;
    const index = mustBeKey ? nextKeyIndex(keyIndexes, this.#index) : this.#index;
    this.#index = (index + 1) % frames.length;
    return frames[index] as PacketizedFrame;
  }
}
