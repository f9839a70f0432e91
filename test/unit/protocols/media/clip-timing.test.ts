// A file's own pauses and bursts must not look like a fault of the target.

import { expect, it } from 'vitest';
import { ok } from '../../../../node/base/errors.ts';
import { opusClip } from '../../../../node/protocols/media/clip/read/opus.ts';
import { readClip } from '../../../../node/protocols/media/clip/read/read-clip.ts';
import { clipWarnings } from '../../../../node/protocols/media/clip/resolve.ts';
import type { Clip } from '../../../../node/protocols/media/clip/types.ts';
import { OPUS_SILENCE } from '../../../../node/protocols/media/codec/opus.ts';
import { clipScript } from '../../../../node/protocols/media/sources-clips.ts';
import { framesScript } from '../../../../node/protocols/media/sources-files.ts';
import { clipFolder } from '../../../support/media/clip-files.ts';

const { load } = clipFolder();
const builtin = load('builtin', { codecs: ['VP8'], height: 180 });

function videoAt(times: number[], endSeconds: number) {
  const packets = times.map((seconds, index) => ({ data: builtin.frames[index]!.data, seconds }));
  return readClip(Buffer.from('OggS'.padEnd(27, '\0')), { kind: 'video' }, () => ok({ codec: 'VP8', packets, endSeconds }));
}

it.each([
  ['keeps a variable frame rate', [0, 0.04, 0.16, 0.2], 0.24, [0, 40, 160, 200]],
  ['spaces frames with a pause evenly', [0, 0.04, 1.92, 1.96], 2, [0, 500, 1000, 1500]],
  ['spaces frames evenly if the last one stays', [0, 0.04, 0.08, 0.12], 2, [0, 500, 1000, 1500]],
])('%s', (_, times, endSeconds, expectedMs) => {
  const frames = expectedMs.map((ms) => ({ ticks: 90 * ms }));
  expect(videoAt(times, endSeconds)).toMatchObject({ value: { frames, cycleTicks: 90_000 * endSeconds } });
});

it('refuses less than one frame per second', () => {
  expect(videoAt([0, 1], 2).ok).toBe(true);
  expect(videoAt([0, 2], 4)).toMatchObject({
    problems: [{ code: 'QUILT_MEDIA_UNSUPPORTED', message: expect.stringContaining('has 0.5 frames per second') }],
  });
});

it.each([5, 30])('adds little jitter of its own at %i frames per second', (framesPerSecond) => {
  const frames = builtin.frames.map((frame, index) => ({
    ...frame,
    data: builtin.frames[0]!.data,
    ticks: (index * 90_000) / framesPerSecond,
  }));
  const { packets } = clipScript({ ...builtin, frames, cycleTicks: (frames.length * 90_000) / framesPerSecond })!;
  const transitsMs = packets.map(({ dueMs, timestamp }) => dueMs - timestamp / 90);
  const jitterMs = transitsMs.reduce((jitter, ms, at) => jitter + (Math.abs(ms - (transitsMs[at - 1] ?? ms)) - jitter) / 16, 0);
  expect(jitterMs).toBeGreaterThan(0);
  expect(jitterMs).toBeLessThan(4);
});

it('shortens a gap in Opus to that of DTX', () => {
  const packets = [0, 0.2, 9].map((seconds) => ({ data: OPUS_SILENCE, seconds }));
  expect(opusClip({ codec: 'opus', packets })).toMatchObject({ value: { frames: [0, 200, 620].map((ms) => ({ ticks: 48 * ms })) } });
});

it('warns about a frame that key-frame requests would turn into a multiple of the planned bitrate', () => {
  const warningsOf = (clip: Clip) => clipWarnings({ ...clip, file: 'screen.webm', name: '', hash: '' }, 'video.file');
  expect(warningsOf(builtin)).toEqual([]);
  expect(warningsOf({ ...builtin, frameBytesMax: 500_000, rateBps: 900_000 })).toMatchObject([
    { message: expect.stringMatching(/frame of 500 kB.* 2000 kbit\/s.* mean of 900 kbit\/s/) },
  ]);
});

it.each([
  ['ID3\x04', 'an MP3'],
  ['fLaC', 'a FLAC'],
  ['OggS', 'an Ogg'],
  ['\0\0\0\x1cftypM4A ', 'an MP4'],
  ['\x1aE\xdf\xa3', 'a Matroska'],
])('does not send a file that begins with %j as G.722', (start, format) => {
  const bytes = Buffer.from(start.padEnd(320, '\xfa'), 'latin1');
  expect(framesScript({ bytes, codec: 'G722', ptimeMs: 20, packetBytes: 160 })).toMatchObject({
    failure: { detail: expect.stringContaining(`this is ${format} file`) },
  });
});
