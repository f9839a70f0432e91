// Tests the check `bodyNotContains`, which only a body that was read to its end can pass.

import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { compileJourney } from '../../../../node/endpoints/http/compile.ts';
import { optionsSchema } from '../../../../node/endpoints/http/options.ts';
import { listCompiledRequests } from '../../../../node/endpoints/http/program.ts';
import type { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { HttpSession } from '../../../../node/protocols/http/http-session.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const checks = [{ bodyNotContains: '${data.word}' }];
const GZIP = { 'content-encoding': 'gzip' };
const EVENTS = { 'content-type': 'text/event-stream' };

/** Returns the recorded results of the request's checks. */
async function resultsOf(request: object, chunks: readonly (string | Buffer)[], headers: object): Promise<boolean[]> {
  const options = optionsSchema.parse({ requests: [{ url: 'http://127.0.0.1/', ...request }] });
  const [compiled] = listCompiledRequests(compileJourney(options, createStatistics(), () => expect.unreachable()).program);
  const dispatch = (_: unknown, exchange: HttpExchange): void => {
    exchange.sent({ abort() {} });
    exchange.begin(200, () => ({ ...headers }), 0);
    for (const chunk of chunks) exchange.take(Buffer.from(chunk));
    exchange.end();
  };
  const results: boolean[] = [];
  const trace = (event: { kind: string; passed: boolean }) => event.kind === 'check' && results.push(event.passed);
  const sweeper = { add: () => {}, remove: () => {} };
  const connections = { dispatcherOf: () => ({ dispatch }) };
  const transport = { clock: new ManualClock(0), link: {}, isAdmitted: () => true, sweeper, connections, trace };
  const { signal } = new AbortController();
  const context = { values: { 'data.word': 'error' }, rng: {}, signal, redactor: createRedactor(), fail() {}, reportGeneratorError() {} };
  await new HttpSession(transport as never, context as never, null).perform(compiled!, 0);
  return results;
}

it.each<[string, object, (string | Buffer)[], object, boolean[]]>([
  ['a body without the text', { checks }, ['fine'], {}, [true]],
  ['an empty body', { checks }, [], {}, [true]],
  ['a body with the text', { checks }, ['an err', 'or'], {}, [false]],
  ['a compressed body without the text', { checks }, [gzipSync('fine')], GZIP, [true]],
  ['a compressed body with the text', { checks }, [gzipSync('error '.repeat(50))], GZIP, [false]],
  ['a compressed body that is cut off', { checks }, [gzipSync('fine').subarray(0, 14)], GZIP, [false]],
  ['a body in an unknown coding', { checks }, ['fine'], { 'content-encoding': 'other' }, [false]],
  ['a body that is too large', { checks }, [Buffer.alloc(17 << 20)], {}, []],
  ['the response to HEAD', { checks, method: 'HEAD' }, [], {}, [false]],
  ['a placeholder without a value', { checks: [{ bodyNotContains: '${captured.none}' }] }, ['fine'], {}, [false]],
  ['events without the text', { stream: { checks } }, ['data: err\n\n', 'data: or\n\n'], EVENTS, [true]],
  ['an event with the text', { stream: { checks } }, ['data: error\n\n', 'data: fine\n\n'], EVENTS, [false]],
  ['a stream that is cut off', { stream: { checks } }, ['data: fine\n\n', 'data: err'], EVENTS, []],
  ['a text that is split between chunks', { stream: { checks, format: 'chunks' } }, ['an e', 'rr', 'or'], {}, [false]],
])('judges %s', async (_, request, chunks, headers, results) => {
  expect(await resultsOf(request, chunks, headers)).toEqual(results);
});

it('is refused on the request of a stream, whose body is not kept', () => {
  const parsed = optionsSchema.safeParse({ requests: [{ url: 'http://a/', stream: {}, checks }] });
  expect(parsed.error?.issues).toMatchObject([{ message: expect.stringContaining('needs the whole body') }]);
});
