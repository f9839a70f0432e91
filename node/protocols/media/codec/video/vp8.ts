// Packetizes the still image as VP8 (RFC 6386, RFC 7741), with picture ID, TL0PICIDX and temporal layer.

import { VP8_REPEAT } from './gray-frames.ts';
import {
  byHeight,
  createZeroPaddedPacketizer,
  frameWidthOf,
  macroblockCount,
  sinceBase,
  temporalLayer,
  writePictureId,
} from './payload-helpers.ts';
import { CONTINUES, type FrameHeight, IS_CONTINUED, type PictureWidth, type VideoPayloadFormat } from './types.ts';

// Flags of the descriptor's first byte, its extension byte and its layer byte.
const EXTENDED = 0x80;
const DISCARDABLE = 0x20;
const START = 0x10;
const PARTITION = 0x07;
const HAS_ID = 0x80;
const HAS_BASE_NUMBER = 0x40;
const HAS_LAYER = 0x20;
const HAS_KEY_INDEX = 0x10;
const LAYER_SYNC = 0x20;

const KEY_HEADER_BYTES = 10;
const SHOW_FRAME = 0x10;
const START_CODE = 0x9d012a;

/**
 * All-zero data takes the first branch of every decision, so each block is DC-predicted without residual, which is
 * gray. There must be enough zeros: a macroblock consumes less than five bits for its modes and seven for its tokens.
 */
function keyFrame(height: FrameHeight): Uint8Array {
  const modeBytes = 16 + Math.ceil((macroblockCount(height) * 5) / 8);
  const frame = Buffer.alloc(KEY_HEADER_BYTES + modeBytes + Math.ceil((macroblockCount(height) * 7) / 8));
  frame.writeUIntLE((modeBytes << 5) | SHOW_FRAME, 0, 3);
  frame.writeUIntBE(START_CODE, 3, 3);
  frame.writeUInt16LE(frameWidthOf(height), 6);
  frame.writeUInt16LE(height, 8);
  return frame;
}

export const VP8_KEY = byHeight(keyFrame);

const dimensionAt = (bytes: Uint8Array, at: number): number => ((bytes[at] as number) | ((bytes[at + 1] as number) << 8)) & 0x3fff;

function keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  let at = start;
  const first = bytes[at++] as number;
  if ((first & (START | PARTITION)) !== START) return -1;
  if (first & EXTENDED) {
    const present = bytes[at++] as number;
    if (present & HAS_ID) at += (bytes[at] as number) & 0x80 ? 2 : 1;
    if (present & HAS_BASE_NUMBER) at++;
    if (present & (HAS_LAYER | HAS_KEY_INDEX)) at++;
  }
  if (at >= end || (bytes[at] as number) & 1) return -1;
  if (at + KEY_HEADER_BYTES > end) return 0;
  if (size) size.width = dimensionAt(bytes, at + 6);
  return dimensionAt(bytes, at + 8);
}

export const vp8: VideoPayloadFormat = {
  ...createZeroPaddedPacketizer({
    descriptorBytes: 6,
    contentOf: ({ sinceKey, height }) => (sinceKey === 0 ? VP8_KEY : VP8_REPEAT)[height],
    writeDescriptor(frameInfo, isFirst, _isLast, into, at) {
      const layer = temporalLayer(frameInfo);
      const isSwitchPoint = frameInfo.sinceKey === 0 || (layer > 0 && sinceBase(frameInfo) < 3);
      into[at] = EXTENDED | (layer === 2 ? DISCARDABLE : 0) | (isFirst ? START : 0);
      into[at + 1] = HAS_ID | HAS_BASE_NUMBER | HAS_LAYER;
      writePictureId(frameInfo, into, at + 2);
      into[at + 4] = frameInfo.baseNumber;
      into[at + 5] = (layer << 6) | (isSwitchPoint ? LAYER_SYNC : 0);
    },
  }),
  keyHeight,
  fragmentOf: (bytes, start, isLast) =>
    (((bytes[start] as number) & (START | PARTITION)) === START ? 0 : CONTINUES) | (isLast ? 0 : IS_CONTINUED),
};
