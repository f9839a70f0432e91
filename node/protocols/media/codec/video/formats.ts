// The payload formats of the still image, by SDP codec name.

import { av1 } from './av1.ts';
import { h264 } from './h264.ts';
import type { RtcVideoCodec, VideoPayloadFormat } from './types.ts';
import { vp8 } from './vp8.ts';
import { vp9 } from './vp9.ts';

export const VIDEO_PAYLOAD_FORMATS: Readonly<Record<RtcVideoCodec, VideoPayloadFormat>> = { VP8: vp8, VP9: vp9, H264: h264, AV1: av1 };
