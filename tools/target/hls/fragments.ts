// Builds fragmented MP4 segments (CMAF with one track per file, ISO/IEC 14496-12 and -15). Each part is one fragment,
// padded to the bitrate with a free box. Timestamps follow from the segment number.

import { CONSTRAINTS, keyFrame, LEVEL, type Picture, PROFILE, parameterSets, repeatFrame } from './picture.ts';
import { bytesUntil, type Cut, partsOf, type Rendition, SILENCE, soundFrameAt } from './renditions.ts';

/** Timescale (ticks per second) and frame duration (ticks) of video and audio. */
const PICTURE = { scale: 90_000, frame: 3_600 };
const SOUND = { scale: 48_000, frame: 1_024 };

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
function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, 4 * index);
  return bytes;
}

const halves = (...values: readonly number[]): number[] => values.flatMap((value) => [value >> 8, value & 0xff]);
const zeros = (count: number): Buffer => Buffer.alloc(count);
/** The identity matrix. */
const MATRIX = words(0x10000, 0, 0, 0, 0x10000, 0, 0, 0, 0x40000000);

/** Builds the AVC sample entry (ISO/IEC 14496-15, section 5.3.3). */
function pictureEntry(picture: Picture): Buffer {
  const [sequence, parameters] = parameterSets(picture);
  const sets = [
    1,
    PROFILE,
    CONSTRAINTS,
    LEVEL,
    0xff,
    0xe1,
    ...halves(sequence.length),
    ...sequence,
    1,
    ...halves(parameters.length),
    ...parameters,
  ];
  const size = halves(picture.width, picture.height);
  const look = [words(0x480000, 0x480000, 0), halves(1), zeros(32), halves(24, 0xffff)];
  return box('avc1', zeros(6), halves(1), zeros(16), size, ...look, box('avcC', sets));
}

/** AAC-LC, 48 kHz, stereo: ISO/IEC 14496-14, section 5.6. */
function soundEntry(): Buffer {
  const decoder = [0x04, 17, 0x40, 0x15, 0, 0, 0, ...words(96_000, 96_000), 0x05, 2, 0x11, 0x90];
  const descriptor = [0x03, 3 + decoder.length + 3, 0, 0, 0, ...decoder, 0x06, 1, 2];
  return box('mp4a', zeros(6), halves(1), zeros(8), halves(2, 16, 0, 0), words(SOUND.scale * 65_536), box('esds', words(0), descriptor));
}

/** Builds the initialization segment. */
export function initSegment({ picture }: Rendition): Buffer {
  const { scale } = picture === null ? SOUND : PICTURE;
  const [handler, media, entry] =
    picture === null ? ['soun', box('smhd', words(0, 0)), soundEntry()] : ['vide', box('vmhd', words(1, 0, 0)), pictureEntry(picture)];
  const tables = ['stts', 'stsc', 'stco'].map((type) => box(type, words(0, 0)));
  const samples = box('stbl', box('stsd', words(0, 1), entry), ...tables, box('stsz', words(0, 0, 0)));
  const place = box('dinf', box('dref', words(0, 1), box('url ', words(1))));
  const header = box('mdhd', words(0, 0, 0, scale, 0), halves(0x55c4, 0));
  const kind = box('hdlr', words(0, 0), Buffer.from(handler), zeros(13));
  const size = picture === null ? words(0, 0) : words(picture.width * 65_536, picture.height * 65_536);
  const volume = halves(0, 0, picture === null ? 0x100 : 0, 0);
  const track = box('tkhd', words(3, 0, 0, 1, 0, 0, 0, 0), volume, MATRIX, size);
  const movie = box('mvhd', words(0, 0, 0, 1_000, 0, 0x10000), halves(0x100, 0), words(0, 0), MATRIX, zeros(24), words(2));
  const tracks = box('trak', track, box('mdia', header, kind, box('minf', media, place, samples)));
  const brands = box('ftyp', Buffer.from('iso6\0\0\0\0iso6cmfcmp41', 'latin1'));
  return Buffer.concat([brands, box('moov', movie, tracks, box('mvex', box('trex', words(0, 1, 1, 0, 0, 0))))]);
}

interface Track {
  readonly startTicks: number;
  readonly frameTicks: number;
  readonly samples: readonly Buffer[];
  readonly otherFlags: number;
}

/** Builds a movie fragment followed by its media data. */
function fragment(sequence: number, { startTicks, frameTicks, samples, otherFlags }: Track): Buffer {
  const defaults = box('tfhd', words(0x020028, 1, frameTicks, otherFlags));
  const time = box('tfdt', words(0x01000000, Math.floor(startTicks / 2 ** 32), startTicks % 2 ** 32));
  const sizes = words(...samples.map(({ length }) => length));
  const runBytes = 24 + sizes.length;
  const headBytes = 8 + 16 + 8 + defaults.length + time.length + runBytes;
  const run = box('trun', words(0x000205, samples.length, headBytes + 8, KEY_FLAGS), sizes);
  const head = box('moof', box('mfhd', words(0, sequence)), box('traf', defaults, time, run));
  return Buffer.concat([head, box('mdat', ...samples)]);
}

const sized = (...units: readonly Buffer[]): Buffer => Buffer.concat(units.flatMap((unit) => [words(unit.length), unit]));

function trackOf({ picture }: Rendition, first: number, end: number, parity: number): Track {
  if (picture === null) {
    const start = soundFrameAt(first);
    const samples = new Array<Buffer>(soundFrameAt(end) - start).fill(SILENCE);
    return { startTicks: start * SOUND.frame, frameTicks: SOUND.frame, samples, otherFlags: KEY_FLAGS };
  }
  const samples = Array.from({ length: end - first }, (_, index) =>
    sized(index === 0 ? keyFrame(picture, parity) : repeatFrame(picture, index)),
  );
  return { startTicks: first * PICTURE.frame, frameTicks: PICTURE.frame, samples, otherFlags: REPEAT_FLAGS };
}

/** Builds segment `number` of a stream that starts at segment 0. Parts end at the offsets given by `bytesUntil`. */
export function fragmentSegment(rendition: Rendition, cut: Cut, number: number): Buffer {
  const bytes = Buffer.alloc(bytesUntil(rendition, cut.segmentFrames));
  const parts = partsOf(cut);
  for (let part = 0; part < parts; part += 1) {
    const from = part * cut.partFrames;
    const to = Math.min(from + cut.partFrames, cut.segmentFrames);
    const first = number * cut.segmentFrames;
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
