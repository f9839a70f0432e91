// Tests what becomes of each item of a caller's offer when the peer declines it, and the peer's additional videos. The
// packet engine and the delivery account are real, on a manual clock.

import { describe, expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { optionsSchema } from '../../../../node/endpoints/sip/options.ts';
import { SdpMedia } from '../../../../node/endpoints/sip/sdp-media.ts';
import { CallExpectations } from '../../../../node/protocols/calls/call-expectations.ts';
import type { MediaGroup } from '../../../../node/protocols/calls/media-group.ts';
import { answersWithoutVideo } from '../../../../node/protocols/calls/media-options.ts';
import { writeRtcp } from '../../../../node/protocols/media/codec/rtcp.ts';
import { createMediaEngine } from '../../../../node/protocols/media/engine/engine.ts';
import { senderReport } from '../../../../node/protocols/media/rtcp-session.ts';
import { loadScripts, sdpCodecsOf } from '../../../../node/protocols/media/stream-scripts.ts';
import type { StreamPolicies } from '../../../../node/stats/delivery-account.ts';
import { createRecordingSeries } from '../../../support/media/media-series.ts';
import { writeRtp } from '../../../support/media/rtp-packets.ts';
import { createSessionAccount } from '../../../support/session-account.ts';
import { createManualNetwork } from '../../../support/swarm/manual-network.ts';

const HOST = '127.0.0.1';
const STEP_MS = 20;
const AUDIO_PORT = 4000;
const VIDEO_PORT = 5000;
const AUDIO = `m=audio ${AUDIO_PORT} RTP/AVP 0`;
const video = (port = VIDEO_PORT, direction = 'sendrecv'): string => `m=video ${port} RTP/AVP 96\na=rtpmap:96 VP8/90000\na=${direction}`;
const sdpOf = (lines: readonly string[]): string => ['v=0', `o=- 1 1 IN IP4 ${HOST}`, 's=-', `c=IN IP4 ${HOST}`, ...lines, ''].join('\n');

async function call(
  answer: readonly string[],
  {
    policies = {} as StreamPolicies,
    timeoutMs = 5000,
    isCaller = true,
    isSecure = false,
    offersH264 = false,
    hasAudioOnlyCallees = false,
  } = {},
) {
  let nowMs = 0;
  const manual = createManualNetwork();
  const rtcpRoutes = new Set<string>();
  const openPackets: typeof manual.openPackets = async (init) => {
    const socket = await manual.openPackets(init);
    return { ...socket, send: (bytes, to) => void (bytes[1] === 200 && rtcpRoutes.add(`${socket.local.port} to ${to.port}`)) };
  };
  const health = { taint() {}, socketDrops() {} };
  const engine = createMediaEngine({ nowMs: () => nowMs, network: { ...manual, openPackets }, random: () => 0.5, health });
  const open = (port: number) => engine.openPort({ host: HOST, port, isMuxed: true, hasFallback: true });
  const ports = { audio: await open(100), video: await open(200), content: null, close() {} };
  const series = createRecordingSeries();
  const resources = (profile: 'audio-80k' | 'video-150k') => ({
    codecs: sdpCodecsOf(profile),
    scriptFor: loadScripts(profile, '.'),
    series,
  });
  const kinds = { audio: resources('audio-80k'), video: resources('video-150k'), content: null };
  if (offersH264) kinds.video.codecs = [{ name: 'H264', payloadType: 97, clockRateHz: 90_000 }, ...kinds.video.codecs];
  const sampled: { codec: string; requestKeyframe: () => void; bytes: number }[] = [];
  const sample = (codec: string, requestKeyframe: () => void) => {
    const entry = { codec, requestKeyframe, bytes: 0 };
    sampled.push(entry);
    return { onPacket: (_sequence: number, _timestamp: number, { length }: Uint8Array) => (entry.bytes += length), close() {} };
  };
  const pictures = { of: () => sample };
  const group = {
    ...kinds,
    pictures,
    engine,
    hasAudioOnlyCallees,
    host: HOST,
    nowMs: () => nowMs,
    admitTarget() {},
  } as unknown as MediaGroup;
  const owner = {
    rng: createRng(1),
    runStartMs: 0,
    expect: () => expect.unreachable(),
    fail: () => expect.unreachable(),
    streamPolicy: (stream: string) => policies[stream],
  };
  const sdp = new SdpMedia({ group, ports, owner, isMuxed: true, isSecure });
  const { streams } = sdp;
  sdp.offer();
  const rejection = sdp.applyAnswer(sdpOf(answer));
  const account = createSessionAccount(() => nowMs, policies);
  const errors: string[] = [];
  streams.expectDelivery(new CallExpectations(account, timeoutMs), (cause) => errors.push(cause), isCaller);
  streams.start(0, () => {});

  /** Lets time pass while the peer sends from these ports. */
  function play(seconds: number, ...sources: number[]): void {
    for (const endMs = nowMs + seconds * 1000; nowMs < endMs; nowMs += STEP_MS) {
      for (const ssrc of sources) {
        const [port, payloadType, ticksPerMs] = ssrc === AUDIO_PORT ? [100, 0, 8] : [200, 96, 90];
        const header = { marker: false, payloadType, sequence: nowMs / STEP_MS, timestamp: nowMs * ticksPerMs, ssrc };
        const packet = writeRtp({ ...header, csrcs: [], extension: null, payload: new Uint8Array(160), paddingBytes: 0 });
        manual.receive(port, packet, manual.address(HOST, ssrc), nowMs);
      }
      manual.pass(nowMs);
    }
    streams.checkDeclined();
  }

  /** Lets 200 ms pass while the peer sends one digit in place of its audio. */
  function press(payloadType: number): void {
    const event = { marker: false, payloadType, timestamp: nowMs * 8, ssrc: AUDIO_PORT, payload: Uint8Array.of(1, 10, 0, 160) };
    for (const endMs = nowMs + 200; nowMs < endMs; nowMs += STEP_MS) {
      const packet = writeRtp({ ...event, sequence: nowMs / STEP_MS, csrcs: [], extension: null, paddingBytes: 0 });
      manual.receive(100, packet, manual.address(HOST, AUDIO_PORT), nowMs);
    }
    engine.flush();
  }

  /** Sends a report without blocks to the port after the audio port. */
  function report(packetsSent: number): void {
    const packet = senderReport({ nowMs, ssrc: AUDIO_PORT, rtpTimestamp: 0, packetsSent, octetsSent: 0 }, []);
    manual.receive(101, writeRtcp([packet]), manual.address(HOST, AUDIO_PORT + 1), nowMs);
  }

  /** Returns the errors, and the streams that were not delivered. */
  function end(): string[] {
    account.leave();
    streams.leave();
    streams.close();
    const outcomes = Object.entries(account.end()).flatMap(([name, stream]) => stream.outcomes.map((outcome) => `${name} ${outcome}`));
    return [...errors, ...outcomes.filter((outcome) => !outcome.endsWith('delivered'))];
  }

  return {
    streams,
    sampled,
    series,
    rejection,
    rtcpRoutes,
    play,
    press,
    report,
    end,
    reoffer: (...lines: string[]) => sdp.answerTo(sdpOf(lines)),
  };
}

describe('a peer that renumbers telephone-event', () => {
  it.each([
    ['the offered payload type (RFC 3264, 6.1)', 101],
    ['its own payload type', 121],
  ])('may send digits with %s', async (_title, payloadType) => {
    const { play, press, series, streams } = await call([`${AUDIO} 121`, 'a=rtpmap:121 telephone-event/8000', video(0)]);
    play(1, AUDIO_PORT);
    press(payloadType);
    expect([...series.rejections]).toEqual([]);
    expect(streams.packetsReceived()).toBe(60);
    expect(streams.stats().jitterMs).toBe(0);
  });
});

describe('RTCP', () => {
  it('uses the next port for each stream whose rtcp-mux is declined, and reveals one-way audio', async () => {
    const { play, report, rtcpRoutes, end } = await call([AUDIO, video(), 'a=rtcp-mux']);
    for (const packets of [500, 1000]) {
      play(10, AUDIO_PORT, VIDEO_PORT);
      report(packets);
    }
    expect([...rtcpRoutes].sort()).toEqual(['101 to 4001', '200 to 5000']);
    expect(end()).toEqual(['media-timeout', 'audio-out never']);
  });

  it.each([
    [AUDIO, 'no-rtcp'],
    [`${AUDIO}\na=sendonly`, 'not-sending'],
  ])('that is absent after %j is noted as %s', async (audio, reason) => {
    const { play, streams, end } = await call([audio, video()]);
    play(12, AUDIO_PORT, VIDEO_PORT);
    expect([streams.unmeasured(), end()]).toEqual([[reason], []]);
  });

  it.each([
    [1, []],
    [5, ['no-rtcp']],
  ])('that confirms nothing after %i s of a short call is noted as %j', async (seconds, reasons) => {
    const { play, report, streams, end } = await call([AUDIO, video()]);
    play(seconds, AUDIO_PORT, VIDEO_PORT);
    report(seconds * 50);
    play(1, AUDIO_PORT, VIDEO_PORT);
    expect([streams.unmeasured(), end()]).toEqual([reasons, []]);
  });

  it.each([
    [0, 18, [], false],
    [0, 3, ['audio-in waiting'], false],
    [100, 18, ['audio-in waiting'], true],
  ])('that counts %i packets in a call of %i s without audio gives %j', async (packets, seconds, problems, hasLoss) => {
    const { play, report, series, end } = await call([AUDIO, video()], { timeoutMs: 60_000 });
    play(2, VIDEO_PORT);
    report(packets);
    play(seconds - 2, VIDEO_PORT);
    expect([end(), series.losses.lost > 0]).toEqual([problems, hasLoss]);
  });
});

describe('a declined stream', () => {
  it.each([
    ['video-in', [AUDIO, video(0)]],
    ['video-in', [AUDIO, video(VIDEO_PORT, 'inactive')]],
    ['video-in', [AUDIO, video().replace('VP8', 'H264')]],
    ['audio-in', ['m=audio 0 RTP/AVP 0', video()]],
    ['audio-in', [AUDIO, 'a=recvonly', video()]],
  ])('leaves %s undelivered for a caller that requires it: %j', async (stream, answer) => {
    const results: string[][] = [];
    for (const init of [{}, { policies: { [stream]: 'optional' as const } }, { isCaller: false }]) {
      const { play, end } = await call(answer, init);
      play(6, stream === 'video-in' ? AUDIO_PORT : VIDEO_PORT);
      results.push(end());
    }
    expect(results).toEqual([['media-declined', `${stream} never`], [], []]);
  });

  it.each([
    [{}, []],
    [{ media: { video: 'video-150k' } }, ['media-declined', 'video-in never']],
    [{ call: 'sip:room@pbx' }, ['media-declined', 'video-in never']],
  ])('beside a group of phones with %j gives %j', async (behavior, problems) => {
    const hasAudioOnlyCallees = answersWithoutVideo(optionsSchema.parse({ server: 'sip:pbx', ...behavior }));
    const { play, end } = await call([AUDIO, video(0)], { hasAudioOnlyCallees });
    play(6, AUDIO_PORT);
    expect(end()).toEqual(problems);
  });

  it('is delivered once a later offer adds it', async () => {
    const { play, reoffer, end } = await call([AUDIO, video(0)]);
    reoffer(AUDIO, video());
    play(12, AUDIO_PORT, VIDEO_PORT);
    expect(end()).toEqual([]);
  });

  it.each([
    ['sendrecv', ['media-declined', 'video-in stopped']],
    ['sendonly', []],
  ])('that is removed beside %s audio gives %j', async (direction, problems) => {
    const { play, reoffer, end } = await call([AUDIO, video()]);
    play(6, AUDIO_PORT, VIDEO_PORT);
    reoffer(AUDIO, `a=${direction}`, video(0));
    play(12, AUDIO_PORT);
    expect(end()).toEqual(problems);
  });
});

it('digits are left to signaling if telephone-event is declined', async () => {
  expect((await call([AUDIO, video()])).streams.sendDtmf('1')).toBeNull();
});

it.each([
  ['media-count', 'if the peer has no video, set media.video: false', [AUDIO]],
  ['codec', 'no common codec', ['m=audio 4000 RTP/AVP 8', video(0)]],
  ['protocol', 'check media.srtp', [AUDIO, video()]],
])('an answer that fails with %s says: %s', async (reason, advice, answer) => {
  const { rejection } = await call(answer, { isSecure: reason === 'protocol' });
  expect(rejection).toEqual({ reason, detail: expect.stringContaining(advice) });
});

describe('the picture check', () => {
  it.each([
    ['a=rtcp-fb:96 nack pli', 0],
    ['a=rtcp-fb:96 nack', 1],
  ])('of a video with %s asks for %i keyframes through signaling', async (feedback, count) => {
    const { play, streams, sampled } = await call([AUDIO, video(), feedback]);
    let requests = 0;
    streams.requestFastUpdate = () => requests++;
    play(1, VIDEO_PORT);
    sampled[0]!.requestKeyframe();
    expect(requests).toBe(count);
  });

  it('gets the packets of the codec that the answer prefers', async () => {
    const answer = [AUDIO, video().replace('AVP 96', 'AVP 96 97'), 'a=rtpmap:97 H264/90000'];
    const { play, sampled } = await call(answer, { offersH264: true });
    play(1, VIDEO_PORT);
    expect(sampled).toMatchObject([{ codec: 'VP8', bytes: 50 * 160 }]);
  });

  it('follows an incoming channel that opens later and in another format, as in H.245', async () => {
    const { play, streams, sampled } = await call([AUDIO, video()]);
    const codec = { name: 'VP8', clockRateHz: 90_000 };
    const remote = { host: HOST, port: VIDEO_PORT, rtcpPort: null, ssrc: null };
    const outgoing = { codec, remote, isSending: true, sendPayloadType: 96, limits: { isSingleNalUnit: false } };
    const incoming = { incoming: { codec: { ...codec, name: 'H264' }, scoredAs: '' }, isReceiving: true, receivePayloadTypes: [96] };
    streams.applyNegotiated([{ kind: 'video', ...outgoing, ...incoming, dtmfPayloadType: null, ptimeMs: null, srtp: null }]);
    play(1, VIDEO_PORT);
    expect(sampled).toMatchObject([{ codec: 'H264' }]);
  });
});

describe('forwarded videos', () => {
  const LINES = [AUDIO, video(), video(5002, 'sendonly'), video(5004, 'sendonly')];

  it.each([
    [[5002, 5004], []],
    [[5002], [expect.stringMatching(/^video-in (never|stopped)$/)]],
    [[VIDEO_PORT], []],
  ])('with packets from %j give %j', async (sources, problems) => {
    const { play, reoffer, series, end } = await call([AUDIO, video()]);
    reoffer(...LINES);
    play(12, AUDIO_PORT, ...sources);
    expect([end(), series.losses.lost > 0]).toEqual([problems, problems.length > 0]);
  });

  it('are accepted from a meeting of 50', async () => {
    const { reoffer } = await call([AUDIO, video()]);
    const answer = reoffer(AUDIO, video(), ...Array.from({ length: 49 }, (_, index) => video(5002 + 2 * index, 'sendonly')));
    expect(answer.ok && answer.sdp.match(/a=recvonly/g)?.length).toBe(49);
  });

  it('are not missed after their senders have left', async () => {
    const { play, reoffer, end } = await call([AUDIO, video()]);
    reoffer(...LINES);
    play(6, AUDIO_PORT, 5002, 5004);
    reoffer(AUDIO, video(), video(0), video(5004, 'sendonly'));
    play(12, AUDIO_PORT, 5004);
    reoffer(AUDIO, video(), video(0), video(0));
    play(12, AUDIO_PORT);
    expect(end()).toEqual([]);
  });
});
