// Returns whole frames of the gray image, padded with zeros, for senders that packetize them in advance (packetize.ts).

import { AV1_KEY, AV1_REPEAT, AV1_SEQUENCE, VP8_REPEAT, VP9_KEY, VP9_REPEAT } from './gray-frames.ts';
import type { FrameHeight } from './types.ts';
import { VP8_KEY } from './vp8.ts';

/** OBU headers: a sequence header with a size field, and a frame that extends to the end. */
const SEQUENCE_HEADER = (1 << 3) | 0x02;
const FRAME = 6 << 3;

type StillCodec = 'VP8' | 'VP9' | 'AV1';

function contentOf(codec: StillCodec, height: FrameHeight, isKey: boolean): Uint8Array {
  if (codec === 'VP8') return (isKey ? VP8_KEY : VP8_REPEAT)[height];
  if (codec === 'VP9') return (isKey ? VP9_KEY : VP9_REPEAT)[height];
  const sequence = AV1_SEQUENCE[height];
  return isKey
    ? Buffer.of(SEQUENCE_HEADER, sequence.length, ...sequence, FRAME, ...AV1_KEY[height])
    : Buffer.of(FRAME, ...AV1_REPEAT[height]);
}

/** The result is larger than `bytes` if the bare image needs more. */
export function stillFrame(codec: StillCodec, height: FrameHeight, isKey: boolean, bytes: number): Uint8Array {
  const content = contentOf(codec, height, isKey);
  return Buffer.concat([content], Math.max(content.length, bytes));
}
