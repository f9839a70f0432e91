// Validates published media against MediaMTX and ffmpeg: what the server has received must decode without an error, and
// each picture of a file must equal one of the file's own. MediaMTX requests a keyframe every two seconds.

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startDaemon } from '../../../tools/lab/daemon.ts';
import { startMediamtx } from '../../support/peers/mediamtx.ts';
import { needs } from '../../support/prerequisites.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { writeScenario } from '../../support/web/once-helpers.ts';
import { CODECS } from '../../support/webrtc/video-frames.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

const need = needs('mediamtx', 'ffmpeg');
const LOOP_FRAMES = 20;
const SIZES = ['90x160', '180x320'];
const ENCODERS = {
  H264: ['mp4', '-c:v libx264 -profile:v high -bf 0'],
  VP8: ['ivf', '-c:v libvpx'],
  VP9: ['webm', '-c:v libvpx-vp9 -cpu-used 8'],
  AV1: ['ivf', '-c:v libaom-av1 -cpu-used 8 -usage realtime'],
} as const;
/** MediaMTX records neither VP8 nor G.722, so those streams are read with RTSP. */
const AUDIO = {
  H264: { file: 'tone.ogg' },
  VP8: { codec: 'G722' },
  VP9: { codec: 'PCMU', file: 'tone.wav' },
  AV1: { codec: 'PCMA' },
} as const;

describe.skipIf(need.isMissing)(need.title('against MediaMTX'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: SwarmHarness;
  beforeAll(async () => {
    harness = await createSwarmHarness();
  }, SWARM_TIMEOUT_MS);
  afterAll(() => harness.close());

  const ffmpeg = (line: string) => promisify(execFile)('ffmpeg', `-nostdin -y -threads 1 ${line}`.split(' '), { cwd: harness.folder });

  /** Returns the hashes of the pictures, by track. */
  async function picturesOf(file: string): Promise<string[][]> {
    const { stdout, stderr } = await ffmpeg(`-v error -xerror -i ${file} -map 0:v -fps_mode passthrough -enc_time_base -1 -f framemd5 -`);
    expect(stderr, file).toBe('');
    const rows = stdout.split('\n').filter((row) => /^\d/.test(row));
    return Object.values(Object.groupBy(rows, (row) => row[0]!)).map((track) => track!.map((row) => row.slice(-32)));
  }

  async function loudnessDbOf(file: string, filter: string): Promise<number> {
    const { stderr } = await ffmpeg(`-xerror -i ${file} -vn -af ${filter},volumedetect -f null -`);
    return Number(/mean_volume: (\S+)/.exec(stderr)?.[1]);
  }

  it.each(CODECS)('%s decodes, from files and as the still image, with and without simulcast', async (codec) => {
    const [extension, encoder] = ENCODERS[codec];
    const files = SIZES.map((size) => `${size}.${extension}`);
    for (const [index, size] of SIZES.entries())
      await ffmpeg(`-f lavfi -i testsrc2=s=${size}:r=${LOOP_FRAMES}:d=1 -pix_fmt yuv420p ${encoder} -b:v 300k -g 13 ${files[index]}`);
    await ffmpeg('-f lavfi -i sine=400:d=1 -ar 8000 tone.wav -c:a libopus tone.ogg');
    const recordPath = `${codec}/%path/%s`;
    const server = await startMediamtx(harness.folder, { pathDefaults: { record: true, recordPath } });
    const cases = {
      file: { layers: 1, video: { file: files[1] } },
      files: { layers: 2, video: { file: files } },
      still: { layers: 1, video: { codec, height: 180, rate: '150kbit', frameRate: LOOP_FRAMES } },
      stills: { layers: 2, video: { codec, height: 360, rate: '300kbit', frameRate: LOOP_FRAMES } },
    };
    writeFileSync(join(harness.folder, 'publish.js'), "export default (user) => user.webrtc('camera').ended();");
    const groups = Object.entries(cases).map(([name, { video }]) => {
      const publish = { profile: 'camera-720p-simulcast', audio: AUDIO[codec], video: { ...video, adaptive: false } };
      const behavior = { whip: { url: `${server.url}/${name}/whip` }, publish };
      const load = { endpoints: 1, shape: [{ step: 1, for: '9s' }] };
      const script = { file: 'publish.js', clients: { camera: { type: 'webrtc', ...behavior } } };
      return [name, name === 'file' ? { type: 'script', load, behavior: script } : { type: 'webrtc', load, behavior }];
    });
    const read = async (name: string): Promise<void> => {
      await server.whenPublished(name);
      await ffmpeg(`-rtsp_transport tcp -i ${server.rtspUrl}/${name} -map 0 -c copy ${name}.nut`);
    };
    const thresholds = { 'webrtc_key_requests{by:peer}': 'count>=12' };
    const [result] = await Promise.all([
      harness.run('run', writeScenario(harness, { groups: Object.fromEntries(groups), thresholds })),
      ...(codec === 'VP8' ? Object.keys(cases).map(read) : []),
    ]);
    expect(readFileSync(join(harness.runFolder(), 'summary.txt'), 'utf8'), result.err()).toContain('1 of 1 met');
    await server.stop();

    const originals = new Set((await Promise.all(files.map(picturesOf))).flat(2));
    for (const [name, { layers, video }] of Object.entries(cases)) {
      const recordings = codec === 'VP8' ? [] : readdirSync(join(harness.folder, codec, name)).sort();
      const received = codec === 'VP8' ? `${name}.nut` : join(codec, name, recordings.at(-1) ?? '');
      // A recording of several tracks may begin after a track's first keyframe. A copy begins at the next.
      await ffmpeg(`-i ${received} -map 0:v -c copy video.nut`);
      const tracks = await picturesOf('video.nut');
      expect(tracks, name).toHaveLength(layers);
      for (const pictures of tracks) {
        expect(pictures.length, name).toBeGreaterThan(3 * LOOP_FRAMES);
        if (!('file' in video)) continue;
        expect(pictures.filter((hash) => !originals.has(hash))).toEqual([]);
        expect(new Set(pictures).size).toBe(LOOP_FRAMES);
      }
      const toneDb = await loudnessDbOf(received, 'anull');
      expect(toneDb, name).toBeGreaterThan(-30);
      expect(await loudnessDbOf(received, 'bandreject=400'), name).toBeLessThan(toneDb - 15);
    }
  });

  async function view(sourceOptions: string) {
    const server = await startMediamtx(harness.folder);
    const line = `-re -f lavfi -i testsrc2=s=320x180:r=20 -f lavfi -i sine ${sourceOptions} -rtsp_transport tcp -f rtsp ${server.rtspUrl}/cam`;
    onTestFinished(startDaemon('ffmpeg', line.split(' ')).stop);
    await server.whenPublished('cam');
    return startParticipants({ whep: { url: `${server.url}/cam/whep` } });
  }

  it('a viewer measures H.265', async () => {
    const viewer = await view('-pix_fmt yuv420p -c:v libx265 -preset ultrafast -tune zerolatency -g 20 -c:a libopus');
    await viewer.waitForSamples('video_score');
    expect([viewer.values('frame_height')[0], viewer.values('first_key_frame').length]).toEqual([180, 1]);
    expect(viewer.values('frame_rate')[0]).toBeGreaterThan(0);
    await viewer.leaveCleanly();
  });

  it('the refusal of a stream in other codecs names the codecs that can be received', async () => {
    const viewer = await view('-map 1 -c:a aac');
    await viewer.ended();
    expect(viewer.failures).toEqual([expect.stringMatching(/^status-400: .*the generator receives only opus, .*H265/)]);
  });
});
