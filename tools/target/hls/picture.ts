// H.264 written by hand: a picture of one colour as constrained baseline, a few bytes for each frame that repeats it. So
// the target needs no encoder, and a player shows by its colour which rendition it plays. The first macroblock of a key
// frame brings the colour as it is, all others are predicted from their neighbours; the frames between skip everything.
// ITU-T H.264, sections 7.3 and 9.1.

import { BitWriter } from '../../../node/wire/pictures/bits.ts';

/** Luma and the two chroma parts, 8 bits each. */
export type Colour = readonly [luma: number, blue: number, red: number];

export interface Picture {
  readonly width: number;
  readonly height: number;
  readonly colour: Colour;
}

/** H.264 sizes everything in these, 16 by 16 pixels. */
const MACROBLOCK = 16;

/** level_idc: 3.1 carries 1280 x 720 at 25 frames a second. */
export const LEVEL = 31;
export const PROFILE = 66;
/** constraint_set0 and 1: constrained baseline, which every decoder has. */
export const CONSTRAINTS = 0xc0;

const columnsOf = ({ width }: Picture): number => Math.ceil(width / MACROBLOCK);
const rowsOf = ({ height }: Picture): number => Math.ceil(height / MACROBLOCK);

/** SPS and PPS. Frames are numbered with 8 bits, shown in the order they come, and refer to the one before. */
export function parameterSets(picture: Picture): readonly [sequence: Buffer, picture: Buffer] {
  const cropRight = (columnsOf(picture) * MACROBLOCK - picture.width) / 2;
  const cropBottom = (rowsOf(picture) * MACROBLOCK - picture.height) / 2;
  const sequence = new BitWriter()
    .bits(PROFILE, 8)
    .bits(CONSTRAINTS, 8)
    .bits(LEVEL, 8)
    .golomb(0, 4, 2, 1)
    .bits(0, 1)
    .golomb(columnsOf(picture) - 1, rowsOf(picture) - 1)
    .bits(0b111, 3)
    .golomb(0, cropRight, 0, cropBottom)
    .bits(0, 1);
  const parameters = new BitWriter().golomb(0, 0).bits(0, 2).golomb(0, 0, 0).bits(0, 3).golomb(0, 0, 0).bits(0, 3);
  return [sequence.unit(0x67), parameters.unit(0x68)];
}

/** `parity` 0 or 1 must differ from the key frame's before: that is how a decoder tells them apart. */
export function keyFrame(picture: Picture, parity: number): Buffer {
  // Slice of intra macroblocks; both values of idr_pic_id take three bits, so all key frames have one length.
  const writer = new BitWriter()
    .golomb(0, 7, 0)
    .bits(0, 8)
    .golomb(1 + parity)
    .bits(0, 2)
    .golomb(0);
  writer.golomb(25).align();
  const [luma, blue, red] = picture.colour;
  for (const [value, count] of [
    [luma, 256],
    [blue, 64],
    [red, 64],
  ] as const) {
    for (let index = 0; index < count; index += 1) writer.bits(value, 8);
  }
  const columns = columnsOf(picture);
  const count = columns * rowsOf(picture);
  for (let index = 1; index < count; index += 1) {
    // Intra 16x16 from the mean of the neighbours, nothing added. "No coefficients" has a longer word beside a
    // macroblock that came as it is (table 9-5, nC of 8 and more).
    writer.bits(0b0010011, 7);
    if (index === 1 || index === columns) writer.bits(0b000011, 6);
    else writer.bits(1, 1);
  }
  return writer.unit(0x65);
}

/** The frame `index` after a key frame: the same picture once more. */
export function repeatFrame(picture: Picture, index: number): Buffer {
  return new BitWriter()
    .golomb(0, 5, 0)
    .bits(index & 0xff, 8)
    .bits(0, 3)
    .golomb(0)
    .golomb(columnsOf(picture) * rowsOf(picture))
    .unit(0x61);
}
