// Tests the limits of an outgoing H.264 channel, which decide whether a media file can be sent on it (H.241).

import { expect, it } from 'vitest';
import { dataTypeOf, H264, h245FormatsOf, readH245Formats } from '../../../../../node/protocols/h323/control/formats.ts';
import { OutgoingChannel } from '../../../../../node/protocols/h323/control/outgoing-channel.ts';
import type { H245Context } from '../../../../../node/protocols/h323/control/session-context.ts';

const address = { host: '127.0.0.1', port: 5004 };
const video = { codecs: ['H264'], bitsPerSecond: 500_000, rtp: address, rtcp: address };

it.each([
  [{ size: 71 }, true, { isSingleNalUnit: false, macroblocksMax: 3600 }],
  [{ size: 43 }, false, { isSingleNalUnit: true, macroblocksMax: 396 }],
  [{ size: 43, customFrameSize: 15 }, false, { isSingleNalUnit: true, macroblocksMax: 3840 }],
])('a capability of %j with non-interleaved mode %s gives %j', (capability, isNonInterleaved, limits) => {
  const [format] = readH245Formats(dataTypeOf({ kind: 'video', codec: H264, bitsPerSecond: 500_000, ...capability }));
  const sender = new OutgoingChannel({ init: { media: { video } }, emitChannels() {} } as unknown as H245Context, 'video');
  sender.adopt({ number: 1, isReverse: false, format: format!, sessionId: 2, payloadType: 97, isNonInterleaved, rtp: address, rtcp: null });
  expect(sender.channel(null)?.limits).toEqual(limits);
});

it("the signaled level is the file's, but at least 3.1", () => {
  expect([undefined, 13, 40].map((h264Level) => h245FormatsOf('video', { ...video, h264Level })[0]?.size)).toEqual([71, 71, 85]);
});
