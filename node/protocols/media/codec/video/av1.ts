// Packetizes the still image as AV1 ("RTP Payload Format for AV1", section 4): one OBU per frame, with a sequence
// header before each keyframe. Layer information goes in a header extension (dependencies.ts).

import { BitReader } from './bits.ts';
import { AV1_KEY, AV1_REPEAT, AV1_SEQUENCE } from './gray-frames.ts';
import { COUNT_SHIFT, HAS_EXTENSION, HAS_SIZE, IS_CONTINUATION, NEW_SEQUENCE, WILL_CONTINUE } from './packetize-av1.ts';
import { byHeight, createZeroPaddedPacketizer } from './payload-helpers.ts';
import type { PictureWidth, VideoPayloadFormat } from './types.ts';

// Fields of an OBU header.
const OBU_TYPE_MASK = 0x78;
const SEQUENCE_HEADER = 1 << 3;
const FRAME = 6 << 3;

const KEYFRAME_OBUS = byHeight((height) =>
  Buffer.of(1 + AV1_SEQUENCE[height].length, SEQUENCE_HEADER, ...AV1_SEQUENCE[height], FRAME, ...AV1_KEY[height]),
);
const REPEAT_FRAME_OBUS = byHeight((height) => Buffer.of(FRAME, ...AV1_REPEAT[height]));

/** Reads a leb128(), truncated to the sizes that a packet can have. */
function readLength(reader: BitReader): number {
  let length = 0;
  for (let shift = 0, hasMore = true; hasMore; shift += 7) {
    hasMore = reader.flag();
    length |= reader.bits(7) << shift;
  }
  return length & 0xffff;
}

/** Reads timing_info() and decoder_model_info(). Returns the size in bits of an operating point's parameters, or 0 without a model. */
function readTiming(reader: BitReader): number {
  reader.skip(64);
  if (reader.flag()) reader.golomb();
  if (!reader.flag()) return 0;
  const delayBits = reader.bits(5) + 1;
  reader.skip(42);
  return 2 * delayBits + 1;
}

export function skipOperatingPoints(reader: BitReader): void {
  const modelBits = reader.flag() ? readTiming(reader) : 0;
  const hasDisplayDelay = reader.flag();
  for (let remaining = reader.bits(5) + 1; remaining > 0; remaining--) {
    reader.skip(12);
    const level = reader.bits(5);
    if (level > 7) reader.skip(1);
    if (modelBits > 0 && reader.flag()) reader.skip(modelBits);
    if (hasDisplayDelay && reader.flag()) reader.skip(4);
  }
}

/** AV1, 5.5.1. */
function sequenceHeight(reader: BitReader, size?: PictureWidth): number {
  reader.skip(4);
  const isReduced = reader.flag();
  if (isReduced) reader.skip(5);
  else skipOperatingPoints(reader);
  const widthBits = reader.bits(4) + 1;
  const heightBits = reader.bits(4) + 1;
  const width = reader.bits(widthBits) + 1;
  if (size) size.width = width;
  const height = reader.bits(heightBits) + 1;
  return reader.isOverrun ? 0 : height;
}

function keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  const first = bytes[start] as number;
  if (start >= end || (first & (IS_CONTINUATION | NEW_SEQUENCE)) !== NEW_SEQUENCE) return -1;
  const count = (first >> COUNT_SHIFT) & 3;
  const reader = new BitReader(bytes.subarray(start + 1, end));
  // Some senders put a temporal delimiter first. If the elements are counted, the last one has no length field.
  for (let element = 1; ; element++) {
    const length = element === count ? 0 : readLength(reader);
    const header = reader.bits(8);
    if ((header & OBU_TYPE_MASK) === SEQUENCE_HEADER) {
      if (header & HAS_EXTENSION) reader.skip(8);
      if (header & HAS_SIZE) readLength(reader);
      return sequenceHeight(reader, size);
    }
    if (length === 0) return 0;
    reader.skip(8 * (length - 1));
  }
}

export const av1: VideoPayloadFormat = {
  fmtp: 'level-idx=5;profile=0;tier=0',
  ...createZeroPaddedPacketizer({
    descriptorBytes: 1,
    contentOf: ({ sinceKey, height }) => (sinceKey === 0 ? KEYFRAME_OBUS : REPEAT_FRAME_OBUS)[height],
    writeDescriptor(picture, isFirst, isLast, into, at) {
      const elements = isFirst && picture.sinceKey === 0 ? (2 << COUNT_SHIFT) | NEW_SEQUENCE : 1 << COUNT_SHIFT;
      into[at] = (isFirst ? 0 : IS_CONTINUATION) | (isLast ? 0 : WILL_CONTINUE) | elements;
    },
  }),
  keyHeight,
};
