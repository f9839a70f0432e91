// Reads AV1 temporal units in the low-overhead format (section 5 of its specification). Every key frame gets the sequence
// header, which a container may store only in its configuration.

import { ok, type Result } from '../../../../base/errors.ts';
import { skipOperatingPoints } from '../../codec/video/av1.ts';
import { BitReader } from '../../codec/video/bits.ts';
import { HAS_SIZE, type Obu, splitObus } from '../../codec/video/packetize-av1.ts';
import { damaged, type FrameReader, NOT_8_BIT_420, type PictureFormat, unsupported } from './track.ts';

const SEQUENCE_HEADER = 1;
const FRAME_HEADER = 3;
const FRAME = 6;
/** Frame headers, tile groups, metadata and frames. RTP carries no temporal delimiters, and decoders ignore padding. */
const PICTURE_TYPES = [FRAME_HEADER, 4, 5, FRAME];
/** show_existing_frame is 0, frame_type is KEY_FRAME, and show_frame is 1. */
const SHOWN_KEY_FRAME = 0b0001;
/** The fields of av1C that precede its OBUs. */
const CONFIGURATION_BYTES = 4;
const BAD_UNIT = damaged('has a damaged AV1 frame');

function withSizeField({ header, payload }: Obu): Uint8Array[] {
  const prefix = [(header[0] as number) | HAS_SIZE, ...header.subarray(1)];
  let size = payload.length;
  for (; size >= 0x80; size >>= 7) prefix.push(0x80 | (size & 0x7f));
  return [Uint8Array.of(...prefix, size), payload];
}

/** Section 5.5. */
function readSequenceHeader(payload: Uint8Array): Result<PictureFormat> {
  const reader = new BitReader(payload);
  if (reader.bits(3) !== 0) return NOT_8_BIT_420;
  if (reader.bits(2) !== 0) return unsupported('is an AV1 still picture');
  skipOperatingPoints(reader);
  const widthBits = reader.bits(4) + 1;
  const heightBits = reader.bits(4) + 1;
  const format = { width: reader.bits(widthBits) + 1, height: reader.bits(heightBits) + 1 };
  if (reader.flag()) reader.skip(7); // frame IDs
  reader.skip(7); // coding tools
  const hasOrderHints = reader.flag();
  if (hasOrderHints) reader.skip(2);
  const mayUseScreenTools = reader.flag() || reader.flag();
  if (mayUseScreenTools && !reader.flag()) reader.skip(1);
  reader.skip(hasOrderHints ? 6 : 3);
  const isHighBitDepthOrMonochrome = reader.bits(2) !== 0;
  if (reader.isOverrun) return BAD_UNIT;
  return isHighBitDepthOrMonochrome ? NOT_8_BIT_420 : ok(format);
}

export function createAv1Reader(configuration: Uint8Array | undefined): FrameReader {
  const sequenceHeaderIn = (obus: readonly Obu[] | null): Obu | undefined => obus?.find(({ type }) => type === SEQUENCE_HEADER);
  let sequence = configuration && sequenceHeaderIn(splitObus(configuration.subarray(CONFIGURATION_BYTES)));
  return (packet) => {
    const obus = splitObus(packet);
    if (obus === null) return BAD_UNIT;
    sequence = sequenceHeaderIn(obus) ?? sequence;
    const firstFrame = obus.find(({ type }) => type === FRAME || type === FRAME_HEADER);
    if (firstFrame === undefined) return ok(null);
    const parts = obus.filter(({ type }) => PICTURE_TYPES.includes(type)).flatMap(withSizeField);
    if (sequence === undefined || (firstFrame.payload[0] ?? 0) >> 4 !== SHOWN_KEY_FRAME) return ok({ data: Buffer.concat(parts) });
    const format = readSequenceHeader(sequence.payload);
    return format.ok ? ok({ data: Buffer.concat([...withSizeField(sequence), ...parts]), key: format.value }) : format;
  };
}
