// Tests `traceContext` through the command line, against a server that the OpenTelemetry SDK instruments.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import type { Observations } from '../../support/peers/opentelemetry-server.ts';
import { readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { groupOf, runOnce, writeScenario } from '../../support/web/once-helpers.ts';

const SAMPLED = /^00-[\da-f]{32}-[\da-f]{16}-01$/;
const OWN = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00';
const LIMIT = { timeout: SWARM_TIMEOUT_MS };

let harness: SwarmHarness;
let server: ChildProcess;
let url: string;
let wsUrl: string;
beforeAll(async () => {
  server = fork(join(import.meta.dirname, '../../support/peers/opentelemetry-server.ts'), { execArgv: [] });
  const [port] = await once(server, 'message');
  url = `http://127.0.0.1:${port}`;
  wsUrl = `ws://127.0.0.1:${port}`;
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => {
  server.kill();
  return harness.close();
});

async function takeObservations(): Promise<Observations> {
  server.send('report');
  return (await once(server, 'message'))[0];
}

async function listen(listener: Server): Promise<string> {
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void listener.close());
  return `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
}

const traceIdIn = (traceparent = ''): string => traceparent.slice(3, 35);

test('every client sends the header, and --once samples and shows it', LIMIT, async () => {
  const overHttp2: unknown[] = [];
  const http2Url = await listen(
    createHttp2Server(({ headers }, response) => {
      overHttp2.push(headers.traceparent);
      response.end();
    }),
  );
  const inConnect: unknown[] = [];
  const proxy = await listen(
    createServer().on('connect', ({ headers }, socket) => {
      inConnect.push(headers.traceparent);
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(Number(new URL(url).port), '127.0.0.1'), socket, () => {});
    }),
  );
  const script = `export default async (user) => { await user.fetch('${url}/script'); (await user.websocket('${wsUrl}/script-socket')).close(); };`;
  writeFileSync(join(harness.folder, 'traced.js'), script);
  const headers = { TraceParent: OWN };
  const journey = [{ url: '/redirect' }, { url: '/own', headers }, { url: '/post', method: 'POST', json: {} }];
  const scenario = {
    traceContext: { sampling: '0%' },
    targets: { any: '127.0.0.1:*' },
    setup: [{ url: `${url}/setup` }],
    meetings: { count: 1, provision: { url: `${url}/provision` }, teardown: { url: `${url}/teardown` } },
    groups: {
      http: groupOf('http', { baseUrl: url, requests: journey }, { meetings: 'round-robin' }),
      http2: groupOf('http', { baseUrl: http2Url, http2: 'prior-knowledge', requests: journey }),
      thin: groupOf('websocket', { url: `${wsUrl}/thin` }),
      own: groupOf('websocket', { url: `${wsUrl}/own`, headers }),
      proxied: groupOf('websocket', { url: `${wsUrl}/proxied`, proxy }),
      sockjs: groupOf('websocket', { url: `${url}/fail/sockjs`, protocol: 'sockjs' }),
      hls: groupOf('hls', { url: `${url}/hls` }),
      viewer: groupOf('viewer', { stream: { url: `${url}/viewer` }, socket: { url: `${wsUrl}/viewer-socket` } }),
      whep: groupOf('webrtc', { whep: { url: `${url}/fail/whep` } }),
      sip: groupOf('webrtc', { sip: { url: `${wsUrl}/fail/sip`, call: 'sip:echo@127.0.0.1' } }),
      script: groupOf('script', { file: 'traced.js' }),
    },
  };
  const run = await runOnce(harness, scenario, '--for', '2s');
  const { requests, recorded } = await takeObservations();
  const sentTo = (start: string): string[] => requests.filter(({ path }) => path.startsWith(start)).map(({ traceparent }) => traceparent);
  for (const path of ['/setup', '/provision', '/teardown', '/post', '/landing', '/hls', '/viewer', '/script', '/fail/sockjs', '/fail/whep'])
    expect(
      sentTo(path).filter((traceparent) => recorded.includes(traceparent)),
      path,
    ).not.toEqual([]);
  for (const path of ['/thin', '/proxied', '/viewer-socket', '/script-socket', '/fail/sip']) expect(sentTo(path), path).not.toEqual([]);
  for (const { path, traceparent } of requests) {
    expect(traceparent, path).toMatch(path === '/own' ? OWN : SAMPLED);
    expect(run.text, path).toContain(traceparent);
  }
  expect(sentTo('/own')).toEqual([OWN, OWN]);
  expect(sentTo('/landing').map(traceIdIn)).toEqual(sentTo('/redirect').map(traceIdIn));
  expect(sentTo('/landing')).not.toEqual(sentTo('/redirect'));
  expect(overHttp2).toEqual([expect.stringMatching(SAMPLED), OWN, expect.stringMatching(SAMPLED)]);
  expect(inConnect).toEqual([undefined]);
});

test('the server records exactly the sampled requests, and the report names one of them', LIMIT, async () => {
  // The run ends when every user has sent its requests and every socket has been refused.
  const load = { endpoints: 20, shape: [{ step: '100%', for: '1m' }] };
  const groups = {
    users: groupOf('http', { repeat: 5, requests: [{ url: `${url}/fail` }] }, { load }),
    sockets: groupOf('websocket', { url: `${wsUrl}/fail/socket` }, { load }),
  };
  const links = { Trace: 'https://jaeger.example.com/trace/{traceId}' };
  const run = await harness.run('run', writeScenario(harness, { traceContext: { sampling: '25%' }, examples: { links }, groups }));
  const { requests, recorded } = await takeObservations();
  expect(new Set(requests.map(({ traceparent }) => traceIdIn(traceparent))).size).toBe(requests.length);
  const sent = requests.filter(({ path }) => path === '/fail').map(({ traceparent }) => traceparent);
  expect(recorded.toSorted()).toEqual(sent.filter((traceparent) => SAMPLED.test(traceparent)).sort());
  expect(recorded.length).toBeLessThan(sent.length);

  const { errors } = JSON.parse(readSummaryText(harness.runFolder())) as Summary;
  const exampleOf = (name: string) => errors.causes.find(({ cause }) => cause === name)?.fields?.traceparent;
  expect(recorded).toContain(exampleOf('status-500'));
  expect(requests).toContainEqual({ path: '/fail/socket', traceparent: exampleOf('status-401') });
  const traceId = traceIdIn(exampleOf('status-500'));
  expect(run.out()).toContain(`trace ID ${traceId}\n`);
  await harness.run('report', harness.runFolder());
  expect(readFileSync(join(harness.runFolder(), 'report.html'), 'utf8')).toContain(`>${traceId}<`);

  const { examples } = JSON.parse(readFileSync(join(harness.runFolder(), 'examples.json'), 'utf8')) as { examples: Example[] };
  const failed = examples.filter(({ reason }) => reason.kind === 'error' && reason.cause === 'status-500');
  expect(failed).toHaveLength(3);
  for (const example of failed) {
    const request = example.events.filter((event) => event.kind === 'message').findLast(({ direction }) => direction === 'sent');
    const traceparent = new Map(request?.headers).get('traceparent');
    expect(recorded).toContain(traceparent);
    expect(example.reason).toHaveProperty('isTraced');
    expect(example.identifiers).toEqual([{ kind: 'traceId', value: traceIdIn(traceparent) }]);
    expect(example.links).toEqual([{ name: 'Trace', url: `https://jaeger.example.com/trace/${traceIdIn(traceparent)}` }]);
  }
});

test('sends no header without the option', LIMIT, async () => {
  const groups = { users: groupOf('http', { requests: [{ url }] }), sockets: groupOf('websocket', { url: wsUrl }) };
  await runOnce(harness, { groups }, '--for', '2s');
  expect((await takeObservations()).requests.map(({ traceparent }) => traceparent)).toEqual(['', '']);
});
