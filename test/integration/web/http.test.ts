// Tests the http endpoint type in a real worker host against a real server on loopback: a journey with captures,
// checks, redirects, cookies and bodies. Every kind of target misbehavior must be recorded as a metric or an error.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { diagnoseError } from '../../../node/results/explain/errors/diagnosis.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

let server: Server;
let port = 0;
let seen: { method: string; url: string; body: string; headers: IncomingMessage['headers'] }[] = [];
let harness: WorkerHarness | null = null;

function trickle(response: ServerResponse, isStream: boolean): void {
  response.writeHead(200, isStream ? { 'content-type': 'text/event-stream' } : { 'content-length': 1_000_000 });
  const timer = setInterval(() => response.write('data: 1\n\n'), 100);
  response.on('close', () => clearInterval(timer));
}

function respond(request: IncomingMessage, response: ServerResponse, body: string): void {
  const { pathname } = new URL(request.url ?? '/', 'http://x');
  if (pathname === '/logout') response.setHeader('set-cookie', ['session=; Max-Age=0', 'view=list; Path=/admin']);
  if (pathname === '/login') {
    response.setHeader('set-cookie', ['session=abc123; Path=/; HttpOnly', 'old=1; Max-Age=0']);
    response.setHeader('x-room', 'r-9');
    response
      .writeHead(201, { 'content-type': 'application/json' })
      .end(JSON.stringify({ user: { token: 't"1' }, items: [1, 2, 3], echoed: body }));
  } else if (pathname === '/moved') response.writeHead(303, { location: '/landed?x=1' }).end();
  else if (pathname === '/members') response.writeHead(302, { location: '/login?next=/members' }).end();
  else if (pathname === '/elsewhere') response.writeHead(302, { location: 'http://127.0.0.1:9/' }).end();
  else if (pathname === '/buy') setTimeout(() => response.writeHead(303, { location: '/broken' }).end(), 100);
  else if (pathname === '/broken') setTimeout(() => response.writeHead(500).end(), 100);
  else if (pathname === '/events' || pathname === '/download') trickle(response, pathname === '/events');
  else if (pathname === '/hang' || pathname === '/user/0') return;
  else if (pathname === '/reset') request.socket.resetAndDestroy();
  else if (pathname === '/garbage') request.socket.end('this is no HTTP\r\n\r\n');
  else if (pathname === '/private') response.writeHead(401).end();
  else if (pathname === '/busy') response.writeHead(503).end('too busy');
  else response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ ok: true, path: request.url }));
}

beforeAll(async () => {
  server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => {
      body += chunk;
    });
    request.on('end', () => {
      seen.push({ method: request.method ?? '', url: request.url ?? '', body, headers: request.headers });
      respond(request, response, body);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as AddressInfo).port;
});
afterEach(async () => {
  await harness?.close();
  harness = null;
  seen = [];
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

async function run(behavior: object, { endpoints = 1, forMs = '10s', nowMs = stallFreeNowMs, settings = {} } = {}): Promise<WorkerHarness> {
  const group = {
    type: 'http',
    load: { endpoints, shape: [{ step: endpoints, for: forMs }] },
    gracefulStop: '1s',
    behavior: { baseUrl: `http://127.0.0.1:${port}`, ...behavior },
    ...settings,
  };
  const scenario = JSON.stringify({ name: 'lab', groups: { users: group } });
  harness = await startWorkerHarness({ scenario, targets: [`127.0.0.1:${port}`], nowMs });
  await harness.runAll();
  return harness;
}

it.each([
  ['/login', true],
  ['/form', false],
])('suggests keeping cookies for a 401 after POST %s: %s', async (url, isSuggested) => {
  const worker = await run({ repeat: 1, requests: [{ method: 'POST', url }, { url: '/private' }] });
  expect(worker.errors().map(({ cause }) => cause)).toEqual(['status-401']);
  expect(JSON.stringify(worker.errors()).includes('add `cookies: true`')).toBe(isSuggested);
});

it('runs a journey: bodies, captures, checks, cookies, redirects', async () => {
  const worker = await run({
    repeat: 2,
    cookies: true,
    headers: { 'x-all': '${endpoint.id}' },
    requests: [
      {
        name: 'login',
        method: 'POST',
        url: '/login',
        json: { user: '${endpoint.id}', n: 5 },
        expect: 201,
        captures: { token: { json: '$.user.token' }, room: { header: 'X-Room' }, last: { regex: '"items":\\[.*?(\\d)\\]' } },
        checks: [
          { status: 201 },
          { json: '$.items[0]', equals: 1 },
          { name: 'never', bodyContains: 'nowhere' },
          { header: 'content-type', contains: 'json' },
        ],
      },
      { name: 'use', url: '/use/${captured.room}/${captured.last}', headers: { authorization: 'Bearer ${captured.token}' } },
      { name: 'form', method: 'POST', url: '/form', form: { a: '${captured.token}', b: 'x y' } },
      { name: 'moved', method: 'POST', url: '/moved', text: 'body' },
    ],
  });
  expect(seen.slice(0, 5).map(({ method, url }) => `${method} ${url}`)).toEqual([
    'POST /login',
    'GET /use/r-9/3',
    'POST /form',
    'POST /moved',
    'GET /landed?x=1',
  ]);
  expect(JSON.parse(seen[0]?.body ?? '')).toEqual({ user: 'users-0', n: 5 });
  expect(seen[0]?.headers).toMatchObject({ 'content-type': 'application/json', 'x-all': 'users-0' });
  expect(seen[0]?.headers.cookie).toBeUndefined();
  expect(seen[1]?.headers).toMatchObject({ authorization: 'Bearer t"1', cookie: 'session=abc123' });
  expect(seen[2]?.body).toBe('a=t%221&b=x+y');
  expect(seen[4]?.body).toBe('');
  expect(seen).toHaveLength(10);
  expect(seen[5]?.headers.cookie).toBeUndefined();
  expect(counterOf(worker.metric('http_reqs'))).toBe(10);
  expect(counterOf(worker.metric('http_reqs', { name: 'moved', status: '303' }))).toBe(2);
  expect(counterOf(worker.metric('http_reqs_redirected', { name: 'moved', to: `http://127.0.0.1:${port}/landed` }))).toBe(2);
  expect(counterOf(worker.metric('iterations'))).toBe(2);
  expect(trendOf(worker.metric('http_req_duration', { name: 'login', status: '201', method: 'POST' })).count).toBe(2);
  expect(trendOf(worker.metric('http_req_connecting')).count).toBe(1);
  expect(rateOf(worker.metric('checks', { check: 'never' }))).toMatchObject({ pass: 0, total: 2 });
  expect(rateOf(worker.metric('checks', { check: '$.items[0] equals 1' }))).toMatchObject({ pass: 2, total: 2 });
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 0, total: 8 });
  expect(counterOf(worker.metric('data_received'))).toBeGreaterThan(500);
  expect(worker.errors().map(({ side, cause }) => `${side} ${cause}`)).toEqual(['target check-failed:never']);
  expect(worker.counts()).toEqual({ started: 1, finished: 1, failed: 0 });
});

it.each([
  ['/busy', 'status-503', '503'],
  ['/reset', 'reset', '0'],
  ['/garbage', 'garbage', '0'],
  ['/hang', 'timeout', '0'],
])('counts a misbehaving target: %s', async (url, cause, status) => {
  const worker = await run({
    repeat: 2,
    timeout: cause === 'timeout' ? '200ms' : '5s',
    retryDelay: '10ms',
    requests: [{ name: 'bad', url }],
  });
  expect(counterOf(worker.metric('http_reqs', { name: 'bad', status }))).toBe(2);
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 2, total: 2 });
  expect(worker.errors().map((error) => `${error.side} ${error.cause} ${error.count}`)).toEqual([`target ${cause} 2`]);
  expect(worker.counts()).toEqual({ started: 1, finished: 0, failed: 1 });
});

it('records a redirect to a login page even when redirects are not followed', async () => {
  const worker = await run({ repeat: 1, redirects: 0, requests: [{ url: '/members' }, { url: '/moved' }] });
  expect(counterOf(worker.metric('http_reqs_redirected'))).toBe(1);
  expect(counterOf(worker.metric('http_reqs_redirected', { to: `http://127.0.0.1:${port}/login` }))).toBe(1);
});

it('does not follow a redirect outside the targets of the manifest', async () => {
  const worker = await run({ repeat: 1, requests: [{ url: '/elsewhere' }] });
  expect(worker.errors().map(({ side, cause }) => `${side} ${cause}`)).toEqual(['target redirect-refused']);
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 1 });
  expect(seen).toHaveLength(1);
});

it('rejects a target that is not in the manifest before sending anything', async () => {
  const scenario = JSON.stringify({
    name: 'lab',
    groups: {
      users: {
        type: 'http',
        load: { endpoints: 1, shape: [{ step: 1, for: '1s' }] },
        behavior: { requests: [{ url: `http://127.0.0.1:${port}/` }] },
      },
    },
  });
  await expect(startWorkerHarness({ scenario, targets: ['127.0.0.1:1'] })).rejects.toThrow(/not among the run's targets/);
  expect(seen).toHaveLength(0);
});

it('measures latency from the scheduled time of a request, not from its send time', async () => {
  // The second iteration is due 50 ms after the first, which takes 200 ms to time out, so it starts 150 ms late.
  const worker = await run({
    repeat: 2,
    every: '50ms',
    timeout: '200ms',
    retryDelay: '5ms',
    onFailure: 'continue',
    requests: [{ name: 'slow', url: '/hang' }],
  });
  expect(trendOf(worker.metric('http_req_duration')).max).toBeGreaterThanOrEqual(199);
  expect(trendOf(worker.metric('iteration_duration')).max).toBeGreaterThanOrEqual(200);
});

it('counts only the think time that actually elapsed after a journey', async () => {
  const interrupted = trendOf((await run({ requests: [{ url: '/a', think: '10s' }] }, { forMs: '300ms' })).metric('iteration_duration'));
  expect([interrupted.count, interrupted.max < 5000]).toEqual([1, true]);
  await harness?.close();
  const { count, min, max } = trendOf((await run({ repeat: 2, requests: [{ url: '/a', think: '700ms' }] })).metric('iteration_duration'));
  expect([count, min < 700, max >= 699]).toEqual([2, true, true]);
});

const LONG_JOURNEY = [{ url: '/a', think: '1min' }, { url: '/b' }];
const ARRIVAL = { load: { rate: 2, start: '100%', shape: [{ hold: '500ms' }] }, stay: '1s' };
it.each<[string, object, object, object | undefined]>([
  ['that reach their end', { repeat: 2, requests: [{ url: '/a' }] }, {}, { pass: 2, total: 2 }],
  ['that stop at a failure', { repeat: 2, requests: [{ url: '/private' }, { url: '/a' }] }, {}, { pass: 0, total: 2 }],
  ['that the stay cuts', { repeat: 1, requests: LONG_JOURNEY }, ARRIVAL, { pass: 0, total: 1 }],
  ['that the stay cuts before a looping user has finished one', { requests: LONG_JOURNEY }, ARRIVAL, { pass: 0, total: 1 }],
  ['of a fixed number that the end of the load cuts', { repeat: 1, requests: LONG_JOURNEY }, {}, { pass: 0, total: 1 }],
  ['but not one of a looping user that the end of the load cuts', { requests: LONG_JOURNEY }, {}, undefined],
  ['but not one whose stay the end of the load cuts', { repeat: 1, requests: LONG_JOURNEY }, { stay: '1min' }, undefined],
])('counts journeys %s', async (_, behavior, settings, expected) => {
  const completed = (await run(behavior, { forMs: '1s', settings })).metric('ep_journeys_completed');
  expect(completed).toEqual(expected && { kind: 'rate', ...expected });
});

it('stops on time with a response outstanding, and reports the request as unanswered', async () => {
  const worker = await run({ requests: [{ name: 'stuck', url: '/hang' }] }, { forMs: '300ms' });
  expect(counterOf(worker.metric('http_reqs', { name: 'stuck' }))).toBe(1);
  expect(counterOf(worker.metric('http_req_interrupted', { name: 'stuck' }))).toBe(0);
  expect(worker.errors()).toMatchObject([{ side: 'target', cause: 'unanswered', count: 1 }]);
  expect(trendOf(worker.metric('http_req_duration')).min).toBeGreaterThan(1000);
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 1 });
});

it('reports an overdue response while waiting, and clears the gauge afterward', async () => {
  const worker = await run({ think: '100ms', requests: [{ url: '/user/${endpoint.index}' }] }, { endpoints: 5, forMs: '8s' });
  expect(worker.metric('http_reqs_overdue')).toMatchObject({ kind: 'gauge', max: 1, last: 0 });
  const seconds = worker.sent.flatMap((message) => (message.type === 'delta' ? message.series : []));
  const { pass, total } = rateOf(seconds.filter(({ metric }) => metric === 'ep_delivered')[6]?.data);
  expect(pass / total).toBeCloseTo(0.8, 2);
  expect(outcomesOf(worker)).toEqual({ delivered: 4, never: 1, stopped: 0 });
});

const outcomesOf = (worker: WorkerHarness): Record<string, number> =>
  Object.fromEntries(
    ['delivered', 'never', 'stopped'].map((outcome) => [outcome, counterOf(worker.metric('ep_streams', { stream: 'response', outcome }))]),
  );

it.each([
  ['a right response', 'delivered', { requests: [{ url: '/a', checks: [{ bodyContains: 'ok' }] }] }],
  ['a slow response', 'delivered', { requests: [{ url: '/broken', expect: 500, checks: [{ durationBelow: '1ms' }] }] }],
  ['a plausible but wrong response', 'never', { requests: [{ url: '/a', checks: [{ bodyContains: 'basket' }] }] }],
  ['a failed login', 'never', { onFailure: 'leave', before: [{ url: '/private' }], requests: [{ url: '/a' }] }],
  ['giving up after a failure', 'stopped', { onFailure: 'leave', requests: [{ url: '/a' }, { url: '/busy' }] }],
])('accounts for %s as %s', async (_, outcome, behavior) => {
  const worker = await run({ repeat: 2, ...behavior }, { forMs: '1500ms' });
  expect(outcomesOf(worker)).toEqual({ delivered: 0, never: 0, stopped: 0, [outcome]: 1 });
});

it('gives a redirect chain one outcome and its whole duration, and counts its requests as the server does', async () => {
  const requests = [{ name: 'buy', method: 'POST', url: '/buy', checks: [{ durationBelow: '190ms' }] }];
  // The server's delays are on the real clock.
  const worker = await run({ repeat: 3, requests }, { nowMs: monotonicNowMs });
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 3, total: 3 });
  expect(rateOf(worker.metric('checks'))).toMatchObject({ pass: 0, total: 3 });
  expect(trendOf(worker.metric('http_req_duration')).count).toBe(3);
  expect(trendOf(worker.metric('http_req_duration', { method: 'POST', status: '500' })).min).toBeGreaterThan(195);
  expect(counterOf(worker.metric('http_reqs'))).toBe(seen.length);
  expect(counterOf(worker.metric('http_reqs', { method: 'POST', status: '303', redirect: 'followed' }))).toBe(3);
  expect(counterOf(worker.metric('http_reqs', { method: 'GET', status: '500' }))).toBe(3);
});

it.each([
  [23, 5],
  [2, 5],
])('shares %i iterations among %i endpoints', async (iterations, endpoints) => {
  const worker = await run({ iterations, think: '10ms', requests: [{ url: '/a' }] }, { endpoints });
  expect([seen.length, counterOf(worker.metric('iterations'))]).toEqual([iterations, iterations]);
  expect(worker.metric('iterations_left')).toMatchObject({ last: 0 });
  expect(worker.counts()).toEqual({ started: endpoints, finished: endpoints, failed: 0 });
});

it('reports the iterations for which the load was too short', async () => {
  const worker = await run({ iterations: 100, think: '100ms', requests: [{ url: '/a' }] }, { endpoints: 2, forMs: '500ms' });
  expect(worker.metric('iterations_left')).toMatchObject({ last: 100 - seen.length });
});

it.each([
  ['/a', true],
  ['/busy', undefined],
])('lets the run end early only if no endpoint gave up: %s', async (url, isComplete) => {
  const worker = await run({ repeat: 1, onFailure: 'leave', requests: [{ url }] });
  expect((await worker.waitForMessage('stopped')).isComplete).toBe(isComplete);
});

it('records the wait of a request that timed out in every latency metric', async () => {
  const worker = await run({ repeat: 1, timeout: '300ms', requests: [{ url: '/hang' }] });
  for (const metric of ['http_req_duration', 'http_req_service', 'http_req_waiting'])
    expect(trendOf(worker.metric(metric)).min).toBeGreaterThan(100);
});

it('takes a stream that is still sending at the end for a healthy response', async () => {
  const worker = await run({ requests: [{ url: '/events' }] }, { forMs: '2500ms' });
  expect(worker.errors()).toEqual([]);
  expect(counterOf(worker.metric('http_reqs', { status: '200' }))).toBe(1);
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 0, total: 1 });
  expect(outcomesOf(worker)).toEqual({ delivered: 1, never: 0, stopped: 0 });
});

it('does not fail a long poll that is pending within its declared wait', async () => {
  const worker = await run({ requests: [{ url: '/a' }, { url: '/hang', overdueAfter: '30s' }] }, { forMs: '1s' });
  expect(worker.errors()).toEqual([]);
  expect(outcomesOf(worker)).toEqual({ delivered: 1, never: 0, stopped: 0 });
});

it('counts wrong content by request, without slow responses and unexpected statuses', async () => {
  const requests = [
    { name: 'wrong', url: '/a', checks: [{ bodyContains: 'paid' }] },
    { name: 'slow', url: '/buy', expect: 500, checks: [{ durationBelow: '1ms' }] },
    { name: 'busy', url: '/busy', checks: [{ bodyContains: 'paid' }] },
  ];
  const worker = await run({ repeat: 3, requests });
  expect(rateOf(worker.metric('http_content_failed', { name: 'wrong' }))).toMatchObject({ pass: 3, total: 3 });
  expect(rateOf(worker.metric('http_content_failed'))).toMatchObject({ pass: 3, total: 6 });
});

it('fails a download that does not finish, without calling the target unresponsive', async () => {
  const worker = await run({ requests: [{ url: '/download' }] }, { forMs: '500ms' });
  expect(worker.errors().map(diagnoseError)).toMatchObject([{ text: expect.stringContaining('still arriving'), isNoResponse: false }]);
});

it.each([
  [{}, 2],
  [{ requests: [{ url: '/a', repeat: 10 }, { url: '/login' }, { url: '/a' }] }, 2],
  [{ requests: [{ url: '/logout' }, { url: '/a' }] }, 0],
  [{ cookies: true }, 0],
  [{ cookies: false }, 0],
  [{ requests: [{ url: '/login' }] }, 0],
  [{ headers: { cookie: 'session=1' } }, 0],
])('counts the sessions that ignore a cookie with %o', async (behavior, count) => {
  const worker = await run({ repeat: 3, requests: [{ url: '/login' }, { url: '/a' }], ...behavior }, { endpoints: 2 });
  expect(counterOf(worker.metric('http_cookies_ignored'))).toBe(count);
});

it.each(['shared', 'per-endpoint'])('opens the configured number of connections: %s', async (connections) => {
  const worker = await run({ repeat: 1, connections, connectionsMax: 2, requests: [{ url: '/a', repeat: 3 }] }, { endpoints: 8 });
  expect(counterOf(worker.metric('http_reqs'))).toBe(24);
  const connectionCount = trendOf(worker.metric('http_req_connecting')).count;
  if (connections === 'shared') expect(connectionCount).toBeLessThanOrEqual(2);
  else expect(connectionCount).toBe(8);
});

it('reports an undefined variable as a generator error without busy-looping', async () => {
  const worker = await run({
    repeat: 3,
    retryDelay: '5ms',
    captures: undefined,
    requests: [{ url: '/a', captures: { gone: { header: 'x-gone' } } }, { url: '/b/${captured.gone}' }],
    onFailure: 'continue',
  });
  const causes = worker.errors().map(({ side, cause }) => `${side} ${cause}`);
  expect(causes).toContain('target capture-failed:gone');
  expect(causes).toContain('generator cannot-render');
});
