// Media files from ffmpeg become clips with the same pictures and timing, and every refusal names its cause and a command
// whose output is accepted. Each case starts several processes, so `npm test` runs one of each kind.

import { spawnSync } from 'node:child_process';
import { globSync, readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { BufferTarget, EncodedAudioPacketSource, EncodedPacket, OggOutputFormat, Output } from 'mediabunny';
import { describe, expect, it } from 'vitest';
import { entryPaths } from '../../../node/app/entry-paths.ts';
import { scenarioFiles } from '../../../node/app/plan/read-scenario.ts';
import { BUILTIN_HEIGHTS } from '../../../node/protocols/media/clip/builtin.ts';
import { clipWarnings, resolveClip } from '../../../node/protocols/media/clip/resolve.ts';
import { CLIP_VIDEO_CODECS, type Clip, type ClipRequest } from '../../../node/protocols/media/clip/types.ts';
import { derivedFilesOf } from '../../../node/scenario/derived-files.ts';
import { videoFileOf } from '../../../tools/bench/shared/video-file.ts';
import { AUDIO, BASELINE, clipFolder, PICTURE, TONE } from '../../support/media/clip-files.ts';
import { needs } from '../../support/prerequisites.ts';
import { BUILD_MS_MAX, builtProgram } from '../../support/shared-build.ts';

const ffmpeg = needs('ffmpeg');
const { folder, make, write, read, resolve, load, problemOf, convert, picturesIn, picturesOf } = clipFolder();

const dataOf = ({ frames }: Clip): Uint8Array[] => frames.map(({ data }) => data);
const keyIndexes = ({ frames }: Clip): number[] => frames.flatMap(({ isKey }, index) => (isKey ? [index] : []));

async function oggOf(frames: Clip['frames']): Promise<Uint8Array> {
  const output = new Output({ format: new OggOutputFormat(), target: new BufferTarget() });
  const source = new EncodedAudioPacketSource('opus');
  output.addAudioTrack(source);
  await output.start();
  const description = Buffer.from('OpusHead\x01\x01\0\0\x80\xbb\0\0\0\0\0', 'latin1');
  const decoderConfig = { codec: 'opus', numberOfChannels: 1, sampleRate: 48_000, description };
  for (const { data, ticks } of frames) await source.add(new EncodedPacket(data, 'key', ticks / 48_000, 0.02), { decoderConfig });
  await output.finalize();
  return new Uint8Array(output.target.buffer as ArrayBuffer);
}

const AV1 = '-c:v libaom-av1 -usage realtime -cpu-used 8 -g 10';

describe('the built-in clip', () => {
  it.each(CLIP_VIDEO_CODECS)('has three sizes of %s with the same key frames', (codec) => {
    for (const height of BUILTIN_HEIGHTS) {
      const clip = load('builtin', { codecs: [codec], height });
      expect(clip).toMatchObject({ codec, height, width: (height * 16) / 9, framesPerSecond: 30, cycleTicks: 144_000 });
      expect(keyIndexes(clip)).toEqual([0, 24]);
      if (codec === 'H264') expect(clip.profileLevelId).toMatch(/^42c0/);
    }
  });

  it('selects the largest size that is not higher than requested', () => {
    expect([undefined, 100, 288, 720, 1080].map((height) => load('builtin', { height }).height)).toEqual([360, 180, 180, 720, 720]);
  });

  it('has speech in packets of 20 ms', () => {
    expect(load('builtin', AUDIO)).toMatchObject({ codec: 'opus', framesPerSecond: 50, clockRateHz: 48_000 });
  });

  it('fits into 1.1 MB', () => {
    const { clips } = entryPaths();
    expect(readdirSync(clips).reduce((sum, file) => sum + statSync(join(clips, file)).size, 0)).toBeLessThan(1_100_000);
  });

  it('is in the built program, which also reads containers', { timeout: BUILD_MS_MAX }, async () => {
    const behavior = { whip: { url: 'http://127.0.0.1:1/whip' }, publish: { video: { file: 'builtin' }, audio: { file: 'builtin' } } };
    const groups = { cameras: { type: 'webrtc', load: { endpoints: 1, shape: [{ ramp: '100%', over: '1s' }] }, behavior } };
    const scenario = write('scenario.yaml', JSON.stringify({ name: 'clips', targets: { server: 'http://127.0.0.1:1' }, groups }));
    const { stdout, stderr } = spawnSync(process.execPath, [await builtProgram(), 'validate', scenario], { cwd: folder, encoding: 'utf8' });
    expect(stdout + stderr).toBe('scenario.yaml: valid\n');
  });

  it('gives a node the same summary from the bundle alone', () => {
    const request = { file: 'builtin', codecs: ['VP9'] } as const;
    const onOperator = resolve(request.file, request);
    expect(onOperator.ok).toBe(true);
    expect(resolveClip(request, derivedFilesOf(scenarioFiles(folder)), 'video.file')).toEqual(onOperator);
  });
});

describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('an accepted file'), () => {
  it.each([
    ['index-last.mp4', 'H264', BASELINE],
    ['av1.webm', 'AV1', AV1],
    ['index-first.mp4', 'H264', `${BASELINE} -movflags faststart`],
    ['fragmented.mp4', 'H264', `${BASELINE} -movflags frag_keyframe+empty_moov`],
    ['high.mov', 'H264', '-c:v libx264 -bf 0 -g 10'],
    ['slices.mkv', 'H264', `${BASELINE} -slices 3`],
    ['slices.h264', 'H264', `${BASELINE} -slices 3 -aud 1`],
    ['vp8.webm', 'VP8', '-c:v libvpx -g 10'],
    ['live.webm', 'VP8', '-c:v libvpx -g 10 -live 1'],
    ['vp8.ivf', 'VP8', '-c:v libvpx -g 10'],
    ['vp9.mp4', 'VP9', '-c:v libvpx-vp9 -g 10'],
    ['vp9.ivf', 'VP9', '-c:v libvpx-vp9 -g 10'],
    ['av1.mp4', 'AV1', AV1],
    ['av1.ivf', 'AV1', AV1],
    ['misnamed.ogg', 'H264', `${BASELINE} -f mp4`],
  ])('%s keeps its pictures, and decodes from a later key frame', (file, codec, flags) => {
    const clip = load(make(file, `${PICTURE} ${flags}`));
    expect(clip).toMatchObject({ codec, width: 100, height: 60, frameCount: 30, cycleTicks: 90_000 });
    expect(keyIndexes(clip)).toEqual([0, 10, 20]);
    const pictures = picturesIn(file);
    expect(new Set(pictures).size).toBe(30);
    expect(picturesOf({ ...clip, frames: [...clip.frames.slice(10), ...clip.frames] })).toEqual([...pictures.slice(10), ...pictures]);
  });

  it('gives both tracks, and keeps a variable frame rate', () => {
    const file = make(
      'both.mp4',
      `${PICTURE} ${TONE} -vf select=lt(n\\,3)+not(mod(n\\,3))+gt(n\\,26) -fps_mode vfr ${BASELINE} -c:a libopus -frame_duration 40`,
    );
    expect(load(file).frames.map(({ ticks }) => ticks / 3000)).toEqual([0, 1, 2, 3, 6, 9, 12, 15, 18, 21, 24, 27, 28, 29]);
    expect(load(file, AUDIO).frames.map(({ ticks }) => ticks)).toEqual(Array.from({ length: 26 }, (_, index) => 1920 * index));
  });

  describe('of a rarer kind', () => {
    function withHiddenFrames(file: string, encoder: string): string {
      const flags = `-f lavfi -i testsrc2=s=160x96:r=30:d=2 ${encoder} -b:v 100k -auto-alt-ref 1 -lag-in-frames 16`;
      make(file, `${flags} -pass 1`);
      return make(file, `${flags} -pass 2`);
    }

    it('keeps VP9 superframes, and joins a hidden frame that is stored alone to the next', () => {
      const file = withHiddenFrames('superframes.webm', '-c:v libvpx-vp9');
      make('part-%03d.vp9', `-i ${file} -c copy -bsf:v vp9_superframe_split,setts=ts=N -f image2`);
      const parts = globSync('part-*.vp9', { cwd: folder }).sort().map(read);
      expect(parts.length).toBeGreaterThan(60);
      for (const clip of [load(file), load(write('split.ivf', videoFileOf('VP9', parts)))]) {
        expect(clip.frameCount).toBe(60);
        expect(picturesOf(clip)).toEqual(picturesIn(file));
      }
    });

    it.each([
      ['hidden-vp8.webm', '-c:v libvpx', true],
      ['hidden-av1.webm', '-c:v libaom-av1 -cpu-used 6', false],
    ])('%s keeps its hidden frames', (file, encoder, hasExtraFrames) => {
      const clip = load(withHiddenFrames(file, encoder));
      expect(clip.frameCount > 60).toBe(hasExtraFrames);
      expect(new Set(clip.frames.map(({ ticks }) => ticks)).size).toBe(clip.frameCount);
      expect(picturesOf(clip)).toEqual(picturesIn(file));
    });

    it('begins at the key frame before the start of an edit list', () => {
      const clip = load(make('edited.mp4', `-ss 0.5 -i ${make('whole.mp4', `${PICTURE} ${BASELINE}`)} -c copy`));
      expect(clip.cycleTicks).toBe(60_000);
      expect(picturesOf(clip)).toEqual(picturesIn('whole.mp4').slice(10));
    });

    it.each([
      ['short.ogg', 2.5],
      ['short.webm', 2.5],
      ['long.ogg', 60],
      ['long.webm', 120],
    ])('%s has Opus packets of %d ms', (file, ms) => {
      const clip = load(make(file, `${TONE} -ac 2 -c:a libopus -b:a 24k -frame_duration ${ms}`), AUDIO);
      expect(clip.frames.map(({ ticks }) => ticks)).toEqual(clip.frames.map((_, index) => 48 * ms * index));
    });

    it.each([
      [40, 'constrained'],
      [40, 'off'],
      [60, 'constrained'],
      [60, 'off'],
    ])('splits large Opus packets of %d ms with VBR %s into frames that decode to the same samples', async (ms, vbr) => {
      const noise = '-f lavfi -i anoisesrc=d=1:seed=1:a=0.2';
      const file = make('rich.ogg', `${noise} -c:a libopus -b:a 256k -vbr ${vbr} -frame_duration ${ms}`);
      const { frames } = load(file, AUDIO);
      expect(frames.slice(0, 48).map(({ ticks }) => ticks)).toEqual(Array.from({ length: 48 }, (_, index) => 960 * index));
      const ogg = await oggOf(frames);
      const [split, whole] = [write('split.ogg', ogg), file].map((each) =>
        read(make('samples.raw', `-flags2 skip_manual -c:a libopus -i ${each} -f s16le`)),
      );
      expect(split?.subarray(0, 90_000).equals(whole?.subarray(0, 90_000) as Buffer)).toBe(true);
    });

    it('keeps a pause between Opus packets', () => {
      const clip = load(make('pause.webm', `${TONE} -c:a libopus -bsf:a noise=drop=between(n\\,10\\,29)`), AUDIO);
      expect(clip.frames.slice(9, 12).map(({ ticks }) => ticks / 960)).toEqual([9, 30, 31]);
    });

    it('takes the frame rate from the option only if the stream has none', () => {
      expect(load(make('25.h264', `${PICTURE} -r 25 ${BASELINE}`), { framesPerSecond: 15 }).framesPerSecond).toBe(25);
    });
  });
});

describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('a refused file'), () => {
  it.each<[string, string, string, Partial<ClipRequest>?]>([
    ["-it's $HOME: a `talk`.mp4", `${PICTURE} -c:v libx264`, 'has B-frames'],
    ['b.h264', `${PICTURE} -c:v libx264`, 'has B-frames', { codecs: ['VP8'] }],
    ['hevc.mp4', `${PICTURE} -c:v libx265`, 'has H.265 video', { codecs: ['VP9'] }],
    ['raw.hevc', `${PICTURE} -c:v libx265`, 'has H.265 video', { codecs: ['AV1'] }],
    ['mpeg4.mp4', `${PICTURE} -c:v mpeg4`, 'has "mp4v" video'],
    ['theora.ogg', `${PICTURE} -c:v libtheora`, 'has Theora video'],
    ['odd-444.mp4', `${PICTURE} -s 101x61 -c:v libx264 -bf 0 -pix_fmt yuv444p`, 'is not 8-bit 4:2:0'],
    ['10-bit.mp4', `${PICTURE} -c:v libx264 -bf 0 -pix_fmt yuv420p10le`, 'is not 8-bit 4:2:0'],
    ['10-bit-vp9.webm', `${PICTURE} -c:v libvpx-vp9 -pix_fmt yuv420p10le`, 'is not 8-bit 4:2:0'],
    ['10-bit-av1.ivf', `${PICTURE} ${AV1} -pix_fmt yuv420p10le`, 'is not 8-bit 4:2:0'],
    ['10-bit-svt.ivf', `${PICTURE} -s 128x64 -c:v libsvtav1 -preset 12 -pix_fmt yuv420p10le`, 'is not 8-bit 4:2:0'],
    ['interlaced.mp4', `${PICTURE} -c:v libx264 -bf 0 -flags +ildct`, 'is interlaced'],
    ['no-key.h264', `${PICTURE} ${BASELINE} -intra-refresh 1 -bsf:v filter_units=remove_types=5`, 'has no key frame'],
    ['fast.mp4', `${PICTURE} -r 240 ${BASELINE}`, 'has 240 frames per second'],
    ['long.mp4', `-f lavfi -i testsrc2=s=32x32:r=1:d=400 ${BASELINE}`, 'is longer than 5 minutes'],
    ['large.mov', `${PICTURE} -s 1280x720 -frames:v 10 -c:v rawvideo -pix_fmt uyvy422`, 'is larger than 16 MiB'],
    ['other.webm', `${PICTURE} -c:v libvpx`, 'has VP8 video, but this group sends H264', { codecs: ['H264'] }],
    ['stream.ts', `${PICTURE} ${BASELINE}`, 'is an MPEG transport stream'],
    ['old.avi', PICTURE, 'is an AVI file'],
    ['aac.m4a', TONE, 'has AAC audio', AUDIO],
    ['song.mp3', TONE, 'is an MP3 file', AUDIO],
    ['talk.wav', TONE, 'is a WAV file', AUDIO],
    ['vorbis.ogg', `${TONE} -c:a libvorbis`, 'has Vorbis audio', AUDIO],
    ['surround.ogg', `${TONE} -ac 6 -c:a libopus`, 'has 6 audio channels', AUDIO],
    ['rich.ogg', `${TONE} -c:a libopus -ac 2 -b:a 500k -vbr off`, 'has an Opus frame of', AUDIO],
  ])('%s is accepted after the suggested conversion', (file, flags, cause, request) => {
    const problem = problemOf(make(file, flags), request);
    expect(problem.message).toContain(`${file} ${cause}`);
    const converted = resolve(convert(problem), request);
    expect(converted.ok && clipWarnings(converted.value, 'video.file')).toEqual([]);
  });

  it.each<[string, string, Partial<ClipRequest>?]>([
    ['cut.webm', `${PICTURE} -c:v libvpx`],
    ['cut-samples.mp4', `${PICTURE} ${BASELINE} -movflags faststart`],
    ['cut-fragments.mp4', `${PICTURE} ${BASELINE} -movflags frag_keyframe+empty_moov`],
    ['cut-frame.ivf', `${PICTURE} -c:v libvpx`],
    ['cut.ogg', `${TONE} -c:a libopus -page_duration 100000`, AUDIO],
  ])('%s is truncated, and the suggested conversion saves the rest', (file, flags, request) => {
    const whole = read(make(file, flags));
    const problem = problemOf(write(file, whole.subarray(0, Math.floor(whole.length * 0.8))), request);
    expect(problem.message).toBe(`${file} is truncated`);
    expect(resolve(convert(problem), request).ok).toBe(true);
  });
});

describe('an altered copy of the built-in clip', () => {
  it.each(CLIP_VIDEO_CODECS)('loses the %s frames before its first key frame, and is refused without one', (codec) => {
    const frames = dataOf(load('builtin', { codecs: [codec], height: 180 }));
    const late = load(write('late', videoFileOf(codec, frames.slice(5))));
    expect(dataOf(late).map((data) => Buffer.compare(data, frames.splice(24, 1)[0] as Uint8Array))).toEqual(Array(24).fill(0));
    expect(late.cycleTicks).toBe(72_000);
    expect(problemOf(write('keyless', videoFileOf(codec, frames.slice(1))), { framesPerSecond: 30 }).message).toContain('has no key frame');
  });

  it('gets a warning if its key frames are far apart', () => {
    const [key, delta] = dataOf(load('builtin', { codecs: ['VP8'], height: 180 }));
    const warningsOf = (count: number) => {
      const summary = resolve(write('sparse.ivf', videoFileOf('VP8', [key, ...Array(count - 1).fill(delta)])));
      return summary.ok && clipWarnings(summary.value, 'video.file');
    };
    expect(warningsOf(150)).toEqual([]);
    expect(warningsOf(240)).toMatchObject([
      { message: expect.stringContaining('8.0 s between key frames'), hint: expect.stringContaining('-g 60') },
    ]);
  });
});

describe('a file with nothing to send', () => {
  it.each([
    ['', 'is empty'],
    ['version https://git-lfs.github.com/spec/v1\n', 'is a Git LFS pointer'],
    ['\0\0\0\x0cftypisom\0\0\0\x7fmdat', 'is truncated or is only a segment'],
    ['Not found', 'is not an MP4, WebM, Ogg, IVF or Annex B file'],
    ['<html>Not found</html>', 'is an HTML or XML file, and not an MP4, WebM, Ogg, IVF or Annex B file'],
  ])('%j is refused', (content, cause) => {
    expect(problemOf(write('talk.mp4', content)).message).toContain(`talk.mp4 ${cause}`);
  });

  it('is refused by its size, without being read', () => {
    truncateSync(join(folder, write('huge.mp4', '')), 2 ** 33);
    expect(problemOf('huge.mp4')).toMatchObject({ message: 'huge.mp4 is larger than 16 MiB', hint: expect.stringContaining('-t 60') });
  });

  it('is refused if it is absent or lacks the track', () => {
    expect(problemOf('absent.mp4').message).toBe('the file absent.mp4 does not exist');
    expect(problemOf(write('mute.ivf', videoFileOf('VP8', [])), AUDIO).message).toBe('mute.ivf has no audio track');
  });
});
