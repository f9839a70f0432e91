// Tests the target's live streams and webcasts from a viewer's side: playlists under a manual clock, segments validated
// by ffmpeg, faults that stall players, and the WebSocket with polls and chat.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { afterEach, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { transportSegment } from '../../../node/target/hls/mpeg-ts.ts';
import { RENDITIONS, segmentationOf, TS_PACKET_BYTES } from '../../../node/target/hls/renditions.ts';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { needs } from '../../support/prerequisites.ts';
import { createTargetTestClock } from '../../support/sip/target-sip-harness.ts';

const ffmpeg = needs('ffmpeg', 'ffprobe');
const cleanups: (() => Promise<unknown> | unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Starts the target at 2026-01-02T00:00:01Z, halfway through segment 43200. */
async function start(options: Partial<TargetOptions> = {}) {
  const clock = { ...createTargetTestClock(), epochMs: Date.UTC(2026, 0, 2) };
  const target = await startTarget(
    { sip: 'off', serviceTimeMs: 0, serviceTimeJitterMs: 0, hlsWindow: 3, hlsPartMs: 800, ...options },
    clock,
  );
  cleanups.push(() => target.stop());
  const get = (path: string, headers: Record<string, string> = {}) =>
    fetch(target.url + path, { headers: { connection: 'close', ...headers } });
  const text = async (path: string, headers?: Record<string, string>) => (await get(path, headers)).text();
  const patchSettings = (settings: object) =>
    fetch(`${target.url}/api/settings`, {
      method: 'PATCH',
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: JSON.stringify(settings),
    });
  return { target, clock, get, text, set: patchSettings };
}

describe('playlists', () => {
  test('a live playlist slides with the wall clock', async () => {
    const { clock, text } = await start();
    const header = '#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:2\n';
    const segment = (number: number, time: string) => `#EXT-X-PROGRAM-DATE-TIME:2026-01-${time}.000Z\n#EXTINF:2.000,\n${number}.ts\n`;
    const last = [segment(43_198, '01T23:59:56'), segment(43_199, '01T23:59:58')].join('');
    expect(await text('/live/low/index.m3u8')).toBe(`${header}#EXT-X-MEDIA-SEQUENCE:43197\n${segment(43_197, '01T23:59:54')}${last}`);
    await clock.advance(1_000);
    expect(await text('/live/low/index.m3u8')).toBe(`${header}#EXT-X-MEDIA-SEQUENCE:43198\n${last}${segment(43_200, '02T00:00:00')}`);
  });

  test('a low-latency playlist has parts, a preload hint, rendition reports and blocking reloads', async () => {
    const { target, clock, text } = await start({ hlsWindow: 9 });
    const path = '/live-ll-cmaf/low/index.m3u8';
    const liveEdge = (await text(path)).split('\n').slice(-6, -1);
    expect(liveEdge).toEqual([
      '#EXT-X-PART:DURATION=0.800,INDEPENDENT=YES,URI="43200.0.m4s"',
      '#EXT-X-PRELOAD-HINT:TYPE=PART,URI="43200.1.m4s"',
      ...['mid', 'high', 'sound'].map((name) => `#EXT-X-RENDITION-REPORT:URI="../${name}/index.m3u8",LAST-MSN=43200,LAST-PART=0`),
    ]);
    const blockedReload = text(`${path}?_HLS_msn=43200&_HLS_part=1&_HLS_skip=YES`);
    await expect.poll(() => target.stats().hls.held.active).toBe(1);
    await clock.advance(600);
    const delta = await blockedReload;
    expect(delta).toContain('#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n');
    expect(delta).toContain('URI="43200.1.m4s"\n#EXT-X-PRELOAD-HINT:TYPE=PART,URI="43200.2.m4s"');
    expect(delta).not.toContain('EXT-X-MAP');
  });

  test('are gzip-compressed on request and carry CDN cache headers', async () => {
    const { clock, get } = await start();
    const first = await get('/vod/low/index.m3u8', { 'accept-encoding': 'gzip' });
    await clock.advance(5_000);
    const second = await get('/vod/low/index.m3u8', { 'accept-encoding': 'gzip' });
    const cacheHeadersOf = ({ headers }: Response) =>
      ['content-encoding', 'cache-control', 'age', 'x-cache'].map((name) => headers.get(name));
    expect([cacheHeadersOf(first), cacheHeadersOf(second)]).toEqual([
      ['gzip', 'max-age=3600', '0', 'MISS'],
      ['gzip', 'max-age=3600', '5', 'HIT'],
    ]);
    expect(await second.text()).toMatch(/#EXT-X-PLAYLIST-TYPE:VOD.*\n29\.ts\n#EXT-X-ENDLIST\n$/s);
  });

  test('require a token or a cookie on protected streams', async () => {
    const { target, get, text } = await start();
    const viewerResponse = await fetch(`${target.url}/api/webcasts/any/viewers`, { method: 'POST', headers: { connection: 'close' } });
    const { token } = (await viewerResponse.json()) as { token: string };
    const statuses = async (...paths: string[]) => Promise.all(paths.map(async (path) => (await get(path)).status));
    expect(await statuses('/live-token/master.m3u8', '/live-token/master.m3u8?token=1-x')).toEqual([403, 403]);
    const master = await text(`/live-token/master.m3u8?token=${token}`);
    expect(master).toContain(`\nlow/index.m3u8?token=${token}\n`);
    const cookie = (await get('/live-cookie/master.m3u8')).headers.get('set-cookie') ?? '';
    expect(await statuses('/live-cookie/low/index.m3u8')).toEqual([403]);
    expect((await get('/live-cookie/low/index.m3u8', { cookie: cookie.replace(/;.*/, '') })).status).toBe(200);
  });
});

describe('segments', () => {
  test.skipIf(ffmpeg.isMissing)(ffmpeg.title('are valid H.264 and AAC for ffmpeg in all formats'), async () => {
    const { target } = await start({ hlsVodSegments: 2 });
    const probe = async (count: 'packets' | 'frames', path: string) => {
      const entries = [`-count_${count}`, '-show_entries', `stream=codec_name,height,nb_read_${count}`, '-of', 'csv=p=0'];
      const { stdout, stderr } = await promisify(execFile)('ffprobe', ['-v', 'warning', ...entries, `${target.url}/${path}.m3u8`]);
      return [stderr, ...new Set(stdout.split('\n').filter((line) => line !== ''))].sort();
    };
    const videoStreams = ['h264,180,100', 'h264,360,100', 'h264,720,100'];
    expect(await probe('packets', 'vod/master')).toEqual(['', 'aac,188', ...videoStreams]);
    expect(await probe('packets', 'vod-cmaf-aes/master')).toEqual(['', 'aac,188', ...videoStreams]);
    // Decode only one rendition, because decoding is slower.
    expect(await probe('frames', 'vod-ranges/low/index')).toEqual(['', 'aac,188', 'h264,180,100']);
  });

  test('have continuous packet counters across segment boundaries', () => {
    const segmentation = segmentationOf(2_000, 400);
    for (const rendition of RENDITIONS) {
      const counters = new Map<number, number>();
      const stream = Buffer.concat([15_400_000, 15_400_001, 15_400_002].map((number) => transportSegment(rendition, segmentation, number)));
      for (let at = 0; at < stream.length; at += TS_PACKET_BYTES) {
        const pid = stream.readUInt16BE(at + 1) & 0x1fff;
        const hasPayload = (stream[at + 3]! & 0x10) !== 0;
        const counter = stream[at + 3]! & 15;
        const previousCounter = counters.get(pid);
        if (pid !== 0x1fff && previousCounter !== undefined) expect(counter).toBe((previousCounter + (hasPayload ? 1 : 0)) & 15);
        counters.set(pid, counter);
      }
      expect(counters.size).toBe(rendition.video === null ? 4 : 5);
    }
  });

  test('support range requests and are not served before they exist', async () => {
    const { get } = await start();
    const segmentBytes = Buffer.from(await (await get('/live/low/43199.ts')).arrayBuffer());
    const part = await get('/live/low/43199.ts', { range: 'bytes=188-375' });
    expect([part.status, part.headers.get('content-range')]).toEqual([206, `bytes 188-375/${segmentBytes.length}`]);
    expect(Buffer.from(await part.arrayBuffer())).toEqual(segmentBytes.subarray(188, 376));
    const statuses = ['/live/low/43200.ts', '/live/low/43100.ts', '/live/none/1.ts', '/live-x/master.m3u8'].map(
      async (path) => (await get(path)).status,
    );
    expect(await Promise.all(statuses)).toEqual([404, 404, 404, 404]);
    expect((await get('/live/low/43199.ts', { range: 'bytes=9999999-' })).status).toBe(416);
  });
});

describe('faults', () => {
  const fetchOutcome = (target: Target, number: number) =>
    fetch(`${target.url}/vod/low/${number}.ts`).then(
      async (response) => (await response.arrayBuffer().catch(() => null)) && response.status,
      () => null,
    );

  test('a stalled playlist freezes, then catches up with the clock', async () => {
    const { clock, text, set: patchSettings } = await start();
    const sequence = async () => /SEQUENCE:(\d+)/.exec(await text('/live/low/index.m3u8'))?.[1];
    await patchSettings({ hlsStall: 'on' });
    expect(await sequence()).toBe('43197');
    await clock.advance(10_000);
    expect(await sequence()).toBe('43197');
    await patchSettings({ hlsStall: 'off' });
    expect(await sequence()).toBe('43202');
  });

  test('a segment has the same fault for every client, and the target counts the faults', async () => {
    const { target, set: patchSettings } = await start({ hlsMissingRate: 0.3, hlsShortRate: 0.3 });
    const numbers = Array.from({ length: 20 }, (_, number) => number);
    const first = await Promise.all(numbers.map((number) => fetchOutcome(target, number)));
    expect(await Promise.all(numbers.map((number) => fetchOutcome(target, number)))).toEqual(first);
    const count = (outcome: number | null) => 2 * first.filter((each) => each === outcome).length;
    expect(count(404) * count(null) * count(200)).toBeGreaterThan(0);
    const { injected, served, aborted, refused } = target.stats().hls;
    expect({ injected, served, aborted, refused }).toEqual({
      injected: { stalled: 0, missing: count(404), late: 0, short: count(null) },
      served: { low: { segment: count(200) } },
      aborted: count(null),
      refused: { 404: count(404) },
    });
    expect((await patchSettings({ hlsLateRate: 0.5 })).status).toBe(400);
  });
});

test('the webcast WebSocket delivers presence, events, chat and polls', async () => {
  const { target, clock } = await start({ webcastChatRps: 1 });
  const post = async (path: string, body: object = {}) => {
    const headers = { 'content-type': 'application/json', connection: 'close' };
    return (await (await fetch(target.url + path, { method: 'POST', headers, body: JSON.stringify(body) })).json()) as Record<
      string,
      unknown
    >;
  };
  const received: string[][] = [[], []];
  const sockets = await Promise.all(
    received.map(async (messages) => {
      const { socketUrl } = await post('/api/webcasts/town hall/viewers', { name: 'Ann' });
      const socket = new WebSocket(String(socketUrl));
      cleanups.push(() => socket.terminate());
      socket.on('message', (data) => messages.push(String(data)));
      await once(socket, 'message');
      return socket;
    }),
  );
  const [firstSocket, secondSocket] = sockets as [WebSocket, WebSocket];
  /** Waits until both sockets have received `count` new messages, and returns them. */
  const nextMessages = async (count: number) => {
    await expect.poll(() => clock.advance(1).then(() => received.map(({ length }) => length))).toEqual([count, count]);
    const [first, second] = received.map((messages) => messages.splice(0).map((message) => JSON.parse(message)));
    expect(second).toEqual(first);
    return first;
  };
  for (const messages of received) messages.length = 0;
  await clock.advance(2_000);
  expect(await nextMessages(1)).toEqual([{ type: 'presence', viewers: 2 }]);

  expect(await post('/api/webcasts/town hall/polls', { question: 'Tea?', choices: ['yes', 'no'] })).toEqual({ poll: 1, viewers: 2 });
  expect(await nextMessages(1)).toMatchObject([{ type: 'poll', poll: 1, question: 'Tea?', choices: ['yes', 'no'] }]);
  firstSocket.send(JSON.stringify({ type: 'answer', poll: 1, choice: 'no' }));
  secondSocket.send(JSON.stringify({ type: 'answer', poll: 1, choice: 1 }));
  secondSocket.send(JSON.stringify({ type: 'chat', id: 7, text: 'hello' }), { fin: false });
  secondSocket.send('', { fin: true });
  secondSocket.send(JSON.stringify({ type: 'chat', id: 8, text: 'one too many' }));
  await expect.poll(() => target.stats().webcasts.in).toEqual({ chat: 1, answers: 2, pings: 0, refused: 1 });
  expect(await nextMessages(1)).toMatchObject([{ type: 'chat', id: 7, text: 'hello' }]);
  await clock.advance(8_000);
  expect(await nextMessages(2)).toMatchObject([
    { type: 'results', poll: 1, answers: [0, 2] },
    { type: 'event', id: 1 },
  ]);

  const unauthorized = new WebSocket(`${target.wsUrl}/webcasts/x?token=1-none`);
  unauthorized.on('error', () => {});
  const [, response] = await once(unauthorized, 'unexpected-response');
  expect(response.statusCode).toBe(401);
  const closed = once(firstSocket, 'close');
  await target.stop();
  expect((await closed)[0]).toBe(1001);
});
