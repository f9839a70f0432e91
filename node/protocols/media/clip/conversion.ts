// Builds the ffmpeg command that converts any media file into one that can be sent.

import { posix } from 'node:path';
import { shellJoin } from '../../../base/shell-quote.ts';
import type { ClipCodec } from './types.ts';

/** One minute at this rate is half of the size limit. The picture is at most 720 lines high, with even sides. */
const VIDEO = '-an -vf scale=-2:min(720\\,trunc(ih/2)*2) -r 30 -g 60 -pix_fmt yuv420p -b:v 1M';

const CONVERSIONS: Readonly<Record<ClipCodec, { readonly flags: string; readonly extension: string }>> = {
  // A peer with packetization mode 0 needs every slice in one packet.
  H264: { flags: `${VIDEO} -c:v libx264 -profile:v baseline -x264-params slice-max-size=1100`, extension: 'mp4' },
  VP8: { flags: `${VIDEO} -c:v libvpx -auto-alt-ref 0`, extension: 'webm' },
  VP9: { flags: `${VIDEO} -c:v libvpx-vp9 -deadline realtime -cpu-used 6`, extension: 'webm' },
  AV1: { flags: `${VIDEO} -c:v libaom-av1 -usage realtime -cpu-used 8`, extension: 'webm' },
  opus: { flags: '-vn -ac 1 -ar 48000 -c:a libopus -b:a 32k', extension: 'ogg' },
};

export function conversionCommand(file: string, codec: ClipCodec, heightMax = 720): string {
  const { flags, extension } = CONVERSIONS[codec];
  // ffmpeg would take a leading hyphen for a flag, and the text before a colon for a protocol.
  const input = /^-|^[^/]*:/.test(file) ? `./${file}` : file;
  const stem = input.slice(0, input.length - posix.extname(input).length);
  return shellJoin(
    'ffmpeg',
    '-i',
    input,
    '-t',
    '60',
    ...flags.replace('min(720', `min(${heightMax}`).split(' '),
    `${stem}-${codec.toLowerCase()}.${extension}`,
  );
}
