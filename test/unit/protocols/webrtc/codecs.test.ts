// Tests the codecs beyond the defaults: H.265 on the receiving side, G.711 and G.722 on the sending side, and whose
// error it is when there is no common codec.

import { describe, expect, it } from 'vitest';
import { publishProfileOf } from '../../../../node/endpoints/webrtc/publish-subscribe.ts';
import { decodeG711 } from '../../../../node/protocols/media/codec/g711.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../../../../node/protocols/media/codec/video/formats.ts';
import { h265 } from '../../../../node/protocols/media/codec/video/h265.ts';
import { PUBLISH_PROFILES } from '../../../../node/protocols/webrtc/profiles.ts';
import { CODECS, payloadsOf } from '../../../support/webrtc/video-frames.ts';
import { createSimulatedLink } from '../../../support/webrtc/webrtc-simulated-link.ts';

describe('H.265', () => {
  const VPS = '40010c01ffff01600000030090000003000003003c959409';
  /** Written by x265. The first is cropped from 184 lines, and the second has two temporal layers. */
  const SPS = {
    180: '42010101600000030090000003000003003ca00a080c1f3e595952930bc05a020000030002000003003210',
    640: '42010201600000030090000003000003003f0000a00b880281cbe59594aca94985e02d010000030001000003001908',
    1080: '420101016000000300900000030000030078a003c0801107cb965654a4c2f0168080000003008000000c84',
  };
  const heightOf = (hex: string): number => {
    const bytes = Buffer.from(`ff${hex}4201`, 'hex');
    return h265.keyHeight(bytes, 1, bytes.length - 2);
  };
  const sized = (unit: string): string => (unit.length / 2).toString(16).padStart(4, '0') + unit;

  it.each(Object.entries(SPS))('finds a keyframe of %s lines in each kind of packet', (height, sps) => {
    const packets = [sps, `6001${sized(VPS)}${sized(sps)}`, `6201a1${sps.slice(4)}`];
    expect(packets.map(heightOf)).toEqual(packets.map(() => Number(height)));
  });

  it('reads the width', () => {
    const size = { width: 0 };
    h265.keyHeight(Buffer.from(SPS[640], 'hex'), 0, SPS[640].length / 2, size);
    expect(size.width).toBe(360);
  });

  it('finds no keyframe in other packets, and no height in a truncated parameter set', () => {
    const packets = ['', '0201d0', '6201', '620181d0', '620121d0', `6001${sized(VPS)}`, '6001ffff02', SPS[180].slice(0, 30)];
    expect(packets.map(heightOf)).toEqual([-1, -1, -1, -1, -1, -1, -1, 0]);
  });
});

it.each(CODECS)('%s gives the width of a keyframe', (codec) => {
  const [payload] = payloadsOf(codec, { height: 360, bytes: 2_000, number: 0, sinceKey: 0, isLayered: false, baseNumber: 0 });
  const size = { width: 0 };
  expect([VIDEO_PAYLOAD_FORMATS[codec].keyHeight(payload!, 0, payload!.length, size), size.width]).toEqual([360, 640]);
});

describe('telephony audio', () => {
  it.each([
    ['PCMU', 0],
    ['PCMA', 8],
    ['G722', 9],
  ] as const)('sends %s at 64 kbit/s on an 8 kHz clock, also while silent', async (codec, payloadType) => {
    const { publisher, viewer, connect, play, sent } = createSimulatedLink(publishProfileOf({ audio: { codec } }, 'talker'));
    await connect();
    play(5_000);
    publisher.peer.setTalking(false);
    play(5_000);
    expect(new Set(sent.rtp.map((packet) => packet[1]! & 0x7f))).toEqual(new Set([payloadType]));
    expect(new Set(sent.rtp.slice(1).map((packet, at) => (packet.readInt32BE(4) - sent.rtp[at]!.readInt32BE(4)) | 0))).toEqual(
      new Set([160]),
    );
    expect([viewer.of('bitrate audio')[1], viewer.share('lost audio'), viewer.troubles]).toEqual([64_000, 0, []]);
    if (codec === 'G722') return;
    const peaks = [sent.rtp[1]!, sent.rtp.at(-5)!].map((packet) => Math.max(...decodeG711(codec, packet.subarray(-160, -20))));
    expect(peaks.map((peak) => Math.round(peak / 1_000))).toEqual([3, 0]);
    expect(viewer.of('rtp_delay audio')[0]).toBeGreaterThanOrEqual(20);
  });

  it.each([
    ['opus if the server accepts it at all', '0 8 111', 111],
    ['G.711 if the server accepts nothing else', '8', 8],
  ])('by default sends %s', async (_, formats, payloadType) => {
    const { connect, play, sent } = createSimulatedLink(PUBLISH_PROFILES.audio);
    await connect((sdp) => sdp.replace(/(m=audio 9 \S+) .*/, `$1 ${formats}`));
    play(100);
    expect(sent.rtp[0]![1]! & 0x7f).toBe(payloadType);
  });
});

describe('without a common codec', () => {
  const h264 = publishProfileOf({ video: { codec: 'H264' } }, 'camera-360p');

  it('a stream that cannot be received is an error of the generator', async () => {
    const { publisher, viewer } = createSimulatedLink(publishProfileOf({ audio: { codec: 'opus' } }, 'camera-360p'));
    await viewer.peer.answer((await publisher.peer.offer())!.replace('opus/48000', 'L16/48000'));
    expect(viewer.details).toEqual([
      "generator: the generator cannot receive the server's audio (L16): have the server send one of opus, G722, PCMU, PCMA",
    ]);
  });

  it("the server's list of codecs gives the remedy", async () => {
    const { publisher, connect } = createSimulatedLink(h264);
    await connect((sdp) => sdp.replace(/(m=video 9 \S+) .*/, '$1 100'));
    expect(publisher.details).toEqual([expect.stringMatching(/^generator: .*\(H264\), only VP9: set publish.video.codec: VP9/)]);
  });

  it('a track that the server declines without a list is an error of the target, with a hint', async () => {
    const { publisher, viewer } = createSimulatedLink(h264);
    publisher.peer.applyAnswer((await viewer.peer.answer((await publisher.peer.offer())!))!.replace('m=video 9', 'm=video 0'));
    expect(publisher.details).toEqual([expect.stringMatching(/^target: .*if it needs VP8 or VP9 or AV1, set publish.video.codec/)]);
  });
});
