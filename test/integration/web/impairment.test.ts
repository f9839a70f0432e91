// Tests impairment of HTTP, WebSocket and HLS from the scenario down to the wire, with a real worker. A busy machine can only
// add delay, so every time is checked against its lower bound.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createSecureSocketServer } from 'node:tls';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { affectedGroups } from '../../../node/plan/client-fault.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { startTarget } from '../../../node/target/target.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { counterOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const ROUND_TRIP_MS = 79;
const FAR = { name: 'far', delay: '40ms' };
const target = await startTarget({});
const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-impairment-'));
afterAll(async () => {
  rmSync(scenarioFolder, { recursive: true });
  await target.stop();
});

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function start(groups: Record<string, { type: string; behavior: object; impairment?: object }>, faults = {}) {
  const load = { endpoints: 1, shape: [{ step: 1, for: '2m' }] };
  const loaded = Object.fromEntries(Object.entries(groups).map(([name, group]) => [name, { load, ...group }]));
  const scenario = JSON.stringify({ name: 'far', groups: loaded, faults });
  const harness = await startWorkerHarness({ scenario, scenarioFolder, targets: ['127.0.0.1:*'] });
  onTestFinished(harness.close);
  harness.grant(120_000);
  for (const shard of harness.shards) harness.load(shard);
  const trend = async (metric: string, group: string) => {
    await until(`${group} has ${metric}`, () => trendOf(harness.metric(metric, { group })).count > 0);
    return trendOf(harness.metric(metric, { group }));
  };
  const impair = (impairment: Parameters<typeof impairmentOf>[0]): void => {
    const times = { atMs: harness.nowMs(), untilMs: harness.nowMs() + 120_000 };
    const fault = { id: 'a', groups: Object.keys(groups), share: 1, what: impairmentOf(impairment), seed: 1, ...times };
    harness.host.handle({ type: 'client-fault', fault });
  };
  return { harness, trend, impair };
}

it('adds the round trips of TCP, TLS and each request, in every client', async () => {
  const pair = selfSigned();
  const http2 = await listen(createSecureServer(pair, (_, response) => response.end(Buffer.alloc(300_000))));
  const tlsServer = createTlsServer(pair, (_, response) => response.end());
  new WebSocketServer({ server: tlsServer });
  const tls = await listen(tlsServer);
  const script = `export default async (user) => { await user.fetch('${target.url}/'); await user.websocket('${target.wsUrl}/'); }`;
  writeFileSync(join(scenarioFolder, 'test.js'), script);
  const group = (type: string, behavior: object) => ({ type, impairment: FAR, behavior });
  const http = (url: string, more = {}) => group('http', { repeat: 1, insecureTls: true, requests: [{ url }], ...more });
  const { harness, trend } = await start({
    plain: http(`${target.url}/`),
    shared: http(`${target.url}/`, { connections: 'shared' }),
    tls: http(`https://${tls}/`),
    http2: http(`https://${http2}/`, { http2: true }),
    refused: http(`https://127.0.0.1:${await freePort()}/`),
    ws: group('websocket', { url: `${target.wsUrl}/` }),
    wss: group('websocket', { url: `wss://${tls}/`, insecureTls: true }),
    viewer: group('viewer', { stream: { url: `${target.url}/live/master.m3u8`, quality: 'lowest' }, socket: { url: `${target.wsUrl}/` } }),
    hls: group('hls', { url: `${target.url}/live/master.m3u8`, quality: 'lowest' }),
    script: group('script', { file: 'test.js', repeat: 1 }),
  });
  for (const [name, metric, roundTrips] of [
    ['plain', 'http_req_connecting', 1],
    ['plain', 'http_req_duration', 2],
    ['shared', 'http_req_duration', 2],
    ['tls', 'http_req_connecting', 2],
    ['tls', 'http_req_duration', 3],
    ['http2', 'http_req_duration', 3],
    ['ws', 'ws_connecting', 2],
    ['wss', 'ws_connecting', 3],
    ['viewer', 'ws_connecting', 2],
    ['hls', 'hls_req_duration', 1],
    ['script', 'http_req_duration', 2],
    ['script', 'ws_connecting', 2],
  ] as const)
    expect((await trend(metric, name)).min, `${name} ${metric}`).toBeGreaterThan(roundTrips * ROUND_TRIP_MS);
  await until('the connection is refused', () => harness.errors().length > 0);
  expect(harness.errors().map(({ group, side, cause }) => `${group} ${side} ${cause}`)).toEqual(['refused target connect-refused']);
});

it.each(['http', 'https'])('resends an %s request that crossed the close of an idle connection', async (scheme) => {
  let requests = 0;
  const serve = (socket: Socket): void => void socket.on('error', () => {}).once('data', () => respond(socket));
  const respond = (socket: Socket): void => {
    requests += 1;
    socket.write('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n', () => socket.destroy());
  };
  const address = await listen(scheme === 'http' ? createServer(serve) : createSecureSocketServer(selfSigned(), serve));
  const behavior = { repeat: 3, insecureTls: true, requests: [{ url: `${scheme}://${address}/`, method: 'POST' }] };
  const { harness } = await start({ web: { type: 'http', impairment: FAR, behavior } });
  await until('the requests have ended', () => trendOf(harness.metric('http_req_duration')).count + harness.errors().length >= 3);
  expect([requests, harness.errors()]).toEqual([3, []]);
});

it('applies a fault to an open connection, in the groups for which the scenario has one', async () => {
  const web = { type: 'http', behavior: { requests: [{ url: `${target.url}/` }], think: '20ms' } };
  const { harness, trend, impair } = await start({ web, other: web }, { slow: { at: '1m', impairment: { groups: 'web', ...FAR } } });
  await trend('http_req_duration', 'web');
  impair({ delay: 150 });
  await until('a request is slow', () => trendOf(harness.metric('http_req_duration', { group: 'web' })).max > 299);
  expect((await trend('http_req_connecting', 'web')).count).toBe(1);
  const what = impairmentOf({ delay: 1 });
  expect(affectedGroups({ groups: [], what }, harness.scenario.groups)).toEqual({ ok: true, value: ['web'] });
  expect(affectedGroups({ groups: ['other'], what }, harness.scenario.groups)).toMatchObject({
    problems: [{ message: expect.stringContaining('by hand only if') }],
  });
});

it('spares the other groups of a scenario with calls, unless the fault names them', () => {
  const groups = [
    { name: 'phones', type: 'sip', clientFaults: ['impairment'] },
    { name: 'web', type: 'http', clientFaults: ['tcp-impairment'] },
  ] as const;
  const what = impairmentOf({ delay: 1 });
  expect(affectedGroups({ groups: [], what }, groups)).toEqual({ ok: true, value: ['phones'] });
  expect(affectedGroups({ groups: ['web'], what }, groups)).toEqual({ ok: true, value: ['web'] });
});

it('makes an HLS viewer step down when its link slows', { timeout: 120_000 }, async () => {
  const tv = { type: 'hls', behavior: { url: `${target.url}/live/master.m3u8` } };
  const { harness, impair } = await start({ tv }, { slow: { at: '1m', impairment: '3g' } });
  await until('the viewer plays the highest rendition', () => trendOf(harness.metric('hls_bitrate')).max > 2_500_000, 50_000);
  const stepsDown = (): number => counterOf(harness.metric('hls_switches', { to: 'worse' }));
  const before = stepsDown();
  impair({ down: { bandwidth: 700_000 } });
  await until('the viewer steps down', () => stepsDown() > before, 50_000);
  expect(harness.errors().filter(({ side }) => side === 'generator')).toEqual([]);
});
