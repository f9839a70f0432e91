// Builds fragmented MP4 segments (CMAF with one track per file, ISO/IEC 14496-12 and -15). Each part is one fragment,
// padded to the bitrate with a free box. Timestamps follow from the segment number.

import { H264_CONSTRAINTS, H264_LEVEL, H264_PROFILE, keyFrame, parameterSets, repeatFrame, type SolidFrame } from './h264-frames.ts';
import { audioFrameAt, bytesUntil, partsPerSegment, type Rendition, type Segmentation, SILENCE } from './renditions.ts';

/** Timescale (ticks per second) and frame duration (ticks) of video and audio. */
const VIDEO = { scale: 90_000, frame: 3_600 };
const AUDIO = { scale: 48_000, frame: 1_024 };

/** Sample flags of sync samples and of dependent samples (ISO/IEC 14496-12, section 8.8.3). */
const KEY_FLAGS = 0x02000000;
const REPEAT_FLAGS = 0x01010000;

type Content = Buffer | readonly number[];

function box(type: string, ...contents: readonly Content[]): Buffer {
  const parts = contents.map((content) => Buffer.from(content));
  const header = Buffer.alloc(8);
  header.writeUInt32BE(8 + parts.reduce((sum, { length }) => sum + length, 0));
  header.write(type, 4, 'latin1');
  return Buffer.concat([header, ...parts]);
}

/** Encodes 32-bit big-endian integers. */
function uint32s(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, 4 * index);
  return bytes;
}

const uint16s = (...values: readonly number[]): number[] => values.flatMap((value) => [value >> 8, value & 0xff]);
const zeros = (count: number): Buffer => Buffer.alloc(count);
/** The identity matrix. */
const MATRIX = uint32s(0x10000, 0, 0, 0, 0x10000, 0, 0, 0, 0x40000000);

/** Builds the AVC sample entry (ISO/IEC 14496-15, section 5.3.3). */
function videoEntry(picture: SolidFrame): Buffer {
  const [sequence, parameters] = parameterSets(picture).map((unit) => [...uint16s(unit.length), ...unit]);
  const configuration = box('avcC', [1, H264_PROFILE, H264_CONSTRAINTS, H264_LEVEL, 0xff, 0xe1], sequence!, [1], parameters!);
  const size = uint16s(picture.width, picture.height);
  const visualFields = [uint32s(0x480000, 0x480000, 0), uint16s(1), zeros(32), uint16s(24, 0xffff)];
  return box('avc1', zeros(6), uint16s(1), zeros(16), size, ...visualFields, configuration);
}

/** AAC-LC, 48 kHz, stereo: ISO/IEC 14496-14, section 5.6. */
function audioEntry(): Buffer {
  const decoder = [0x04, 17, 0x40, 0x15, 0, 0, 0, ...uint32s(96_000, 96_000), 0x05, 2, 0x11, 0x90];
  const descriptor = [0x03, 3 + decoder.length + 3, 0, 0, 0, ...decoder, 0x06, 1, 2];
  return box(
    'mp4a',
    zeros(6),
    uint16s(1),
    zeros(8),
    uint16s(2, 16, 0, 0),
    uint32s(AUDIO.scale * 65_536),
    box('esds', uint32s(0), descriptor),
  );
}

/** Builds the initialization segment. */
export function initSegment({ video }: Rendition): Buffer {
  const { scale } = video === null ? AUDIO : VIDEO;
  const [handler, media, entry] =
    video === null ? ['soun', box('smhd', uint32s(0, 0)), audioEntry()] : ['vide', box('vmhd', uint32s(1, 0, 0)), videoEntry(video)];
  const tables = ['stts', 'stsc', 'stco'].map((type) => box(type, uint32s(0, 0)));
  const samples = box('stbl', box('stsd', uint32s(0, 1), entry), ...tables, box('stsz', uint32s(0, 0, 0)));
  const dataInfo = box('dinf', box('dref', uint32s(0, 1), box('url ', uint32s(1))));
  const header = box('mdhd', uint32s(0, 0, 0, scale, 0), uint16s(0x55c4, 0));
  const kind = box('hdlr', uint32s(0, 0), Buffer.from(handler), zeros(13));
  const size = video === null ? uint32s(0, 0) : uint32s(video.width * 65_536, video.height * 65_536);
  const volume = uint16s(0, 0, video === null ? 0x100 : 0, 0);
  const track = box('tkhd', uint32s(3, 0, 0, 1, 0, 0, 0, 0), volume, MATRIX, size);
  const movie = box('mvhd', uint32s(0, 0, 0, 1_000, 0, 0x10000), uint16s(0x100, 0), uint32s(0, 0), MATRIX, zeros(24), uint32s(2));
  const tracks = box('trak', track, box('mdia', header, kind, box('minf', media, dataInfo, samples)));
  const brands = box('ftyp', Buffer.from('iso6\0\0\0\0iso6cmfcmp41', 'latin1'));
  return Buffer.concat([brands, box('moov', movie, tracks, box('mvex', box('trex', uint32s(0, 1, 1, 0, 0, 0))))]);
}

interface Track {
  readonly startTicks: number;
  readonly frameTicks: number;
  readonly samples: readonly Buffer[];
  readonly otherFlags: number;
}

/** Builds a movie fragment followed by its media data. */
function fragment(sequence: number, { startTicks, frameTicks, samples, otherFlags }: Track): Buffer {
  const defaults = box('tfhd', uint32s(0x020028, 1, frameTicks, otherFlags));
  const time = box('tfdt', uint32s(0x01000000, Math.floor(startTicks / 2 ** 32), startTicks % 2 ** 32));
  const sizes = uint32s(...samples.map(({ length }) => length));
  const runBytes = 24 + sizes.length;
  const headBytes = 8 + 16 + 8 + defaults.length + time.length + runBytes;
  const run = box('trun', uint32s(0x000205, samples.length, headBytes + 8, KEY_FLAGS), sizes);
  const head = box('moof', box('mfhd', uint32s(0, sequence)), box('traf', defaults, time, run));
  return Buffer.concat([head, box('mdat', ...samples)]);
}

const lengthPrefixed = (...units: readonly Buffer[]): Buffer => Buffer.concat(units.flatMap((unit) => [uint32s(unit.length), unit]));

function trackOf({ video }: Rendition, first: number, end: number, parity: number): Track {
  if (video === null) {
    const start = audioFrameAt(first);
    const samples = new Array<Buffer>(audioFrameAt(end) - start).fill(SILENCE);
    return { startTicks: start * AUDIO.frame, frameTicks: AUDIO.frame, samples, otherFlags: KEY_FLAGS };
  }
  const samples = Array.from({ length: end - first }, (_, index) =>
    lengthPrefixed(index === 0 ? keyFrame(video, parity) : repeatFrame(video, index)),
  );
  return { startTicks: first * VIDEO.frame, frameTicks: VIDEO.frame, samples, otherFlags: REPEAT_FLAGS };
}

/** Builds segment `number` of a stream that starts at segment 0. Parts end at the offsets given by `bytesUntil`. */
export function fragmentSegment(rendition: Rendition, segmentation: Segmentation, number: number): Buffer {
  const bytes = Buffer.alloc(bytesUntil(rendition, segmentation.segmentFrames));
  const parts = partsPerSegment(segmentation);
  for (let part = 0; part < parts; part += 1) {
    const from = part * segmentation.partFrames;
    const to = Math.min(from + segmentation.partFrames, segmentation.segmentFrames);
    const first = number * segmentation.segmentFrames;
    const index = number * parts + part;
    const media = fragment((index + 1) % 2 ** 32, trackOf(rendition, first + from, first + to, index & 1));
    const at = bytesUntil(rendition, from);
    media.copy(bytes, at);
    const free = at + media.length;
    bytes.writeUInt32BE(bytesUntil(rendition, to) - free, free);
    bytes.write('free', free + 4, 'latin1');
  }
  return bytes;
}
