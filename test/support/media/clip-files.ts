// Makes media files with ffmpeg, and resolves and loads them as the operator's machine and a worker do.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import type { FileConverter } from '../../../node/app/media/convert-file.ts';
import { fail, type Problem } from '../../../node/base/errors.ts';
import { loadClip } from '../../../node/protocols/media/clip/load.ts';
import { resolveClip } from '../../../node/protocols/media/clip/resolve.ts';
import { CLIP_VIDEO_CODECS, type Clip, type ClipRequest, type ClipVideoCodec } from '../../../node/protocols/media/clip/types.ts';
import { derivedFilesIn } from '../../../tools/bench/shared/derived-files.ts';
import { videoFileOf } from '../../../tools/bench/shared/video-file.ts';

/** The inputs of ffmpeg for one second of video and of audio. */
export const PICTURE = '-f lavfi -i testsrc2=s=100x60:r=30:d=1';
export const TONE = '-f lavfi -i sine=r=48000:d=1';
export const BASELINE = '-c:v libx264 -profile:v baseline -g 10';
export const AUDIO = { codecs: ['opus'] } as const;
/** Stands for an operator's machine that cannot convert files. */
export const WITHOUT_FFMPEG: FileConverter = () => fail();

/** Returns functions that work in a new folder, which is deleted after the test file. */
export function clipFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-clips-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  const ffmpeg = (...args: string[]): string =>
    execFileSync('ffmpeg', ['-v', 'error', '-xerror', '-y', ...args], { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
  const resolve = (file: string, request: Partial<ClipRequest> = {}) =>
    resolveClip({ file, codecs: CLIP_VIDEO_CODECS, ...request }, derivedFilesIn(folder, WITHOUT_FFMPEG), 'video.file');
  const write = (file: string, bytes: Uint8Array | string): string => {
    writeFileSync(join(folder, file), bytes);
    return file;
  };
  /** Returns a hash of each decoded picture. */
  const picturesIn = (file: string): string[] =>
    ffmpeg('-i', file, '-an', '-fps_mode', 'passthrough', '-f', 'framemd5', '-').match(/\b[0-9a-f]{32}$/gm) ?? [];
  return {
    folder,
    resolve,
    write,
    picturesIn,
    read: (file: string): Buffer => readFileSync(join(folder, file)),
    make(file: string, flags: string): string {
      ffmpeg(...flags.split(' '), '-threads', '1', `./${file}`);
      return file;
    },
    load(file: string, request?: Partial<ClipRequest>): Clip {
      const summary = resolve(file, request);
      if (!summary.ok) throw new Error(summary.problems[0]?.message);
      return loadClip(summary.value, folder);
    },
    problemOf(file: string, request?: Partial<ClipRequest>): Problem {
      const summary = resolve(file, request);
      expect(summary).toMatchObject({ ok: false, problems: [{ key: 'video.file' }] });
      return (summary.ok ? undefined : summary.problems[0]) as Problem;
    },
    picturesOf: ({ codec, frames }: Pick<Clip, 'codec' | 'frames'>): string[] =>
      picturesIn(
        write(
          `decoded.${codec === 'H264' ? 'h264' : 'ivf'}`,
          videoFileOf(
            codec as ClipVideoCodec,
            frames.map(({ data }) => data),
          ),
        ),
      ),
    /** Runs the command at the end of a hint in a shell, and returns the file that it wrote. */
    convert({ hint = '' }: Problem): string {
      const command = hint.slice(hint.indexOf('ffmpeg '));
      const script = `${command} && set -- ${command} && shift $(($# - 1)) && printf %s "$1"`;
      return execFileSync('sh', ['-c', script], { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
    },
  };
}
