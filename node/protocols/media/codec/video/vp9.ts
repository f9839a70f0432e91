// Packetizes the still image as VP9 (RFC 9628): one spatial layer in non-flexible mode, with the scalability structure
// on every keyframe. For received streams, both modes and any number of layers are supported.

import { BitReader, BitWriter } from './bits.ts';
import { VP9_KEY, VP9_REPEAT } from './gray-frames.ts';
import { byHeight, createZeroPaddedPacketizer, frameWidthOf, temporalLayer, writePictureId } from './payload-helpers.ts';
import type { FrameHeight, PictureWidth, VideoPayloadFormat } from './types.ts';

// Flags of the descriptor's first byte, its layer byte and the first byte of the scalability structure.
const HAS_ID = 0x80;
const PREDICTED = 0x40;
const HAS_LAYERS = 0x20;
const FLEXIBLE = 0x10;
const START_OF_FRAME = 0x08;
const END_OF_FRAME = 0x04;
const HAS_STRUCTURE = 0x02;
const TOPMOST = 0x01;
const SWITCH_POINT = 0x10;
const SPATIAL_LAYER = 0x0e;
const HAS_SIZES = 0x10;
const HAS_GROUP = 0x08;

const SYNC_CODE = 0x498342;
const RGB = 7;

/** `group` gives each frame of the pattern its layer and the distance to its reference frame. */
function keyContent(height: FrameHeight, group: readonly { layer: number; back: number }[]): Uint8Array {
  const structure = new BitWriter().bits(HAS_SIZES | HAS_GROUP, 8);
  structure.bits(frameWidthOf(height), 16).bits(height, 16).bits(group.length, 8);
  // A switch point with one reference.
  for (const { layer, back } of group) structure.bits(layer, 3).bits(0b1_01_00, 5).bits(back, 8);
  return Buffer.concat([structure.bytes(), VP9_KEY[height]]);
}

const KEYFRAMES = byHeight((height) => keyContent(height, [{ layer: 0, back: 1 }]));
const LAYERED_KEYFRAMES = byHeight((height) =>
  keyContent(height, [
    { layer: 0, back: 4 },
    { layer: 2, back: 1 },
    { layer: 1, back: 2 },
    { layer: 2, back: 1 },
  ]),
);

/** Reads the scalability structure. Returns the height of its last layer, or 0. */
function structureHeight(reader: BitReader, size?: PictureWidth): number {
  const first = reader.bits(8);
  let height = 0;
  if (first & HAS_SIZES) {
    reader.skip((first >> 5) * 32);
    const width = reader.bits(16);
    if (size) size.width = width;
    height = reader.bits(16);
  }
  for (let remaining = first & HAS_GROUP ? reader.bits(8) : 0; remaining > 0; remaining--) reader.skip(8 * ((reader.bits(8) >> 2) & 3));
  return height;
}

/** Reads the uncompressed header (VP9, 6.2). The descriptor is not enough, because some senders never set its P bit. */
function frameHeight(reader: BitReader, size?: PictureWidth): number {
  reader.skip(2);
  const profile = reader.bits(1) + 2 * reader.bits(1);
  if (profile === 3) reader.skip(1);
  // show_existing_frame and frame_type, then two flags that do not matter.
  if (reader.bits(4) >> 2 !== 0 || reader.bits(24) !== SYNC_CODE) return -1;
  if (profile >= 2) reader.skip(1);
  const hasSubsampling = reader.bits(3) !== RGB && profile % 2 === 1;
  reader.skip(hasSubsampling ? 4 : 1);
  const width = reader.bits(16) + 1;
  if (size) size.width = width;
  const height = reader.bits(16) + 1;
  return reader.isOverrun ? 0 : height;
}

function keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  const first = bytes[start] as number;
  if (start >= end || (first & (PREDICTED | START_OF_FRAME)) !== START_OF_FRAME) return -1;
  const reader = new BitReader(bytes.subarray(start + 1, end));
  if (first & HAS_ID) reader.skip(reader.flag() ? 15 : 7);
  if (first & HAS_LAYERS) {
    if (reader.bits(8) & SPATIAL_LAYER) return -1;
    if (!(first & FLEXIBLE)) reader.skip(8);
  }
  const topHeight = first & HAS_STRUCTURE ? structureHeight(reader, size) : 0;
  const height = frameHeight(reader, topHeight === 0 ? size : undefined);
  return height < 0 ? -1 : topHeight || height;
}

export const vp9: VideoPayloadFormat = {
  fmtp: 'profile-id=0',
  ...createZeroPaddedPacketizer({
    descriptorBytes: 5,
    contentOf: ({ sinceKey, isLayered, height }) =>
      sinceKey > 0 ? VP9_REPEAT[height] : (isLayered ? LAYERED_KEYFRAMES : KEYFRAMES)[height],
    writeDescriptor(frame, isFirst, isLast, into, at) {
      const isKey = frame.sinceKey === 0;
      const positionFlags = (isFirst ? START_OF_FRAME : 0) | (isLast ? END_OF_FRAME : 0);
      into[at] = HAS_ID | HAS_LAYERS | TOPMOST | positionFlags | (isKey ? 0 : PREDICTED) | (isKey && isFirst ? HAS_STRUCTURE : 0);
      writePictureId(frame, into, at + 1);
      into[at + 3] = (temporalLayer(frame) << 5) | SWITCH_POINT;
      into[at + 4] = frame.baseNumber;
    },
  }),
  keyHeight,
};
