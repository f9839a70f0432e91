// Tests which connection a request takes, and when HTTP/1.1 sends a request again (RFC 9112, 9.3).

import { describe, expect, it, vi } from 'vitest';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { HttpExchange, type RequestDispatcher } from '../../../../node/protocols/http/exchange.ts';
import { createHttpConnections, emptyEndpointConnections } from '../../../../node/protocols/http/transport/connections.ts';
import { Http1Client } from '../../../../node/protocols/http/transport/http1-client.ts';
import { Http1Pool } from '../../../../node/protocols/http/transport/http1-pool.ts';
import { HttpSockets, isForwarded } from '../../../../node/protocols/http/transport/sockets.ts';
import { createHttpTransport } from '../../../../node/protocols/http/transport/transport.ts';
import type { HttpRequest } from '../../../../node/protocols/http/types.ts';
import { StreamTiming } from '../../../../node/protocols/tcp/stream-timing.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const ORIGIN = 'http://shop.test';
const GET: HttpRequest = { origin: ORIGIN, path: '/', method: 'GET', headers: [], body: undefined };
const RESET = { code: 'ECONNRESET', syscall: 'read' };

/** The first connection is open, with a round trip of 20 ms. Further ones stop at their name lookup, where they are counted. */
function connect({ isPool = false, isPersistent = true, origin = ORIGIN, proxy = null as object | null } = {}) {
  const clock = new ManualClock(0);
  const dials = vi.spyOn(resolverOf(clock), 'resolve').mockReturnValue().mock.calls;
  const link = { proxy } as never;
  const sockets = new HttpSockets({ clock, link, metrics: null, connectTimeoutMs: 1000 });
  const path = { origin, sockets, link, throttle: null, keepAlive: true };
  const written: string[] = [];
  const stream = { isConnected: true, isWritable: true, timing: new StreamTiming(0), whenDrained: (callback: () => void) => callback() };
  const write = (data: unknown) => written.push(String(data));
  const socket = { owner: {} as Http1Client, stream, isPersistent, connectMs: 20, write, destroy() {} };
  const dispatcher = isPool ? new Http1Pool(path, 1) : new Http1Client(path);
  dispatcher.adoptSocket(socket as never);
  const send = (changes: Partial<HttpRequest> = {}): HttpExchange => {
    const exchange = new HttpExchange(clock, { onExchangeEnd() {} });
    const [request, nowMs] = [{ ...GET, ...changes }, clock.nowMs()];
    exchange.start(dispatcher, request, request.headers, {
      nowMs,
      dueMs: nowMs,
      deadlineMs: Infinity,
      redirects: 0,
      body: 'count',
      memory: null,
    });
    return exchange;
  };
  const receive = (text: string): void => socket.owner.onBytes(Buffer.from(text), clock.nowMs());
  const respond = (field = 'server: test'): void => receive(`HTTP/1.1 204 No Content\r\n${field}\r\n\r\n`);
  return { clock, sockets, client: socket.owner, dials, written, send, receive, respond };
}

it.each([
  ['server: test', 60_000, true],
  ['server: test', 60_001, false],
  ['keep-alive: timeout=5', 4000, true],
  ['keep-alive: timeout=5', 4001, false],
  ['keep-alive: timeout=1', 500, true],
  ['keep-alive: timeout=1', 501, false],
  ['Connection: Close', 0, false],
])('after "%s" and %i idle ms, the connection is reused: %s', async (field, idleMs, isReused) => {
  const { clock, send, respond, dials } = connect();
  send();
  await clock.advance(100);
  respond(field);
  await clock.advance(idleMs);
  send();
  expect(dials).toHaveLength(isReused ? 0 : 1);
});

it('does not reuse a connection without keep-alive', () => {
  const { send, respond, dials } = connect({ isPersistent: false });
  send();
  respond();
  send();
  expect(dials).toHaveLength(1);
});

describe('a server that has closed connections after 5 idle seconds', () => {
  const RACE = {
    method: 'GET',
    idleMs: 4000,
    afterMs: 50,
    error: RESET as object | null,
    received: '',
    isFirst: false,
    isResentAfterReset: false,
  };

  it.each<[Partial<typeof RACE>, boolean]>([
    [{}, true],
    [{ method: 'HEAD' }, true],
    [{ method: 'PUT' }, true],
    [{ method: 'DELETE' }, true],
    [{ method: 'POST' }, false],
    [{ method: 'PATCH' }, false],
    [{ idleMs: 3999 }, false],
    [{ afterMs: 51 }, false],
    [{ received: 'HTTP/1.1 2' }, false],
    [{ received: 'HTTP/1.1 200 OK\r\n\r\npart' }, false],
    [{ isFirst: true }, false],
    [{ error: null }, true],
    [{ error: null, method: 'POST' }, false],
    [{ error: { code: 'EPIPE' }, method: 'POST', idleMs: 0 }, true],
    [{ isResentAfterReset: true, method: 'POST', afterMs: 1050 }, true],
    [{ isResentAfterReset: true, method: 'POST', afterMs: 1051 }, false],
    [{ isResentAfterReset: true, method: 'POST', error: null }, false],
  ])('ends a connection with %j, and gets the request again: %s', async (changes, isResent) => {
    const { idleMs, afterMs, error, received, isFirst, ...request } = { ...RACE, ...changes };
    const { clock, sockets, client, send, respond, receive, dials } = connect();
    const countResent = vi.spyOn(sockets, 'countResent');
    for (const closedAfterMs of [5000, 100]) sockets.idleTimeouts.recordIdleClose(ORIGIN, closedAfterMs);
    if (!isFirst) {
      send();
      respond();
    }
    await clock.advance(idleMs);
    const exchange = send(request);
    await clock.advance(afterMs);
    if (received !== '') receive(received);
    client.onEnd(error as Error | null);
    expect([dials.length, countResent.mock.calls.length, exchange.ended === 'failed']).toEqual(isResent ? [1, 1, false] : [0, 0, true]);
  });

  it('is recognized only after the first such close', async () => {
    const { clock, sockets, client, send, respond } = connect();
    send();
    respond();
    await clock.advance(5000);
    expect(sockets.idleTimeouts.mayHaveExpired(ORIGIN, 5000)).toBe(false);
    client.onEnd(null);
    expect(sockets.idleTimeouts.mayHaveExpired(ORIGIN, 5000)).toBe(true);
  });
});

it.each<[Partial<HttpRequest>, string]>([
  [{ path: '/b' }, 'GET /b '],
  [{ method: 'DELETE' }, 'DELETE / '],
  [{ headers: ['a', 'b'] }, 'a: b'],
  [{ body: 'é' }, 'content-length: 2'],
])('does not confuse the heads of requests that differ in %j', (changes, text) => {
  const { send, respond, written } = connect();
  for (const request of [{}, changes, {}]) {
    send(request);
    respond();
  }
  expect(written.map((head) => head.includes(text))).toEqual([false, true, false]);
});

it.each([
  ['http://shop.test', true],
  ['https://shop.test', false],
])("a request to %s has the absolute form and the proxy's credentials: %s", (origin, isForProxy) => {
  const { send, written } = connect({ origin, proxy: { authorization: 'Basic secret' } });
  send();
  expect([written[0]?.startsWith(`GET ${origin}/ `), written[0]?.includes('Basic secret')]).toEqual([isForProxy, isForProxy]);
  expect(isForwarded({ origin, link: { proxy: { tls: {} } } } as never)).toBe(false);
});

it('serves the queue of a pool in order, without abandoned and invalid requests', () => {
  const { send, respond, written, dials, sockets } = connect({ isPool: true });
  const countQueued = vi.spyOn(sockets, 'countQueued');
  const exchanges = ['/a', '/abandoned', '/in valid', '/b', '/c'].map((path) => send({ path }));
  exchanges[1]?.abandon();
  for (let count = 0; count < 3; count++) respond();
  send({ path: '/d' });
  expect([written.map((head) => head.split(' ')[1]), dials.length, countQueued.mock.calls.length]).toEqual([
    ['/a', '/b', '/c', '/d'],
    0,
    4,
  ]);
});

it('gives the place of a failed request in a pool to the next one', () => {
  const { send, receive, dials } = connect({ isPool: true });
  const [first] = [send(), send()];
  receive('garbage');
  expect([first.ended, dials.length]).toEqual(['failed', 1]);
});

it.each([
  ['per-endpoint', undefined, false],
  ['shared', undefined, true],
  ['shared', { up: {} }, false],
  ['shared', { down: {} }, false],
] as const)('with %s connections and the impairment %j, users share them: %s', (mode, tcpLink, isShared) => {
  const connections = createHttpConnections({ connections: mode, connectionsMax: 1, keepAlive: true }, connect().sockets);
  const createUser = () => emptyEndpointConnections(null, { tcpLink } as never);
  const user = createUser();
  const dispatchersOf = (each = user): RequestDispatcher[] =>
    ['http://a', 'http://b'].map((origin) => connections.dispatcherOf(each, origin));
  const first = dispatchersOf();
  const countWith = (others: RequestDispatcher[]): number => new Set([...first, ...others]).size;
  expect([countWith(dispatchersOf()), countWith(dispatchersOf(createUser()))]).toEqual([2, isShared ? 2 : 4]);
  connections.discard(user, 'http://a');
  expect(countWith(dispatchersOf())).toBe(isShared ? 2 : 3);
  connections.release(user);
  expect(countWith(dispatchersOf())).toBe(isShared ? 2 : 4);
});

it.each([
  ['per-endpoint', true],
  ['shared', false],
] as const)('a transport with %s connections admits only targets, and resumes TLS sessions: %s', (connections, resumesSessions) => {
  const admitTarget = (origin: string): void => {
    if (origin !== ORIGIN) throw new Error('not a target');
  };
  const transport = createHttpTransport({ connections, admitTarget, link: { resumesSessions: true } } as never);
  expect([ORIGIN, 'http://b', ORIGIN, 'http://b'].map(transport.isAdmitted)).toEqual([true, false, true, false]);
  expect(transport.link.resumesSessions).toBe(resumesSessions);
});
