// Generates decodable H.264 for room systems and transcoding bridges: the gray image, plus as many changing
// uncompressed macroblocks (I_PCM) as the byte budget allows. No NAL unit exceeds a packet, so the stream is valid in
// both single NAL unit mode, which every receiver supports (H.241), and non-interleaved mode.

import type { BitWriter } from './bits.ts';
import { grayBlocks, keyHeader, PICTURE_PARAMETERS, repeatHeader, sequenceParameters } from './h264-units.ts';
import { macroblockCount } from './payload-helpers.ts';
import type { FrameHeight } from './types.ts';

export interface SlicedFrame {
  readonly height: FrameHeight;
  /** Frames since the last keyframe, or 0 for a keyframe. */
  readonly sinceKey: number;
  /** Target size of all NAL units, including their overhead. The result is larger if the bare image needs more. */
  readonly bytes: number;
  /** Pads any remainder smaller than a macroblock with filler, at the cost of a packet. Otherwise the remainder is dropped. */
  readonly isExact: boolean;
  /** Must be at least 400, for one macroblock and its slice header. */
  readonly unitBytesMax: number;
  /** Packet overhead per NAL unit. */
  readonly overheadBytes: number;
}

const SAMPLES = 384;
/** Size of an I_PCM macroblock, including its mb_type. */
const RAW_BYTES = SAMPLES + 2;
const SLICE_BYTES_MAX = 12;
/** mb_type I_PCM, in I and in P slices. */
const RAW_TYPE = { key: 25, repeat: 30 };
/** Level 3.1 requires a compression ratio of at least 4 (Table A-1, MinCR). */
const RAW_FRACTION_MAX = 0.24;
const FILLER = 12;
const FILLER_BYTES_MIN = 2;

/** Returns the NAL units of a frame, one per packet. */
export function slicedFrame(frame: SlicedFrame): Uint8Array[] {
  const { height, sinceKey, bytes, isExact, unitBytesMax, overheadBytes } = frame;
  const blocks = macroblockCount(height);
  const units = sinceKey === 0 ? [sequenceParameters(height), PICTURE_PARAMETERS] : [];
  const grayBytes = sinceKey === 0 ? blocks : 0;
  const bytesLeft = (): number => units.reduce((remainingBytes, { length }) => remainingBytes - length - overheadBytes, Math.floor(bytes));
  const slicesFor = (raw: number): number => {
    let count = 1;
    while (count < blocks && SLICE_BYTES_MAX + Math.ceil(grayBytes / count) + Math.ceil(raw / count) * RAW_BYTES > unitBytesMax) count++;
    return count;
  };
  const budgetBytes = bytesLeft() - grayBytes;
  const rawMax = Math.floor(blocks * RAW_FRACTION_MAX);
  let raw = Math.max(0, Math.min(rawMax, Math.floor(budgetBytes / RAW_BYTES)));
  while (raw > 0 && raw * RAW_BYTES + slicesFor(raw) * (SLICE_BYTES_MAX + overheadBytes) > budgetBytes) raw--;
  const count = slicesFor(raw);
  for (let index = 0; index < count; index++) {
    const portionBefore = (total: number): number => Math.floor((total * index) / count);
    const portion = (total: number): number => Math.floor((total * (index + 1)) / count) - portionBefore(total);
    units.push(slice(sinceKey, portionBefore(blocks), portion(blocks) - portion(raw), portion(raw)));
  }
  if (!isExact && raw < rawMax) return units;
  for (let remainingBytes = bytesLeft() - overheadBytes; remainingBytes >= FILLER_BYTES_MIN; remainingBytes -= unitBytesMax + overheadBytes)
    units.push(filler(Math.min(remainingBytes, unitBytesMax)));
  return units;
}

/** Raw macroblocks come last, because a gray one next to them would be coded with different tables. */
function slice(sinceKey: number, firstBlock: number, grayCount: number, rawCount: number): Uint8Array {
  const isKey = sinceKey === 0;
  const writer = isKey ? grayBlocks(keyHeader(firstBlock, 0), grayCount) : repeatHeader(firstBlock, sinceKey, 1).golomb(grayCount);
  for (let index = 0; index < rawCount; index++) {
    // No macroblocks are skipped between two raw ones.
    if (!isKey && index > 0) writer.golomb(0);
    writeSamples(writer.golomb(isKey ? RAW_TYPE.key : RAW_TYPE.repeat), sinceKey + firstBlock + grayCount + index);
  }
  return writer.unit(isKey ? 0x65 : 0x41);
}

/** Samples stay in the video range and are never zero, so no escaping is needed and the size is known. */
function writeSamples(writer: BitWriter, seed: number): void {
  writer.align();
  for (let index = 0; index < SAMPLES; index++) writer.bits(16 + (((index + seed) ** 2 * 73) % 211), 8);
}

function filler(bytes: number): Uint8Array {
  const unit = new Uint8Array(bytes).fill(0xff);
  unit[0] = FILLER;
  unit[bytes - 1] = 0x80;
  return unit;
}
