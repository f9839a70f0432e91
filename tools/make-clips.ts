// `node tools/make-clips.ts [FOLDER]` generates the built-in clip with ffmpeg, from seeded noise and synthesized speech. The
// scene imitates a handheld camera: a textured background that sways, two moving subjects, and sensor noise. Every
// motion has the period of the clip, so the loop has no visible cut. One version of ffmpeg always gives the same bytes.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { out } from '../node/adapters/terminal.ts';
import { entryPaths } from '../node/app/entry-paths.ts';
import { FRAME_COUNT, FRAMES_PER_SECOND, RATES_BPS } from '../node/app/media/builtin-encoding.ts';
import { BUILTIN_HEIGHTS, builtinFileName, QUIET_SPEECH_FILE } from '../node/protocols/media/clip/builtin.ts';
import { CLIP_VIDEO_CODECS } from '../node/protocols/media/clip/types.ts';
import { encodeVideo, ffmpeg } from './clip-encoder.ts';

/** The newer codecs need fewer bits for the same picture, and get fewer still to keep the files small. */
const RATE_FACTORS = { H264: 1, VP8: 1, VP9: 0.38, AV1: 0.38 } as const;

const SPEECH = 'Good morning. Can you all hear me? Let us look at the numbers for this week, and then plan the next release.';
/** The quiet speech has the same bitrate, so that the load is the same. It is shorter to keep the package small. */
const QUIET_SPEECH = 'Good morning. Can you all hear me? Let us look at the numbers for this week.';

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

const folder = process.argv[2] ?? entryPaths().clips;
const workFolder = mkdtempSync(join(tmpdir(), 'quilt-clips-'));
try {
  const scenePath = join(workFolder, 'scene.y4m');
  ffmpeg(['-filter_complex_threads', '1', '-filter_complex', scene()], `-frames:v ${FRAME_COUNT} -r ${FRAMES_PER_SECOND}`, scenePath);
  for (const codec of CLIP_VIDEO_CODECS) {
    for (const height of BUILTIN_HEIGHTS) {
      const rateBps = RATES_BPS[height] * RATE_FACTORS[codec];
      encodeVideo(['-i', scenePath], { codec, height, rateBps }, join(folder, builtinFileName(codec, height)));
    }
  }
  const spoken = (text: string): string[] => ['-f', 'lavfi', '-i', `flite=voice=slt:text='${text}'`];
  const opus = '-ar 48000 -c:a libopus -application voip -b:a 32k';
  ffmpeg(spoken(SPEECH), opus, join(folder, builtinFileName('opus')));
  ffmpeg(spoken(QUIET_SPEECH), `-af volume=-11.5dB ${opus}`, join(folder, QUIET_SPEECH_FILE));
  out(`wrote the built-in clip to ${folder}`);
} finally {
  rmSync(workFolder, { recursive: true });
}
