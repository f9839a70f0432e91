// Tests the user object of scripts in a worker, against a server that records what it receives.

import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { counterOf, rateOf, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { scriptRunner, startRecordingServer } from '../../support/web/script-harness.ts';

const SOURCE = `import { Counter, Gauge, Rate, TargetError, Trend } from 'quilt-swarm/script';
const size = new Trend('size', { unit: 'bytes', tags: ['kind'] });
const [count, share, level] = [new Counter('count'), new Rate('share'), new Gauge('level')];
const report = (user, value) => user.fetch('/report', { json: value });
const cases = {
  async bodies(user) {
    await user.fetch('/json?a=1', { json: { a: 1 }, query: { b: 'x y', c: undefined }, headers: { 'X-One': '1', 'x-user': undefined } });
    await user.fetch('/form', { body: new URLSearchParams({ a: 'ä' }) });
    await user.fetch('/bytes', { method: 'put', body: new Uint8Array([9, 0, 255, 9]).subarray(1, 3) });
    const form = new FormData();
    form.set('file', new Blob(['content']), 'a.txt');
    await user.fetch('/multipart', { body: form });
    const [first, second] = [await user.fetch('/redirect'), await user.fetch('/gzip')];
    await report(user, [first.url.endsWith('/login'), first.json(), first.headers.getSetCookie(), second.text(), [...second.bytes()]]);
  },
  async names(user) {
    for (let id = 0; id < 3; id++) await user.fetch('/users/' + id + '/files/' + crypto.randomUUID() + '.png?v=' + id);
    for (let id = 0; id < 60; id++) await user.fetch('/p' + id);
    await user.fetch('/status/404', { name: 'missing', tags: { kind: 'api' }, expect: 404 });
  },
  async metrics(user) {
    user.state.seen = (user.state.seen ?? 0) + 1;
    size.add(user.state.seen, { kind: 'a' });
    count.add(2);
    share.add(user.state.seen > 1);
    level.add(7);
    user.check(user.state.seen, { first: (seen) => seen === 1, always: true });
  },
  async rated(user) {
    share.add(true);
    await user.fetch('/status/500', { name: 'passed over' });
    await user.fetch('/');
    share.add(true);
    await user.fetch('/status/500', { name: 'followed' });
    await user.sleep('20ms');
    share.add(true);
    share.add(true);
    await Promise.all([user.fetch('/status/503', { name: 'parallel' }), user.fetch('/')]);
    share.add(true);
    await user.fetch('/status/500', { name: 'last' });
  },
  values: (user) => report(user, { iteration: user.iteration, row: user.data.id, random: user.random.int(1, 1e9), case: user.vars.case }),
  parallel: (user) => Promise.all([user.fetch('/pair'), user.fetch('/pair')]),
  async throws(user) {
    await user.fetch('/');
    user.state.missing.field; // THROWS
  },
  async errorPage(user) {
    (await user.fetch('/status/500')).json();
  },
  async errorJson(user) {
    (await user.fetch('/status/503')).json().items.length; // CONSEQUENCE
  },
  async notJson(user) {
    (await user.fetch('/gzip')).json();
  },
  async notJsonAtPath(user) {
    const cut = await user.fetch('/catalog/cut');
    try {
      cut.json('$.items[0].id');
    } finally {
      cut.json('$.items[1].id');
    }
  },
  async selects(user) {
    const catalog = await user.fetch('/catalog');
    const hint = await (async () => catalog.json('items.1.id'))().catch(({ message }) => message);
    await report(user, [catalog.json('$.items[-1]'), catalog.json('items').length, typeof catalog.json('$.items[100].id'), hint]);
    throw new Error('saw ' + catalog.json('$.session.token') + ' ' + catalog.json('$.tokens[0]'));
  },
  async caught(user) {
    const error = await user.fetch('/reset').catch((error) => error);
    await report(user, [error instanceof TargetError, error.code]);
  },
  async elsewhere(user) {
    await user.fetch(user.vars.other).catch(() => {}); // ELSEWHERE
    await user.measure('other', { target: user.vars.other }, () => report(user, 'called')).catch(() => {});
  },
  async mistakes(user) {
    const calls = [
      () => user.fetch('/', { body: { a: 1 } }),
      () => user.fetch('/', { data: 'x' }),
      () => user.fetch('/', { tags: { kind: 'x' } }),
      () => user.sleep('soon'),
      () => size.add(undefined),
      () => new Counter('late').add(1),
      () => user.check(1, { slow: async () => false }),
    ];
    await report(user, await Promise.all(calls.map((call) => (async () => call())().catch(({ message }) => message))));
  },
  returnsAtOnce() {},
  throwsAtOnce() {
    throw 'no';
  },
  async measuresAtOnce(user) {
    for (;;) await user.measure('nothing', { target: user.targets.api }, () => 1);
  },
  async leaves(user) {
    user.onLeave(() => user.fetch('/last'));
    user.onLeave(() => user.fetch('/logout?aborted=' + user.signal.aborted));
    user.background(async () => {
      for (;;) await user.sleep('1h').catch(() => {});
    });
    user.background(() => user.fetch('/hang', { overdueAfter: '1m' }));
    await user.fetch('/');
    await user.sleep('1h');
    await user.fetch('/never');
  },
  async ignoresErrors(user) {
    for (;;) await user.fetch('/').catch(() => {});
  },
  async stuck(user) {
    await user.fetch('/');
    await new Promise(() => {});
  },
  slow: (user) => user.fetch('/slow'),
  async ownWait(user) {
    await new Promise((resolve) => setTimeout(resolve, 50));
    await user.fetch('/');
    const requestMs = performance.now();
    const second = await new Promise((resolve) => setTimeout(resolve, 50)).then(() => user.fetch('/'));
    await report(user, second.duration < performance.now() - requestMs - 45);
  },
  async streams(user) {
    const seen = [];
    for await (const { type, data } of await user.stream('/events', { name: 'events' })) seen.push(type + ':' + data);
    for await (const { bytes } of await user.stream('/endless', { format: 'chunks' })) if (seen.push(bytes.length)) break;
    try {
      for await (const { data } of await user.stream('/broken')) seen.push(data);
    } catch (error) {
      seen.push(error.name);
    }
    await report(user, [...seen, await user.stream('/status/500').catch(({ code }) => code)]);
  },
  async operations(user) {
    const target = user.targets.api;
    const run = (name, operation, timeout) => user.measure(name, { target, timeout }, operation).catch(({ name, code }) => name + ' ' + code);
    let signal;
    const results = [
      await run('works', async () => 42),
      await run('typo', () => undefined.field),
      await run('fails', () => Promise.reject(Object.assign(new Error('UNAVAILABLE'), { code: 14 }))),
      await run('hangs', (given) => new Promise(() => (signal = given)), 1),
    ];
    await report(user, [...results, signal.aborted]);
  },
  async sleeps(user) {
    await user.sleep(1);
    await user.sleep('1ms', '2ms');
    if (user.iteration === 0) user.sleep('1ms');
  },
  async forgetsAwait(user) {
    if (user.iteration === 0) user.fetch('/');
    else user.background(() => user.fetch('/'));
  },
  async globalFetch(user) {
    const request = async () => (await fetch(user.targets.api)).text();
    await (user.iteration === 0 ? request() : user.measure('own', { target: user.targets.api }, request));
  },
  negative: (user) => size.add(user.iteration - 1),
  wrongBody(user) {
    const body = user.iteration === 0 ? { items: [1] } : { error: 'down' };
    user.check(body, { 'has items': ({ items }) => items.length > 0 });
    body.items.length;
  },
  wrongCheck: (user) => user.check({ items: [1] }, { 'has items': ({ itmes }) => itmes.length > 0 }), // NEVER HELD
  checksPromise: (user) => user.check(Promise.resolve(), { 'not 500': ({ status }) => status !== 500 }), // PROMISE
  async brokenAfterFailure(user) {
    await user.fetch(user.iteration === 0 ? '/status/503' : '/');
    user.state.missing.field; // BROKEN
  },
  async typoAfterFailure(user) {
    await user.fetch('/status/503');
    typo(); // TYPO
  },
  hangs: (user) => user.fetch('/hang'),
  async feed(user) {
    for await (const event of await user.stream(user.iteration === 0 ? '/status/500' : '/endless', { format: 'chunks', feed: true }));
  },
  logs(user) {
    console.log('value %s', user.secret('opaque-4711'), { n: 1 });
    for (let line = 0; line < 5000; line++) console.warn(line);
  },
};
export default (user) => cases[user.vars.case](user);
`;
const start = scriptRunner({ 'cases.ts': SOURCE, 'rows.csv': `id\n${[...Array(12).keys()].map((id) => `row${id}\n`).join('')}` });
const locationOf = (mark: string): string => `cases.ts:${SOURCE.split('\n').findIndex((line) => line.endsWith(mark)) + 1}`;

const CATALOG = JSON.stringify({
  tokens: ['Hn4vBc72Qs9pYd05'],
  session: { token: 'Zq8wXk31Lm5nRt77' },
  items: Array.from({ length: 100 }, (_, id) => ({ id })),
});

async function startServer() {
  const waiting: (() => void)[] = [];
  const server = await startRecordingServer(({ url }, response) => {
    if (url === '/hang') return;
    if (url === '/reset') return response.destroy();
    if (url === '/slow') return setTimeout(() => response.end(), 50);
    if (url === '/pair') return waiting.push(() => response.end()) % 2 === 0 && waiting.splice(0).map((end) => end());
    if (url === '/redirect') return response.writeHead(302, { location: '/login' }).end();
    if (url === '/login') response.setHeader('set-cookie', 'sid=crumb');
    if (url === '/gzip') return response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('hi'));
    if (url.startsWith('/catalog')) return response.end(url.endsWith('/cut') ? CATALOG.slice(0, -1) : CATALOG);
    if (url === '/status/500') return response.writeHead(500).end('<h1>Oops</h1>');
    if (url.startsWith('/status/')) response.statusCode = Number(url.slice(-3));
    if (!/events|endless|broken/.test(url)) return response.end('{"ok":true}');
    response.writeHead(200, { 'content-type': 'text/event-stream' });
    if (url === '/events') return response.end('data: a\n\nevent: end\ndata: b\n\n');
    return url === '/endless' ? response.write('abc') : response.end('data: c\n\ndata: cut');
  });
  const reports = () => server.requests.filter(({ url }) => url === '/report').map(({ body }) => JSON.parse(String(body)));
  return { ...server, reports };
}

async function runCase(name: string, settings: Omit<Parameters<typeof start>[1], 'url'> = {}) {
  const server = await startServer();
  const run = await start(name, { url: server.url, ...settings });
  await run.ended();
  return { ...run, server };
}

test('sends each kind of body, keeps cookies, and reads responses after later requests', async () => {
  const { server, causes } = await runCase('bodies', { behavior: { headers: { 'X-User': '${endpoint.id}' } } });
  const [json, form, bytes, multipart] = server.requests;
  expect([json?.method, json?.url, String(json?.body)]).toEqual(['POST', '/json?a=1&b=x+y', '{"a":1}']);
  expect([json?.headers['content-type'], json?.headers['x-one'], json?.headers['x-user']]).toEqual(['application/json', '1', undefined]);
  expect([form?.headers['content-type'], form?.headers['x-user'], String(form?.body)]).toEqual([
    'application/x-www-form-urlencoded',
    'users-0',
    'a=%C3%A4',
  ]);
  expect([bytes?.method, bytes?.body]).toEqual(['PUT', Buffer.from([0, 255])]);
  const parts = await new Response(String(multipart?.body), {
    headers: { 'content-type': multipart?.headers['content-type'] ?? '' },
  }).formData();
  expect(await (parts.get('file') as File).text()).toBe('content');
  expect(server.reports()).toEqual([[true, { ok: true }, ['sid=crumb'], 'hi', [104, 105]]]);
  expect([server.requests.at(-1)?.headers.cookie, server.connections(), causes()]).toEqual(['sid=crumb', 1, []]);
});

test('limits the names of unnamed requests, and keeps all of them in the totals', async () => {
  const scenario = { thresholds: { 'http_req_duration{kind:api}': 'max<60000' } };
  const { metric, causes } = await runCase('names', { behavior: { requestTags: ['kind'] }, scenario });
  expect(counterOf(metric('http_reqs', { name: 'GET /users/:id/files/:id.png' }))).toBe(3);
  expect([counterOf(metric('http_reqs')), counterOf(metric('http_reqs', { unsorted: 'true' }))]).toEqual([64, 11]);
  expect(counterOf(metric('script_names_dropped'))).toBe(11);
  expect([trendOf(metric('http_req_duration', { name: 'missing', kind: 'api', status: '404' })).count, causes()]).toEqual([1, []]);
});

test('records its own metrics and checks, with state that lasts for each user', async () => {
  const { metric, causes } = await runCase('metrics', { endpoints: 2, behavior: { repeat: 3 } });
  expect(metric('size', { kind: 'a', group: 'users' })).toMatchObject({ count: 6, sum: 12, max: 3 });
  expect([counterOf(metric('count')), counterOf(metric('iterations'))]).toEqual([12, 6]);
  expect([metric('share'), metric('level'), metric('checks', { check: 'first' })]).toMatchObject([
    { pass: 4, total: 6 },
    { max: 7 },
    { pass: 2, total: 6 },
  ]);
  expect(causes()).toEqual(['target check-failed:first']);
});

test("ties a sample of a script's rate to the failed request that it follows in the same iteration of the same user", async () => {
  const { metric } = await runCase('rated', { endpoints: 3, behavior: { repeat: 2 } });
  const countOf = (tags = {}) => counterOf(metric('script_failures_rated', { rate_name: 'share', rate_value: 'true', ...tags }));
  expect([countOf({ failed_request: 'followed' }), countOf({ failed_request: 'parallel' }), countOf()]).toEqual([6, 6, 12]);
});

test('gives shared iterations their own numbers, rows and random values, whichever user runs them', async () => {
  const valuesWith = async (endpoints: number) => {
    const scenario = { data: { rows: { file: './rows.csv', per: 'iteration', unique: true } } };
    const behavior = { repeat: undefined, iterations: 10 };
    const { server } = await runCase('values', { endpoints, behavior, group: { data: 'rows' }, scenario });
    return server.reports().sort((left, right) => left.iteration - right.iteration);
  };
  const values = await valuesWith(3);
  expect(values).toMatchObject([...Array(10).keys()].map((iteration) => ({ iteration, row: `row${iteration}`, case: 'values' })));
  expect(new Set(values.map(({ random }) => random)).size).toBe(10);
  expect(await valuesWith(4)).toEqual(values);
});

test('runs one iteration for each arrival', async () => {
  const { server, counts } = await runCase('values', {
    group: { load: { rate: 100, shape: [{ step: '100%', for: '100ms' }] }, stay: '40s' },
  });
  expect([new Set(server.reports().map(({ iteration }) => iteration)).size, counts().finished]).toEqual([10, 10]);
});

test('makes parallel requests, and reuses their connections', async () => {
  const { server, causes } = await runCase('parallel', { behavior: { repeat: 3 } });
  expect([server.requests.length, server.connections(), causes()]).toEqual([6, 2, []]);
});

test('counts an exception at its line, and does not charge it to the target', async () => {
  const { errors, causes, metric } = await runCase('throws', { behavior: { repeat: 2 } });
  expect(causes()).toEqual([`generator script-error:${locationOf('THROWS')}`]);
  expect(errors()[0]?.example).toMatch(/^cases\.ts:\d+:\d+: TypeError: Cannot read properties of undefined/);
  expect([counterOf(metric('script_exceptions')), counterOf(metric('iterations')), rateOf(metric('http_req_failed')).pass]).toEqual([
    2, 0, 0,
  ]);
});

test.each([
  ['errorPage', 'target status-500', 0],
  ['errorJson', 'target status-503', 1],
  ['notJson', 'target body-unreadable', 0],
  ['notJsonAtPath', 'target body-unreadable', 0],
])("reports only the target's failure if the script stumbles over it: %s", async (name, cause, exceptions) => {
  const { causes, metric } = await runCase(name);
  const tags = { after: 'target-failure', location: locationOf('CONSEQUENCE') };
  expect([causes(), counterOf(metric('script_exceptions', tags))]).toEqual([[cause], exceptions]);
});

test('counts an unreadable body once, however often the script reads it', async () => {
  const { errors } = await runCase('notJsonAtPath');
  expect(errors()).toMatchObject([{ cause: 'body-unreadable', count: 1 }]);
});

test('reads one value of a JSON body, and masks it if it is a token', async () => {
  const { server, errors } = await runCase('selects');
  const hint = '"items.1.id" is not a JSON path: write one like $.items[0].id';
  expect(server.reports()).toEqual([[{ id: 99 }, 100, 'undefined', hint]]);
  expect(errors()[0]?.example).toMatch(/Error: saw \.\.\. \.\.\.$/);
});

test('counts a failure that the script catches', async () => {
  const { server, causes } = await runCase('caught');
  expect([server.reports(), causes()]).toEqual([[[true, 'reset']], ['target reset']]);
});

test('refuses an address that is not a target, even if the script catches the error', async () => {
  const other = await startServer();
  const { server, causes } = await runCase('elsewhere', { scenario: { variables: { case: 'elsewhere', other: other.url } } });
  expect([other.connections(), server.requests]).toEqual([0, []]);
  expect(causes()).toEqual([
    `generator script-error:${locationOf('ELSEWHERE')}`,
    expect.stringContaining('generator script-error:cases.ts'),
  ]);
});

test('explains invalid arguments', async () => {
  const { server } = await runCase('mistakes');
  const expected = [
    'the option json',
    'unknown option data',
    'requestTags',
    'invalid duration soon',
    'needs a number',
    'top level',
    'a promise',
  ];
  expect(server.reports()).toEqual([expected.map((text) => expect.stringContaining(text))]);
});

test.each([
  ['returnsAtOnce', 'iterations', []],
  ['throwsAtOnce', 'script_exceptions', ['generator script-error:unknown']],
  ['measuresAtOnce', 'operations', []],
])('lets the event loop run beside a function that %s', async (name, counter, causes) => {
  const run = await start(name, { url: (await startServer()).url, behavior: { repeat: 'until leave', retryDelay: '0ms' } });
  await until('it has looped', () => {
    run.host.handle({ type: 'flush' });
    return counterOf(run.metric(counter)) > 3;
  });
  await run.drain();
  expect(run.causes()).toEqual(causes);
});

test('ends sleeps, tasks and long polls with the user, and then runs the cleanup', async () => {
  const server = await startServer();
  const run = await start('leaves', { url: server.url });
  await until('the user is in', () => server.requests.length === 2);
  await run.drain();
  expect([server.urls().slice(2), run.causes(), run.counts().finished]).toEqual([['/logout?aborted=true', '/last'], [], 1]);
});

test.each([
  ['ignoresErrors', 30_000, []],
  ['stuck', 1500, ['generator script-error:unknown']],
])('ends a script that does not return: %s', async (name, graceMs, causes) => {
  const server = await startServer();
  const run = await start(name, { url: server.url });
  await until('the user is in', () => {
    run.host.handle({ type: 'flush' });
    return counterOf(run.metric('http_reqs')) > 0;
  });
  await run.drain(graceMs);
  expect(run.causes().filter((cause) => cause !== 'generator overstayed')).toEqual(causes);
});

test('measures latency from the schedule, but not the time that the script takes', async () => {
  // The fourth iteration is due after 3 ms, and ends after four responses of 50 ms.
  const { metric } = await runCase('slow', { behavior: { repeat: 4, every: '1ms' } });
  expect(trendOf(metric('http_req_duration')).max).toBeGreaterThan(190);
  expect((await runCase('ownWait')).server.reports()).toEqual([true]);
});

test('reads streams to their end, to a break, and to a failure', async () => {
  const { server, metric, causes } = await runCase('streams');
  expect(server.reports()).toEqual([['message:a', 'end:b', 3, 'c', 'TargetError', 'status-500']]);
  expect([counterOf(metric('http_stream_events', { name: 'events' })), rateOf(metric('http_req_failed'))]).toMatchObject([
    2,
    { pass: 2, total: 5 },
  ]);
  expect(causes()).toEqual(['target status-500', 'target stream-truncated']);
});

test('times the operations of other clients', async () => {
  const { server, metric, causes } = await runCase('operations');
  expect(server.reports()).toEqual([[42, 'TypeError undefined', 'TargetError code-14', 'TargetError timeout', true]]);
  expect([rateOf(metric('operation_failed')), trendOf(metric('operation_duration')).count]).toMatchObject([{ pass: 2, total: 3 }, 3]);
  expect(causes()).toEqual(['target code-14', 'target timeout']);
});

test('masks and limits what the script logs', async () => {
  const { logged, metric } = await runCase('logs');
  expect(logged().slice(0, 2)).toEqual(['value ... { n: 1 }', '0']);
  expect(logged().length).toBeLessThan(1000);
  expect([counterOf(metric('script_log_lines')), counterOf(metric('script_log_lines', { line: 'value ... { n: 1 }' }))]).toEqual([5001, 1]);
});

test('counts the sleeps that look like those of k6', async () => {
  const { metric } = await runCase('sleeps', { behavior: { repeat: 3 } });
  expect(['short-sleep', 'unawaited-sleep'].map((kind) => counterOf(metric('script_mistakes', { kind })))).toEqual([3, 1]);
});

test.each([
  ['forgetsAwait', 'unawaited-request'],
  ['globalFetch', 'global-fetch'],
  ['negative', 'negative-value'],
])('counts one mistake of a script that %s', async (name, kind) => {
  const { metric } = await runCase(name, { behavior: { repeat: 2 } });
  expect([counterOf(metric('script_mistakes', { kind })), counterOf(metric('script_mistakes'))]).toEqual([1, 1]);
});

test('counts a promise that never settles even if the grace period is short', async () => {
  const server = await startServer();
  const run = await start('stuck', { url: server.url });
  await until('the user is in', () => {
    run.host.handle({ type: 'flush' });
    return counterOf(run.metric('http_reqs')) > 0;
  });
  await run.drain(500);
  expect(counterOf(run.metric('script_mistakes', { kind: 'own-wait' }))).toBe(1);
});

test.each([
  ['wrongBody', ['target check-failed:has items']],
  ['wrongCheck', [`generator script-error:${locationOf('NEVER HELD')}`]],
  ['checksPromise', [`generator script-error:${locationOf('PROMISE')}`]],
  ['brokenAfterFailure', [`generator script-error:${locationOf('BROKEN')}`, 'target status-503']],
  ['typoAfterFailure', [`generator script-error:${locationOf('TYPO')}`, 'target status-503']],
])('blames the right side for %s', async (name, causes) => {
  expect((await runCase(name, { behavior: { repeat: 3 } })).causes()).toEqual(causes);
});

test('counts the iterations that a slow target kept from starting', async () => {
  const server = await startServer();
  const run = await start('hangs', { url: server.url, behavior: { repeat: 4, every: '1ms' } });
  await until('the request is pending', () => server.requests.length === 1);
  const lateAtMs = run.nowMs() + 600;
  await until('the other iterations are late', () => run.nowMs() > lateAtMs);
  await run.drain(100);
  expect([run.causes(), rateOf(run.metric('http_req_failed')).pass]).toEqual([['target never-sent', 'target unanswered'], 4]);
  expect(counterOf(run.metric('script_mistakes'))).toBe(0);
});

test('counts a feed as delivered once it has reopened after a failure', async () => {
  const run = await start('feed', { url: (await startServer()).url, behavior: { repeat: 2 } });
  await until('it is delivered', () => {
    run.host.handle({ type: 'flush' });
    return rateOf(run.metric('ep_delivered')).pass > 0;
  });
  await run.drain();
  expect([run.causes(), counterOf(run.metric('ep_streams', { outcome: 'delivered' }))]).toEqual([['target status-500'], 1]);
});
