// What a call makes of received video: frames, freezes, keyframe requests, and the usable fraction with and without the rule.

import { describe, expect, it } from 'vitest';
import { WatchedVideo } from '../../../../../node/protocols/media/pictures/watched-video.ts';
import { videoScript } from '../../../../../node/protocols/media/sources.ts';
import { clipScript } from '../../../../../node/protocols/media/sources-clips.ts';
import { sum } from '../../../../../node/stats/numbers.ts';
import { clipFolder } from '../../../../support/media/clip-files.ts';
import { packetsOf, receiveVideo, type VideoPacket } from '../../../../support/media/received-video.ts';

const { load } = clipFolder();
const KEY_TICKS = 180_000;

describe.each(['VP8', 'VP9', 'H264', 'H263'] as const)('%s', (codec) => {
  const sent = packetsOf(videoScript({ codec, bitsPerSecond: 250_000, framesPerSecond: 15, gop: 30, packetBytesMax: 1200 }), 8);
  const isLastOfKeyframe = ({ timestamp, bytes }: VideoPacket): boolean => timestamp % KEY_TICKS === 0 && bytes[1]! >= 0x80;
  const withoutKeyframes = sent.filter((packet) => !isLastOfKeyframe(packet));
  const changedFrom = (fromMs: number, change: (packet: VideoPacket) => Partial<VideoPacket>): VideoPacket[] =>
    sent.map((packet) => (packet.atMs < fromMs ? packet : { ...packet, ...change(packet) }));

  it('shows every frame of an intact video, also if packets are swapped', () => {
    const swapped = sent.map((packet, index) =>
      index > 20 && index < 40 ? { ...sent[((index - 1) ^ 1) + 1]!, atMs: packet.atMs } : packet,
    );
    for (const packets of [sent, swapped.with(39, sent[40]!).with(40, sent[39]!)]) {
      const { shown, samples, keyframeRequests, ratios } = receiveVideo(codec, packets, 'required');
      expect([shown.length, keyframeRequests, samples['sip_frozen true']]).toEqual([240, 0, undefined]);
      expect(samples.sip_frame_rate).toEqual(Array(3).fill(expect.closeTo(15, 0)));
      expect(new Set(samples.sip_frame_height)).toEqual(new Set([codec === 'H263' ? 288 : 180]));
      expect(Math.min(...(ratios as number[]))).toBeGreaterThan(0.9);
    }
  });

  it('freezes from a lost packet to the next keyframe, and asks for one only under the rule', () => {
    const lost = sent.findIndex(({ atMs }) => atMs >= 6_500);
    const [plain, required] = [undefined, 'required' as const].map((rule) => receiveVideo(codec, sent.toSpliced(lost, 1), rule));
    expect(plain!.samples.sip_freeze_duration).toEqual([expect.closeTo(1_580, -2.3)]);
    expect([plain!.keyframeRequests, plain!.ratios]).toEqual([0, [1, 1, 1]]);
    expect([required!.keyframeRequests, required!.ratios, required!.errors]).toEqual([3, [1, expect.closeTo(0.7, 1), 1], []]);
  });

  it('is unusable without a complete keyframe, unless the scenario has caused the loss', () => {
    const { shown, ratios, errors, samples } = receiveVideo(codec, withoutKeyframes, 'required');
    expect([shown, ratios, sum(samples['sip_frozen true']!)]).toEqual([[], [0, 0, 0], 15_000]);
    expect(errors).toEqual([expect.stringContaining('no complete keyframe')]);
    expect(receiveVideo(codec, withoutKeyframes, 'excused')).toMatchObject({ ratios: [1, 1, 1], errors: [] });
  });

  it('allows a call to join between two keyframes', () => {
    expect(receiveVideo(codec, sent.slice(10), 'required')).toMatchObject({ ratios: [1, 1, 1], errors: [] });
  });

  it('counts held-up frames as a freeze that is no fault of the frames, and a pause as none', () => {
    const heldUp = receiveVideo(
      codec,
      changedFrom(6_000, ({ atMs }) => ({ atMs: atMs + 2_000 })),
      'required',
    );
    expect([heldUp.samples.sip_freeze_duration, heldUp.ratios]).toEqual([[expect.closeTo(2_070, -2)], [1, 1, 1]]);
    const paused = changedFrom(6_000, ({ atMs, bytes, timestamp }) => {
      const copy = Buffer.from(bytes);
      copy.writeUInt32BE(timestamp + 180_000, 4);
      return { atMs: atMs + 2_000, bytes: copy };
    });
    expect(receiveVideo(codec, paused, 'required').samples['sip_frozen true']).toBeUndefined();
  });

  it('takes a packet of another payload type for no loss', () => {
    const index = sent.findIndex(({ atMs }) => atMs >= 6_500);
    const withFec = sent.toSpliced(index, 0, sent[index]!).map((packet, at) => {
      const bytes = Buffer.from(packet.bytes);
      bytes.writeUInt16BE(at, 2);
      if (at === index) bytes[1] = 97;
      return { ...packet, bytes };
    });
    expect(receiveVideo(codec, withFec, 'required').shown).toHaveLength(240);
  });
});

it.each(['VP8', 'H264'] as const)('finds a lost fragment of %s although the bridge has renumbered the packets', (codec) => {
  const sent = packetsOf(clipScript(load('builtin', { codecs: [codec], height: 360 }))!, 10);
  const renumbered = sent
    .filter(({ bytes }) => bytes.length <= 1_000)
    .map((packet, index) => {
      const bytes = Buffer.from(packet.bytes);
      bytes.writeUInt16BE(index, 2);
      return { ...packet, bytes };
    });
  expect(receiveVideo(codec, sent, 'required').ratios).toEqual([1, 1, 1]);
  expect(receiveVideo(codec, renumbered, 'required').errors).toHaveLength(1);
});

it('sees a sender only in a frame that is shown, and only after a keyframe of its own', () => {
  const video = new WatchedVideo('VP8', () => {});
  const stamp = (sender: number, timestamp: number): void =>
    video.readStamp({ delayMs: () => 40, senderOf: () => sender } as never, new Uint8Array(), 0, 0, timestamp, 0);
  const seenAfter = (timestamp: number, isKey: boolean): number[] => {
    video.showFrame(timestamp, isKey);
    return [...video.takeSenders(3_000).keys()];
  };
  stamp(1, 10);
  expect(seenAfter(20, true)).toEqual([]);
  stamp(1, 30);
  expect(seenAfter(30, false)).toEqual([1]);
  stamp(2, 40);
  expect(seenAfter(40, false)).toEqual([]);
  stamp(2, 50);
  expect(seenAfter(50, true)).toEqual([2]);
});
