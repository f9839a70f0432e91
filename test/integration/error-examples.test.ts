// Errors from the real clients, through the recorder and the window format, to the diagnosis and the example that a
// report shows. Each diagnosis is also made with the example replaced, which proves that it comes from the fields.

import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliCompressSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import type { EndpointType } from '../../node/api/endpoint.ts';
import { diagnoseError } from '../../node/results/explain/errors/diagnosis.ts';
import { loadEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { createStatistics } from '../../node/stats/stats.ts';
import type { ErrorCount } from '../../node/stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../node/stats/window-codec.ts';
import { freePort } from '../../tools/lab/ports.ts';
import { createEndpointHarness } from '../compliance/endpoint-harness.ts';
import { makeWindow } from '../support/results/windows.ts';

const types = await loadEndpointTypes();

/** Returns HOST:PORT. */
async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.on('connection', (socket) => onTestFinished(() => void socket.destroy()));
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
const serve = (listener: RequestListener): Promise<string> => listen(createServer(listener));
const respondWith = (status: number, body: string | Buffer, headers = {}): Promise<string> =>
  serve((_request, response) => response.writeHead(status, headers).end(body));

/** The first error of one endpoint, as a coordinator reads it from a window. */
async function firstError(type: string, behavior: object): Promise<ErrorCount> {
  const endpointType = types.get(type) as EndpointType<unknown>;
  const harness = await createEndpointHarness(endpointType, endpointType.options.parse(behavior), ['127.0.0.1:*']);
  const running = harness.run(500);
  await vi.waitFor(() => expect(harness.errors, harness.broken.join()).not.toEqual([]), { timeout: 20_000, interval: 10 });
  running.abort('now');
  await running.ended;
  await harness.close();
  const statistics = createStatistics();
  for (const { cause, example, fields } of harness.errors) statistics.error('target', 'g', cause, example, fields);
  const window = decodeWindow(encodeWindow(makeWindow({ number: 1, errors: statistics.snapshot().errors })));
  if (!window.ok) throw new Error(window.problems[0]?.message);
  return window.value.errors[0] as ErrorCount;
}

const http = (url: string, request: object = {}, behavior: object = {}): Promise<ErrorCount> =>
  firstError('http', { think: '50ms', requests: [{ name: 'home', url, ...request }], ...behavior });
const whep = (address: string): Promise<ErrorCount> =>
  firstError('webrtc', { whep: { url: `http://${address}/whep` }, subscribe: { only: 'audio' } });

describe('the diagnosis', () => {
  it.each<[string, (address: string) => Promise<ErrorCount>]>([
    ['http', (address) => http(`http://${address}/`)],
    ['websocket', (address) => firstError('websocket', { url: `ws://${address}/` })],
    ['hls', (address) => firstError('hls', { url: `http://${address}/live.m3u8` })],
    ['webrtc', whep],
    ['h323', (address) => firstError('h323', { server: `h323:${address}`, call: 'echo' })],
  ])('of a closed port names the address: %s', async (_type, run) => {
    const address = `127.0.0.1:${await freePort()}`;
    const error = await run(address);
    expect(error.fields).toMatchObject({ code: 'ECONNREFUSED' });
    expect(diagnoseError(error)).toMatchObject({ text: 'connection refused', address, isNoResponse: true });
  });

  it('of a hung HTTP server names the request', async () => {
    const address = await serve(() => {});
    const error = await http(`http://${address}/`, { timeout: '1s' });
    expect(error.fields).toMatchObject({ request: 'home' });
    expect(diagnoseError(error)).toMatchObject({
      text: 'request timed out',
      address,
      unresponsiveHint: expect.stringContaining('hung'),
    });
  });

  it('distinguishes a port without TLS from a certificate problem', async () => {
    const diagnosis = diagnoseError(await http(`https://${await respondWith(200, '')}/`));
    expect(diagnosis.text).toMatch(/^the port does not use TLS \(.+\)$/);
  });

  it('of a gatekeeper that does not respond mentions UDP', async () => {
    const socket = createSocket('udp4');
    await once(socket.bind(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void socket.close());
    const address = `127.0.0.1:${socket.address().port}`;
    const error = await firstError('h323', { server: `h323:${address}`, call: 'echo', register: {}, timeouts: { ras: '100ms' } });
    expect(diagnoseError(error)).toMatchObject({ address, hint: expect.stringContaining('UDP') });
  });

  it('of a 404 suggests the WHEP path only for a WebRTC offer', async () => {
    const address = await respondWith(404, 'no such stream');
    const error = await whep(address);
    expect([error.example, diagnoseError(error).hint]).toEqual([
      'offer returned 404: no such stream',
      expect.stringContaining('/NAME/whep'),
    ]);
    expect(diagnoseError(await http(`http://${address}/`, { name: 'offer' })).hint).not.toContain('whep');
  });
});

describe.each([
  ['the thin WebSocket client', {}],
  ['the ws package', { compression: true }],
])('%s', (_name, client) => {
  it('reports a handshake without a response', async () => {
    const address = await listen(createServer().on('upgrade', () => {}));
    const error = await firstError('websocket', { url: `ws://${address}/`, connectTimeout: '1s', ...client });
    expect(diagnoseError(error)).toMatchObject({ text: 'no response to the WebSocket handshake', address });
  });

  it.each<[string, RequestListener, string]>([
    ['with its headers', (request, response) => response.writeHead(400).end(`bad ${request.url}`), ': bad /?token=...'],
    [
      'after its headers',
      (_request, response) => {
        response.writeHead(400, { 'content-length': 4 }).flushHeaders();
        setImmediate(() => setImmediate(() => response.end('late')));
      },
      ': late',
    ],
    ['never', (_request, response) => response.writeHead(400).flushHeaders(), ''],
  ])('shows a rejected handshake whose body arrives %s', async (_when, listener, body) => {
    const error = await firstError('websocket', { url: `ws://${await serve(listener)}/?token=s3cr3t-value`, ...client });
    expect(error.example).toBe(`the WebSocket handshake returned 400${body}`);
    expect(diagnoseError(error).hint).toContain('protocol: socket.io');
  });

  it('reports what arrived instead of the welcome message', async () => {
    const server = createServer();
    new WebSocketServer({ server }).on('connection', (socket) => {
      for (const message of ['hello', '{"type":"denied","token":"abc"}']) socket.send(message);
    });
    const behavior = { joinedWhen: { json: '$.type', equals: 'welcome' }, joinTimeout: '1s', ...client };
    expect((await firstError('websocket', { url: `ws://${await listen(server)}/`, ...behavior })).example).toBe(
      'not joined within 1000 ms; the last of 2 messages was: {"type":"denied","token":"..."}',
    );
  });
});

describe('the example of an unexpected status', () => {
  const MESSAGE = 'field "sku" is required';

  it.each<[string, number, string | Buffer, object, string]>([
    ['text', 422, MESSAGE, {}, `: ${MESSAGE}`],
    ['no body', 503, '', {}, ''],
    ['control codes', 500, 'a\r\n\tb\u001b[2Jc', {}, ': a b\ufffd[2Jc'],
    ['Latin-1', 400, Buffer.from('ungültig', 'latin1'), { 'content-type': 'text/plain; charset=iso-8859-1' }, ': ungültig'],
    ['bytes', 500, Buffer.alloc(300, 0x80), {}, ': (binary data)'],
    ['a long text', 500, 'x '.repeat(50_000), {}, `: ${'x '.repeat(80)}...`],
  ])('shows %s', async (_name, status, body, headers, expectedSuffix) => {
    expect((await http(`http://${await respondWith(status, body, headers)}/`)).example).toBe(`home returned ${status}${expectedSuffix}`);
  });

  it.each([
    ['gzip', gzipSync],
    ['br', brotliCompressSync],
  ])('shows the start of a long body in %s', async (coding, compress) => {
    const body = compress(`${MESSAGE} ${randomBytes(20_000).toString('hex')}`);
    expect((await http(`http://${await respondWith(422, body, { 'content-encoding': coding })}/`)).example).toContain(MESSAGE);
  });

  it('shows a body in zstd, and that of a 200 that was not expected', async () => {
    const address = await respondWith(200, zstdCompressSync(MESSAGE), { 'content-encoding': 'zstd' });
    expect((await http(`http://${address}/`, { expect: 201 })).example).toBe(`home returned 200: ${MESSAGE}`);
  });

  it('shows the body for an HLS playlist', async () => {
    const error = await firstError('hls', { url: `http://${await respondWith(403, 'link expired')}/live.m3u8` });
    expect(error.example).toBe('playlist /live.m3u8 returned 403: link expired');
  });

  it('masks credentials in a 200 that is not a playlist', async () => {
    const error = await firstError('hls', { url: `http://${await respondWith(200, '{"token":"4dd8468b"}')}/live.m3u8` });
    expect(error.example).toContain(JSON.stringify('{"token":"..."}'));
  });

  it('masks the credentials that the request sent, wherever the response repeats them', async () => {
    const address = await serve(async (request, response) => {
      const { password, user } = JSON.parse(Buffer.concat(await request.toArray()).toString());
      const { authorization = '', 'x-api-key': key, cookie = '' } = request.headers;
      if (request.url === '/login') return void response.writeHead(200, { 'set-cookie': 'sid=from-the-jar' }).end();
      response.writeHead(422).end([user, password, authorization.slice(7), key, cookie.slice(4), request.url?.slice(6)].join(' | '));
    });
    const call = { method: 'POST', json: { user: 'annabel', password: 'pa"ss word' }, headers: { 'x-api-key': 'header-value' } };
    const before = [{ ...call, url: `http://${address}/login` }];
    const error = await http(`http://${address}/?sig=query-value`, { ...call, auth: { bearer: 'opaque-value' } }, { before });
    expect(error.example).toBe('home returned 422: annabel | ... | ... | ... | ... | ...');
  });

  it('masks a live token when a capture looks in the wrong place', async () => {
    const error = await http(`http://${await respondWith(200, '{"token":"YW5u.4dd8468b"}')}/`, { captures: { t: { json: '$.tokn' } } });
    expect(error.example).toMatch(/returned 200: \{"token":"\.\.\."\}$/);
  });
});
