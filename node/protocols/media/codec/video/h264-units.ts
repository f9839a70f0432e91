// Builds the H.264 NAL units (section 7.3) of a gray image in Constrained Baseline, and reads any
// sequence parameter set. Frames of upper temporal layers are not referenced and take no frame number, so dropping them
// leaves no gap.

import { BitReader, BitWriter, withoutEmulationPrevention } from './bits.ts';
import { frameWidthOf, macroblockCount } from './payload-helpers.ts';
import type { FrameHeight, PictureWidth } from './types.ts';

const FRAME_NUMBER_BITS = 4;
const PICTURE_ORDER_BITS = 7;
/** The frame number and the picture order count both wrap after this many frames, with or without layers. */
export const SLICE_CYCLE = 64;

export function sequenceParameters(height: FrameHeight): Uint8Array {
  const rows = Math.ceil(height / 16);
  const writer = new BitWriter().bits(0x42e0, 16).bits(height > 720 ? 40 : 31, 8);
  // SPS ID 0, explicit picture order counts, one reference frame, no frame number gaps.
  writer.golomb(0, FRAME_NUMBER_BITS - 4, 0, PICTURE_ORDER_BITS - 4, 1).bits(0, 1);
  writer.golomb(frameWidthOf(height) / 16 - 1, rows - 1);
  // Progressive frames, cropped at the bottom.
  writer.bits(0b111, 3).golomb(0, 0, 0, (rows * 16 - height) / 2);
  // The VUI has only the bitstream restrictions. They rule out reordering, so that a decoder does not delay frames.
  writer.bits(0b1_00000000_11, 11).golomb(0, 0, 15, 15, 0, 1);
  return writer.unit(0x67);
}

export const PICTURE_PARAMETERS: Uint8Array = Buffer.of(0x68, 0xce, 0x38, 0x80);

/** Header of an IDR slice. Consecutive keyframes must differ in `parity`. */
export function keyHeader(firstBlock: number, parity: number): BitWriter {
  const writer = new BitWriter().golomb(firstBlock, 7, 0).bits(0, FRAME_NUMBER_BITS).golomb(parity);
  return writer.bits(0, PICTURE_ORDER_BITS).bits(0, 2).golomb(0);
}

/** One byte per macroblock: intra 16x16 with DC prediction, which is gray without neighbors, and no residual. */
export function grayBlocks(writer: BitWriter, count: number): BitWriter {
  for (let remaining = count; remaining > 0; remaining--) writer.bits(0b00100_1_1_1, 8);
  return writer;
}

export const keySlice = (height: FrameHeight, parity: number): Uint8Array =>
  grayBlocks(keyHeader(0, parity), macroblockCount(height)).unit(0x65);

/** Header of a P slice. */
export function repeatHeader(firstBlock: number, sinceKey: number, referenceEvery: number): BitWriter {
  const writer = new BitWriter().golomb(firstBlock, 5, 0).bits(Math.ceil(sinceKey / referenceEvery), FRAME_NUMBER_BITS);
  writer.bits(2 * sinceKey, PICTURE_ORDER_BITS).bits(0, sinceKey % referenceEvery === 0 ? 3 : 2);
  return writer.golomb(0);
}

/** A P slice that skips every macroblock. */
export function repeatSlice(height: FrameHeight, sinceKey: number, referenceEvery: number): Uint8Array {
  const writer = repeatHeader(0, sinceKey, referenceEvery).golomb(macroblockCount(height));
  return writer.unit(sinceKey % referenceEvery === 0 ? 0x41 : 0x01);
}

/** Baseline, Main and Extended are always 8-bit 4:2:0. */
const NON_HIGH_PROFILES = [66, 77, 88];
const CHROMA_420 = 1;
const CHROMA_422 = 2;
const CHROMA_444 = 3;
const HEIGHT_MAX = 65_536;

function skipGolombs(reader: BitReader, count: number): void {
  for (let remaining = count; remaining > 0 && !reader.isOverrun; remaining--) reader.golomb();
}

function skipScalingList(reader: BitReader, size: number): void {
  for (let remaining = size, scale = 8; remaining > 0 && scale !== 0; remaining--) {
    const code = reader.golomb();
    scale = (scale + (code % 2 === 1 ? (code + 1) / 2 : -code / 2)) & 0xff;
  }
}

/** Reads the additional fields of the High profiles. `chroma` is chroma_format_idc. */
function readSampleFormat(reader: BitReader): { chroma: number; is8Bit: boolean } {
  const chroma = reader.golomb();
  if (chroma === CHROMA_444) reader.skip(1);
  const is8Bit = reader.golomb() + reader.golomb() === 0;
  reader.skip(1);
  if (!reader.flag()) return { chroma, is8Bit };
  for (let list = 0; list < (chroma === CHROMA_444 ? 12 : 8); list++) {
    if (reader.flag()) skipScalingList(reader, list < 6 ? 16 : 64);
  }
  return { chroma, is8Bit };
}

function skipPictureOrder(reader: BitReader): void {
  const type = reader.golomb();
  if (type === 0) reader.golomb();
  if (type !== 1) return;
  reader.skip(1);
  skipGolombs(reader, 2);
  skipGolombs(reader, reader.golomb());
}

/** The fields of a sequence parameter set (7.3.2.1.1). */
export interface SequenceParameters {
  readonly id: number;
  readonly profile: number;
  readonly is8Bit420: boolean;
  readonly isProgressive: boolean;
  readonly width: number;
  readonly height: number;
  /** From the VUI, if it has timing information. */
  readonly framesPerSecond: number | undefined;
}

const EXTENDED_ASPECT_RATIO = 255;

/** Reads the VUI up to its timing information (E.1.1). */
function readFrameRate(reader: BitReader): number | undefined {
  if (reader.flag() && reader.bits(8) === EXTENDED_ASPECT_RATIO) reader.skip(32);
  if (reader.flag()) reader.skip(1); // overscan
  if (reader.flag()) {
    reader.skip(4); // video_format, video_full_range_flag
    if (reader.flag()) reader.skip(24);
  }
  if (reader.flag()) skipGolombs(reader, 2); // chroma location
  if (!reader.flag()) return undefined;
  const unitsInTick = reader.bits(32);
  const timeScale = reader.bits(32);
  return reader.isOverrun || unitsInTick === 0 || timeScale === 0 ? undefined : timeScale / (2 * unitsInTick);
}

/** Reads a sequence parameter set without its NAL header. Returns null if it is truncated or invalid. */
export function readSequenceParameters(escaped: Uint8Array): SequenceParameters | null {
  const reader = new BitReader(withoutEmulationPrevention(escaped));
  const profile = reader.bits(24) >> 16;
  const id = reader.golomb();
  const { chroma, is8Bit } = NON_HIGH_PROFILES.includes(profile) ? { chroma: CHROMA_420, is8Bit: true } : readSampleFormat(reader);
  reader.golomb(); // log2_max_frame_num_minus4
  skipPictureOrder(reader);
  reader.golomb(); // max_num_ref_frames
  reader.skip(1);
  let width = 16 * (reader.golomb() + 1);
  let lines = 16 * (reader.golomb() + 1);
  const isProgressive = reader.flag();
  reader.skip(isProgressive ? 1 : 2);
  if (reader.flag()) {
    width -= (reader.golomb() + reader.golomb()) * (chroma === CHROMA_420 || chroma === CHROMA_422 ? 2 : 1);
    lines -= (reader.golomb() + reader.golomb()) * (chroma === CHROMA_420 ? 2 : 1);
  }
  const height = isProgressive ? lines : 2 * lines;
  if (reader.isOverrun || height < 0 || height > HEIGHT_MAX) return null;
  const framesPerSecond = reader.flag() ? readFrameRate(reader) : undefined;
  return { id, profile, is8Bit420: is8Bit && chroma === CHROMA_420, isProgressive, width, height, framesPerSecond };
}

/** Returns the height in a sequence parameter set without its NAL header, or 0 if it is truncated or invalid. */
export function sequenceHeight(escaped: Uint8Array, size?: PictureWidth): number {
  const parameters = readSequenceParameters(escaped);
  if (size && parameters) size.width = parameters.width;
  return parameters?.height ?? 0;
}
