// Writes constrained baseline H.264 for a single-color frame, so the target needs no encoder and the color shows which
// rendition is playing. The first macroblock of a key frame is raw PCM and all others are predicted from their
// neighbors; the frames in between skip all macroblocks. See ITU-T H.264, sections 7.3 and 9.1.

import { BitWriter } from '../../protocols/media/codec/video/bits.ts';

/** Luma and the two chroma components, 8 bits each. */
export type YuvColor = readonly [luma: number, blue: number, red: number];

export interface SolidFrame {
  readonly width: number;
  readonly height: number;
  readonly color: YuvColor;
}

/** Macroblock size in pixels. */
const MACROBLOCK = 16;

/** level_idc 3.1, which supports 1280 x 720 at 25 frames per second. */
export const H264_LEVEL = 31;
export const H264_PROFILE = 66;
/** constraint_set0 and 1: constrained baseline, which every decoder supports. */
export const H264_CONSTRAINTS = 0xc0;

const columnsOf = ({ width }: SolidFrame): number => Math.ceil(width / MACROBLOCK);
const rowsOf = ({ height }: SolidFrame): number => Math.ceil(height / MACROBLOCK);

/** Returns the SPS and PPS: 8-bit frame numbers, output in decoding order, and one reference frame. */
export function parameterSets(picture: SolidFrame): readonly [sequence: Buffer, picture: Buffer] {
  const cropRight = (columnsOf(picture) * MACROBLOCK - picture.width) / 2;
  const cropBottom = (rowsOf(picture) * MACROBLOCK - picture.height) / 2;
  const sequence = new BitWriter()
    .bits(H264_PROFILE, 8)
    .bits(H264_CONSTRAINTS, 8)
    .bits(H264_LEVEL, 8)
    .golomb(0, 4, 2, 1)
    .bits(0, 1)
    .golomb(columnsOf(picture) - 1, rowsOf(picture) - 1)
    .bits(0b111, 3)
    .golomb(0, cropRight, 0, cropBottom)
    .bits(0, 1);
  const parameters = new BitWriter().golomb(0, 0).bits(0, 2).golomb(0, 0, 0).bits(0, 3).golomb(0, 0, 0).bits(0, 3);
  return [sequence.unit(0x67), parameters.unit(0x68)];
}

/** Returns an IDR frame. `parity` (0 or 1) must differ from that of the previous key frame, so that a decoder can distinguish them. */
export function keyFrame(picture: SolidFrame, parity: number): Buffer {
  // An intra slice. Both values of idr_pic_id take three bits, so all key frames have the same length.
  const writer = new BitWriter()
    .golomb(0, 7, 0)
    .bits(0, 8)
    .golomb(1 + parity)
    .bits(0, 2)
    .golomb(0);
  writer.golomb(25).align();
  const [luma, blue, red] = picture.color;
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
    // Intra 16x16 with DC prediction and no residual. "No coefficients" has a longer code next to a PCM macroblock
    // (table 9-5, nC of 8 or more).
    writer.bits(0b0010011, 7);
    if (index === 1 || index === columns) writer.bits(0b000011, 6);
    else writer.bits(1, 1);
  }
  return writer.unit(0x65);
}

/** Returns frame `index` after a key frame, which repeats the previous frame. */
export function repeatFrame(picture: SolidFrame, index: number): Buffer {
  return new BitWriter()
    .golomb(0, 5, 0)
    .bits(index & 0xff, 8)
    .bits(0, 3)
    .golomb(0)
    .golomb(columnsOf(picture) * rowsOf(picture))
    .unit(0x61);
}
