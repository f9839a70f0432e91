// Tests the websocket endpoint type in a real worker host: against the embedded target's rooms, with meetings that the
// worker provisions, and against misbehaving servers. Every failure of the target is recorded as data, and every
// session ends on time.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type Server } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { startTarget } from '../../../node/target/target.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const hostOf = (url: string): string => new URL(url).host;
const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))].sort();

/** The behavior for the embedded target's rooms. The endpoint type has no special support for them. */
const roomBehavior = (httpUrl: string, wsUrl: string) => ({
  before: [
    {
      name: 'join',
      url: `${httpUrl}/api/meetings/\${meeting.id}/participants`,
      json: { name: '${endpoint.id}', passcode: '${meeting.passcode}' },
      captures: { token: '$.token', participant: '$.participantId' },
    },
  ],
  url: `${wsUrl}/rooms/\${meeting.id}?token=\${captured.token}`,
  joinedWhen: { json: '$.type', equals: 'welcome' },
  send: { rate: 10, size: 300, json: { type: 'message', id: '${message.id}', sentAt: '${message.sentAtMs}', body: '${message.padding}' } },
  roundTrip: { when: { json: '$.type', equals: 'message' }, id: '$.id' },
  delivery: { when: { json: '$.type', equals: 'message' }, id: '$.id', sentAt: '$.sentAt' },
  ping: '300ms',
  after: [{ name: 'leave', method: 'DELETE', url: `${httpUrl}/api/meetings/\${meeting.id}/participants/\${captured.participant}` }],
});

async function startRooms(overrides: object = {}, load: object = { endpoints: 6, shape: [{ step: 6, for: '1500ms' }] }) {
  const target = await startTarget({ serviceTimeMs: 1, serviceTimeJitterMs: 0 });
  cleanups.push(() => target.stop());
  const meetings = {
    count: 2,
    provision: {
      url: `${target.url}/api/meetings`,
      json: { title: 'room ${meeting.index}' },
      expect: 201,
      captures: { id: '$.id', passcode: '$.passcode' },
    },
    teardown: { url: `${target.url}/api/meetings/\${meeting.id}` },
  };
  const group = {
    type: 'websocket',
    meetings: 'round-robin',
    load,
    gracefulStop: '1s',
    behavior: { ...roomBehavior(target.url, target.wsUrl), ...overrides },
  };
  const scenario = JSON.stringify({ name: 'rooms', meetings, groups: { people: group } });
  const harness = await startWorkerHarness({ scenario, targets: [hostOf(target.url)], nowMs: stallFreeNowMs });
  cleanups.push(() => harness.close());
  return { target, lab: harness };
}

describe('rooms of the embedded target', () => {
  it('provisions meetings, joins, sends on schedule, measures echo and delivery, leaves, tears down', async () => {
    const { target, lab: harness } = await startRooms();
    const shard = harness.shards.find(({ kind }) => kind === 'meetings');
    if (shard === undefined) throw new Error('no meeting shard');
    harness.host.handle({ type: 'provision', id: '0.1', shard, meetings: [0, 1] });
    const { facts } = await harness.waitForMessage('provisioned');
    const running = harness.runAll();
    expect(facts.map(({ meeting }) => meeting).sort()).toEqual([0, 1]);
    expect(target.stats().meetings.active).toBe(2);
    harness.host.handle({ type: 'meetings', facts });
    await running;
    expect(causesOf(harness)).toEqual([]);
    const sent = counterOf(harness.metric('ws_msgs_sent'));
    expect(sent).toBeGreaterThan(6 * 7);
    expect(sent).toBeLessThan(6 * 17);
    const answered = rateOf(harness.metric('ws_rtt_answered'));
    expect(answered.total).toBe(sent);
    expect(answered.pass).toBeGreaterThan(sent * 0.8);
    // With three in a room, each message is delivered to two others, except for those in flight when one leaves.
    expect(trendOf(harness.metric('ws_delivery')).count).toBeGreaterThan(sent * 1.5);
    expect(trendOf(harness.metric('ws_delivery')).max).toBeLessThan(1500);
    expect(rateOf(harness.metric('ws_delivery_ratio'))).toMatchObject({ pass: rateOf(harness.metric('ws_delivery_ratio')).total });
    expect(trendOf(harness.metric('ws_ping')).count).toBeGreaterThan(6);
    expect(trendOf(harness.metric('ep_join_duration')).count).toBe(6);
    expect(counterOf(harness.metric('ws_sessions'))).toBe(6);
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts()).toEqual({ started: 6, finished: 6, failed: 0 });
    expect(target.stats().participants.active).toBe(0);
    harness.host.handle({ type: 'teardown', id: '0.1', shard, meetings: facts });
    expect(await harness.waitForMessage('torn-down')).toMatchObject({ failures: 0, meetings: expect.arrayContaining([0, 1]) });
    expect(target.stats().meetings.active).toBe(0);
  });

  it('sends messages of the requested size, with numbers as JSON numbers', async () => {
    const received: string[] = [];
    const server = await startServer();
    server.on('connection', (socket) => socket.on('message', (data) => received.push(String(data))));
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const send = {
      rate: 20,
      size: 120,
      json: { n: '${message.seq}', at: '${message.sentAtMs}', id: '${message.id}', pad: '${message.padding}' },
    };
    const harness = await runPlain({ url, onOpen: [{ text: 'hello ${endpoint.id}' }], onClose: [{ text: 'bye' }], send }, url, '300ms');
    expect(received[0]).toBe('hello people-0');
    expect(received.at(-1)).toBe('bye');
    expect(Buffer.byteLength(received[1] ?? '')).toBe(120);
    expect(JSON.parse(received[1] ?? '')).toMatchObject({ n: 0, at: expect.any(Number), id: 'people-0.0.0.p1u0.0' });
    expect(causesOf(harness)).toEqual([]);
  });
});

async function startServer(): Promise<WebSocketServer> {
  const server = new WebSocketServer({ port: 0, host: '127.0.0.1' });
  await once(server, 'listening');
  cleanups.push(() => closeServer(server));
  return server;
}

async function closeServer(server: WebSocketServer): Promise<void> {
  for (const client of server.clients) client.terminate();
  await new Promise((resolve) => server.close(resolve));
}

async function runPlain(behavior: object, url: string, forMs: string): Promise<WorkerHarness> {
  const group = { type: 'websocket', load: { endpoints: 1, shape: [{ step: 1, for: forMs }] }, gracefulStop: '500ms', behavior };
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'plain', groups: { people: group } }),
    targets: [hostOf(url)],
    nowMs: stallFreeNowMs,
  });
  cleanups.push(() => harness.close());
  await harness.runAll();
  return harness;
}

describe('a misbehaving target', () => {
  async function rawServer(configure: (server: Server) => void): Promise<string> {
    const server = createServer();
    configure(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    cleanups.push(() => server.close());
    return `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  }

  it.each([
    [
      'responds with 503',
      (server: Server) =>
        server.on('connection', (socket) => socket.once('data', () => socket.end('HTTP/1.1 503 No\r\ncontent-length: 0\r\n\r\n'))),
      'target status-503',
    ],
    [
      'resets',
      (server: Server) => server.on('connection', (socket) => socket.once('data', () => socket.resetAndDestroy())),
      'target reset',
    ],
    [
      'responds with garbage',
      (server: Server) => server.on('connection', (socket) => socket.once('data', () => socket.end('what?\r\n\r\n'))),
      'target garbage',
    ],
    ['does not respond', (server: Server) => server.on('connection', (socket) => socket.on('error', () => {})), 'target connect-timeout'],
  ])('%s', async (_name, configure, cause) => {
    const url = await rawServer(configure);
    const harness = await runPlain({ url, connectTimeout: cause === 'target connect-timeout' ? '200ms' : '20s' }, url, '50s');
    expect(causesOf(harness)).toEqual([cause]);
    expect(harness.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });

  it('reports the stage that timed out, and the address at which a connection was lost', async () => {
    const silentUrl = await rawServer((server) => server.on('connection', (socket) => socket.on('error', () => {})));
    const server = await startServer();
    server.on('connection', (socket: WebSocket) => socket.terminate());
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const examples = [silentUrl, url].map(
      async (each) =>
        (await runPlain({ url: each, connectTimeout: each === silentUrl ? '200ms' : '20s' }, each, '50s')).errors()[0]?.example,
    );
    expect(await Promise.all(examples)).toEqual([
      `at ${hostOf(silentUrl)}: no response to the handshake within 200 ms`,
      `at ${hostOf(url)}: connection lost without a close frame`,
    ]);
    const [unansweredError] = (await runPlain({ url: silentUrl }, silentUrl, '2500ms')).errors();
    expect(unansweredError).toMatchObject({
      cause: 'unanswered',
      example: expect.stringMatching(/: no response to the handshake in \d+ ms, then/),
    });
  });

  it('does not blame the target for a handshake that the endpoint cancels early', async () => {
    const url = await rawServer((server) => server.on('connection', (socket) => socket.on('error', () => {})));
    const harness = await runPlain({ url }, url, '300ms');
    const never = counterOf(harness.metric('ep_streams', { outcome: 'never' }));
    expect([harness.counts().started, harness.errors(), never]).toEqual([1, [], 0]);
  });

  it('reconnects as configured after a lost connection, with message ids that differ from the previous session', async () => {
    const ids: string[] = [];
    const server = await startServer();
    server.on('connection', (socket: WebSocket) =>
      socket.once('message', (data) => {
        ids.push(String(data));
        socket.terminate();
      }),
    );
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const harness = await runPlain(
      { url, send: { rate: 100, text: '${message.id}' }, reconnect: { attempts: 2, wait: '20ms', factor: 1 } },
      url,
      '50s',
    );
    expect(ids).toEqual(['people-0.0.0.0', 'people-0.0.1.0', 'people-0.0.2.0']);
    expect(counterOf(harness.metric('ws_sessions'))).toBe(3);
    expect(causesOf(harness)).toEqual(['target closed-1006']);
  });

  it('counts the refused attempts of a reconnection as retried only once it has succeeded', async () => {
    // The first refusal is not part of a reconnection, and no attempt follows the last ones.
    const statuses = [503, 101, 503, 429, 503, 101];
    const server = new WebSocketServer({
      host: '127.0.0.1',
      port: 0,
      verifyClient(_, done) {
        const status = statuses.shift() ?? 503;
        done(status === 101, status);
      },
    });
    cleanups.push(() => server.close());
    server.on('connection', (socket) => socket.close(1012));
    await once(server, 'listening');
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const harness = await runPlain({ url, reconnect: { attempts: 7, wait: '20ms', factor: 1 } }, url, '50s');
    expect([counterOf(harness.metric('ws_sessions')), counterOf(harness.metric('ws_connect_retried'))]).toEqual([2, 2]);
  });

  it('counts unanswered messages, and a join that times out', async () => {
    const server = await startServer();
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const roundTrip = { when: { contains: 'echo' }, id: '$.id', timeout: '50ms' };
    const harness = await runPlain({ url, send: { rate: 50, text: '${message.id}' }, roundTrip }, url, '400ms');
    // All messages count, except those of the last 50 ms, whose timeout had not expired when the endpoint left.
    const { pass, total } = rateOf(harness.metric('ws_rtt_answered'));
    const sent = counterOf(harness.metric('ws_msgs_sent'));
    expect([pass, total > sent - 5, total <= sent]).toEqual([0, true, true]);
    expect(trendOf(harness.metric('ws_rtt')).min).toBeGreaterThanOrEqual(50);
    expect(causesOf(harness)).toContain('target no-answer');
    const unjoined = await runPlain({ url, joinedWhen: { contains: 'welcome' }, joinTimeout: '100ms' }, url, '50s');
    expect(causesOf(unjoined)).toEqual(['target join-timeout']);
    expect(unjoined.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });

  it('counts endpoints that are disconnected, and those that leave with a reply pending', async () => {
    const server = await startServer();
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const roundTrip = { when: { contains: 'echo' }, id: '$.id' };
    const waiting = await runPlain({ url, send: { rate: 10, text: '${message.id}' }, roundTrip }, url, '1s');
    expect(causesOf(waiting)).toEqual(['target unanswered']);
    expect(waiting.counts()).toEqual({ started: 1, finished: 1, failed: 0 });
    let received = 0;
    server.once('connection', (socket: WebSocket) =>
      socket.on('message', (data) => {
        if (++received !== 2) socket.send(JSON.stringify({ echo: true, id: String(data) }));
      }),
    );
    const answered = await runPlain({ url, send: { rate: 10, text: '${message.id}' }, roundTrip }, url, '1s');
    expect(causesOf(answered)).toEqual(['target no-answer']);
    const { pass, total } = rateOf(answered.metric('ws_rtt_answered'));
    expect([total - pass, received > 5]).toEqual([1, true]);
    server.on('connection', (socket: WebSocket) => setTimeout(() => socket.terminate(), 100));
    expect((await runPlain({ url }, url, '5s')).counts()).toEqual({ started: 1, finished: 0, failed: 1 });
  });
});
