// Damaged media files are refused or become valid clips, and never make the readers throw.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { entryPaths } from '../../node/app/entry-paths.ts';
import { ok, type Result } from '../../node/base/errors.ts';
import { createRng, type Rng } from '../../node/base/rng.ts';
import { builtinFileName } from '../../node/protocols/media/clip/builtin.ts';
import { decodeClip, encodeClip } from '../../node/protocols/media/clip/frame-table.ts';
import { readClip } from '../../node/protocols/media/clip/read/read-clip.ts';
import { missing, type Track } from '../../node/protocols/media/clip/read/track.ts';
import { CLIP_VIDEO_CODECS, type Clip, type ClipVideoCodec, kindOfCodec } from '../../node/protocols/media/clip/types.ts';
import { keySlice, PICTURE_PARAMETERS, repeatSlice, sequenceParameters } from '../../node/protocols/media/codec/video/h264-units.ts';
import { videoFileOf } from '../../tools/bench/shared/video-file.ts';
import { scaledCases, seedOr } from '../support/seeds.ts';

const seed = seedOr(6386);
const iterations = scaledCases(500);

const noDemuxer = (): Result<Track> => missing('is not read here');
const builtinBytes = (name: string): Buffer => readFileSync(join(entryPaths().clips, name));
const MP4_START = Buffer.from('\0\0\0\x0cftypisom\0\0\0\x08moov\0\0\0\x01mdat\0\0\0\0\0\0\0\x10', 'latin1');

function firstFrames(codec: ClipVideoCodec): Uint8Array[] {
  const clip = readClip(builtinBytes(builtinFileName(codec, 180)), { kind: 'video' }, noDemuxer);
  return clip.ok ? clip.value.frames.slice(0, 3).map(({ data }) => data) : [];
}

/** Changes a few bytes, mostly in the headers at both ends, and sometimes cuts the end off. */
function mutated(original: Uint8Array, rng: Rng): Buffer {
  const bytes = Buffer.from(original);
  for (let count = rng.below(3); count > 0; count--) {
    const at = [rng.below(8), rng.below(64), bytes.length - 1 - rng.below(4), rng.below(bytes.length + 1)][rng.below(4)] as number;
    bytes[at] = [0, 1, 0xff, rng.below(256)][rng.below(4)] as number;
  }
  return rng.below(8) === 0 ? bytes.subarray(0, rng.below(rng.below(2) === 0 ? 64 : bytes.length + 1)) : bytes;
}

function isValid(clip: Clip): boolean {
  const { frames, cycleTicks } = decodeClip(encodeClip(clip));
  const isOrdered = frames.every(({ ticks }, index) => ticks < (frames[index + 1]?.ticks ?? cycleTicks));
  const isIntact = frames.every(
    ({ data }, index) => data.length > 0 && Buffer.compare(data, clip.frames[index]?.data ?? Buffer.of()) === 0,
  );
  return frames[0]?.isKey === true && frames[0].ticks === 0 && isOrdered && isIntact;
}

function fuzz(read: (rng: Rng) => Result<Clip>): void {
  const rng = createRng(seed);
  const outcomes = new Set<string>();
  for (let iteration = 0; iteration < iterations; iteration++) {
    const clip = read(rng);
    outcomes.add(!clip.ok ? 'refused' : isValid(clip.value) ? 'accepted' : `invalid in iteration ${iteration}`);
  }
  expect([...outcomes].sort()).toEqual(['accepted', 'refused']);
}

describe(`seed ${seed}`, () => {
  it.each(CLIP_VIDEO_CODECS)('reads a damaged %s stream', (codec) => {
    const frames = firstFrames(codec);
    fuzz((rng) => {
      const file = videoFileOf(
        codec,
        frames.map((frame) => mutated(frame, rng)),
      );
      return readClip(mutated(file, rng), { kind: 'video', framesPerSecond: 30 }, noDemuxer);
    });
  });

  const prefixed = (unit: Uint8Array): Buffer => Buffer.concat([Buffer.of(unit.length >> 8, unit.length), unit]);
  const units = [sequenceParameters(180), PICTURE_PARAMETERS, keySlice(180, 0), repeatSlice(180, 1, 1)] as const;
  const avcC = Buffer.concat([Buffer.of(1, 0x42, 0xe0, 31, 0xfd, 0xe1), prefixed(units[0]), Buffer.of(1), prefixed(units[1])]);

  it.each([
    ['H264', MP4_START, avcC, units.slice(2).map(prefixed)],
    ['AV1', Buffer.from('1a45dfa38100185380678100', 'hex'), Buffer.of(0x81, 0, 0, 0), firstFrames('AV1')],
    [
      'opus',
      builtinBytes('speech.ogg').subarray(0, 47),
      Buffer.from('OpusHead\x01\x01'),
      [Buffer.of(0xf8, 1), Buffer.alloc(1500, Buffer.of(0xfb, 0xc3, 9, 252, 60))],
    ],
  ] as const)('reads damaged %s packets of a damaged container', (codec, container, configuration, packets) => {
    fuzz((rng) =>
      readClip(mutated(container, rng), { kind: kindOfCodec(codec) }, () =>
        ok({
          codec,
          configuration: mutated(configuration, rng),
          packets: packets.map((data, index) => ({ data: mutated(data, rng), seconds: (index + rng.below(3)) / 30 })),
          endSeconds: rng.float(),
        }),
      ),
    );
  });

  it('takes the frame rate of an Annex B stream without timing from the option', () => {
    const stream = Buffer.concat(units.flatMap((unit) => [Buffer.of(0, 0, 1), unit]));
    expect(readClip(stream, { kind: 'video', framesPerSecond: 15 }, noDemuxer)).toMatchObject({
      value: { cycleTicks: 12_000, width: 320 },
    });
    expect(readClip(stream, { kind: 'video' }, noDemuxer)).toMatchObject({
      problems: [{ message: expect.stringContaining('frame rate') }],
    });
  });
});
