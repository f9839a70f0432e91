// Decodes an excerpt to thumbnails with ffmpeg, on one thread and at a low priority. The frames come from the target,
// so the container and the codec are fixed, and the picture size, the output and the time are limited.

import { type ExecFileException, execFile } from 'node:child_process';
import { constants, setPriority } from 'node:os';
import { orNull } from '../../../base/results.ts';
import type { DecodableCodec } from '../codec/video/depacketize.ts';
import { type DecodedExcerpt, THUMBNAIL, THUMBNAIL_BYTES } from './content.ts';
import { COLOR_THUMBNAIL, COLOR_THUMBNAIL_BYTES } from './mark-reader.ts';

export interface Decoding {
  /** `no-decoder`: this ffmpeg cannot decode the codec. Null: it was stopped, or could not be started. */
  readonly result: DecodedExcerpt | 'no-decoder' | null;
  /** Null if it is unknown. */
  readonly cpuMs: number | null;
}

export type Decode = (codec: DecodableCodec, frames: readonly Uint8Array[], signal: AbortSignal) => Promise<Decoding>;

const TIMEOUT_MS = 15_000;
const OUTPUT_BYTES_MAX = 4 << 20;
const PIXELS_MAX = 8192 * 4352;
const FOURCC: Readonly<Record<DecodableCodec, string>> = {
  VP8: 'VP80',
  VP9: 'VP90',
  AV1: 'AV01',
  H264: 'H264',
  H265: 'HEVC',
  H263: 'H263',
};
/** ffmpeg has the same exit code for a missing decoder as for damaged input. */
const LACKS_DECODER = /decoder.*not found|no decoder found|unknown decoder|hardware accelerated/i;

const THUMBNAILS_OUTPUT = `-vf scale=${THUMBNAIL.width}:${THUMBNAIL.height}:flags=area -pix_fmt gray -f rawvideo`;
const COLORS_OUTPUT = `-vf scale=${COLOR_THUMBNAIL.width}:${COLOR_THUMBNAIL.height}:flags=area+full_chroma_int -pix_fmt rgb24 -f rawvideo`;
/** The filter `thumbnail` selects the most typical frame. */
const JPEG_OUTPUT = '-vf scale=320:240:force_original_aspect_ratio=decrease,thumbnail -frames:v 1 -pix_fmt yuvj420p -q:v 8 -f mjpeg';
/** Only a picture of noise is larger. */
const JPEG_BYTES_MAX = 16_000;

function argumentsOf(codec: DecodableCodec, output: string): string[] {
  const general = '-hide_banner -nostats -benchmark -loglevel repeat+level+info -filter_threads 1';
  // `showall` outputs the frames of a stream that refreshes gradually. Older versions know no FourCC for H.265.
  const decoder = `-threads 1 -max_pixels ${PIXELS_MAX} -flags2 showall${codec === 'H265' ? ' -c:v hevc' : ''}`;
  return `${general} ${decoder} -r 30 -f ivf -i pipe:0 ${output} -threads 1 pipe:1`.split(' ');
}

/** The decoder finds the picture size in the frames. */
export function ivfHeaderOf(codec: DecodableCodec, ticksPerSecond: number): Buffer {
  const header = Buffer.alloc(32);
  header.write('DKIF');
  header.writeUInt16LE(header.length, 6);
  header.write(FOURCC[codec], 8);
  header.writeUInt32LE(ticksPerSecond, 16);
  header.writeUInt32LE(1, 20);
  return header;
}

export function ivfRecordOf(frame: Uint8Array, ticks: number): Uint8Array[] {
  const header = Buffer.alloc(12);
  header.writeUInt32LE(frame.length, 0);
  header.writeUInt32LE(ticks, 4);
  return [header, frame];
}

const ivfOf = (codec: DecodableCodec, frames: readonly Uint8Array[]): Buffer =>
  Buffer.concat([ivfHeaderOf(codec, 30), ...frames.flatMap(ivfRecordOf)]);

function readOutput(pixels: Buffer, log: string, thumbnailBytes: number): Decoding {
  const times = /utime=([\d.]+)s stime=([\d.]+)s/.exec(log);
  const cpuMs = times === null ? null : (Number(times[1]) + Number(times[2])) * 1000;
  const thumbnails = Array.from({ length: Math.floor(pixels.length / thumbnailBytes) }, (_, index) =>
    pixels.subarray(index * thumbnailBytes, (index + 1) * thumbnailBytes),
  );
  // The errors before this line come from probing, and are repeated after it.
  const inputAt = log.indexOf('Input #0');
  if (thumbnails.length === 0 && (inputAt < 0 || LACKS_DECODER.test(log))) return { result: 'no-decoder', cpuMs };
  const errors = log.slice(inputAt).split('[error]').length - 1;
  return { result: { thumbnails, errors }, cpuMs };
}

const decoderOf =
  (output: string, thumbnailBytes: number): Decode =>
  (codec, frames, signal) =>
    runFfmpeg(output, codec, frames, signal).then(
      ({ error, bytes, log }) => {
        const hasExited = error === null || typeof error.code === 'number';
        return hasExited ? readOutput(bytes, log, thumbnailBytes) : { result: null, cpuMs: error.killed ? TIMEOUT_MS : null };
      },
      () => ({ result: null, cpuMs: null }),
    );

export const decodeWithFfmpeg: Decode = decoderOf(THUMBNAILS_OUTPUT, THUMBNAIL_BYTES);
export const decodeColorsWithFfmpeg: Decode = decoderOf(COLORS_OUTPUT, COLOR_THUMBNAIL_BYTES);

/** Returns one frame of an excerpt as a small JPEG file, or null if there is none. */
export const extractJpeg = (...input: Parameters<Decode>): Promise<Buffer | null> =>
  runFfmpeg(JPEG_OUTPUT, ...input).then(
    ({ error, bytes }) => (error === null && bytes.length > 0 && bytes.length <= JPEG_BYTES_MAX ? bytes : null),
    () => null,
  );

const runFfmpeg = (output: string, codec: DecodableCodec, frames: readonly Uint8Array[], signal: AbortSignal) =>
  new Promise<{ error: ExecFileException | null; bytes: Buffer; log: string }>((resolve) => {
    const limits = { timeout: TIMEOUT_MS, maxBuffer: OUTPUT_BYTES_MAX, killSignal: 'SIGKILL', signal } as const;
    const child = execFile('ffmpeg', argumentsOf(codec, output), { ...limits, encoding: 'buffer' }, (error, bytes, log) =>
      resolve({ error, bytes, log: log.toString() }),
    );
    // ffmpeg may exit before it has read everything.
    child.stdin?.on('error', () => {}).end(ivfOf(codec, frames));
    if (child.pid !== undefined) lowerPriority(child.pid);
  });

/** This fails if the process has exited, or if its priority is already lower. */
const lowerPriority = (pid: number): void => void orNull(() => setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL));
