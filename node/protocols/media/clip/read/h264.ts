// Reads H.264 from an Annex B byte stream or from a container's length-prefixed samples (ISO/IEC 14496-15). Frames keep only
// their slices and parameter sets, and every IDR frame gets all parameter sets, so that a receiver can start at any of them.

import { bufferOf } from '../../../../base/byte-source.ts';
import { ok, type Result } from '../../../../base/errors.ts';
import { BitReader } from '../../codec/video/bits.ts';
import { readSequenceParameters } from '../../codec/video/h264-units.ts';
import { annexBUnits } from '../../codec/video/packetize-h264.ts';
import {
  damaged,
  FRAME_COUNT_MAX,
  type FrameReader,
  NOT_8_BIT_420,
  type PictureFormat,
  TOO_LONG,
  type Track,
  unsupported,
} from './track.ts';

const SLICE = 1;
const IDR_SLICE = 5;
const SPS = 7;
const PPS = 8;
const B_SLICE = 1;
const PPS_ID_MAX = 255;
const SPS_ID_MAX = 31;
/** Baseline, Main and High. */
const PROFILES = [66, 77, 100];
const START_CODE = Buffer.of(0, 0, 0, 1);
const SHORT_START_CODE_BYTES = 3;
const BAD_UNIT = damaged('has a damaged H.264 frame');

const typeOf = (unit: Uint8Array): number => (unit[0] ?? 0) & 0x1f;
const isSlice = (unit: Uint8Array): boolean => typeOf(unit) === SLICE || typeOf(unit) === IDR_SLICE;

/** Splits the stream into access units (7.4.1.2.3). The stream's own frame rate takes precedence over `defaultRate`. */
export function readAnnexB(bytes: Buffer, defaultRate: number | undefined): Result<Track> {
  const starts = [0];
  let statedRate: number | undefined;
  let hasSlice = false;
  for (const unit of annexBUnits(bytes)) {
    const at = unit.byteOffset - bytes.byteOffset - SHORT_START_CODE_BYTES;
    // A first bit of 1 means that first_mb_in_slice is 0.
    const beginsFrame = isSlice(unit) ? (unit[1] ?? 0) >= 0x80 : typeOf(unit) === SPS || typeOf(unit) === PPS;
    if (hasSlice && beginsFrame && starts.push(at) > FRAME_COUNT_MAX) return TOO_LONG;
    hasSlice = isSlice(unit) || (hasSlice && !beginsFrame);
    if (typeOf(unit) === SPS) statedRate ??= readSequenceParameters(unit.subarray(1))?.framesPerSecond;
  }
  const rate = statedRate ?? defaultRate;
  if (rate === undefined) return unsupported('is an Annex B stream that does not state its frame rate');
  const packets = starts.map((start, index) => ({ data: bytes.subarray(start, starts[index + 1]), seconds: index / rate }));
  return ok({ codec: 'H264', packets });
}

/** Reads up to `countMax` units from `start`. Returns null if one exceeds the bytes. */
function prefixedUnits(bytes: Buffer, lengthBytes: number, start = 0, countMax = Infinity): { units: Buffer[]; end: number } | null {
  const units: Buffer[] = [];
  let end = start;
  while (end < bytes.length && units.length < countMax) {
    const unitAt = end + lengthBytes;
    if (unitAt > bytes.length) return null;
    end = unitAt + bytes.readUIntBE(end, lengthBytes);
    if (end > bytes.length) return null;
    if (end > unitAt) units.push(bytes.subarray(unitAt, end));
  }
  return { units, end };
}

/** Returns the parameter sets of an AVCDecoderConfigurationRecord. */
function configuredUnits(record: Buffer): Buffer[] {
  const sequences = prefixedUnits(record, 2, 6, (record[5] ?? 0) & 0x1f);
  const pictures = sequences && prefixedUnits(record, 2, sequences.end + 1, record[sequences.end] ?? 0);
  return [...(sequences?.units ?? []), ...(pictures?.units ?? [])];
}

function readSequence(unit: Buffer): Result<{ id: number; format: PictureFormat }> {
  const sequence = readSequenceParameters(unit.subarray(1));
  if (sequence === null || sequence.id > SPS_ID_MAX) return BAD_UNIT;
  const { id, profile, width, height } = sequence;
  if (!sequence.is8Bit420) return NOT_8_BIT_420;
  if (!PROFILES.includes(profile)) return unsupported(`has H.264 profile ${profile}, and not Baseline, Main or High`);
  if (!sequence.isProgressive) return unsupported('is interlaced, which most RTP peers cannot decode');
  return ok({ id, format: { width, height, profileLevelId: unit.toString('hex', 1, 4) } });
}

function isBidirectional(slice: Buffer): boolean {
  const reader = new BitReader(slice.subarray(1));
  reader.golomb(); // first_mb_in_slice
  return reader.golomb() % 5 === B_SLICE;
}

/** Without a configuration, the packets are in Annex B. */
export function createH264Reader(configuration: Uint8Array | undefined): FrameReader {
  const record = configuration && bufferOf(configuration);
  const sequences = new Map<number, Buffer>();
  const pictures = new Map<number, Buffer>();
  let format: PictureFormat | undefined;
  /** The parameter sets since the last frame. */
  let recent: Buffer[] = [];
  let configured = record ? configuredUnits(record) : [];

  const unitsOf = (packet: Buffer): Buffer[] | undefined =>
    record ? prefixedUnits(packet, ((record[4] ?? 3) & 3) + 1)?.units : [...annexBUnits(packet)];

  return (packet) => {
    const units = unitsOf(bufferOf(packet));
    if (units === undefined) return BAD_UNIT;
    for (const unit of configured.concat(units)) {
      if (typeOf(unit) === SPS) {
        const sequence = readSequence(unit);
        if (!sequence.ok) return sequence;
        sequences.set(sequence.value.id, unit);
        format = sequence.value.format;
        recent.push(unit);
      } else if (typeOf(unit) === PPS) {
        const id = new BitReader(unit.subarray(1)).golomb();
        if (id > PPS_ID_MAX) return BAD_UNIT;
        pictures.set(id, unit);
        recent.push(unit);
      }
    }
    configured = [];
    const slices = units.filter(isSlice);
    if (slices.length === 0) return ok(null);
    if (slices.some(isBidirectional)) return unsupported('has B-frames, which real-time receivers do not reorder');
    const key = pictures.size > 0 && slices.every((slice) => typeOf(slice) === IDR_SLICE) ? format : undefined;
    const parameterSets = key ? [...sequences.values(), ...pictures.values()] : recent;
    recent = [];
    return ok({ data: Buffer.concat(parameterSets.concat(slices).flatMap((unit) => [START_CODE, unit])), key });
  };
}
