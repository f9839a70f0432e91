// Tests `run --once` as a command, with HTTP journeys and meetings on servers that record their requests.

import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';
import { groupOf, runOnce, runOnceInProcess, writeScenario } from '../../support/web/once-helpers.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startServer() {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    if (pathname === '/hang') return;
    if (pathname === '/login') return response.writeHead(200, { 'set-cookie': 'sid=crumb' }).end('{"data":{"t":"opaque-1"}}');
    if (pathname === '/redirect') return response.writeHead(303, { location: searchParams.get('to') ?? '' }).end();
    if (pathname === '/invalid') return response.writeHead(422, { 'content-encoding': 'gzip' }).end(gzipSync('field "sku" is required'));
    response.end(`{"id":"m1","count":${requests.length}}`);
  });
  const url = await listen(server);
  const meetings = (provision = '/meetings', teardown = '/meetings/${meeting.id}') => ({
    count: 50,
    provision: { method: 'POST', url: url + provision, captures: { id: '$.id' } },
    teardown: { method: 'DELETE', url: url + teardown },
  });
  const journey = (behavior: object, overrides?: object) =>
    groupOf('http', { baseUrl: url, think: '1h', start: '1h', ...behavior }, overrides);
  return { url, requests, meetings, journey };
}

const IN_MEETING = { meetings: 'round-robin' };

test('runs a journey once in one meeting, without ramps, think times or thresholds', async () => {
  const { url, requests, meetings, journey } = await startServer();
  const behavior = {
    before: [{ url: '/login', think: '1h' }],
    requests: [{ url: '/redirect?to=/m/${meeting.id}', method: 'POST', checks: [{ json: '$.id', equals: 'm1' }] }],
    after: [{ url: '/logout' }],
  };
  const groups = { users: journey(behavior, IN_MEETING) };
  const run = await runOnce(harness, { meetings: meetings(), groups, thresholds: { http_req_duration: 'max<0' } });
  expect(requests).toEqual(['POST /meetings', 'GET /login', 'POST /redirect?to=/m/m1', 'GET /m/m1', 'GET /logout', 'DELETE /meetings/m1']);
  expect(run.exchange('users').slice(2, 6)).toEqual([
    `> POST ${url}/redirect?to=/m/m1`,
    '< HTTP/1.1 303 See Other',
    `> GET ${url}/m/m1`,
    '< HTTP/1.1 200 OK',
  ]);
  expect(run.exchange('(teardown)')).toEqual([`> DELETE ${url}/meetings/m1`, '< HTTP/1.1 200 OK']);
  expect(run.ofKind('capture', '(provision)')).toMatchObject([{ name: 'id', found: 'm1' }]);
  expect(run.ofKind('check')).toMatchObject([{ passed: true, source: '$.id', found: '"m1"' }]);
  expect(run.text).toContain('thresholds of this scenario are not evaluated');
  expect(run.code).toBe(0);
  expect(existsSync(join(harness.folder, 'runs'))).toBe(false);
});

test('accepts a URL, and prints the decoded body of a 422 response', async () => {
  const { url } = await startServer();
  const result = await harness.run(`${url}/invalid`, '--once');
  expect(result.out()).toMatch(/< HTTP\/1.1 422 Unprocessable .*total [\d.]+ ms\)\n +< content-encoding: gzip\n/);
  expect(result.out()).toContain('< field "sku" is required\n');
  expect(result.out()).toMatch(/\n✗ people +http: failed .*status-422/);
  expect(result.code).toBe(99);
});

test('gives each group its own result', async () => {
  const { requests, journey } = await startServer();
  const unlisted = await startServer();
  const run = await runOnceInProcess(harness, {
    groups: {
      good: journey({ requests: [{ url: '/good' }] }),
      silent: journey({ timeout: '2s', requests: [{ url: '/hang' }] }),
      wrong: journey({ requests: [{ url: '/wrong', checks: [{ name: 'id', json: '$.id', equals: 'm2' }] }] }),
      idle: journey({ requests: [{ if: { value: 'a', equals: 'b' }, url: '/never' }] }),
      rejected: journey({ onFailure: 'continue', before: [{ url: '/invalid' }], requests: [{ url: '/never' }] }),
      astray: journey({ requests: [{ url: `/redirect?to=${unlisted.url}/` }] }),
    },
  });
  expect(run.results).toEqual({
    good: 'passed',
    silent: expect.stringMatching(/^timeout: /),
    wrong: 'check failed: id',
    idle: 'the journey made no request',
    rejected: expect.stringMatching(/^status-422: /),
    astray: expect.stringMatching(/^redirect-refused: /),
  });
  expect(run.ofKind('check', 'wrong')).toMatchObject([{ passed: false, found: '"m1"' }]);
  expect(requests.filter((request) => /invalid|never/.test(request))).toEqual(['GET /invalid']);
  expect(unlisted.requests).toEqual([]);
  expect(run.code).toBe(99);
});

test('follows redirects and copies cookies in setup and provisioning, and names the first departure of a journey', async () => {
  const { url, requests, journey } = await startServer();
  const calls = [
    { method: 'POST', url: `${url}/redirect?to=/login`, endsAt: '/login' },
    { method: 'POST', url: `${url}/use/\${cookie.sid}`, redirected: false },
  ];
  const steps = [{ url: '/' }, { name: 'cart', url: '/redirect?to=/login', endsAt: '/cart' }, { url: '/invalid' }];
  const groups = { users: journey({ onFailure: 'continue', requests: steps }, IN_MEETING) };
  const run = await runOnceInProcess(harness, { setup: calls, meetings: { count: 1, provision: calls }, groups });
  expect(requests.filter((request) => request === 'POST /use/crumb')).toHaveLength(2);
  expect(run.text).not.toContain('crumb');
  expect(run.results.users).toBe(`wrong-destination: cart ended at ${url}/login instead of /cart`);
  expect(run.code).toBe(99);
});

test('prints HTTP/2 responses', async () => {
  const url = await listen(createHttp2Server((_, response) => response.end('over h2')));
  const run = await runOnce(harness, { groups: { users: groupOf('http', { http2: 'prior-knowledge', requests: [{ url }] }) } });
  expect(run.ofKind('message')[1]).toMatchObject({ summary: 'HTTP/2 200 OK', body: 'over h2' });
});

test('masks credentials unless --show-secrets is given', async () => {
  const { journey } = await startServer();
  const users = journey({
    before: [{ url: '/login', json: { code: '${vars.password}' }, captures: { token: '$.data.t' } }],
    requests: [{ url: '/items/${captured.token}', headers: { authorization: 'Bearer short' } }],
  });
  const scenario = { variables: { password: { default: 'hunter22' } }, groups: { users } };
  const [masked, shown] = [await runOnceInProcess(harness, scenario), await runOnceInProcess(harness, scenario, '--show-secrets')];
  const secrets = ['hunter22', 'opaque-1', 'crumb', 'Bearer short'];
  expect(secrets.filter((secret) => masked.text.includes(secret))).toEqual([]);
  expect(secrets.filter((secret) => shown.text.includes(secret))).toEqual(secrets);
});

test('exits with 100 if provisioning fails, and with 101 if teardown fails', async () => {
  const { requests, meetings, journey } = await startServer();
  const groups = { users: journey({ requests: [{ url: '/page' }] }, IN_MEETING) };
  expect((await runOnceInProcess(harness, { meetings: meetings('/invalid'), groups })).code).toBe(100);
  expect(requests).toEqual(['POST /invalid']);
  expect(await runOnceInProcess(harness, { meetings: meetings('/meetings', '/invalid'), groups })).toMatchObject({
    code: 101,
    results: { users: 'passed' },
  });
});

test('warns that a meeting may remain if the target created it but a capture failed', async () => {
  const { meetings, journey } = await startServer();
  const groups = { users: journey({ requests: [{ url: '/page' }] }, IN_MEETING) };
  const { provision, ...rest } = meetings();
  const run = await runOnceInProcess(harness, { meetings: { ...rest, provision: { ...provision, captures: { id: '$.absent' } } }, groups });
  expect(run).toMatchObject({ code: 100, text: expect.stringContaining('the meeting may exist there') });
  expect((await runOnceInProcess(harness, { meetings: meetings('/invalid'), groups })).text).not.toContain('may exist');
});

test('provisions no meeting that no group joins', async () => {
  const { requests, meetings, journey } = await startServer();
  await runOnceInProcess(harness, { meetings: meetings(), groups: { users: journey({ requests: [{ url: '/page' }] }) } });
  expect(requests).toEqual(['GET /page']);
});

test('tears the meeting down after Ctrl-C', async () => {
  const { requests, meetings, journey } = await startServer();
  const groups = { users: journey({ timeout: '1h', requests: [{ url: '/hang' }] }, IN_MEETING) };
  const result = harness.start('run', writeScenario(harness, { meetings: meetings(), groups }), '--once');
  await until('the request is printed while it hangs', () => result.out().includes('/hang'), SWARM_TIMEOUT_MS);
  result.child.kill('SIGINT');
  expect(await result.ended).toBe(105);
  expect(requests.at(-1)).toBe('DELETE /meetings/m1');
});

test('fails an endpoint that outlasts --max-run-time', async () => {
  const { journey } = await startServer();
  const users = journey({ requests: [{ url: '/poll', until: { value: 'a', equals: 'b' } }] });
  const run = await runOnceInProcess(harness, { groups: { users } }, '--max-run-time', '1s');
  expect(run).toMatchObject({ code: 99, results: { users: expect.stringContaining('not finished after 1s') } });
});

test.each([
  [['--once', '--users', '5', '--nodes', '2'], /--nodes, --users\S* cannot be used with --once/],
  [['--show-secrets'], /--show-secrets requires --once/],
  [['--verbose'], /--verbose requires --once/],
])('rejects %j before sending anything', async (flags, message) => {
  const { url, requests } = await startServer();
  const result = await harness.runInProcess('run', url, ...flags);
  expect(result.err()).toMatch(message);
  expect(result.code).toBe(104);
  expect(requests).toEqual([]);
});
