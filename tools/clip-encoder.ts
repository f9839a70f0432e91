// Runs ffmpeg with the settings of the built-in clip, for make-clips.ts and for the benchmark that compares the clip with footage.

import { execFileSync } from 'node:child_process';
import type { ClipVideoCodec } from '../node/protocols/media/clip/types.ts';

export const FRAMES_PER_SECOND = 30;
export const KEY_INTERVAL_FRAMES = 24;

const LIBVPX = '-deadline good -lag-in-frames 0 -auto-alt-ref 0 -error-resilient 1 -qmax 63';
/** Like a browser's encoders, these look at no later frame. Each H.264 slice fits into a packet, as packetization mode 0 requires. */
const ENCODERS: Readonly<Record<ClipVideoCodec, string>> = {
  H264: '-c:v libx264 -profile:v baseline -tune zerolatency -refs 1 -sc_threshold 0 -x264-params slice-max-size=1100',
  VP8: `-c:v libvpx -cpu-used 2 ${LIBVPX}`,
  VP9: `-c:v libvpx-vp9 -cpu-used 4 ${LIBVPX}`,
  AV1: '-c:v libaom-av1 -usage realtime -cpu-used 7 -lag-in-frames 0',
};

export function ffmpeg(input: readonly string[], flags: string, path: string): void {
  const reproducible = ['-threads', '1', '-fflags', '+bitexact', '-flags', '+bitexact'];
  execFileSync('ffmpeg', ['-v', 'error', '-y', ...input, ...flags.split(' '), ...reproducible, path], { stdio: 'inherit' });
}

export interface Encoding {
  readonly codec: ClipVideoCodec;
  readonly height: number;
  readonly rateBps: number;
}

export function encodeVideo(input: readonly string[], { codec, height, rateBps }: Encoding, path: string): void {
  const bps = Math.round(rateBps);
  const rate = `-b:v ${bps} -minrate ${bps} -maxrate ${bps} -bufsize ${bps >> 1}`;
  ffmpeg(input, `-vf scale=-2:${height} ${ENCODERS[codec]} ${rate} -g ${KEY_INTERVAL_FRAMES} -keyint_min ${KEY_INTERVAL_FRAMES}`, path);
}
