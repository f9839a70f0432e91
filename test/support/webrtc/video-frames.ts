// Video frames and their payloads, for the tests of the video payload formats.

import { VIDEO_PAYLOAD_FORMATS } from '../../../node/protocols/media/codec/video/formats.ts';
import type { RtcVideoCodec, VideoFrameInfo } from '../../../node/protocols/media/codec/video/types.ts';

export const CODECS = Object.keys(VIDEO_PAYLOAD_FORMATS) as RtcVideoCodec[];
export const HEIGHTS = [180, 360, 720, 1080] as const;

export const frameOf = (overrides: Partial<VideoFrameInfo>): VideoFrameInfo => ({
  height: 180,
  bytes: 0,
  number: 0,
  sinceKey: 0,
  isLayered: false,
  baseNumber: 0,
  ...overrides,
});

/** Writes each payload into the middle of a buffer that is filled with `filler`. */
export function payloadsOf(codec: RtcVideoCodec, frame: VideoFrameInfo, filler = 0xa5): Buffer[] {
  const format = VIDEO_PAYLOAD_FORMATS[codec];
  return Array.from({ length: format.packetCount(frame) }, (_, index) => {
    const buffer = Buffer.alloc(1_500, filler);
    return buffer.subarray(20, format.write(frame, index, buffer, 20));
  });
}

export const keyHeightOf = (codec: RtcVideoCodec, payload: Uint8Array): number =>
  VIDEO_PAYLOAD_FORMATS[codec].keyHeight(payload, 0, payload.length);
