// Tests which video a caller gets from the target, and where its requests for a keyframe go.

import { afterEach, expect, test } from 'vitest';
import { pliOf, writeFir } from '../../../../node/protocols/media/codec/rtcp-feedback.ts';
import { readCompound } from '../../../../node/target/calls/rtcp-response.ts';
import { createTargetSipHarness, establishCall, type TargetSipHarness } from '../../../support/sip/target-sip-harness.ts';
import { rtp, sdpText, senderReport, withSdp } from '../../../support/sip/target-sip-messages.ts';

const VP8_KEYFRAME = [0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x40, 0x01, 0xb4, 0];
const VP8_DELTA_FRAME = [0x10, 0x11, 0, 0];
let target: TargetSipHarness;

afterEach(() => target.close());

/** A caller's number is its SSRC, and the last byte of its packets. */
async function call(number: number, codec = 'VP8') {
  const port = 40_002 + 100 * number;
  const video = [`m=video ${port} RTP/AVP 96`, `a=rtpmap:96 ${codec}/90000`, 'a=rtcp-mux'];
  await establishCall(target, `c${number}`, withSdp(sdpText({ port: port - 2, more: video })));
  const bridgePort = Number(/m=video (\d+)/.exec(target.sent.findLast(({ status }) => status === 200)!.body)?.[1]);
  const address = target.network.address('127.0.0.1', port);
  const deliver = (bytes: Uint8Array) => target.network.deliver(bytes, address, bridgePort);
  const received = () => target.network.sent.filter(({ to }) => to === address).map(({ bytes }) => Buffer.from(bytes));
  let sequence = 1000 * number;
  return {
    send: (frame: number[]) =>
      deliver(rtp({ sequence: sequence++, ssrc: number, payloadType: 96, payload: Uint8Array.of(...frame, number) })),
    skip: () => sequence++,
    sendFeedback: (feedback: Uint8Array) => deliver(Buffer.concat([senderReport(number, 1, 1), feedback])),
    video: () => received().filter((packet) => packet[1] === 96),
    keyframeRequests: () => received().filter((packet) => readCompound(packet)?.keyframeSsrc === number).length,
  };
}

type Caller = Awaited<ReturnType<typeof call>>;

async function startMeeting(switchesVideo: boolean, codecs = ['VP8', 'VP8', 'VP8']): Promise<Caller[]> {
  target = createTargetSipHarness();
  target.meeting.switchesVideo = switchesVideo;
  const callers: Caller[] = [];
  for (const [index, codec] of codecs.entries()) callers.push(await call(index + 1, codec));
  for (const caller of [...callers, ...callers]) caller.send(VP8_KEYFRAME);
  return callers;
}

const senderSeenBy = (caller: Caller): number | undefined => caller.video().at(-1)?.at(-1);

test.each([
  [true, [3, 1, 2]],
  [false, [1, 2, 3]],
])('with switchVideo %s, the callers see %j', async (switchesVideo, senders) => {
  expect((await startMeeting(switchesVideo)).map(senderSeenBy)).toEqual(senders);
});

test('video stays among the callers with its codec', async () => {
  const [first, , third] = await startMeeting(true, ['VP8', 'H264', 'VP8']);
  expect([first!, third!].map(senderSeenBy)).toEqual([3, 1]);
});

test('the viewer of a silent sender gets another one from its next keyframe, in the same stream', async () => {
  const [first, , third] = (await startMeeting(true)) as [Caller, Caller, Caller];
  const requestsBefore = first.keyframeRequests();
  for (let frame = 0; frame < 8; frame++) {
    await target.clock.advance(100);
    for (const caller of [first, third]) caller.send(VP8_DELTA_FRAME);
  }
  expect(senderSeenBy(third)).toBe(2);
  expect(first.keyframeRequests()).toBeGreaterThan(requestsBefore);
  first.send(VP8_KEYFRAME);
  first.skip();
  first.send(VP8_DELTA_FRAME);
  const [before, keyframe, afterLoss] = third.video().slice(-3) as [Buffer, Buffer, Buffer];
  expect([before, keyframe, afterLoss].map((packet) => packet.at(-1))).toEqual([2, 1, 1]);
  expect([keyframe, afterLoss].map((packet) => (packet.readUInt16BE(2) - before.readUInt16BE(2)) & 0xffff)).toEqual([1, 3]);
  expect(keyframe.readUInt32BE(4) - third.video()[0]!.readUInt32BE(4)).toBe(800 * 90);
  expect(keyframe.readUInt32BE(8)).toBe(before.readUInt32BE(8));
});

test.each([
  [true, [2, 0, 0]],
  [false, [0, 2, 0]],
])("with switchVideo %s, the second caller's PLI and FIR reach the sender of its video", async (switchesVideo, requests) => {
  const callers = await startMeeting(switchesVideo);
  const viewer = callers[1]!;
  const before = callers.map((caller) => caller.keyframeRequests());
  const ssrcs = { from: 2, about: viewer.video().at(-1)!.readUInt32BE(8) };
  const fir = new Uint8Array(20);
  writeFir(fir, 0, ssrcs, 1);
  for (const feedback of [pliOf(ssrcs), fir]) viewer.sendFeedback(feedback);
  expect(callers.map((caller, index) => caller.keyframeRequests() - before[index]!)).toEqual(requests);
});
