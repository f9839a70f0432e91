// Plays clips and synthetic video through the pacer on a manual clock, and has ffmpeg decode what was sent. Also tests
// which peers can receive a clip.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { CLIP_VIDEO_CODECS, type ClipSummary } from '../../../../node/protocols/media/clip/types.ts';
import { compileScript, Pacer } from '../../../../node/protocols/media/pacer.ts';
import {
  type PacketScript,
  randomStart,
  scriptBitsPerSecond,
  scriptPacketsPerSecond,
} from '../../../../node/protocols/media/packet-script.ts';
import { parseSdp } from '../../../../node/protocols/media/sdp/sdp.ts';
import { rateLimitsOf, receiverLimitsOf } from '../../../../node/protocols/media/sdp/sdp-negotiate.ts';
import { videoScript } from '../../../../node/protocols/media/sources.ts';
import {
  clipBitsPerSecond,
  clipPacketsPerSecond,
  clipScript,
  describeExcess,
  exceedsRates,
} from '../../../../node/protocols/media/sources-clips.ts';
import type { VideoCodec } from '../../../../node/protocols/media/stream-options.ts';
import { videoFileOf } from '../../../../tools/bench/shared/video-file.ts';
import { AUDIO, clipFolder } from '../../../support/media/clip-files.ts';
import { depacketizeFrame } from '../../../support/media/depacketize.ts';
import { needs } from '../../../support/prerequisites.ts';

const { load, make, picturesIn, picturesOf, write, convert } = clipFolder();
const builtin = (codec: (typeof CLIP_VIDEO_CODECS)[number]) => load('builtin', { codecs: [codec], height: 180 });

/** Returns the complete frames of three cycles. `act` is called every millisecond. */
function play(script: PacketScript, firstPacket: number, act: (pacer: Pacer<null>, atMs: number) => void) {
  const sent: { packet: number; sequence: number; timestamp: number }[] = [];
  const pacer = new Pacer<null>(0, {
    packet: (_stream, _compiled, packet, sequence, timestamp) => sent.push({ packet, sequence, timestamp }),
    wake: () => {},
    skipped: () => {},
  });
  pacer.open(0, { compiled: compileScript(script, null), group: 0, startMs: 0, firstSequence: 0, firstTimestamp: 0, firstPacket });
  for (let atMs = 0; atMs < 3 * script.cycleMs - 1; atMs++) {
    pacer.advance(atMs);
    act(pacer, atMs);
  }
  expect(sent.map(({ sequence }) => sequence)).toEqual([...sent.keys()]);
  return [...Map.groupBy(sent, ({ timestamp }) => timestamp)].map(([timestamp, packets]) => ({
    timestamp,
    ticks: script.packets[packets[0]!.packet]!.timestamp,
    isKey: script.keyIndexes!.includes(packets[0]!.packet),
    data: depacketizeFrame(
      script.codec as VideoCodec,
      packets.map(({ packet }) => script.packets[packet]!.payload),
    ),
  }));
}

/** The first request arrives in the middle of a frame, and the others too early. */
const requestKeyframes = (pacer: Pacer<null>, atMs: number): void => {
  if ([201, 250, 260].includes(atMs)) pacer.requestKeyframe(0);
};

const ffmpeg = needs('ffmpeg');
describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('three loops with keyframe requests'), () => {
  it.each([...CLIP_VIDEO_CODECS.map((codec) => [codec, false] as const), ['H264', true] as const])(
    'of the built-in %s clip decode to its pictures (single NAL units: %s)',
    (codec, isSingleNalUnit) => {
      const clip = builtin(codec);
      const script = clipScript(clip, isSingleNalUnit)!;
      const frames = play(script, script.keyIndexes![1]!, requestKeyframes);
      expect(frames.map(({ timestamp }) => timestamp)).toEqual(Array.from({ length: 3 * clip.frameCount }, (_, index) => index * 3000));
      const [first, second, third = 0] = frames.flatMap(({ isKey }, index) => (isKey ? index : []));
      expect([first, second, Math.abs(third - 16.5)]).toEqual([0, 7, 0.5]);
      const pictures = picturesOf({ codec, frames: [...clip.frames, ...frames] });
      expect(new Set(pictures).size).toBe(clip.frameCount);
      expect(pictures.slice(clip.frameCount)).toEqual(frames.map(({ ticks }) => pictures[ticks / 3000]));
    },
  );

  it.each([...[...CLIP_VIDEO_CODECS, 'H263' as const].map((codec) => [codec, 150_000] as const), ['H263', 3_000_000] as const])(
    'of synthetic %s at %i bit/s decode',
    (codec, bitsPerSecond) => {
      const frames = play(videoScript({ codec, bitsPerSecond, framesPerSecond: 15, gop: 10, packetBytesMax: 1200 }), 0, requestKeyframes);
      // ffmpeg does not reliably recognize H.263 without a container, so it gets an IVF file with its own FourCC.
      const h263File = () =>
        videoFileOf(
          'VP8',
          frames.map(({ data }) => data),
        ).fill('H263', 8, 12);
      const pictures = codec === 'H263' ? picturesIn(write('sent.ivf', h263File())) : picturesOf({ codec, frames });
      expect(pictures).toHaveLength(30);
      expect(new Set(pictures).size > 1).toBe(codec === 'H263' || codec === 'H264');
    },
  );

  it('a file with large NAL units is refused in single NAL unit mode, with a command that helps', () => {
    const file = make('large.mp4', '-f lavfi -i testsrc2=s=320x180:d=0.2 -c:v libx264 -profile:v baseline');
    const clip = load(file);
    expect(clipScript(clip, true)).toBeNull();
    const hint = describeExcess({ ...clip, file, name: '', hash: '' }, { isSingleNalUnit: true }, false) ?? '';
    expect(hint).toContain('the peer requires packetization-mode 0');
    expect(clipScript(load(convert({ code: 'QUILT_MEDIA_FILE', message: '', hint })), true)).not.toBeNull();
  });
});

it('video resumes with a keyframe after a pause, on the timestamps of the clock', () => {
  const frames = play(clipScript(builtin('VP8'))!, 0, (pacer, atMs) => pacer.setSending(0, atMs < 99 || atMs >= 401, atMs));
  expect(frames.slice(2, 5).map(({ timestamp, isKey }) => [timestamp / 3000, isKey])).toEqual([
    [2, false],
    [13, true],
    [14, false],
  ]);
});

it('a stall completes the frame that it interrupted, and continues with a keyframe', () => {
  const script = clipScript(builtin('VP8'))!;
  const sent: number[] = [];
  const pacer = new Pacer<null>(0, { packet: (_stream, _compiled, packet) => sent.push(packet), wake: () => {}, skipped: () => {} });
  pacer.open(0, { compiled: compileScript(script, null), group: 0, startMs: 0, firstSequence: 0, firstTimestamp: 0 });
  pacer.advance(1);
  expect(sent).toEqual([0]);
  pacer.advance(500);
  const firstFrame = script.packets.flatMap(({ timestamp }, index) => (timestamp === 0 ? index : []));
  expect(sent.slice(0, firstFrame.length + 1)).toEqual([...firstFrame, script.keyIndexes![1]]);
});

it('streams start at every keyframe of a clip, and anywhere in speech', () => {
  const rng = createRng(1);
  const startsOf = (script: PacketScript) => new Set(Array.from({ length: 50 }, () => randomStart(script, 0, rng).firstPacket));
  const video = clipScript(builtin('VP9'))!;
  expect(startsOf(video)).toEqual(new Set(video.keyIndexes));
  expect(startsOf(clipScript(load('builtin', AUDIO))!).size).toBeGreaterThan(40);
});

it.each(['H264', 'VP8', 'opus'] as const)('the planned rates of the %s clip are close to those that are sent', (codec) => {
  const clip = load('builtin', { codecs: [codec] });
  const summary = { ...clip, file: '', name: '', hash: '' };
  const script = clipScript(clip)!;
  expect(clipBitsPerSecond(summary) / scriptBitsPerSecond(script)).toBeCloseTo(1, 1);
  expect(Math.abs(clipPacketsPerSecond(summary) / scriptPacketsPerSecond(script) - 1)).toBeLessThan(0.15);
});

it.each([
  ['H264', '42c01f', 'packetization-mode=1;profile-level-id=42e01f', null],
  ['H264', '42c01f', 'packetization-mode=1', null],
  ['H264', '42c01f', 'profile-level-id=640028', null],
  ['H264', '42c01f', 'profile-level-id=42800d; max-fs=3600', null],
  ['H264', '42c01f', 'profile-level-id=42801e', /has 3600 macroblocks, but the peer accepts 1620; .*min\(480/],
  ['H264', '64001f', 'profile-level-id=42e01f', /has H.264 profile 100, but the peer accepts profile 66; .* baseline /],
  ['VP8', undefined, 'max-fr=30;max-fs=1200', /accepts 1200; .*min\(400.* libvpx /],
])('a 720p %s file with %s and a peer with %s', (codec, profileLevelId, fmtp, expected) => {
  const clip = { file: 'talk.mp4', codec, width: 1280, height: 720, profileLevelId } as ClipSummary;
  const excess = describeExcess(clip, receiverLimitsOf({ name: codec, payloadType: 96, clockRateHz: 90_000, fmtp }), true);
  expect(excess).toEqual(expected && expect.stringMatching(expected));
});

it.each([
  ['a=sendrecv', false],
  ['b=AS:1100', false],
  ['b=AS:384', true],
  ['b=TIAS:384000', true],
  ['a=framerate:59.94', false],
  ['a=framerate:30', true],
  ['a=fmtp:96 max-fr=30', true],
  ['a=fmtp:96 profile-level-id=42e01f', true],
  ['a=fmtp:96 profile-level-id=42e01f;max-mbps=216000', false],
])('720p at 60 frames per second and 1 Mbit/s exceeds the rates of a peer with %s: %s', (line, expected) => {
  const clip = { width: 1280, height: 720, framesPerSecond: 60, rateBps: 1e6 } as ClipSummary;
  const sdp = parseSdp(`v=0\no=- 1 1 IN IP4 10.0.0.1\nc=IN IP4 10.0.0.1\nm=video 4000 RTP/AVP 96\n${line}\na=rtpmap:96 H264/90000\n`);
  expect(sdp.ok && sdp.description.media.map((media) => exceedsRates(clip, rateLimitsOf(media.codecs[0]!, media)))).toEqual([expected]);
});
