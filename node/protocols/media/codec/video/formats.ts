// The payload formats of the still image, by SDP codec name.

import { h263KeyHeight } from '../h263.ts';
import { av1 } from './av1.ts';
import { h264 } from './h264.ts';
import { h265 } from './h265.ts';
import type { RtcVideoCodec, VideoPayloadFormat } from './types.ts';
import { vp8 } from './vp8.ts';
import { vp9 } from './vp9.ts';

export const VIDEO_PAYLOAD_FORMATS: Readonly<Record<RtcVideoCodec, VideoPayloadFormat>> = { VP8: vp8, VP9: vp9, H264: h264, AV1: av1 };

/** WebRTC can receive H.265, but not send it. H.263 is only for calls. */
export const RECEIVED_VIDEO_FORMATS: Readonly<Record<string, Pick<VideoPayloadFormat, 'keyHeight' | 'fragmentOf'>>> = {
  ...VIDEO_PAYLOAD_FORMATS,
  H265: h265,
  H263: { keyHeight: h263KeyHeight },
};
