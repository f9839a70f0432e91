// Tests the websocket endpoint type against third-party servers: Socket.IO and graphql-ws, which drop clients that
// deviate from their protocol, and plain `ws`, which records what is sent.

import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ServerOptions } from 'graphql-ws';
import { useServer } from 'graphql-ws/use/ws';
import { Server as SocketIo } from 'socket.io';
import { afterEach, expect, it } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { optionsSchema } from '../../../node/endpoints/websocket/options.ts';
import { retryAfterMs } from '../../../node/protocols/http/retry-after.ts';
import { diagnoseError } from '../../../node/results/explain/errors/diagnosis.ts';
import {
  counterOf,
  hasErrors,
  rateOf,
  startWorkerHarness,
  type WorkerCondition,
  type WorkerHarness,
} from '../../support/swarm/worker-harness.ts';

/** A client that has not responded to a ping by the next one is dropped. */
const KEEP_ALIVE_MS = 2000;

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => {
    server.closeAllConnections();
    server.close();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Without a condition, the run lasts until the server has ended both sessions. */
async function run(host: string, behavior: object, isDone?: WorkerCondition): Promise<WorkerHarness> {
  const load = { endpoints: 2, shape: [{ step: 2, for: '50s' }] };
  const scenario = JSON.stringify({ name: 'lab', groups: { people: { type: 'websocket', load, gracefulStop: '10s', behavior } } });
  const harness = await startWorkerHarness({ scenario, targets: [host] });
  cleanups.push(() => harness.close());
  await (isDone === undefined ? harness.runAll() : harness.runUntil(isDone));
  return harness;
}

it('stays connected to Socket.IO, and measures its events', async () => {
  const server = createServer();
  const io = new SocketIo(server, { pingInterval: 50 });
  let pongs = 0;
  const closeReasons: string[] = [];
  const rooms: string[] = [];
  io.on('connection', (socket) => {
    socket.conn.on('heartbeat', () => pongs++);
    socket.on('join', (room: string) => rooms.push(room));
    socket.on('chat', (message: object) => io.emit('chat', message));
    socket.on('disconnect', (reason) => closeReasons.push(reason));
  });
  const host = await listen(server);
  const harness = await run(
    host,
    {
      url: `ws://${host}`,
      protocol: 'socket.io',
      onOpen: [{ json: ['join', 'lobby'] }],
      send: { rate: 20, json: ['chat', { id: '${message.id}' }] },
      roundTrip: { when: { contains: 'chat' }, id: '$[1].id' },
      onClose: [{ text: '41' }],
    },
    ({ metric }) => pongs >= 12 && rateOf(metric('ws_rtt_answered')).total > 10,
  );
  expect(pongs).toBeGreaterThanOrEqual(12);
  await io.close();
  expect(harness.errors()).toEqual([]);
  expect(closeReasons).toEqual(['client namespace disconnect', 'client namespace disconnect']);
  expect(rooms).toEqual(['lobby', 'lobby']);
  const answered = rateOf(harness.metric('ws_rtt_answered'));
  expect(answered.total).toBeGreaterThan(10);
  expect(answered.total - answered.pass).toBeLessThanOrEqual(2);
});

it('explains a Socket.IO namespace in the URL', async () => {
  const server = createServer();
  new SocketIo(server, { destroyUpgradeTimeout: 1 }).of('/admin');
  const host = await listen(server);
  const harness = await run(host, { url: `ws://${host}/admin`, protocol: 'socket.io' }, hasErrors(1));
  expect(harness.errors().map((error) => diagnoseError(error).hint)).toEqual([expect.stringContaining('for a namespace')]);
});

it('measures Socket.IO acknowledgments, without a message id', async () => {
  const server = createServer();
  const io = new SocketIo(server);
  io.on('connection', (socket) =>
    socket.on('chat', (_message: object, acknowledge: (response: object) => void) => acknowledge({ ok: true })),
  );
  const host = await listen(server);
  const harness = await run(
    host,
    {
      url: `ws://${host}`,
      protocol: 'socket.io',
      send: { rate: 20, text: '42${message.seq}["chat",{}]' },
      roundTrip: { when: { json: '$[0].ok' } },
    },
    ({ metric }) => rateOf(metric('ws_rtt_answered')).pass > 10,
  );
  await io.close();
  expect(harness.errors()).toEqual([]);
  const answered = rateOf(harness.metric('ws_rtt_answered'));
  expect(answered.pass).toBeGreaterThan(10);
  expect(answered.total - answered.pass).toBeLessThanOrEqual(2);
});

it('stays connected to graphql-ws, and receives its subscription', async () => {
  async function* ticks() {
    for (let tick = 1; ; tick++) {
      await new Promise((resolve) => setTimeout(resolve, 100));
      yield { data: { tick } };
    }
  }
  const server = createServer();
  const sockets = new WebSocketServer({ server, path: '/graphql' });
  const closeReasons: number[] = [];
  const alive = new Set<WebSocket>();
  sockets.on('connection', (socket) => socket.on('pong', () => alive.add(socket)).on('close', (code) => closeReasons.push(code)));
  // Only the library's protocol code matters here, so no schema is used.
  const document = { kind: 'Document', definitions: [{ kind: 'OperationDefinition', operation: 'subscription' }] };
  const options = { onSubscribe: () => ({ document }), subscribe: ticks };
  const served = useServer(options as unknown as ServerOptions, sockets, KEEP_ALIVE_MS);
  cleanups.push(() => served.dispose());
  const host = await listen(server);
  const subscribe = { id: '1', type: 'subscribe', payload: { query: 'subscription { tick }' } };
  const harness = await run(
    host,
    {
      url: `ws://${host}/graphql`,
      protocol: 'graphql-ws',
      replies: [{ when: { json: '$.type', equals: 'connection_ack' }, json: subscribe }],
    },
    ({ metric }) => alive.size === 2 && counterOf(metric('ws_msgs_received')) > 20,
  );
  expect(harness.errors()).toEqual([]);
  expect(counterOf(harness.metric('ws_msgs_received'))).toBeGreaterThan(20);
  await expect.poll(() => closeReasons).toEqual([1000, 1000]);
});

interface Received {
  readonly headers: IncomingMessage['headers'];
  readonly messages: string[];
}

/** Starts a plain server that passes each socket to `greet`. */
async function startPlainServer(greet: (socket: WebSocket) => void): Promise<{ host: string; received: Received[] }> {
  const server = createServer((_request, response) => response.writeHead(200, { 'set-cookie': 'sid=abc; Path=/' }).end('{}'));
  const sockets = new WebSocketServer({ server, perMessageDeflate: true });
  const received: Received[] = [];
  sockets.on('connection', (socket, { headers }) => {
    const messages: string[] = [];
    received.push({ headers, messages });
    socket.on('message', (data: Buffer, isBinary) => messages.push(isBinary ? `binary ${data.toString('hex')}` : data.toString()));
    greet(socket);
  });
  return { host: await listen(server), received };
}

it('replies to messages, captures values from them, and sends binary data', async () => {
  const { host, received } = await startPlainServer((socket) => socket.send('{"type":"hello","session":"s 1"}'));
  const harness = await run(
    host,
    {
      before: [{ url: `http://${host}/login` }],
      url: `ws://${host}/?who=\${endpoint.id}`,
      compression: true,
      replies: [
        { when: { json: '$.type', equals: 'hello' }, captures: { session: '$.session' } },
        { when: { contains: 'hello' }, text: 'in ${captured.session}' },
      ],
      onOpen: [{ base64: 'AP8=' }],
    },
    () => received.flatMap(({ messages }) => messages).length >= 4,
  );
  expect(harness.errors()).toEqual([]);
  expect(received.map(({ messages }) => messages)).toEqual([
    ['binary 00ff', 'in s 1'],
    ['binary 00ff', 'in s 1'],
  ]);
  expect(received[0]?.headers).toMatchObject({
    cookie: 'sid=abc',
    'sec-websocket-extensions': expect.stringContaining('permessage-deflate'),
  });
});

it('replies to others but not to itself, after a delay, and detects error messages', async () => {
  const { host, received } = await startPlainServer((socket) => {
    for (const from of ['people-0', 'ann']) socket.send(JSON.stringify({ from }));
    socket.send('{"type":"error","why":"no such room"}');
  });
  const harness = await run(
    host,
    {
      url: `ws://${host}/`,
      replies: [
        { when: { json: '$.from', not: '${endpoint.id}' }, after: '100ms', captures: { who: '$.from' }, text: 'hi ${captured.who}' },
      ],
      failWhen: { json: '$.type', equals: 'error' },
    },
    () => received.flatMap(({ messages }) => messages).length >= 3,
  );
  expect(received.map(({ messages }) => messages).sort()).toEqual([['hi ann'], ['hi people-0', 'hi ann']]);
  expect(counterOf(harness.metric('ws_msgs_sent'))).toBe(3);
  expect(harness.errors()[0]).toMatchObject({ side: 'target', cause: 'message', example: '{"type":"error","why":"no such room"}' });
});

it('reports an endpoint that is disconnected before it has joined', async () => {
  const { host } = await startPlainServer((socket) => socket.close(1008, 'no such room'));
  const harness = await run(host, { url: `ws://${host}/`, joinedWhen: { contains: 'welcome' } });
  expect(harness.errors()[0]).toMatchObject({ side: 'target', cause: 'closed-1008', example: expect.stringContaining('no such room') });
  expect(harness.counts()).toMatchObject({ failed: 2 });
});

it.each([
  [{ peerClose: 'ok' }, []],
  [{}, ['target closed-1000']],
])('the end of a meeting: %j', async (overrides, causes) => {
  const { host } = await startPlainServer((socket) => setTimeout(() => socket.close(1000, 'over'), 50));
  const harness = await run(host, { url: `ws://${host}/`, ...overrides });
  expect([...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))]).toEqual(causes);
});

it('names the limit that a large message exceeded', async () => {
  const { host } = await startPlainServer((socket) => socket.send('x'.repeat(2000)));
  const harness = await run(host, { url: `ws://${host}/`, messageBytesMax: 1000 });
  expect(harness.errors()[0]).toMatchObject({ cause: 'closed-1009', example: expect.stringContaining('messageBytesMax') });
});

it('honors the Retry-After of a busy target', async () => {
  let upgrades = 0;
  const server = createServer();
  server.on('upgrade', (_request, socket) => {
    upgrades++;
    socket.end('HTTP/1.1 503 Service Unavailable\r\nretry-after: 30\r\ncontent-length: 0\r\n\r\n');
  });
  const host = await listen(server);
  // Both endpoints are rejected, and then have the time for many further attempts.
  let rejectedMs = Number.POSITIVE_INFINITY;
  await run(host, { url: `ws://${host}/`, reconnect: { wait: '10ms', attempts: 50 } }, (harness) => {
    if (hasErrors(2)(harness)) rejectedMs = Math.min(rejectedMs, harness.nowMs());
    return harness.nowMs() > rejectedMs + 400;
  });
  expect(upgrades).toBe(2);
  expect(retryAfterMs({ 'retry-after': '2' })).toBe(2000);
  const dateHeaders = { 'retry-after': 'Fri, 18 Dec 2026 10:00:05 GMT', date: 'Fri, 18 Dec 2026 10:00:00 GMT' };
  expect([retryAfterMs(dateHeaders), retryAfterMs({ 'retry-after': 'soon' }), retryAfterMs({})]).toEqual([5000, 0, 0]);
});

it.each([
  { closeCode: 1005 },
  { closeCode: 2000 },
  { headers: { 'Sec-WebSocket-Protocol': 'x' } },
  { onOpen: [{ text: 'a', base64: 'b' }] },
])('rejects %j before anything starts', (invalidOptions) =>
  expect(optionsSchema.safeParse({ url: 'ws://h/', ...invalidOptions }).success).toBe(false),
);
