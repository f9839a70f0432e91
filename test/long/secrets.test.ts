// Plants a marker in every kind of secret, and runs the built program against a target that repeats its requests in every
// encoding. No file, stream, API response, export or command line may contain a marker, apart from the user's own input
// files. A control value that is marked `secret: false` takes the same paths, which proves that the search would find a leak.

import { createHash } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WebSocketServer } from 'ws';
import type { Example } from '../../node/stats/examples/example-types.ts';
import { createSwarmHarness, type StartedCommand, SWARM_TIMEOUT_MS, type SwarmHarness } from '../support/swarm/swarm-harness.ts';
import { until } from '../support/until.ts';

const KINDS =
  `flag environment prefixed envFile file default column markedColumn capture markedCapture socketCapture meetingPin meetingMarked
  header basic userInfo body cookie sessionId sip h323 turn liveKit execEnvironment execOwn outputHeader
  scriptSource scriptSetup scriptLogin scriptMarked sdpKey icePassword control`.split(/\s+/);

/**
 * Each half is searched for on its own, so that a marker that was cut in two is found. Its shortest spelling covers six
 * characters, and the `x` keeps these from matching a random hexadecimal ID in the report's base64 downloads.
 */
const halvesOf = (kind: string): string[] =>
  ['first', 'second'].map((half) =>
    `Z${createHash('sha256').update(`${kind} ${half}`).digest('hex').slice(0, 9)}`.replace(/(?<=^.{4})./, 'x'),
  );
/** A marker that is valid in a URL and a header. */
const plain = (kind: string): string => halvesOf(kind).join('-');
/** A marker that every encoding changes. */
const odd = (kind: string): string => halvesOf(kind).join(' "/+&\u00e9');

/** The text itself, which URL, form and JSON encoding leave unchanged, then hex, and base64 and base64url at each alignment. */
function spellingsOf(text: string): string[] {
  const aligned = [0, 1, 2].map((skipped) => Buffer.from(text.slice(skipped, skipped + 3 * Math.floor((text.length - skipped) / 3))));
  const encoded = aligned.flatMap((bytes) => [bytes.toString('base64'), bytes.toString('base64url')]);
  return [text, text.toLowerCase(), Buffer.from(text).toString('hex'), ...encoded];
}
const contains = (text: string, value: string): boolean => spellingsOf(value).some((spelling) => text.includes(spelling));
const kindsIn = (text: string): string[] => KINDS.filter((kind) => halvesOf(kind).some((half) => contains(text, half)));

const ENCODINGS: Readonly<Record<string, (text: string) => string>> = {
  raw: (text) => text,
  url: encodeURIComponent,
  form: (text) => new URLSearchParams({ q: text }).toString(),
  json: (text) => JSON.stringify(text).replaceAll('/', '\\/').replaceAll('\u00e9', '\\u00e9'),
  base64: (text) => Buffer.from(`a${text}`).toString('base64'),
  base64url: (text) => Buffer.from(JSON.stringify({ ab: text })).toString('base64url'),
  cut: (text) => `${'-'.repeat(145)}${text}`,
};
const ECHOED = {
  variables: ['vars.apiToken', 'vars.dbPassword', 'vars.signingKey', 'vars.licence', 'vars.code', 'vars.hostSecret', 'vars.roomKey'],
  session: ['data.password', 'data.badge', 'captured.t', 'captured.ticket', 'meeting.pin', 'meeting.host'],
};
const REFERENCES = [...ECHOED.variables, ...ECHOED.session];

/** Every echo has its own status, and so its own error example. */
const echoes = REFERENCES.flatMap((reference) => Object.keys(ENCODINGS).map((encoding) => ({ reference, encoding })));
const echoRequest = ({ reference, encoding }: (typeof echoes)[number], index: number) => ({
  name: `echo ${index}`,
  method: 'POST',
  url: `/echo/${encoding}/${430 + (index % 49)}`,
  text: `\${${reference}}`,
});

const EXEC_PROGRAM = `import { createInterface } from 'node:readline';
const send = (message) => console.log(JSON.stringify(message));
const own = ${JSON.stringify(halvesOf('execOwn'))}.join('-');
setInterval(() => send({ type: 'alive' }), 200);
createInterface({ input: process.stdin }).on('close', () => process.exit(0)).on('line', (line) => {
  const { type, endpoint, values } = JSON.parse(line);
  if (type === 'setup') send({ type: 'secret', value: own }), send({ type: 'ready' });
  if (type === 'stop') send({ type: 'done', endpoint });
  if (type !== 'start') return;
  console.error('log', own, process.env.DB_PASSWORD, Object.values(values).join(' '));
  send({ type: 'sample', metric: 'own_total', value: 1, tags: { who: values['data.badge'] } });
  send({ type: 'error', side: 'target', cause: 'denied', example: own + ' ' + values['data.password'], endpoint });
});
`;

/** It logs in as a user does, and then shows every secret in each way that a script can. */
const SCRIPT = `const password = '${plain('scriptSource')}';
const login = async (user, who) => (await user.fetch('/script/' + who, { json: { password } })).json();
export async function setup(user) {
  const { auth } = await login(user, 'scriptSetup');
  console.log(auth);
  return { admin: auth.access_token };
}
export default async function (user, { admin }) {
  const { auth, entry } = await login(user, 'scriptLogin');
  const text = [admin, auth.access_token, user.secret(entry), user.vars.apiToken, user.data.password, user.vars.roomKey].join(' ');
  console.log(text, { password });
  user.check(auth.access_token, { 'has a token': Boolean, [user.vars.code]: false });
  await user.fetch('/echo/raw/430', { name: auth.access_token, body: text });
  user.background(async () => { throw new Error(text); });
  await user.fetch('/end/script');
  await user.sleep('10m');
}
`;

function scenarioOf(address: string, gatekeeper: string, proxy: string): object {
  const load = { endpoints: 1, shape: [{ step: '100%', for: '10m' }] };
  const http = (requests: object[]) => ({
    type: 'http',
    data: 'people',
    meetings: 'round-robin',
    load,
    behavior: {
      baseUrl: '${targets.api}',
      think: '1ms',
      onFailure: 'continue',
      cookies: true,
      redirects: 1,
      requests: [
        { name: 'login', url: '/login', captures: { t: '$.access_token', ticket: { json: '$.entry', secret: true } } },
        ...requests,
        { name: 'end', url: '/end/${group.name}', think: '10m' },
      ],
    },
  });
  const requests = echoes.map(echoRequest);
  const others = [
    { url: '/missing/${vars.hostSecret}/${vars.roomKey}' },
    { url: '/missing/${vars.apiToken}/${vars.roomKey}' },
    { url: '/login', checks: [{ json: '$.echo', equals: '${vars.code}' }], captures: { absent: '$.absent' } },
    { url: '/repeat/401', headers: { 'x-api-key': plain('header') } },
    { url: '/repeat/402', auth: { basic: { user: 'ann', password: odd('basic') } } },
    { url: `http://ann:${plain('userInfo')}@${address}/repeat/403` },
    { method: 'POST', url: '/repeat/405', json: { password: odd('body') } },
    { name: 'redirect', url: '/redirect/${captured.ticket}' },
  ];
  const socket = {
    url: `ws://${address}/socket/\${vars.apiToken}`,
    replies: [{ when: { json: '$.entry' }, captures: { grant: { json: '$.entry', secret: true } }, text: '${captured.grant}' }],
  };
  const ice = { servers: [{ url: `turn:${address}?transport=tcp`, username: 'ann', credential: plain('turn') }] };
  return {
    name: 'markers',
    gracefulStop: '1s',
    examples: { bodies: true, links: { Logs: 'https://logs.test/${vars.apiToken}/${vars.roomKey}?from={from}' } },
    variables: {
      apiToken: { required: true },
      dbPassword: { required: true },
      signingKey: { required: true },
      licence: { required: true, secret: true },
      code: { required: true, secret: true },
      hostSecret: plain('default'),
      roomKey: { default: plain('control'), secret: false },
    },
    targets: { api: `http://${address}` },
    data: { people: { file: 'people.csv', secret: ['badge'] } },
    meetings: {
      count: 1,
      provision: { url: '${targets.api}/meetings', captures: { pin: '$.a', host: { json: '$.b', secret: true } } },
      teardown: { url: '${targets.api}/missing/${meeting.host}/${meeting.pin}', expect: 200 },
    },
    groups: {
      first: http(requests.slice(0, 49)),
      second: http(requests.slice(49)),
      others: http(others),
      socket: { type: 'websocket', load, behavior: socket },
      phone: {
        type: 'sip',
        load,
        behavior: { server: `sip:${address};transport=tcp`, call: `sip:1@${address}`, auth: { user: 'ann', password: plain('sip') } },
      },
      caller: {
        type: 'sip',
        load,
        behavior: {
          server: `sip:${proxy}`,
          call: `sip:\${vars.roomKey}.\${vars.apiToken}@${proxy}`,
          auth: { user: 'ann', password: plain('sip') },
          media: { srtp: 'sdes' },
        },
      },
      room: {
        type: 'h323',
        load,
        behavior: { server: `h323:${address}`, call: '1', register: { gatekeeper }, auth: { password: plain('h323') } },
      },
      browser: {
        type: 'webrtc',
        load,
        behavior: { livekit: { url: `ws://${address}`, room: 'r', apiKey: 'devkey', apiSecret: plain('liveKit') }, ice },
      },
      script: { type: 'script', data: 'people', load, behavior: { file: './script.js' } },
      program: {
        type: 'exec',
        data: 'people',
        load,
        behavior: {
          command: [process.execPath, './program.mjs'],
          environment: { DB_PASSWORD: plain('execEnvironment') },
          targets: ['${targets.api}'],
          metrics: { own_total: { kind: 'counter', tags: ['who'] } },
          heartbeat: '5m',
          startTimeout: '5m',
        },
      },
    },
    thresholds: { [`http_reqs{name:GET /missing/${plain('default')}/${plain('control')}}`]: 'count==1' },
  };
}

/** The texts to search, by where they came from. */
const seen = new Map<string, string>();
const see = (place: string, text: string): void => void seen.set(place, `${seen.get(place) ?? ''}\n${text}`);
/** Everything that reached the target. */
let received = '';
let harness: SwarmHarness;
let server: Server;
let address: string;
/** It never answers. */
const gatekeeper = createSocket('udp4');
const proxy = createSocket('udp4');
/** The kinds of the secrets that the caller computes itself, by their values. */
const computed = new Map<string, string>();

/** Challenges a call, and then refuses it with keys of its own and a copy of the caller's secrets. */
function respondToInvite(invite: string): string {
  const key = /inline:([\w+/]+)/.exec(invite)?.[1];
  const digest = /response="(\w+)"/.exec(invite)?.[1];
  const copied = invite.match(/^(?:Via|From|To|Call-ID|CSeq):.*/gim) ?? [];
  const response = (status: string, headers: string[], body = ''): string =>
    [`SIP/2.0 ${status}`, ...copied, ...headers, `Content-Length: ${body.length}`, '', body].join('\r\n');
  if (!key || !digest) return response('401 Unauthorized', ['WWW-Authenticate: Digest realm="test", nonce="abc"']);
  computed.set(key, 'offeredKey').set(digest, 'digest');
  const keys = [
    `a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:${halvesOf('sdpKey').join('+')}`,
    `a=ice-pwd:${halvesOf('icePassword').join('/')}`,
  ];
  const sdp = ['v=0', 'o=- 1 1 IN IP4 127.0.0.1', 's=-', 't=0 0', 'm=audio 0 RTP/SAVP 0', ...keys, ''].join('\r\n');
  return response('488 Not Acceptable Here', ['Content-Type: application/sdp', `X-Debug: ${key} ${digest}`], sdp);
}

function respond({ url = '', headers }: IncomingMessage, bytes: Buffer): [status: number, body: string, headers?: Record<string, string>] {
  const body = bytes.toString();
  const [, route, first = '', second = ''] = url.split('/');
  if (route === 'export') {
    see(`export ${first}`, (headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes).toString('latin1'));
    return [200, '{}'];
  }
  received += `${url} ${JSON.stringify(headers)} ${body}\n`;
  if (route === 'echo') return [Number(second), ENCODINGS[first]?.(body) ?? ''];
  const credentials = headers.authorization?.slice('Basic '.length) ?? '';
  const sent = [headers['x-api-key'], credentials, Buffer.from(credentials, 'base64'), body.split(':')[1], headers.cookie?.split('=')[1]];
  if (route === 'repeat') return [Number(first), sent.join(' ')];
  if (route === 'meetings') return [200, JSON.stringify({ a: plain('meetingPin'), b: plain('meetingMarked') })];
  if (route === 'script')
    return [200, JSON.stringify({ auth: { access_token: plain(first) }, entry: first === 'scriptLogin' ? plain('scriptMarked') : '' })];
  if (route === 'redirect') return [302, '', { location: `/home/${first};jsessionid=${plain('sessionId')}` }];
  const login = JSON.stringify({ entry: plain('markedCapture'), access_token: odd('capture') });
  if (route === 'login') return [200, login, { 'set-cookie': `visit=${plain('cookie')}` }];
  return [route === 'missing' ? 404 : 200, `nothing at ${url}`];
}

const INPUT_FILES = ['markers.yaml', 'people.csv', 'program.mjs', 'script.js', 'values.env', 'code.txt'];
const SOURCES = ['-e', 'dbPassword', '--env-file', 'values.env', '--variable-file', 'code=code.txt'];
const ARGUMENTS = ['markers.yaml', '-e', `apiToken=${plain('flag')}`, ...SOURCES];

beforeAll(async () => {
  harness = await createSwarmHarness();
  server = createServer(async (request, response) => {
    const [status, body, headers] = respond(request, await buffer(request).catch(() => Buffer.alloc(0)));
    response.writeHead(status, headers).end(body);
  });
  new WebSocketServer({ server }).on('connection', (socket, { url = '' }) => {
    if (!url.startsWith('/socket')) return socket.close(1008, url.slice(0, 120));
    socket.send(JSON.stringify({ entry: plain('socketCapture') }));
    socket
      .on('error', () => {})
      .on('message', (message) => {
        received += `${message}\n`;
        socket.close(1008, `rejected ${message}`);
      });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await once(gatekeeper.bind(0, '127.0.0.1'), 'listening');
  await once(proxy.bind(0, '127.0.0.1'), 'listening');
  proxy.on('message', (message, sender) => {
    if (String(message).startsWith('INVITE')) proxy.send(respondToInvite(String(message)), sender.port, sender.address);
  });
  const write = (name: string, content: string | Buffer): void => writeFileSync(join(harness.folder, name), content);
  write(
    'markers.yaml',
    JSON.stringify(scenarioOf(address, `127.0.0.1:${gatekeeper.address().port}`, `127.0.0.1:${proxy.address().port}`), null, 1),
  );
  write('people.csv', `user,password,badge\nann,"${odd('column').replaceAll('"', '""')}",${plain('markedColumn')}\n`);
  write('program.mjs', EXEC_PROGRAM);
  write('script.js', SCRIPT);
  write('values.env', Buffer.from(`\ufeffOTHER=1\r\nLICENCE='${odd('envFile')}'\r\n`, 'utf16le'));
  write('code.txt', `${odd('file')}\n`);
  Object.assign(harness.environment, {
    DB_PASSWORD: odd('environment'),
    QUILT_VAR_SIGNING_KEY: odd('prefixed'),
    QUILT_OUT_HEADERS: `authorization=${plain('outputHeader')}`,
  });
});

afterAll(async () => {
  server.closeAllConnections();
  server.close();
  proxy.close();
  gatekeeper.close();
  await harness.close();
});

async function ended(place: string, command: StartedCommand): Promise<number> {
  const code = await command.ended;
  see(place, command.out() + command.err());
  return code;
}

const filesBelow = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? join(entry.parentPath, entry.name) : [],
  );

/** Requests these routes with a read-only token. `output` is what the command printed. */
async function readConsole(output: () => string, routes: readonly string[]): Promise<void> {
  const access = () => [
    /http:\/\/127\.0\.0\.1:\d+(?=\/login#)/.exec(output())?.[0],
    /(?:^|token: )([\w-]{24})(?:\s|$)/m.exec(output())?.[1],
  ];
  await until('the console has printed its token', () => !access().includes(undefined), SWARM_TIMEOUT_MS);
  const [origin, token] = access();
  for (const route of routes) {
    const response = await fetch(`${origin}/api/v1/${route}`, { headers: { authorization: `Bearer ${token}` } });
    const text = await response.text();
    expect(response.status, `${route}: ${text}`).toBe(200);
    see(`API ${route}`, text);
  }
}

async function runUnderObservation(): Promise<void> {
  const files = ['json', 'csv', 'junit', 'md'].flatMap((format) => ['--out', `${format}=out.${format}`]);
  const exports = ['otlp', 'prometheus-rw'].flatMap((format) => ['--out', `${format}=http://${address}/export/${format}`]);
  const serving = ['--console', '--console-token', '--artifacts', 'dir:store'];
  const run = harness.start('run', ...ARGUMENTS, '--nodes', '1', ...files, ...exports, ...serving);
  const hasLog = (): boolean =>
    existsSync(join(harness.folder, 'runs')) && filesBelow(harness.runFolder()).some((path) => /exec-program.*\.log$/.test(path));
  const awaited = ['/end/first', '/end/second', '/end/others', '/end/script', plain('socketCapture')];
  await until(
    'every group has sent its secrets',
    () => run.child.exitCode !== null || (awaited.every((text) => received.includes(text)) && hasLog()),
    SWARM_TIMEOUT_MS,
  );
  expect(run.child.exitCode, run.err()).toBeNull();
  // The user's own command line is the one place that shows the value of `-e NAME=VALUE`.
  const children = harness.processes().filter((line) => !line.startsWith(`${run.pid} `));
  expect(children.join('\n')).toContain('program.mjs');
  see('command lines', children.join('\n'));
  await readConsole(run.err, ['status', 'timeline']);
  const hasEveryEcho = async (): Promise<boolean> => {
    // The route allows 60 requests a minute.
    await sleep(1000);
    await readConsole(run.err, ['examples']);
    return echoes.every((_, index) => seen.get('API examples')?.includes(`"text":"echo ${index} `));
  };
  await until('every echo has an example', hasEveryEcho, SWARM_TIMEOUT_MS / 10);
  await ended('stop', harness.start('stop'));
  await ended('run', run);
}

async function readResults(): Promise<void> {
  const browsing = harness.start('console', '--listen', '127.0.0.1:0', '--token');
  const commands = [
    ['report', '--json'],
    ['report', 'dir:store', '--out', 'html=stored.html'],
    ['examples', '--json', '--har', 'out.har', '--pcap', 'out.pcap'],
    ['baseline', 'save', 'main', '--force'],
    ['compare', 'runs/latest', 'runs/latest', '--out', 'html=comparison.html'],
    ['plan', ...ARGUMENTS],
    ['plan', ...ARGUMENTS, '--json'],
  ];
  const stored = ['summary', 'timeline', 'examples', 'report.html'].map((route) => `runs/latest/${route}`);
  const [codes] = await Promise.all([
    Promise.all(commands.map((words) => ended(words.slice(0, 2).join(' '), harness.start(...words)))),
    readConsole(browsing.out, ['runs', 'scenario?path=markers.yaml', ...stored]),
  ]);
  expect(codes, [...seen.values()].join('').slice(-3000)).not.toContain(104);
  browsing.child.kill();
  await ended('console', browsing);
}

async function runOnce(): Promise<void> {
  const run = harness.start('run', ...ARGUMENTS, '--once', '--for', '10m');
  const awaited = ['/end/first', '/end/second', '/end/others', '/end/script', 'rejected ***', 'denied'];
  await until('every group has printed its exchanges', () => awaited.every((text) => run.out().includes(text)), SWARM_TIMEOUT_MS);
  run.child.kill('SIGINT');
  await ended('run --once', run);
}

/** The search means something only if the examples and their exports have the messages that carried the secrets. */
function expectMaskedExamples(): void {
  const { examples } = JSON.parse(seen.get('API runs/latest/examples') ?? '') as { examples: Example[] };
  const groups = examples.filter(({ events }) => events.some(({ kind }) => kind === 'message')).map(({ group }) => group);
  expect(groups).toEqual(expect.arrayContaining(['first', 'second', 'others', 'socket', 'caller', 'room', 'browser', 'script']));
  expect(new Set(computed.values())).toEqual(new Set(['offeredKey', 'digest']));
  const requestMasks = ['visit=***', 'Basic ***', 'access_token'];
  const callMasks = ['Digest ***', 'a=ice-pwd:***', '*** ***'];
  const masks = {
    'out.har': requestMasks,
    // Wireshark accepts only a well-formed key, so the export has one of zeros.
    'out.pcap': [...callMasks, `inline:${Buffer.alloc(30).toString('base64')}`],
    'stored.html': [...requestMasks, ...callMasks, 'inline:***'],
  };
  for (const [place, texts] of Object.entries(masks)) {
    const missing = texts.filter((text) => !seen.get(place)?.includes(text));
    expect(missing, place).toEqual([]);
  }
}

it('leaves no secret in any file, stream, export, API response or command line', { timeout: 3 * SWARM_TIMEOUT_MS }, async () => {
  await runUnderObservation();
  const summary = JSON.parse(readFileSync(join(harness.runFolder(), 'summary.json'), 'utf8'));
  // Two requests differ only in a secret, and the threshold must count just one of them.
  const number = plain('default') < plain('flag') ? 1 : 2;
  expect(summary.thresholds).toMatchObject([
    { selector: `http_reqs{name:GET /missing/.../${plain('control')} #${number}}`, state: 'pass' },
  ]);
  const neverSent = ['sip', 'h323', 'turn', 'liveKit', 'execEnvironment', 'execOwn', 'outputHeader', 'sdpKey', 'icePassword'];
  expect(kindsIn(received)).toEqual(KINDS.filter((kind) => !neverSent.includes(kind)));

  await Promise.all([readResults(), runOnce()]);
  for (const path of filesBelow(harness.folder)) {
    const name = relative(harness.folder, path);
    const bytes = readFileSync(path);
    if (!INPUT_FILES.includes(name)) see(name, `${name} ${(name.endsWith('.zst') ? zstdDecompressSync(bytes) : bytes).toString('latin1')}`);
  }

  const computedIn = (text: string): string[] => [...computed].flatMap(([value, kind]) => (contains(text, value) ? kind : []));
  const found = [...seen].map(([place, text]) => ({ place, kinds: [...kindsIn(text), ...computedIn(text)] }));
  const leaks = found.flatMap(({ place, kinds }) => kinds.flatMap((kind) => (kind === 'control' ? [] : `${kind} in ${place}`)));
  expect(leaks).toEqual([]);
  expectMaskedExamples();
  const withControl = found.flatMap(({ place, kinds }) => (kinds.includes('control') ? place : [])).join('\n');
  const outputs = [/^out\.json/m, /^out\.csv/m, /^out\.junit/m, /^out\.md/m, /^export otlp/m, /^store\//m, /^baselines\//m];
  const examples = [/examples\.json$/m, /^out\.har/m, /^out\.pcap/m, /^API examples/m];
  for (const place of [...outputs, ...examples, /^run$/m, /^stored\.html/m, /^API runs\/latest\/summary/m, /exec-program.*\.log$/m])
    expect(withControl).toMatch(place);
});
