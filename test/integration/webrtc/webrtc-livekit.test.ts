// Tests the LiveKit signaling against the behaviors of the real server that the mock reproduces.

import { DisconnectReason, ParticipantInfo_State, VideoQuality } from '@livekit/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { credentialsIn } from '../../../node/base/secrets.ts';
import { livekitTraceText, parseOfferParticipants } from '../../../node/endpoints/webrtc/signalling/livekit/messages.ts';
import * as protocol from '../../../node/endpoints/webrtc/signalling/livekit/protocol.ts';
import { createAccessToken } from '../../../node/endpoints/webrtc/signalling/livekit/token.ts';
import { until } from '../../support/until.ts';
import { API, LivekitRoom } from '../../support/webrtc/livekit-room.ts';
import { startTcpBridge } from '../../support/webrtc/tcp-bridge.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

const video = { rate: '200kbit', frameRate: 10, adaptive: false };

async function openRoom() {
  const room = new LivekitRoom('127.0.0.1');
  await room.listen();
  onTestFinished(() => room.close());
  const sessionOf = (identity: string) => room.participants.get(identity) ?? expect.fail(`${identity} has not joined`);
  return { room, sessionOf, livekit: { url: room.url, ...API, room: 'room' } };
}

it('follows a publisher that rejoins with a refreshed token, although its old session is never reported as ended', async () => {
  const { room, sessionOf, livekit } = await openRoom();
  const token = createAccessToken({ ...API, identity: 'camera', room: 'room', canSubscribe: true }, wallNowMs() - 60_000);
  const reconnect = { attempts: 1, wait: '10ms' };
  const camera = await startParticipants({ livekit: { url: room.url, token }, publish: { video }, reconnect }, 1, 'camera');
  const viewer = await startParticipants({ livekit, publish: 'viewer', subscribe: { publishers: 1 } }, 1, 'viewer');
  await viewer.waitForSamples('first_key_frame');
  const old = sessionOf('camera');
  room.expiredTokens.add(token);
  camera.running[0]?.cut();
  await viewer.waitForSamples('first_key_frame', 2);
  expect([camera.causes(), sessionOf('camera') === old]).toEqual([['cut'], false]);

  // Neither a late report about the old session nor an outdated one about the new session ends the subscription.
  const { sid, identity } = sessionOf('camera').info;
  const participants = [
    { sid: old.info.sid, identity, state: ParticipantInfo_State.DISCONNECTED },
    { sid, identity, version: 0, state: ParticipantInfo_State.ACTIVE },
    sessionOf('camera').info,
  ];
  for (const participant of participants) sessionOf('viewer-0').send({ case: 'update', value: { participants: [participant] } });
  const subscriptions = () => sessionOf('viewer-0').requests.filter((request) => request.case === 'subscription').length;
  const before = subscriptions();
  await viewer.waitForSamples('req_duration:keep alive', viewer.values('req_duration:keep alive').length + 1);
  await viewer.leaveCleanly();
  expect(subscriptions()).toBe(before);
});

it('returns to the original token if the refreshed one has expired during an outage', async () => {
  const { room, sessionOf } = await openRoom();
  const token = createAccessToken({ ...API, identity: 'camera', room: 'room', canSubscribe: true }, wallNowMs() - 60_000);
  const camera = await startParticipants({ livekit: { url: room.url, token }, publish: 'audio', reconnect: { attempts: 2, wait: '10ms' } });
  await camera.waitUntilJoined();
  room.expiredTokens.add(sessionOf('camera').refreshedToken);
  camera.running[0]?.cut();
  await until('it has joined again or failed twice', () => room.sessions === 2 || camera.failures.length === 3);
  expect([room.sessions, camera.causes()]).toEqual([2, ['cut', expect.stringMatching(/-401$/)]]);
});

it('traces messages as JSON, so that the credentials in them are masked', () => {
  const iceServers = [{ urls: ['turns:turn.example.com:443'], username: 'a'.repeat(60), credential: 'b'.repeat(43) }];
  const join = new protocol.SignalResponse({ message: { case: 'join', value: { iceServers } } }).toBinary();
  expect(credentialsIn(livekitTraceText(protocol, join, 'received'))).toEqual(['b'.repeat(43)]);
});

it('returns over TCP when the server offers nothing else after an outage', async () => {
  const { room, sessionOf, livekit } = await openRoom();
  const camera = await startParticipants({ livekit, publish: { video }, reconnect: { attempts: 1, wait: '10ms' } }, 1, 'camera');
  const viewer = await startParticipants({ livekit, publish: 'viewer' }, 1, 'viewer');
  await viewer.waitForSamples('first_key_frame');
  const bridges = [await startTcpBridge(), await startTcpBridge()];
  room.fallbacks.set('camera-0', { bridges });
  sessionOf('camera-0').send({ case: 'leave', value: { reason: DisconnectReason.STATE_MISMATCH, canReconnect: true } });
  await viewer.waitForSamples('first_key_frame', 2);
  expect([camera.causes(), bridges.map(({ connections }) => connections.length)]).toEqual([['hung-up'], [1, 1]]);
});

it('names the relay that the server forces, if it is not among the targets', async () => {
  const { room, livekit } = await openRoom();
  room.fallbacks.set('camera-0', { relayUrl: 'turns:127.0.0.2:443?transport=tcp' });
  const camera = await startParticipants({ livekit, publish: 'audio' }, 1, 'camera');
  await camera.ended();
  expect([camera.failures, camera.broken]).toEqual([[], [expect.stringMatching(/turn-not-admitted.*127\.0\.0\.2:443/)]]);
});

it.each([
  { dynacast: undefined, sending: [true, true, true] },
  { dynacast: true, sending: [true, false, false] },
])('publishes three layers of VP9, and with dynacast $dynacast keeps sending $sending', async ({ dynacast, sending }) => {
  const { sessionOf, livekit } = await openRoom();
  const publish = { profile: 'camera-720p-simulcast', video: { codec: 'VP9', adaptive: false } };
  const camera = await startParticipants({ livekit: { ...livekit, dynacast }, publish }, 1, 'camera');
  const viewer = await startParticipants({ livekit, publish: 'viewer', subscribe: { layer: 'low' } }, 1, 'viewer');
  await viewer.waitForSamples('first_key_frame');
  const session = sessionOf('camera-0');
  await until('all layers arrive', () => session.videoLayers.length === 3);
  expect(session.videoLayers).toEqual([0, 1, 2]);

  session.sendSubscribedQualities();
  await camera.waitForSamples('req_duration:keep alive', camera.values('req_duration:keep alive').length + 1);
  const packets = () => [0, 1, 2].map((layer) => session.packetsByLayer[layer] as number);
  const awaitLowestLayer = (count = (packets()[0] as number) + 5) =>
    until('the lowest layer arrives', () => (packets()[0] as number) > count);
  await awaitLowestLayer();
  const before = packets();
  await awaitLowestLayer();
  expect(packets().map((count, layer) => count > (before[layer] as number))).toEqual(sending);
});

it('announces a single layer as the highest quality', async () => {
  const { sessionOf, livekit } = await openRoom();
  const camera = await startParticipants({ livekit, publish: { profile: 'camera-360p', video } }, 1, 'camera');
  await camera.waitUntilJoined();
  const tracks = sessionOf('camera-0').requests.flatMap((request) => (request.case === 'addTrack' ? [request.value] : []));
  expect(tracks.flatMap(({ layers }) => layers.map(({ quality }) => quality))).toEqual([VideoQuality.HIGH]);
});

it.each(['a=msid:PA_a|TR_b TR_b', 'a=msid:PA_a|camera TR_b', 'a=ssrc:1 msid:PA_a|screen-2 TR_b', 'a=msid:PA_a TR_b'])(
  'finds the participant and the track in %s',
  (line) => {
    const offer = `v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:1\r\n${line}\r\n`;
    expect(parseOfferParticipants(offer)).toEqual([{ mid: '1', sid: 'PA_a', trackSid: 'TR_b' }]);
  },
);
