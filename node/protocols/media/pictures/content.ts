// Classifies a decoded excerpt from thumbnails of its frames. Scaling down averages out coding noise, so a frozen
// picture that the server keeps encoding is still recognized.

import type { PictureContent } from '../../../stats/metrics/picture-metrics.ts';

/** A thumbnail has one byte of luma for each pixel, from 0 to 255. */
export const THUMBNAIL = { width: 64, height: 36 } as const;
export const THUMBNAIL_BYTES = THUMBNAIL.width * THUMBNAIL.height;

/** Luma values that differ by no more than this look the same. */
const NOISE_LUMA = 10;
/** One line of text on a dark slide, or a moving mouth, covers more pixels than this. */
const OUTLIERS_MAX = 2;
const BLACK = new Uint8Array(THUMBNAIL_BYTES).fill(NOISE_LUMA);
const GRAY = new Uint8Array(THUMBNAIL_BYTES).fill(128);

export interface DecodedExcerpt {
  readonly thumbnails: readonly Uint8Array[];
  /** The number of errors that the decoder reported. */
  readonly errors: number;
}

function looksLike(one: Uint8Array, other: Uint8Array): boolean {
  let outliers = 0;
  for (let pixel = 0; pixel < THUMBNAIL_BYTES && outliers <= OUTLIERS_MAX; pixel++)
    if (Math.abs((one[pixel] as number) - (other[pixel] as number)) > NOISE_LUMA) outliers++;
  return outliers <= OUTLIERS_MAX;
}

/** `frameCount` is the number of frames that the decoder was given. A few errors are normal when a server switches sources. */
export function contentOf({ thumbnails, errors }: DecodedExcerpt, frameCount: number): PictureContent {
  const last = thumbnails.at(-1);
  if (last === undefined || errors > frameCount / 2) return 'undecodable';
  const allLookLike = (reference: Uint8Array): boolean => thumbnails.every((thumbnail) => looksLike(thumbnail, reference));
  if (allLookLike(BLACK)) return 'black';
  if (allLookLike(GRAY)) return 'gray';
  return allLookLike(last) ? 'still' : 'moving';
}
