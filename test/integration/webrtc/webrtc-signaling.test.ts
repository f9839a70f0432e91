// Tests the signaling protocols of the `webrtc` endpoint type against mock servers, with real peer connections on
// loopback: the messages they send, and what happens to a participant whose server misbehaves. Tests against a real
// Janus are in webrtc-janus.test.ts.

import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DisconnectReason } from '@livekit/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { sdpAttributeValues, sdpFragmentOf } from '../../../node/endpoints/webrtc/http-fields.ts';
import { TcpBase } from '../../../node/protocols/webrtc/link/tcp-base.ts';
import { PUBLISH_PROFILES } from '../../../node/protocols/webrtc/profiles.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { requestText } from '../../support/request-body.ts';
import { until } from '../../support/until.ts';
import { API, LivekitRoom } from '../../support/webrtc/livekit-room.ts';
import { passiveCandidate } from '../../support/webrtc/tcp-bridge.ts';
import { behaviorFromManual, startParticipants } from '../../support/webrtc/webrtc-participants.ts';
import { openServerPeers } from '../../support/webrtc/webrtc-server.ts';

interface ReceivedRequest {
  /** Method and path. */
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}
type Reply = [status: number, headers?: OutgoingHttpHeaders, body?: string | null];

async function serve(reply: (requests: ReceivedRequest) => Reply | Promise<Reply>, onSocket: (socket: WebSocket) => unknown = () => {}) {
  const requests: ReceivedRequest[] = [];
  const server = createServer(async (request, response) => {
    const entry = { line: `${request.method} ${request.url}`, headers: request.headers, body: await requestText(request) };
    requests.push(entry);
    const [status, headers, body] = await reply(entry);
    response.writeHead(status, { ...headers, connection: 'close' }).end(body);
  });
  new WebSocketServer({ server }).on('connection', onSocket);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const stop = (): void => server.close().closeAllConnections();
  onTestFinished(stop);
  const authority = `//127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url: `http:${authority}`, socketUrl: `ws:${authority}`, asked: requests, stop, lines: () => requests.map(({ line }) => line) };
}

function serverPeers() {
  const peers = openServerPeers();
  onTestFinished(peers.close);
  return peers;
}

const SILENT = { sends: PUBLISH_PROFILES.viewer };
const SESSION = { location: '/session' };

describe('WHIP and WHEP', () => {
  it('follow a redirect with the token, trickle, restart and leave', async () => {
    const peer = serverPeers().open(SILENT);
    let offer = '';
    const edge = await serve(async ({ line, headers, body }) => {
      if (line === 'POST /edge/a') {
        offer = body;
        return [201, { location: 'session', etag: '"1"' }, await peer.answer(offer)];
      }
      if (headers['if-match'] !== '"*"') return [204];
      const renewed = offer.replace(/(ice-ufrag|ice-pwd):.*/g, (_, name) => `${name}:${sdpAttributeValues(body, name)[0]}`);
      return [200, { etag: '"2"' }, sdpFragmentOf((await peer.answer(renewed)) ?? '')];
    });
    const front = await serve(({ line }) =>
      line === 'POST /whip' ? [307, { location: `${edge.url}/edge/a` }] : [200, {}, '{"token":"t"}'],
    );
    const participants = await startParticipants({
      before: [{ url: `${front.url}/login`, captures: { token: '$.token' } }],
      whip: { url: `${front.url}/whip`, token: '${captured.token}' },
      publish: 'audio',
      ice: { trickle: true, restartEvery: '500ms' },
      after: [{ url: `${front.url}/logout` }],
    });
    const hasTrickled = (tag: string) =>
      edge.asked.some(({ headers, body }) => headers['if-match'] === tag && body.includes('a=candidate:'));
    await participants.waitUntil(
      'there is a second path',
      () => participants.sum('paths') >= 2 && hasTrickled('"1"') && hasTrickled('"2"'),
    );
    await participants.leaveCleanly();
    expect(offer).not.toContain('a=candidate');
    expect(front.lines()).toEqual(['POST /login', 'POST /whip', 'POST /logout']);
    expect(new Set(edge.lines())).toEqual(new Set(['POST /edge/a', 'PATCH /edge/session', 'DELETE /edge/session']));
    expect(new Set(edge.asked.map(({ headers }) => headers.authorization))).toEqual(new Set(['Bearer t']));
  });

  it("answer a server's offer", async () => {
    const peer = serverPeers().open();
    const { url } = await serve(async ({ line, body }) => {
      if (line === 'PATCH /session') peer.applyAnswer(body);
      return line === 'POST /' ? [406, SESSION, await peer.offer()] : [204];
    });
    const participants = await startParticipants({ whep: { url } });
    await participants.waitUntilJoined();
    await participants.leaveCleanly();
  });

  it('request relays, and use the one that is a target', async () => {
    const link = ['127.0.0.2', '127.0.0.1'].map((host) => `<turn:${host}:1?transport=tcp>; rel="ice-server"; username=u; credential=p`);
    const server = await serve(() => [204, { link }]);
    const participants = await startParticipants({ whep: { url: server.url }, ice: { relayOnly: true } });
    await participants.ended();
    expect([server.lines(), participants.causes(), participants.broken]).toEqual([['OPTIONS /'], ['turn-connect-refused'], []]);
  });

  it.each<[string, Reply]>([
    ['status-401', [401]],
    ['garbage', [200, {}, '<html>']],
    ['no-location', [201, {}, 'v=0']],
    ['redirect-limit', [307, { location: '/' }]],
    ['redirect-refused', [307, { location: 'http://127.0.0.2:1/' }]],
  ])('report %s', async (cause, reply) => {
    const participants = await startParticipants({ whep: { url: (await serve(() => reply)).url } });
    await participants.ended();
    expect([participants.causes(), participants.broken, participants.values('join_failed')]).toEqual([[cause], [], [1]]);
  });

  it.each([
    [204, 'restart-refused', 0],
    [503, 'restart-refused', 0],
    [404, 'status-404', 1],
  ])('a restart that gets status %i fails with %s and drops %i', async (status, cause, dropped) => {
    const peer = serverPeers().open();
    const { url } = await serve(async ({ line, body }) =>
      line === 'POST /' ? [201, SESSION, await peer.answer(body)] : [line === 'PATCH /session' ? status : 200],
    );
    const participants = await startParticipants({ whep: { url }, subscribe: { only: 'audio' }, ice: { restartEvery: '100ms' } });
    await until('the failure is reported', () => participants.failures.length > 0);
    const packets = participants.sum('packets_received');
    if (dropped === 0) await until('media continues', () => participants.sum('packets_received') > packets + 10);
    await participants.leave();
    expect([participants.causes(), participants.values('dropped')]).toEqual([[cause], [dropped]]);
  });

  it.each([
    ['v=0\r\n', 'sdp-garbage'],
    ['', 'garbage'],
  ])('delete a session whose description is %j', async (body, cause) => {
    const server = await serve(() => [201, SESSION, body]);
    const participants = await startParticipants({ whep: { url: server.url } });
    await participants.ended();
    expect([participants.causes(), server.lines()]).toEqual([[cause], ['POST /', 'DELETE /session']]);
  });
});

describe('a participant', () => {
  it('that only watches has not joined without media, however soon it leaves', async () => {
    const peer = serverPeers().open(SILENT);
    const { url } = await serve(async ({ body }) => (body === '' ? [200] : [201, SESSION, await peer.answer(body)]));
    const participants = await startParticipants({ whep: { url } });
    await participants.waitForSamples('join');
    await participants.leave();
    expect([participants.joined(), participants.failures]).toEqual([0, [expect.stringMatching(/^not-joined: no media for/)]]);
    expect(participants.sum('unconnected')).toBe(0);
  });

  it.each([
    [{}, 1],
    [{ transport: 'tcp' }, 0],
  ])('with ice %j names a refused TCP port if it leaves before the timeout', async (ice, unconnected) => {
    const onTcpError = vi.spyOn(TcpBase.prototype, 'onError');
    onTestFinished(() => onTcpError.mockRestore());
    const peer = serverPeers().open(SILENT);
    const closed = passiveCandidate('127.0.0.1', await freePort());
    const answerTo = async (offer: string) =>
      (await peer.answer(offer.replace(/a=candidate:.*\r\n/g, '')))?.replace(/candidate:.*/g, closed);
    const { url } = await serve(async ({ body }) => (body === '' ? [200] : [201, SESSION, await answerTo(body)]));
    const participants = await startParticipants({ whep: { url }, ice });
    await until('the port has refused the connection', () => onTcpError.mock.calls.length > 0);
    await participants.leave();
    expect([participants.causes(), participants.sum('unconnected')]).toEqual([['ice-connect-refused'], unconnected]);
  });

  it('counts as joined when its teardown gets a late error response, and closes its media without waiting', async () => {
    const hungUp = Promise.withResolvers<Reply>();
    const peer = serverPeers().open({ onFailed: () => hungUp.resolve([500]) });
    const { url } = await serve(async ({ body }) => (body === '' ? hungUp.promise : [201, SESSION, await peer.answer(body)]));
    const participants = await startParticipants({ whep: { url } });
    await participants.waitUntilJoined();
    await participants.leave();
    expect([participants.joined(), participants.causes(), participants.values('dropped')]).toEqual([1, ['status-500'], [0]]);
  });

  it('reconnects after a drop, and counts as dropped when the server is gone at teardown', async () => {
    const peers = serverPeers();
    const [first, second] = [peers.open(), peers.open()];
    const unused = [first, second];
    const server = await serve(async ({ body }) => (body === '' ? [200] : [201, SESSION, (await unused.shift()?.answer(body)) ?? null]));
    const participants = await startParticipants({ whep: { url: server.url }, reconnect: { attempts: 1, wait: '10ms' } });
    await participants.waitUntilJoined();
    first.close();
    await until('it has rejoined', () => participants.values('join_failed').length === 2);
    expect([participants.joined(), participants.causes(), participants.values('join_failed')]).toEqual([1, ['dtls-closed'], [0, 0]]);
    server.stop();
    await participants.leave();
    expect([participants.joined(), participants.values('dropped')]).toEqual([0, [1, 1]]);
  });
});

describe('custom', () => {
  it("answers every offer on a second connection, as in the manual's example", async () => {
    const peers = serverPeers();
    const [receivingPeer, sendingPeer] = [peers.open(SILENT), peers.open()];
    const received: string[] = [];
    const server = await serve(
      async ({ body }) => [200, {}, await receivingPeer.answer(body)],
      async (socket) => {
        const offer = async () => socket.send(JSON.stringify({ offer: await sendingPeer.offer() }));
        socket.on('message', (data) => {
          const { answer } = JSON.parse(String(data));
          if (answer !== undefined) sendingPeer.applyAnswer(answer);
          if (received.push(answer === undefined ? 'candidate' : 'answer') === 2) void offer();
        });
        await offer();
      },
    );
    const participants = await startParticipants({
      ...behaviorFromManual('peer: second', { api: server.url, rooms: server.socketUrl }),
      publish: 'audio',
    });
    await participants.waitUntilJoined();
    await participants.waitForSamples('first_packet');
    await expect.poll(() => received).toEqual(['answer', 'candidate', 'answer']);
    await participants.leaveCleanly();
    expect(server.asked[0]?.headers['content-type']).toBe('application/sdp');
  });

  it('matches a message that arrived before its step, keeps text as text, and quotes a rejection', async () => {
    const { socketUrl } = await serve(
      () => [404],
      (socket) => {
        socket.send('42{"id":"a\\"b"}');
        socket.send('ready');
        socket.on('message', (data) => socket.send(`full for ${JSON.parse(String(data)).id}`));
      },
    );
    const steps = [
      { until: { equals: 'ready' } },
      { until: { json: '$.id' }, captures: { id: '$.id' } },
      { name: 'join', json: { id: '${captured.id}' }, until: { equals: 'in' } },
    ];
    const participants = await startParticipants({ custom: { socket: { url: socketUrl }, steps, failWhen: { contains: 'full' } } });
    await participants.ended();
    expect([participants.failures, participants.values('req_failed:join')]).toEqual([['refused: the server sent full for a"b'], [1]]);
  });
});

it.each([
  ['janus-403', '{"janus":"error","transaction":"1","error":{"code":403,"reason":"Unauthorized"}}'],
  ['garbage', '{"janus":"success","transaction":"1"}'],
  ['garbage', '{"janus":"event","plugindata":{"data":{"publishers":[null]}}}'],
  ['hung-up', '{"janus":"timeout"}'],
])('janus reports %s for %s', async (cause, message) => {
  const { socketUrl } = await serve(
    () => [404],
    (socket) => socket.on('message', () => socket.send(message)),
  );
  const participants = await startParticipants({ janus: { url: socketUrl, plugin: 'echotest' } });
  await participants.ended();
  expect([participants.causes(), participants.broken]).toEqual([[cause], []]);
});

it('livekit: participants with the right secret meet until the server disconnects them', async () => {
  const room = new LivekitRoom('127.0.0.1');
  await room.listen();
  onTestFinished(() => room.close());
  const livekit = { url: room.url, ...API, room: 'room' };
  const unauthorized = await startParticipants({ livekit: { ...livekit, apiSecret: 'wrong' } });
  await unauthorized.ended();
  expect(unauthorized.causes()).toEqual(['status-401']);

  const publish = { video: { rate: '200kbit', frameRate: 10, adaptive: false } };
  const camera = await startParticipants({ livekit, publish, data: { rate: 10 } }, 1, 'camera');
  const viewer = await startParticipants({ livekit, publish: 'viewer', subscribe: { layer: 'medium' }, data: { rate: 0 } }, 1, 'viewer');
  await viewer.waitForSamples('data_delivery');
  await viewer.waitForSamples('first_key_frame');
  // A muted track has ended and starts again when unmuted, so the gap is not a freeze.
  const { info } = room.participants.get('camera-0') ?? expect.fail('no camera');
  for (const isMuted of [true, false]) {
    for (const track of info.tracks) track.muted = isMuted;
    room.participants.get('viewer-0')?.send({ case: 'update', value: { participants: [info] } });
  }
  await viewer.waitForSamples('first_key_frame', 2);
  await viewer.leaveCleanly();
  const requests = room.participants.get('viewer-0')?.requests;
  expect(requests?.find((entry) => entry.case === 'trackSetting')?.value).toMatchObject({ quality: 1 });
  expect(requests?.at(-1)?.case).toBe('leave');
  room.participants.get('camera-0')?.send({ case: 'leave', value: { reason: DisconnectReason.ROOM_DELETED } });
  await camera.ended();
  expect([camera.joined(), camera.failures]).toEqual([0, ['hung-up: LiveKit disconnected the participant: ROOM_DELETED']]);
});
