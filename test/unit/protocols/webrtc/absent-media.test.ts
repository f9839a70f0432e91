// Tests tracks that a server declines or pauses, and the default candidate, without which SIP servers decline to send.

import { expect, it } from 'vitest';
import { type RtcDescription, readRtcDescription, writeRtcDescription } from '../../../../node/protocols/media/sdp/sdp-webrtc.ts';
import { PUBLISH_PROFILES } from '../../../../node/protocols/webrtc/profiles.ts';
import { createSimulatedLink } from '../../../support/webrtc/webrtc-simulated-link.ts';

const CAMERA = PUBLISH_PROFILES['camera-360p'];

it.each([
  [[], '9', 'IP4 0.0.0.0'],
  [['tcp 1 10.0.0.1 9 typ host', 'udp 2 fd00::1 4000 typ host'], '4000', 'IP6 fd00::1'],
  [['udp 2 10.0.0.1 4000 typ host', 'udp 1 192.0.2.1 5000 typ relay'], '5000', 'IP4 192.0.2.1'],
])('the default candidate of %j has port %s', async (lines, port, address) => {
  const offer = readRtcDescription((await createSimulatedLink(CAMERA).publisher.peer.offer())!) as RtcDescription;
  const sdp = writeRtcDescription({ ...offer, candidates: lines.map((line) => `candidate:1 1 ${line}`) }, 1, 1);
  expect(sdp.match(/(?<=^m=\w+ )\d+|(?<=^c=IN ).*/gm)).toEqual([port, address, port, address]);
});

it.each([8_000, 20_000])('a published track that the server declines is undelivered once in %i ms', async (durationMs) => {
  const { publisher, connect, play } = createSimulatedLink(CAMERA);
  await connect((sdp) => sdp.replace('m=video 9', 'm=video 0'));
  play(durationMs);
  expect(publisher.account.end()).toMatchObject({ 'audio-out': { outcomes: ['delivered'] }, 'video-out': { outcomes: ['never'] } });
});

it('a published track is delivered if a later offer accepts it', async () => {
  const { publisher, viewer, connect, play } = createSimulatedLink(CAMERA);
  await connect((sdp) => sdp.replace(/(?<=m=video.*)a=recvonly/s, 'a=inactive'));
  play(1_500);
  viewer.peer.applyAnswer((await publisher.peer.answer((await viewer.peer.offer())!))!);
  play(12_000);
  expect(publisher.troubles).toEqual(['sdp-refused']);
  expect(publisher.account.end()['video-out']?.outcomes).toEqual(['delivered']);
});

it.each([
  ['optional', 'resumes', false],
  ['may-end', 'stays away', false],
  ['may-end', 'resumes', true],
] as const)('paused video that is declared as %s and %s counts as frozen: %s', async (policy, sequel, isFrozen) => {
  const { publisher, viewer, connect, play } = createSimulatedLink(CAMERA, undefined, 0, { 'video-in': policy });
  await connect();
  for (const isSent of [true, false, sequel === 'resumes']) {
    publisher.peer.setLayerWanted(0, isSent);
    play(8_000);
  }
  expect([viewer.troubles, viewer.sum('lost video')]).toEqual([[], 0]);
  expect([viewer.sum('frozen') > 0, Math.min(...viewer.of('video_score')) < 4]).toEqual([isFrozen, isFrozen]);
});
