// Provides a short clip with two renditions. ffmpeg encodes it once per machine (less than one CPU second), and it is
// cached in the temporary folder. The clip has one-second segments, as both MPEG-TS and CMAF, which a server can loop
// into a live stream.

import { execFile } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const CONTAINERS = ['ts', 'cmaf'] as const;
export type ClipContainer = (typeof CONTAINERS)[number];
/** Highest quality first: 320x180 at 310 kbit/s, then 160x90 at 110 kbit/s. */
export const CLIP_RENDITIONS = ['high', 'low'] as const;

const SECONDS = 24;
const FRAMES_PER_SECOND = 12;
/** Change the folder name whenever the clip changes. */
const FOLDER = join(tmpdir(), 'quilt-clip-1');

const run = promisify(execFile);

const hls = ['-f', 'hls', '-hls_time', '1', '-hls_playlist_type', 'vod', '-master_pl_name', 'master.m3u8'];
const streams = ['-var_stream_map', `v:0,a:0,name:${CLIP_RENDITIONS[0]} v:1,a:1,name:${CLIP_RENDITIONS[1]}`];

async function encode(folder: string): Promise<void> {
  const [ts, cmaf] = CONTAINERS.map((container) => join(folder, container)) as [string, string];
  for (const subfolder of [ts, cmaf]) mkdirSync(subfolder);
  const inputs = [`testsrc2=size=320x180:rate=${FRAMES_PER_SECOND}`, 'sine=frequency=440:sample_rate=44100'];
  const videoFilter = ['-filter_complex', '[0:v]split[high][whole];[whole]scale=160:90[low]'];
  const keyFrameFlags = ['-g', String(FRAMES_PER_SECOND), '-keyint_min', String(FRAMES_PER_SECOND), '-sc_threshold', '0'];
  const codecs = [
    '-c:v',
    'libx264',
    '-preset',
    'ultrafast',
    '-tune',
    'zerolatency',
    '-threads',
    '1',
    ...keyFrameFlags,
    '-c:a',
    'aac',
    '-b:a',
    '32k',
  ];
  const rates = ['-b:v:0', '250k', '-b:v:1', '70k', '-ac', '1', '-t', String(SECONDS)];
  const maps = ['[high]', '1:a', '[low]', '1:a'].flatMap((stream) => ['-map', stream]);
  const sources = inputs.flatMap((input) => ['-f', 'lavfi', '-i', input]);
  const quiet = ['-v', 'error', '-nostdin'];
  const outputFlags = (kind: string): string[] => ['-hls_segment_filename', `%v-%d.${kind}`, '%v.m3u8'];
  await run('ffmpeg', [...quiet, ...sources, ...videoFilter, ...maps, ...codecs, ...rates, ...hls, ...streams, ...outputFlags('ts')], {
    cwd: ts,
  });
  const remuxInputs = CLIP_RENDITIONS.flatMap((name) => ['-i', join(ts, `${name}.m3u8`)]);
  const remuxMaps = ['0:v', '0:a', '1:v', '1:a'].flatMap((stream) => ['-map', stream]);
  const cmafFlags = [
    '-c',
    'copy',
    '-bsf:a',
    'aac_adtstoasc',
    ...hls,
    '-hls_segment_type',
    'fmp4',
    '-hls_fmp4_init_filename',
    '%v-init.mp4',
  ];
  await run('ffmpeg', [...quiet, ...remuxInputs, ...remuxMaps, ...cmafFlags, ...streams, ...outputFlags('m4s')], { cwd: cmaf });
  // When it only remuxes, ffmpeg has no bit rates and writes an empty master playlist.
  copyFileSync(join(ts, 'master.m3u8'), join(cmaf, 'master.m3u8'));
}

/** Returns the folder that contains `ts/` and `cmaf/`, each with `master.m3u8`, `high.m3u8`, `low.m3u8` and their segments. */
export async function clipFolder(): Promise<string> {
  if (existsSync(FOLDER)) return FOLDER;
  const folder = mkdtempSync(`${FOLDER}-`);
  try {
    await encode(folder);
    renameSync(folder, FOLDER);
  } catch (error) {
    rmSync(folder, { recursive: true });
    // Another process may have created the same clip first.
    if (!existsSync(FOLDER)) throw error;
  }
  return FOLDER;
}

export interface ClipSegment {
  readonly file: string;
  readonly seconds: number;
}

/** Returns the segments of a rendition in order, and its EXT-X-MAP tag. */
export function clipSegments(
  folder: string,
  container: ClipContainer,
  rendition: string,
): { map: string | undefined; segments: ClipSegment[] } {
  const text = readFileSync(join(folder, container, `${rendition}.m3u8`), 'utf8');
  const segments = [...text.matchAll(/#EXTINF:([\d.]+),\n(.+)/g)].map(([, seconds, file = '']) => ({ file, seconds: Number(seconds) }));
  return { map: /#EXT-X-MAP:.*/.exec(text)?.[0], segments };
}
