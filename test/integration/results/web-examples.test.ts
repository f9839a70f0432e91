// Tests the examples of the web endpoint types. The log of nginx is the reference for identifiers and addresses.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Server as SocketIoServer } from 'socket.io';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import type { Example, ExampleMessage } from '../../../node/stats/examples/example-types.ts';
import { exchangesOf } from '../../../node/stats/examples/har.ts';
import { type RequestIdServer, startRequestIdServer } from '../../../tools/bench/shared/request-id-nginx.ts';
import { needs } from '../../support/prerequisites.ts';
import { hasErrors, startWorkerHarness, type WorkerCondition } from '../../support/swarm/worker-harness.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-examples-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function run(
  type: string,
  behavior: object,
  { impairment, ...settings }: Record<string, unknown> = {},
  isDone: WorkerCondition = hasErrors(1),
) {
  const groups = { users: { type, behavior, impairment, load: { endpoints: 1, shape: [{ step: '100%', for: '50s' }] } } };
  const scenario = JSON.stringify({
    name: 'web',
    targets: { any: '127.0.0.1:*' },
    traceContext: { sampling: '100%' },
    ...settings,
    groups,
  });
  const harness = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'], scenarioFolder: folder });
  onTestFinished(harness.close);
  await harness.runUntil(isDone);
  const exampleOf = async (kind: Example['reason']['kind']): Promise<Example> => {
    const isWanted = ({ reason }: Example): boolean => reason.kind === kind;
    return (await harness.waitForMessage('examples', ({ examples }) => examples.some(isWanted))).examples.find(isWanted)!;
  };
  return { harness, exampleOf, failed: await exampleOf('error') };
}

const idOf = ({ identifiers }: Example, wanted: string) => identifiers.find(({ kind }) => kind === wanted)?.value;
const messagesOf = ({ events }: Example): ExampleMessage[] => events.filter((event) => event.kind === 'message');

const clientOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress}:${remotePort}`;

function scriptOf(name: string, body: string): object {
  writeFileSync(join(folder, name), `export default async (user) => { ${body} };`);
  return { file: name };
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

const need = needs('nginx');

describe.skipIf(need.isMissing)(need.title('against nginx'), () => {
  let nginx: RequestIdServer;
  let url: string;
  beforeAll(async () => {
    nginx = await startRequestIdServer(folder);
    url = `http://${nginx.plain}`;
  });
  afterAll(() => nginx?.stop());

  /** nginx logs a request after its response, but before it serves the next one. */
  const readLog = () => fetch(url, { method: 'HEAD' }).then(nginx.requests);
  const loggedFor = async (example: Example) => (await readLog()).find(({ id }) => id === idOf(example, 'requestId'));
  const socket = (options: object = {}) => ({ url: `ws://${nginx.plain}/fail`, before: [{ url }], ...options });

  it.each([
    ['1.1', 'http'],
    ['1.1', 'https'],
    ['2', 'https'],
  ])('shows a journey over HTTP/%s and %s', async (version, transport) => {
    const remote = transport === 'http' ? nginx.plain : nginx.secure;
    const baseUrl = `${transport}://${remote}`;
    const requests = [{ url: '/first' }, { url: '/fail', method: 'POST', text: 'order' }];
    const { failed, exampleOf } = await run('http', { baseUrl, insecureTls: true, http2: version === '2', repeat: 1, requests });
    const logged = await loggedFor(failed);
    expect(logged?.path).toBe('/fail');
    expect(failed.addresses).toEqual([{ role: 'request', transport, local: logged?.client, remote }]);
    expect(messagesOf(failed).map(({ summary, bodyBytes, body }) => [summary, bodyBytes, body])).toEqual([
      [`GET ${baseUrl}/first`, undefined, undefined],
      [`HTTP/${version} 200 OK`, 37, undefined],
      [`POST ${baseUrl}/fail`, 5, undefined],
      [`HTTP/${version} 503 Service Unavailable`, 37, undefined],
    ]);
    const { total = 0, ...phases } = messagesOf(failed)[1]?.timingsMs ?? {};
    expect(Object.keys(phases)).toEqual(['connecting', ...(transport === 'https' ? ['tls'] : []), 'waiting', 'receiving']);
    expect(Object.values(phases).reduce((sum, ms) => sum + ms)).toBeCloseTo(total, 0);
    const slow = await exampleOf('slow');
    expect(slow.reason).toMatchObject({ request: expect.stringContaining((await loggedFor(slow))!.path) });
  });

  it.each<[string, string, () => object]>([
    ['parallel requests', 'http', () => ({ requests: [{ parallel: [{ url: `${url}/fail` }, { url }, { url }] }] })],
    ['a playlist', 'hls', () => ({ url: `${url}/fail`, before: [{ url }] })],
    ['a handshake', 'websocket', socket],
    ['a compressed handshake', 'websocket', () => socket({ compression: true })],
    ['SockJS', 'websocket', () => socket({ url: `${url}/fail`, protocol: 'sockjs' })],
    ['Socket.IO polling', 'websocket', () => socket({ protocol: 'socket.io', transports: ['polling'] })],
    ['a viewer', 'viewer', () => ({ stream: { url: `${url}/fail` }, socket: { url: socket().url } })],
    ["a script's request", 'script', () => scriptOf('fetch.js', `await user.fetch('${url}/fail');`)],
    ["a script's socket", 'script', () => scriptOf('socket.js', `await user.fetch('${url}'); await user.websocket('${url}/fail');`)],
  ])('identifies only the request that failed, for %s', async (_, type, behaviorOf) => {
    const { failed } = await run(type, behaviorOf());
    const logged = await loggedFor(failed);
    expect(logged?.path).toMatch(/^\/fail/);
    expect(failed.identifiers.map(({ value }) => value)).toEqual([logged?.traceparent.slice(3, 35), logged?.id]);
    expect(failed.reason).toMatchObject({ text: expect.stringContaining(`busy ${logged?.id}`) });
    expect(failed.addresses[0]).toMatchObject({ local: logged?.client, remote: nginx.plain });
    expect(exchangesOf(failed).map(({ response }) => response?.summary)).toContain('HTTP/1.1 503 Service Unavailable');
  });

  it.each([
    ['wss', false],
    ['ws', true],
    ['wss', true],
  ])('has the local address over %s (impaired: %s)', async (scheme, isImpaired) => {
    const host = scheme === 'wss' ? nginx.secure : nginx.plain;
    const impairment = isImpaired ? [{ name: 'far', percentage: '100%', delay: '5ms' }] : undefined;
    const { failed } = await run('websocket', { url: `${scheme}://${host}/fail`, insecureTls: true }, { impairment });
    expect(failed.addresses[0]?.local).toBe((await loggedFor(failed))!.client);
  });

  const browser = needs('chromium');

  it.skipIf(browser.isMissing)(browser.title("identifies a browser's failed request"), { timeout: 60_000 }, async () => {
    const { failed } = await run('browser', { url: `${url}/fail?code=1` });
    expect((await loggedFor(failed))?.path).toBe('/fail');
    expect(messagesOf(failed).map(({ summary }) => summary)).toEqual([`GET ${url}/fail`, 'HTTP 503']);
  });

  const checkOfEarlierResponse = () =>
    `const first = await user.fetch('${url}/a'); await user.fetch('${url}/b'); user.check(first, { no: false });`;

  it.each<[string, string, () => object]>([
    ['a status', 'http', () => ({ requests: [{ url: `${url}/fail` }] })],
    ["a script's status", 'script', () => scriptOf('status.js', `await user.fetch('${url}/fail');`)],
    ["a script's check", 'script', () => scriptOf('check.js', checkOfEarlierResponse())],
  ])('quotes the response of the trace ID when %s fails at a high rate', async (_, type, behaviorOf) => {
    const { harness, failed } = await run(type, behaviorOf(), { traceContext: { sampling: '5%' } }, hasErrors(200));
    const log = await readLog();
    for (const { example, fields } of harness.sent.flatMap((message) => (message.type === 'delta' ? message.errors : [])))
      expect(example).toContain(log.find(({ traceparent }) => traceparent === fields?.traceparent)!.id);
    expect(failed.reason).toMatchObject({ text: expect.stringContaining(idOf(failed, 'requestId')!) });
  });

  it.each([
    [0, true],
    [5, false],
    [11, true],
  ])('keeps the first and last of 12 repetitions, and never gives number %i the ID of another', async (index, isKept) => {
    const body = `await user.fetch('${url}/job'); const polls = []; while (polls.length < 12) polls.push(await user.fetch('${url}/poll'));
      user.check(polls[${index}], { no: false });`;
    const { failed } = await run('script', scriptOf(`poll-${index}.js`, body));
    expect(exchangesOf(failed).map((exchange) => exchange.url)).toEqual([`${url}/job`, `${url}/poll`, `${url}/poll`]);
    expect(failed.omittedEvents).toBe(20);
    expect(idOf(failed, 'requestId')).toBe(isKept ? /fine (\w+)/.exec(JSON.stringify(failed.reason))![1] : undefined);
  });

  describe('after 150 requests without a pause', () => {
    const pathsFrom = (first: number, length: number) => Array.from({ length }, (_, index) => `/${first + index}`);
    const pathsOf = (example: Example) => exchangesOf(example).map((exchange) => new URL(exchange.url).pathname);
    const runLoop = ({ step = {}, behavior = {}, settings = {} }) => {
      const requests = [...pathsFrom(0, 150), '/fail'].map((path, index) => ({ url: url + path, name: 'get', ...(index === 75 && step) }));
      return run('http', { repeat: 1, requests, ...behavior }, settings);
    };

    it('shows the failed request, and marks the gap before it', async () => {
      const { failed } = await runLoop({});
      expect(pathsOf(failed)).toEqual([...pathsFrom(92, 8), '/fail']);
      expect(failed.events.at(-4)).toMatchObject({ kind: 'state', text: '50 requests not kept' });
      expect(failed.omittedEvents).toBe(2 * (151 - 9));
      expect(await loggedFor(failed)).toMatchObject({ path: '/fail', client: failed.addresses[0]?.local });
    });

    it('shows the response that led to a retry', async () => {
      const { failed } = await runLoop({ behavior: { retries: 1 } });
      expect(pathsOf(failed)).toEqual([...pathsFrom(94, 6), '/fail', '/fail']);
      expect(failed.omittedEvents).toBe(2 * (152 - 8));
    });

    it.each([
      ['a think time', { step: { think: '1ms' } }],
      ['a POST', { step: { method: 'POST' } }],
      ['a capture', { step: { captures: { id: { header: 'x-request-id' } } } }],
      ['cookies', { behavior: { cookies: true } }],
      ['bodies', { settings: { examples: { bodies: true } } }],
    ])('keeps the latest requests of a journey with %s', async (_, variant) => {
      expect(pathsOf((await runLoop(variant)).failed)).toEqual([...pathsFrom(143, 7), '/fail']);
    });
  });

  it('keeps the latest requests, with their own IDs and on request their bodies', async () => {
    const requests = [
      ...Array.from({ length: 10 }, (_, index) => ({ url: `${url}/${index}` })),
      { url: `${url}/fail`, method: 'POST', text: 'order', headers: { 'X-Correlation-ID': 'order-17' } },
    ];
    const { failed } = await run('http', { repeat: 1, requests }, { examples: { bodies: true } });
    expect([messagesOf(failed).length, failed.omittedEvents]).toEqual([16, 6]);
    expect(
      messagesOf(failed)
        .slice(-3)
        .map(({ body }) => body?.slice(0, 5)),
    ).toEqual(['fine ', 'order', 'busy ']);
    expect(failed.identifiers).toContainEqual({ kind: 'requestId', value: 'order-17' });
  });
});

describe.each([false, true])('a WebSocket (compression: %s)', (compression) => {
  it('has the trace ID of a handshake that times out', async () => {
    const server = createServer();
    const upgrade = once(server, 'upgrade');
    const { harness, failed } = await run('websocket', { url: await listen(server), compression, connectTimeout: '1s' });
    const [{ headers }, socket] = await upgrade;
    expect(failed.addresses[0]?.local).toBe(clientOf(socket));
    socket.destroy();
    expect(harness.errors()).toMatchObject([{ cause: 'connect-timeout', fields: { traceparent: headers.traceparent } }]);
    expect(idOf(failed, 'traceId')).toBe(headers.traceparent.slice(3, 35));
  });

  it('has the local address of a connection that was reset', async () => {
    const server = createServer();
    let client = '';
    new WebSocketServer({ server }).on('connection', (webSocket, { socket }) => {
      client = clientOf(socket);
      webSocket.on('message', () => socket.resetAndDestroy());
    });
    const { failed } = await run('websocket', { url: await listen(server), compression, onOpen: [{ text: 'hello' }] });
    expect(failed.addresses[0]?.local).toBe(client);
  });

  it('shows the handshake and the last messages of a connection that is lost', async () => {
    const server = createServer();
    const sockets = new WebSocketServer({ server }).on('headers', (headers) => headers.push('X-Request-ID: upgrade-1'));
    sockets.on('connection', (socket) => socket.on('message', () => socket.send('goodbye', () => socket.close(1011))));
    const url = await listen(server);
    const { failed } = await run('websocket', { url, compression, onOpen: [{ text: 'hello' }] });
    expect(failed.identifiers).toMatchObject([{ kind: 'traceId' }, { kind: 'requestId', value: 'upgrade-1' }]);
    expect(messagesOf(failed)).toMatchObject([
      { summary: `GET ${url}` },
      { summary: 'HTTP/1.1 101 Switching Protocols' },
      { direction: 'sent', bodyBytes: 5 },
      { direction: 'received', bodyBytes: 7 },
    ]);
  });
});

describe('against a server whose request IDs are its paths', () => {
  async function serve(): Promise<string> {
    const released = Promise.withResolvers<void>();
    const server = createServer(({ url = '' }, response) => {
      response.setHeader('x-request-id', url.slice(0, 5));
      if (url === '/free') released.resolve();
      if (url === '/slow') setTimeout(() => response.writeHead(302, { location: '/last' }).end(), 500);
      else if (url === '/loop') response.writeHead(302, { location: url }).end();
      else if (url === '/feed') response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
      else if (url === '/hang') void released.promise.then(() => response.end());
      else response.writeHead(url.startsWith('/fail') ? 500 : 200).end(`{"token":"MARKER+${randomUUID()}"}`);
    });
    onTestFinished(() => server.closeAllConnections());
    return (await listen(server)).replace('ws', 'http');
  }

  it('identifies the slowest hop of a redirect, and the request of a loop', async () => {
    const requests = [{ url: '/slow' }, { url: '/loop' }];
    const { failed, harness } = await run('http', { baseUrl: await serve(), repeat: 1, requests });
    expect(failed.reason).toMatchObject({ cause: 'redirect-limit', request: 'GET /loop' });
    const isSlow = ({ reason }: Example): boolean => reason.kind === 'slow' && reason.request === 'GET /slow';
    const { examples } = await harness.waitForMessage('examples', (message) => message.examples.some(isSlow));
    expect(idOf(examples.find(isSlow)!, 'requestId')).toBe('/slow');
  });

  it('shows the requests in flight, and identifies the stream of a checked event', async () => {
    const baseUrl = await serve();
    const body = `user.background(() => user.fetch('/hang')); const feed = await user.stream('/feed'); await user.fetch('/last');
      for await (const event of feed) { user.check(event, { no: false }); feed.close(); }
      await user.fetch('/free'); await user.sleep('1m');`;
    const { failed } = await run('script', { baseUrl, ...scriptOf('feed.js', body) });
    expect(idOf(failed, 'requestId')).toBe('/feed');
    expect(Object.fromEntries(exchangesOf(failed).map(({ url, response }) => [url.slice(-4), response?.summary ?? null]))).toEqual({
      hang: null,
      feed: 'HTTP/1.1 200 OK (still receiving)',
      last: 'HTTP/1.1 200 OK',
    });
  });

  it('masks a token that a script sends after the worker has forgotten it', async () => {
    const body = `const tokens = []; while (tokens.length < 1100) tokens.push((await user.fetch('/next')).json().token);
      await user.fetch('/fail/' + encodeURIComponent(tokens[20]), { name: 'use', headers: { 'x-page': tokens[21] } });`;
    const { failed } = await run('script', { baseUrl: await serve(), ...scriptOf('tokens.js', body) });
    expect(messagesOf(failed).at(-2)?.summary).toContain('/fail/***');
    expect(JSON.stringify(failed)).not.toContain('MARKER');
  });
});

it.each([[undefined], [['polling']]])('has both IDs of a Socket.IO session that is lost (transports: %s)', async (transports) => {
  const server = createServer();
  const ids: string[] = [];
  const io = new SocketIoServer(server);
  io.on('connection', (socket) =>
    socket.on('hello', () => {
      ids.push(socket.id, socket.conn.transport.sid);
      if (transports === undefined) socket.disconnect(true);
      else socket.emit('poll again');
    }),
  );
  io.engine.use((_: unknown, __: unknown, next: (error?: Error) => void) => next(ids.length > 0 ? new Error('lost') : undefined));
  onTestFinished(() => void io.engine.close());
  const { failed } = await run('websocket', { url: await listen(server), protocol: 'socket.io', transports, steps: [{ json: ['hello'] }] });
  expect(failed.identifiers.flatMap(({ kind, value }) => (kind === 'sessionId' ? value : []))).toEqual(ids);
  expect(messagesOf(failed)[0]?.summary).toContain(`transport=${transports ?? 'websocket'}`);
});

describe.each([true, false])('a cookie that the target repeats without its name (cookies: %s)', (cookies) => {
  it.each<[string, (count: number) => boolean]>([
    ['an early response', (count) => count === 1],
    ['a response of a tight loop', (count) => count === 120],
    ['each of the latest responses', (count) => count > 142],
    ['the failed response', (count) => count === 150],
  ])('is masked in the error and its example, if it came with %s', async (_, setsCookie) => {
    const values: string[] = [];
    let count = 0;
    const server = createServer((__, response) => {
      if (setsCookie(++count)) {
        values.push(`MARKER-${randomUUID()}`);
        response.setHeader('set-cookie', `sid=${values.at(-1)}`);
      }
      if (count === 150) response.writeHead(500, { 'x-debug': `lost ${values}` }).end(`lost ${values}`);
      else response.end();
    });
    const baseUrl = (await listen(server)).replace('ws:', 'http:');
    const { failed, harness } = await run('http', { baseUrl, cookies, repeat: 75, requests: [{ url: '/a' }, { url: '/b' }] });
    expect(messagesOf(failed).at(-1)?.headers).toContainEqual(['x-debug', expect.stringContaining('lost ***')]);
    expect(JSON.stringify([failed, harness.errors()])).not.toContain('MARKER');
  });
});

it("masks a cookie in the error of a script's check", async () => {
  const server = createServer(({ url }, response) => {
    if (url === '/login') response.setHeader('set-cookie', 'sid=MARKER-0123456789');
    response.end('hello MARKER-0123456789');
  });
  const baseUrl = (await listen(server)).replace('ws:', 'http:');
  const body = "await user.fetch('/login'); user.check(await user.fetch('/me'), { no: false });";
  const { harness } = await run('script', { baseUrl, ...scriptOf('cookie.js', body) });
  expect(harness.errors()[0]?.example).toMatch(/hello (?!MARKER)/);
});

it.each([
  ['sockjs', '/info', ['info']],
  ['sockjs', 'every transport', ['websocket', 'xhr_streaming', 'xhr']],
  ['socket.io', 'polling', ['']],
])('shows the requests of %s if %s hangs', async (protocol, stage, names) => {
  const hanging: { url: string; client: string }[] = [];
  const server = createServer(({ url = '', socket }, response) => {
    if (url.includes('/info') && stage !== '/info') response.end('{"websocket":true}');
    else hanging.push({ url, client: clientOf(socket) });
  });
  const url = `${await listen(server)}chat/`.replace('ws:', 'http:');
  const transports = stage === 'polling' ? ['polling'] : undefined;
  const { failed } = await run('websocket', { url, protocol, transports, connectTimeout: '1s' });
  const urls = exchangesOf(failed).map((exchange) => new URL(exchange.url));
  expect(urls.map(({ pathname }) => pathname.split('/').at(-1))).toEqual(names);
  const last = hanging.find((request) => urls.at(-1)?.href.endsWith(request.url));
  expect(failed.addresses[0]?.local).toBe(last!.client);
});

it.each([
  ['websocket', (url: string) => ({ url, connectTimeout: '1s' })],
  ['websocket', (url: string) => ({ url, connectTimeout: '1s', compression: true })],
  ['http', (url: string) => ({ requests: [{ url: url.replace('ws', 'http'), timeout: '1s' }] })],
])('has the local address of a TLS handshake that hangs (%s, %#)', async (type, behaviorOf) => {
  const clients: string[] = [];
  const server = createTcpServer((socket) => clients.push(clientOf(socket.resume())));
  const { failed } = await run(type, behaviorOf((await listen(server)).replace('ws:', 'wss:')));
  expect(failed.addresses[0]).toMatchObject({ local: clients[0]! });
});

it('never keeps the body of an HLS key', async () => {
  const playlist = '#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXT-X-KEY:METHOD=AES-128,URI="k"\n#EXTINF:1,\na.ts\n#EXT-X-ENDLIST\n';
  const bodies: Record<string, string> = { '/': playlist, '/k': 'MARKER-012345678' };
  const server = createServer(({ url = '' }, response) => response.writeHead(url in bodies ? 200 : 404).end(bodies[url]));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const { failed } = await run('hls', { url }, { examples: { bodies: true } });
  expect(messagesOf(failed)).toContainEqual(expect.objectContaining({ peer: `${url}k`, bodyBytes: 16 }));
  expect(JSON.stringify(failed)).not.toContain('MARKER');
});

it('takes the identifiers that a program gives with its error', async () => {
  const error = { type: 'error', side: 'target', cause: 'reset', endpoint: 0, identifiers: { sessionId: 'room-17' } };
  const lines = [{ type: 'ready' }, error, { type: 'done', endpoint: 0 }].map((message) => JSON.stringify(message));
  writeFileSync(join(folder, 'program.sh'), `echo '${lines.join('\n')}'; while read line; do case $line in *'"exit"'*) exit;; esac; done`);
  const { failed } = await run('exec', { command: ['sh', './program.sh'], targets: ['127.0.0.1:1'] });
  expect(failed.identifiers).toEqual([{ kind: 'sessionId', value: 'room-17' }]);
});
