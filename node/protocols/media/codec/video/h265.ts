// Finds keyframes in received H.265 (RFC 7798, without decoding order numbers, as in WebRTC). As with H.264, a keyframe
// is detected by its sequence parameter set, without which a viewer that has just joined cannot decode it.

import { read16 } from '../../../../base/binary/big-endian.ts';
import { BitReader, withoutEmulationPrevention } from './bits.ts';
import type { PictureWidth, VideoPayloadFormat } from './types.ts';

const SPS = 33;
const AGGREGATION = 48;
const FRAGMENT = 49;
const FRAGMENT_START = 0x80;
const TYPE_MASK = 0x3f;
const HEADER_BYTES = 2;
const LENGTH_BYTES = 2;
const PROFILE_BITS = 88;
const LEVEL_BITS = 8;
const CHROMA_420 = 1;
const CHROMA_422 = 2;
const CHROMA_444 = 3;
const HEIGHT_MAX = 65_536;

/** Skips profile_tier_level() (H.265, 7.3.3). */
function skipProfiles(reader: BitReader, subLayers: number): void {
  reader.skip(PROFILE_BITS + LEVEL_BITS);
  let bits = subLayers === 0 ? 0 : 2 * (8 - subLayers);
  for (let layer = 0; layer < subLayers; layer++) bits += (reader.flag() ? PROFILE_BITS : 0) + (reader.flag() ? LEVEL_BITS : 0);
  reader.skip(bits);
}

/** Returns the height in a sequence parameter set without its NAL header (H.265, 7.3.2.2), or 0 if it is truncated or invalid. */
function sequenceHeight(escaped: Uint8Array, size?: PictureWidth): number {
  const reader = new BitReader(withoutEmulationPrevention(escaped));
  skipProfiles(reader, (reader.bits(8) >> 1) & 7);
  reader.golomb(); // sps_seq_parameter_set_id
  const chroma = reader.golomb();
  if (chroma === CHROMA_444) reader.skip(1);
  let width = reader.golomb();
  let height = reader.golomb();
  if (reader.flag()) {
    width -= (reader.golomb() + reader.golomb()) * (chroma === CHROMA_420 || chroma === CHROMA_422 ? 2 : 1);
    height -= (reader.golomb() + reader.golomb()) * (chroma === CHROMA_420 ? 2 : 1);
  }
  if (size) size.width = width;
  return reader.isOverrun || height < 0 || height > HEIGHT_MAX ? 0 : height;
}

const typeAt = (bytes: Uint8Array, at: number): number => ((bytes[at] as number) >> 1) & TYPE_MASK;

function unitHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  return start < end && typeAt(bytes, start) === SPS ? sequenceHeight(bytes.subarray(start + HEADER_BYTES, end), size) : -1;
}

function keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  const type = typeAt(bytes, start);
  const bodyAt = start + HEADER_BYTES;
  if (type === FRAGMENT) {
    const isStartOfSps = bodyAt < end && ((bytes[bodyAt] as number) & (FRAGMENT_START | TYPE_MASK)) === (FRAGMENT_START | SPS);
    return isStartOfSps ? sequenceHeight(bytes.subarray(bodyAt + 1, end), size) : -1;
  }
  if (type !== AGGREGATION) return unitHeight(bytes, start, end, size);
  for (let at = bodyAt + LENGTH_BYTES; at < end;) {
    const until = at + read16(bytes, at - LENGTH_BYTES);
    const height = unitHeight(bytes, at, Math.min(until, end), size);
    if (height >= 0) return height;
    at = until + LENGTH_BYTES;
  }
  return -1;
}

export const h265: Pick<VideoPayloadFormat, 'keyHeight'> = { keyHeight };
