// Compares our HTTP/2 client with Node's client against Node's server (both of which use nghttp2). The server must
// receive the same requests from both clients, and both must receive the same responses.

import { once } from 'node:events';
import {
  connect,
  createServer,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { monotonicNowMs } from '../../node/adapters/clock.ts';
import { HttpClient } from '../../node/protocols/http/client.ts';
import { loadConnectionSettings } from '../../node/protocols/http/transport/connection-settings.ts';
import { createHttpTransport } from '../../node/protocols/http/transport/transport.ts';
import { createTimers } from '../../node/runtime/worker/timers.ts';
import { cases, fc } from '../support/fast-check.ts';
import { SEED } from '../support/swarm/core-arbitraries.ts';

interface Plan {
  readonly method: string;
  /** Request header fields. */
  readonly fields: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  /** Header table sizes that the server announces before the request. */
  readonly tableSizes: readonly number[];
  readonly isAnnounced: boolean;
  readonly status: number;
  readonly answerFields: Readonly<Record<string, string | string[]>>;
  readonly chunks: readonly string[];
  /** Number of bytes by which content-length exceeds the body, or null to omit the field. */
  readonly excess: number | null;
  readonly trailers: Readonly<Record<string, string>> | null;
  /** Error code of a RST_STREAM frame that replaces the end of the response. */
  readonly reset: number | null;
}

interface ReceivedRequest {
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}
interface ReceivedResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

let plan: Plan;
let serverRequests: ReceivedRequest[] = [];
const sessions = new Set<ServerHttp2Session>();
const server = createServer();
server.on('session', (session) => {
  sessions.add(session);
  session.on('close', () => sessions.delete(session)).on('error', () => {});
});
server.on('stream', async (stream: ServerHttp2Stream, headers) => {
  const { isAnnounced, status, answerFields, chunks, excess, trailers, reset } = plan;
  stream.on('error', () => {});
  let body = '';
  for await (const chunk of stream) body += (chunk as Buffer).toString('latin1');
  serverRequests.push({ headers, body });
  if (isAnnounced) stream.additionalHeaders({ ':status': 103, link: '</style.css>' });
  const length: OutgoingHttpHeaders = excess === null ? {} : { 'content-length': Math.max(0, chunks.join('').length + excess) };
  stream.on('wantTrailers', () => stream.sendTrailers(trailers ?? {}));
  stream.respond({ ':status': status, date: 'now', ...answerFields, ...length }, { waitForTrailers: trailers !== null });
  // The response is one byte, because flow control decides whether a longer one completes before the reset.
  if (reset !== null) return stream.write('.', () => stream.close(reset));
  for (const chunk of chunks) stream.write(chunk);
  stream.end();
});

const clock = createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: () => {} });
const transport = createHttpTransport({
  clock,
  admitTarget: () => {},
  timeoutMs: 5_000,
  link: loadConnectionSettings({ http2: 'prior-knowledge' }, () => Buffer.alloc(0)),
  metrics: null,
  connections: 'shared',
  connectionsMax: 1,
  keepAlive: true,
});
const client = new HttpClient({ transport, cookies: null, observer: null });
let origin = '';
beforeAll(async () => {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  await transport.close();
  for (const session of sessions) session.destroy();
  server.close();
});

/** Sends the request with our client. Returns null on failure. */
async function sendWithOurClient({ method, fields, body }: Plan): Promise<ReceivedResponse | null> {
  const request = { origin, path: '/a?b=c', method, headers: Object.entries(fields).flat(), body };
  const response = await client.send(request, clock.nowMs(), { timeoutMs: 5_000, redirectsMax: 0, body: 'text' });
  expect(['answered', 'failed']).toContain(response.ended);
  return response.ended === 'failed' ? null : { status: response.status, headers: response.headers, body: response.text() };
}

async function sendWithNodeClient({ method, fields, body }: Plan): Promise<ReceivedResponse | null> {
  const length = body === undefined ? (method === 'POST' ? { 'content-length': 0 } : {}) : { 'content-length': Buffer.byteLength(body) };
  const session = connect(origin).on('error', () => {});
  const call = session.request({ ':method': method, ':path': '/a?b=c', ...fields, ...length }, { endStream: body === undefined });
  if (body !== undefined) call.end(body);
  try {
    const [{ ':status': status = 0, ...headers }] = (await once(call, 'response')) as [IncomingHttpHeaders & { ':status'?: number }];
    let text = '';
    for await (const chunk of call) text += (chunk as Buffer).toString('latin1');
    return call.rstCode === 0 ? { status, headers, body: text } : null;
  } catch {
    return null;
  } finally {
    session.destroy();
  }
}

const basePlan: Plan = {
  method: 'GET',
  fields: {},
  body: undefined,
  tableSizes: [],
  isAnnounced: false,
  status: 200,
  answerFields: {},
  chunks: [],
  excess: null,
  trailers: null,
  reset: null,
};
const value = fc.stringMatching(/^([!-~]([ -~]{0,60}[!-~])?)?$/);
const fields = fc.dictionary(fc.constantFrom('x-one', 'x-two', 'accept', 'te', 'x-four'), value, { maxKeys: 4 }).map(({ te, ...rest }) => ({
  ...rest,
  ...(te === undefined ? {} : { te: 'trailers' }),
}));
const text = fc.oneof(
  fc.string({ unit: 'grapheme-ascii', maxLength: 40 }),
  fc.integer({ min: 1, max: 150_000 }).map((length) => 'x'.repeat(length)),
);
const plans: fc.Arbitrary<Plan> = fc.record({
  method: fc.constantFrom('GET', 'POST', 'HEAD'),
  fields,
  body: fc.option(text, { nil: undefined }),
  tableSizes: fc.array(fc.constantFrom(0, 100, 4096, 65_536), { maxLength: 2 }),
  isAnnounced: fc.boolean(),
  status: fc.constantFrom(200, 201, 404, 503),
  answerFields: fc.dictionary(
    fc.constantFrom('server', 'x-one', 'set-cookie'),
    fc.oneof(value, fc.array(value, { minLength: 1, maxLength: 3 })),
  ),
  chunks: fc.array(text, { maxLength: 4 }),
  excess: fc.constantFrom(null, null, 0, 0, 0, 1, -1),
  trailers: fc.option(fc.constant({ 'x-sum': '1' })),
  reset: fc.constantFrom(null, null, null, null, 2, 8),
});

/** Strips Node's symbol keys. */
const withoutSymbols = (outcome: unknown): unknown => JSON.parse(JSON.stringify(outcome ?? null));

it('sends and receives the same as the client of Node', async () => {
  await fc.assert(
    fc.property(plans, async (next) => {
      plan = next;
      serverRequests = [];
      for (const session of sessions) for (const headerTableSize of plan.tableSizes) session.settings({ headerTableSize });
      const outcomes = [await sendWithOurClient(plan), await sendWithNodeClient(plan)];
      expect(withoutSymbols(outcomes[0])).toEqual(withoutSymbols(outcomes[1]));
      expect(withoutSymbols(serverRequests[0])).toEqual(withoutSymbols(serverRequests[1]));
    }),
    cases(60, SEED),
  );
});

it.each([
  ['host', 'other', ':authority', 'other'],
  ['content-length', '99', 'content-length', '3'],
  ['te', 'gzip', 'te', undefined],
  ['te', 'trailers', 'te', 'trailers'],
  ['connection', 'close', 'connection', undefined],
  ['x-one', ' a b\t', 'x-one', 'a b'],
])('translates the header %s: %s to HTTP/2', async (field, fieldValue, name, outcomes) => {
  plan = { ...basePlan, method: 'POST', fields: { [field]: fieldValue }, body: 'abc' };
  expect(await sendWithOurClient(plan)).toMatchObject({ status: 200 });
  expect(serverRequests.at(-1)?.headers[name]).toBe(outcomes);
});
