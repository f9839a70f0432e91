// Joins LiveKit's official client and ours to one room on the mock server. Each must receive the other's media and
// messages, and both must send the same kinds of requests. The official client runs in its own network namespace.

import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { wallNowMs } from '../../../node/adapters/clock.ts';
import { createAccessToken } from '../../../node/endpoints/webrtc/signalling/livekit/token.ts';
import { startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { createVethLink } from '../../../tools/lab/janus/veth-link.ts';
import { needsVethPair } from '../../support/faults/network-namespace.ts';
import { API, LivekitRoom } from '../../support/webrtc/livekit-room.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

const need = needsVethPair();

it.skipIf(need.isMissing)(need.title("interoperates with LiveKit's official client"), async () => {
  const link = await createVethLink();
  const room = new LivekitRoom(link.localAddress, link.host);
  await room.listen();
  onTestFinished(() => room.close());
  const token = createAccessToken({ ...API, identity: 'real', room: 'room', canSubscribe: true }, wallNowMs());
  const [program, ...args] = link.wrapCommand([
    process.execPath,
    fileURLToPath(new URL('../../support/peers/livekit-client.ts', import.meta.url)),
    room.url,
    token,
  ]);
  const officialClient = startDaemon(program, args);
  onTestFinished(officialClient.stop);
  await whenReady(officialClient, () => officialClient.output().includes('publishes'), 20_000);

  const crowd = await startParticipants({ livekit: { url: room.url, ...API, room: 'room' }, data: { rate: 5 }, ice: { trickle: true } });
  await crowd.waitForSamples('first_key_frame');
  await crowd.waitForSamples('data_rtt');
  await crowd.waitForSamples('req_duration:keep alive');
  await expect.poll(officialClient.output).toContain('sees people-0 in 720 lines');
  await expect.poll(officialClient.output).toContain('hears people-0');
  const requestKindsOf = (identity: string) => new Set(room.participants.get(identity)?.requests.map((request) => request.case));
  expect(requestKindsOf('people-0')).toEqual(requestKindsOf('real'));
  await crowd.leaveCleanly();
});

it('reports a track that is never offered while the other tracks arrive', async () => {
  const room = new LivekitRoom('127.0.0.1');
  await room.listen();
  onTestFinished(() => room.close());
  const livekit = { url: room.url, ...API, room: 'room' };
  await startParticipants({ livekit, publish: 'audio' });
  const viewer = await startParticipants({ livekit: { ...livekit, identity: 'b-${endpoint.id}' }, publish: 'viewer', timeout: '4s' });
  await viewer.waitUntilJoined();
  const participants = [{ sid: 'PA_9', identity: 'other', tracks: [{ sid: 'TR_withheld' }] }];
  room.participants.get('b-people-0')?.send({ case: 'update', value: { participants } });
  await expect
    .poll(() => viewer.failures, { timeout: 20_000 })
    .toEqual(['no-media: subscribed, but no offer of TR_withheld within 4000 ms']);
  await viewer.leave();
  expect(viewer.values('dropped')).toEqual([0]);
});
