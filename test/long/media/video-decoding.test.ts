// Has foreign software depacketize and decode three loops of the video that each type sends in each codec, with keyframe
// requests on the way. ffmpeg receives the RTP itself, except for AV1, which MediaMTX receives and records. SIPp answers
// the SIP calls, and the generator's own stack the H.323 calls.

import { mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, type TestContext } from 'vitest';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { createRng } from '../../../node/base/rng.ts';
import { createH323Stack } from '../../../node/protocols/h323/stack.ts';
import type { VideoCodec } from '../../../node/protocols/media/stream-options.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';
import { clipFolder } from '../../support/media/clip-files.ts';
import { HOST, openVideoSocket, startEndpoint, startSippVideoPeer } from '../../support/media/video-peers.ts';
import { startMediamtx } from '../../support/peers/mediamtx.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf } from '../../support/swarm/worker-harness.ts';

const { folder, load, write, picturesIn, picturesOf } = clipFolder();
const PAYLOAD_TYPES = { VP8: 96, H264: 97, VP9: 98, AV1: 99, H263: 34 };
/** Three loops of the built-in clip. */
const FRAMES = 144;
const POLL = { timeout: 60_000 };

type Case = readonly [type: 'rtp' | 'sip' | 'h323', codec: VideoCodec, source: 'file' | 'synthetic'];

function videoLines(codec: VideoCodec, port: number): string[] {
  const type = PAYLOAD_TYPES[codec];
  const fmtp = codec === 'H264' ? [`a=fmtp:${type} packetization-mode=1`] : [];
  return [`m=video ${port} RTP/AVP ${type}`, `a=rtpmap:${type} ${codec}/90000`, ...fmtp, 'a=rtcp-mux'];
}

const sdpOf = (codec: VideoCodec, port: number): string =>
  ['v=0', `o=- 1 1 IN IP4 ${HOST}`, 's=-', `c=IN IP4 ${HOST}`, 't=0 0', ...videoLines(codec, port), ''].join('\r\n');

/** A decoder receives RTP at `port`. The function that it returns gives a hash of each picture, and throws on any error. */
type Decoder = (codec: VideoCodec, port: number, test: TestContext) => Promise<() => Promise<string[]>>;

const viaFfmpeg: Decoder = async (codec, port, test) => {
  const input = `-protocol_whitelist file,udp,rtp -localaddr ${HOST} -buffer_size 2000000 -i ${write(`${port}.sdp`, sdpOf(codec, port))}`;
  const output = `-frames:v ${FRAMES} -fps_mode passthrough -enc_time_base -1 -f framemd5 -`;
  const ffmpeg = startDaemon('ffmpeg', `-nostdin -v error -xerror -threads 1 -analyzeduration 1M ${input} ${output}`.split(' '), folder);
  test.onTestFinished(ffmpeg.stop);
  await whenReady(ffmpeg, () => isUdpPortTaken(port));
  return async () => {
    const code = await ffmpeg.ended;
    expect([code, ffmpeg.output().match(/^[^#0].*/gm)]).toEqual([0, null]);
    // The last lines can arrive after the process has exited.
    const pictures = (): string[] => ffmpeg.output().match(/\b[0-9a-f]{32}$/gm) ?? [];
    await test.expect.poll(pictures).toHaveLength(FRAMES);
    return pictures();
  };
};

const viaMediamtx: Decoder = async (codec, port, test) => {
  const home = mkdtempSync(join(folder, 'mediamtx-'));
  const recording = { record: true, recordPath: './%path/%s-%f', recordSegmentDuration: '5s' };
  const server = await startMediamtx(
    home,
    {
      paths: { in: { source: `udp+rtp://${HOST}:${port}`, rtpSDP: sdpOf(codec, port), ...recording } },
    },
    test.onTestFinished,
  );
  await whenReady(server, () => isUdpPortTaken(port));
  return async () => {
    // The second segment begins when the first is complete.
    const segments = () => readdirSync(join(home, 'in')).sort();
    await test.expect.poll(() => segments().length, POLL).toBeGreaterThan(1);
    expect(server.output()).not.toMatch(/WAR|ERR/);
    return picturesIn(join(home, 'in', segments()[0] as string)).slice(0, FRAMES);
  };
};

/** Answers H.323 calls, and asks for the video at `port`. */
async function startH323Peer(codec: VideoCodec, port: number, test: TestContext): Promise<{ server: string; call: string }> {
  const network = createUdpNetwork({ nowMs: monotonicNowMs });
  const clock = createTimers({ nowMs: monotonicNowMs, onFired() {}, onError: (error) => expect.unreachable(String(error)) });
  const stack = createH323Stack({
    clock,
    wallMs: wallNowMs,
    random: createRng(1).float,
    network,
    host: HOST,
    product: 'peer',
    onCount() {},
  });
  test.onTestFinished(() => stack.close().then(() => network.close()));
  const video = { codecs: [codec], bitsPerSecond: 2_000_000, rtp: { host: HOST, port }, rtcp: { host: HOST, port } };
  const terminal = await stack.createTerminal({
    role: 'mcu',
    aliases: [],
    displayName: '',
    procedures: { isFastConnect: true, isTunnelling: true, isEarlyH245: false },
    listenPort: await freePort(),
    onCall(call) {
      call.listen(() => {});
      call.accept({ audio: null, video, content: null, hasTelephoneEvents: false });
      call.answer();
    },
  });
  return { server: `h323:${HOST}:${terminal.address?.port}`, call: 'room' };
}

async function behaviorOf([type, codec, source]: Case, port: number, test: TestContext): Promise<object> {
  const video = source === 'file' ? { codec, file: 'builtin', height: 180 } : { codec, framesPerSecond: 30, keyframeEvery: '1600ms' };
  if (type === 'rtp') return { streams: [{ to: `${HOST}:${port}`, video, receive: false }] };
  const media = { video: codec.startsWith('VP') ? { ...video, pictureIds: true } : video, firstPacketTimeout: '2m' };
  if (type === 'sip') return { ...(await startSippVideoPeer(videoLines(codec, port), test.onTestFinished)), media };
  return { ...(await startH323Peer(codec, port, test)), media: { ...media, audio: false } };
}

async function check(decoder: Decoder, given: Case, test: TestContext): Promise<void> {
  const [type, codec, source] = given;
  const decoderPort = await freePort();
  const decode = await decoder(codec, decoderPort, test);
  let packets = 0;
  const peer = await openVideoSocket((packet) => {
    peer.socket.send(packet, decoderPort, HOST);
    if (++packets === 40 || packets === 45) void peer.requestKeyframe(packets === 40 ? 'pli' : 'fir', type === 'h323' ? 1 : 0);
  }, test.onTestFinished);
  const harness = await startEndpoint(type, await behaviorOf(given, peer.port, test), folder, test.onTestFinished);
  const pictures = await decode();
  expect(pictures).toHaveLength(FRAMES);
  const requests = () => counterOf(harness.metric(type === 'rtp' ? 'rtp_keyframe_requests' : `${type}_rtp_keyframe_requests`));
  await test.expect.poll(requests, POLL).toBe(type === 'sip' ? 3 : 2);
  expect(harness.errors()).toEqual([]);
  if (source === 'synthetic') return expect(new Set(pictures).size > 1).toBe(codec === 'H264' || codec === 'H263');
  const original = picturesOf(load('builtin', { codecs: [codec as 'H264'], height: 180 }));
  expect(pictures.filter((picture, index) => !original.includes(picture) || picture === pictures[index - 1])).toEqual([]);
}

const casesOf = (types: Case[0][], codecs: VideoCodec[]): Case[] =>
  types.flatMap((type) =>
    codecs.flatMap((codec): Case[] => [
      [type, codec, 'file'],
      [type, codec, 'synthetic'],
    ]),
  );

const programs = needs('ffmpeg', 'sipp');
describe.skipIf(programs.isMissing)(programs.title('ffmpeg'), { timeout: 90_000 }, () => {
  const cases = [
    ...casesOf(['rtp', 'sip'], ['H264', 'VP8', 'VP9']),
    ...casesOf(['h323'], ['H264']),
    ['h323', 'H263', 'synthetic'] as const,
  ];
  it.concurrent.for(cases)('decodes %s with %s, %s', (given, test) => check(viaFfmpeg, given, test));
});

const mediamtx = needs('mediamtx', 'ffmpeg', 'sipp');
describe.skipIf(mediamtx.isMissing)(mediamtx.title('MediaMTX'), { timeout: 90_000 }, () => {
  it.concurrent.for(casesOf(['rtp', 'sip'], ['AV1']))('records %s with %s, %s', (given, test) => check(viaMediamtx, given, test));
});
