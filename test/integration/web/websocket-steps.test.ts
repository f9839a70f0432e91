// Tests the `steps` of the websocket endpoint type against the socket.io and ws packages.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Server as SocketIo } from 'socket.io';
import { afterEach, expect, it } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Runs one endpoint until the server ends its session or it gives up. */
async function run(server: Server, behavior: object, path = ''): Promise<WorkerHarness> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const groups = { people: { type: 'websocket', load, behavior: { url: `ws://${host}${path}`, peerClose: 'ok', ...behavior } } };
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'lab', groups }),
    targets: [host],
  });
  cleanups.push(harness.close);
  await harness.runAll();
  return harness;
}

function plainServer(onMessage: (text: string, socket: WebSocket) => void): Server {
  const server = createServer();
  new WebSocketServer({ server }).on('connection', (socket) =>
    socket.on('message', (data) => (String(data) === 'bye' ? socket.close(1000) : onMessage(String(data), socket))),
  );
  return server;
}

const outcomesOf = (harness: WorkerHarness, name: string) => {
  const { pass: failed, total } = rateOf(harness.metric('ws_step_failed', { name }));
  return { failed, total, timed: trendOf(harness.metric('ws_step_duration', { name })).count };
};

it.each(['/', '/live'])('exchanges acknowledgments with Socket.IO in both directions, in the namespace %s', async (namespace) => {
  const server = createServer();
  const seen: unknown[] = [];
  new SocketIo(server).of(namespace).on('connection', (socket) => {
    socket.on('join', (channel: string, acknowledge) => acknowledge({ ok: seen.push(channel) !== 2 }));
    socket.on('create', async (acknowledge) => {
      seen.push(await socket.emitWithAck('confirm', { nonce: 41 }));
      socket.emit('created', { id: 7 });
      acknowledge({ id: 7 });
    });
    socket.on('bye', (title: string) => seen.push(title) && socket.disconnect());
  });
  const harness = await run(server, {
    protocol: 'socket.io',
    onOpen: namespace === '/' ? [] : [{ text: `40${namespace},` }],
    replies: [{ when: { json: '$[0]', equals: 'confirm' }, captures: { nonce: '$[1].nonce' }, ack: true, json: ['${captured.nonce}'] }],
    steps: [
      {
        name: 'join',
        forEach: ['a', 'b', 'c'],
        json: ['join', '${item}'],
        ack: true,
        checks: [{ name: 'ok', json: '$[0].ok', equals: true }],
      },
      {
        repeat: 2,
        steps: [
          { name: 'create', json: ['create'], ack: true, captures: { card: '$[0].id' } },
          { name: 'created', until: { contains: '"id":${captured.card}' }, captures: { event: '$[0]' } },
        ],
      },
      { json: ['bye', '${captured.event}'] },
    ],
  });
  expect(seen).toEqual(['a', 'b', 'c', '41', '41', 'created']);
  expect(harness.errors()).toMatchObject([{ cause: 'check-failed:ok', count: 1, example: expect.stringContaining('{"ok":false}') }]);
  expect(counterOf(harness.metric('ws_msgs_sent', { source: 'step' }))).toBe(6);
  expect(outcomesOf(harness, 'join')).toEqual({ failed: 1, total: 3, timed: 3 });
  for (const name of ['create', 'created']) expect(outcomesOf(harness, name)).toEqual({ failed: 0, total: 2, timed: 2 });
});

it.each(['{"push":1}\n{"id":1,"to":"bye"}', '{"push":1}\x1e{"id":1,"to":"bye"}\x1e'])('matches each JSON value of %j', async (frame) => {
  const steps = [
    { name: 'connect', json: { id: 1 }, until: { json: '$.id', equals: 1 }, captures: { to: '$.to' } },
    { text: '${captured.to}' },
  ];
  const harness = await run(
    plainServer((_, socket) => socket.send(frame)),
    { steps },
  );
  expect(harness.errors()).toEqual([]);
  expect(outcomesOf(harness, 'connect')).toEqual({ failed: 0, total: 1, timed: 1 });
});

it('ends only the round of a step that times out in a loop, and the connection outside one', async () => {
  const seen: string[] = [];
  const unanswered = { until: { equals: 'never' }, timeout: '20ms' };
  const harness = await run(
    plainServer((text) => seen.push(text)),
    {
      steps: [
        { forEach: 2, steps: [{ name: 'inner', text: 'inner ${item}', ...unanswered }, { text: 'skipped' }] },
        { name: 'outer', ...unanswered },
        { text: 'bye' },
      ],
    },
  );
  await expect.poll(() => seen).toEqual(['inner 0', 'inner 1']);
  expect(harness.errors()).toMatchObject([{ side: 'target', cause: 'timeout', count: 3 }]);
  expect(outcomesOf(harness, 'inner')).toEqual({ failed: 2, total: 2, timed: 2 });
  expect(harness.counts().failed).toBe(1);
});

it('waits for the ID of an earlier step', async () => {
  const steps = [{ text: '${message.id}' }, { name: 'echo', until: { equals: '${message.id}' } }, { text: 'bye' }];
  const harness = await run(
    plainServer((text, socket) => socket.send(text)),
    { steps },
  );
  expect(outcomesOf(harness, 'echo')).toEqual({ failed: 0, total: 1, timed: 1 });
});

it('runs the steps again after a reconnect, with new message IDs', async () => {
  const seen: string[] = [];
  const steps = [{ name: 'ask', text: '${message.id}', until: { equals: '${message.id}' } }, { text: 'bye' }];
  const harness = await run(
    plainServer((text, socket) => (seen.push(text) === 1 ? socket.terminate() : socket.send(text))),
    { steps, reconnect: { wait: '1ms' } },
  );
  expect(new Set(seen).size).toBe(2);
  expect(outcomesOf(harness, 'ask')).toEqual({ failed: 1, total: 2, timed: 2 });
});

it('fails the step that was waiting when the connection was lost', async () => {
  const harness = await run(
    plainServer((_, socket) => socket.terminate()),
    { steps: [{ name: 'ask', text: 'a', until: { equals: 'b' } }] },
  );
  expect(harness.errors()).toMatchObject([{ cause: 'closed-1006', count: 1 }]);
  expect(outcomesOf(harness, 'ask')).toEqual({ failed: 1, total: 1, timed: 1 });
});

it.each([
  [{ json: ['a'], name: 'a', ack: true }, 'only Socket.IO has acknowledgments'],
  [{ until: { equals: 'a' } }, 'needs a name'],
  [{ name: 'a', text: '${uuid}', until: { equals: '${uuid}' } }, 'a new value that no message has'],
  [{ text: 'a', repeat: 'until leave' }, 'without any pause'],
  [{ text: 'a', captures: { a: '$.a' } }, 'applies only to a step that waits'],
])('refuses the step %j', async (step, message) => {
  await expect(run(createServer(), { steps: [step] })).rejects.toThrow(message);
});

it.each([true, false])('reaches a Socket.IO path without a final slash (addTrailingSlash: %s)', async (addTrailingSlash) => {
  const server = createServer();
  new SocketIo(server, { path: '/board', addTrailingSlash }).on('connection', (socket) => socket.disconnect());
  const harness = await run(server, { protocol: 'socket.io' }, '/board');
  expect([harness.errors(), counterOf(harness.metric('ws_sessions'))]).toEqual([[], 1]);
});

it.each([false, true])('skips interim responses before the upgrade (compression: %s)', async (compression) => {
  const server = plainServer(() => {});
  const interim = 'HTTP/1.1 103 Early Hints\r\nlink: </app.css>; rel=preload\r\n\r\n';
  server.prependListener('upgrade', (_request, socket) => socket.write(interim.repeat(2)));
  const harness = await run(server, { compression, steps: [{ text: 'bye' }] });
  expect([harness.errors(), counterOf(harness.metric('ws_sessions'))]).toEqual([[], 1]);
});
