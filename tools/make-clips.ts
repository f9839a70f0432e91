// `node tools/make-clips.ts [FOLDER]` generates the built-in clip with ffmpeg, from seeded noise and synthesized speech. The
// scene imitates a handheld camera: a textured background that sways, two moving subjects, and sensor noise. Every
// motion has the period of the clip, so the loop has no visible cut. One version of ffmpeg always gives the same bytes.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { out } from '../node/adapters/terminal.ts';
import { entryPaths } from '../node/app/entry-paths.ts';
import { BUILTIN_HEIGHTS, builtinFileName } from '../node/protocols/media/clip/builtin.ts';
import { CLIP_VIDEO_CODECS, type ClipVideoCodec } from '../node/protocols/media/clip/types.ts';

const FRAMES_PER_SECOND = 30;
/** All files together must stay below 1.5 MB, because they are in the npm archive. */
const FRAME_COUNT = 48;
const KEY_INTERVAL_FRAMES = 24;
/** The rates of the WebRTC profiles. */
const RATES_BPS = { 180: 150_000, 360: 500_000, 720: 1_400_000 } as const;

const LIBVPX = '-deadline good -lag-in-frames 0 -auto-alt-ref 0 -error-resilient 1 -qmax 63';
/** Like a browser's encoders, these look at no later frame, and the newer codecs get a lower bit rate. */
const ENCODERS: Readonly<Record<ClipVideoCodec, { readonly flags: string; readonly rateFactor: number }>> = {
  H264: { flags: '-c:v libx264 -profile:v baseline -tune zerolatency -refs 1 -sc_threshold 0', rateFactor: 1 },
  VP8: { flags: `-c:v libvpx -cpu-used 2 ${LIBVPX}`, rateFactor: 1 },
  VP9: { flags: `-c:v libvpx-vp9 -cpu-used 4 ${LIBVPX}`, rateFactor: 0.7 },
  AV1: { flags: '-c:v libaom-av1 -usage realtime -cpu-used 7 -lag-in-frames 0', rateFactor: 0.7 },
};

const SPEECH = 'Good morning. Can you all hear me? Let us look at the numbers for this week, and then plan the next release.';

/** A still image of colored noise in four octaves. */
function texture(name: string, width: number, height: number, seed: number): string {
  const octaves = [120, 36, 10, 4].map((grain, index) => {
    const size = `${Math.ceil(width / grain)}x${Math.ceil(height / grain)}`;
    const noise = `noise=c0s=100:c1s=30:c2s=30:all_seed=${seed + index}`;
    return `color=gray:s=${size}:r=${FRAMES_PER_SECOND},trim=end_frame=1,format=yuv444p,${noise},scale=${width}:${height}[${name}${index}]`;
  });
  const inputs = octaves.map((_, index) => `[${name}${index}]`).join('');
  return `${octaves.join(';')};${inputs}mix=inputs=4:weights=8 4 2 1,eq=contrast=1.5`;
}

const REPEAT = `loop=${FRAME_COUNT - 1}:1,setpts=N/${FRAMES_PER_SECOND}/TB`;
const wave = (frame: string, amplitude: number, phase: number): string => `${amplitude}*sin(2*PI*${frame}/${FRAME_COUNT}+${phase})`;

/** An ellipse with a soft edge that tilts from side to side. */
function subject(name: string, width: number, height: number, seed: number, tint: string): string {
  const shape = `geq=lum='p(X,Y)':${tint}:a='clip(6000*(0.9-hypot(2*X/W-1,2*Y/H-1)),0,255)'`;
  return `${texture(name, width, height, seed)},format=yuva444p,${shape},${REPEAT},rotate='${wave('n', 0.08, seed)}':c=none[${name}]`;
}

function scene(): string {
  const corners = ['0', 'W', '0', 'W'].map(
    (x, index) => `x${index}='${x}+${wave('in', 14, 0)}':y${index}='${index < 2 ? 0 : 'H'}+${wave('in', 6, 1.5 + index / 8)}'`,
  );
  const frame = `t*${FRAMES_PER_SECOND}`;
  return [
    `${texture('room', 1344, 768, 10)},${REPEAT}[room]`,
    subject('near', 460, 600, 20, "cb='p(X,Y)-16':cr='p(X,Y)+22'"),
    subject('far', 260, 340, 30, "cb='p(X,Y)+20':cr='p(X,Y)-10'"),
    `[room][far]overlay=x='880+${wave(frame, 70, 2)}':y='260+${wave(frame, 16, 0)}':format=yuv444[back]`,
    `[back][near]overlay=x='300+${wave(frame, 36, 4)}':y='150+${wave(frame, 14, 5)}':format=yuv444,` +
      `perspective=${corners.join(':')}:eval=frame,crop=1280:720,format=yuv420p,noise=c0s=5:c0f=t:all_seed=40`,
  ].join(';');
}

function ffmpeg(input: readonly string[], flags: string, path: string): void {
  const reproducible = ['-threads', '1', '-fflags', '+bitexact', '-flags', '+bitexact'];
  execFileSync('ffmpeg', ['-v', 'error', '-y', ...input, ...flags.split(' '), ...reproducible, path], { stdio: 'inherit' });
  out(`${path}  ${statSync(path).size} bytes`);
}

const folder = process.argv[2] ?? entryPaths().clips;
const workFolder = mkdtempSync(join(tmpdir(), 'quilt-clips-'));
try {
  const scenePath = join(workFolder, 'scene.y4m');
  ffmpeg(['-filter_complex_threads', '1', '-filter_complex', scene()], `-frames:v ${FRAME_COUNT} -r ${FRAMES_PER_SECOND}`, scenePath);
  for (const codec of CLIP_VIDEO_CODECS) {
    for (const height of BUILTIN_HEIGHTS) {
      const rateBps = Math.round(RATES_BPS[height] * ENCODERS[codec].rateFactor);
      const rate = `-b:v ${rateBps} -minrate ${rateBps} -maxrate ${rateBps} -bufsize ${rateBps / 2}`;
      const flags = `-vf scale=-2:${height} ${ENCODERS[codec].flags} ${rate} -g ${KEY_INTERVAL_FRAMES} -keyint_min ${KEY_INTERVAL_FRAMES}`;
      ffmpeg(['-i', scenePath], flags, join(folder, builtinFileName(codec, height)));
    }
  }
  const speech = ['-f', 'lavfi', '-i', `flite=voice=slt:text='${SPEECH}'`];
  ffmpeg(speech, '-ar 48000 -c:a libopus -application voip -b:a 32k', join(folder, builtinFileName('opus')));
} finally {
  rmSync(workFolder, { recursive: true });
}
