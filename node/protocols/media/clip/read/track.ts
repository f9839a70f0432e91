// What the readers of containers and codecs share: a track as a container stores it, the limits, and the refusals.

import { fail, type Result } from '../../../../base/errors.ts';
import type { Clip, ClipFrame } from '../types.ts';

/** Every worker holds each clip in memory, and every node downloads it with the run's bundle of at most 48 MiB. */
export const CLIP_BYTES_MAX = 16 * 1024 * 1024;
/** Each frame also costs a worker a few objects, however small it is. */
export const CLIP_SECONDS_MAX = 300;
export const FRAMES_PER_SECOND_MAX = 120;
export const FRAME_COUNT_MAX = CLIP_SECONDS_MAX * FRAMES_PER_SECOND_MAX;

export interface TrackPacket {
  readonly data: Uint8Array;
  /** The presentation time. */
  readonly seconds: number;
}

export interface Track {
  /** A ClipCodec, or the name of any other codec. */
  readonly codec: string;
  /** The container's codec configuration: avcC, av1C or OpusHead. */
  readonly configuration?: Uint8Array | undefined;
  /** In decoding order. */
  readonly packets: readonly TrackPacket[];
  /** The time at which the last packet ends, if the container states it. */
  readonly endSeconds?: number | undefined;
}

export type PictureFormat = Pick<Clip, 'width' | 'height' | 'profileLevelId'>;

export interface VideoFrame {
  /** In the form that ClipFrame describes. */
  readonly data: ClipFrame['data'];
  /** Present if it is a key frame. */
  readonly key?: PictureFormat | undefined;
}

/** Takes the packets of one track in order. Returns null for a packet that completes no frame. */
export type FrameReader = (packet: Uint8Array) => Result<VideoFrame | null>;

/** ffmpeg can convert the file. The message continues a sentence whose subject is the file. */
export const unsupported = (message: string): Result<never> => fail({ code: 'QUILT_MEDIA_UNSUPPORTED', message });
/** ffmpeg may be able to save a part of the file. */
export const damaged = (message: string): Result<never> => fail({ code: 'QUILT_MEDIA_DAMAGED', message });
/** The file has nothing to convert. */
export const missing = (message: string): Result<never> => fail({ code: 'QUILT_MEDIA_MISSING', message });

export const TRUNCATED = damaged('is truncated');
export const TOO_LONG = unsupported(`is longer than ${CLIP_SECONDS_MAX / 60} minutes or ${FRAME_COUNT_MAX.toLocaleString('en-US')} frames`);
export const TOO_LARGE = unsupported(`has more than ${CLIP_BYTES_MAX / 1024 / 1024} MiB of frames`);
export const NOT_8_BIT_420 = unsupported('is not 8-bit 4:2:0 video, which is all that most RTP peers decode');
