// Tests Socket.IO's long polling and its upgrade against the real server, with socket.io-client as the reference.

import type { IncomingMessage } from 'node:http';
import { io } from 'socket.io-client';
import { expect, it } from 'vitest';
import { echoBehavior, type MessageServer } from '../../../tools/lab/web/message-server.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { scriptRunner, startRecordingServer } from '../../support/web/script-harness.ts';
import { causesOf, eachGroupHas, serveMessages, socketGroups } from '../../support/web/socket-groups.ts';

const pollingAt = (port: number) => ({ url: `http://127.0.0.1:${port}`, protocol: 'socket.io', transports: ['polling'] });
const runScript = scriptRunner({
  'cases.ts': `export default async function (user) {
    const socket = await user.websocket(user.targets.api, { socketIo: { namespace: '/live', auth: { who: 'ann' } }, transports: ['polling'] });
    await socket.emitWithAck('hello');
    await socket.close();
  }`,
});

/** Collects the kinds of requests, without their random values. */
function watchRequests({ http }: MessageServer): Set<string> {
  const kinds = new Set<string>();
  const note = ({ method, url = '', headers }: IncomingMessage): unknown =>
    kinds.add(`${method} ${url.replace(/\b(t|sid)=[^&]+/g, '$1')} ${headers['content-type'] ?? ''}`);
  http.prependListener('request', note).prependListener('upgrade', note);
  return kinds;
}

it('makes the requests of socket.io-client, and reports later results under the new transport', async () => {
  const server = await serveMessages();
  const requests = watchRequests(server);
  const url = `http://127.0.0.1:${server.port}?room=7`;
  const reference = io(url);
  await until('the reference has upgraded', () => reference.connected && reference.io.engine.transport.name === 'websocket');
  reference.close();
  const expected = [...requests].sort();
  requests.clear();

  const steps = [{ name: 'step', json: ['step'], until: { json: '$[0]', equals: 'step' }, think: '20ms', repeat: 'until leave' }];
  const worker = await socketGroups({ users: { ...echoBehavior('socketio-upgrade', server.port, 200), url, steps } });
  await worker.runUntil(() => ['ws_rtt', 'ws_step_duration'].every((name) => eachGroupHas(3, name, { transport: 'websocket' })(worker)));
  expect(worker.errors()).toEqual([]);
  expect([...requests].sort()).toEqual(expected);
  expect(counterOf(worker.metric('ws_sessions', { transport: 'polling' }))).toBe(1);
  expect(counterOf(worker.metric('ws_upgrades', { transport: 'websocket' }))).toBe(1);
});

it.each(['socketio-polling', 'socketio-upgrade'] as const)('%s: keeps the order, respects maxPayload, and closes last', async (name) => {
  // The server would fail when it echoes to a socket that is closing.
  const server = await serveMessages({ onMessage() {}, socketIo: { maxHttpBufferSize: 100 } });
  const seen: unknown[] = [];
  server.io.on('connection', (socket) => socket.on('n', (value) => seen.push(value)).on('disconnect', (reason) => seen.push(reason)));
  const numbers = Array.from({ length: 150 }, (_, index) => index);
  const binary = [{ text: '451-["n",{"_placeholder":true,"num":0}]' }, { base64: 'AP8e' }];
  const steps = [...numbers.map((value) => ({ json: ['n', value] })), ...binary];
  const { transports } = echoBehavior(name, server.port, 1);
  const worker = await socketGroups({ users: { ...pollingAt(server.port), transports, steps, onClose: [{ json: ['n', 'bye'] }] } });
  await worker.runUntil(({ metric }) => counterOf(metric('ws_msgs_sent')) > steps.length);
  await until('the session has ended', () => server.io.engine.clientsCount === 0);
  expect(seen).toEqual([...numbers, Buffer.from([0, 255, 30]), 'bye', 'transport close']);
  expect(worker.errors()).toEqual([]);
});

it('polls when WebSocket is blocked or not offered, and answers pings', async () => {
  const blocked = await serveMessages();
  blocked.http
    .removeAllListeners('upgrade')
    .on('upgrade', (_, socket) => socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n'));
  const plain = await serveMessages({ socketIo: { transports: ['polling'], pingInterval: 50 } });
  let pongs = 0;
  plain.io.engine.on('connection', (session) => session.on('heartbeat', () => pongs++));
  const upgrading = echoBehavior('socketio-upgrade', blocked.port, 20);
  const worker = await socketGroups({
    upgrading,
    direct: { ...upgrading, transports: ['websocket', 'polling'] },
    unoffered: echoBehavior('socketio-upgrade', plain.port, 20),
  });
  const fallbacks = (group: string): number => counterOf(worker.metric('ws_fallbacks', { group, transport: 'websocket' }));
  await worker.runUntil(() => pongs > 2 && fallbacks('upgrading') > 0 && eachGroupHas(5, 'ws_rtt', { transport: 'polling' })(worker));
  expect(worker.errors()).toEqual([]);
  expect(['upgrading', 'direct', 'unoffered'].map(fallbacks)).toEqual([1, 1, 0]);
});

it('puts a share of the users on each transport', async () => {
  const server = await serveMessages();
  const worker = await socketGroups({ users: { ...pollingAt(server.port), transports: { websocket: 3, polling: 1 } } }, 4);
  const stop = await worker.startUntil(eachGroupHas(4, 'ep_join_duration'));
  const transports = [...server.io.sockets.sockets.values()].map(({ conn }) => conn.transport.name);
  await stop();
  expect(transports.sort()).toEqual(['polling', 'websocket', 'websocket', 'websocket']);
});

it('gives each failure its cause', async () => {
  const real = await serveMessages({ socketIo: { transports: ['websocket'] } });
  const polled: Readonly<Record<string, string>> = { proxy: '<html>', closed: '1', large: `42["${'x'.repeat(300)}"]` };
  const { url } = await startRecordingServer((request, response) => {
    const name = request.url.split('/')[1] ?? '';
    const settings = { sid: 'a', upgrades: [], pingInterval: 50, pingTimeout: name === 'silent' ? 50 : 20_000 };
    if (name === 'page') response.end('<html>');
    else if (request.method === 'POST') response.end('ok');
    else if (!request.url.includes('sid=')) response.end(`0${JSON.stringify(settings)}`);
    else if (name in polled) response.end(polled[name]);
  });
  const mocked = ['page', 'silent', ...Object.keys(polled)].map((name) => [
    name,
    { ...pollingAt(0), url: `${url}/${name}`, messageBytesMax: 200 },
  ]);
  const worker = await socketGroups({ disabled: pollingAt(real.port), ...Object.fromEntries(mocked) }, 1, stallFreeNowMs);
  await worker.runUntil(() => causesOf(worker).length >= 6);
  expect(causesOf(worker)).toEqual([
    'closed: closed-1000',
    'disabled: status-400',
    'large: closed-1009',
    'page: not-socket-io',
    'proxy: garbage',
    'silent: heartbeat-timeout',
  ]);
  expect(worker.errors().find(({ group }) => group === 'disabled')?.example).toContain('Transport unknown');
});

it('polls in a script', async () => {
  const server = await serveMessages();
  const seen: string[] = [];
  server.io.of('/live').on('connection', (socket) => {
    socket.on('hello', (acknowledge) => acknowledge(seen.push(`${socket.handshake.auth.who} ${socket.conn.transport.name}`)));
  });
  const run = await runScript('polling', { url: `http://127.0.0.1:${server.port}` });
  await run.ended();
  expect([run.errors(), seen]).toEqual([[], ['ann polling']]);
  expect(trendOf(run.metric('ws_connecting', { transport: 'polling' })).count).toBe(1);
});
