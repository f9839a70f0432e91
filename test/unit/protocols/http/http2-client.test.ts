// Tests the HTTP/2 client against the frames of RFC 9113, and its retries against Node's server.

import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { HttpClient } from '../../../../node/protocols/http/client.ts';
import { Http2Client } from '../../../../node/protocols/http/codec/http2/client.ts';
import { FrameReader, frame, settingsPayload, uint32 } from '../../../../node/protocols/http/codec/http2/frames.ts';
import { createHttpTransport } from '../../../../node/protocols/http/transport/transport.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const [DATA, HEADERS, RST_STREAM, SETTINGS, PUSH_PROMISE, PING, GOAWAY, WINDOW_UPDATE] = [0, 1, 3, 4, 5, 6, 7, 8];
const [END_STREAM, ACK, END_HEADERS] = [1, 1, 4];
const [MAX_CONCURRENT_STREAMS, INITIAL_WINDOW_SIZE] = [3, 4];
const [INTERNAL_ERROR, REFUSED_STREAM, HTTP_1_1_REQUIRED] = [2, 7, 13];

const literal = (name: string, value: string): Buffer =>
  Buffer.from([0, name.length, ...Buffer.from(name), value.length, ...Buffer.from(value)]);
const head = (status: number, flags = 0): Buffer =>
  frame(HEADERS, END_HEADERS | flags, 1, Buffer.concat([literal(':status', String(status)), literal('content-length', '2')]));
const data = (length: number, flags = END_STREAM): Buffer => frame(DATA, flags, 1, Buffer.alloc(length));
const setting = (id: number, value: number): Buffer => frame(SETTINGS, 0, 0, settingsPayload([[id, value]]));

/** Opens stream 1 on a connection that allows two. */
function open(method = 'GET', body: Buffer[] = []) {
  const sent: { type: number; flags: number; id: number; payload: Buffer }[] = [];
  let reader: FrameReader | undefined;
  const client = new Http2Client(
    (bytes) => reader?.feed(typeof bytes === 'string' ? Buffer.from(bytes, 'latin1') : bytes),
    () => false,
  );
  reader = new FrameReader((type, flags, id, payload) => {
    sent.push({ type, flags, id, payload: Buffer.from(payload) });
    return null;
  });
  const events: unknown[] = [];
  client.feed(setting(MAX_CONCURRENT_STREAMS, 2));
  client.request(
    { method, scheme: 'http', authority: 'a', path: '/', fields: [], body },
    {
      onHead: (status) => events.push(status),
      onData() {},
      onEnd: () => events.push('end'),
      onReset: (_reason, isUnprocessed) => events.push(isUnprocessed ? 'unprocessed' : 'failed'),
      onHttp1Required: () => events.push('http1'),
    },
  );
  return { client, events, sentOf: (type: number) => sent.filter((each) => each.type === type) };
}

it.each<[string, Buffer[], string, number]>([
  ['a whole body', [head(200), data(2)], '200 end', 2],
  ['a short body', [head(200), data(1)], '200 failed', 2],
  ['a long body', [head(200), data(3)], '200 failed', 2],
  ['early hints', [head(103), head(200)], '200', 1],
  ['a 304 with a length', [head(304, END_STREAM)], '304 end', 2],
  ['trailers', [head(200), data(2, 0), frame(HEADERS, END_HEADERS | END_STREAM, 1, literal('a', 'b'))], '200 end', 2],
  ['HTTP_1_1_REQUIRED', [frame(RST_STREAM, 0, 1, uint32(HTTP_1_1_REQUIRED))], 'http1', 2],
  ['GOAWAY before the stream', [frame(GOAWAY, 0, 0, uint32(0, 0))], 'unprocessed', 0],
  ['GOAWAY after the stream', [frame(GOAWAY, 0, 0, uint32(1, 0)), head(200), data(2)], '200 end', 0],
])('reports %s, and counts the free streams', (_title, frames, expected, free) => {
  const { client, events } = open();
  expect([client.feed(Buffer.concat(frames)), events.join(' '), client.availableStreams]).toEqual([null, expected, free]);
});

it.each<[string, Buffer[]]>([
  ['DATA before the response headers', [data(1)]],
  ['never opened', [frame(DATA, 0, 3, Buffer.alloc(1))]],
  ['no valid status', [head(20)]],
  ['informational response ended', [head(103, END_STREAM)]],
  ['second header block', [head(200), head(200)]],
  ['interrupted', [frame(HEADERS, 0, 1, Buffer.alloc(0)), data(1)]],
  ['push is disabled', [frame(PUSH_PROMISE, 0, 1, uint32(2))]],
  ['too large', [setting(INITIAL_WINDOW_SIZE, 2 ** 31)]],
])('fails the connection and its request with "%s"', (problem, frames) => {
  const { client, events } = open();
  expect(client.feed(Buffer.concat(frames))).toContain(problem);
  client.close(problem);
  expect(events.at(-1)).toBe('failed');
});

it('expects no body after HEAD, and acknowledges each PING and SETTINGS once', () => {
  const { client, events, sentOf } = open('HEAD');
  client.feed(Buffer.concat([head(200, END_STREAM), frame(PING, 0, 0, uint32(1, 2)), frame(PING, ACK, 0, uint32(3, 4))]));
  expect([events, sentOf(PING), sentOf(SETTINGS)]).toMatchObject([[200, 'end'], [{ flags: ACK, payload: uint32(1, 2) }], [{ flags: ACK }]]);
});

it('resets a canceled stream, and ignores its response', () => {
  const { client, events, sentOf } = open();
  client.cancel(1);
  expect([client.feed(Buffer.concat([head(200), data(2)])), events, sentOf(RST_STREAM)]).toMatchObject([null, [], [{ id: 1 }]]);
});

it('sends no more than both flow-control windows allow', () => {
  const { client, sentOf } = open('POST', [Buffer.alloc(65_600)]);
  const update = (id: number, bytes: number): Buffer => frame(WINDOW_UPDATE, 0, id, uint32(bytes));
  client.feed(Buffer.concat([update(1, 30), update(0, 10), update(0, 100), setting(INITIAL_WINDOW_SIZE, 65_540), update(1, 100)]));
  expect(sentOf(DATA).map(({ payload }) => payload.length)).toEqual([16_384, 16_384, 16_384, 16_383, 10, 20, 5, 30]);
  expect(sentOf(DATA).findIndex(({ flags }) => flags === END_STREAM)).toBe(7);
});

it('returns the credit of its windows of 6 and 15 MiB when more than half is used', () => {
  const { client, sentOf } = open();
  for (const bytes of [head(200), ...Array<Buffer>(500).fill(data(16_384, 0))]) client.feed(bytes);
  expect(sentOf(WINDOW_UPDATE).map(({ id, payload }) => `${id}: ${payload.readUInt32BE() / 16_384}`)).toEqual([
    '1: 193',
    '1: 193',
    '0: 481',
  ]);
});

it.each([
  [3, REFUSED_STREAM, true, { ended: 'answered', requests: 4, connections: 1 }],
  [4, REFUSED_STREAM, true, { ended: 'failed', requests: 4, connections: 1 }],
  [1, REFUSED_STREAM, false, { ended: 'answered', requests: 2, connections: 2 }],
  [1, INTERNAL_ERROR, true, { ended: 'failed', requests: 1, connections: 1 }],
])('after %i resets with the code %i, and keep-alive %s, a POST has %j', async (resets, code, keepAlive, expected) => {
  const counts = { requests: 0, connections: 0 };
  const server = createServer().on('session', () => counts.connections++);
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => {});
    if (++counts.requests <= resets) stream.close(code);
    else stream.respond({ 'set-cookie': ['a=1', 'b=2'] }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const link = { proxy: null, http2: 'prior-knowledge' } as never;
  const common = { clock: new ManualClock(0), admitTarget() {}, timeoutMs: 60_000, metrics: null };
  const transport = createHttpTransport({ ...common, link, connections: 'per-endpoint', connectionsMax: 1, keepAlive });
  onTestFinished(() => transport.close().then(() => void server.close()));
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const request = { origin, path: '/', method: 'POST', headers: [], body: undefined };
  const client = new HttpClient({ transport, cookies: null, observer: null });
  const { ended, setsCookie, headers } = await client.send(request, 0, { timeoutMs: 1000, redirectsMax: 0, body: 'count' });
  expect({ ended, ...counts }).toEqual(expected);
  expect(setsCookie && headers['set-cookie']).toEqual(ended === 'answered' && ['a=1', 'b=2']);
});
