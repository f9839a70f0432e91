// Runs ffmpeg with the settings of the built-in clip, for make-clips.ts.

import { execFileSync } from 'node:child_process';
import { type Encoding, encodingFlagsOf, REPRODUCIBLE_FLAGS } from '../node/app/media/builtin-encoding.ts';

export function ffmpeg(input: readonly string[], flags: string, path: string): void {
  execFileSync('ffmpeg', ['-v', 'error', '-y', ...input, ...`${flags} ${REPRODUCIBLE_FLAGS}`.split(' '), path], { stdio: 'inherit' });
}

export const encodeVideo = (input: readonly string[], encoding: Encoding, path: string): void =>
  ffmpeg(input, encodingFlagsOf(encoding), path);
