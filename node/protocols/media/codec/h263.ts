// Generates decodable H.263 as RTP payloads (RFC 2190): a gray CIF picture with a patch that changes, brought to any
// size with macroblock stuffing. Each packet begins with a picture or GOB header (mode A), unless a frame needs more
// packets than it has groups of blocks (mode B).

import { BitWriter } from './video/bits.ts';
import { splitEvenly } from './video/payload-helpers.ts';

const CIF = 3;
const CIF_GROUPS = 18;
const GROUP_BLOCKS = 22;
const QUANTIZER = 10;
const MODE_A_BYTES = 4;
const MODE_B_BYTES = 8;
/** INTRADC for a level of 128 (H.263, Table 15). */
const GRAY = 0xff;
/** The size of a keyframe without stuffing, rounded up. */
const KEYFRAME_BYTES_MIN = 2_700;

export interface H263Frame {
  readonly isKeyframe: boolean;
  readonly frameNumber: number;
  /** Size of the bit stream. The result is larger if the bare picture needs more. */
  readonly bytes: number;
}

export function h263Payloads(frame: H263Frame, packetBytesMax: number): Uint8Array[] {
  const { isKeyframe, bytes } = frame;
  const count = Math.min(CIF_GROUPS, Math.ceil(Math.max(bytes, isKeyframe ? KEYFRAME_BYTES_MIN : 1) / (packetBytesMax - MODE_A_BYTES)));
  const inter = isKeyframe ? 0 : 1;
  return Array.from({ length: count }, (_, index) => {
    const from = Math.floor((CIF_GROUPS * index) / count);
    const until = Math.floor((CIF_GROUPS * (index + 1)) / count);
    const spareBytes = Math.floor((bytes + index) / count) - segment(frame, from, until, 0).length;
    const data = segment(frame, from, until, Math.floor((8 * spareBytes) / stuffingBits(isKeyframe)));
    const modeA = Uint8Array.of(0, (CIF << 5) | (inter << 4), 0, 0);
    const modeB = Uint8Array.of(0x80, (CIF << 5) | QUANTIZER, from << 3, 0, inter << 7, 0, 0, 0);
    const parts = data.length + MODE_A_BYTES <= packetBytesMax ? [data] : splitEvenly(data, packetBytesMax - MODE_B_BYTES);
    return parts.map((part, partIndex) => Buffer.concat([partIndex === 0 ? modeA : modeB, part]));
  }).flat();
}

/** By the source format of PTYPE: sub-QCIF, QCIF, CIF, 4CIF and 16CIF. */
const HEIGHTS = [0, 96, 144, 288, 576, 1152];

/** Returns -1 unless a payload in mode A begins with the header of an intra picture (H.263, 5.1), and otherwise its height. */
export function h263KeyHeight(bytes: Uint8Array, start: number, end: number): number {
  const at = start + MODE_A_BYTES;
  const hasPictureHeader = at + 4 < end && bytes[at] === 0 && bytes[at + 1] === 0 && (bytes[at + 2] as number) >> 2 === 0x20;
  const pictureType = bytes[at + 4] as number;
  return hasPictureHeader && (pictureType & 0x02) === 0 ? (HEIGHTS[(pictureType >> 2) & 7] ?? 0) : -1;
}

/** The MCBPC code for stuffing, which follows a COD bit in an inter picture (H.263, 5.3.2). */
const stuffingBits = (isKeyframe: boolean): number => (isKeyframe ? 9 : 10);

/** Returns the groups of blocks [from, until) after their header and the stuffing. */
function segment({ isKeyframe, frameNumber }: H263Frame, from: number, until: number, stuffingCodes: number): Uint8Array {
  const inter = isKeyframe ? 0 : 1;
  const writer = new BitWriter().bits(1, 17).bits(from, 5);
  // 5.1: temporal reference, type, quantizer, CPM and PEI. 5.2: frame ID and quantizer.
  if (from === 0)
    writer
      .bits(frameNumber, 8)
      .bits(0b10000, 5)
      .bits(CIF, 3)
      .bits(inter << 4, 5)
      .bits(QUANTIZER << 2, 7);
  else writer.bits(inter, 2).bits(QUANTIZER, 5);
  for (let code = 0; code < stuffingCodes; code++) writer.bits(1, stuffingBits(isKeyframe));
  for (let block = from * GROUP_BLOCKS; block < until * GROUP_BLOCKS; block++) {
    // MCBPC and CBPY of an intra macroblock without AC coefficients, or the COD bit of one that is not coded.
    if (isKeyframe) writeLevels(writer.bits(0b1_0011, 5), GRAY);
    else if (block === 0) writeLevels(writer.bits(0b0_00011_0011, 10), 17 + ((frameNumber * 8) % 216));
    else writer.bits(1, 1);
  }
  return writer.bytes();
}

function writeLevels(writer: BitWriter, luma: number): void {
  for (const level of [luma, luma, luma, luma, GRAY, GRAY]) writer.bits(level, 8);
}
