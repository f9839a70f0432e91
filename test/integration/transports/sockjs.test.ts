// Tests `protocol: sockjs` against the `sockjs` server, and compares its requests with those of sockjs-client.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import sockjs, { type Connection, type ServerOptions } from 'sockjs';
import SockJS from 'sockjs-client';
import { expect, it, onTestFinished } from 'vitest';
import { POOL_USERS_MAX } from '../../../node/protocols/websocket/transports/transport-client.ts';
import { startTarget } from '../../../node/target/target.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness, type WorkerCondition, type WorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { scriptRunner } from '../../support/web/script-harness.ts';
import { socketGroups } from '../../support/web/socket-groups.ts';

const TRANSPORTS = ['websocket', 'xhr-streaming', 'xhr-polling'];
const ECHO = { send: { rate: 50, json: { id: '${message.id}' } }, roundTrip: { when: { json: '$.id' }, id: '$.id' } };

interface ServiceInit {
  readonly options?: ServerOptions & { base_url?: string };
  readonly server?: Server;
  readonly onSession?: (session: Connection) => unknown;
  /** Returns a truthy value if it has dealt with the request. */
  readonly intercept?: (request: IncomingMessage, response: ServerResponse) => unknown;
  readonly upgrades?: 'refused' | 'ignored';
}

/** Starts an echo service. */
async function startService({ options, server = createServer(), onSession, intercept, upgrades }: ServiceInit = {}) {
  const requests: { request: IncomingMessage; body: string }[] = [];
  const sessions: Connection[] = [];
  const received: { transport: string; text: string }[] = [];
  const service = sockjs.createServer({ prefix: '/events', log() {}, ...options }).on('connection', (session) => {
    sessions.push(session);
    session.on('data', (text) => received.push({ transport: session.protocol, text }) && session.write(text));
    onSession?.(session);
  });
  const inner = createServer();
  service.installHandlers(inner);
  server.on('request', (request, response) => {
    const seen = { request, body: '' };
    requests.push(seen);
    request.on('data', (chunk) => (seen.body += chunk));
    if (!intercept?.(request, response)) inner.emit('request', request, response);
  });
  server.on('upgrade', (request, socket, head) => {
    requests.push({ request, body: '' });
    if (upgrades === undefined) inner.emit('upgrade', request, socket, head);
    if (upgrades === 'refused') socket.end('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n');
  });
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/events`, requests, sessions, received };
}

const socketOf = (url: string, options: object = {}) => ({ url, protocol: 'sockjs', transportTimeout: '10s', ...options });

/** Runs one group for each behavior. Without a condition, the run lasts until all sessions have ended. */
async function run(behaviors: Record<string, object>, isDone?: WorkerCondition, endpoints = 1): Promise<WorkerHarness> {
  const load = { endpoints, shape: [{ step: '100%', for: '50s' }] };
  const groups = Object.entries(behaviors).map(([name, behavior]) => [
    name,
    { type: 'stream' in behavior ? 'viewer' : 'websocket', load, gracefulStop: '20s', behavior },
  ]);
  const scenario = JSON.stringify({ name: 'sockjs', groups: Object.fromEntries(groups) });
  const harness = await startWorkerHarness({ scenario, targets: scenario.match(/(?<=\/\/)[\w.]+:\d+/g) ?? [] });
  onTestFinished(() => harness.close());
  await (isDone === undefined ? harness.runAll() : harness.runUntil(isDone));
  return harness;
}

const byTransport = (behaviorOf: (transports: string[]) => object) =>
  Object.fromEntries(TRANSPORTS.map((name) => [name, behaviorOf([name])]));
const countsOf = ({ metric }: WorkerHarness, name: string, tags = {}) =>
  TRANSPORTS.map((transport) => counterOf(metric(name, { ...tags, transport })));
const causesOf = ({ errors }: WorkerHarness) =>
  errors()
    .map(({ group, cause }) => `${group} ${cause}`)
    .sort();
const hasEchoes =
  (count: number): WorkerCondition =>
  ({ metric }) =>
    TRANSPORTS.every((transport) => rateOf(metric('ws_rtt_answered', { transport })).pass >= count);
const refuseStreaming: ServiceInit['intercept'] = ({ url }, response) => url?.includes('xhr_streaming') && response.writeHead(502).end();

it.each<[string, ServiceInit]>([
  ['a default server', {}],
  ['a server without WebSocket', { options: { websocket: false } }],
  ['a proxy that allows only polling', { upgrades: 'refused', intercept: refuseStreaming }],
])('makes the requests of sockjs-client to %s', async (_, init) => {
  const texts = ['first', '"é😀"\n', 'third'];
  const [reference, own] = [await startService(init), await startService(init)];
  const client = new SockJS(`${reference.url}/?token=a`, null, { transports: TRANSPORTS, timeout: 10_000 });
  client.onopen = () => texts.map((text) => client.send(text));
  await until('sockjs-client has sent its messages', () => reference.received.length === texts.length);
  client.close();
  await run(
    { users: socketOf(`${own.url}/?token=a`, { onOpen: texts.map((text) => ({ text })) }) },
    () => own.received.length === texts.length,
  );

  /** The number of polls depends on timing, and only the browser build of sockjs-client adds `t`. */
  const distinctRequests = ({ requests }: typeof own): string[] => {
    const ids: string[] = [];
    const numberOf = (id: string): number => (ids.includes(id) ? ids.indexOf(id) : ids.push(id) - 1);
    const lines = requests.map(({ request: { method, url = '', headers }, body }) => {
      const path = url
        .replace(/&t=\d{13}$/, '')
        .replace(/\/(\d{3})\/([a-z0-5]{8})\//, (_, server, session) => `/${numberOf(server)}/${numberOf(session)}/`);
      const names = Object.keys(headers).filter((name) => name !== 'content-length' && name !== 'transfer-encoding');
      return `${method} ${path} ${names.sort()} ${headers['content-type']} ${body}`;
    });
    return [...new Set(lines)];
  };
  expect(distinctRequests(own)).toEqual(distinctRequests(reference));
  expect(own.received).toEqual(reference.received);
});

it('puts a share of the users on each transport, over TLS by name, and counts what the server counts', async () => {
  const service = await startService({ server: createTlsServer(selfSigned()), options: { response_limit: 200 } });
  const url = service.url.replace('http://127.0.0.1', 'https://localhost');
  const transports = { websocket: 50, 'xhr-streaming': 25, 'xhr-polling': 25 };
  const harness = await run({ users: socketOf(url, { ...ECHO, transports, insecureTls: true }) }, hasEchoes(20), 4);
  const echoed = TRANSPORTS.map((name) => service.received.filter(({ transport }) => transport === name).length);
  expect(causesOf(harness)).toEqual([]);
  expect(countsOf(harness, 'ws_sessions')).toEqual([2, 1, 1]);
  expect([countsOf(harness, 'ws_msgs_sent'), countsOf(harness, 'ws_msgs_received')]).toEqual([echoed, echoed]);
  expect(causesOf(await run({ verifying: socketOf(url) }))).toEqual(['verifying tls']);
});

it('captures from batched and long messages, and sends its last messages before it closes', async () => {
  const long = JSON.stringify({ padding: 'é'.repeat(200_000), room: 'blue' });
  const service = await startService({ onSession: (session) => ['one', 'two', long].map((text) => session.write(text)) });
  const steps = [{ name: 'welcome', until: { json: '$.room' }, captures: { room: '$.room' } }];
  const onClose = [{ text: 'leaving' }, { text: '${captured.room}' }];
  const harness = await run(
    byTransport((transports) => socketOf(service.url, { transports, steps, onClose })),
    ({ metric }) => rateOf(metric('ws_step_failed')).total === 3,
  );
  expect(causesOf(harness)).toEqual([]);
  expect(service.received.filter(({ text }) => text === 'blue')).toHaveLength(3);
});

it.each([
  ['Go away!', []],
  ['No response from heartbeat', TRANSPORTS],
])('with peerClose: ok, the close code 3000 with the reason "%s" is an error on %j', async (reason, failing) => {
  const service = await startService({ onSession: (session) => session.close('3000', reason) });
  const harness = await run(byTransport((transports) => socketOf(service.url, { transports, peerClose: 'ok' })));
  expect(countsOf(harness, 'ws_sessions')).toEqual([1, 1, 1]);
  expect(causesOf(harness)).toEqual(failing.map((name) => `${name} closed-3000`).sort());
});

it("returns a load balancer's cookies, also after a reconnection", async () => {
  const service = await startService({
    options: { jsessionid: true },
    intercept: ({ headers }, response) => void (headers.cookie ?? response.setHeader('set-cookie', 'server=a; Path=/')),
  });
  const options = { onOpen: [{ text: 'hello' }], reconnect: { wait: '10ms' } };
  let hasDropped = false;
  const harness = await run(
    byTransport((transports) => socketOf(service.url, { transports, ...options })),
    () => {
      if (service.received.length === 3 && !hasDropped) {
        hasDropped = true;
        for (const session of service.sessions) session.close('3000', 'Go away!');
      }
      return service.received.length === 6;
    },
  );
  const cookiesOf = (part: string) =>
    service.requests.flatMap(({ request }) => (request.url?.includes(part) ? [request.headers.cookie] : []));
  expect(causesOf(harness)).toEqual(TRANSPORTS.map((name) => `${name} closed-3000`).sort());
  expect(cookiesOf('/').filter((cookie) => cookie === undefined)).toHaveLength(3);
  expect(cookiesOf('xhr_send')).toEqual(Array(4).fill('server=a; JSESSIONID=dummy'));
});

it('falls back when a transport does not open in time, and stays connected on heartbeats alone', async () => {
  const blocking = await startService({ upgrades: 'ignored' });
  const beating = await startService({ options: { heartbeat_delay: 100 } });
  const quiet = await startService();
  const harness = await run(
    {
      ...byTransport((transports) => socketOf(beating.url, { transports, heartbeatTimeout: '2500ms' })),
      full: socketOf(beating.url, { compression: true, heartbeatTimeout: '2500ms' }),
      quiet: socketOf(quiet.url, { heartbeatTimeout: '3s' }),
      blocked: socketOf(blocking.url, { transportTimeout: '3s', connectTimeout: '30s' }),
    },
    ({ errors, metric }) => errors().length > 0 && counterOf(metric('ws_sessions', { group: 'blocked' })) === 1,
  );
  expect(causesOf(harness)).toEqual(['quiet heartbeat-timeout']);
  expect(countsOf(harness, 'ws_fallbacks', { group: 'blocked' })).toEqual([1, 0, 0]);
  expect(countsOf(harness, 'ws_sessions', { group: 'blocked' })).toEqual([0, 1, 0]);
  expect(counterOf(harness.metric('ws_msgs_received'))).toBe(0);
});

it('gives each transport its own connectTimeout, and counts the attempt for the first one', async () => {
  let skippedMs = 0;
  const service = await startService({
    upgrades: 'refused',
    intercept(request, response) {
      if (/info|xhr_streaming/.test(request.url ?? '')) skippedMs += 3000;
      return refuseStreaming(request, response);
    },
  });
  const harness = await socketGroups(
    { slow: socketOf(service.url, { connectTimeout: '5s', ...ECHO }) },
    1,
    () => stallFreeNowMs() + skippedMs,
  );
  await harness.runUntil(({ metric }) => rateOf(metric('ws_connect_failed')).total > 0);
  expect(rateOf(harness.metric('ws_connect_failed', { transport: 'websocket' }))).toMatchObject({ pass: 0, total: 1 });
  expect(countsOf(harness, 'ws_fallbacks', { cause: 'status-502' })).toEqual([0, 1, 0]);
  expect(countsOf(harness, 'ws_sessions')).toEqual([0, 0, 1]);
});

it('keeps its session when a request meets the end of a keep-alive connection', async () => {
  const used = new Set<Socket>();
  const service = await startService({ intercept: ({ socket }) => (used.has(socket) ? socket.resetAndDestroy() : void used.add(socket)) });
  const harness = await socketGroups({ users: socketOf(service.url, { ...ECHO, transports: ['xhr-polling'] }) }, 1, stallFreeNowMs);
  await harness.runUntil(({ metric }) => rateOf(metric('ws_rtt_answered')).total >= 5);
  expect(causesOf(harness)).toEqual([]);
  expect(service.received).toHaveLength(counterOf(harness.metric('ws_msgs_sent')));
});

it('reports messages that the server has not accepted when the user leaves', async () => {
  let isStalled = false;
  let skippedMs = 0;
  const service = await startService({ intercept: ({ url = '' }) => (isStalled ||= url.includes('xhr_send')) });
  const behavior = socketOf(service.url, { transports: ['xhr-streaming'], onOpen: [{ text: 'hello' }] });
  const harness = await socketGroups({ users: behavior }, 1, () => stallFreeNowMs() + skippedMs);
  const stop = await harness.startUntil(() => isStalled);
  const stopped = stop();
  await until('the user has given up', () => {
    skippedMs += 500;
    return harness.errors().length > 0;
  });
  await stopped;
  expect(causesOf(harness)).toEqual(['users unanswered']);
});

it('shows the queued message that a step did not match', async () => {
  const service = await startService({ onSession: (session) => ['early', 'welcome'].map((text) => session.write(text)) });
  const steps = ['welcome', 'roster'].map((name) => ({ name, until: { contains: name }, timeout: name === 'roster' ? '50ms' : '20s' }));
  const { errors } = await run({ users: socketOf(service.url, { steps }) });
  expect(errors()).toMatchObject([{ example: 'roster: no matching message within 50 ms; the only message was: early' }]);
});

it('gives each kind of failure its own cause', async () => {
  const responding = (part: string, status: number, body = ''): ServiceInit => ({
    intercept: ({ url }, response) => url?.includes(part) && response.writeHead(status).end(body),
  });
  const polling = { transports: ['xhr-polling'] };
  const cases: [cause: string, ServiceInit, options?: object][] = [
    ['not-sockjs', responding('/', 404)],
    ['not-sockjs', { ...responding('/', 200, '<html>'), upgrades: 'refused' }],
    ['status-503', responding('/info', 503)],
    ['status-403', { ...responding('/xhr', 404), upgrades: 'refused' }],
    ['connect-timeout', { intercept: () => true }, { connectTimeout: '100ms' }],
    ['transport-timeout', { upgrades: 'ignored' }, { transports: ['websocket'], transportTimeout: undefined, connectTimeout: '40s' }],
    ['no-transport', { options: { websocket: false } }, { transports: ['websocket'] }],
    ['session-lost', responding('/xhr?', 200, 'o\n'), polling],
    ['session-lost', responding('/xhr_send', 404), { ...polling, onOpen: [{ text: 'hello' }] }],
    ['heartbeat-timeout', {}, { ...polling, heartbeatTimeout: '100ms' }],
    ['garbage', responding('/xhr?', 200, 'o\na["cut\n'), polling],
    ['garbage', responding('/xhr_send', 200, '<html>Log in'), { ...polling, onOpen: [{ text: 'hello' }] }],
    ['closed-3000', responding('/xhr?', 200, 'c[3000,"Go away!"]\n'), polling],
    ['closed-1009', { onSession: (session) => session.write('x'.repeat(201)) }, { ...polling, messageBytesMax: 200 }],
    ['closed-1009', responding('/xhr?', 200, `o\na["${'x'.repeat(5_000_000)}`), { ...polling, messageBytesMax: 200 }],
    ['redirect-refused', { options: { base_url: (await startService()).url } }],
  ];
  const groups = await Promise.all(
    cases.map(async ([, init, options], index) => [`case${index}`, socketOf((await startService(init)).url, options)]),
  );
  expect(causesOf(await run(Object.fromEntries(groups)))).toEqual(cases.map(([cause], index) => `case${index} ${cause}`).sort());
});

it('counts the messages that a lost connection leaves unsent for its transport', async () => {
  const service = await startService({ onSession: (session) => session.close() });
  const behavior = socketOf(service.url, { ...ECHO, transports: ['xhr-streaming'] });
  const harness = await run(
    { lost: { ...behavior, reconnect: { wait: '100ms' } } },
    ({ metric }) => counterOf(metric('ws_msgs_skipped')) > 0,
  );
  expect(countsOf(harness, 'ws_msgs_skipped')).toEqual([0, counterOf(harness.metric('ws_msgs_skipped')), 0]);
});

it('leaves a limited number of idle connections behind when many users request /info at once', async () => {
  const users = POOL_USERS_MAX + 10;
  const waiting: ServerResponse[] = [];
  const service = await startService({
    server: createServer({ keepAliveTimeout: 0 }),
    intercept: (_, response) => waiting.push(response) < users || waiting.map((each) => each.end('{"websocket":true}')),
  });
  const openCount = (): number => waiting.filter(({ req }) => !req.socket.destroyed).length;
  const harness = await run(
    { storm: socketOf(service.url) },
    () => service.sessions.length === users && openCount() <= POOL_USERS_MAX,
    users,
  );
  expect(causesOf(harness)).toEqual([]);
});

it('serves the socket of a viewer', async () => {
  const [service, target] = [await startService(), await startTarget({})];
  onTestFinished(async () => void (await target.stop()));
  const socket = socketOf(service.url, { ...ECHO, transports: { websocket: 1, 'xhr-streaming': 1, 'xhr-polling': 1 } });
  const harness = await run({ viewers: { stream: { url: `${target.url}/live/master.m3u8`, quality: 'lowest' }, socket } }, hasEchoes(1), 3);
  expect([countsOf(harness, 'ws_sessions'), counterOf(harness.metric('ws_errors'))]).toEqual([[1, 1, 1], 0]);
});

const runScript = scriptRunner({
  'cases.ts': `export default async function (user) {
    const transports = { websocket: 1, 'xhr-streaming': 1, 'xhr-polling': 1 };
    const socket = await user.websocket('/events', { sockjs: true, transports, transportTimeout: '10s' });
    const reply = await socket.request({ id: 7 }, { id: 7 }, { name: 'ask' });
    const mistakes = [socket.request(Uint8Array.of(1)), user.websocket('/events', { sockjs: true, transports: ['jsonp'] })];
    socket.send([reply.json().id, ...(await Promise.all(mistakes.map((call) => call.catch((error) => error.name))))]);
    await socket.close();
  }`,
});

it('serves the sockets of a script', async () => {
  const service = await startService();
  const { origin } = new URL(service.url);
  const worker = await runScript('sockjs', { url: origin, endpoints: 3, behavior: { baseUrl: origin } });
  await worker.ended();
  const reports = service.received.filter(({ text }) => text === '[7,"TypeError","TypeError"]');
  expect(worker.causes()).toEqual([]);
  expect(reports.map(({ transport }) => transport).sort()).toEqual(TRANSPORTS.toSorted());
  expect(rateOf(worker.metric('ws_step_failed', { name: 'ask', transport: 'xhr-polling' }))).toMatchObject({ pass: 0, total: 1 });
});
