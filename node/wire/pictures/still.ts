// What the formats share: sizes, the rhythm of temporal layers, and the cutting of a frame into packets. VP8, VP9 and AV1
// all end a frame with arithmetic code that a decoder leaves when the picture is whole, so zeros behind it are never read.

import { PICTURE_PAYLOAD_BYTES, type Picture, type PictureFormat, type PictureHeight } from './types.ts';

export type ByHeight<Value> = Readonly<Record<PictureHeight, Value>>;

export function byHeight<Value>(make: (height: PictureHeight) => Value): ByHeight<Value> {
  return { 180: make(180), 360: make(360), 720: make(720), 1080: make(1080) };
}

export const widthOf = (height: PictureHeight): number => (height * 16) / 9;

/** Of 16 by 16 pixels, as VP8 and H.264 have them. */
export const macroblockCount = (height: PictureHeight): number => (widthOf(height) / 16) * Math.ceil(height / 16);

/** Pictures since the last one of layer 0: 0 to 3. */
export const sinceBase = ({ isLayered, sinceKey }: Picture): number => (isLayered ? sinceKey % 4 : 0);

export function temporalLayer(picture: Picture): number {
  const place = sinceBase(picture);
  return place % 2 === 1 ? 2 : place / 2;
}

/** Fifteen bits behind the flag that says so, as VP8 and VP9 have it. */
export function writePictureId({ number }: Picture, into: Uint8Array, at: number): void {
  into[at] = 0x80 | (number >> 8);
  into[at + 1] = number;
}

/** Copies source[from, until) without making a view of it. Nearly all frames are a few dozen bytes. */
export function copy(source: Uint8Array, from: number, until: number, into: Uint8Array, at: number): number {
  let end = at;
  for (let index = from; index < until; index++) into[end++] = source[index] as number;
  return end;
}

export interface ZeroFilled {
  /** The same in every packet. */
  readonly descriptorBytes: number;
  writeDescriptor(picture: Picture, isFirst: boolean, isLast: boolean, into: Uint8Array, at: number): void;
  /** What follows the descriptors, before the zeros. */
  contentOf(picture: Picture): Uint8Array;
}

/** Packets of one size, the last one at most a few bytes shorter, as segmentation offload needs them. */
export function zeroFilled({ descriptorBytes, writeDescriptor, contentOf }: ZeroFilled): Pick<PictureFormat, 'packetCount' | 'write'> {
  const countOf = (bytes: number, content: Uint8Array): number =>
    Math.ceil(Math.max(bytes / PICTURE_PAYLOAD_BYTES, content.length / (PICTURE_PAYLOAD_BYTES - descriptorBytes)));
  return {
    packetCount: (picture) => countOf(picture.bytes, contentOf(picture)),
    write(picture, index, into, at) {
      const content = contentOf(picture);
      const count = countOf(picture.bytes, content);
      const frameBytes = Math.max(Math.ceil(picture.bytes) - count * descriptorBytes, content.length);
      const partBytes = Math.ceil(frameBytes / count);
      const from = index * partBytes;
      const until = Math.min(from + partBytes, frameBytes);
      const end = at + descriptorBytes + until - from;
      writeDescriptor(picture, index === 0, index === count - 1, into, at);
      into.fill(0, copy(content, from, Math.min(until, content.length), into, at + descriptorBytes), end);
      return end;
    },
  };
}
