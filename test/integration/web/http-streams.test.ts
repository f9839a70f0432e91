// Tests streamed responses against Node's HTTP/1.1 and HTTP/2 servers.

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { constants, createBrotliCompress, createDeflate, createGzip, createZstdCompress, gzipSync } from 'node:zlib';
import { afterEach, expect, it } from 'vitest';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});

type Handler = (request: IncomingMessage, response: ServerResponse) => void;
const SSE = { 'content-type': 'text/event-stream' };
const COMPRESSORS = { gzip: createGzip, deflate: createDeflate, br: createBrotliCompress, zstd: createZstdCompress };

async function run(handler: Handler, requests: object[], isHttp2 = false): Promise<WorkerHarness> {
  const server = isHttp2 ? createHttp2Server(handler as never) : createServer(handler);
  server.on('connection', (socket: Socket) => cleanups.push(() => socket.destroy()));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const behavior = { baseUrl: `http://${target}`, repeat: 1, onFailure: 'continue', retryDelay: '1ms', requests };
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const groups = { users: { type: 'http', load, behavior: { ...behavior, ...(isHttp2 && { http2: 'prior-knowledge' }) } } };
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'lab', groups }), targets: [target] });
  cleanups.push(harness.close, () => server.close());
  await harness.runAll();
  return harness;
}

it.each([false, true])('reads events in every encoding before the body ends (HTTP/2: %s)', async (isHttp2) => {
  const reported: string[] = [];
  const codings = ['identity', ...Object.keys(COMPRESSORS)];
  const stream = {
    when: { event: 'token' },
    until: { equals: '[DONE]' },
    checks: [{ name: 'has text', json: '$.text' }],
    captures: { last: '$.text', id: { header: 'id' }, tokens: '$.usage' },
  };
  const harness = await run(
    ({ url = '' }, response) => {
      const [, route, coding = ''] = url.split('/');
      if (route === 'report') return void response.end(String(reported.push(url)));
      if (route === 'moved') return void response.writeHead(307, { location: `/chat/${coding}` }).end('moved');
      response.writeHead(200, { ...SSE, 'content-encoding': coding });
      const flush = coding === 'br' || coding === 'zstd' ? 1 : constants.Z_SYNC_FLUSH;
      const compressor = COMPRESSORS[coding as 'gzip']?.({ flush });
      compressor?.pipe(response);
      const text = `event: token\ndata: {"text":"é"}\n\nevent: token\nid: 2\ndata: {"text":"${coding}"}\n\ndata: {"usage":2}\n\ndata: [DONE]\n\n`;
      for (const byte of Buffer.from(text)) (compressor ?? response).write(Buffer.of(byte));
    },
    codings.flatMap((coding) => [
      { name: 'chat', url: `/moved/${coding}`, stream },
      { url: '/report/${captured.last}/${captured.id}/${captured.tokens}' },
    ]),
    isHttp2,
  );
  expect(harness.errors()).toEqual([]);
  expect(reported).toEqual(codings.map((coding) => `/report/${coding}/2/2`));
  expect(counterOf(harness.metric('http_stream_events', { name: 'chat' }))).toBe(10);
  expect(trendOf(harness.metric('http_stream_first_event', { name: 'chat' })).count).toBe(5);
  expect(trendOf(harness.metric('http_stream_gap', { name: 'chat' })).count).toBe(5);
  expect(rateOf(harness.metric('checks', { check: 'has text' }))).toMatchObject({ pass: 5, total: 5 });
  expect(rateOf(harness.metric('http_req_failed', { name: 'chat' }))).toMatchObject({ pass: 0, total: 5 });
});

it.each([false, true])('reads NDJSON to a count or to its end, and reports the event that fails a check (HTTP/2: %s)', async (isHttp2) => {
  const harness = await run(
    ({ url }, response) => {
      if (url === '/all') response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('{"n":1}\n{"error":"busy"}\n{"n":3}'));
      else response.write('1\n2\n3\n');
    },
    [
      { name: 'two', url: '/two', stream: { format: 'lines', count: 2 } },
      { name: 'all', url: '/all', stream: { format: 'lines', checks: [{ name: 'n', json: '$.n' }] } },
    ],
    isHttp2,
  );
  expect(harness.errors()).toMatchObject([{ cause: 'check-failed:n', example: 'all sent the event: {"error":"busy"}' }]);
  expect(['all', 'two'].map((name) => counterOf(harness.metric('http_stream_events', { name })))).toEqual([3, 2]);
});

const TOKENS = { when: { json: '$.text' }, until: { equals: 'z' } };
const GZIP = { ...SSE, 'content-encoding': 'gzip' };
it.each<[string, string, object, (response: ServerResponse) => void]>([
  [
    'stream-truncated',
    'after 1 event, before the event of `until`',
    { until: { equals: 'z' } },
    (to) => to.writeHead(200, SSE).end('data: a\n\n'),
  ],
  ['stream-truncated', 'within an event', {}, (to) => to.writeHead(200, SSE).end('data: a\n\ndata: b')],
  ['stream-truncated', 'without an event', {}, (to) => to.writeHead(200, SSE).end(': nothing\n\n')],
  ['stream-truncated', 'gzip', {}, (to) => to.writeHead(200, GZIP).end(gzipSync('data: a\n\n').subarray(0, -4))],
  ['stream-invalid', 'gzip', {}, (to) => to.writeHead(200, GZIP).end('data: a\n\n')],
  ['stream-invalid', 'text/html', {}, (to) => to.writeHead(200, { 'content-type': 'text/html' }).end('<p>')],
  ['stream-invalid', '4 MiB', {}, (to) => to.writeHead(200, SSE).write(`data: ${'x'.repeat(5 << 20)}`)],
  ['stream-error', 'sent an error: busy', {}, (to) => to.writeHead(200, SSE).end('data: a\n\nevent: error\ndata: busy\n\n')],
  [
    'stream-error',
    '{"error":1}',
    { ...TOKENS, failWhen: { json: '$.error' } },
    (to) => to.writeHead(200, SSE).end('data: {"text":1}\n\ndata: {"error":1}\n\ndata: z\n\n'),
  ],
  ['stream-truncated', 'before any counted event', TOKENS, (to) => to.writeHead(200, SSE).end('data: {"error":1}\n\ndata: z\n\n')],
  [
    'stream-truncated',
    'before any counted event',
    { until: TOKENS.until, checks: [{ json: '$.text' }] },
    (to) => to.writeHead(200, SSE).end('data: z\n\n'),
  ],
  ['reset', 'GET /', {}, (to) => to.writeHead(200, SSE).write('data: a\n\n', () => to.destroy())],
  ['status-503', 'overloaded', {}, (to) => to.writeHead(503).end('overloaded')],
])('counts %s (%s) against the target', async (cause, example, stream, respond) => {
  const harness = await run((_, response) => respond(response), [{ url: '/', stream }]);
  expect(harness.errors()).toMatchObject([{ side: 'target', cause, count: 1, example: expect.stringContaining(example) }]);
  expect(rateOf(harness.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 1 });
});

it('accepts an error event that the scenario waits for', async () => {
  const stream = { until: { event: 'error' } };
  const harness = await run((_, response) => response.writeHead(200, SSE).end('event: error\ndata: a\n\n'), [{ url: '/', stream }]);
  expect([harness.errors(), counterOf(harness.metric('http_stream_events'))]).toEqual([[], 1]);
});

it('reports the checks of a stream that breaks off', async () => {
  const stream = { ...TOKENS, checks: [{ name: 'text', json: '$.text', equals: 'a' }] };
  const harness = await run((_, response) => response.writeHead(200, SSE).end('data: {"text":"b"}\n\n'), [{ url: '/', stream }]);
  expect(harness.errors().map(({ cause }) => cause)).toEqual(expect.arrayContaining(['stream-truncated', 'check-failed:text']));
  expect(rateOf(harness.metric('checks'))).toMatchObject({ pass: 0, total: 1 });
});

it('refuses a check of the whole body of a stream', async () => {
  await expect(run(() => {}, [{ url: '/', stream: {}, checks: [{ json: '$.a' }] }])).rejects.toThrow('a stream does not keep');
});
