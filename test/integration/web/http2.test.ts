// Tests HTTP/2 against Node's server (nghttp2): requests arrive intact, one connection multiplexes many requests, and
// the client falls back to HTTP/1.1 when the server requires it.

import { createServer as createPlainServer, createSecureServer, type Http2Server, type ServerHttp2Session } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, createServer as createSocketServer, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { FLAG, FRAME, frame, uint32 } from '../../../node/protocols/http/codec/http2/frames.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});
const pair = selfSigned();

async function listen(server: Http2Server | ReturnType<typeof createTlsServer>): Promise<number> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const sessions = new Set<ServerHttp2Session>();
  server.on('session', (session: ServerHttp2Session) => sessions.add(session));
  cleanups.push(() => {
    for (const session of sessions) session.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

async function run(behavior: object, port: number, endpoints = 1): Promise<WorkerHarness> {
  const load = { endpoints, shape: [{ step: endpoints, for: '10s' }] };
  const common = { repeat: 1, insecureTls: true, http2: true, ...behavior };
  const scenario = JSON.stringify({ name: 'lab', groups: { users: { type: 'http', load, gracefulStop: '1s', behavior: common } } });
  const harness = await startWorkerHarness({ scenario, targets: [`127.0.0.1:${port}`] });
  cleanups.push(() => harness.close());
  await harness.runAll();
  return harness;
}

it('sends the configured requests and receives the responses', async () => {
  const seen: string[] = [];
  const long = 'x'.repeat(300_000);
  const server = createSecureServer(pair, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { 'x-user': user, cookie, 'content-length': length } = request.headers;
      const body = Buffer.concat(chunks).length;
      seen.push([request.method, request.url, request.headers[':authority'], user, cookie, length, body].join(' '));
      response.setHeader('set-cookie', [`n=${seen.length}; Path=/`, 'other=1; Path=/elsewhere']);
      if (request.url === '/old') return response.writeHead(302, { location: '/new?a=b' }).end();
      response.setHeader('x-known', 'Jürgen');
      response.end(JSON.stringify({ id: 7, long }));
    });
  });
  const port = await listen(server);
  const url = `https://127.0.0.1:${port}`;
  const harness = await run(
    {
      baseUrl: url,
      cookies: true,
      headers: { 'x-user': 'Łukasz' },
      requests: [
        {
          url: '/old',
          checks: [
            { json: '$.id', equals: 7 },
            { header: 'x-known', exists: true },
          ],
        },
        { url: '/up', method: 'POST', text: long, captures: { id: '$.id' } },
        { url: '/again/${captured.id}', repeat: 3 },
      ],
    },
    port,
  );
  expect(harness.errors()).toEqual([]);
  const bytes = Buffer.from('Łukasz').toString('latin1');
  expect(seen).toEqual([
    `GET /old 127.0.0.1:${port} ${bytes}   0`,
    `GET /new?a=b 127.0.0.1:${port} ${bytes} n=1  0`,
    `POST /up 127.0.0.1:${port} ${bytes} n=2 300000 300000`,
    `GET /again/7 127.0.0.1:${port} ${bytes} n=3  0`,
    `GET /again/7 127.0.0.1:${port} ${bytes} n=4  0`,
    `GET /again/7 127.0.0.1:${port} ${bytes} n=5  0`,
  ]);
  expect(rateOf(harness.metric('checks'))).toMatchObject({ pass: 2, total: 2 });
  expect(trendOf(harness.metric('http_req_connecting')).count).toBe(1);
});

it.each([
  ['per-endpoint', 20],
  ['shared', 1],
])('%s: 20 endpoints hold %i connections', async (connections, count) => {
  const server = createSecureServer(
    { ...pair, settings: { maxConcurrentStreams: 50 } },
    (_, response) => void setTimeout(() => response.end('ok'), 20),
  );
  const port = await listen(server);
  const harness = await run({ connections, requests: [{ url: `https://127.0.0.1:${port}/`, repeat: 5 }] }, port, 20);
  expect(harness.errors()).toEqual([]);
  expect([counterOf(harness.metric('http_reqs')), trendOf(harness.metric('http_req_connecting')).count]).toEqual([100, count]);
});

it('queues requests when the server limits concurrent streams', async () => {
  let peak = 0;
  let active = 0;
  // On a busy machine, the first connection could serve every request before the second is open.
  const bothFull = Promise.withResolvers<void>();
  const server = createSecureServer({ ...pair, settings: { maxConcurrentStreams: 3 } }, async (_, response) => {
    peak = Math.max(peak, ++active);
    if (active === 6) bothFull.resolve();
    await bothFull.promise;
    setTimeout(() => {
      active--;
      response.end('ok');
    }, 5);
  });
  const port = await listen(server);
  const harness = await run({ connections: 'shared', connectionsMax: 2, requests: [{ url: `https://127.0.0.1:${port}/` }] }, port, 30);
  expect([harness.errors(), counterOf(harness.metric('http_reqs')), peak]).toEqual([[], 30, 6]);
});

it.each(['per-endpoint', 'shared'])('falls back to HTTP/1.1 when the server does not support HTTP/2: %s', async (connections) => {
  const versions: string[] = [];
  const server = createTlsServer(pair, (request, response) => {
    versions.push(request.httpVersion);
    response.end('ok');
  });
  const port = await listen(server);
  const harness = await run({ connections, requests: [{ url: `https://127.0.0.1:${port}/`, repeat: 3 }] }, port);
  expect([harness.errors(), versions, trendOf(harness.metric('http_req_connecting')).count]).toEqual([[], ['1.1', '1.1', '1.1'], 1]);
});

it('sends a header block that needs several frames', async () => {
  const long = 'abc'.repeat(12_000);
  const seen: unknown[] = [];
  const server = createSecureServer(pair, (request, response) => {
    seen.push(request.headers['x-long']);
    request.resume().on('end', () => response.end());
  });
  const port = await listen(server);
  const url = `https://127.0.0.1:${port}/`;
  const harness = await run({ headers: { 'x-long': long }, requests: [{ url }, { url, method: 'POST', text: 'ü' }] }, port);
  expect([harness.errors(), seen]).toEqual([[], [long, long]]);
});

it('uses cleartext HTTP/2 with prior knowledge', async () => {
  const port = await listen(createPlainServer((_, response) => void response.end('ok')));
  const harness = await run({ http2: 'prior-knowledge', requests: [{ url: `http://127.0.0.1:${port}/`, repeat: 3 }] }, port);
  expect([harness.errors(), counterOf(harness.metric('http_reqs'))]).toEqual([[], 3]);
});

it('opens a new connection after GOAWAY, and reports a canceled request', async () => {
  const server = createSecureServer(pair, (request, response) => {
    const { session } = request.stream;
    if (request.url === '/cancelled') return request.stream.close(8);
    response.end('ok', () => setImmediate(() => session?.destroyed || session?.goaway(0)));
  });
  const port = await listen(server);
  const url = `https://127.0.0.1:${port}`;
  const harness = await run(
    { onFailure: 'continue', requests: [{ url: `${url}/`, repeat: 3, think: '20ms' }, { url: `${url}/cancelled` }] },
    port,
  );
  expect(harness.errors().map(({ cause, example }) => [cause, example.replace(/:\d+/g, '')])).toEqual([
    ['reset', 'GET https://127.0.0.1/cancelled at 127.0.0.1: the target canceled the request (cancel)'],
  ]);
  expect(trendOf(harness.metric('http_req_connecting')).count).toBe(4);
});

it('retries over HTTP/1.1 after HTTP_1_1_REQUIRED', async () => {
  const versions: string[] = [];
  const server = createSecureServer({ ...pair, allowHTTP1: true }, (request, response) => {
    versions.push(request.httpVersion);
    if (request.httpVersion === '2.0' && request.url === '/old') return request.stream.close(13);
    response.end('ok');
  });
  const port = await listen(server);
  const url = `https://127.0.0.1:${port}`;
  const harness = await run({ requests: [{ url: `${url}/` }, { url: `${url}/old` }, { url: `${url}/` }] }, port);
  expect(harness.errors()).toEqual([]);
  expect(versions).toEqual(['2.0', '2.0', '1.1', '1.1']);
});

/** Starts a server that responds to the requests on each connection with the given hex-encoded frames, and counts the requests. */
async function startScriptedServer(responses: readonly string[]): Promise<{ readonly port: number; readonly asked: () => number }> {
  let requests = 0;
  const server = createSocketServer((socket) => {
    let turn = 0;
    socket.on('data', (bytes) => {
      // A SETTINGS acknowledgment is nine bytes long.
      if (bytes.length <= 9) return;
      requests++;
      socket.write(Buffer.from(responses[turn++] ?? '', 'hex'));
    });
    socket.on('error', () => {});
    cleanups.push(() => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => server.close());
  return { port: (server.address() as AddressInfo).port, asked: () => requests };
}
const settings = '000000040000000000';
const okResponse = '00000101050000000188';

it('abandons a connection that the server keeps open after GOAWAY', async () => {
  const goaway = '0000080700000000000000000100000000';
  const { port, asked: requests } = await startScriptedServer([settings + okResponse + goaway]);
  const request = { url: `http://127.0.0.1:${port}/`, repeat: 3, think: '20ms', timeout: '5s' };
  const harness = await run({ http2: 'prior-knowledge', requests: [request] }, port);
  expect([harness.errors(), counterOf(harness.metric('http_reqs')), requests()]).toEqual([[], 3, 3]);
});

it('does not resend a request when the server closes without GOAWAY', async () => {
  const requests: string[] = [];
  let latest: Socket | null = null;
  const server = createPlainServer((request, response) => {
    requests.push(request.url);
    if (requests.length === 2) latest?.destroy();
    else response.end('ok');
  });
  server.on('connection', (socket: Socket) => {
    latest = socket;
  });
  const port = await listen(server);
  const call = { url: `http://127.0.0.1:${port}/`, method: 'POST', repeat: 2, think: '20ms' };
  const harness = await run({ http2: 'prior-knowledge', requests: [call] }, port);
  expect([harness.errors().map(({ cause }) => cause), requests.length]).toEqual([['reset'], 2]);
});

it('does not resend a request after a malformed response', async () => {
  const dataWithoutHead = '00000100000000000378';
  const { port, asked: requests } = await startScriptedServer([settings + okResponse, dataWithoutHead]);
  const harness = await run({ http2: 'prior-knowledge', requests: [{ url: `http://127.0.0.1:${port}/`, repeat: 2, think: '20ms' }] }, port);
  expect([harness.errors().map(({ cause }) => cause), requests()]).toEqual([['garbage'], 2]);
});

it('reports a server that only speaks HTTP/1', async () => {
  const { createServer } = await import('node:http');
  const server = createServer((_, response) => void response.end('ok'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => server.close());
  const { port } = server.address() as AddressInfo;
  const harness = await run({ http2: 'prior-knowledge', requests: [{ url: `http://127.0.0.1:${port}/` }] }, port);
  expect(harness.errors().map(({ cause }) => cause)).toEqual(['garbage']);
  expect(harness.errors()[0]?.example).toContain('is this HTTP/2?');
});

it('uses one HTTP/2 connection for each request without keep-alive', async () => {
  let sessions = 0;
  const server = createSecureServer(pair, (_, response) => response.end()).on('session', () => sessions++);
  const port = await listen(server);
  const harness = await run(
    { keepAlive: false, repeat: 2, requests: [{ url: `https://127.0.0.1:${port}/`, forEach: 3, concurrency: 3 }] },
    port,
  );
  expect([rateOf(harness.metric('http_req_failed')), sessions]).toMatchObject([{ pass: 0, total: 6 }, 6]);
});

it('resends requests for as long as the server retires connections, and counts each request once', async () => {
  const server = createSocketServer((socket) => {
    const response = frame(FRAME.headers, FLAG.endHeaders | FLAG.endStream, 1, Buffer.from([0x88]));
    const goaway = frame(FRAME.goaway, 0, 0, Buffer.concat([uint32(1), uint32(0)]));
    socket
      .on('error', () => {})
      .once('data', () => socket.write(Buffer.concat([frame(FRAME.settings, 0, 0, Buffer.alloc(0)), goaway, response])));
  });
  const port = await listen(server as never);
  const harness = await run(
    { http2: 'prior-knowledge', requests: [{ url: `http://127.0.0.1:${port}/`, forEach: 10, concurrency: 10 }] },
    port,
  );
  expect([rateOf(harness.metric('http_req_failed')), counterOf(harness.metric('http_reqs_resent'))]).toMatchObject([
    { pass: 0, total: 10 },
    9,
  ]);
});
