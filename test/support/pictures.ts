// Video frames and their payloads, for the tests of the video payload formats.

import { PICTURE_FORMATS } from '../../node/wire/pictures/formats.ts';
import type { Picture, VideoCodec } from '../../node/wire/pictures/types.ts';

export const CODECS = Object.keys(PICTURE_FORMATS) as VideoCodec[];
export const HEIGHTS = [180, 360, 720, 1080] as const;

export const pictureOf = (changes: Partial<Picture>): Picture => ({
  height: 180,
  bytes: 0,
  number: 0,
  sinceKey: 0,
  isLayered: false,
  baseNumber: 0,
  ...changes,
});

/** Writes each payload into the middle of a buffer that is filled with `filler`. */
export function payloadsOf(codec: VideoCodec, picture: Picture, dirt = 0xa5): Buffer[] {
  const format = PICTURE_FORMATS[codec];
  return Array.from({ length: format.packetCount(picture) }, (_, index) => {
    const into = Buffer.alloc(1_500, dirt);
    return into.subarray(20, format.write(picture, index, into, 20));
  });
}

export const keyHeightOf = (codec: VideoCodec, payload: Uint8Array): number => PICTURE_FORMATS[codec].keyHeight(payload, 0, payload.length);
