// Tests what a video stream of the packet engine sends after a NACK, and how it numbers its pictures.

import { expect, it, onTestFinished } from 'vitest';
import { writeNacks } from '../../../node/protocols/media/codec/rtcp-feedback.ts';
import { videoScript } from '../../../node/protocols/media/sources.ts';
import { createMediaHarness, networkKinds } from '../../support/media/media-harness.ts';
import { HOST, openVideoSocket } from '../../support/media/video-peers.ts';
import { until } from '../../support/until.ts';

it.each(networkKinds)('%s: resends a packet at most twice, and numbers pictures across loops', async (kind) => {
  const harness = createMediaHarness({ kind });
  onTestFinished(harness.close);
  const port = await harness.engine.openPort({ host: HOST, isMuxed: true });
  const packets: Buffer[] = [];
  const peer = await openVideoSocket((packet) => {
    if (packets.push(packet) !== 8) return;
    // The sequence numbers begin at 65,530. The last of these has not been sent.
    const nack = new Uint8Array(32);
    const length = writeNacks(nack, 0, { from: 1, about: 7 }, [65_535, 65_536, 70_000]);
    for (let count = 0; count < 3; count++) peer.socket.send(nack.subarray(0, length), port.rtp.port, HOST);
  });
  const script = videoScript({
    codec: 'VP8',
    bitsPerSecond: 300_000,
    framesPerSecond: 50,
    gop: 5,
    packetBytesMax: 1200,
    hasPictureIds: true,
  });
  harness.stream(port, { host: HOST, port: peer.port }, { script, ssrc: 7, sendPayloadType: 96, receive: null });
  await until('several loops have arrived', () => packets.length >= 60);

  const copies = [...Map.groupBy(packets, (packet) => packet.toString('hex')).values()];
  const repeated = copies.filter(({ length }) => length > 1).map((same) => `${same[0]?.readUInt16BE(2)} x ${same.length}`);
  expect(repeated).toEqual(['65535 x 3', '0 x 3']);
  const timestamps = [...new Set(packets.map((packet) => packet.readUInt32BE(4)))];
  expect(packets.map((packet) => packet.readUInt16BE(14) & 0x7fff)).toEqual(
    packets.map((packet) => timestamps.indexOf(packet.readUInt32BE(4))),
  );
});
