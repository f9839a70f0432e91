// Depacketizes the synthetic still frames and decodes them with the decoders that browsers use. Also checks the payload
// headers byte by byte.

import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { writeDependencies } from '../../../../../../node/protocols/media/codec/video/dependencies.ts';
import type { RtcVideoCodec, VideoFrameInfo } from '../../../../../../node/protocols/media/codec/video/types.ts';
import { SendStamps } from '../../../../../../node/protocols/media/send-stamp.ts';
import { stillFrameOf } from '../../../../../../tools/bench/shared/still-frames.ts';
import { videoFileOf } from '../../../../../../tools/bench/shared/video-file.ts';
import { needs } from '../../../../../support/prerequisites.ts';
import { CODECS, frameOf, HEIGHTS, keyHeightOf, payloadsOf } from '../../../../../support/webrtc/video-frames.ts';

const DECODERS: Record<RtcVideoCodec, string> = { VP8: 'libvpx', VP9: 'libvpx-vp9', H264: 'h264', AV1: 'libdav1d' };

function fileOf(codec: RtcVideoCodec, frameInfos: readonly VideoFrameInfo[]): Buffer {
  const frames = frameInfos.map((picture, number) => {
    const payloads = payloadsOf(codec, { ...picture, number });
    const last = payloads.at(-1)!;
    // A WebRTC publisher puts its send time into the filler of some frames.
    const hasRoom = ['VP8', 'H264'].includes(codec) && picture.sinceKey > 0 && picture.bytes >= 900;
    if (hasRoom && number % 2 === 0) new SendStamps('run', 0).write(last, last.length, 12_345 * number);
    return stillFrameOf(codec, payloads);
  });
  return videoFileOf(codec, frames);
}

const ffmpeg = needs('ffmpeg');

describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('ffmpeg decodes'), () => {
  const frameSequence = (length: number, step: number, isLayered: boolean): VideoFrameInfo[] =>
    Array.from({ length }, (_, index) => frameOf({ sinceKey: index * step, isLayered, bytes: 3_000 - 150 * index }));
  const sizes = HEIGHTS.flatMap((height) => [0, 1, 2].map((sinceKey) => frameOf({ height, sinceKey, bytes: sinceKey * 900 })));
  const frameInfos = [
    ...frameSequence(1, 1, false),
    ...frameSequence(18, 1, false),
    ...frameSequence(9, 1, true),
    ...frameSequence(5, 2, true),
    ...frameSequence(18, 4, true),
    ...sizes,
  ];

  it.each(CODECS)(
    '%s to gray at every size, with and without padding and send times, and with three, two and one temporal layers',
    (codec) => {
      const inputFlags = `-v warning -err_detect explode -threads 1 -c:v ${DECODERS[codec]} -i -`;
      const outputFlags = '-vf crop=2:2:iw-2:ih-2 -fps_mode passthrough -f rawvideo -';
      const { stdout, stderr } = spawnSync('ffmpeg', `${inputFlags} ${outputFlags}`.split(' '), { input: fileOf(codec, frameInfos) });
      expect(String(stderr)).toBe('');
      expect(stdout.length).toBe(6 * frameInfos.length);
      expect([...stdout].filter((value) => Math.abs(value - 128) > 2)).toEqual([]);
    },
  );
});

it.each([
  ['VP8', ['90e092340720', 'b0e0923407a0', '90e092340760', 'b0e092340780']],
  ['VP9', ['af9234100718', 'ed9234500787', 'ed9234300787', 'ed9234500787']],
] as const)('%s descriptors carry the picture ID, the layer and TL0PICIDX', (codec, descriptors) => {
  const frameInfos = descriptors.map((_, sinceKey) => frameOf({ sinceKey, isLayered: true, number: 0x19234, baseNumber: 0x107 }));
  expect(frameInfos.map((picture) => payloadsOf(codec, picture)[0]!.toString('hex', 0, 6))).toEqual(descriptors);
});

it.each([
  [0, 0, '800102800214eaa860414d1410208426'],
  [0, 1, '400102'],
  [1, 0, '830102'],
  [2, 0, '820102'],
  [3, 0, '840102'],
  [4, 0, '810102'],
])('L1T3 dependency descriptor of frame %i, packet %i of two', (sinceKey, index, hex) => {
  const buffer = Buffer.alloc(20);
  expect(buffer.toString('hex', 1, writeDependencies(frameOf({ sinceKey, isLayered: true, number: 0x10102 }), index, 2, buffer, 1))).toBe(
    hex,
  );
});

it.each([
  ['VP8', 'the shortest descriptor', '101034009d012a80026801', 360],
  ['VP9', 'no scalability structure', '0883498342004ff02cf000', 720],
  ['VP9', 'an inter frame without the P bit', '088701024840070483', -1],
  ['VP9', 'three spatial layers, flexible', 'ba80010050014000b402800168050002d0834983420013f00b3000', 720],
  ['H264', 'high profile, cropped', '67640028acd940780227e5c044000003000400000300c83c60c658', 1080],
  ['H264', 'a delimiter first', '780002091000096742e01fda0280f640', 480],
  ['AV1', 'a delimiter first, and sizes', '080212000d0a0b0000002d4cffb3cd980080', 720],
] as const)('%s from other encoders: %s', (codec, _, hex, height) => {
  expect(keyHeightOf(codec, Buffer.from(hex, 'hex'))).toBe(height);
});
