// Tests the outcome, errors and metrics of a journey's request, against scripted responses on a manual clock.

import { describe, expect, it } from 'vitest';
import { createRedactor } from '../../../../node/base/redactor.ts';
import { compileJourney } from '../../../../node/endpoints/http/compile.ts';
import { optionsSchema } from '../../../../node/endpoints/http/options.ts';
import { listCompiledRequests } from '../../../../node/endpoints/http/program.ts';
import { createCookieJar } from '../../../../node/protocols/http/cookies.ts';
import type { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { HttpSession } from '../../../../node/protocols/http/http-session.ts';
import { bodyBuffer } from '../../../../node/protocols/http/request-body.ts';
import type { HttpRequest } from '../../../../node/protocols/http/types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** By default, a request is sent after 10 ms, and its response begins after 30 ms and ends after 100 ms. */
interface Reply {
  readonly status?: number;
  readonly headers?: Record<string, string>;
  readonly body?: string;
  readonly endMs?: number;
  /** The code of an error that ends the request instead. */
  readonly error?: string;
  readonly isSilent?: boolean;
}

/** Keeps the samples of each metric, and also under `metric:status`. */
function createRecorder(samples: Record<string, unknown[]>) {
  const series = (metric: string, tags?: { status?: string }) => {
    const add = (value: unknown): void => {
      for (const key of [metric, `${metric}:${tags?.status}`]) samples[key] = [...(samples[key] ?? []), value];
    };
    return { add, record: add, set: add };
  };
  return { counter: series, rate: series, trend: series, gauge: series } as never;
}

/** The last reply repeats. */
function createUser(source: object, replies: readonly Reply[], group: object = {}) {
  const clock = new ManualClock(0);
  const samples: Record<string, unknown[]> = {};
  const options = optionsSchema.parse({ ...group, requests: [{ url: 'http://shop.test/', ...source }] });
  const [compiled] = listCompiledRequests(compileJourney(options, createRecorder(samples), () => expect.unreachable()).program);
  const sent: (HttpRequest & { readonly atMs: number })[] = [];
  const dispatch = (request: HttpRequest, exchange: HttpExchange): void => {
    const { status = 200, headers = {}, body = '', endMs = 100, error, isSilent } = replies[sent.length] ?? replies.at(-1)!;
    const atMs = clock.nowMs();
    sent.push({ ...request, atMs });
    if (error !== 'ECONNREFUSED')
      clock.at(atMs + 10, () => {
        exchange.endWait(10, true);
        exchange.sent({ abort() {} });
      });
    if (isSilent) return;
    if (error !== 'ECONNREFUSED') clock.at(atMs + 30, () => exchange.begin(status, () => headers));
    clock.at(atMs + endMs, () => {
      if (error !== undefined) return exchange.fail(Object.assign(new Error(error), { code: error }));
      exchange.take(Buffer.from(body));
      exchange.end();
    });
  };
  const isAdmitted = (origin: string): boolean => origin !== 'http://unlisted.test';
  const transport = {
    clock,
    link: {},
    isAdmitted,
    sweeper: { add() {}, remove() {} },
    connections: { dispatcherOf: () => ({ dispatch }) },
  };
  const errors: string[] = [];
  const deliveries: boolean[] = [];
  const leave = new AbortController();
  const context = {
    values: {},
    rng: { float: () => 0.5 },
    signal: leave.signal,
    redactor: createRedactor(),
    fail: (cause: string) => errors.push(cause),
    reportGeneratorError: (cause: string) => errors.push(`generator:${cause}`),
  };
  const expectation = { begin() {}, set() {}, suspend() {}, awaitFirst() {}, attempt: (isOk: boolean) => deliveries.push(isOk) };
  const session = new HttpSession(transport as never, context as never, createCookieJar(), expectation);
  const start = (dueMs = clock.nowMs()) => session.perform(compiled!, dueMs, clock.nowMs() - dueMs);
  const perform = async (dueMs?: number) => (await Promise.all([start(dueMs), clock.advance(100_000)]))[0];
  const headerOfEach = (name: string) => sent.map(({ headers }) => headers.find((_, index) => headers[index - 1] === name));
  return { clock, session, sent, samples, errors, deliveries, leave, start, perform, headerOfEach };
}

const redirect = (location: string, headers = {}): Reply => ({ status: 302, headers: { location, ...headers } });
const challenge = (extra = ''): Reply => ({ status: 401, headers: { 'www-authenticate': `Digest realm="a", nonce="b"${extra}` } });
const DIGEST = { auth: { digest: { user: 'ann', password: 'secret' } } };

it.each<[object, Reply[], string, number]>([
  [{}, [{ status: 399 }], 'ok', 1],
  [{}, [{ status: 400 }], 'failed status-400', 1],
  [{ expect: 404 }, [{ status: 404 }], 'ok', 1],
  [{ expect: 404 }, [{}], 'failed status-200', 1],
  [{ timeout: '1s' }, [{ endMs: 1000 }], 'ok', 1],
  [{ timeout: '1s' }, [{ endMs: 1001 }], 'no-answer timeout', 1],
  [{ redirects: 0 }, [redirect('/a'), {}], 'ok', 1],
  [{ redirects: 2 }, [redirect('/a'), redirect('/b'), {}], 'ok', 3],
  [{ redirects: 2, expect: 302 }, [redirect('/a')], 'failed redirect-limit', 3],
  [{}, [redirect('/a')], 'failed redirect-limit', 11],
  [{ redirects: 1 }, [redirect('http://unlisted.test/')], 'no-answer redirect-refused', 1],
  [{ endsAt: '/home' }, [redirect('/home'), {}], 'ok', 2],
  [{ endsAt: '/home', expect: 302 }, [redirect('/home')], 'ok', 1],
  [{ endsAt: '/home' }, [redirect('/login'), {}], 'failed wrong-destination', 2],
  [{ endsAt: '/home' }, [{ status: 500 }], 'failed status-500', 1],
  [{ redirected: true }, [redirect('/a'), {}], 'ok', 2],
  [{ redirected: true }, [{}], 'failed not-redirected', 1],
  [{ redirected: false }, [{}], 'ok', 1],
  [{ redirected: false }, [redirect('/a'), {}], 'failed unexpected-redirect', 2],
  [{}, [{ status: 503 }], 'failed status-503', 1],
  [{ retries: 2 }, [{ status: 429 }, { status: 503 }, {}], 'ok', 3],
  [{ retries: 2 }, [{ status: 503 }], 'failed status-503', 3],
  [{ retries: 2 }, [{ status: 500 }], 'failed status-500', 1],
  [{ retries: 2 }, [{ status: 502 }], 'failed status-502', 1],
  [DIGEST, [challenge(), challenge(), {}], 'failed status-401', 2],
  [DIGEST, [challenge(), challenge(', stale=true'), {}], 'ok', 3],
])('the request %j with the replies %j ends as "%s" after %i requests', async (source, replies, expected, count) => {
  const user = createUser(source, replies);
  expect([await user.perform(), ...user.errors].join(' ')).toBe(expected);
  expect([user.sent.length, user.samples.http_reqs?.length]).toEqual([count, count]);
  expect([user.samples.http_req_failed, user.deliveries.at(-1)]).toEqual([[expected !== 'ok'], expected === 'ok']);
});

it.each([
  [200, 2],
  [302, 1],
  [[200, 302], 2],
])('in a group that follows redirects, a request that expects %j makes %i requests', async (statuses, count) => {
  const user = createUser({ expect: statuses }, [redirect('/a'), {}], { redirects: 5 });
  expect([await user.perform(), user.sent.length]).toEqual(['ok', count]);
});

it('sends nothing to a host that is not a target, and does not blame the target', async () => {
  const user = createUser({ url: 'http://unlisted.test/' }, [{}]);
  expect([await user.perform(), user.sent, user.errors, user.samples]).toEqual(['no-answer', [], ['generator:target-refused'], {}]);
});

describe('retries', () => {
  it('wait for Retry-After, or else for 1 s and then twice as long, and start again with each request', async () => {
    const user = createUser({ retries: 3 }, [
      { status: 503 },
      { status: 503 },
      { status: 503, headers: { 'retry-after': '1' } },
      {},
      { status: 503 },
      {},
    ]);
    await user.perform();
    await user.perform();
    expect(user.sent.map(({ atMs }) => atMs)).toEqual([0, 1100, 3200, 4300, 100_000, 101_100]);
    expect(user.deliveries).toEqual([false, false, false, true, false, true]);
  });

  it('are not made by a user who is leaving', async () => {
    const user = createUser({ retries: 1 }, [{ status: 503 }, {}]);
    user.leave.abort();
    expect(await user.perform()).toBe('failed');
  });
});

describe('the metrics of a request with a backlog of 500 ms', () => {
  it.each<[string, Reply[], Record<string, unknown>]>([
    ['a response', [{}], { 'duration:200': [600], blocked: [10], waiting: [20], service: [90] }],
    ['a redirect', [redirect('/a'), {}], { duration: [700], service: [90, 90] }],
    ['a refused connection', [{ error: 'ECONNREFUSED' }], { duration: undefined, blocked: undefined, failed: [true] }],
    ['a refusal after a redirect', [redirect('/a'), { error: 'ECONNREFUSED' }], { duration: [700] }],
    ['a broken body', [{ error: 'ECONNRESET' }], { 'duration:0': [600], failed: [true] }],
    ['a rate limit', [{ status: 429 }], { client_errors: [1], failed: [true] }],
    ['status 408', [{ status: 408 }], { client_errors: undefined }],
    ['status 500', [{ status: 500 }], { client_errors: undefined, 'duration:500': [600] }],
  ])('after %s', async (_title, replies, expected) => {
    const user = createUser({ redirects: 1 }, replies);
    await user.perform(-500);
    for (const [name, values] of Object.entries(expected)) expect(user.samples[`http_req_${name}`], name).toEqual(values);
  });
});

describe('a request without a response', () => {
  it.each([
    [900, 'left', undefined, 1],
    [2000, 'left', undefined, 2],
    [2001, 'left unanswered', true, 2],
    [9499, 'left unanswered', true, 2],
    [9500, 'no-answer timeout', true, 2],
  ])('that had a backlog of 500 ms, and whose user leaves after %i ms, ends as "%s"', async (waitedMs, expected, hasFailed, durations) => {
    const user = createUser({ timeout: '10s' }, [{ endMs: 1000 }, { isSilent: true }]);
    await user.perform();
    const outcome = user.start(user.clock.nowMs() - 500);
    await user.clock.advance(waitedMs);
    user.session.leaveBy(user.clock.nowMs());
    expect([await outcome, ...user.errors].join(' ')).toBe(expected);
    const { http_req_failed: failed, http_req_duration: duration, http_req_interrupted: interrupted } = user.samples;
    expect([failed?.[1], duration?.length, interrupted]).toEqual([hasFailed, durations, hasFailed ? undefined : [1]]);
  });

  it.each([
    [100, 5000],
    [4000, 8000],
  ])('that follows a response of %i ms is overdue after %i ms', async (endMs, limitMs) => {
    const user = createUser({}, [{ endMs }, { isSilent: true }]);
    await user.perform();
    void user.start();
    expect([0, 1].map((extraMs) => user.session.reviewPending(user.clock.nowMs() + limitMs + extraMs))).toEqual([null, 'overdue']);
  });
});

describe('the content of a response', () => {
  const PAGE: Reply = { headers: { etag: 'v1' }, body: '{"none":null,"items":[{"id":1,"n":0},{"id":2,"n":5},{"id":3,"n":5}]}' };

  it.each<[object, object, boolean]>([
    [{ status: 200 }, { status: 201 }, true],
    [{ bodyContains: 'items' }, { bodyContains: 'Items' }, true],
    [{ bodyMatches: 'id.:3' }, { bodyMatches: 'id.:4' }, true],
    [{ json: '$.items[0].id', equals: 1 }, { json: '$.items[0].id', equals: 2 }, true],
    [{ urlContains: 'shop.test/' }, { urlContains: 'items' }, true],
    [{ header: 'ETag', equals: 'v1' }, { header: 'ETag', equals: 'v2' }, false],
    [{ durationBelow: '601ms' }, { durationBelow: '600ms' }, false],
    [{ status: 200 }, { bodyContains: 'sale', informational: true }, false],
  ])('passes %j and fails %j, which makes it wrong: %s', async (passing, failing, isWrong) => {
    const user = createUser({ checks: [{ name: 'a', ...failing }, passing] }, [PAGE]);
    expect(await user.perform(-500)).toBe('ok');
    expect([user.samples.checks, user.errors, user.deliveries]).toEqual([[false, true], ['check-failed:a'], [!isWrong]]);
    expect(user.samples.http_content_failed).toEqual([isWrong]);
  });

  it.each<[object, string | undefined, string]>([
    [{ json: '$.items[0].n' }, '0', 'ok'],
    [{ json: '$.none' }, undefined, 'failed capture-failed:id'],
    [{ json: '$.none', optional: true }, undefined, 'ok'],
    [{ header: 'ETag' }, 'v1', 'ok'],
    [{ regex: 'id.:(\\d)' }, '1', 'ok'],
    [{ regex: 'id.:(\\d)', pick: 'random' }, '2', 'ok'],
    [{ regex: 'id.:(\\d)', pick: 'last' }, '3', 'ok'],
    [{ json: '$.items', where: { '$.n': 5, '$.id': 3 }, value: '$.id' }, '3', 'ok'],
  ])('replaces an earlier value of the capture %j with %s', async (id, value, expected) => {
    const user = createUser({ captures: { id } }, [PAGE]);
    user.session.captured = { 'captured.id': 'stale' };
    expect([await user.perform(), ...user.errors].join(' ')).toBe(expected);
    expect(user.session.captured['captured.id']).toBe(value);
  });

  it.each<[Reply, string]>([
    [{ status: 500 }, 'status-500'],
    [{ body: 'x', headers: { 'content-encoding': 'gzip' } }, 'body-unreadable'],
  ])('is not a second error after %j', async (reply, cause) => {
    const user = createUser({ captures: { id: '$.id' } }, [reply]);
    expect([await user.perform(), user.errors]).toEqual(['failed', [cause]]);
  });
});

it('sends credentials and the cookies of a redirect only to their own site', async () => {
  const user = createUser({ redirects: 2, auth: { bearer: 't' } }, [
    redirect('/a', { 'set-cookie': 's=1' }),
    redirect('http://cdn.test/'),
    {},
  ]);
  await user.perform();
  expect(user.headerOfEach('authorization')).toEqual(['Bearer t', 'Bearer t', undefined]);
  expect(user.headerOfEach('cookie')).toEqual([undefined, 's=1', undefined]);
});

it.each([
  [false, undefined, undefined],
  [true, 'refreshed', 's=1'],
])('keeps captures and cookies for the next iteration only after a login: %s', async (hasLogin, token, cookie) => {
  const user = createUser({ captures: { token: '$', other: '$' } }, [{ body: '"refreshed"', headers: { 'set-cookie': 's=1' } }]);
  user.session.captured = { 'captured.token': 'first' };
  if (hasLogin) user.session.persistState();
  await user.perform();
  user.session.resetIteration();
  expect([user.session.captured['captured.token'], user.session.captured['captured.other']]).toEqual([token, undefined]);
  await user.perform();
  expect(user.headerOfEach('cookie')[1]).toBe(cookie);
});

it("prefers a request's headers and credentials to those of its group, and appends its query", async () => {
  const source = { url: 'http://shop.test/?a=1#top', query: { b: 'x&y' }, headers: { 'X-Mode': 'own' }, auth: { bearer: 'own' } };
  const user = createUser(source, [{}], { headers: { 'x-mode': 'group' }, auth: { bearer: 'group' } });
  await user.perform();
  expect([user.sent[0]?.path, ...['x-mode', 'authorization'].flatMap(user.headerOfEach)]).toEqual(['/?a=1&b=x%26y', 'own', 'Bearer own']);
});

it.each([
  [{ text: 'é' }, 'utf-8', '\xc3\xa9'],
  [{ text: 'é' }, 'iso-8859-1', '\xe9'],
  [{ text: 'é' }, 'utf-16', '\xff\xfe\xe9\0'],
  [{ text: 'é' }, 'utf-16be', '\0\xe9'],
  [{ text: 'Ω' }, 'iso-8859-1', '\xce\xa9'],
  [{ json: ['é'] }, 'iso-8859-1', '["\\u00E9"]'],
  [{ form: { a: 'éΩ' } }, 'iso-8859-1', 'a=%E9%26%23937%3B'],
])('encodes %j for the charset %s, also after a 307', async (body, charset, bytes) => {
  const headers = { 'content-type': `text/plain; charset=${charset}` };
  const user = createUser({ method: 'POST', redirects: 1, headers, ...body }, [{ ...redirect('/a'), status: 307 }, {}]);
  await user.perform();
  expect(user.sent.map((request) => bodyBuffer(request.body).toString('latin1'))).toEqual([bytes, bytes]);
});
