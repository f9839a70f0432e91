// Tests requests against a site with a form login: where they end, the cookies that they copy, and their bytes on the wire.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const COOKIE = 'k7Qz/81mXw+p0Lr=';
let seen: { line: string; rawHeaders: string[]; body: Buffer }[] = [];
let socketTexts: unknown[] = [];

const server = createServer(async (request, response) => {
  const { method, url = '', headers, rawHeaders } = request;
  const body = await buffer(request);
  seen.push({ line: `${method} ${url}`, rawHeaders, body });
  const redirect = (location: string, status = 302) => response.writeHead(status, { location }).end();
  if (url === '/login' && String(body) === 'password=right') {
    response.setHeader('set-cookie', [`my-id=${encodeURIComponent(COOKIE)}`, 'my-id=other-one-1; Path=/admin']);
    return redirect('/orders/42?new=1');
  }
  if (url === '/moved') return redirect('/login', 307);
  if (url.startsWith('/login')) return response.end('<form>');
  if (headers.cookie === undefined) return redirect('/login?next=1');
  if (url === '/echo') return response.writeHead(500).end(`got ${headers['x-copy']}`);
  return response.end(JSON.stringify({ id: 42, next: '/orders/43/edit', name: 'a.b', list: 'axb=1 a.b=2' }));
});
new WebSocketServer({ server }).on('connection', (socket, { url, headers }) => {
  socket.on('message', (data) => socketTexts.push(url, headers['x-copy'], String(data)));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
const site = `http://${host}`;

beforeEach(() => {
  seen = [];
  socketTexts = [];
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

async function start(type: string, behavior: object, extraLine = '', values = {}): Promise<WorkerHarness> {
  const lines = [extraLine, ...Object.entries(behavior).map(([key, value]) => `${key}: ${JSON.stringify(value)}`)];
  const scenario = `name: site
values: ${JSON.stringify(values)}
groups:
  users:
    type: ${type}
    load: { endpoints: 1, shape: [{ step: 1, for: 1m }] }
    behavior:
      ${lines.join('\n      ')}`;
  const worker = await startWorkerHarness({ scenario, targets: [host], nowMs: stallFreeNowMs });
  onTestFinished(() => worker.close());
  return worker;
}

async function journey(requests: object[], extraLine = ''): Promise<WorkerHarness> {
  const worker = await start('http', { baseUrl: site, cookies: true, repeat: 1, retryDelay: '0s', requests }, extraLine);
  await worker.runAll();
  return worker;
}

async function socket(before: object[], behavior: object = {}): Promise<WorkerHarness> {
  const worker = await start('websocket', { url: `ws://${host}/`, onOpen: [{ text: 'hello' }], before, ...behavior });
  await worker.runUntil(() => socketTexts.length > 0 || worker.errors().length > 0);
  return worker;
}

const causesOf = (worker: WorkerHarness): string[] =>
  worker.errors().map(({ side, cause }) => (side === 'target' ? cause : `${side} ${cause}`));
const login = (password: string, keys: object = {}) => ({ method: 'POST', url: `${site}/login`, form: { password }, ...keys });
const page = (keys: object = {}) => ({ method: 'GET', url: `${site}/orders/42`, ...keys });
const COPY = { 'x-copy': '${cookie.my-id | urldecode}' };

describe.each([
  ['a journey', journey],
  ['the login of a socket', socket],
])('in %s', (_, run) => {
  it.each<[string, object, number, string[]]>([
    ['an accepted form', login('right', { redirected: true, endsAt: '/orders/*' }), 2, []],
    ['a returned form', login('wrong', { redirected: true }), 1, ['not-redirected']],
    ['a page behind the login', page({ endsAt: '/orders/*' }), 2, ['wrong-destination']],
    ['a forbidden redirect', page({ redirected: false }), 2, ['unexpected-redirect']],
    ['an expected 302', login('right', { expect: 302, endsAt: `${site}/orders/42` }), 1, []],
    ['a limit of its own', page({ redirects: 0, expect: '2xx' }), 1, ['status-302']],
    ['a right URL', login('right', { checks: [{ urlMatches: '/42\\?new=1$' }] }), 2, []],
    ['a wrong URL', page({ checks: [{ urlContains: '/orders' }] }), 2, ['check-failed:URL contains /orders']],
    ['a cookie that was not set', page({ headers: COPY }), 0, ['missing-cookie']],
  ])('judges %s', async (_name, request, requestCount, causes) => {
    expect(causesOf(await run([request]))).toEqual(causes);
    expect(seen).toHaveLength(requestCount);
  });
});

it('fails a request that ends elsewhere, names both places, and ends the iteration', async () => {
  const worker = await journey([page({ endsAt: '/orders/*' }), page()]);
  expect(rateOf(worker.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 1 });
  expect(JSON.stringify(worker.errors())).toContain(`ended at ${site}/login instead of /orders/*`);
});

it.each<[string, object[], string[]]>([
  ['expect: 2xx', [page(), login('wrong', { expect: '2xx, 3xx' }), login('right')], []],
  ['redirected: false', [page()], ['unexpected-redirect']],
  ['redirected: false', [login('right', { redirected: true }), page()], []],
])('applies `%s` to the requests of a group (%#)', async (line, requests, causes) => {
  expect(causesOf(await journey(requests, line))).toEqual(causes);
});

it('gives a socket the redirect itself if its login expects one among other statuses', async () => {
  const worker = await socket([login('right', { expect: [200, 302], captures: { to: { header: 'location' } } })]);
  expect([causesOf(worker), seen.length]).toEqual([[], 1]);
});

it('marks only the returns to the login page between a login and a logout', async () => {
  const worker = await journey([page(), login('wrong'), page(), { url: '/logout' }, page()]);
  expect(counterOf(worker.metric('http_reqs_redirected'))).toBe(4);
  expect(counterOf(worker.metric('http_reqs_redirected', { after: 'login' }))).toBe(1);
});

it('captures parts of the final URL, of a JSON value, and next to an earlier value', async () => {
  const captures = {
    id: { url: true, regex: '/orders/(\\d+)' },
    next: { json: '$.next', regex: '\\d+' },
    name: '$.name',
    own: { regex: '${captured.name}=(\\d)' },
  };
  const use = { url: '/${captured.id}/${captured.next}/${captured.own}', checks: [{ json: '$.id', equals: '${captured.id}' }] };
  expect(causesOf(await journey([login('right', { captures }), use]))).toEqual([]);
  expect(seen.at(-1)?.line).toBe('GET /42/43/2');
});

it('copies the cookie of the URL, and keeps it out of errors and examples', async () => {
  const worker = await journey([login('right'), { parallel: [{ url: '/admin', headers: COPY }] }, { url: '/echo', headers: COPY }]);
  expect(seen[2]?.rawHeaders).toContain('other-one-1');
  expect(seen[3]?.rawHeaders).toContain(COOKIE);
  await worker.waitForMessage('examples', ({ examples }) => JSON.stringify(examples).includes('x-copy'));
  expect(JSON.stringify(worker.sent)).not.toMatch(/81mXw|other-one/);
});

it("copies a cookie into a socket's URL, headers and messages", async () => {
  await socket([login('right', { redirected: true })], {
    url: `ws://${host}/?id=\${cookie.my-id}`,
    headers: COPY,
    onOpen: [{ text: COPY['x-copy'] }],
  });
  expect(socketTexts).toEqual([`/?id=${encodeURIComponent(COOKIE)}`, COOKIE, COOKIE]);
});

it.each([{ headers: COPY }, { onOpen: [{ text: '${cookie.my-id}' }] }])(
  'blames the target if a socket lacks the cookie of %j',
  async (keys) => {
    expect(causesOf(await socket([login('wrong')], keys))).toEqual(['missing-cookie']);
  },
);

it.each([
  [{ headers: COPY }, 'cookies: true'],
  [{ endsAt: '/a?b=1' }, 'urlContains'],
])('refuses %j before the run', async (keys, hint) => {
  await expect(start('http', { requests: [page(keys)] })).rejects.toThrow(hint);
});

it.each([
  ['ISO-8859-1', { text: 'für' }, 'f\xfcr'],
  ['Shift_JIS', { text: 'aあ' }, 'a\x82\xa0'],
  ['utf-16', { text: 'ü' }, '\xff\xfe\xfc\x00'],
  ['ISO-8859-1', { text: 'あ' }, '\xe3\x81\x82'],
  ['unknown', { text: 'ü' }, '\xc3\xbc'],
  ['ISO-8859-1', { form: { a: 'ü&あ' } }, 'a=%FC%26%26%2312354%3B'],
  ['ISO-8859-1', { json: 'ü' }, '"\\u00FC"'],
])('sends header names as written and a body in %s, also after a redirect: %j', async (charset, body, bytes) => {
  await journey([{ method: 'POST', url: '/moved', headers: { SOAPAction: 'a', 'Content-Type': `text/xml; charset=${charset}` }, ...body }]);
  expect(seen.map((request) => request.body.toString('latin1'))).toEqual([bytes, bytes]);
  for (const { rawHeaders } of seen) expect(rawHeaders).toContain('SOAPAction');
});

it.each([
  ['${request.body | base64}', 'utf8'],
  ['${request.path}', 'latin1'],
] as const)('with a header that covers %s, sends the body as %s', async (signature, encoding) => {
  const headers = { 'content-type': 'text/xml; charset=latin1', 'x-signature': '${values.signature}' };
  const worker = await start('http', { repeat: 1, requests: [{ method: 'POST', url: `${site}/login`, headers, text: 'für' }] }, '', {
    signature,
  });
  await worker.runAll();
  expect(seen.map(({ body }) => body.toString(encoding))).toEqual(['für']);
});

it.each<[object, number, string[]]>([
  [page(), 1, ['status-302']],
  [login('right'), 2, []],
  [login('right', { redirects: 1 }), 2, []],
  [login('right', { captures: { id: { url: true, regex: 'orders/(42)' } } }), 2, []],
])("follows a redirect in a socket's login only for a form or on request (%#)", async (request, requestCount, causes) => {
  expect([causesOf(await socket([request])), seen.length]).toEqual([causes, requestCount]);
});
