// Tests the console server as browsers and scripts use it: one-time links, read-only sessions, cross-site requests and
// path traversal, and a run from planning through watching and scaling to its end.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import WebSocket from 'ws';
import type { LiveMessage, LiveState, PlanView, RunRow, ScenarioRow, SessionView, StartedRun } from '../../../node/console/protocol.ts';
import { liveMessageSchema } from '../../../node/console/schemas/live.ts';
import { API } from '../../../node/console/server/routes.ts';
import type { TimelineReport } from '../../../node/results/schemas/summary-types.ts';
import type { NodeLogTail } from '../../../node/runtime/control-handler.ts';
import { expectDocumentedResponse } from '../../support/console/api-responses.ts';
import { createSwarmHarness, type StartedCommand, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
let consoleProcess: StartedCommand;
let origin: string;
let operatorCookie: string;
let readerCookie: string;
let tokens: { reader: string; operator: string };

async function fetchApi(
  path: string,
  init: { cookie?: string; token?: string; method?: string; body?: unknown; headers?: Record<string, string> } = {},
): Promise<Response> {
  const { cookie, token, method = init.body === undefined ? 'GET' : 'POST', body, headers = {} } = init;
  const response = await fetch(`${origin}${path}`, {
    method,
    redirect: 'manual',
    signal: AbortSignal.timeout(30_000),
    headers: {
      ...(method === 'GET' || token !== undefined ? {} : { origin }),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...(cookie === undefined ? {} : { cookie }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...headers,
    },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  if (path.startsWith('/api/')) expectDocumentedResponse(method, path, response.status, await response.clone().text());
  return response;
}
const json = async <T>(path: string, init?: Parameters<typeof fetchApi>[1]): Promise<T> =>
  (await fetchApi(path, { cookie: operatorCookie, ...init })).json() as Promise<T>;

async function login(code: string): Promise<{ status: number; cookie: string }> {
  const response = await fetchApi('/api/v1/login', { body: { code } });
  return { status: response.status, cookie: (response.headers.get('set-cookie') ?? '').split(';')[0] ?? '' };
}

beforeAll(async () => {
  harness = await createSwarmHarness();
  // Every test stops its runs, which must not end earlier on a busy machine.
  harness.scenario('mine', { holdS: 90 });
  writeFileSync(join(harness.folder, 'notes.yaml'), 'not: a scenario\n');
  mkdirSync(join(harness.folder, 'scenarios'));
  symlinkSync('/etc/hostname', join(harness.folder, 'scenarios', 'link.yaml'));
  consoleProcess = harness.start('console', '--listen', '0', '--share', '--token', '--operator-token');
  await until('the links and tokens are printed', () => consoleProcess.out().split('\n').length > 4, SWARM_TIMEOUT_MS);
  const [link = '', share = '', readerToken = '', operatorToken = ''] = consoleProcess.out().split('\n');
  tokens = { reader: readerToken, operator: operatorToken };
  origin = new URL(link).origin;
  const first = await login(new URL(link).hash.slice(1));
  expect(first.status).toBe(200);
  operatorCookie = first.cookie;
  expect((await login(new URL(link).hash.slice(1))).status, 'an operator link is valid once').toBe(401);
  readerCookie = (await login(new URL(share).hash.slice(1))).cookie;
  expect((await login(new URL(share).hash.slice(1))).status, 'a read-only link is reusable').toBe(200);
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

describe('access control', () => {
  it('sets an HttpOnly, SameSite=Strict cookie', async () => {
    const response = await fetchApi('/api/v1/login', { body: { code: new URL(consoleProcess.out().split('\n')[1] ?? '').hash.slice(1) } });
    expect(response.headers.get('set-cookie')).toMatch(/; HttpOnly; SameSite=Strict/);
  });

  it.each(API.filter(({ role }) => role !== 'anonymous').map(({ method, path }) => [method.toUpperCase(), path.replace(/\{\w+\}/, 'x')]))(
    'requires a session: %s %s',
    async (method, path) => {
      expect((await fetchApi(path, { method, ...(method === 'GET' ? {} : { body: {} }) })).status).toBe(401);
    },
  );

  it.each(API.filter(({ role }) => role === 'operator').map(({ method, path }) => [method.toUpperCase(), path]))(
    'forbids changes in a read-only session: %s %s',
    async (method, path) => {
      expect((await fetchApi(path, { method, cookie: readerCookie, ...(method === 'GET' ? {} : { body: {} }) })).status).toBe(403);
    },
  );

  it('rejects cross-site requests', async () => {
    const evil = { origin: 'https://evil.example' };
    expect((await fetchApi('/api/v1/orders', { cookie: operatorCookie, body: { order: 'stop', mode: 'now' }, headers: evil })).status).toBe(
      403,
    );
    expect((await fetchApi('/api/v1/session', { cookie: operatorCookie, headers: evil })).status).toBe(403);
    const socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, {
      headers: { cookie: operatorCookie, origin: 'https://evil.example' },
    });
    const code = await new Promise((done) => {
      socket.on('unexpected-response', (_request, response) => done(response.statusCode));
      socket.on('error', () => {});
    });
    expect(code).toBe(403);
  });

  it('forbids inline scripts, and redirects anonymous users to the login page', async () => {
    const page = await fetchApi('/login');
    expect(page.headers.get('content-security-policy')).toContain("script-src 'self'; style-src 'self'");
    expect(await page.text()).not.toMatch(/<script>|onload=|style=/);
    const homePage = await fetchApi('/');
    expect([302, 503]).toContain(homePage.status);
  });

  it('rate-limits login attempts', async () => {
    const codes: number[] = [];
    for (let tries = 0; tries < 14; tries++) codes.push((await login('wrong')).status);
    expect(codes).toContain(429);
  });
});

describe('scripts', () => {
  it('find every route in the OpenAPI document, and can read their session', async () => {
    const { openapi, paths } = await json<{ openapi: string; paths: object }>('/api/v1/openapi.json');
    expect(openapi).toBe('3.1.0');
    expect(await json('/api/v1/schema')).toMatchObject({ title: 'quilt-swarm scenario' });
    expect(Object.keys(paths).sort()).toEqual([...new Set(API.map(({ path }) => path))].sort());
    expect(await json<SessionView>('/api/v1/session')).toMatchObject({ protocol: 1, mode: 'catapult', canSteer: true, canStart: true });
    expect(await json<SessionView>('/api/v1/session', { cookie: readerCookie })).toMatchObject({ canSteer: false, canStart: false });
  });

  it('authenticate with a token, of which only the hash is stored', async () => {
    const scenarios = await fetchApi('/api/v1/scenarios', { token: tokens.reader });
    expect(scenarios.status).toBe(200);
    const text = 'name: by-token\ngroups: {}\n';
    const save = (token: string): Promise<Response> =>
      fetchApi('/api/v1/scenario', { method: 'PUT', token, body: { path: 'by-token.yml', text } });
    expect([(await save(tokens.reader)).status, (await save('wrong')).status, (await save(tokens.operator)).status]).toEqual([
      403, 401, 200,
    ]);
    rmSync(join(harness.folder, 'by-token.yml'));
    const sessionFile = readFileSync(join(harness.folder, '.quilt', 'console-sessions.json'), 'utf8');
    expect(sessionFile).not.toMatch(new RegExp(Object.values(tokens).join('|')));
    expect(sessionFile).toContain(createHash('sha256').update(tokens.reader).digest('hex'));
    const received = await new Promise<LiveMessage>((done, failed) => {
      const headers = { authorization: `Bearer ${tokens.reader}` };
      const socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers });
      socket.on('error', failed);
      socket.on('message', (bytes) => {
        done(liveMessageSchema.parse(JSON.parse(bytes.toString())) as LiveMessage);
        socket.close();
      });
    });
    expect(received.type).toBe('away');
    expect(await json('/api/v1/run', { token: tokens.reader })).toEqual({ isRunning: false, run: null, complaint: null });
  });

  it('can read the scenarios of the folder, but no other files', async () => {
    const rows = await json<ScenarioRow[]>('/api/v1/scenarios');
    expect(rows.map(({ path }) => path)).toEqual(['mine.yaml']);
    for (const path of ['../../etc/passwd', '/etc/hostname', 'scenarios/link.yaml', 'nothing.yaml', 'dist/worker.mjs', '..%2f.yaml'])
      expect((await fetchApi(`/api/v1/scenario?path=${encodeURIComponent(path)}`, { cookie: operatorCookie })).status, path).toBe(404);
    const outside = await fetchApi('/api/v1/scenario', { method: 'PUT', cookie: operatorCookie, body: { path: '../x.yaml', text: 'x' } });
    expect(outside.status).toBe(404);
  });

  it('receive the variables of a scenario', async () => {
    const text = (await (await fetchApi('/api/v1/scenario?path=mine.yaml', { cookie: operatorCookie })).text()).replace(
      'groups:',
      'variables:\n  callers: 3\n  room: { default: blue, description: Where they meet }\ngroups:',
    );
    const view = await json<PlanView>('/api/v1/plan', { body: { path: 'mine.yaml', text, variables: { room: 'red' }, nodes: 1 } });
    expect(view).toMatchObject({ ok: true, variables: { callers: '3', room: 'blue' }, descriptions: { room: 'Where they meet' } });
    expect(view.command).toContain('room=red');
  });

  it('receive the position of a problem, and cannot start an invalid scenario', async () => {
    const text = 'name: bad\ngroups:\n  a:\n    type: htp\n';
    const view = await json<PlanView>('/api/v1/plan', { body: { path: 'bad.yaml', text, variables: {}, nodes: 2 } });
    if (view.ok) throw new Error('the invalid scenario was planned');
    expect(view.problems[0]).toMatchObject({ line: expect.any(Number), message: expect.any(String) });
    expect(view.command).toBe('quilt-swarm plan bad.yaml -n 2');
    expect((await fetchApi('/api/v1/scenario', { method: 'PUT', cookie: operatorCookie, body: { path: 'bad.yaml', text } })).status).toBe(
      200,
    );
    const started = await fetchApi('/api/v1/runs', { cookie: operatorCookie, body: { path: 'bad.yaml', variables: {}, nodes: 1 } });
    expect(started.status).toBe(409);
    expect(await started.json()).toMatchObject({ line: expect.any(Number) });
  });
});

describe('a run', () => {
  it('is planned, started, watched, scaled and stopped', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
    const text = await (await fetchApi('/api/v1/scenario?path=mine.yaml', { cookie: operatorCookie })).text();
    const plan = await json<PlanView>('/api/v1/plan', { body: { path: 'mine.yaml', text, variables: {}, nodes: 2 } });
    expect(plan).toMatchObject({
      ok: true,
      activeMax: 12,
      nodesDefault: 1,
      unplaceable: [],
      nodes: [{ name: 'node-1' }, { name: 'node-2' }],
    });

    const messages: LiveMessage[] = [];
    const socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie: readerCookie, origin } });
    // The schema is strict, so an undocumented field fails the test.
    socket.on('message', (bytes) => messages.push(liveMessageSchema.parse(JSON.parse(bytes.toString())) as LiveMessage));
    const states = (): LiveState[] => messages.flatMap((message) => (message.type === 'state' ? [message.state] : []));
    await until('the console reports that there is no run', () => messages.some((message) => message.type === 'away'));

    const started = await fetchApi('/api/v1/runs', { cookie: operatorCookie, body: { path: 'mine.yaml', variables: {}, nodes: 2 } });
    expect(await started.json()).toEqual({ command: 'quilt-swarm run mine.yaml -n 2' });
    await until('the full load is running', () => states().at(-1)?.board.endpointsActive === 12, SWARM_TIMEOUT_MS);
    const state = states().at(-1);
    expect(
      state?.nodes
        .filter(({ role }) => role === 'load')
        .map(({ name, active }) => [name, active])
        .sort(),
    ).toEqual([
      ['node-1', expect.any(Number)],
      ['node-2', expect.any(Number)],
    ]);
    expect(state?.shards.owners.every((owner) => owner >= 0)).toBe(true);
    expect(state?.shards.groups.length).toBe(state?.shards.owners.length);
    await until('there is a timeline', () => messages.some((message) => message.type === 'timeline' && !message.isWhole));
    const fullTimeline = messages.find((message) => message.type === 'timeline');
    if (fullTimeline?.type !== 'timeline') throw new Error('no timeline');
    expect(fullTimeline.isWhole).toBe(true);
    for (const { rows } of fullTimeline.heat) expect(rows.length).toBe(fullTimeline.timeline.atMs.length);

    for (const path of ['status', 'timeline', 'timeline?fromMs=1000', 'runs', 'examples'])
      expect((await fetchApi(`/api/v1/${path}`, { cookie: readerCookie })).status, path).toBe(200);
    expect(await json('/api/v1/report.html')).toMatchObject({ code: 'QUILT_NO_SUMMARY' });
    expect(await json('/api/v1/run')).toMatchObject({ isRunning: true, run: { verdict: 'running', exitCode: null } });

    const remoteNode = state?.nodes.find(({ name }) => name === 'node-2')?.node ?? '';
    const log = await json<NodeLogTail>(`/api/v1/nodes/${remoteNode}/log`);
    expect(log.node).toBe(remoteNode);
    expect(JSON.parse(log.lines[0] ?? '')).toMatchObject({ level: 'info', node: remoteNode.slice(-6), msg: expect.any(String) });
    expect(await (await fetchApi('/api/v1/nodes/nobody/log', { cookie: readerCookie })).json()).toMatchObject({ code: 'QUILT_NODE_AWAY' });
    const printed = await harness.run('logs', 'node-2');
    expect([printed.code, printed.out().split('\n').slice(0, log.lines.length)]).toEqual([0, log.lines]);
    const unknownNode = await harness.run('logs', 'node-9');
    expect([unknownNode.code, unknownNode.err()]).toEqual([104, expect.stringContaining('no node of this swarm matches "node-9"')]);

    const second = await fetchApi('/api/v1/runs', { cookie: operatorCookie, body: { path: 'mine.yaml', variables: {}, nodes: 2 } });
    expect(await second.json()).toMatchObject({ code: 'QUILT_CONSOLE_BUSY' });
    const scaled = await json<{ command: string }>('/api/v1/orders', { body: { order: 'scale', group: '*', factor: 0.5 } });
    expect(scaled.command).toMatch(/^quilt-swarm scale '\*' 0\.5 runs\//);
    await until('the load is halved', () => states().at(-1)?.board.endpointsActive === 6, SWARM_TIMEOUT_MS);
    expect(states().at(-1)?.factor).toBe(0.5);
    expect((await fetchApi('/api/v1/orders', { cookie: operatorCookie, body: { order: 'scale', group: '*', factor: -1 } })).status).toBe(
      400,
    );
    await json('/api/v1/orders', { body: { order: 'stop', mode: 'drain' } });
    await until('the run has ended', async () => (await json<RunRow[]>('/api/v1/runs'))[0]?.exitCode === 105, SWARM_TIMEOUT_MS);
    // The list has the exit code as soon as the summary exists, before the other files of the run are written.
    await until('the process has ended', async () => !(await json<StartedRun>('/api/v1/run')).isRunning, SWARM_TIMEOUT_MS);
    const [row] = await json<RunRow[]>('/api/v1/runs');
    const targets = [expect.stringMatching(/^127\.0\.0\.1:\d+$/)];
    expect(await json(`/api/v1/runs/${row?.id}/summary`)).toMatchObject({ run: { end: 'stopped', targets } });
    expect(state?.board.targets).toEqual(targets);
    for (const path of ['report.html', `runs/${row?.id}/report.html`]) {
      expect((await fetchApi(`/api/v1/${path}`)).status, path).toBe(401);
      const report = await fetchApi(`/api/v1/${path}`, { cookie: readerCookie });
      expect(report.headers.get('content-disposition'), path).toBe(`attachment; filename="report-${state?.runId}.html"`);
      expect(await report.text(), path).toContain(`Target: <b>${state?.board.targets?.[0]}</b>`);
    }
    for (const path of ['examples', `runs/${row?.id}/examples`])
      expect(await json(`/api/v1/${path}`), path).toEqual({
        examples: expect.arrayContaining([expect.objectContaining({ type: 'http' })]),
        flaw: null,
      });
    expect((await fetchApi('/api/v1/runs/..%2f../examples', { cookie: readerCookie })).status).toBe(404);
    const compared = await harness.run('compare', `runs/${row?.id}`, 'runs/latest', '--json');
    const { differences } = await json<{ differences: object[] }>(`/api/v1/runs/${row?.id}/comparison/latest`);
    expect(differences).toEqual(JSON.parse(compared.out()).comparison.differences);
    for (const path of [`runs/${row?.id}/comparison/latest/report.html`, 'trend.html?scenario=mine']) {
      const framed = await fetchApi(`/api/v1/${path}`, { cookie: readerCookie });
      expect(framed.headers.get('content-security-policy'), path).toMatch(/^default-src 'none';.*; sandbox allow-same-origin$/);
      expect(await framed.text(), path).toMatch(/<h1>.*mine/);
    }
    expect((await fetchApi('/api/v1/runs/latest/size.html', { cookie: readerCookie })).status).toBe(404);
    expect((await fetchApi('/api/v1/runs/latest/comparison/..%2f..', { cookie: readerCookie })).status).toBe(404);
    expect((await fetchApi('/api/v1/runs/no-such-run/report.html', { cookie: readerCookie })).status).toBe(404);
    expect(await json('/api/v1/report')).toMatchObject({ text: expect.stringContaining('mine') });
    expect(await json('/api/v1/run')).toEqual({ isRunning: false, run: row, complaint: null });
    const stored = await json<{ timeline: TimelineReport; heat: object[] }>(`/api/v1/runs/${row?.id}/timeline`);
    expect(stored.timeline.atMs.length).toBeGreaterThanOrEqual(fullTimeline.timeline.atMs.length);
    expect(stored.heat.length).toBeGreaterThan(0);
    for (const resource of ['summary', 'timeline'])
      for (const id of ['..%2f..', '.git', 'nothing'])
        expect((await fetchApi(`/api/v1/runs/${id}/${resource}`, { cookie: operatorCookie })).status, `${id} ${resource}`).not.toBe(200);
    socket.close();
  });

  it('is replaced by a run started from a terminal as soon as that has a folder', { timeout: SWARM_TIMEOUT_MS }, async () => {
    const previous = await json<StartedRun>('/api/v1/run');
    const messages: LiveMessage[] = [];
    const socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie: operatorCookie, origin } });
    socket.on('message', (bytes) => messages.push(liveMessageSchema.parse(JSON.parse(bytes.toString())) as LiveMessage));
    const has = (messageType: LiveMessage['type']): boolean => messages.some(({ type }) => type === messageType);
    await until('the last run is reported', () => has('report') && has('started'), SWARM_TIMEOUT_MS);
    messages.length = 0;
    const other = harness.start('run', 'mine.yaml', '-n', '1', '--quiet');
    // On a busy machine, the run may have formed before the first poll.
    const isOther = (message: LiveMessage): boolean => message.type === 'state' || (message.type === 'away' && message.isForming);
    await until('the new run forms', () => messages.some(isOther), SWARM_TIMEOUT_MS);
    const reported = () => messages.flatMap((message) => (message.type === 'started' ? [message.started] : []));
    await until('the new run is reported', () => reported().at(-1)?.command === 'quilt-swarm run mine.yaml -n 1', SWARM_TIMEOUT_MS);
    expect(reported().at(-1)).toMatchObject({ isRunning: true });
    expect(reported().filter(({ hasFailed }) => hasFailed)).toEqual([]);
    expect(await json('/api/v1/run'), 'scripts still get the run that the console started').toEqual(previous);
    other.child.kill('SIGINT');
    await other.ended;
    socket.close();
  });

  it("rejects commands for another run, and can switch back to the console's own run", {
    timeout: SWARM_TIMEOUT_MS * 2,
  }, async () => {
    const shownRunId = async (): Promise<string | null> => {
      const response = await fetchApi('/api/v1/status', { cookie: operatorCookie });
      return response.ok ? ((await response.json()) as LiveState).runId : null;
    };
    const isShown = async (runFolder: string): Promise<boolean> => {
      const manifest = join(runFolder, 'manifest.json');
      return existsSync(manifest) && (JSON.parse(readFileSync(manifest, 'utf8')) as { runId: string }).runId === (await shownRunId());
    };
    const previous = harness.runFolder();
    await json('/api/v1/runs', { body: { path: 'mine.yaml', variables: {}, nodes: 1 } });
    await until('its own run has a folder', () => harness.runFolder() !== previous, SWARM_TIMEOUT_MS);
    const ownFolder = harness.runFolder();
    await until('its own run is shown', () => isShown(ownFolder), SWARM_TIMEOUT_MS);
    const runId = await shownRunId();
    const other = harness.start('run', 'mine.yaml', '-n', '1', '--quiet');
    await until('the other has a folder', () => harness.runFolder() !== ownFolder, SWARM_TIMEOUT_MS);
    await until('the other is shown', () => isShown(harness.runFolder()), SWARM_TIMEOUT_MS);
    const stop = { order: 'stop', mode: 'now', runId };
    const rejected = await fetchApi('/api/v1/orders', { cookie: operatorCookie, body: stop });
    expect([rejected.status, await rejected.json()]).toMatchObject([409, { code: 'QUILT_OTHER_RUN' }]);
    expect(await json('/api/v1/run'), 'nothing was changed').toMatchObject({ isRunning: true });
    expect(await json('/api/v1/watch', { body: { run: 'own' } })).toEqual({ ok: true });
    expect(await shownRunId()).toBe(runId);
    await json('/api/v1/orders', { body: stop });
    await until('its own run has ended', async () => !(await json<StartedRun>('/api/v1/run')).isRunning, SWARM_TIMEOUT_MS);
    expect(other.child.exitCode, 'the other run continues').toBe(null);
    other.child.kill('SIGINT');
    await other.ended;
  });

  it('continues when the console is closed', async () => {
    consoleProcess.child.kill('SIGINT');
    expect(await consoleProcess.ended).toBe(0);
  });
});

describe('a restarted console', () => {
  it('keeps sessions and tokens unless --revoke-all is given', async () => {
    const statusAfter = async (...flags: string[]): Promise<number[]> => {
      const second = harness.start('console', '--listen', '0', ...flags);
      await until('the link is printed', () => second.out().includes('\n'), SWARM_TIMEOUT_MS);
      origin = new URL(second.out().split('\n')[0] ?? '').origin;
      const reported = [
        await fetchApi('/api/v1/session', { token: tokens.operator }),
        await fetchApi('/api/v1/session', { cookie: operatorCookie }),
      ];
      second.child.kill('SIGINT');
      await second.ended;
      return reported.map(({ status }) => status);
    };
    expect(await statusAfter()).toEqual([200, 200]);
    expect(await statusAfter('--revoke-all')).toEqual([401, 401]);
    expect(await statusAfter()).toEqual([401, 401]);
  });
});
