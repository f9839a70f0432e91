// The files of the built-in clip, which tools/make-clips.ts generates.

import type { ClipCodec } from './types.ts';

/** The sizes of the three simulcast layers, in ascending order. The aspect ratio is 16:9. */
export const BUILTIN_HEIGHTS = [180, 360, 720] as const;

/** Returns the file with the largest picture that is not higher than `heightMax`, or else the smallest. */
export function builtinFileName(codec: ClipCodec, heightMax = 360): string {
  if (codec === 'opus') return 'speech.ogg';
  const height = BUILTIN_HEIGHTS.findLast((each) => each <= heightMax) ?? BUILTIN_HEIGHTS[0];
  return `${codec.toLowerCase()}-${height}p.${codec === 'H264' ? 'h264' : 'ivf'}`;
}
