// Tests when a streamed response is complete, and which of its events are checked and captured.

import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { streamSchema } from '../../../../node/plan/stream-schema.ts';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { requestErrorOf } from '../../../../node/protocols/http/request-error.ts';
import { CheckedStream, compileStream } from '../../../../node/protocols/http/stream/checked-stream.ts';
import { signatureOf, UsualFinalEvent } from '../../../../node/protocols/http/stream/final-event.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const events = (...data: string[]): string => data.map((each) => `data: ${each}\n\n`).join('');
const ERROR = 'event: error\ndata: busy\n\n';
const UNTIL = { until: { equals: 'end' } };

async function read(options: object, body: string | Buffer, headers: Record<string, string> = {}) {
  const compiled = compileStream(
    streamSchema.parse(options),
    { name: 'chat', timeoutMs: 1000, overdueAfterMs: undefined },
    createStatistics(),
  );
  const stream = new CheckedStream(compiled, { values: {}, captured: {}, random: () => 0, trace: undefined, secrets: {}, excerpt: String });
  const { reader } = stream;
  const { promise, resolve } = Promise.withResolvers<void>();
  const exchange = new HttpExchange(new ManualClock(0), { onExchangeEnd: () => resolve() });
  const request = { origin: 'http://host', path: '/', method: 'GET', headers: [], body: undefined };
  const settings = { nowMs: 0, dueMs: 0, deadlineMs: 1000, redirects: 0, body: 'count', memory: null, reader } as const;
  exchange.start({ dispatch: () => exchange.sent({ abort() {} }) }, request, [], settings);
  exchange.begin(200, () => ({ 'content-type': 'text/event-stream', ...headers }), 0);
  exchange.take(typeof body === 'string' ? Buffer.from(body) : body);
  exchange.end();
  await promise;
  return { stream, count: reader.count, outcome: exchange.error === null ? exchange.ended : requestErrorOf('chat', exchange).cause };
}

it.each<[object, string, string, number]>([
  [{}, '', 'stream-truncated', 0],
  [{}, `${events('a')}data: b`, 'stream-truncated', 1],
  [{}, events('a') + ERROR, 'stream-error', 1],
  [{ when: { event: 'error' } }, events('a') + ERROR, 'answered', 1],
  [{ until: { event: 'error' } }, events('a') + ERROR, 'answered', 2],
  [{ when: { equals: 'a' }, failWhen: { equals: 'b' } }, events('a', 'b'), 'stream-error', 1],
  [UNTIL, events('a'), 'stream-truncated', 1],
  [UNTIL, events('a', 'end', 'b') + ERROR, 'answered', 2],
  [{ ...UNTIL, when: { equals: 'a' } }, events('end'), 'stream-truncated', 0],
  [{ ...UNTIL, checks: [{ bodyContains: 'a' }] }, events('end'), 'stream-truncated', 1],
  [{ count: 2 }, events('a'), 'stream-truncated', 1],
  [{ count: 2 }, events('a', 'b', 'c'), 'answered', 2],
  [{ duration: '1s' }, events('a'), 'stream-truncated', 1],
])('with %j, the body %j ends as %s after %i events', async (options, body, outcome, count) => {
  expect(await read(options, body)).toMatchObject({ outcome, count });
});

it.each<[string, string, (text: string) => Buffer]>([
  ['gzip', 'answered', gzipSync],
  ['br', 'answered', brotliCompressSync],
  ['deflate', 'answered', deflateSync],
  ['deflate', 'answered', deflateRawSync],
  ['gzip', 'stream-truncated', (text) => gzipSync(text).subarray(0, -4)],
  ['gzip', 'stream-invalid', deflateSync],
  ['compress', 'stream-invalid', gzipSync],
])('a body that is declared as %s ends as %s (row %#)', async (coding, outcome, compress) => {
  expect(await read({}, compress(events('a')), { 'content-encoding': coding })).toMatchObject({ outcome });
});

it('refuses events with another content type', async () => {
  expect(await read({}, events('a'), { 'content-type': 'text/html' })).toMatchObject({ outcome: 'stream-invalid' });
});

it.each<[object, string[], boolean]>([
  [{}, ['a', 'b', 'a'], false],
  [UNTIL, ['a', 'end'], true],
  [{ when: { equals: 'a' } }, ['a', 'b'], true],
])('with %j, the events %j pass a check for "a": %s', async (options, data, passed) => {
  const { stream } = await read({ ...options, checks: [{ bodyContains: 'a' }] }, events(...data));
  expect([...stream.checked.values()]).toMatchObject([{ passed }]);
});

it('captures from the last event that has the value', async () => {
  const { stream } = await read({ captures: { id: { json: '$.id' } } }, events('{"id":"a"}', '{"id":"b"}', '{}'));
  expect([...stream.found.values()]).toEqual(['b']);
});

it.each([
  ['message', 'aaaba', [3]],
  ['message', 'aabab', []],
  ['done', 'aaaba', []],
])('of streams whose last %s event has the data %s, those at %j ended early', (type, lastData, early) => {
  const usual = new UsualFinalEvent();
  expect([...lastData].flatMap((data, index) => (usual.record(signatureOf({ type, data, id: '' })) ? [index] : []))).toEqual(early);
});
