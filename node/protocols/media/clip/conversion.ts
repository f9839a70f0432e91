// Builds the ffmpeg command that converts any media file into one that can be sent.

import { posix } from 'node:path';
import type { SpeechCodec } from '../../../api/user-code.ts';
import type { Problem } from '../../../base/errors.ts';
import { shellJoin } from '../../../base/shell-quote.ts';
import { rawCodecOf } from '../file-format.ts';
import type { ClipCodec } from './types.ts';

export type ConversionCodec = ClipCodec | SpeechCodec;

export const CONVERSION_FAILED = 'QUILT_MEDIA_CONVERSION';
const SECONDS_MAX = 60;

/**
 * One minute at this rate is half of the size limit. The picture has even sides and fits 1280x720, which is the most that
 * H.264 level 3.1 allows. The map leaves out cover art.
 */
const VIDEO = '-map 0:V:0 -vf scale=-2:min(720\\,trunc(min(ih\\,1280*ih/iw)/2)*2) -r 30 -g 60 -pix_fmt yuv420p -b:v 1M';

const CONVERSIONS: Readonly<Record<ConversionCodec, { readonly flags: string; readonly extension: string }>> = {
  // A peer with packetization mode 0 needs every slice in one packet.
  H264: { flags: `${VIDEO} -c:v libx264 -preset veryfast -profile:v baseline -x264-params slice-max-size=1100`, extension: 'mp4' },
  VP8: { flags: `${VIDEO} -c:v libvpx -deadline realtime -cpu-used -6 -auto-alt-ref 0`, extension: 'webm' },
  VP9: { flags: `${VIDEO} -c:v libvpx-vp9 -deadline realtime -cpu-used 6`, extension: 'webm' },
  AV1: { flags: `${VIDEO} -c:v libaom-av1 -usage realtime -cpu-used 8`, extension: 'webm' },
  opus: { flags: '-vn -ac 1 -ar 48000 -c:a libopus -b:a 32k', extension: 'ogg' },
  PCMU: { flags: '-vn -ac 1 -ar 8000 -f mulaw', extension: 'ulaw' },
  PCMA: { flags: '-vn -ac 1 -ar 8000 -f alaw', extension: 'alaw' },
  G722: { flags: '-vn -ac 1 -ar 16000 -f g722', extension: 'g722' },
};

/** ffmpeg cannot detect the format or the sampling rate of raw audio. */
function inputFlagsOf(file: string): string[] {
  const linear = /\.sln(16|32|48)$/i.exec(file);
  if (linear !== null) return ['-f', 's16le', '-ar', `${linear[1]}000`];
  const codec = rawCodecOf(file);
  if (codec === 'PCMU' || codec === 'PCMA') return ['-f', codec === 'PCMU' ? 'mulaw' : 'alaw', '-ar', '8000'];
  return codec === undefined ? [] : ['-f', codec.toLowerCase()];
}

/** Returns ffmpeg's arguments up to the output file, and the extension which that file needs. */
export function conversionOf(input: string, codec: ConversionCodec, heightMax = 720): { args: string[]; extension: string } {
  const { flags, extension } = CONVERSIONS[codec];
  const outputFlags = flags.replace('min(720', `min(${heightMax}`).split(' ');
  return { args: [...inputFlagsOf(input), '-i', input, '-t', String(SECONDS_MAX), ...outputFlags], extension };
}

export function conversionCommand(file: string, codec: ConversionCodec, heightMax?: number): string {
  // ffmpeg would take a leading hyphen for a flag, and the text before a colon for a protocol.
  const input = /^-|^[^/]*:/.test(file) ? `./${file}` : file;
  const stem = input.slice(0, input.length - posix.extname(input).length);
  const { args, extension } = conversionOf(input, codec, heightMax);
  return shellJoin('ffmpeg', ...args, `${stem}-${codec.toLowerCase()}.${extension}`);
}

/** For a file that would have been converted if this machine had ffmpeg. */
export const missingFfmpegHint = (file: string, codec: ConversionCodec): string =>
  `install ffmpeg, which converts it automatically, or convert it on another machine: ${conversionCommand(file, codec)}`;

export const conversionNote = (file: string, formats: readonly string[], key: string): Problem => ({
  code: 'QUILT_ODD_VALUE',
  message: `${file} cannot be sent as it is, so up to ${SECONDS_MAX} s of it are converted to ${formats.join(' and ')}`,
  key,
});
