// Tests request handling in the console API: validation errors name the field, all errors share one format, also on the
// live socket, and tokens grant the same access as cookies.

import { afterAll, describe, expect, it } from 'vitest';
import WebSocket from 'ws';
import { apiErrorSchema } from '../../../../node/console/schemas/problems.ts';
import {
  type ApiRequestOptions,
  type ApiResponse,
  closeConsoles,
  createConsoleHarness,
  now,
} from '../../../support/console/console-harness.ts';

const DAY_MS = 86_400_000;
afterAll(closeConsoles);

describe('an invalid request', () => {
  it.each([
    ['POST', '/api/v1/orders', { order: 'stop' }, 'body.mode', /must be/],
    ['POST', '/api/v1/orders', { order: 'stop', mode: 'soon' }, 'body.mode', /must be drain or now/],
    ['POST', '/api/v1/orders', { order: 'scale', group: '*', factor: -1 }, 'body.factor', /must be at least 0/],
    ['POST', '/api/v1/orders', { order: 'scale', group: '*', factor: 'half' }, 'body.factor', /must be a number, not/],
    ['POST', '/api/v1/orders', { order: 'explode' }, 'body.order', /stop.*scale/],
    ['POST', '/api/v1/runs', { path: 'a.yaml', nodes: 51 }, 'body.nodes', /must be at most 50/],
    ['POST', '/api/v1/runs', { path: 'a.yaml', nods: 2 }, 'body.nods', /is an unknown key/],
    ['POST', '/api/v1/runs', { path: 'a.yaml', variables: { callers: 3 } }, 'body.variables.callers', /must be text/],
    ['POST', '/api/v1/runs', [], 'body', /must be a map/],
    ['PUT', '/api/v1/scenario', { path: 'a.yaml' }, 'body.text', /is missing/],
    ['PUT', '/api/v1/scenario', { path: '', text: '' }, 'body.path', /must not be empty/],
    ['GET', '/api/v1/timeline?fromMs=soon', undefined, 'query.fromMs', /must be/],
    ['GET', '/api/v1/timeline?from=1', undefined, 'query.from', /is an unknown key/],
    ['GET', '/api/v1/scenario', undefined, 'query.path', /is missing/],
  ] as const)('%s %s %j is rejected with the field and the allowed values', async (method, url, body, key, pattern) => {
    const { ask } = await createConsoleHarness();
    const { status, body: response } = await ask(method, url, { body });
    expect(response).toMatchObject({
      code: 'QUILT_CONSOLE_REQUEST',
      key,
      message: expect.stringMatching(pattern),
      hint: expect.any(String),
    });
    expect(status).toBe(400);
  });

  it('counts further problems', async () => {
    const { ask } = await createConsoleHarness();
    expect((await ask('POST', '/api/v1/plan', { body: {} })).body).toMatchObject({ key: 'body.path', more: 1 });
  });
});

describe('all errors have the same format', () => {
  it.each([
    ['invalid JSON', 400, 'POST', '/api/v1/orders', { text: '{' }],
    ['a body that is too large', 413, 'POST', '/api/v1/orders', { text: JSON.stringify('x'.repeat(600_000)) }],
    ['another media type', 415, 'POST', '/api/v1/orders', { text: 'x', headers: { 'content-type': 'application/xml' } }],
    ['an unknown route', 404, 'GET', '/api/v1/nothing', {}],
    ['a conflict with the current state', 409, 'GET', '/api/v1/status', {}],
    ['a console without a folder', 409, 'GET', '/api/v1/runs', {}],
    ['a command that fails', 409, 'POST', '/api/v1/orders', { body: { order: 'scale', group: 'a', factor: 1 } }],
    ['an unknown Host', 403, 'GET', '/api/v1/session', { headers: { host: 'evil.example' } }],
  ] as const)('%s: %i', async (_name, status, method, url, options: ApiRequestOptions) => {
    const { ask, bearer } = await createConsoleHarness();
    const response = await ask(method, url, { ...options, headers: { ...bearer(), ...options.headers } });
    expect([response.status, response.body]).toEqual([status, expect.objectContaining({ code: expect.stringMatching(/^QUILT_/) })]);
  });

  it('too many login attempts: 429', async () => {
    const { ask } = await createConsoleHarness();
    const responses: ApiResponse[] = [];
    for (let tries = 0; tries < 11; tries++)
      responses.push(await ask('POST', '/api/v1/login', { headers: { origin: 'http://127.0.0.1' }, body: { code: 'x' } }));
    expect(responses.map(({ status }) => status)).toEqual([...Array.from({ length: 10 }, () => 401), 429]);
    expect(Number(responses.at(-1)?.headers['retry-after'])).toBeGreaterThan(0);
  });
});

describe('the live socket', () => {
  it('accepts a token or a same-origin cookie, and rejects with an error body', async () => {
    const { app, bearer, sessions } = await createConsoleHarness('reader');
    const url = (await app.listen({ host: '127.0.0.1', port: 0 })).replace('http', 'ws');
    const connect = (headers: Record<string, string>): Promise<{ status: number; body: string }> =>
      new Promise((resolve, reject) => {
        const socket = new WebSocket(`${url}/api/v1/live`, { headers });
        socket.on('open', () => resolve({ status: 101, body: '' }));
        socket.on('error', reject);
        socket.on('unexpected-response', (_request, response) => {
          let body = '';
          response.on('data', (chunk) => (body += chunk));
          response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
        });
      });
    const cookie = `quilt_session=${sessions.login(sessions.code('reader'))}`;
    const origin = url.replace('ws', 'http');
    const rejected = [
      await connect(bearer('wrong')),
      await connect({ cookie }),
      await connect({ ...bearer(), origin: 'https://evil.example' }),
    ];
    expect(rejected.map(({ status }) => status)).toEqual([403, 403, 403]);
    expect((await connect({ cookie, origin })).status).toBe(101);
    const others = await Promise.all(Array.from({ length: 63 }, () => connect(bearer())));
    expect(new Set(others.map(({ status }) => status))).toEqual(new Set([101]));
    const overLimit = await connect(bearer());
    expect(overLimit.status).toBe(503);
    for (const { body } of [...rejected, overLimit]) expect(apiErrorSchema.safeParse(JSON.parse(body)).error).toBeUndefined();
  });
});

describe('a token', () => {
  const stop = { order: 'stop', mode: 'now' };

  it('needs no Origin, even for modifying requests', async () => {
    const { ask } = await createConsoleHarness();
    expect((await ask('GET', '/api/v1/session')).body).toMatchObject({ canSteer: true });
    expect(await ask('POST', '/api/v1/orders', { body: stop })).toMatchObject({ status: 200, body: { command: 'quilt-swarm stop' } });
  });

  it('is rejected from another site', async () => {
    const { ask, bearer } = await createConsoleHarness();
    expect((await ask('GET', '/api/v1/session', { headers: { ...bearer(), origin: 'https://evil.example' } })).status).toBe(403);
  });

  it('that is read-only cannot make changes', async () => {
    const { ask } = await createConsoleHarness('reader');
    expect((await ask('GET', '/api/v1/session')).body).toMatchObject({ canSteer: false });
    expect(await ask('POST', '/api/v1/orders', { body: stop })).toMatchObject({ status: 403, body: { code: 'QUILT_CONSOLE_READS' } });
  });

  it('that is invalid grants nothing, even with a valid cookie', async () => {
    const { ask, bearer, sessions } = await createConsoleHarness();
    const session = sessions.login(sessions.code('operator')) ?? '';
    const cookie = `quilt_session=${session}`;
    expect((await ask('GET', '/api/v1/session', { headers: { cookie } })).status).toBe(200);
    for (const authorization of ['Bearer wrong', 'Bearer ', 'Basic eDp5', 'x', `bearer${session}`, `Bearer ${session}`]) {
      const response = await ask('POST', '/api/v1/orders', { headers: { authorization, cookie }, body: stop });
      expect([authorization, response.status, response.headers['www-authenticate']]).toEqual([authorization, 401, 'Bearer']);
    }
    expect((await ask('GET', '/api/v1/session', { headers: { cookie: `quilt_session=${bearer().authorization?.slice(7)}` } })).status).toBe(
      401,
    );
    expect((await ask('GET', `/api/v1/session?token=${session}`, { headers: {} })).status).toBe(401);
  });

  it('does not affect cookies, which need the same Origin for changes', async () => {
    const { ask, sessions } = await createConsoleHarness();
    const cookie = `quilt_session=${sessions.login(sessions.code('operator'))}`;
    expect((await ask('POST', '/api/v1/orders', { headers: { cookie }, body: stop })).status).toBe(403);
    expect((await ask('POST', '/api/v1/orders', { headers: { cookie, origin: 'http://127.0.0.1' }, body: stop })).status).toBe(200);
  });

  it('expires after a week, or on logout', async () => {
    const { ask, sessions, bearer } = await createConsoleHarness();
    const other = sessions.token('operator');
    expect((await ask('POST', '/api/v1/logout', { headers: bearer(other), body: {} })).status).toBe(200);
    expect((await ask('GET', '/api/v1/session', { headers: bearer(other) })).status).toBe(401);
    now.ms += 7 * DAY_MS - 1;
    expect((await ask('GET', '/api/v1/session')).status).toBe(200);
    now.ms += 1;
    expect((await ask('GET', '/api/v1/session')).status).toBe(401);
  });
});
