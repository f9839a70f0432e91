// Tests a publisher that sends files. Each frame of the test clips names its own position, so the packets show whether a
// decoder would have had every frame that it needs.

import { describe, expect, it } from 'vitest';
import { publishProfileOf } from '../../../../node/endpoints/webrtc/publish-subscribe.ts';
import { publishedBps } from '../../../../node/endpoints/webrtc/traffic.ts';
import { clipOf } from '../../../../node/protocols/media/clip/frame-table.ts';
import type { Clip, ClipSummary } from '../../../../node/protocols/media/clip/types.ts';
import { OPUS_SILENCE } from '../../../../node/protocols/media/codec/opus.ts';
import { writePli, writeRemb } from '../../../../node/protocols/media/codec/rtcp-feedback.ts';
import { rtpPayloadStart } from '../../../../node/protocols/media/codec/rtp.ts';
import { packetizeClip } from '../../../../node/protocols/webrtc/clip-player.ts';
import { offeredCodecs } from '../../../../node/protocols/webrtc/negotiation.ts';
import type { PublishProfile } from '../../../../node/protocols/webrtc/types.ts';
import { createSimulatedLink } from '../../../support/webrtc/webrtc-simulated-link.ts';

const FRAMES = 50;
const KEY_EVERY = 25;
const DESCRIPTOR_BYTES = 6;
const POSITION_AT = 10;
const near = (value: number, tolerance: number) =>
  expect.toSatisfy((actual: number) => Math.abs(actual - value) <= value * tolerance, `about ${value}`);

/** VP8 frames with a valid header, by default 400 kbit/s at 25 frames per second. */
function videoClip(width: number, height: number, frameBytes = 2_000, frameTicks = 3_600): Clip {
  const frames = Array.from({ length: FRAMES }, (_, index) => {
    const isKey = index % KEY_EVERY === 0;
    const data = Buffer.alloc(frameBytes, 0x55);
    data[0] = isKey ? 0x10 : 0x11;
    data.writeUInt16LE(width, 6);
    data.writeUInt16LE(height, 8);
    data[POSITION_AT] = index;
    return { data, isKey, ticks: index * frameTicks };
  });
  return clipOf({ codec: 'VP8', width, height, cycleTicks: FRAMES * frameTicks, frames });
}

const summaryOf = ({ frames: _, ...info }: Clip): ClipSummary => ({ ...info, file: 'test', name: 'test', hash: '' });

function profileOf(...clips: Clip[]): PublishProfile {
  const video = publishProfileOf({ video: {} }, 'viewer', { video: clips.map(summaryOf) }).video!;
  return { audio: null, video: { ...video, layers: video.layers.map((layer, at) => ({ ...layer, clip: packetizeClip(clips[at]!) })) } };
}

async function connected(profile: PublishProfile) {
  const link = createSimulatedLink(profile);
  await link.connect();
  return link;
}

const payloadOf = (packet: Buffer): Buffer => packet.subarray(rtpPayloadStart(packet, 0, packet.length));
const stepsOf = (values: number[]): number[] => values.slice(1).map((value, at) => (value - values[at]!) | 0);

function framesOf(packets: Buffer[]) {
  return packets
    .filter((packet) => (packet[1]! & 0x7f) === 96 && (payloadOf(packet)[0]! & 0x10) !== 0)
    .map((packet) => ({
      ssrc: packet.readUInt32BE(8),
      timestamp: packet.readInt32BE(4),
      pictureId: payloadOf(packet).readUInt16BE(2) & 0x7fff,
      position: payloadOf(packet)[DESCRIPTOR_BYTES + POSITION_AT]!,
    }));
}

/** Each frame must be a keyframe or follow the one before it in the clip, with the next picture ID. */
function expectDecodable(frames: ReturnType<typeof framesOf>): void {
  expect(frames.filter(({ position }, at) => position % KEY_EVERY !== 0 && position !== frames[at - 1]!.position + 1)).toEqual([]);
  expect(new Set(stepsOf(frames.map(({ pictureId }) => pictureId)))).toEqual(new Set([1]));
}

function sendFeedback({ publisher, nowMs }: Awaited<ReturnType<typeof connected>>, write: (into: Uint8Array) => number): void {
  const bytes = new Uint8Array(64);
  publisher.events().rtcp(bytes, 0, write(bytes), nowMs());
}

describe('a video file', () => {
  it('loops without a break, at its own size, rate and frame rate, and carries the delay', async () => {
    const { viewer, publisher, play, sent } = await connected(profileOf(videoClip(360, 640)));
    play(10_000);
    const frames = framesOf(sent.rtp);
    expectDecodable(frames);
    expect(new Set(stepsOf(frames.map(({ position }) => position)))).toEqual(new Set([1, 1 - FRAMES]));
    expect(new Set(stepsOf(frames.map(({ timestamp }) => timestamp)))).toEqual(new Set([3_600]));
    expect(['frame_height', 'frame_rate', 'bitrate video'].map((name) => viewer.of(name)[1])).toEqual([640, 25, near(400_000, 0.02)]);
    expect([viewer.share('frozen'), viewer.share('lost video'), publisher.of('bandwidth_granted')]).toEqual([0, 0, [1, 1]]);
    expect(viewer.of('rtp_delay video')).toEqual([20, 20, 20, 20, 20]);
  });

  it("starts at a keyframe that follows from the participant's seed", async () => {
    const starts = Array.from({ length: 12 }, async (_, seed) => {
      const { connect, play, sent } = createSimulatedLink(profileOf(videoClip(640, 360)), undefined, seed);
      await connect();
      play(50);
      return framesOf(sent.rtp)[0]?.position;
    });
    expect(new Set(await Promise.all(starts))).toEqual(new Set([0, KEY_EVERY]));
  });

  it('scores the same in portrait and in landscape format', async () => {
    const links = await Promise.all([videoClip(360, 640), videoClip(640, 360)].map((clip) => connected(profileOf(clip))));
    for (const { play } of links) play(10_000);
    expect(links.map(({ viewer }) => viewer.of('video_score')[1])).toEqual([near(4.36, 0.002), near(4.36, 0.002)]);
  });

  it('answers a keyframe request with its next keyframe, but not within 300 ms of the last', async () => {
    const link = await connected(profileOf(videoClip(640, 360)));
    link.play(100);
    const [{ ssrc, position: start }] = framesOf(link.sent.rtp) as [ReturnType<typeof framesOf>[0]];
    sendFeedback(link, (into) => writePli(into, 0, { from: 1, about: ssrc }));
    link.play(600);
    const frames = framesOf(link.sent.rtp);
    expectDecodable(frames);
    expect(frames.slice(7, 10).map(({ position }) => (position - start + FRAMES) % FRAMES)).toEqual([7, 25, 26]);
    expect(new Set(stepsOf(frames.map(({ timestamp }) => timestamp)))).toEqual(new Set([3_600]));
  });

  it('retransmits the same payload on the RTX stream', async () => {
    const { viewer, play, sent, shape } = await connected(profileOf(videoClip(640, 360)));
    const lost: Buffer[] = [];
    shape.extraMs = (packet) => (sent.rtp.length % 40 === 0 && (packet[1]! & 0x7f) === 96 && lost.push(packet) ? Infinity : 0);
    play(5_200);
    const repairs = sent.rtp.filter((packet) => (packet[1]! & 0x7f) === 97).map((packet) => payloadOf(packet).subarray(2));
    expect(lost.length).toBeGreaterThan(4);
    expect(repairs).toEqual(lost.map(payloadOf));
    expect([viewer.share('unrepaired video'), viewer.sum('key_requests us')]).toEqual([0, 0]);
  });

  it('follows a lower bitrate with a lower frame rate, and skips no frame', async () => {
    const link = await connected(profileOf(videoClip(640, 360)));
    sendFeedback(link, (into) => writeRemb(into, 0, 1, [], 200_000));
    link.play(10_000);
    expectDecodable(framesOf(link.sent.rtp));
    expect([link.viewer.of('frame_rate')[1], link.viewer.of('bitrate video')[1]]).toEqual([12.5, near(200_000, 0.03)]);
    expect([link.viewer.share('frozen'), link.publisher.of('bandwidth_granted')[1]]).toEqual([0, 0.5]);
  });

  it('stays decodable when the generator stalls', async () => {
    const { play, sent } = await connected(profileOf(videoClip(640, 360)));
    play(300);
    play(700, 700);
    play(1_000);
    expect(framesOf(sent.rtp).length).toBeLessThan(45);
    expectDecodable(framesOf(sent.rtp));
  });

  it('sends each simulcast layer at its own frame rate, and resumes a paused one with a keyframe', async () => {
    const link = createSimulatedLink(profileOf(videoClip(320, 180, 500, 9_000), videoClip(640, 360)));
    const { publisher, viewer, play, sent, nowMs } = link;
    const answer = (await viewer.peer.answer((await publisher.peer.offer())!))!;
    publisher.peer.applyAnswer(`${answer}a=rid:q recv\r\na=rid:h recv\r\na=simulcast:recv q;h\r\n`);
    publisher.events().secured(nowMs());
    const layers = () => Object.values(Object.groupBy(framesOf(sent.rtp), ({ ssrc }) => ssrc)).map((frames) => frames!);
    play(400);
    sendFeedback(link, (into) => writeRemb(into, 0, 1, [], 100_000));
    play(2_000);
    const paused = layers()[1]!.length;
    sendFeedback(link, (into) => writeRemb(into, 0, 1, [], 1_000_000));
    play(2_000);
    expect(layers().map(({ length }) => length)).toEqual([near(44, 0.03), near(60, 0.05)]);
    expect([paused, layers()[1]![paused]!.position % KEY_EVERY]).toEqual([near(10, 0.1), 0]);
    for (const frames of layers()) expectDecodable(frames);
  });

  it('gives the cost model its bitrate', () => {
    expect(publishedBps(profileOf(videoClip(640, 360)))).toBe(400_000 + 50 * 84 * 8);
  });

  it.each([
    [['42c00d'], '42e01f'],
    [['4d401e'], '4d001f'],
    [['42c028', '64000d'], '640028'],
  ])('in H.264 with the profiles %s is offered as %s', (ids, offered) => {
    const video = ids.map((profileLevelId) => ({ ...summaryOf(videoClip(640, 360)), codec: 'H264' as const, profileLevelId }));
    const codecs = offeredCodecs(publishProfileOf({ video: {} }, 'viewer', { video }), 'video');
    expect(codecs.map(({ name, fmtp }) => [name, fmtp?.slice(-6)])).toEqual([['H264', offered]]);
  });
});

it('an Opus file loops with its own packet duration, and waits while the participant is silent', async () => {
  const frames = Array.from({ length: 10 }, (_, index) => ({
    data: Buffer.alloc(80, index).fill(0x50, 0, 1),
    isKey: true,
    ticks: index * 1_920,
  }));
  const loop = clipOf({ codec: 'opus', width: 0, height: 0, cycleTicks: 19_200, frames });
  const { audio } = publishProfileOf({ audio: {} }, 'talker', { audio: summaryOf(loop), video: [] });
  const { publisher, viewer, play, sent } = await connected({ audio: { ...audio!, loop }, video: null });
  play(5_000);
  const talking = sent.rtp.length;
  expect(new Set(stepsOf(sent.rtp.map((packet) => packet.readInt32BE(4))))).toEqual(new Set([1_920]));
  publisher.peer.setTalking(false);
  play(1_000);
  expect(sent.rtp.slice(talking).map(payloadOf)).toEqual([0, 400, 800].map(() => Buffer.from(OPUS_SILENCE)));
  publisher.peer.setTalking(true);
  play(4_000);
  const positions = sent.rtp.flatMap((packet) => payloadOf(packet)[40] ?? []);
  expect(new Set(stepsOf(positions))).toEqual(new Set([1, -9]));
  expect([viewer.of('mos'), viewer.of('rtp_delay audio')[0]]).toEqual([[near(4.39, 0.01), near(4.39, 0.01)], 20]);
});
