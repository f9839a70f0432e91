// Tests the WebSockets of scripts against the ws and socket.io packages.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Server as SocketIo } from 'socket.io';
import { expect, it, onTestFinished } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { requestText } from '../../support/request-body.ts';
import { counterOf, rateOf, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { scriptRunner } from '../../support/web/script-harness.ts';

const start = scriptRunner({
  'cases.ts': `
const report = (user, value) => user.fetch('/report', { json: value });
const codeOf = (promise) => promise.then(() => 'resolved', (error) => error.code ?? error.name);
const cases = {
  async plain(user) {
    await user.fetch('/login');
    const socket = await user.websocket('/echo', { compression: user.index === 1 });
    const handled = [];
    socket.on({ kind: 'greeting' }, (message) => handled.push(message.json().n));
    const reply = await socket.request({ id: 1, nested: { a: 2 } }, { nested: { a: 2 } }, { name: 'ask' });
    const early = [await socket.next({ n: 2 }), await socket.next()].map((message) => message.json().n);
    const binary = await socket.request(Uint8Array.of(0, 255), (message) => message.json() === undefined);
    const text = await socket.request('é', 'é');
    await socket.close(4000);
    await report(user, { id: reply.json().id, early, handled, bytes: [...binary.bytes()], text: text.text, isOpen: socket.isOpen });
  },
  async socketIo(user) {
    const refused = await user.websocket('/', { socketIo: { namespace: 'live' } }).catch((error) => error.message);
    const socket = await user.websocket('/', { socketIo: { namespace: '/live', auth: { token: 'open' } } });
    socket.on('confirm', (message) => message.ack(message.json()[1] + 1));
    const sums = await Promise.all([socket.emitWithAck('add', 1, 2), socket.emitWithAck('add', 3, 4)]);
    socket.emit('start');
    await report(user, { refused, sums, event: (await socket.next(['confirmed', 42])).json() });
  },
  async failures(user) {
    const socket = await user.websocket('/echo');
    const codes = [await codeOf(socket.next('never', { name: 'never', timeout: 10 })), await codeOf(socket.request('drop', 'never'))];
    codes.push(await codeOf(socket.request('late', 'late', { name: 'late' })), await codeOf(socket.next()));
    await report(user, [...codes, await codeOf(user.websocket('/forbidden'))]);
  },
  async mistakes(user) {
    const socket = await user.websocket('/echo');
    socket.on({ n: 1 }, () => { throw new Error('in a handler'); });
    const calls = [socket.next(/a/), socket.next((message) => message.no.field), socket.emitWithAck('a'), user.websocket('ws://127.0.0.1:1')];
    await report(user, await Promise.all(calls.map(codeOf)));
  },
  async listen(user) {
    const socket = await user.websocket('/echo');
    user.onLeave(() => socket.isOpen && socket.request('bye', 'bye', { name: 'bye' }));
    socket.send('listening');
    await socket.next('never');
  },
};
export default (user) => cases[user.vars.case](user);`,
});

async function serve(attach: (server: Server) => void) {
  const reports: unknown[] = [];
  const server = createServer(async (request, response) => {
    const body = await requestText(request);
    if (request.url === '/report') reports.push(JSON.parse(body));
    response.writeHead(200, { 'set-cookie': 'sid=crumb' }).end();
  });
  attach(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, reports };
}

async function serveEcho() {
  const log: string[] = [];
  const onConnection = (socket: WebSocket, { headers }: IncomingMessage): void => {
    log.push(`cookie ${headers.cookie}`);
    for (const n of [1, 2]) socket.send(JSON.stringify({ kind: 'greeting', n }));
    socket.on('close', (code) => log.push(`close ${code}`));
    socket.on('message', (data, binary) => {
      if (String(data) === 'listening') log.push('listening');
      if (String(data) === 'drop') socket.terminate();
      else socket.send(data, { binary });
    });
  };
  const served = await serve((server) =>
    new WebSocketServer({ server, path: '/echo', perMessageDeflate: true }).on('connection', onConnection),
  );
  return { ...served, log };
}

it('sends text, bytes and JSON with the cookies of the user, and loses no early message', async () => {
  const { url, reports, log } = await serveEcho();
  const run = await start('plain', { url, endpoints: 2 });
  await run.ended();
  expect(run.errors()).toEqual([]);
  expect(reports).toEqual(Array(2).fill({ id: 1, early: [2, 1], handled: [1, 2], bytes: [0, 255], text: 'é', isOpen: false }));
  await expect.poll(() => log.toSorted()).toEqual(['close 4000', 'close 4000', 'cookie sid=crumb', 'cookie sid=crumb']);
  expect(['ask', 'message'].map((name) => trendOf(run.metric('ws_step_duration', { name })).count)).toEqual([2, 4]);
  expect(counterOf(run.metric('ep_streams', { stream: 'connection', outcome: 'delivered' }))).toBe(2);
});

it('exchanges acknowledgments with Socket.IO in both directions, and reports a refusal', async () => {
  const reasons: string[] = [];
  const { url, reports } = await serve((server) =>
    new SocketIo(server)
      .of('/live')
      .use(({ handshake }, next) => next(handshake.auth.token === 'open' ? undefined : new Error('not invited')))
      .on('connection', (socket) => {
        socket.on('add', (a: number, b: number, acknowledge) => acknowledge(a + b));
        socket.on('start', async () => socket.emit('confirmed', await socket.emitWithAck('confirm', 41)));
        socket.on('disconnect', (reason) => reasons.push(reason));
      }),
  );
  const run = await start('socketIo', { url });
  await run.ended();
  expect(reports).toEqual([{ refused: expect.stringContaining('not invited'), sums: [3, 7], event: ['confirmed', 42] }]);
  expect(run.causes()).toEqual(['target message']);
  expect(rateOf(run.metric('ws_step_failed', { name: 'add' }))).toMatchObject({ pass: 0, total: 2 });
  await expect.poll(() => reasons).toEqual(['client namespace disconnect']);
});

it('counts a timeout, a lost connection and a refused handshake once each against the target', async () => {
  const { url, reports } = await serveEcho();
  const run = await start('failures', { url });
  await run.ended();
  expect(reports).toEqual([['timeout', 'closed-1006', 'closed-1006', 'resolved', 'status-400']]);
  expect(
    run
      .errors()
      .map(({ side, cause, count }) => `${side} ${cause} ${count}`)
      .sort(),
  ).toEqual(['target closed-1006 1', 'target status-400 1', 'target timeout 1']);
  expect(rateOf(run.metric('ws_step_failed'))).toMatchObject({ pass: 3, total: 3 });
  expect(trendOf(run.metric('ws_step_duration', { name: 'late' })).count).toBe(0);
});

it('never charges the target for a mistake of the script or an address outside the targets', async () => {
  const { url, reports } = await serveEcho();
  const run = await start('mistakes', { url });
  await run.ended();
  expect(reports).toEqual([['TypeError', 'TypeError', 'TypeError', 'QUILT_TARGET_REFUSED']]);
  const errors = run.errors().map(({ side, example }) => `${side} ${example}`);
  expect(errors).toHaveLength(2);
  for (const example of [/^generator .*cases.ts:\d+.*in a handler/, /^generator .*127.0.0.1:1\b/])
    expect(errors).toContainEqual(expect.stringMatching(example));
});

it('ends a wait when the user leaves, and closes the socket after its cleanup', async () => {
  const { url, log } = await serveEcho();
  const run = await start('listen', { url });
  await until('the user listens', () => log.includes('listening'));
  await run.drain();
  expect(run.errors()).toEqual([]);
  expect(rateOf(run.metric('ws_step_failed', { name: 'bye' }))).toMatchObject({ pass: 0, total: 1 });
  await expect.poll(() => log.at(-1)).toBe('close 1000');
});

it('loses the socket to the fault cut', async () => {
  const { url, log } = await serveEcho();
  const run = await start('listen', { url });
  await until('the user listens', () => log.includes('listening'));
  const atMs = run.nowMs();
  run.host.handle({
    type: 'client-fault',
    fault: { id: 'a', groups: ['users'], share: 1, what: 'cut', seed: 1, atMs, untilMs: atMs + 60_000 },
  });
  await run.ended();
  expect(run.errors()).toMatchObject([{ side: 'target', cause: 'cut', count: 1 }]);
  await expect.poll(() => log.at(-1)).toBe('close 1006');
});
