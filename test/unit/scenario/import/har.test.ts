// Tests the journeys imported from HAR files of various tools: which requests are kept or omitted, which values are
// captured from responses, and the messages for broken files.

import { describe, expect, it } from 'vitest';
import { importScenario } from '../../../../node/scenario/import/import-scenario.ts';
import { type HarExchange, harOf } from '../../../support/web/har.ts';
import { imported, requestsOf } from '../../../support/web/imported-scenario.ts';

const SITE = 'https://shop.example.com';
const importHar = (exchanges: readonly HarExchange[], keep: readonly string[] = []) =>
  imported(harOf(exchanges), { name: 'visit.har', keep });
const sentRequests = (exchanges: readonly HarExchange[], captured: Record<string, string> = {}): string[] =>
  requestsOf(importHar(exchanges), captured).map(({ method, origin, path, body = '' }) =>
    `${method} ${origin.replace(SITE, '')}${path} ${body}`.trim(),
  );

describe('a recorded visit', () => {
  const visit: HarExchange[] = [
    { url: `${SITE}/`, kind: 'document' },
    { url: `${SITE}/app.js`, kind: 'script', type: 'text/javascript' },
    { url: `${SITE}/logo`, type: 'image/png' },
    { url: 'https://api.example.com/cart', method: 'OPTIONS', kind: 'preflight' },
    { url: 'https://api.example.com/cart', response: {} },
    { url: 'https://counter.example.net/hit?x=1', method: 'POST' },
    { url: 'data:text/plain,x' },
    { url: 'wss://shop.example.com/live?token=1', kind: 'websocket', status: 101 },
    { url: `${SITE}/gone`, status: 404 },
    { url: `${SITE}/cancelled`, status: 0 },
  ];
  it('keeps the requests that a load test would make, and notes the rest', () => {
    const { options, notes, scenario } = importHar(visit);
    expect(options.requests.map(({ url, expect: statuses }) => [url, statuses])).toEqual([
      ['/', undefined],
      ['https://api.example.com/cart', undefined],
      [
        '/gone',
        [
          [200, 299],
          [404, 404],
        ],
      ],
    ]);
    expect(scenario.targets).toEqual({ shop: SITE, api: 'https://api.example.com' });
    expect(notes).toEqual([
      expect.stringContaining('a separate group'),
      'not imported: requests to counter.example.net; use --keep HOST for a host that is yours',
      'not imported: 2 static files (images, styles, scripts); use --keep static to include them',
      'not imported: 1 request without a response',
    ]);
  });
  it('keeps what --keep selects', () => {
    const { options } = importHar(visit, ['static', 'counter.example.net']);
    expect(options.requests.map(({ url }) => url)).toEqual([
      '/',
      '/app.js',
      '/logo',
      'https://api.example.com/cart',
      'https://counter.example.net/hit?x=1',
      '/gone',
    ]);
  });
});

it('keeps the headers that matter to an application, and writes shared ones once', () => {
  const browser = {
    'user-agent': 'Mozilla/5.0',
    'sec-fetch-mode': 'cors',
    'accept-language': 'de',
    accept: '*/*',
    host: 'shop.example.com',
    ':path': '/',
  };
  const { options } = importHar([
    { url: `${SITE}/`, headers: { ...browser, accept: 'text/html,application/xhtml+xml,application/xml;q=0.9', referer: `${SITE}/x` } },
    { url: `${SITE}/a`, headers: { ...browser, 'x-requested-with': 'XMLHttpRequest', origin: SITE }, post: { a: 1 } },
    { url: `${SITE}/b`, headers: { ...browser, 'content-type': 'text/plain;charset=UTF-8', referer: `${SITE}/x` }, post: 'a b' },
  ]);
  expect([options.headers, ...options.requests.map(({ headers }) => headers)]).toEqual([
    { 'accept-language': 'de' },
    { accept: 'text/html' },
    { 'x-requested-with': 'XMLHttpRequest', origin: SITE },
    { 'content-type': 'text/plain;charset=UTF-8', referer: `${SITE}/x` },
  ]);
});

it('identical consecutive requests become one request with repeat', () => {
  const poll: HarExchange = { url: `${SITE}/news`, afterMs: 1000 };
  const { options } = importHar([{ url: `${SITE}/` }, poll, poll, poll, { url: `${SITE}/end`, afterMs: 1000 }]);
  expect(options.requests.map(({ url, repeat }) => `${url} ${repeat}`)).toEqual(['/ 1', '/news 3', '/end 1']);
});

it("keeps the user's think times, but not the page's own delays", () => {
  const { options } = importHar([
    { url: `${SITE}/` },
    { url: `${SITE}/late.css`, durationMs: 900 },
    { url: `${SITE}/live`, kind: 'websocket', status: 101, overlaps: true, durationMs: 9000 },
    { url: `${SITE}/events`, type: 'text/event-stream', status: 0, overlaps: true, durationMs: 9000 },
    { url: `${SITE}/a`, afterMs: 2137 },
    { url: `${SITE}/b`, afterMs: 90 },
    { url: `${SITE}/c`, afterMs: 17_310 },
    { url: `${SITE}/d`, afterMs: 3_600_000 },
  ]);
  expect(options.requests.map(({ think }) => think)).toEqual(
    [2000, undefined, 17_000, 60_000, 26_000].map((ms) => (ms === undefined ? undefined : { distribution: 'fixed', ms })),
  );
});

describe('redirects', () => {
  const redirectTo = (location: string): Pick<HarExchange, 'status' | 'responseHeaders'> => ({
    status: 302,
    responseHeaders: [['location', location]],
  });
  it('are followed by the client, and not requested twice', () => {
    const exchanges = [
      { url: `${SITE}/login`, post: 'a=b', ...redirectTo('/home') },
      { url: `${SITE}/home`, ...redirectTo(`${SITE}/home/`) },
      { url: `${SITE}/home/` },
      { url: `${SITE}/home/` },
    ];
    expect(sentRequests(exchanges)).toEqual(['POST /login a=b', 'GET /home/']);
    expect(importHar(exchanges).options.redirects).toBe(10);
  });
  it('may lead to another first-party host, which becomes a target', () => {
    const { scenario, options } = importHar([
      { url: 'http://example.com/', ...redirectTo(`${SITE}/`) },
      { url: `${SITE}/` },
      { url: `${SITE}/a` },
      { url: `${SITE}/b` },
    ]);
    expect(scenario.targets).toEqual({ example: 'http://example.com', shop: SITE });
    expect([options.baseUrl, ...options.requests.map(({ url }) => url)]).toEqual([SITE, 'http://example.com/', '/a', '/b']);
  });
  it('become separate requests if a value in them is needed later, or if they lead to a third party', () => {
    const code = 'c0de-4711-abcd';
    const exchanges = [
      { url: `${SITE}/authorize`, ...redirectTo(`/callback?code=${code}`) },
      { url: `${SITE}/callback?code=${code}`, ...redirectTo('/home') },
      { url: `${SITE}/home` },
      { url: `${SITE}/token`, post: { code } },
    ];
    const { options } = importHar(exchanges);
    expect(options.requests.map(({ redirects }) => redirects)).toEqual([0, 0, undefined, undefined]);
    expect(options.requests.map(({ url, json }) => json ?? url)).toEqual([
      '/authorize',
      '${captured.location}',
      '/home',
      { code: '${captured.code | urldecode}' },
    ]);
    const thirdParty = importHar([
      { url: `${SITE}/out`, ...redirectTo('https://other.example.org/') },
      { url: 'https://other.example.org/' },
      { url: `${SITE}/` },
    ]);
    expect(thirdParty.options.requests.map(({ redirects }) => redirects)).toEqual([0, undefined]);
  });
});

describe('the expected status', () => {
  const redirectTo = (location: string): Pick<HarExchange, 'status' | 'responseHeaders'> => ({
    status: 302,
    responseHeaders: [['location', location]],
  });
  const expectations = (exchanges: readonly HarExchange[]): unknown[] => {
    const { options } = importHar(exchanges);
    return [options.expect, ...options.requests.map(({ expect: statuses }) => statuses)];
  };
  const OK = [200, 299];
  const REDIRECT = [300, 399];

  it('treats a redirect to a login page as a failure, although that page returns 200', () => {
    const login = [{ url: `${SITE}/login`, post: 'user=ann', ...redirectTo('/home') }, { url: `${SITE}/home` }, { url: `${SITE}/api/me` }];
    expect(expectations(login)).toEqual([[OK], undefined, undefined]);
    expect(importHar(login).options).toMatchObject({ redirected: false, requests: [{ redirected: true, endsAt: '/home' }, {}] });
  });
  it('allows a redirect if the recording has only that, and allows a 304', () => {
    const thirdParty = [
      { url: `${SITE}/out`, ...redirectTo('https://other.example.org/') },
      { url: `${SITE}/a`, status: 304 },
    ];
    expect(expectations(thirdParty)).toEqual([[OK], [REDIRECT], [OK, [304, 304]]]);
  });
  it('is the default for recordings without responses', () => {
    expect(expectations([{ url: `${SITE}/`, status: 0 }])).toEqual([[[200, 399]], undefined]);
  });

  const graphqlExchange = (post: object, response: object = { data: {} }): HarExchange => ({ url: `${SITE}/graphql`, post, response });
  it.each<[string, HarExchange, string, string?]>([
    [
      'GraphQL with an operation name',
      graphqlExchange({ query: 'query Cart($id: ID!) { cart(id: $id) { id } }' }),
      'POST /graphql Cart',
      '$.errors',
    ],
    ['GraphQL without a name', graphqlExchange({ query: '# all\n{ users { id } }' }), 'POST /graphql users', '$.errors'],
    ['a persisted GraphQL query', graphqlExchange({ operationName: 'Cart', extensions: {} }), 'POST /graphql Cart', '$.errors'],
    ['GraphQL that failed', graphqlExchange({ query: 'mutation Pay { pay }' }, { errors: [{}] }), 'POST /graphql Pay'],
    ['GraphQL that streams', { ...graphqlExchange({ query: 'query Feed { feed }' }), response: '---' }, 'POST /graphql Feed'],
    ['JSON-RPC', graphqlExchange({ jsonrpc: '2.0', id: 1, method: 'eth_call' }), 'POST /graphql eth_call', '$.error'],
    ['a query that is not GraphQL', graphqlExchange({ query: 'shoes' }), ''],
  ])('%s gets a name from its operation, and a check for errors', (_, exchange, name, errors) => {
    const { options, scenario } = importHar([exchange]);
    const [request] = options.requests;
    expect(request?.name ?? '').toBe(name);
    expect(request?.checks).toMatchObject(errors === undefined ? [] : [{ name: 'no errors', json: errors, exists: false }]);
    expect(scenario.thresholds.some(({ metric }) => metric === 'checks')).toBe(errors !== undefined);
  });
});

describe('values from a response', () => {
  const TOKEN = 'eyJhbGciOi.J9.4711';
  const use = (headers: Record<string, string> = { authorization: `Bearer ${TOKEN}` }): HarExchange => ({ url: `${SITE}/me`, headers });
  const capturesOf = (exchanges: readonly HarExchange[]): unknown[] =>
    importHar(exchanges).options.requests.map(({ captures }) => captures);

  it.each<[string, HarExchange, object]>([
    ['JSON', { url: `${SITE}/login`, response: { data: [{ 'access token': TOKEN }] } }, { access_token: '$.data[0]["access token"]' }],
    ['a header', { url: `${SITE}/login`, responseHeaders: [['X-Token', TOKEN]] }, { x_token: { header: 'x-token' } }],
    [
      'a header with a scheme',
      { url: `${SITE}/login`, responseHeaders: [['Authorization', `Bearer ${TOKEN}`]] },
      { authorization: { header: 'authorization', regex: 'Bearer (\\S+)' } },
    ],
    [
      'a script',
      { url: `${SITE}/login`, response: `<script>let csrfToken = "${TOKEN}"` },
      { csrfToken: { regex: 'csrfToken = "([^"]+)' } },
    ],
    [
      'a meta tag',
      { url: `${SITE}/login`, response: `<meta name="csrf-token" content="${TOKEN}">` },
      { csrf_token: { regex: 'name="csrf-token"[^>]*?\\scontent="([^"]*)' } },
    ],
    [
      'a form field',
      { url: `${SITE}/login`, response: `<input value='${TOKEN}' type=hidden name=_t>` },
      { _t: { regex: "value='([^']*)[^>]*?\\sname=_t" } },
    ],
  ])('%s', (_, login, captures) => {
    expect(capturesOf([login, use()])).toEqual([captures, {}]);
  });

  it('a cookie', () => {
    const { options } = importHar([{ url: `${SITE}/login`, responseHeaders: [['set-cookie', `t=${TOKEN}; Path=/`]] }, use()]);
    expect(options.requests[1]?.headers).toEqual({ authorization: 'Bearer ${cookie.t | urldecode}' });
  });

  it('are reused in paths, queries, forms, JSON and text', () => {
    const item = { id: 8, key: 'k-1234-xyz' };
    const exchanges: HarExchange[] = [
      { url: `${SITE}/api/items`, response: { page: 8, items: [{ id: 7 }, item] } },
      { url: `${SITE}/api/items/8?key=${item.key}&page=8` },
      { url: `${SITE}/api/orders`, post: { item_id: 8, page: 8, note: item.key } },
      { url: `${SITE}/old`, post: `item_id=8&key=${item.key}&n=8` },
      { url: `${SITE}/log`, post: `seen k-1234-xyz, and k-1234-xyz-4711`, headers: { 'content-type': 'text/plain' } },
    ];
    expect(sentRequests(exchanges, { id: '9', key: 'new' })).toEqual([
      'GET /api/items',
      'GET /api/items/9?key=new&page=8',
      'POST /api/orders {"item_id":9,"page":8,"note":"new"}',
      'POST /old item_id=9&key=new&n=8',
      'POST /log seen new, and k-1234-xyz-4711',
    ]);
  });

  it('are not captured if the user sent them first', () => {
    const exchanges = [
      { url: `${SITE}/search?q=room-4711-b`, response: { query: 'room-4711-b' } },
      { url: `${SITE}/search?q=room-4711-b&page=2` },
    ];
    expect(capturesOf(exchanges)).toEqual([{}, {}]);
  });
});

it('passwords and keys become variables', () => {
  const { scenario, options, text } = importHar([
    { url: `${SITE}/login`, post: { user: 'ann', password: 'pass word', pin: 4711 } },
    { url: `${SITE}/a`, headers: { 'x-api-key': 'abc' }, post: 'new_password=p%24{x}' },
  ]);
  expect(scenario.variables).toEqual({ password: 'pass word', pin: '4711', x_api_key: 'abc', new_password: 'p${x}' });
  expect(options.requests.map(({ json, form }) => json ?? form)).toEqual([
    { user: 'ann', password: 'pass word', pin: 4711 },
    { new_password: 'p$${x}' },
  ]);
  expect(text).toContain('password: { secret: true }\n  pin: { secret: true, type: number }');
  expect(text).not.toMatch(/pass word|4711|abc|\{x\}/);
});

it('an idempotency key is omitted with a note', () => {
  const { options, notes } = importHar([
    { url: `${SITE}/charges`, post: { amount: 1 }, headers: { 'Idempotency-Key': 'KG5LxwFBepaKHyUD' } },
  ]);
  expect([options.headers, options.requests[0]?.headers]).toEqual([{}, {}]);
  expect(notes).toEqual([expect.stringContaining('not imported: Idempotency-Key')]);
});

it('enables cookies, and sends preexisting ones unchanged', () => {
  const cookie = (value: string): HarExchange => ({
    url: `${SITE}/`,
    headers: { cookie: value },
    responseHeaders: [['set-cookie', 'own=1']],
  });
  const { options, scenario, notes } = importHar([cookie('sid=abc; _ga=1'), cookie('sid=abc; own=1')]);
  expect([options.cookies, options.headers, scenario.variables]).toEqual([true, { cookie: 'sid=abc' }, { cookie: 'sid=abc' }]);
  expect(notes[0]).toContain('starts logged in');
  expect(importHar([{ url: `${SITE}/` }]).options.cookies).toBe(true);
});

it('a long journey is split into lists, and truncated if it exceeds the scenario size limit', () => {
  const manyExchanges = (count: number, post?: object): HarExchange[] =>
    Array.from({ length: count }, (_, at) => ({ url: `${SITE}/p/a${at}`, ...(post && { post }) }));
  const { options } = importHar(manyExchanges(450));
  expect(options.requests.map(({ requests }) => requests?.length)).toEqual([200, 200, 50]);
  const truncated = importHar(manyExchanges(30, { text: 'x'.repeat(50_000) }));
  expect(truncated.notes[0]).toMatch(/^only the first 1\d of 30 requests/);
});

it('notes the uploaded files that the recording lacks with their fields, and a form without a body', () => {
  const type = { name: 'content-type', value: 'multipart/form-data; boundary=b' };
  const part = (name: string, file: string) => `--b\r\nContent-Disposition: form-data; name="${name}"; filename="${file}"\r\n\r\n\r\n`;
  const entry = (path: string, text: string): object => ({
    startedDateTime: '2026-03-01T10:00:00Z',
    request: { method: 'POST', url: `${SITE}${path}`, headers: [type], postData: { mimeType: type.value, text } },
    response: { status: 200, headers: [], content: {} },
  });
  const entries = [entry('/both', `${part('a', 'my photo.png')}${part('b', 'c.pdf')}--b--\r\n`), entry('/lost', '')];
  const { notes, options } = imported(JSON.stringify({ log: { entries } }));
  expect(options.requests.map(({ multipart }) => Object.keys(multipart ?? {}))).toEqual([['a', 'b'], []]);
  expect(notes).toEqual([
    "the recording lacks the uploaded files: put my photo.png, c.pdf next to the scenario, and add a: { file: './my photo.png' }, b: { file: './c.pdf' } under multipart",
    'the recording lacks the body of POST /lost: add it under multipart, form or json',
  ]);
});

describe('HAR output of each tool', () => {
  const field = (name: string, value: string): object => ({ name, value });
  const at = (second: number): string => `2026-03-01T10:00:0${second}`;
  const JSON_TYPE = 'application/json';
  const base64 = Buffer.from('{"token":"tok-é-4711"}').toString('base64');
  const log = (name: string, entries: object[]): string =>
    JSON.stringify({ log: { version: '1.2', creator: { name, version: '1' }, pages: [], entries } });
  const tools: Readonly<Record<string, string>> = {
    Firefox: log('Firefox', [
      {
        startedDateTime: `${at(1)}.123+01:00`,
        request: {
          method: 'POST',
          url: `${SITE}/login`,
          httpVersion: 'HTTP/2',
          headers: [
            field('Host', 'shop.example.com'),
            field('Content-Type', 'application/x-www-form-urlencoded'),
            field('User-Agent', 'Mozilla/5.0'),
          ],
          postData: {
            mimeType: 'application/x-www-form-urlencoded',
            params: [field('user', 'ann')],
            text: 'Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 8\r\n\r\nuser=ann',
          },
        },
        response: { status: 200, headers: [], content: { mimeType: JSON_TYPE, size: 9, text: '{"token":"tok-é-4711"}' }, redirectURL: '' },
        cache: {},
        time: 12,
        _securityState: 'secure',
        connection: '443',
      },
      {
        startedDateTime: `${at(3)}.000+01:00`,
        request: { method: 'GET', url: `${SITE}/me`, httpVersion: 'HTTP/2', headers: [field('X-Token', 'tok-é-4711')] },
        response: { status: 200, headers: [], content: { mimeType: JSON_TYPE, size: 0, comment: 'The response is not included.' } },
        time: 5,
      },
    ]),
    Safari: log('WebKit Web Inspector', [
      {
        startedDateTime: `${at(1)}.123Z`,
        time: 12.3,
        _fetchType: 'Network Load',
        request: {
          method: 'POST',
          url: `${SITE}/login`,
          httpVersion: 'h2',
          headers: [field(':method', 'POST'), field('Content-Type', 'application/x-www-form-urlencoded')],
          postData: { mimeType: 'application/x-www-form-urlencoded', text: 'user=ann', params: [field('user', 'ann')] },
        },
        response: {
          status: 200,
          headers: [],
          content: { mimeType: JSON_TYPE, text: base64, encoding: 'base64' },
          redirectURL: '',
          _error: null,
        },
      },
      {
        startedDateTime: `${at(3)}.000Z`,
        time: 0,
        request: { method: 'GET', url: `${SITE}/me#top`, httpVersion: 'h2', headers: [field('X-Token', 'tok-é-4711')], bodySize: -1 },
        response: { status: 200, headers: [], content: {} },
      },
    ]),
    Fiddler: log('Fiddler', [
      {
        startedDateTime: `${at(0)}.0000000+01:00`,
        time: 9,
        request: { method: 'CONNECT', url: 'http://shop.example.com:443', headers: [] },
        response: { status: 200 },
      },
      {
        startedDateTime: `${at(3)}.0000000+01:00`,
        time: 9,
        request: { method: 'GET', url: `${SITE}/me`, httpVersion: 'HTTP/2.0', headers: [field('X-Token', 'tok-é-4711')], postData: null },
        response: { status: 200, headers: null, content: null },
      },
      {
        startedDateTime: `${at(1)}.1234567+01:00`,
        time: 9,
        request: {
          method: 'POST',
          url: `${SITE}/login`,
          httpVersion: 'HTTP/2.0',
          headers: [field('Content-Type', 'application/x-www-form-urlencoded')],
          postData: { mimeType: '', params: [field('user', 'ann')] },
        },
        response: {
          status: 200,
          headers: [field('Content-Type', JSON_TYPE)],
          content: { mimeType: JSON_TYPE, text: base64, encoding: 'base64' },
        },
      },
    ]),
  };
  it.each(Object.keys(tools))('%s', (tool) => {
    const { options, notes } = imported(tools[tool] as string, { name: 'a b.har' });
    expect(options).toMatchObject({ http2: true, cookies: true });
    expect(options.requests).toMatchObject([
      { method: 'POST', url: '/login', form: { user: 'ann' }, captures: { token: '$.token' }, think: { ms: 2000 } },
      { url: '/me', headers: { 'x-token': '${captured.token}' } },
    ]);
    expect(notes).toEqual(
      tool === 'Firefox' ? ["not imported: the browser's user-agent; if the server needs one, add it under headers"] : [],
    );
  });

  it('Chromium, with a service worker, an upload and no cookies', () => {
    const post =
      '--b\r\nContent-Disposition: form-data; name="a"\r\n\r\nb\r\n--b\r\nContent-Disposition: form-data; name="f"; filename="x.pdf"\r\nContent-Type: application/pdf\r\n\r\n\r\n--b--\r\n';
    const entries = [true, false].map((isByWorker) => ({
      startedDateTime: `${at(1)}Z`,
      time: 1,
      request: { method: 'GET', url: `${SITE}/list`, headers: [] },
      response: { status: 200, _fetchedViaServiceWorker: isByWorker },
    }));
    const upload = {
      startedDateTime: `${at(2)}Z`,
      time: 1,
      request: {
        method: 'POST',
        url: `${SITE}/up`,
        headers: [field('content-type', 'multipart/form-data; boundary=b')],
        postData: { text: post },
      },
      response: { status: 200 },
    };
    const { options, notes } = imported(log('WebInspector', [...entries, upload]));
    expect(options.cookies).toBe(true);
    expect(options.requests.map(({ url, multipart }) => multipart ?? url)).toEqual([
      '/list',
      { a: 'b', f: { text: '', type: 'application/pdf', name: 'x.pdf' } },
    ]);
    expect(notes).toEqual([expect.stringContaining('sensitive data'), expect.stringContaining('x.pdf')]);
  });
});

describe('Playwright', () => {
  const entry = (request: object, overrides: object = {}): object => ({
    startedDateTime: '2026-03-01T10:00:00Z',
    request: { method: 'POST', url: `${SITE}/up`, headers: [], bodySize: 0, ...request },
    response: { status: 200 },
    ...overrides,
  });
  const read = (...entries: object[]) => imported(JSON.stringify({ log: { entries } }), { name: 'x.har' });

  it('omits the body of an upload, which gets a note', () => {
    const type = { name: 'content-type', value: 'multipart/form-data; boundary=b' };
    const { options, notes } = read(entry({ headers: [type], postData: null }), entry({ url: `${SITE}/b`, bodySize: 9 }), entry({}));
    expect(options.requests[0]?.headers).toEqual({});
    expect(notes).toEqual([expect.stringContaining('lacks the body of POST /up, POST /b: add')]);
  });
  it('records message times in milliseconds', () => {
    const startMs = 1_798_002_599_771.9;
    const messages = ['hello', 'here I am', 'and now I type'].map((data, at) => ({
      type: 'send',
      time: startMs + at * at * 700,
      opcode: 1,
      data,
    }));
    const socket = entry({ method: 'GET', url: 'wss://shop.example.com/' }, { _resourceType: 'websocket', _webSocketMessages: messages });
    const { scenario } = read(entry({ method: 'GET' }), socket);
    expect(scenario.groups[1]?.behavior).toMatchObject({
      onOpen: [{ text: 'hello' }, { text: 'here I am' }],
      steps: [{ think: { ms: 2000 } }, { text: 'and now I type' }],
    });
  });
});

describe('files', () => {
  const good = harOf([{ url: `${SITE}/a` }, { url: `${SITE}/b` }]);
  const problemOf = (text: string, name = 'x.har'): unknown => {
    const result = importScenario({ name, text });
    return result.ok ? result.value.notes : result.problems.map(({ message }) => message);
  };
  it('are accepted with a byte order mark, without contents, and with Base64 responses', () => {
    expect(imported(`\ufeff${good}`).options.requests.length).toBe(2);
    expect(
      imported(JSON.stringify({ log: { entries: [{ request: { method: 'GET', url: `${SITE}/` } }] } }), { name: 'x.har' }).notes,
    ).toEqual([]);
  });
  it('are read as far as possible if truncated', () => {
    expect(problemOf(good.slice(0, -300))).toEqual(['the file is truncated after 1 complete requests']);
    expect(problemOf(good.slice(0, 400))).toEqual(['is truncated within its first request']);
    expect(problemOf(good.slice(0, 40))).toEqual(['is not a HAR file: it has no log.entries']);
  });
  it('are read despite extremely long words, tags and quotes', () => {
    const pages = ['a'.repeat(1e6), '<input'.repeat(1e5), 'token="'.repeat(1e5), '<input name=a value=1>'.repeat(1e5)];
    expect(importHar(pages.map((response) => ({ url: `${SITE}/`, response }))).options.requests).toMatchObject([{ repeat: 4 }]);
  });
  it('are rejected beyond 256 levels of JSON', () => {
    const nestedIn = (depth: number): HarExchange[] => {
      const json = '['.repeat(depth) + ']'.repeat(depth);
      return [
        { url: `${SITE}/a`, response: json },
        { url: `${SITE}/a`, post: json, headers: { 'content-type': 'application/json' } },
        { url: 'wss://shop.example.com/a', sentMessages: [json] },
      ];
    };
    expect(importHar(nestedIn(256)).scenario.groups).toHaveLength(2);
    for (const exchange of [257, 20_000].flatMap(nestedIn))
      expect(problemOf(harOf([exchange]))).toEqual([expect.stringContaining('/a has JSON that is nested more than 256 levels deep')]);
  });
  it('are rejected if they are not HAR or are empty', () => {
    expect(problemOf('<html>')).toEqual(['is not a HAR file: it has no log.entries']);
    expect(problemOf(harOf([]))).toEqual(['contains no requests']);
    expect(problemOf(harOf([{ url: `${SITE}/a.css` }]))).toEqual(['has no requests that a load test would make']);
  });
});

it('keeps a POST that is answered with a script', () => {
  const { options } = imported(harOf([{ url: 'http://h/' }, { url: 'http://h/uploads.js', post: 'a=1', type: 'text/javascript' }]));
  expect(options.requests.map(({ url }) => url)).toEqual(['/', '/uploads.js']);
});
