// Checks the rule for usable video against ffmpeg, which depacketizes and decodes the same RTP packets after the same losses.

import { createSocket } from 'node:dgram';
import { describe, expect, it, type TestContext } from 'vitest';
import { createRng } from '../../../node/base/rng.ts';
import { clipScript } from '../../../node/protocols/media/sources-clips.ts';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort, isUdpPortTaken } from '../../../tools/lab/ports.ts';
import { clipFolder } from '../../support/media/clip-files.ts';
import { packetsOf, receiveVideo } from '../../support/media/received-video.ts';
import { HOST } from '../../support/media/video-peers.ts';
import { needs } from '../../support/prerequisites.ts';

const { folder, load, write, picturesOf } = clipFolder();
const LOOPS = 12;
const RTCP_BYE = Uint8Array.of(0x81, 203, 0, 1, 0, 0, 0, 1);

/** Returns the hash of each picture that ffmpeg outputs, by its RTP timestamp. */
async function decodeWithFfmpeg(codec: string, packets: readonly Uint8Array[], test: TestContext): Promise<Map<number, string>> {
  const port = await freePort();
  const media = [`m=video ${port} RTP/AVP 96`, `a=rtpmap:96 ${codec}/90000`, 'a=fmtp:96 packetization-mode=1'];
  const sdp = write(`${port}.sdp`, ['v=0', `o=- 1 1 IN IP4 ${HOST}`, 's=-', `c=IN IP4 ${HOST}`, 't=0 0', ...media, ''].join('\r\n'));
  const input = `-protocol_whitelist file,udp,rtp -localaddr ${HOST} -buffer_size 4000000 -reorder_queue_size 0 -analyzeduration 1M -i ${sdp}`;
  const output = '-copyts -fps_mode passthrough -enc_time_base 1:90000 -f framemd5 -';
  const ffmpeg = startDaemon('ffmpeg', `-nostdin -v quiet -max_error_rate 1 -threads 1 ${input} ${output}`.split(' '), folder);
  const socket = createSocket('udp4');
  test.onTestFinished(ffmpeg.stop);
  test.onTestFinished(() => void socket.close());
  await whenReady(ffmpeg, () => isUdpPortTaken(port));
  // ffmpeg takes a first timestamp of 0 for none.
  const shifted = packets.map((packet) => Buffer.from(packet));
  for (const packet of shifted) packet.writeUInt32BE(packet.readUInt32BE(4) + 1, 4);
  for (const packet of [...shifted, RTCP_BYE]) {
    await new Promise((resolve) => socket.send(packet, port, HOST, resolve));
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  await ffmpeg.ended;
  return new Map([...ffmpeg.output().matchAll(/^0, +\d+, +(\d+),.* ([0-9a-f]{32})$/gm)].map(([, ticks, hash]) => [Number(ticks), hash!]));
}

const ffmpeg = needs('ffmpeg');
describe.skipIf(ffmpeg.isMissing)(ffmpeg.title('the frames that count'), { timeout: 60_000 }, () => {
  it.concurrent.for([
    ['H264', 0.02],
    ['H264', 0.15],
    ['VP8', 0.02],
    ['VP8', 0.15],
  ] as const)('are those that ffmpeg decodes correctly from %s with a loss of %d', async ([codec, loss], test) => {
    const clip = load('builtin', { codecs: [codec], height: 180 });
    const script = clipScript(clip)!;
    const originals = picturesOf(clip);
    const rng = createRng(1);
    const sent = packetsOf(script, LOOPS);
    // ffmpeg needs the first loop to find the format, and may leave out the end of the last.
    const isLossy = (timestamp: number): boolean => timestamp >= script.cycleTicks && timestamp < (LOOPS - 1) * script.cycleTicks;
    const arrived = sent.filter(({ timestamp }) => !isLossy(timestamp) || rng.float() >= loss);
    const shown = receiveVideo(codec, arrived).shown.filter(isLossy);
    const pictures = await decodeWithFfmpeg(
      codec,
      arrived.map(({ bytes }) => bytes),
      test,
    );

    const timestamps = [...new Set(sent.map(({ timestamp }) => timestamp))];
    const correct = timestamps.filter((each, index) => isLossy(each) && pictures.get(each) === originals[index % originals.length]);
    expect(shown).toEqual(correct);
    expect(shown.length).toBeLessThan(timestamps.filter(isLossy).length * (1 - loss));
    if (loss < 0.1) expect(shown.length).toBeGreaterThan(originals.length);
  });
});
