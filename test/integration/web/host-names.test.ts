// Tests that every client resolves host names through the shared resolver, with a mock lookup and real sockets.

import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { ATTEMPT_ROW } from '../../../node/stats/attempt-rows.ts';
import { startTarget } from '../../../node/target/target.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { counterOf, hasErrors, hasJoined, startWorkerHarness, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

vi.mock(import('../../../node/protocols/dns/system-lookup.ts'), async (importOriginal) => {
  const original = await importOriginal();
  const systemLookup = async (name: string): Promise<string[]> => {
    if (name === 'hangs.test') await new Promise(() => {});
    if (name !== 'pool.test') throw new original.LookupError(name, 'ENOTFOUND');
    return ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
  };
  return { ...original, systemLookup };
});

const ENDPOINTS = 6;

async function prepare(group: { readonly type: string }, target = 'pool.test:*'): Promise<WorkerHarness> {
  const load = { endpoints: ENDPOINTS, shape: [{ step: '100%', for: '50s' }] };
  const scenario = JSON.stringify({ name: 'names', groups: { users: { ...group, load } } });
  const harness = await startWorkerHarness({ scenario, targets: [target] });
  onTestFinished(harness.close);
  return harness;
}

/** `served` gets the local address of each request and WebSocket. */
async function listen(hosts: readonly string[], isSecure = false): Promise<{ port: number; served: unknown[] }> {
  const served: unknown[] = [];
  const port = await freePort();
  for (const host of hosts) {
    const respond: RequestListener = (_, response) => response.end(String(served.push(host)));
    const server = isSecure ? createTlsServer(selfSigned(), respond) : createServer(respond);
    new WebSocketServer({ server }).on('connection', () => served.push(host));
    await once(server.listen(port, host), 'listening');
    onTestFinished(() => void server.close());
  }
  return { port, served };
}

const http = (host: string, timeout = '20s') => ({
  type: 'http',
  behavior: { repeat: 1, timeout, requests: [{ url: `http://${host}/` }] },
});
const https = (host: string, http2: boolean) => ({ type: 'http', behavior: { repeat: 1, http2, requests: [{ url: `https://${host}/` }] } });
const websocket =
  (compression: boolean) =>
  (host: string, connectTimeout = '20s') => ({ type: 'websocket', behavior: { url: `ws://${host}/`, connectTimeout, compression } });

describe.each([
  ['HTTP', http],
  [
    'HTTPS',
    (host: string, timeout = '20s') => ({ type: 'http', behavior: { ...https(host, false).behavior, timeout, insecureTls: true } }),
  ],
  ['impaired HTTP', (host: string, timeout?: string) => ({ ...http(host, timeout), impairment: { delay: '1ms' } })],
  ['the lightweight WebSocket client', websocket(false)],
  ['the full WebSocket client', websocket(true)],
])('%s', (client, groupFor) => {
  it.each([
    ['spreads its connections over the addresses', ['127.0.0.1', '127.0.0.2', '127.0.0.3']],
    ['fails over from addresses that refuse', ['127.0.0.2']],
  ])('%s', async (_, hosts) => {
    const { port, served } = await listen(hosts, client === 'HTTPS');
    const harness = await prepare(groupFor(`pool.test:${port}`));
    await harness.runUntil(() => served.length === ENDPOINTS);
    expect(served).toHaveLength(ENDPOINTS);
    expect([[...new Set(served)].sort(), harness.errors()]).toEqual([hosts, []]);
  });

  it('blames no server if all of them refuse', async () => {
    const harness = await prepare(groupFor(`pool.test:${await freePort()}`));
    await harness.runUntil(hasErrors(ENDPOINTS));
    expect(harness.metric(ATTEMPT_ROW.by, { dimension: 'server' })).toBeUndefined();
  });

  it.each([
    ['missing.test', 'no such name'],
    ['hangs.test', 'the name server is not responding'],
  ])('reports why %s does not resolve', async (name, reason) => {
    const harness = await prepare(groupFor(name, '300ms'), '*.test:*');
    await harness.runUntil(hasErrors(1));
    expect(harness.errors()[0]?.cause).toBe('dns');
    expect(JSON.stringify(harness.errors()[0])).toContain(`cannot resolve ${name}: ${reason}`);
  });
});

const loginAt = (host: string) => [{ method: 'POST', url: `http://${host}/login`, captures: { server: '$.server' } }];
const VISIT = '/visit?server=${captured.server}';

it.each<[string, (host: string) => { type: string; behavior: object }, number]>([
  ['its socket', (host) => ({ type: 'websocket', behavior: { before: loginAt(host), url: `ws://${host}${VISIT}` } }), 1],
  [
    'its compressed socket',
    (host) => ({ type: 'websocket', behavior: { before: loginAt(host), url: `ws://${host}${VISIT}`, compression: true } }),
    1,
  ],
  [
    'its parallel requests',
    (host) => {
      const parallel = ['a', 'b', 'c'].map((name) => ({ name, url: `http://${host}${VISIT}` }));
      return { type: 'http', behavior: { repeat: 1, keepAlive: false, before: loginAt(host), requests: [{ parallel }] } };
    },
    3,
  ],
  [
    'its requests over shared connections',
    (host) => ({
      type: 'http',
      behavior: { repeat: 2, connections: 'shared', before: loginAt(host), requests: [{ url: `http://${host}${VISIT}` }] },
    }),
    2,
  ],
])('a user opens %s at the server where it has logged in', async (_, groupFor, visitsEach) => {
  const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
  const port = await freePort();
  const visits: string[] = [];
  for (const host of hosts) {
    const note = (url = ''): unknown => url.startsWith('/visit') && visits.push(`${url.split('=')[1]} at ${host}`);
    const server = createServer(({ url }, response) => response.end(JSON.stringify({ server: host, visit: note(url) })));
    new WebSocketServer({ server }).on('connection', (_socket, { url }) => note(url));
    await once(server.listen(port, host), 'listening');
    onTestFinished(() => void server.close());
  }
  const harness = await prepare(groupFor(`pool.test:${port}`));
  await harness.runUntil(() => visits.length === ENDPOINTS * visitsEach);
  expect(visits.sort()).toEqual(hosts.flatMap((host) => Array((ENDPOINTS / hosts.length) * visitsEach).fill(`${host} at ${host}`)));
});

it.each<[string, (host: string) => { type: string }]>([
  ['HTTP', http],
  ['HLS', (host) => ({ type: 'hls', behavior: { url: `http://${host}/live.m3u8` } })],
  ['WebSocket', websocket(false)],
  ['WebSocket over TLS', (host) => ({ type: 'websocket', behavior: { url: `wss://${host}/`, insecureTls: true } })],
  ['compressed WebSocket', websocket(true)],
  ['SockJS', (host) => ({ type: 'websocket', behavior: { url: `http://${host}/`, protocol: 'sockjs' } })],
  [
    'Socket.IO polling',
    (host) => ({ type: 'websocket', behavior: { url: `ws://${host}/`, protocol: 'socket.io', transports: ['polling'] } }),
  ],
  ['HTTP/1.1 with failing TLS', (host) => https(host, false)],
  ['HTTP/2 with failing TLS', (host) => https(host, true)],
  ['WebSocket with failing TLS', (host) => ({ type: 'websocket', behavior: { url: `wss://${host}/` } })],
])('%s counts its failures by server address', async (name, groupFor) => {
  const reject: RequestListener = (_, response) => void response.writeHead(500).end();
  const server = name.endsWith('TLS') ? createTlsServer(selfSigned('pool.test'), reject) : createServer(reject);
  await once(server.listen(await freePort(), '127.0.0.2'), 'listening');
  onTestFinished(() => void server.close());
  const harness = await prepare(groupFor(`pool.test:${(server.address() as AddressInfo).port}`));
  await harness.runUntil(hasErrors(ENDPOINTS));
  const total = harness.errors().reduce((sum, { count }) => sum + count, 0);
  expect(harness.metric(ATTEMPT_ROW.by, { dimension: 'server', value: '127.0.0.2' })).toMatchObject({ pass: total, total });
});

type Target = Awaited<ReturnType<typeof startTarget>>;

it.each<[string, string, (target: Target) => object]>([
  ['sip', 'over UDP', ({ sipPort }) => ({ server: `sip:pool.test:${sipPort}`, t1: '100ms' })],
  ['sip', 'over TCP', ({ sipPort }) => ({ server: `sip:pool.test:${sipPort};transport=tcp` })],
  [
    'h323',
    'through a gatekeeper',
    ({ h323Port, gatekeeperPort }) => ({
      server: `h323:pool.test:${h323Port}`,
      register: { gatekeeper: `pool.test:${gatekeeperPort}` },
      timeouts: { ras: '500ms' },
    }),
  ],
  ['h323', 'directly', ({ h323Port }) => ({ server: `h323:pool.test:${h323Port}` })],
])(
  '%s calls %s find the one address of a name that works',
  async (type, _, behaviorFor) => {
    const target = await startTarget({ sipPort: 0, h323Port: 0, gatekeeperPort: 0, sipAnswerDelayMs: 0 });
    onTestFinished(async () => void (await target.stop()));
    const group = { type, behavior: { call: type === 'sip' ? 'sip:echo@pool.test' : 'echo', ...behaviorFor(target) } };
    const harness = await prepare(group);
    await harness.startUntil(hasJoined(ENDPOINTS));
    expect(harness.errors()).toEqual([]);
    expect(counterOf(harness.metric('dns_failovers'))).toBeGreaterThan(0);
  },
  30_000,
);
