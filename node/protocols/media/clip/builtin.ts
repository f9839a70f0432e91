// The files of the built-in clip, which tools/make-clips.ts generates.

import type { MediaSource } from '../../../api/user-code.ts';
import type { ClipCodec } from './types.ts';

/** The sizes of the three simulcast layers, in ascending order. The aspect ratio is 16:9. */
export const BUILTIN_HEIGHTS = [180, 360, 720] as const;

/** Returns the largest size that is not higher than `heightMax`, or else the smallest. */
export const builtinHeightOf = (heightMax = 360): (typeof BUILTIN_HEIGHTS)[number] =>
  BUILTIN_HEIGHTS.findLast((each) => each <= heightMax) ?? BUILTIN_HEIGHTS[0];

/** The speech at -26 dBov, which members of verified meetings send in Opus so that their sum does not clip. */
export const QUIET_SPEECH_FILE = 'speech-quiet.ogg';

export function builtinFileName(codec: ClipCodec, heightMax?: number): string {
  if (codec === 'opus') return 'speech.ogg';
  return `${codec.toLowerCase()}-${builtinHeightOf(heightMax)}p.${codec === 'H264' ? 'h264' : 'ivf'}`;
}

export const MARKED_CODECS = ['VP8', 'H264'] as const;

export function markedSourceOf(codec: ClipCodec, heightMax?: number): MediaSource {
  return { file: builtinFileName('VP8', 720), isBuiltin: true, kind: 'video', convertTo: codec, markedHeight: builtinHeightOf(heightMax) };
}
