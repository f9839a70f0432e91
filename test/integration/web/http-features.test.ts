// Tests HTTP journey features against servers that record their requests: authentication, uploads, loops and weighted
// choices, proxies, custom certificates, and Retry-After.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, rateOf, startWorkerHarness, type WorkerCondition, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const need = needs('openssl');
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});

type Handler = (request: IncomingMessage, response: ServerResponse, body: Buffer) => void;

async function serve(handler: Handler, tls?: object): Promise<number> {
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => handler(request, response, Buffer.concat(chunks)));
  };
  const server = tls === undefined ? createServer(listener) : createTlsServer(tls, listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

const folder = mkdtempSync(join(tmpdir(), 'quilt-http-'));

async function run(behavior: object, ports: readonly number[], isDone?: WorkerCondition): Promise<WorkerHarness> {
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const groups = { users: { type: 'http', load, gracefulStop: '1s', behavior: { repeat: 1, ...behavior } } };
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'lab', seed: 7, groups }),
    targets: ports.map((port) => `127.0.0.1:${port}`),
    scenarioFolder: folder,
  });
  cleanups.push(() => harness.close());
  await (isDone === undefined ? harness.runAll() : harness.runUntil(isDone));
  return harness;
}

it('follows conditions, loops and choices', async () => {
  const seen: string[] = [];
  let polls = 0;
  const port = await serve((request, response) => {
    seen.push(request.url ?? '');
    response.end(JSON.stringify({ role: 'admin', state: request.url === '/job' && ++polls === 3 ? 'done' : 'running' }));
  });
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      requests: [
        { url: '/me', captures: { role: '$.role' } },
        { if: { value: '${captured.role}', equals: 'admin' }, requests: [{ url: '/admin' }], else: [{ url: '/user' }] },
        { if: '${captured.nothing}', url: '/never', captures: { nothing: '$.nothing' } },
        { url: '/job', until: { value: '${captured.state}', equals: 'done' }, captures: { state: '$.state' }, think: '5ms' },
        { repeat: 2, requests: [{ url: '/a' }, { repeat: 2, requests: [{ url: '/b' }] }] },
        { think: '5ms' },
        { url: '/end' },
      ],
    },
    [port],
  );
  expect(harness.errors()).toEqual([]);
  expect(seen).toEqual(['/me', '/admin', '/job', '/job', '/job', '/a', '/b', '/b', '/a', '/b', '/b', '/end']);
});

it('chooses by weight, and reports a loop that ends without meeting its condition', async () => {
  const seen = new Map<string, number>();
  const port = await serve((request, response) => {
    seen.set(request.url ?? '', (seen.get(request.url ?? '') ?? 0) + 1);
    response.end('{"state":"running"}');
  });
  const choose = [
    { weight: 3, requests: [{ url: '/often' }] },
    { weight: 1, requests: [{ url: '/seldom' }] },
    { weight: 1, requests: [] },
  ];
  const until = { value: '${captured.state}', equals: 'done' };
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      requests: [
        { repeat: 500, choose },
        { url: '/job', captures: { state: '$.state' }, repeat: 4, until },
      ],
    },
    [port],
  );
  const often = seen.get('/often') ?? 0;
  const seldom = seen.get('/seldom') ?? 0;
  expect(often).toBeGreaterThan(250);
  expect(often).toBeLessThan(350);
  expect(seldom).toBeGreaterThan(60);
  expect(often + seldom).toBeLessThan(450);
  expect(seen.get('/job')).toBe(4);
  expect(harness.errors().map(({ cause, example }) => `${cause}: ${example}`)).toEqual([
    'until-unmet: the loop ended without meeting its condition: ${captured.state} equals done, after 4 rounds',
  ]);
});

it('pauses after an iteration that sends no request', async () => {
  const port = await serve((_, response) => void response.end());
  const requests = [{ if: { value: '${endpoint.index}', above: 5 }, url: `http://127.0.0.1:${port}/` }];
  const harness = await run({ repeat: 3, retryDelay: '5ms', requests }, [port]);
  expect([counterOf(harness.metric('http_reqs')), counterOf(harness.metric('iterations'))]).toEqual([0, 3]);
});

it('captures one item of a list', async () => {
  const rooms = [
    { id: 9007199254740993n, state: 'full', owner: { name: 'ann' } },
    { id: 2, state: 'open', owner: { name: 'ben' } },
    { id: 3, state: 'open', owner: { name: 'ann' } },
    { id: 4, state: 'open', owner: { name: 'ann' } },
  ];
  const body = JSON.stringify({ rooms }, (_, value) => (typeof value === 'bigint' ? `#${value}#` : value)).replaceAll(/"#(\d+)#"/g, '$1');
  const seen: string[] = [];
  const port = await serve((request, response) => {
    seen.push(request.url ?? '');
    response.end(request.url === '/' ? body : '<a href="/p/1">1</a> <a href="/p/2">2</a>');
  });
  const from = (options: object): object => ({ json: '$.rooms', value: '$.id', ...options });
  const captures = {
    first: from({}),
    open: from({ where: { state: 'open' } }),
    hers: from({ where: { state: 'open', 'owner.name': 'ann' }, pick: 'last' }),
    any: from({ pick: 'random' }),
  };
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      requests: [
        { url: '/', captures },
        {
          url: '/${captured.first}/${captured.open}/${captured.hers}/${captured.any}',
          captures: { link: { regex: 'href="([^"]+)"', pick: 'last' } },
        },
        { url: '${captured.link}'.replace(/^/, '/x') },
      ],
    },
    [port],
  );
  expect(harness.errors()).toEqual([]);
  expect(seen[1]).toMatch(/^\/9007199254740993\/2\/4\/(9007199254740993|2|3|4)$/);
  expect(seen[2]).toBe('/x/p/2');
});

it('authenticates with Basic, Bearer and Digest', async () => {
  const seen: string[] = [];
  const md5 = (text: string): string => createHash('md5').update(text).digest('hex');
  const port = await serve((request, response) => {
    const { authorization = '' } = request.headers;
    const fields = Object.fromEntries([...authorization.matchAll(/(\w+)="?([^",]+)"?/g)].map(([, name, value]) => [name, value]));
    seen.push(`${request.url} ${authorization.split(' ')[0]} ${fields.nc ?? ''}`.trim());
    if (!request.url?.startsWith('/digest')) return response.end(JSON.stringify({ token: 't1', received: authorization }));
    const key = md5(`ann:staff:pass`);
    const proof = md5(`${key}:${fields.nonce}:${fields.nc}:${fields.cnonce}:auth:${md5(`${request.method}:${fields.uri}`)}`);
    if (fields.uri === request.url && fields.response === proof) return response.end('in');
    const challenges = ['Basic realm="a, Digest b=c"', 'Digest realm="staff", nonce="n1", qop="auth"'];
    response.writeHead(401, { 'www-authenticate': challenges }).end();
  });
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      auth: { bearer: '${captured.token}' },
      before: [{ url: '/login', auth: { basic: { user: 'ann', password: 'pa:ss' } }, captures: { token: '$.token' } }],
      requests: [
        { url: '/api', checks: [{ json: '$.received', equals: 'Bearer t1' }] },
        { url: '/digest?a=b', repeat: 2, auth: { digest: { user: 'ann', password: 'pass' } } },
        { url: '/digest', method: 'POST', json: {}, auth: { digest: { user: 'ann', password: 'pass' } } },
      ],
    },
    [port],
  );
  expect(harness.errors()).toEqual([]);
  expect(rateOf(harness.metric('checks'))).toMatchObject({ pass: 1, total: 1 });
  expect(rateOf(harness.metric('http_req_failed'))).toMatchObject({ pass: 0 });
  expect(seen).toEqual([
    '/login Basic',
    '/api Bearer',
    '/digest?a=b',
    '/digest?a=b Digest 00000001',
    '/digest?a=b Digest 00000002',
    '/digest Digest 00000003',
  ]);
});

it('reports a wrong password once and does not retry indefinitely', async () => {
  let requests = 0;
  const port = await serve((_, response) => {
    requests++;
    response.writeHead(401, { 'www-authenticate': `Digest realm="staff", nonce="n${requests}", qop="auth"` }).end();
  });
  const harness = await run({ requests: [{ url: `http://127.0.0.1:${port}/`, auth: { digest: { user: 'a', password: 'b' } } }] }, [port]);
  expect([requests, harness.errors().map(({ cause, count }) => `${cause} ${count}`)]).toEqual([2, ['status-401 1']]);
});

it('uploads files and sends repeated fields', async () => {
  const bytes = Buffer.from([0, 255, 13, 10, 45, 45, 128]);
  writeFileSync(join(folder, 'a "b".bin'), bytes);
  const seen: FormData[] = [];
  const bodies: string[] = [];
  const port = await serve((request, response, body) => {
    const type = request.headers['content-type'] ?? '';
    bodies.push(`${request.method} ${request.url} ${type.split(';')[0]} ${type.startsWith('multipart') ? '' : body.toString('latin1')}`);
    response.end();
    if (type.startsWith('multipart'))
      void new Response(new Uint8Array(body), { headers: { 'content-type': type } }).formData().then((form) => seen.push(form));
  });
  const file = './a "b".bin';
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      requests: [
        {
          url: '/form',
          method: 'POST',
          multipart: {
            title: 'Entwurf é ${endpoint.id}',
            files: [
              { file, type: 'image/png' },
              { file, name: '${endpoint.index}.txt' },
            ],
            meta: { text: '{}', type: 'application/json' },
          },
        },
        { url: '/raw', method: 'PUT', file },
        { url: '/s?x=1#top', query: { tag: ['a', 'b c'], q: 'R&D' }, method: 'POST', form: { tag: ['1', '2'] } },
      ],
    },
    [port],
  );
  expect(harness.errors()).toEqual([]);
  expect(bodies).toEqual([
    'POST /form multipart/form-data ',
    `PUT /raw application/octet-stream ${bytes.toString('latin1')}`,
    'POST /s?x=1&tag=a&tag=b+c&q=R%26D application/x-www-form-urlencoded tag=1&tag=2',
  ]);
  const [form] = seen;
  const files = (form?.getAll('files') ?? []) as File[];
  expect(form?.get('title')).toBe('Entwurf é users-0');
  expect(files.map(({ name, type }) => `${name} ${type}`)).toEqual(['a "b".bin image/png', '0.txt application/octet-stream']);
  expect(Buffer.from((await files[0]?.arrayBuffer()) ?? new ArrayBuffer(0))).toEqual(bytes);
});

it('honors Retry-After when retries are enabled', async () => {
  const atMs: number[] = [];
  const port = await serve((_, response) => {
    atMs.push(performance.now());
    if (atMs.length === 1) response.writeHead(429, { 'retry-after': '1' }).end();
    else if (atMs.length > 2) response.writeHead(503).end();
    else response.end();
  });
  const url = `http://127.0.0.1:${port}/`;
  const harness = await run({ requests: [{ url, retries: 2 }, { url }] }, [port]);
  expect(rateOf(harness.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 2 });
  expect(harness.errors().map(({ cause }) => cause)).toEqual(['status-503']);
  expect((atMs[1] ?? 0) - (atMs[0] ?? 0)).toBeGreaterThanOrEqual(999);
});

it('fails a request that only ever receives Retry-After', async () => {
  const port = await serve((_, response) => void response.writeHead(429, { 'retry-after': '3600' }).end());
  const harness = await run(
    { requests: [{ url: `http://127.0.0.1:${port}/`, retries: 5 }] },
    [port],
    ({ metric }) => counterOf(metric('http_reqs')) > 0,
  );
  expect(rateOf(harness.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 1 });
  expect(harness.errors().map(({ cause }) => cause)).toEqual(['status-429']);
});

it('follows pagination links to the last page', async () => {
  const seen: string[] = [];
  const port = await serve((request, response) => {
    seen.push(request.url ?? '');
    const page = Number(/page=(\d)/.exec(request.url ?? '')?.[1] ?? 1);
    if (page < 3) response.setHeader('link', `</items?page=0>; rel="first", </items?page=${page + 1}>; rel="next"`);
    response.end(JSON.stringify({ next: page < 3 ? `/items?page=${page + 1}` : null }));
  });
  const pages = (next: object): object[] => [
    { url: '/items', captures: { next } },
    { url: '${captured.next}', captures: { next }, until: { value: '${captured.next}', exists: false } },
    { url: '/end' },
  ];
  const variants = [
    { json: '$.next', optional: true },
    { header: 'link', regex: '<([^<>]+)>; rel="next"', optional: true },
  ];
  for (const variant of variants) {
    const harness = await run({ baseUrl: `http://127.0.0.1:${port}`, requests: pages(variant) }, [port]);
    expect(harness.errors()).toEqual([]);
    expect(seen.splice(0)).toEqual(['/items', '/items?page=2', '/items?page=3', '/end']);
  }
});

it('retries a failed login, and continues with a new token after the old one expires', async () => {
  let logins = 0;
  const seen: string[] = [];
  const port = await serve((request, response) => {
    const { url = '', headers } = request;
    if (url === '/token') return void (++logins === 1 ? response.writeHead(502).end() : response.end(`{"token":"t${logins}"}`));
    seen.push(`${url} ${headers.authorization}`);
    response.writeHead(headers.authorization === 'Bearer t2' && seen.length > 1 ? 401 : 200).end();
  });
  const token = { url: '/token', method: 'POST', captures: { token: '$.token' } };
  const harness = await run(
    {
      baseUrl: `http://127.0.0.1:${port}`,
      auth: { bearer: '${captured.token}' },
      retryDelay: '10ms',
      repeat: 3,
      before: [token],
      requests: [
        { url: '/a', expect: [200, 401] },
        { if: { value: '${captured.token}', equals: 't2' }, requests: [token] },
      ],
    },
    [port],
  );
  expect(harness.errors().map(({ cause }) => cause)).toEqual(['status-502']);
  expect(seen).toEqual(['/a Bearer t2', '/a Bearer t3', '/a Bearer t3']);
  expect(counterOf(harness.metric('iterations'))).toBe(3);
});

/** Starts a typical forward proxy: absolute URLs for http://, CONNECT tunnels otherwise, and Basic authentication. */
async function startProxy(seen: string[]): Promise<number> {
  const login = `Basic ${Buffer.from('pat:secret').toString('base64')}`;
  const proxy = createServer((request, response) => {
    seen.push(`${request.method} ${request.url?.replace(/\d{4,5}/, 'PORT')} ${request.headers['proxy-authorization'] === login}`);
    response.end('{"by":"proxy"}');
  });
  proxy.on('connect', (request: IncomingMessage, client: Socket) => {
    seen.push(`CONNECT ${request.url?.replace(/\d{4,5}/, 'PORT')} ${request.headers['proxy-authorization'] === login}`);
    if (request.headers['proxy-authorization'] !== login) return client.end('HTTP/1.1 407 Who are you\r\n\r\n');
    const [host, port] = (request.url ?? '').split(':');
    const server = connect(Number(port), host, () => {
      client.write('HTTP/1.1 200 Fine\r\n\r\n');
      server.pipe(client).pipe(server);
    });
    for (const socket of [client, server]) socket.on('error', () => {});
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => {
    proxy.closeAllConnections();
    proxy.close();
  });
  return (proxy.address() as AddressInfo).port;
}

const openssl = (...args: string[]): void => void execFileSync('openssl', args, { cwd: folder, stdio: 'ignore' });
/** Creates a private CA, a server certificate and a client certificate. */
function createCertificates(): void {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];
  openssl('req', '-x509', ...key, '-subj', '/CN=Own CA', '-keyout', 'ca.key', '-out', 'ca.pem', '-days', '2');
  for (const [name, subject] of [
    ['server', '/CN=inside.example'],
    ['client', '/CN=ann'],
  ] as const) {
    openssl('req', ...key, '-subj', subject, '-keyout', `${name}.key`, '-out', `${name}.csr`);
    writeFileSync(join(folder, 'san'), `subjectAltName=DNS:inside.example`);
    openssl(
      'x509',
      '-req',
      '-in',
      `${name}.csr`,
      '-CA',
      'ca.pem',
      '-CAkey',
      'ca.key',
      '-out',
      `${name}.pem`,
      '-days',
      '2',
      '-extfile',
      'san',
    );
  }
}

it.skipIf(need.isMissing)(need.title('uses a proxy, trusts a private CA and presents a client certificate'), async () => {
  createCertificates();
  const { readFileSync } = await import('node:fs');
  const read = (name: string): Buffer => readFileSync(join(folder, name));
  const users: string[] = [];
  const tlsPort = await serve(
    (request, response) => {
      const { subject } = (request.socket as unknown as { getPeerCertificate(): { subject?: { CN?: string } } }).getPeerCertificate();
      users.push(subject?.CN ?? '');
      response.end();
    },
    { key: read('server.key'), cert: read('server.pem'), ca: read('ca.pem'), requestCert: true, rejectUnauthorized: true },
  );
  const seen: string[] = [];
  const port = await startProxy(seen);
  const url = `https://127.0.0.1:${tlsPort}/`;
  const tls = { ca: './ca.pem', cert: './client.pem', key: './client.key', serverName: 'inside.example' };
  const proxy = `http://pat:secret@127.0.0.1:${port}`;
  const plain = { url: 'http://127.0.0.1:9999/x?y', checks: [{ json: '$.by', equals: 'proxy' }] };
  const harness = await run({ tls, proxy, requests: [{ url, repeat: 2 }, plain] }, [tlsPort, port, 9999]);
  expect(harness.errors()).toEqual([]);
  expect(users).toEqual(['ann', 'ann']);
  expect(seen).toEqual(['CONNECT 127.0.0.1:PORT true', 'GET http://127.0.0.1:PORT/x?y true']);
  const refused = await run({ tls, proxy: `http://127.0.0.1:${port}`, requests: [{ url }] }, [tlsPort, port]);
  expect(refused.errors().map(({ cause, example }) => `${cause}: ${example.replaceAll(/:\d{4,5}/g, '')}`)).toEqual([
    'proxy-refused: GET https://127.0.0.1/ at 127.0.0.1: the proxy did not connect to 127.0.0.1: HTTP/1.1 407 Who are you',
  ]);
  const untrusted = await run({ requests: [{ url }] }, [tlsPort]);
  expect(untrusted.errors().map(({ cause }) => cause)).toEqual(['tls']);
});
