// Tests a phone that sends a video file to SIPp: keyframe requests, and peers that cannot receive the file.

import { describe, expect, it } from 'vitest';
import { clipFolder } from '../../support/media/clip-files.ts';
import { openVideoSocket, startEndpoint, startSippVideoPeer } from '../../support/media/video-peers.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf } from '../../support/swarm/worker-harness.ts';

const { folder } = clipFolder();
const POLL = { timeout: 20_000 };

async function call(videoLines: readonly string[]) {
  const media = { video: { file: 'builtin', codec: 'H264' }, firstPacketTimeout: '1m' };
  return startEndpoint('sip', { ...(await startSippVideoPeer(videoLines)), media }, folder);
}

const sipp = needs('sipp');
describe.skipIf(sipp.isMissing)(sipp.title('a video file'), () => {
  it('is sent in the mode of the answer, and requests in INFO, PLI and FIR are counted', async () => {
    const formats = new Set<string>();
    const peer = await openVideoSocket((packet) => formats.add(`${(packet[1] as number) & 0x7f} ${((packet[12] as number) & 0x1f) < 24}`));
    const harness = await call([`m=video ${peer.port} RTP/AVP 100`, 'a=rtpmap:100 H264/90000', 'a=rtcp-mux']);
    await peer.requestKeyframe('pli');
    await peer.requestKeyframe('fir');
    await expect.poll(() => counterOf(harness.metric('sip_rtp_keyframe_requests', { media: 'video' })), POLL).toBe(3);
    expect([[...formats], harness.errors()]).toEqual([['100 true'], []]);
  });

  it.each([
    ['generator media-file-unsendable', 'but the peer accepts 396', 'H264/90000\na=fmtp:97 packetization-mode=1;profile-level-id=42800d'],
    ['generator media-file-unsendable', 'accepts no video for builtin (H264, 640x360)', 'VP8/90000'],
    ['target media-file-declined', 'accepts no video for builtin (H264, 640x360)', null],
  ])('gives %s: %s', async (error, detail, format) => {
    const { port } = await openVideoSocket();
    const harness = await call(format === null ? ['m=video 0 RTP/AVP 97'] : [`m=video ${port} RTP/AVP 97`, `a=rtpmap:97 ${format}`]);
    await expect.poll(() => harness.errors().map(({ side, cause }) => `${side} ${cause}`), POLL).toEqual([error]);
    expect(JSON.stringify(harness.errors())).toContain(detail);
  });
});
