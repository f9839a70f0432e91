// Tests the picture check with ffmpeg as the decoder: on streams that MediaMTX serves over WHEP, and on a SIP call.

import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { contentOf } from '../../../node/protocols/media/pictures/content.ts';
import { decodeWithFfmpeg } from '../../../node/protocols/media/pictures/ffmpeg.ts';
import { PICTURE_CONTENTS } from '../../../node/stats/metrics/picture-metrics.ts';
import { startDaemon } from '../../../tools/lab/daemon.ts';
import { openVideoSocket, startEndpoint, startSippVideoPeer } from '../../support/media/video-peers.ts';
import { startMediamtx } from '../../support/peers/mediamtx.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

const need = needs('mediamtx', 'ffmpeg');
const TIMEOUT_MS = 60_000;
const SOURCES = {
  black: 'color=black:320x180 -c:v libx264',
  frozen: 'testsrc2=320x180,loop=-1:1 -c:v libx264',
  moving: 'testsrc2=320x180 -c:v libx265',
};

const shownBy = ({ recorded }: { recorded: ReadonlyMap<string, number[]> }): string[] =>
  PICTURE_CONTENTS.filter((content) => recorded.has(`video_excerpts:${content}`));

it.skipIf(need.isMissing)(
  need.title('viewers of MediaMTX tell black, frozen and healthy video apart'),
  { timeout: TIMEOUT_MS },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'pictures-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const server = await startMediamtx(folder);
    const view = async (name: string, pictures?: string) => {
      await server.whenPublished(name);
      return startParticipants({ whep: { url: `${server.url}/${name}/whep` }, subscribe: { only: 'video' }, pictures });
    };
    for (const [name, source] of Object.entries(SOURCES)) {
      const encode = `-f lavfi -i ${source} -t 1 -pix_fmt yuv420p -preset ultrafast -tune zerolatency ${name}.mp4`;
      await promisify(execFile)('ffmpeg', encode.split(' '), { cwd: folder });
      const publish = `-re -stream_loop -1 -i ${name}.mp4 -c copy -rtsp_transport tcp -f rtsp ${server.rtspUrl}/${name}`;
      onTestFinished(startDaemon('ffmpeg', publish.split(' '), folder).stop);
    }
    const codecs = ['VP8', 'VP9', 'AV1', 'H264'];
    for (const codec of codecs)
      await startParticipants({
        whip: { url: `${server.url}/${codec}/whip` },
        publish: { video: { codec, height: 180, rate: '150kbit' } },
      });
    const [black, frozen] = [await view('black', 'visible'), await view('frozen', 'moving')];
    const healthy = await Promise.all([view('moving', 'moving'), ...codecs.map((codec) => view(codec))]);

    await until(
      'the faults lower the scores',
      () => [black, frozen].every((viewer) => viewer.causes().length > 0 && viewer.values('video_score').includes(1)),
      TIMEOUT_MS,
    );
    await until('all streams are decoded', () => healthy.every((viewer) => shownBy(viewer).length > 0), TIMEOUT_MS);
    expect([black.causes(), frozen.causes()]).toEqual([['video-black'], ['video-frozen']]);
    expect(healthy.flatMap(shownBy)).toEqual(['moving', 'gray', 'gray', 'gray', 'gray']);
    expect(healthy.flatMap(({ failures }) => failures)).toEqual([]);
  },
);

it.skipIf(need.isMissing).each(['VP8', 'VP9', 'AV1', 'H264', 'H265', 'H263'] as const)(
  need.title('damaged %s is undecodable'),
  { timeout: TIMEOUT_MS },
  async (codec) => {
    const frames = Array.from({ length: 20 }, () => Buffer.alloc(300, 'damaged'));
    const { result } = await decodeWithFfmpeg(codec, frames, new AbortController().signal);
    expect(result === null || result === 'no-decoder' ? result : contentOf(result, frames.length)).toBe('undecodable');
  },
);

it.skipIf(need.isMissing)(need.title('an rtp endpoint finds that its echo does not move'), { timeout: TIMEOUT_MS }, async () => {
  const { socket, port } = await openVideoSocket();
  socket.on('message', (packet, from) => socket.send(packet, from.port, from.address));
  const streams = [{ to: `127.0.0.1:${port}`, video: { codec: 'VP8', keyframeEvery: '1s' } }];
  const endpoint = await startEndpoint('rtp', { streams, pictures: 'moving' }, tmpdir());
  await expect.poll(() => endpoint.errors().map(({ cause }) => cause), { timeout: TIMEOUT_MS }).toContain('video-frozen');
});

it.skipIf(need.isMissing)(need.title('a healthy example shows the picture that it received'), { timeout: TIMEOUT_MS }, async () => {
  const { socket, port } = await openVideoSocket();
  socket.on('message', (packet, from) => socket.send(packet, from.port, from.address));
  const streams = [{ to: `127.0.0.1:${port}`, video: { codec: 'VP8', keyframeEvery: '1s' } }];
  const group = { type: 'rtp', load: { endpoints: 1, shape: [{ step: 1, for: '5m' }] }, behavior: { streams, pictures: 'visible' } };
  const scenario = JSON.stringify({ name: 'video', examples: { pictures: true }, groups: { group } });
  const worker = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'] });
  onTestFinished(() => worker.close());
  // The picture of the first excerpt is extracted before the second is decoded.
  await worker.runUntil(() => counterOf(worker.metric('video_excerpts', { picture: 'gray' })) > 1);
  const [example] = (await worker.waitForMessage('examples')).examples;
  const input = Buffer.from(example?.picture?.base64 ?? '', 'base64');
  const thumbnail = execFileSync('ffmpeg', '-v error -f mjpeg -i - -s 64x36 -pix_fmt gray -f rawvideo -'.split(' '), { input });
  expect([thumbnail.length, contentOf({ thumbnails: [thumbnail], errors: 0 }, 1)]).toEqual([64 * 36, 'gray']);
  expect(example?.mediaNotes).toEqual([expect.stringContaining('without a video file')]);
  expect(example?.quality?.[0]).toMatchObject({ media: 'video', lossFraction: 0 });
});

const sipp = needs('sipp', 'ffmpeg');
it.skipIf(sipp.isMissing)(
  sipp.title('a phone requests a keyframe, and finds that its echo does not move'),
  { timeout: TIMEOUT_MS },
  async () => {
    const { socket, port } = await openVideoSocket();
    // The echo includes RTCP, so the phone answers its own request.
    socket.on('message', (packet, from) => socket.send(packet, from.port, from.address));
    const peer = await startSippVideoPeer([`m=video ${port} RTP/AVP 96`, 'a=rtpmap:96 VP8/90000', 'a=rtcp-mux']);
    const media = { video: { codec: 'VP8', keyframeEvery: '10s' }, pictures: 'moving', firstPacketTimeout: '5m' };
    const phone = await startEndpoint('sip', { ...peer, media }, tmpdir());
    await until('the video is frozen', () => phone.errors().some(({ cause }) => cause === 'video-frozen'), TIMEOUT_MS);
    // SIPp sends one request of its own.
    await until('the request is echoed', () => counterOf(phone.metric('sip_rtp_keyframe_requests', { media: 'video' })) > 1);
    expect(counterOf(phone.metric('video_excerpts', { picture: 'gray' }))).toBeGreaterThan(1);
  },
);
