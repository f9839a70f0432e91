// Tests generated values, data rows, forEach and parallel steps in a worker, by what a server receives.

import { createHmac } from 'node:crypto';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import type { Shard } from '../../../node/plan/plan-types.ts';
import { startTarget } from '../../../node/target/target.ts';
import { requestText } from '../../support/request-body.ts';
import { counterOf, rateOf, startWorkerHarness, type WorkerHarness } from '../../support/swarm/worker-harness.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close();
});

const folder = mkdtempSync(join(tmpdir(), 'quilt-values-'));
const range = (count: number): number[] => [...Array(count).keys()];
writeFileSync(
  join(folder, 'rows.csv'),
  `row,password\n${range(23)
    .map((row) => `${row},password-of-${row}`)
    .join('\n')}\n`,
);

interface Received {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}
type Respond = (request: Received, response: ServerResponse) => void;

async function serve(respond: Respond = (_, response) => response.end(), isHttp2 = false) {
  const received: Received[] = [];
  const sockets: Socket[] = [];
  const handle = async (incoming: IncomingMessage, response: ServerResponse): Promise<void> => {
    const request = { url: incoming.url ?? '', headers: incoming.headers, body: await requestText(incoming) };
    received.push(request);
    respond(request, response);
  };
  const server = isHttp2 ? createHttp2Server(handle as never) : createServer(handle);
  server.on('connection', (socket: Socket) => sockets.push(socket));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => [server.close(), ...sockets.map((socket) => socket.destroy())]);
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { server, target, received, sockets, paths: () => received.map(({ url }) => url.slice(1)) };
}

async function start(target: string, behavior: object, { endpoints = 1, group = {}, ...sections }: Record<string, unknown> = {}) {
  const users = {
    type: 'http',
    load: { endpoints, shape: [{ step: '100%', for: '50s' }] },
    behavior: { baseUrl: `http://${target}`, ...behavior },
    ...(sections.data !== undefined && { data: 'rows' }),
    ...(group as object),
  };
  const scenario = JSON.stringify({ name: 'lab', groups: { users }, ...sections });
  const harness = await startWorkerHarness({ scenario, targets: [target], scenarioFolder: folder });
  cleanups.push(harness.close);
  return harness;
}

async function runShard(harness: WorkerHarness, shard: Shard, fromMs = 0): Promise<void> {
  harness.grant(60_000);
  harness.load(shard, { fromMs });
  await harness.waitForMessage('stopped', ({ ids }) => ids.includes(`${shard.id}.1`));
}

const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side}:${cause}`))];
const sorted = (texts: readonly string[]): number[] => texts.map(Number).sort((a, b) => a - b);

describe('iterations', () => {
  /** Runs each shard in a worker of its own. */
  async function pathsOf(behavior: object, sections: Record<string, unknown>): Promise<string[]> {
    const { target, paths } = await serve();
    for (const shard of (await start(target, behavior, sections)).shards) await runShard(await start(target, behavior, sections), shard);
    return paths().sort();
  }

  it('have the same numbers, rows and random values on any number of workers, and others with another seed', async () => {
    const behavior = { iterations: 20, requests: [{ url: '/${iteration}/${data.row}/${random.string(12)}' }] };
    const data = { rows: { file: 'rows.csv', per: 'iteration', order: 'random' } };
    const single = await pathsOf(behavior, { endpoints: 7, data, shards: { endpoints: 7 } });
    expect(sorted(single.map((path) => path.split('/')[0] ?? ''))).toEqual(range(20));
    expect(await pathsOf(behavior, { endpoints: 7, data, shards: { endpoints: 3 } })).toEqual(single);
    expect(new Set([...single, ...(await pathsOf(behavior, { endpoints: 7, data, shards: { endpoints: 7 }, seed: 2 }))]).size).toBe(40);
  });

  it.each(['sequential', 'random'])('use each unique row exactly once (%s)', async (order) => {
    const data = { rows: { file: 'rows.csv', per: 'iteration', unique: true, order } };
    const paths = await pathsOf({ iterations: 23, requests: [{ url: '/${data.row}' }] }, { endpoints: 5, data, shards: { endpoints: 2 } });
    expect(sorted(paths)).toEqual(range(23));
  });

  describe('with several tables', () => {
    writeFileSync(
      join(folder, 'accounts.csv'),
      `user,ROW\n${range(5)
        .map((row) => `user${row},${row}`)
        .join('\n')}\n`,
    );
    const accounts = { file: 'accounts.csv', unique: true };
    const rows = { file: 'rows.csv', per: 'iteration', unique: true };
    const partsOf = (paths: readonly string[], at: number): string[] => paths.flatMap((path) => path.split('/')[at] ?? []);

    it.each([
      ['accounts', 'rows'],
      ['rows', 'accounts'],
    ])('keep the account and take a new row (%s, %s)', async (...names) => {
      const before = [{ url: '/${endpoint.index}-${data.user}' }];
      const requests = [{ url: '/${endpoint.index}-user${data.accounts.row}/${data.rows.row}' }];
      const sections = { endpoints: 5, data: { accounts, rows }, group: { data: names }, shards: { endpoints: 2 } };
      const paths = await pathsOf({ iterations: 23, before, requests }, sections);
      expect([...new Set(partsOf(paths, 0))]).toEqual(range(5).map((index) => `${index}-user${index}`));
      expect(sorted(partsOf(paths, 1))).toEqual(range(23));
    });

    it.each([true, false])('draw from random tables independently (unique: %s)', async (unique) => {
      const table = { ...rows, order: 'random', unique };
      const behavior = { iterations: 23, requests: [{ url: '/${data.a.row}/${data.b.row}' }] };
      const paths = await pathsOf(behavior, { data: { a: table, b: table }, group: { data: ['a', 'b'] } });
      expect(paths).toHaveLength(23);
      expect(partsOf(paths, 0)).not.toEqual(partsOf(paths, 1));
    });

    it('end with the shortest unique table, reuse no row after a move, and mask the secrets of each table', async () => {
      const { target, paths } = await serve((request, response) => response.writeHead(500).end(`no ${request.body}`));
      const sections = { data: { rows, accounts: { ...accounts, per: 'iteration' } }, group: { data: ['rows', 'accounts'] } };
      const behavior = { requests: [{ name: 'row', url: '/${data.user}/${data.rows.row}', method: 'POST', text: '${data.password}' }] };
      for (const fromMs of [0, 1000]) {
        const harness = await start(target, behavior, sections);
        await harness.runAll({ fromMs });
        expect(JSON.stringify(harness.errors())).toContain('accounts.csv has no unique row left');
        expect(JSON.stringify(harness.errors())).not.toContain('password-of');
      }
      expect(paths()).toEqual(range(5).map((row) => `user${row}/${row}`));
    });
  });

  it('repeat no number, random value or UUID after a shard has moved', async () => {
    const { target, paths } = await serve();
    const behavior = { repeat: 3, requests: [{ url: '/${iteration}/${random.string(12)}/${uuid}/${endpoint.iteration}' }] };
    for (const fromMs of [0, 1000, 1001]) await (await start(target, behavior, { endpoints: 2 })).runAll({ fromMs });
    expect(range(4).map((part) => new Set(paths().map((path) => path.split('/')[part])).size)).toEqual([18, 18, 18, 3]);
  });

  it('end with a generator error when unique rows run out, and do not reuse the rows of a shard that has moved', async () => {
    const { target, paths } = await serve((request, response) => response.writeHead(500).end(`no ${request.body}`));
    const data = { rows: { file: 'rows.csv', per: 'iteration', unique: true } };
    for (const fromMs of [0, 1000]) {
      const behavior = { requests: [{ name: 'row', url: '/${data.row}', method: 'POST', text: '${data.password}' }] };
      const harness = await start(target, behavior, { endpoints: 4, data });
      await harness.runAll({ fromMs });
      expect(causesOf(harness)).toContain('generator:data-exhausted');
      expect(JSON.stringify(harness.errors())).not.toContain('password-of');
    }
    expect(sorted(paths())).toEqual(range(23));
  });

  it('give an endpoint another row each time, even with as many endpoints as rows', async () => {
    const sections = { endpoints: 23, data: { rows: { file: 'rows.csv', per: 'iteration' } }, shards: { endpoints: 23 } };
    const paths = await pathsOf({ repeat: 2, requests: [{ url: '/${endpoint.index}/${data.row}' }] }, sections);
    expect(paths).toEqual(
      range(23)
        .flatMap((index) => [`${index}/${index}`, `${index}/${(index + 1) % 23}`])
        .sort(),
    );
  });
});

describe('named values', () => {
  it('last for a request, an iteration or a session, and sign the request that is sent', async () => {
    const { target, received } = await serve();
    const values = {
      nonce: { value: '${uuid}', per: 'request' },
      order: '${uuid}',
      device: { value: '${uuid}', per: 'session' },
      count: '${random.int(5, 5)}',
      mac: { hmac: { key: 'the-shared-secret', message: '${request.method} ${request.path} ${values.nonce} ${request.body}' } },
    };
    const json = {
      nonce: '${values.nonce}',
      order: '${values.order}',
      device: '${values.device}',
      count: '${values.count}',
      id: '${uuid}',
    };
    const requests = [{ url: '/a?b=${now}', method: 'POST', headers: { mac: '${values.mac}' }, json, repeat: 2 }];
    await (await start(target, { repeat: 2, requests }, { values })).runAll();
    const bodies = received.map(({ body }) => JSON.parse(body));
    expect(['nonce', 'order', 'device'].map((name) => new Set(bodies.map((body) => body[name])).size)).toEqual([4, 2, 1]);
    expect(bodies[0].count).toBe(5);
    for (const { url, headers, body } of received)
      expect(headers.mac).toBe(
        createHmac('sha256', 'the-shared-secret')
          .update(`POST ${url} ${JSON.parse(body).nonce} ${body}`)
          .digest('hex'),
      );
  });

  it('work in the provisioning of meetings and in WebSocket messages, where a session takes a row', async () => {
    const { server, target, received } = await serve();
    const message = new Promise((resolve) =>
      new WebSocketServer({ server: server as never }).on('connection', (socket) =>
        socket.on('message', (data) => resolve(JSON.parse(String(data)))),
      ),
    );
    const hello = [{ json: { room: '${values.room}', again: '${values.room}', number: '${iteration}', row: '${data.row}' } }];
    const harness = await start(
      target,
      {},
      {
        values: { room: 'room-${random.int(7, 7)}' },
        data: { rows: { file: 'rows.csv', per: 'iteration' } },
        meetings: { count: 1, provision: { url: `http://${target}/\${values.room}`, json: { id: '${uuid}' } } },
        group: { type: 'websocket', behavior: { url: `ws://${target}/`, onOpen: hello } },
      },
    );
    const [meetings, endpoints] = harness.shards as [Shard, Shard];
    harness.host.handle({ type: 'provision', id: '0.1', shard: meetings, meetings: [0] });
    await harness.waitForMessage('provisioned');
    expect(received).toMatchObject([{ url: '/room-7', body: expect.stringMatching(/^\{"id":"[\da-f-]{36}"\}$/) }]);
    harness.grant(60_000);
    harness.load(endpoints);
    expect(await message).toEqual({ room: 'room-7', again: 'room-7', number: 0, row: '0' });
  });
});

it('repeats a provisioning request without a response, and warns that its meeting may exist twice', async () => {
  const { target, received } = await serve((_request, response) => received.length > 1 && response.end());
  const meetings = { count: 1, provision: { url: `http://${target}/`, timeout: '2s' } };
  const harness = await start(target, { requests: [{ url: '/' }] }, { meetings });
  harness.host.handle({ type: 'provision', id: '0.1', shard: harness.shards[0] as Shard, meetings: [0] });
  await harness.waitForMessage('provisioned');
  expect(harness.sent).toContainEqual({ type: 'note', level: 'warn', message: expect.stringMatching(/^meeting 0 may have a copy/) });
});

it.each([
  ['POST', 1],
  ['GET', 0],
])('warns of a provisioning %s with two gateway errors %d times', async (method, count) => {
  const statuses = [502, 504];
  const { target } = await serve((_request, response) => response.writeHead(statuses.shift() ?? 200).end());
  const meetings = { count: 1, provision: { method, url: `http://${target}/` } };
  const harness = await start(target, { requests: [{ url: '/' }] }, { meetings });
  harness.host.handle({ type: 'provision', id: '0.1', shard: harness.shards[0] as Shard, meetings: [0] });
  await harness.waitForMessage('provisioned');
  expect(harness.sent.filter((sent) => sent.type === 'note' && sent.message.includes('may have a copy'))).toHaveLength(count);
});

describe('forEach', () => {
  it('loops over literal lists, counts and captured arrays, and collects values', async () => {
    const list = '{"items":[{"id":12345678901234567890,"tags":["a","b"]},{"id":2,"tags":[]}],"none":[]}';
    const { target, paths, received } = await serve(({ url }, response) => response.end(url === '/list' ? list : `{"seen":"${url}"}`));
    const requests = [
      { url: '/list', captures: { items: '$.items', none: '$.none' } },
      { forEach: '${captured.none}', url: '/never' },
      { forEach: '${captured.items}', as: 'it', requests: [{ url: '/${it.id}' }, { forEach: '${it.tags}', url: '/${it.id}/${item}' }] },
      { forEach: 2, url: '/n${item}', captures: { seen: '$.seen' }, collect: { all: { path: '${captured.seen}', n: '${item | json}' } } },
      { forEach: ['x', '${endpoint.id}'], url: '/${item}', method: 'POST', json: '${captured.all | json}' },
    ];
    await (await start(target, { repeat: 1, requests })).runAll();
    const id = '12345678901234567890';
    expect(paths()).toEqual(['list', id, `${id}/a`, `${id}/b`, '2', 'n0', 'n1', 'x', 'users-0']);
    expect(received.at(-1)?.body).toBe('[{"path":"/n0","n":0},{"path":"/n1","n":1}]');
  });

  it('fails the iteration if the target sends no list', async () => {
    const { target, paths } = await serve((_, response) => response.end('{"items":{"a":1}}'));
    const requests = [{ url: '/list', captures: { items: '$.items' } }, { forEach: '${captured.items}', url: '/item' }, { url: '/next' }];
    const harness = await start(target, { repeat: 1, requests });
    await harness.runAll();
    expect([paths(), causesOf(harness)]).toEqual([['list'], ['target:not-a-list']]);
    expect(rateOf(harness.metric('http_req_failed'))).toMatchObject({ pass: 1, total: 2 });
  });

  it('counts a pick from an empty list of the target as a failed request', async () => {
    const { target } = await serve((_, response) => response.end('{"items":[]}'));
    const requests = [
      { url: '/list', captures: { items: '$.items' } },
      { name: 'item', url: '/${random.pick(captured.items)}' },
    ];
    const harness = await start(target, { repeat: 1, requests });
    await harness.runAll();
    expect(causesOf(harness)).toEqual(['target:not-a-list']);
    expect(rateOf(harness.metric('http_req_failed', { name: 'item' }))).toMatchObject({ pass: 1, total: 1 });
  });

  it.each([1, 3])('collects only what each round has captured itself (concurrency %i)', async (concurrency) => {
    const { target, received } = await serve((_, response) => response.end('{"id":7}'));
    const create = { url: '/create', captures: { id: '$.id' } };
    const requests = [
      create,
      { forEach: 4, concurrency, requests: [{ ...create, if: { value: '${item}', below: 3 } }], collect: { ids: '${captured.id}' } },
      { url: '/done', method: 'POST', text: '${captured.ids}' },
    ];
    await (await start(target, { repeat: 1, requests })).runAll();
    expect(received.at(-1)?.body).toBe('["7","7","7"]');
  });

  it('collects the capture of a round that fails later, but not its item', async () => {
    const { target, received } = await serve(({ url }, response) => response.writeHead(url === '/open/1' ? 500 : 200).end('{"id":7}'));
    const round = [{ url: '/create', captures: { id: '$.id' } }, { url: '/open/${item}' }];
    const requests = [{ forEach: 3, requests: round, collect: { ids: '${captured.id}', items: '${item}' } }];
    const after = [{ url: '/done', method: 'POST', text: '${captured.ids}${captured.items}' }];
    await (await start(target, { repeat: 1, requests, after })).runAll();
    expect(received.at(-1)?.body).toBe('["7","7"]["0"]');
  });
});

describe('parallel steps', () => {
  /** Answers requests to /wait only when `count` of them are pending. */
  function inBatches(count: number): Respond {
    const pending: (() => void)[] = [];
    return ({ url }, response) => {
      const answer = (): void =>
        void response.writeHead(url.endsWith('bad') ? 500 : 200, { 'set-cookie': 'a=1; Path=/' }).end(`{"url":"${url}"}`);
      if (!url.startsWith('/wait')) return answer();
      if (pending.push(answer) === count) for (const each of pending.splice(0)) each();
    };
  }

  it.each([false, true])('run at the same time, reuse connections, and share cookies and captures (HTTP/2: %s)', async (isHttp2) => {
    const { target, received, sockets, paths } = await serve(inBatches(3), isHttp2);
    const requests = [
      { parallel: ['a', 'b', 'c'].map((name) => ({ url: `/wait-${name}`, captures: { [name]: '$.url' } })) },
      { forEach: 6, concurrency: 3, url: '/wait${item}', captures: { url: '$.url' }, collect: { urls: '${captured.url}' } },
      { url: '/done${captured.a}${captured.b}${captured.c}', method: 'POST', text: '${captured.urls}' },
    ];
    const harness = await start(target, { repeat: 2, cookies: true, requests, ...(isHttp2 && { http2: 'prior-knowledge' }) });
    await harness.runAll();
    expect([causesOf(harness), paths().length, sockets.length]).toEqual([[], 20, isHttp2 ? 1 : 3]);
    expect(received[9]).toMatchObject({ url: '/done/wait-a/wait-b/wait-c', body: JSON.stringify(range(6).map((item) => `/wait${item}`)) });
    expect(received.slice(3, 10).map(({ headers }) => headers.cookie)).toEqual(Array(7).fill('a=1'));
  });

  it('start nothing more after a failure', async () => {
    const { target, paths } = await serve(inBatches(2));
    const requests = [{ parallel: [{ url: '/wait-bad' }, { url: '/wait-also-bad' }, { url: '/third' }], concurrency: 2 }, { url: '/next' }];
    const harness = await start(target, { repeat: 1, requests });
    await harness.runAll();
    expect([paths().sort(), rateOf(harness.metric('http_req_failed'))]).toMatchObject([
      ['wait-also-bad', 'wait-bad'],
      { pass: 2, total: 2 },
    ]);
  });

  it('keep the think time after a failure', async () => {
    const { target, paths } = await serve(inBatches(1));
    const harness = await start(target, { repeat: 2, requests: [{ parallel: [{ url: '/bad' }, { url: '/b' }], think: '200ms' }] });
    const startMs = harness.nowMs();
    await harness.runAll();
    expect(paths()).toHaveLength(4);
    expect(harness.nowMs() - startMs).toBeGreaterThanOrEqual(200);
  });

  it.each([false, true])('all fail when the connection is cut (HTTP/2: %s)', async (isHttp2) => {
    const pending = Promise.withResolvers<void>();
    const { target, received } = await serve(() => received.length === 3 && pending.resolve(), isHttp2);
    const requests = [{ forEach: 3, concurrency: 3, url: '/a' }];
    const harness = await start(target, { repeat: 1, requests, ...(isHttp2 && { http2: 'prior-knowledge' }) });
    const running = harness.runAll();
    await pending.promise;
    const atMs = harness.nowMs();
    harness.host.handle({
      type: 'client-fault',
      fault: { id: 'f', seed: 1, groups: ['users'], share: 1, what: 'cut', atMs, untilMs: atMs + 1000 },
    });
    await running;
    expect([causesOf(harness), rateOf(harness.metric('http_req_failed'))]).toMatchObject([['target:cut'], { pass: 3, total: 3 }]);
  });

  it('are all interrupted when the endpoint must stop', async () => {
    const pending = Promise.withResolvers<void>();
    const { target, received } = await serve(() => received.length === 4 && pending.resolve());
    const harness = await start(target, { requests: [{ parallel: [{ url: '/a' }, { forEach: 3, concurrency: 3, url: '/b' }] }] });
    const running = harness.runAll();
    await pending.promise;
    harness.host.handle({ type: 'stop', ids: ['0.1'], graceMs: 0, reason: 'test' });
    await running;
    expect(counterOf(harness.metric('http_req_interrupted'))).toBe(4);
    expect(causesOf(harness)).not.toContain('generator:overstayed');
  });
});

it('scenarios/shop.yaml passes against the test target', async () => {
  const target = await startTarget({});
  const scenarioFolder = fileURLToPath(new URL('../../../scenarios/', import.meta.url));
  const scenario = readFileSync(join(scenarioFolder, 'shop.yaml'), 'utf8').replace('think: 100ms', 'think: 1ms');
  const harness = await startWorkerHarness({
    scenario,
    scenarioFolder,
    targets: [new URL(target.url).host],
    variables: { target: target.url },
  });
  cleanups.push(harness.close, () => target.stop());
  await harness.runAll();
  expect(harness.errors()).toEqual([]);
  expect([counterOf(harness.metric('iterations')), counterOf(harness.metric('http_reqs'))]).toEqual([50, 300]);
  expect(rateOf(harness.metric('checks'))).toMatchObject({ pass: 100, total: 100 });
});
