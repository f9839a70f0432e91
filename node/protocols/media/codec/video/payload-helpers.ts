// Helpers shared by the payload formats: frame sizes, the temporal layer pattern, and splitting a frame into packets.
// VP8, VP9 and AV1 frames end in arithmetic-coded data that a decoder stops reading once the frame is complete, so zero
// padding is harmless.

import { type FrameHeight, VIDEO_PAYLOAD_BYTES, type VideoFrameInfo, type VideoPayloadFormat } from './types.ts';

export type ByHeight<Value> = Readonly<Record<FrameHeight, Value>>;

export function byHeight<Value>(make: (height: FrameHeight) => Value): ByHeight<Value> {
  return { 180: make(180), 360: make(360), 720: make(720), 1080: make(1080) };
}

export const frameWidthOf = (height: FrameHeight): number => (height * 16) / 9;

/** Number of 16x16 macroblocks, as in VP8 and H.264. */
export const macroblockCount = (height: FrameHeight): number => (frameWidthOf(height) / 16) * Math.ceil(height / 16);

/** Frames since the last layer 0 frame, from 0 to 3. */
export const sinceBase = ({ isLayered, sinceKey }: VideoFrameInfo): number => (isLayered ? sinceKey % 4 : 0);

export function temporalLayer(frame: VideoFrameInfo): number {
  const position = sinceBase(frame);
  return position % 2 === 1 ? 2 : position / 2;
}

/** Writes a 15-bit picture ID with its M bit, as in VP8 and VP9. */
export function writePictureId({ number }: VideoFrameInfo, into: Uint8Array, at: number): void {
  into[at] = 0x80 | (number >> 8);
  into[at + 1] = number;
}

/** Copies source[from, until) without creating a view. Nearly all frames are a few dozen bytes. */
export function copyBytes(source: Uint8Array, from: number, until: number, into: Uint8Array, at: number): number {
  let end = at;
  for (let index = from; index < until; index++) into[end++] = source[index] as number;
  return end;
}

export interface ZeroPaddedFormat {
  /** Must be the same in every packet. */
  readonly descriptorBytes: number;
  writeDescriptor(frame: VideoFrameInfo, isFirst: boolean, isLast: boolean, into: Uint8Array, at: number): void;
  /** Returns the frame data that follows the descriptors, before the zero padding. */
  contentOf(frame: VideoFrameInfo): Uint8Array;
}

/** Produces packets of equal size, with the last at most a few bytes shorter, as segmentation offload requires. */
export function createZeroPaddedPacketizer({
  descriptorBytes,
  writeDescriptor,
  contentOf,
}: ZeroPaddedFormat): Pick<VideoPayloadFormat, 'packetCount' | 'write'> {
  const packetCountOf = (bytes: number, content: Uint8Array): number =>
    Math.ceil(Math.max(bytes / VIDEO_PAYLOAD_BYTES, content.length / (VIDEO_PAYLOAD_BYTES - descriptorBytes)));
  return {
    packetCount: (frame) => packetCountOf(frame.bytes, contentOf(frame)),
    write(frame, index, into, at) {
      const content = contentOf(frame);
      const count = packetCountOf(frame.bytes, content);
      const frameBytes = Math.max(Math.ceil(frame.bytes) - count * descriptorBytes, content.length);
      const partBytes = Math.ceil(frameBytes / count);
      const from = index * partBytes;
      const until = Math.min(from + partBytes, frameBytes);
      const end = at + descriptorBytes + until - from;
      writeDescriptor(frame, index === 0, index === count - 1, into, at);
      into.fill(0, copyBytes(content, from, Math.min(until, content.length), into, at + descriptorBytes), end);
      return end;
    },
  };
}

/** Splits bytes into the fewest parts of at most `partBytesMax`. All but the last have the same size, as segmentation offload requires. */
export function splitEvenly(bytes: Uint8Array, partBytesMax: number): Uint8Array[] {
  const count = Math.ceil(bytes.length / partBytesMax);
  const partBytes = Math.ceil(bytes.length / count);
  return Array.from({ length: count }, (_, index) => bytes.subarray(index * partBytes, (index + 1) * partBytes));
}
